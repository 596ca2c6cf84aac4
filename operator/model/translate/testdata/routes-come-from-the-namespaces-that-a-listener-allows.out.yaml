gateways:
  team-a/web:
    HTTPRoute red/red rule 0:
      attachments:
      - hosts:
        - {}
        listeners:
        - all
        - by-expression
        - by-label
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
    HTTPRoute team-a/same rule 0:
      attachments:
      - hosts:
        - {}
        listeners:
        - all
        - by-expression
        - default-same
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
    HTTPRoute team-b/undeclared-namespace rule 0:
      attachments:
      - hosts:
        - {}
        listeners:
        - all
        - by-expression
        - by-name
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
    gateway:
      generation: 1
      tenant:
        Namespace: team-a
      uid: uid-of-web
    listener all:
      port: 81
      protocol: Http
    listener by-expression:
      port: 83
      protocol: Http
    listener by-label:
      port: 82
      protocol: Http
    listener by-name:
      port: 84
      protocol: Http
    listener default-same:
      port: 80
      protocol: Http
statuses:
  Gateway team-a/web:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener all:
      attachedRoutes: 3
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener by-expression:
      attachedRoutes: 3
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener by-label:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener by-name:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener default-same:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  HTTPRoute blue/not-allowed:
  - conditions:
    - "Accepted=False NoMatchingParent @1: Gateway team-a/web has no listener with name by-label for namespace blue; its listeners for namespace blue are: all (:81)"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web section by-label
    served: false
  - conditions:
    - "Accepted=False NoMatchingParent @1: Gateway team-a/web has no listener with name default-same for namespace blue; its listeners for namespace blue are: all (:81)"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web section default-same
    served: false
  HTTPRoute red/red:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web
    served: true
  HTTPRoute team-a/same:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web
    served: true
  HTTPRoute team-b/undeclared-namespace:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web
    served: true
