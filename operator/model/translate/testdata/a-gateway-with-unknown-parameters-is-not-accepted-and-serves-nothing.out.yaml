gateways:
  team-a/web:
    gateway:
      generation: 1
      tenant:
        Namespace: team-a
      uid: uid-of-web
statuses:
  Gateway team-a/web:
    conditions:
    - "Accepted=False InvalidParameters @1: spec.infrastructure.parametersRef: ConfigMap team-a/parameters does not exist; create it or remove the reference"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener http:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  HTTPRoute team-a/app:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted, but listener http is not served: spec.infrastructure.parametersRef: ConfigMap team-a/parameters does not exist; create it or remove the reference"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web
    served: false
