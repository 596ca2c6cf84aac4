notes:
- "added: GatewayClass example"
gateways:
  default/parent-gateway:
    gateway:
      generation: 1
      tenant:
        Namespace: default
      uid: uid-of-parent-gateway
    listener foo:
      hostname: foo.com
      port: 80
      protocol: Http
statuses:
  Gateway default/parent-gateway:
    attachedListenerSets: 2
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener foo:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  ListenerSet team-1-ns/first-workload-listeners:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    listener first:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=False InvalidCertificateRef @1: tls.certificateRefs[0]: Secret team-1-ns/first-workload-cert does not exist; the listener is waiting for it"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  ListenerSet team-2-ns/second-workload-listeners:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    listener second:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=False InvalidCertificateRef @1: tls.certificateRefs[0]: Secret team-2-ns/second-workload-cert does not exist; the listener is waiting for it"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
