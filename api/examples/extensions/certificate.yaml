# A self-signed certificate for *.demo.test. Its key is public: use it only for this example.
apiVersion: v1
kind: Secret
metadata: {namespace: demo, name: demo-tls}
type: kubernetes.io/tls
stringData:
  tls.crt: |
    -----BEGIN CERTIFICATE-----
    MIIBrDCCAVKgAwIBAgIUKDHOf28P35bFNKkolJU0UMAVIFQwCgYIKoZIzj0EAwIw
    ITEfMB0GA1UEAwwWdGVzdCBvbmx5LCBuZXZlciB0cnVzdDAeFw0yNjEyMjQyMjE4
    MTFaFw00NjEyMTkyMjE4MTFaMCExHzAdBgNVBAMMFnRlc3Qgb25seSwgbmV2ZXIg
    dHJ1c3QwWTATBgcqhkjOPQIBBggqhkjOPQMBBwNCAARKD4ShYyw7v3E4fosfixJ5
    +GdqNmBvavqfSi6A7ni6dF7xiYrM8tGbLXt4kLVU7onElyuvX4k0pHLDHawSQ0/H
    o2gwZjAdBgNVHQ4EFgQUDedgvK2MOQypT+Bu0/LzchekZ0cwHwYDVR0jBBgwFoAU
    DedgvK2MOQypT+Bu0/LzchekZ0cwFgYDVR0RBA8wDYILKi5kZW1vLnRlc3QwDAYD
    VR0TAQH/BAIwADAKBggqhkjOPQQDAgNIADBFAiEAnEJ9PGhHtwN+hUp5eL6KHUtp
    80UaHh1YUklBjXYqcNwCIEBhy7iRpXGB/tLiHpluk1De5YGMZjz08d1ausLLYxc2
    -----END CERTIFICATE-----
  tls.key: |
    -----BEGIN PRIVATE KEY-----
    MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQg8du0881f27icq6qM
    2E656n2cRJTvkVCa4g7emwJyOjuhRANCAARKD4ShYyw7v3E4fosfixJ5+GdqNmBv
    avqfSi6A7ni6dF7xiYrM8tGbLXt4kLVU7onElyuvX4k0pHLDHawSQ0/H
    -----END PRIVATE KEY-----
---
apiVersion: v1
kind: ConfigMap
metadata: {namespace: demo, name: demo-ca}
data:
  ca.crt: |
    -----BEGIN CERTIFICATE-----
    MIIBrDCCAVKgAwIBAgIUKDHOf28P35bFNKkolJU0UMAVIFQwCgYIKoZIzj0EAwIw
    ITEfMB0GA1UEAwwWdGVzdCBvbmx5LCBuZXZlciB0cnVzdDAeFw0yNjEyMjQyMjE4
    MTFaFw00NjEyMTkyMjE4MTFaMCExHzAdBgNVBAMMFnRlc3Qgb25seSwgbmV2ZXIg
    dHJ1c3QwWTATBgcqhkjOPQIBBggqhkjOPQMBBwNCAARKD4ShYyw7v3E4fosfixJ5
    +GdqNmBvavqfSi6A7ni6dF7xiYrM8tGbLXt4kLVU7onElyuvX4k0pHLDHawSQ0/H
    o2gwZjAdBgNVHQ4EFgQUDedgvK2MOQypT+Bu0/LzchekZ0cwHwYDVR0jBBgwFoAU
    DedgvK2MOQypT+Bu0/LzchekZ0cwFgYDVR0RBA8wDYILKi5kZW1vLnRlc3QwDAYD
    VR0TAQH/BAIwADAKBggqhkjOPQQDAgNIADBFAiEAnEJ9PGhHtwN+hUp5eL6KHUtp
    80UaHh1YUklBjXYqcNwCIEBhy7iRpXGB/tLiHpluk1De5YGMZjz08d1ausLLYxc2
    -----END CERTIFICATE-----
