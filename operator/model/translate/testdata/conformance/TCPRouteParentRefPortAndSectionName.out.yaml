notes:
- "Deployment gateway-conformance-infra/tcp-echo-one: ignored: Shardway does not use kind Deployment (apps)"
- "Deployment gateway-conformance-infra/tcp-echo-two: ignored: Shardway does not use kind Deployment (apps)"
- "Deployment gateway-conformance-infra/tcp-echo-three: ignored: Shardway does not use kind Deployment (apps)"
statuses:
  Gateway gateway-conformance-infra/tcp-multi-listener-gateway:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener one:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - TCPRoute
    listener three:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - TCPRoute
    listener two:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - TCPRoute
  TCPRoute gateway-conformance-infra/tcp-route-by-port:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-conformance-infra/tcp-multi-listener-gateway port 9300
    served: true
  TCPRoute gateway-conformance-infra/tcp-route-by-section:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-conformance-infra/tcp-multi-listener-gateway section two
    served: true
  TCPRoute gateway-conformance-infra/tcp-route-by-section-and-port:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: >-
      Gateway gateway-conformance-infra/tcp-multi-listener-gateway section three port
      9302
    served: true
