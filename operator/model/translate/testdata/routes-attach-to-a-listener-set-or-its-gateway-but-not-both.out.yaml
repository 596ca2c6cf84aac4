gateways:
  team-a/web:
    HTTPRoute team-a/of-the-gateway rule 0:
      attachments:
      - hosts:
        - host: gateway.test
        listeners:
        - http
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
    HTTPRoute team-b/of-one-listener rule 0:
      attachments:
      - hosts:
        - host: two.test
        listeners:
        - name: second
          owner:
            ListenerSet:
              name: more
              namespace: team-b
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
    HTTPRoute team-b/of-the-set rule 0:
      attachments:
      - hosts:
        - host: one.test
        listeners:
        - name: http
          owner:
            ListenerSet:
              name: more
              namespace: team-b
      - hosts:
        - host: two.test
        listeners:
        - name: second
          owner:
            ListenerSet:
              name: more
              namespace: team-b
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
      hostname: gateway.test
      port: 80
      protocol: Http
    listener http of ListenerSet team-b/more:
      hostname: one.test
      port: 80
      protocol: Http
    listener second of ListenerSet team-b/more:
      hostname: two.test
      port: 80
      protocol: Http
statuses:
  Gateway team-a/web:
    attachedListenerSets: 1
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
  HTTPRoute team-a/of-the-gateway:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web section http
    served: true
  - conditions:
    - "Accepted=False NoMatchingParent @1: Gateway team-a/web has no listener with name second; its listeners are: http (gateway.test:80)"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web section second
    served: false
  - conditions:
    - "Accepted=False NotAllowedByListeners @1: no listener of ListenerSet team-b/more allows HTTPRoutes from namespace team-a; check its allowedRoutes"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web ListenerSet more
    served: false
  HTTPRoute team-b/of-one-listener:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web ListenerSet more section second
    served: true
  HTTPRoute team-b/of-the-set:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web ListenerSet more
    served: true
  ListenerSet team-b/more:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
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
    listener second:
      attachedRoutes: 2
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
