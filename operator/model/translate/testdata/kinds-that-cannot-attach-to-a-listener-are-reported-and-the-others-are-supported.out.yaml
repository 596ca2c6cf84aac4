gateways:
  team-a/web:
    HTTPRoute team-a/to-all rule 0:
      attachments:
      - hosts:
        - host: b.example.com
        listeners:
        - mixed
      backends:
      - target:
          Backend:
            name: app
            namespace: team-a
            port: 80
        weight: 1
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
    gateway:
      generation: 1
      tenant:
        Namespace: team-a
      uid: uid-of-web
    listener invalid:
      hostname: a.example.com
      port: 80
      protocol: Http
    listener mixed:
      hostname: b.example.com
      port: 80
      protocol: Http
    listener of-another-protocol:
      hostname: d.example.com
      port: 80
      protocol: Http
    listener other-group:
      hostname: c.example.com
      port: 80
      protocol: Http
backends:
  "team-a/app:80":
    endpoints:
    - 127.0.0.1:9001
    protocol: Http1
statuses:
  Gateway team-a/web:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=False ListenersNotResolved @1: references of these listeners are not resolved: invalid; mixed; other-group; of-another-protocol"
    listener invalid:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=False InvalidRouteKinds @1: allowedRoutes.kinds: gateway.networking.k8s.io/InvalidRoute cannot attach to this listener; protocol HTTP supports HTTPRoute, GRPCRoute"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds: []
    listener mixed:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=False InvalidRouteKinds @1: allowedRoutes.kinds: gateway.networking.k8s.io/InvalidRoute cannot attach to this listener; protocol HTTP supports HTTPRoute, GRPCRoute"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
    listener of-another-protocol:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=False InvalidRouteKinds @1: allowedRoutes.kinds: gateway.networking.k8s.io/TLSRoute cannot attach to this listener; protocol HTTP supports HTTPRoute, GRPCRoute"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds: []
    listener other-group:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=False InvalidRouteKinds @1: allowedRoutes.kinds: example.com/HTTPRoute cannot attach to this listener; protocol HTTP supports HTTPRoute, GRPCRoute"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds: []
  HTTPRoute team-a/to-all:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web
    served: true
  HTTPRoute team-a/to-invalid:
  - conditions:
    - "Accepted=False NotAllowedByListeners @1: no listener that the parentRef selects in Gateway team-a/web accepts HTTPRoutes; it needs protocol HTTP or HTTPS, and its allowedRoutes.kinds must be empty or contain HTTPRoute"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web section invalid
    served: false
