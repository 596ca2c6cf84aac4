gateways:
  team-a/web:
    HTTPRoute team-a/one-of-two-sections rule 0:
      attachments:
      - hosts:
        - {}
        listeners:
        - http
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
    listener http:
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
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener http:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  HTTPRoute team-a/one-of-two-sections:
  - conditions:
    - "Accepted=False NoMatchingParent @1: Gateway team-a/web has no listener with name no-such-listener; its listeners are: http (:80)"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web section no-such-listener
    served: false
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web section http
    served: true
  HTTPRoute team-a/port:
  - conditions:
    - "Accepted=False NoMatchingParent @1: Gateway team-a/web has no listener on port 81; its listeners are: http (:80)"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web port 81
    served: false
  HTTPRoute team-a/section:
  - conditions:
    - "Accepted=False NoMatchingParent @1: Gateway team-a/web has no listener with name no-such-listener; its listeners are: http (:80)"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web section no-such-listener
    served: false
  HTTPRoute team-a/section-with-another-port:
  - conditions:
    - "Accepted=False NoMatchingParent @1: Gateway team-a/web has no listener with name http on port 81; its listeners are: http (:80)"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web section http port 81
    served: false
