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
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=False ListenersNotResolved @1: references of these listeners are not resolved: tls"
    listener tls:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=False InvalidCertificateRef @1: tls.certificateRefs[0]: Secret team-a/does-not-exist does not exist; the listener is waiting for it"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  HTTPRoute team-a/app:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted, but listener tls is not served: tls.certificateRefs[0]: Secret team-a/does-not-exist does not exist; the listener is waiting for it"
    - "ResolvedRefs=False BackendNotFound @1: spec.rules[0].backendRefs[0]: Service team-a/does-not-exist does not exist"
    parent: Gateway team-a/web section tls
    served: false
