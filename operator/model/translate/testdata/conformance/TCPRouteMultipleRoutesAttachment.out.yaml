notes:
- "Deployment gateway-conformance-infra/tcp-attach-backend-1: ignored: Shardway does not use kind Deployment (apps)"
- "Deployment gateway-conformance-infra/tcp-attach-backend-2: ignored: Shardway does not use kind Deployment (apps)"
statuses:
  Gateway gateway-conformance-infra/tcp-multi-route-attach-gateway:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener tcp:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - TCPRoute
  TCPRoute gateway-conformance-infra/tcproute-attach-older:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-conformance-infra/tcp-multi-route-attach-gateway section tcp
    served: true
