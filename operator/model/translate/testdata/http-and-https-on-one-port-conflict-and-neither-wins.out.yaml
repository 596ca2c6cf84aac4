gateways:
  team-a/web:
    gateway:
      generation: 1
      tenant:
        Namespace: team-a
      uid: uid-of-web
    listener distinct:
      port: 80
      protocol: Http
statuses:
  Gateway team-a/web:
    conditions:
    - "Accepted=True ListenersNotValid @1: accepted listeners: distinct; not accepted: clear: listener tls uses port 443 with protocol HTTPS; tls: listener clear uses port 443 with protocol HTTP"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener clear:
      attachedRoutes: 0
      conditions:
      - "Accepted=False ProtocolConflict @1: listener tls uses port 443 with protocol HTTPS"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=True ProtocolConflict @1: listener tls uses port 443 with protocol HTTPS"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener distinct:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener tls:
      attachedRoutes: 0
      conditions:
      - "Accepted=False ProtocolConflict @1: listener clear uses port 443 with protocol HTTP"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=True ProtocolConflict @1: listener clear uses port 443 with protocol HTTP"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
