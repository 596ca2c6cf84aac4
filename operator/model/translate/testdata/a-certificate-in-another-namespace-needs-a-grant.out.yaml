gateways:
  team-a/web:
    gateway:
      generation: 1
      tenant:
        Namespace: team-a
      uid: uid-of-web
    listener granted-all:
      certificates:
      - name: cert
        namespace: team-c
      hostname: b.example.com
      port: 443
      protocol: Https
    listener granted-by-name:
      certificates:
      - name: cert
        namespace: team-b
      hostname: a.example.com
      port: 443
      protocol: Https
certificates:
  team-b/cert:
    certificates: 1
    dnsNames:
    - a.example.com
    notAfter: 4102358400
  team-c/cert:
    certificates: 1
    dnsNames:
    - b.example.com
    notAfter: 4102358400
statuses:
  Gateway team-a/web:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=False ListenersNotResolved @1: references of these listeners are not resolved: other-name; wrong-from-kind; grant-in-the-wrong-namespace; no-grant-and-no-secret"
    listener grant-in-the-wrong-namespace:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=False RefNotPermitted @1: tls.certificateRefs[0]: reference from Gateway in namespace team-a to Secret team-e/cert is not permitted; a ReferenceGrant in namespace team-e must allow it"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener granted-all:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener granted-by-name:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener no-grant-and-no-secret:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=False RefNotPermitted @1: tls.certificateRefs[0]: reference from Gateway in namespace team-a to Secret team-f/cert is not permitted; a ReferenceGrant in namespace team-f must allow it"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener other-name:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=False RefNotPermitted @1: tls.certificateRefs[0]: reference from Gateway in namespace team-a to Secret team-b/other is not permitted; a ReferenceGrant in namespace team-b must allow it"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener wrong-from-kind:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=False RefNotPermitted @1: tls.certificateRefs[0]: reference from Gateway in namespace team-a to Secret team-d/cert is not permitted; a ReferenceGrant in namespace team-d must allow it"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
