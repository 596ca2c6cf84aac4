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
    - "Accepted=False ListenersNotValid @1: no listener is valid: clear: listener tls uses port 443 with protocol HTTPS; tls: listener clear uses port 443 with protocol HTTP"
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
