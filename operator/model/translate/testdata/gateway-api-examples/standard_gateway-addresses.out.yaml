notes:
- "added: GatewayClass example"
gateways:
  default/gateway-addresses:
    gateway:
      generation: 1
      tenant:
        Namespace: default
      uid: uid-of-gateway-addresses
statuses:
  Gateway default/gateway-addresses:
    conditions:
    - "Accepted=False UnsupportedAddress @1: spec.addresses: type Hostname is not supported; use IPAddress"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener prod-web-gw:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
