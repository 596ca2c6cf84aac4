# A Gateway with a cluster IP and no load balancer. It needs a cluster with the experimental CRDs of v1.7.
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: default, name: internal}
spec:
  gatewayClassName: shardway
  addresses: [{type: IPAddress, routability: Cluster}]
  listeners: [{name: http, port: 80, protocol: HTTP}]
