# Another tenant. Each name and value that the users of `shop` must not learn contains "zebra".
apiVersion: v1
kind: Namespace
metadata: { name: zebra }
---
apiVersion: shardway.dev/v1alpha1
kind: Tenant
metadata: { name: zebra }
spec:
  namespaces: { matchLabels: { kubernetes.io/metadata.name: zebra } }
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: { namespace: zebra, name: zebra-gateway }
spec:
  gatewayClassName: shardway
  listeners: [{ name: zebra-http, protocol: HTTP, port: 80 }]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: { namespace: zebra, name: zebra-own }
spec:
  parentRefs: [{ name: zebra-gateway }]
  hostnames: [zebra-own.test]
  rules: [{ filters: [{ type: RequestRedirect, requestRedirect: { hostname: zebra-moved.test } }] }]
---
# On both Gateways of the route shop/cart, and with its host. The missing backend is a problem.
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: { namespace: zebra, name: zebra-beside }
spec:
  parentRefs: [{ namespace: shop, name: web }, { namespace: platform, name: shared, sectionName: http }]
  hostnames: [cart.test, zebra-beside.test]
  rules:
    - name: zebra-rule
      matches: [{ path: { value: /taken } }]
      filters: [{ type: RequestHeaderModifier, requestHeaderModifier: { set: [{ name: x-zebra, value: zebra }] } }]
      backendRefs: [{ name: zebra-service, port: 80 }]
    - matches: [{ path: { value: /cart/zebra } }, { path: { value: /cart }, headers: [{ name: x-zebra, value: zebra }] }]
      backendRefs: [{ name: zebra-missing, port: 80 }]
---
apiVersion: shardway.dev/v1alpha1
kind: SecurityPolicy
metadata: { namespace: zebra, name: zebra-policy }
spec:
  targetRefs: [{ group: gateway.networking.k8s.io, kind: HTTPRoute, name: zebra-beside }]
  basicAuth: { secretRef: { name: zebra-secret } }
---
apiVersion: v1
kind: Service
metadata: { namespace: zebra, name: zebra-service }
spec:
  ports: [{ port: 80 }]
