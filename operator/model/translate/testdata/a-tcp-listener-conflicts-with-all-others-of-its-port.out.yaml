gateways:
  team-a/web:
    gateway:
      generation: 1
      tenant:
        Namespace: team-a
      uid: uid-of-web
    listener distinct:
      port: 5432
      protocol: Tcp
statuses:
  Gateway team-a/web:
    conditions:
    - "Accepted=True ListenersNotValid @1: accepted listeners: distinct; not accepted: http: listener tcp-80 uses port 80 with protocol TCP; tcp-80: listener http uses port 80 with protocol HTTP; tls: listener tcp-443 uses port 443 with protocol TCP; tcp-443: listener tls uses port 443 with protocol TLS"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener distinct:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - TCPRoute
    listener http:
      attachedRoutes: 0
      conditions:
      - "Accepted=False ProtocolConflict @1: listener tcp-80 uses port 80 with protocol TCP"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=True ProtocolConflict @1: listener tcp-80 uses port 80 with protocol TCP"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener tcp-443:
      attachedRoutes: 0
      conditions:
      - "Accepted=False ProtocolConflict @1: listener tls uses port 443 with protocol TLS"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=True ProtocolConflict @1: listener tls uses port 443 with protocol TLS"
      servable: false
      supportedKinds:
      - TCPRoute
    listener tcp-80:
      attachedRoutes: 0
      conditions:
      - "Accepted=False ProtocolConflict @1: listener http uses port 80 with protocol HTTP"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=True ProtocolConflict @1: listener http uses port 80 with protocol HTTP"
      servable: false
      supportedKinds:
      - TCPRoute
    listener tls:
      attachedRoutes: 0
      conditions:
      - "Accepted=False ProtocolConflict @1: listener tcp-443 uses port 443 with protocol TCP"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=True ProtocolConflict @1: listener tcp-443 uses port 443 with protocol TCP"
      servable: false
      supportedKinds:
      - TLSRoute
