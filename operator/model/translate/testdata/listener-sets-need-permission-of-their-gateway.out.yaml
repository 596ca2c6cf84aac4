gateways:
  team-a/closed:
    gateway:
      generation: 1
      tenant:
        Namespace: team-a
      uid: uid-of-closed
    listener http:
      port: 80
      protocol: Http
  team-a/open:
    gateway:
      generation: 1
      tenant:
        Namespace: team-a
      uid: uid-of-open
    listener http:
      port: 80
      protocol: Http
    listener http of ListenerSet team-b/selected:
      port: 81
      protocol: Http
  team-a/web:
    gateway:
      generation: 1
      tenant:
        Namespace: team-a
      uid: uid-of-web
    listener http:
      port: 80
      protocol: Http
    listener http of ListenerSet team-a/same:
      port: 81
      protocol: Http
statuses:
  Gateway team-a/closed:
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
  Gateway team-a/open:
    attachedListenerSets: 1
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
  Gateway team-a/web:
    attachedListenerSets: 1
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
  HTTPRoute team-a/lost:
  - conditions:
    - "Accepted=False NoMatchingParent @1: ListenerSet team-a/refused has no valid listener; see its status"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/closed ListenerSet refused
    served: false
  ListenerSet team-a/refused:
    conditions:
    - "Accepted=False NotAllowed @1: Gateway team-a/closed does not allow ListenerSets from namespace team-a; see its spec.allowedListeners"
  ListenerSet team-a/same:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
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
  ListenerSet team-b/other:
    conditions:
    - "Accepted=False NotAllowed @1: Gateway team-a/web does not allow ListenerSets from namespace team-b; see its spec.allowedListeners"
  ListenerSet team-b/selected:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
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
