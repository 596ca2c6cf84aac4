apiVersion: certificates.k8s.io/v1beta1
kind: ClusterTrustBundle
metadata: {name: partners}
spec:
  trustBundle: |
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
