# One listener for each protocol. Port 9443 requires a client certificate.
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: demo, name: edge}
spec:
  gatewayClassName: shardway
  allowedListeners:
    namespaces: {from: Same}
  tls:
    frontend:
      default: {}
      perPort:
      - port: 9443
        tls:
          validation:
            caCertificateRefs: [{group: "", kind: ConfigMap, name: demo-ca}]
  listeners:
  - {name: http, port: 8080, protocol: HTTP}
  - {name: https, port: 8443, protocol: HTTPS, hostname: app.demo.test, tls: {certificateRefs: [{name: demo-tls}]}}
  - {name: mutual, port: 9443, protocol: HTTPS, tls: {certificateRefs: [{name: demo-tls}]}}
  - {name: tls, port: 6443, protocol: TLS, tls: {mode: Terminate, certificateRefs: [{name: demo-tls}]}}
  - {name: tcp, port: 5432, protocol: TCP}
  - {name: udp, port: 5353, protocol: UDP}
