gateways:
  team-a/web:
    HTTPRoute team-a/requests rule 0:
      attachments:
      - hosts:
        - host: web.example.com
        listeners:
        - https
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
    TLSRoute team-a/streams rule 0:
      attachments:
      - hosts:
        - host: end.example.com
          route_host: "*.example.com"
        listeners:
        - end
      - hosts:
        - host: "*.example.com"
          route_host: "*.example.com"
        listeners:
        - pass
      backends:
      - target:
          Backend:
            name: app
            namespace: team-a
            port: 80
        weight: 1
      created_at: 1704067200
      name: all
    gateway:
      generation: 1
      tenant:
        Namespace: team-a
      uid: uid-of-web
    listener end:
      certificates:
      - name: end
        namespace: team-a
      hostname: end.example.com
      port: 443
      protocol:
        Tls: Terminate
    listener https:
      certificates:
      - name: web
        namespace: team-a
      hostname: web.example.com
      port: 443
      protocol: Https
    listener indistinct-https:
      filters:
      - Fail: 500
      hostname: same.example.com
      is_closed: true
      port: 443
      protocol: Https
    listener pass:
      hostname: "*.example.com"
      port: 443
      protocol:
        Tls: Passthrough
backends:
  "team-a/app:80":
    endpoints:
    - 127.0.0.1:9001
    protocol: Http1
certificates:
  team-a/end:
    certificates: 1
    dnsNames:
    - end.example.com
    notAfter: 4102358400
  team-a/web:
    certificates: 1
    dnsNames:
    - web.example.com
    notAfter: 4102358400
statuses:
  Gateway team-a/web:
    conditions:
    - "Accepted=True ListenersNotValid @1: accepted listeners: https, end, pass, without-certificate; not accepted: indistinct-https: listener indistinct-tls also uses port 443 with hostname same.example.com; indistinct-tls: listener indistinct-https also uses port 443 with hostname same.example.com"
    - "ResolvedRefs=False ListenersNotResolved @1: references of these listeners are not resolved: without-certificate"
    listener end:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      - "OverlappingTLSConfig=True OverlappingHostnames @1: hostnames overlap with those of listener pass; a request that reuses a connection for a host of another listener reaches the wrong backend"
      servable: true
      supportedKinds:
      - TLSRoute
    listener https:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      - "OverlappingTLSConfig=True OverlappingCertificates @1: certificates overlap with those of listener indistinct-https; a request that reuses a connection for a host of another listener gets status 421"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener indistinct-https:
      attachedRoutes: 1
      conditions:
      - "Accepted=False HostnameConflict @1: listener indistinct-tls also uses port 443 with hostname same.example.com"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=True HostnameConflict @1: listener indistinct-tls also uses port 443 with hostname same.example.com"
      - "shardway.dev/Degraded=True CertificateNameMismatch @1: clients will refuse the certificate, which is for web.example.com; use one for same.example.com"
      - "OverlappingTLSConfig=True OverlappingCertificates @1: certificates overlap with those of listener https; a request that reuses a connection for a host of another listener gets status 421"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener indistinct-tls:
      attachedRoutes: 1
      conditions:
      - "Accepted=False HostnameConflict @1: listener indistinct-https also uses port 443 with hostname same.example.com"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=True HostnameConflict @1: listener indistinct-https also uses port 443 with hostname same.example.com"
      - "OverlappingTLSConfig=True OverlappingHostnames @1: hostnames overlap with those of listener pass, indistinct-https; a request that reuses a connection for a host of another listener reaches the wrong backend"
      servable: false
      supportedKinds:
      - TLSRoute
    listener pass:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      - "OverlappingTLSConfig=True OverlappingHostnames @1: hostnames overlap with those of listener https, end, indistinct-https, indistinct-tls; a request that reuses a connection for a host of another listener reaches the wrong backend"
      servable: true
      supportedKinds:
      - TLSRoute
    listener without-certificate:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=False InvalidCertificateRef @1: tls.certificateRefs: mode Terminate requires at least one Secret"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds:
      - TLSRoute
  HTTPRoute team-a/requests:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted, but listener indistinct-https is not served: listener indistinct-tls also uses port 443 with hostname same.example.com"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web
    served: true
  TLSRoute team-a/streams:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted, but listener indistinct-tls is not served: listener indistinct-https also uses port 443 with hostname same.example.com; listener without-certificate is not served: tls.certificateRefs: mode Terminate requires at least one Secret"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web
    served: true
