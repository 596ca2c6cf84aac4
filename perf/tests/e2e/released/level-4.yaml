# The objects of a recording that need format level 4. They use the shared address of the example `tenants`, and a Secret of the quickstart.
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: four, name: edge}
spec:
  gatewayClassName: shardway
  tls:
    frontend:
      default:
        validation:
          caCertificateRefs: [{group: "", kind: ConfigMap, name: clients}]
  listeners:
  - {name: http, port: 8080, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}
  - {name: https, port: 8443, protocol: HTTPS, tls: {certificateRefs: [{namespace: team-a, name: team-a-tls}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: ReferenceGrant
metadata: {namespace: team-a, name: four}
spec:
  from: [{group: gateway.networking.k8s.io, kind: Gateway, namespace: four}]
  to: [{group: "", kind: Secret, name: team-a-tls}]
---
apiVersion: v1
kind: ConfigMap
metadata: {namespace: four, name: clients}
data:
  ca.crt: |
    -----BEGIN CERTIFICATE-----
    MIIBhTCCASugAwIBAgIUPQ569gVbRSlGsikodB3oIdx8CiswCgYIKoZIzj0EAwIw
    GDEWMBQGA1UEAwwNY2EsIHRlc3Qgb25seTAeFw0yNzAxMDQwOTIzMTlaFw00NjA5
    MjEwOTIzMTlaMBgxFjAUBgNVBAMMDWNhLCB0ZXN0IG9ubHkwWTATBgcqhkjOPQIB
    BggqhkjOPQMBBwNCAATyLwZWJ32h8CQXENmG34q8xkgOWjlFE+keBH3mpjiof1YA
    I0HDSLlLeHQeD3blnci3EwTkHzcQiibCNtteYSG0o1MwUTAdBgNVHQ4EFgQUvAOZ
    EiHgRZX4FueFH90worGvWWwwHwYDVR0jBBgwFoAUvAOZEiHgRZX4FueFH90worGv
    WWwwDwYDVR0TAQH/BAUwAwEB/zAKBggqhkjOPQQDAgNIADBFAiEAiSQyJkZ/m+dQ
    eVvaGNsEl3B8eHt4+3Fbdl36r/TBLioCIBA35trTZuAnVt0W57Hp8uTfzSvhct3v
    G1+cjAlWpJkf
    -----END CERTIFICATE-----
  ca.crl: |
    -----BEGIN X509 CRL-----
    MIHZMIGAAgEBMAoGCCqGSM49BAMCMBgxFjAUBgNVBAMMDWNhLCB0ZXN0IG9ubHkX
    DTI3MDEwNDA5MjMxOVoXDTQ2MDkyMTA5MjMxOVowJzAlAhR+9qz+IDuDIgRJzC/1
    liXJDReoBRcNMjcwMTA0MDkyMzE5WqAOMAwwCgYDVR0UBAMCAQEwCgYIKoZIzj0E
    AwIDSAAwRQIhAK8SPmifPA6M9cDrzNirfiSx7ChXtzVRPbft8ti46A0DAiA8dT1G
    sQol/enXKlFbmBOgNk8DwnjfuH6aF4ozQ9F6dQ==
    -----END X509 CRL-----
---
apiVersion: shardway.dev/v1alpha1
kind: ClientPolicy
metadata: {namespace: four, name: edge}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: edge}]
  alpn: [http/1.1, h3]
  earlyHints: HTTP2
  http3: {advertisedPort: 4443}
  ingressNginx: {allowUnderscores: true, keepRequestID: true}
---
apiVersion: v1
kind: Service
metadata: {namespace: four, name: app, annotations: {shardway.dev/endpoints: '127.0.3.1:9009'}}
spec:
  ports: [{port: 80}]
---
apiVersion: v1
kind: Service
metadata: {namespace: four, name: other, annotations: {shardway.dev/endpoints: '127.0.3.1:9010'}}
spec:
  ports: [{port: 80}]
---
apiVersion: v1
kind: Service
metadata: {namespace: four, name: processor, annotations: {shardway.dev/endpoints: '127.0.3.1:9018'}}
spec:
  ports: [{port: 80}]
---
apiVersion: v1
kind: Service
metadata: {namespace: four, name: proxied, annotations: {shardway.dev/endpoints: '127.0.3.1:9017'}}
spec:
  ports: [{port: 80}]
---
apiVersion: v1
kind: Service
metadata: {namespace: four, name: absent}
spec:
  ports: [{port: 80}]
---
apiVersion: shardway.dev/v1alpha1
kind: SecurityPolicy
metadata: {namespace: four, name: additive}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: edge}]
  strategy: Additive
  clientIPs: {deny: [127.0.0.66]}
---
apiVersion: shardway.dev/v1alpha1
kind: SecurityPolicy
metadata: {namespace: four, name: selecting}
spec:
  targetSelectors: [{kind: HTTPRoute, matchLabels: {access: office}}]
  clientIPs: {deny: [127.0.0.67]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: four, name: selected, labels: {access: office}}
spec:
  parentRefs: [{name: edge}]
  rules:
  - matches: [{path: {value: /selected}}]
    backendRefs: [{name: app, port: 80}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: four, name: removed}
spec:
  parentRefs: [{name: edge}]
  rules:
  - matches: [{path: {value: /removed}}]
    backendRefs: [{name: app, port: 80}]
---
apiVersion: shardway.dev/v1alpha1
kind: SecurityPolicy
metadata: {namespace: four, name: removed}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: removed}]
  removeHeaders: [X-User]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: four, name: cors}
spec:
  parentRefs: [{name: edge}]
  rules:
  - matches: [{path: {value: /cors}}]
    backendRefs: [{name: app, port: 80}]
---
apiVersion: shardway.dev/v1alpha1
kind: SecurityPolicy
metadata: {namespace: four, name: cors}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: cors}]
  cors: {allowOrigins: ["https://*.app.test"], wildcardLabels: One}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: four, name: addresses}
spec:
  parentRefs: [{name: edge}]
  rules:
  - matches: [{path: {value: /addresses}}]
    backendRefs: [{name: app, port: 80}]
---
apiVersion: shardway.dev/v1alpha1
kind: SecurityPolicy
metadata: {namespace: four, name: addresses}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: addresses}]
  authorization:
    rules: [{action: Allow, clientIPs: [127.0.0.68]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: four, name: authorizer}
spec:
  parentRefs: [{name: edge}]
  rules:
  - matches: [{path: {value: /authorizer}}]
    backendRefs: [{name: app, port: 80}]
---
apiVersion: shardway.dev/v1alpha1
kind: SecurityPolicy
metadata: {namespace: four, name: authorizer}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: authorizer}]
  extAuth:
    backendRef: {name: absent, port: 80}
    path: /authorize
    setHeaders: [{name: X-Asked-By, value: "${path}"}]
    signInURL: https://login.test/
    signInFor: All
    failureStatus: 502
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: four, name: login}
spec:
  parentRefs: [{name: edge}]
  rules:
  - matches: [{path: {value: /login}}]
    backendRefs: [{name: app, port: 80}]
---
apiVersion: shardway.dev/v1alpha1
kind: SecurityPolicy
metadata: {namespace: four, name: login}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: login}]
  oidc:
    issuer: https://login.test/{tenantid}
    tenants: [acme]
    clientID: four
    endpoints: {authorization: "https://login.test/authorize", token: "https://login.test/token", jwks: "https://login.test/keys"}
    backendRef: {name: app, port: 80}
    parameters: [{name: prompt, value: consent}]
    refreshClaims: true
    logoutWithIDToken: true
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: four, name: processed}
spec:
  parentRefs: [{name: edge}]
  rules:
  - matches: [{path: {value: /processed}}]
    backendRefs: [{name: app, port: 80}]
---
apiVersion: shardway.dev/v1alpha1
kind: SecurityPolicy
metadata: {namespace: four, name: processed}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: processed}]
  processors:
  - {name: waf, backendRef: {name: processor, port: 80}, body: {maxSize: 1Ki}, responseHeaders: true, metadata: {profile: strict}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: four, name: headers}
spec:
  parentRefs: [{name: edge}]
  rules:
  - matches: [{path: {value: /headers}}]
    backendRefs: [{name: app, port: 80}]
---
apiVersion: shardway.dev/v1alpha1
kind: TrafficPolicy
metadata: {namespace: four, name: headers}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: headers}]
  responseHeaders: {set: [{name: X-Set, value: always}]}
  defaultResponseHeaders: [{name: X-Default, value: if-absent}]
  compression: {types: [Brotli], minSize: "1"}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: four, name: page}
spec:
  parentRefs: [{name: edge}]
  rules:
  - matches: [{path: {value: /page}}]
    backendRefs: [{name: absent, port: 80}]
---
apiVersion: shardway.dev/v1alpha1
kind: TrafficPolicy
metadata: {namespace: four, name: page}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: page}]
  errorPages: [{statuses: [503], from: Any, statusCode: 410, body: {inline: replaced}}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: four, name: actions}
spec:
  parentRefs: [{name: edge}]
  rules:
  - matches: [{path: {value: /actions}}]
    filters: [{type: ExtensionRef, extensionRef: {group: shardway.dev, kind: RouteFilter, name: actions}}]
    backendRefs: [{name: app, port: 80}]
---
apiVersion: shardway.dev/v1alpha1
kind: RouteFilter
metadata: {namespace: four, name: actions}
spec:
  actions:
  - when: [{value: "${path}", pattern: "/actions/([0-9]+)"}]
    redirect: {statusCode: 301, location: "https://blog.test/${1}"}
  - requestHeaders: {set: [{name: X-Asked-By, value: "${cookie.name}"}]}
    rewrite: {path: /rewritten}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: four, name: asleep}
spec:
  parentRefs: [{name: edge}]
  rules:
  - matches: [{path: {value: /asleep}}]
    filters: [{type: ExtensionRef, extensionRef: {group: shardway.dev, kind: RouteFilter, name: asleep}}]
    backendRefs: [{name: sleeping, port: 80}]
---
apiVersion: shardway.dev/v1alpha1
kind: RouteFilter
metadata: {namespace: four, name: asleep}
spec:
  whileAsleep: {wake: false, response: {body: {inline: asleep}}}
---
apiVersion: v1
kind: Service
metadata: {namespace: four, name: sleeping, annotations: {shardway.dev/wake: deployment/sleeping}}
spec:
  ports: [{port: 80}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: four, name: sticky}
spec:
  parentRefs: [{name: edge}]
  rules:
  - matches: [{path: {value: /sticky}}]
    filters: [{type: ExtensionRef, extensionRef: {group: shardway.dev, kind: RouteFilter, name: sticky}}]
    backendRefs: [{name: app, port: 80}]
---
apiVersion: shardway.dev/v1alpha1
kind: RouteFilter
metadata: {namespace: four, name: sticky}
spec:
  sessionCookie: {name: backend, maxAge: 1h}
---
apiVersion: v1
kind: Service
metadata: {namespace: four, name: primary}
spec:
  ports: [{port: 80}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: four, name: failover}
spec:
  parentRefs: [{name: edge}]
  rules:
  - matches: [{path: {value: /failover}}]
    backendRefs: [{name: primary, port: 80}, {name: other, port: 80, weight: 0}]
---
apiVersion: shardway.dev/v1alpha1
kind: BackendPolicy
metadata: {namespace: four, name: failover}
spec:
  targetRefs: [{group: "", kind: Service, name: primary}]
  failover: true
  failoverTo: Any
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: four, name: proxied}
spec:
  parentRefs: [{name: edge}]
  rules:
  - matches: [{path: {value: /proxied}}]
    backendRefs: [{name: proxied, port: 80}]
---
apiVersion: shardway.dev/v1alpha1
kind: BackendPolicy
metadata: {namespace: four, name: proxied}
spec:
  targetRefs: [{group: "", kind: Service, name: proxied}]
  proxyProtocol: V1
  loadBalancing: {type: Hash, by: {type: Header, name: X-User}, scope: Backends}
---
apiVersion: shardway.dev/v1alpha1
kind: Tenant
metadata: {name: guest}
spec:
  namespaces: {matchLabels: {kubernetes.io/metadata.name: guest}}
  hostnames: [guest.test]
  otherHostnames: FirstUse
---
apiVersion: v1
kind: Service
metadata: {namespace: guest, name: app, annotations: {shardway.dev/endpoints: '127.0.3.1:9013'}}
spec:
  ports: [{port: 80}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: guest, name: guest}
spec:
  parentRefs: [{namespace: four, name: edge, sectionName: http}]
  hostnames: [guest.test]
  rules: [{backendRefs: [{name: app, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: guest, name: customer}
spec:
  gatewayClassName: shardway-shared
  listeners: [{name: http, port: 80, protocol: HTTP, hostname: customer.test}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: guest, name: customer}
spec:
  parentRefs: [{name: customer}]
  rules: [{backendRefs: [{name: app, port: 80}]}]
