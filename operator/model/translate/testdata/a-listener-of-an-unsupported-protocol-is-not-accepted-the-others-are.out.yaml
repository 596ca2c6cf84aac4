gateways:
  team-a/none:
    gateway:
      generation: 1
      tenant:
        Namespace: team-a
      uid: uid-of-none
    listener udp:
      port: 53
      protocol: Udp
  team-a/some:
    HTTPRoute team-a/app rule 0:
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
      uid: uid-of-some
    listener http:
      port: 80
      protocol: Http
backends:
  "team-a/app:80":
    endpoints:
    - 127.0.0.1:9001
    protocol: Http1
statuses:
  Gateway team-a/none:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener udp:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - UDPRoute
  Gateway team-a/some:
    conditions:
    - "Accepted=True ListenersNotValid @1: accepted listeners: http; not accepted: own-protocol-on-the-same-port: protocol example.com/own is not supported; use HTTP, HTTPS, TLS, TCP or UDP; own-protocol: protocol example.com/own is not supported; use HTTP, HTTPS, TLS, TCP or UDP"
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
    listener own-protocol:
      attachedRoutes: 0
      conditions:
      - "Accepted=False UnsupportedProtocol @1: protocol example.com/own is not supported; use HTTP, HTTPS, TLS, TCP or UDP"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds: []
    listener own-protocol-on-the-same-port:
      attachedRoutes: 0
      conditions:
      - "Accepted=False UnsupportedProtocol @1: protocol example.com/own is not supported; use HTTP, HTTPS, TLS, TCP or UDP"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds: []
  HTTPRoute team-a/app:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/some
    served: true
  - conditions:
    - "Accepted=False NotAllowedByListeners @1: no listener that the parentRef selects in Gateway team-a/none accepts HTTPRoutes; it needs protocol HTTP or HTTPS, and its allowedRoutes.kinds must be empty or contain HTTPRoute"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/none
    served: false
