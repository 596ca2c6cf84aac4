notes:
- "Deployment gateway-conformance-infra/udp-echo-by-port: ignored: Shardway does not use kind Deployment (apps)"
- "Deployment gateway-conformance-infra/udp-echo-by-section: ignored: Shardway does not use kind Deployment (apps)"
- "Deployment gateway-conformance-infra/udp-echo-by-section-and-port: ignored: Shardway does not use kind Deployment (apps)"
statuses:
  Gateway gateway-conformance-infra/udp-multi-listener-gateway:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener by-port:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - UDPRoute
    listener by-section:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - UDPRoute
    listener by-section-and-port:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - UDPRoute
  UDPRoute gateway-conformance-infra/udp-route-by-port:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-conformance-infra/udp-multi-listener-gateway port 5300
    served: true
  UDPRoute gateway-conformance-infra/udp-route-by-section:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-conformance-infra/udp-multi-listener-gateway section by-section
    served: true
  UDPRoute gateway-conformance-infra/udp-route-by-section-and-port:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: >-
      Gateway gateway-conformance-infra/udp-multi-listener-gateway section
      by-section-and-port port 5302
    served: true
