apiVersion: shardway.dev/v1alpha1
kind: ClientPolicy
metadata: {namespace: demo, name: headers}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: edge}]
  headers: {realIP: true, requestID: true}
