# Gateway `web` allows ListenerSets from its own namespace, `open` from namespaces with a label, `closed` from none.
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: web}
spec:
  gatewayClassName: shardway
  allowedListeners: {namespaces: {from: Same}}
  listeners: [{name: http, port: 80, protocol: HTTP}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: open}
spec:
  gatewayClassName: shardway
  allowedListeners: {namespaces: {from: Selector, selector: {matchLabels: {kubernetes.io/metadata.name: team-b}}}}
  listeners: [{name: http, port: 80, protocol: HTTP}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: team-a, name: closed}
spec:
  gatewayClassName: shardway
  listeners: [{name: http, port: 80, protocol: HTTP}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: ListenerSet
metadata: {namespace: team-a, name: same}
spec:
  parentRef: {name: web}
  listeners: [{name: http, port: 81, protocol: HTTP}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: ListenerSet
metadata: {namespace: team-b, name: other}
spec:
  parentRef: {name: web, namespace: team-a}
  listeners: [{name: http, port: 82, protocol: HTTP}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: ListenerSet
metadata: {namespace: team-b, name: selected}
spec:
  parentRef: {name: open, namespace: team-a}
  listeners: [{name: http, port: 81, protocol: HTTP}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: ListenerSet
metadata: {namespace: team-a, name: refused}
spec:
  parentRef: {name: closed}
  listeners: [{name: http, port: 81, protocol: HTTP}]
---
# A route of a ListenerSet that is not attached.
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: team-a, name: lost}
spec:
  parentRefs: [{kind: ListenerSet, name: refused}]
