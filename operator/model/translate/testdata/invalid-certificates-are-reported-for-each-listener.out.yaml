notes:
- "Secret team-a/malformed is rejected: tls.crt is not a PEM certificate chain (it contains no certificate)"
- "Secret team-a/no-key is rejected: data has no tls.key"
- "Secret team-a/swapped is rejected: tls.key does not belong to the first certificate of tls.crt; use the key for which it was issued"
gateways:
  team-a/web:
    gateway:
      generation: 1
      tenant:
        Namespace: team-a
      uid: uid-of-web
    listener one-of-two:
      certificates:
      - name: good
        namespace: team-a
      hostname: h.example.com
      port: 443
      protocol: Https
certificates:
  team-a/good:
    certificates: 1
    dnsNames:
    - h.example.com
    notAfter: 4102358400
statuses:
  Gateway team-a/web:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=False ListenersNotResolved @1: references of these listeners are not resolved: missing; kind; group; malformed; no-key; and 3 more"
    listener group:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=False InvalidCertificateRef @1: tls.certificateRefs[0]: Secret is not in group \"example.com\"; set group: \"\""
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener kind:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=False InvalidCertificateRef @1: tls.certificateRefs[0]: kind ConfigMap of group \"\" is not supported; use a Secret"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener malformed:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=False InvalidCertificateRef @1: tls.certificateRefs[0]: Secret team-a/malformed is rejected: tls.crt is not a PEM certificate chain (it contains no certificate)"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener missing:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=False InvalidCertificateRef @1: tls.certificateRefs[0]: Secret team-a/no-such-secret does not exist; the listener is waiting for it"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener no-key:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=False InvalidCertificateRef @1: tls.certificateRefs[0]: Secret team-a/no-key is rejected: data has no tls.key"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener one-of-two:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=False InvalidCertificateRef @1: tls.certificateRefs[0]: Secret team-a/no-such-secret does not exist; the listener is waiting for it"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener swapped:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=False InvalidCertificateRef @1: tls.certificateRefs[0]: Secret team-a/swapped is rejected: tls.key does not belong to the first certificate of tls.crt; use the key for which it was issued"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener type:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=False InvalidCertificateRef @1: tls.certificateRefs[0]: Secret team-a/opaque has type \"Opaque\"; the type must be kubernetes.io/tls"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
