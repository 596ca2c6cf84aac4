notes:
- "added: GatewayClass foo-lb"
- "added: Secret default/redirect-example"
gateways:
  default/redirect-gateway:
    gateway:
      generation: 1
      tenant:
        Namespace: default
      uid: uid-of-redirect-gateway
    listener http:
      port: 80
      protocol: Http
    listener https:
      certificates:
      - name: redirect-example
        namespace: default
      port: 443
      protocol: Https
certificates:
  default/redirect-example:
    certificates: 1
    dnsNames:
    - example.com
statuses:
  Gateway default/redirect-gateway:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener http:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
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
