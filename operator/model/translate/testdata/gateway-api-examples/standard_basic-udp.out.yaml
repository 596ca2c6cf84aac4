notes:
- "added: Service default/my-foo-service"
- "added: Service default/my-bar-service"
- "added: GatewayClass my-udp-gateway-class"
gateways:
  default/my-udp-gateway:
    UDPRoute default/udp-app-1 rule 0:
      attachments:
      - hosts:
        - {}
        listeners:
        - foo
      backends:
      - target: Invalid
        weight: 1
      created_at: 1704067200
    UDPRoute default/udp-app-2 rule 0:
      attachments:
      - hosts:
        - {}
        listeners:
        - bar
      backends:
      - target: Invalid
        weight: 1
      created_at: 1704067200
    gateway:
      generation: 1
      tenant:
        Namespace: default
      uid: uid-of-my-udp-gateway
    listener bar:
      port: 8090
      protocol: Udp
    listener foo:
      port: 8080
      protocol: Udp
statuses:
  Gateway default/my-udp-gateway:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener bar:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - UDPRoute
    listener foo:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - UDPRoute
  UDPRoute default/udp-app-1:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=False BackendNotFound @1: spec.rules[0].backendRefs[0]: Service default/my-foo-service has no UDP port 6000; its ports are: 6000/TCP"
    parent: Gateway default/my-udp-gateway section foo
    served: true
  UDPRoute default/udp-app-2:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=False BackendNotFound @1: spec.rules[0].backendRefs[0]: Service default/my-bar-service has no UDP port 6000; its ports are: 6000/TCP"
    parent: Gateway default/my-udp-gateway section bar
    served: true
