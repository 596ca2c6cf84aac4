gateways:
  team-a/web:
    gateway:
      generation: 4
      tenant:
        Namespace: team-a
      uid: uid-of-web
    listener all:
      port: 80
      protocol: Http
    listener exact:
      hostname: foo.example.com
      port: 80
      protocol: Http
    listener other-port:
      hostname: foo.example.com
      port: 8080
      protocol: Http
    listener wildcard:
      hostname: "*.example.com"
      port: 80
      protocol: Http
statuses:
  Gateway team-a/web:
    conditions:
    - "Accepted=True Accepted @4: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @4: all references are resolved"
    listener all:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @4: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @4: all references are resolved"
      - "Conflicted=False NoConflicts @4: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener exact:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @4: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @4: all references are resolved"
      - "Conflicted=False NoConflicts @4: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener other-port:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @4: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @4: all references are resolved"
      - "Conflicted=False NoConflicts @4: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener wildcard:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @4: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @4: all references are resolved"
      - "Conflicted=False NoConflicts @4: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
