notes:
- "added: GatewayClass example"
- "added: Secret gateway-api-example-ns2/wildcard-example-com-cert"
gateways:
  gateway-api-example-ns1/cross-namespace-tls-gateway:
    gateway:
      generation: 1
      tenant:
        Namespace: gateway-api-example-ns1
      uid: uid-of-cross-namespace-tls-gateway
    listener https:
      certificates:
      - name: wildcard-example-com-cert
        namespace: gateway-api-example-ns2
      hostname: "*.example.com"
      port: 443
      protocol: Https
certificates:
  gateway-api-example-ns2/wildcard-example-com-cert:
    certificates: 1
    dnsNames:
    - "*.example.com"
statuses:
  Gateway gateway-api-example-ns1/cross-namespace-tls-gateway:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener https:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
