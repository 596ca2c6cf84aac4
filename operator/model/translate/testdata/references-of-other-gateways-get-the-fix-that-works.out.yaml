gateways:
  team-a/web:
    HTTPRoute team-a/app rule 0:
      attachments:
      - hosts:
        - {}
        listeners:
        - http
      backends:
      - target: Invalid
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
    listener tls:
      port: 443
      protocol:
        Tls: Passthrough
statuses:
  Gateway team-a/web:
    conditions:
    - "Accepted=True ListenersNotValid @1: accepted listeners: http, tls; not accepted: https: no certificate of a client can be valid: spec.tls.frontend.perPort[port=8443].tls.validation.caCertificateRefs[0]: ConfigMap is not in group \"core\"; set group: \"\""
    - "ResolvedRefs=False ListenersNotResolved @1: references of these listeners are not resolved: https; tls"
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
    listener https:
      attachedRoutes: 0
      conditions:
      - "Accepted=False NoValidCACertificate @1: no certificate of a client can be valid: spec.tls.frontend.perPort[port=8443].tls.validation.caCertificateRefs[0]: ConfigMap is not in group \"core\"; set group: \"\""
      - "ResolvedRefs=False InvalidCACertificateKind @1: spec.tls.frontend.perPort[port=8443].tls.validation.caCertificateRefs[0]: ConfigMap is not in group \"core\"; set group: \"\"; tls.certificateRefs[0]: Secret is not in group \"core\"; set group: \"\""
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener tls:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=False InvalidRouteKinds @1: allowedRoutes.kinds: gateway.networking.k8s.io/TCPRoute cannot attach to this listener; protocol TLS supports TLSRoute"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds: []
  HTTPRoute team-a/app:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=False InvalidKind @1: spec.rules[0].backendRefs[0]: Service is not in group \"core\"; set group: \"\""
    parent: Gateway team-a/web section http
    served: true
  TCPRoute team-a/app:
  - conditions:
    - "Accepted=False NotAllowedByListeners @1: the parentRef selects a listener of Gateway team-a/web with protocol TLS, which accepts no TCPRoutes; use a TLSRoute, which also forwards the decrypted bytes if tls.mode is Terminate"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-a/web section tls
    served: false
