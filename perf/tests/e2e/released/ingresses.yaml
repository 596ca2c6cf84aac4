# The Ingresses of a recording. They use the shared address of the example `tenants`, and a Secret of the example `policies`.
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata: {name: shardway}
spec: {controller: shardway.dev/gateway-controller}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  namespace: policies
  name: rewritten
  annotations: {nginx.ingress.kubernetes.io/rewrite-target: /new/$1}
spec:
  ingressClassName: shardway
  rules:
  - host: open.ingress.test
    http:
      paths: [{path: /old/(.*), pathType: ImplementationSpecific, backend: {service: {name: app, port: {number: 80}}}}]
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  namespace: policies
  name: protected
  annotations: {nginx.ingress.kubernetes.io/auth-type: basic, nginx.ingress.kubernetes.io/auth-secret: users}
spec:
  ingressClassName: shardway
  rules:
  - host: staff.ingress.test
    http:
      paths: [{path: /, pathType: Prefix, backend: {service: {name: app, port: {number: 80}}}}]
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {namespace: team-a, name: secure}
spec:
  ingressClassName: shardway
  tls: [{hosts: [ingress.team-a.test], secretName: team-a-tls}]
  rules:
  - host: ingress.team-a.test
    http:
      paths: [{path: /, pathType: Prefix, backend: {service: {name: shop-v2, port: {number: 80}}}}]
