notes:
- "Deployment gateway-conformance-infra/udp-backend-v1: ignored: Shardway does not use kind Deployment (apps)"
- "Deployment gateway-conformance-infra/udp-backend-v2: ignored: Shardway does not use kind Deployment (apps)"
- "Deployment gateway-conformance-infra/udp-backend-v3: ignored: Shardway does not use kind Deployment (apps)"
statuses:
  Gateway gateway-conformance-infra/udp-weighted-gateway:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener udp:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - UDPRoute
  UDPRoute gateway-conformance-infra/udp-weighted-route:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-conformance-infra/udp-weighted-gateway section udp
    served: true
