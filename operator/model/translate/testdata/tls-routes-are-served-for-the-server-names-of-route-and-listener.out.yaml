gateways:
  team-a/tls:
    TLSRoute team-a/app rule 0:
      attachments:
      - hosts:
        - host: "*.example.net"
          route_host: "*.example.net"
        listeners:
        - all
      - hosts:
        - host: a.example.com
          route_host: a.example.com
        listeners:
        - all
        - some
      backends:
      - target:
          Backend:
            name: app
            namespace: team-a
            port: 80
        weight: 1
      created_at: 1704067200
    gateway:
      generation: 1
      tenant:
        Namespace: team-a
      uid: uid-of-tls
    listener all:
      port: 443
      protocol:
        Tls: Passthrough
    listener some:
      hostname: "*.example.com"
      port: 8443
      protocol:
        Tls: Passthrough
backends:
  "team-a/app:80":
    endpoints:
    - 127.0.0.1:9001
    protocol: Http1
statuses:
  Gateway team-a/tls:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener all:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - TLSRoute
    listener some:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - TLSRoute
  TLSRoute team-a/app:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/tls
    served: true
  TLSRoute team-a/other-hostname:
  - conditions:
    - "Accepted=False NoMatchingListenerHostname @1: the route's hostnames (example.com) match no listener of Gateway team-a/tls; its listeners are: all (:443), some (*.example.com:8443)"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/tls section some
    served: false
