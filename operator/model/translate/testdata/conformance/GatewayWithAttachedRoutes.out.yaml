statuses:
  Gateway gateway-conformance-infra/gateway-with-one-attached-route:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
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
  Gateway gateway-conformance-infra/gateway-with-two-attached-routes:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener http:
      attachedRoutes: 2
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
  Gateway gateway-conformance-infra/unresolved-gateway-with-one-attached-unresolved-route:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=False ListenersNotResolved @1: references of these listeners are not resolved: tls"
    listener tls:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=False InvalidCertificateRef @1: tls.certificateRefs[0]: Secret gateway-conformance-infra/does-not-exist does not exist; the listener is waiting for it"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds:
      - HTTPRoute
  HTTPRoute gateway-conformance-infra/http-route-1:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-conformance-infra/gateway-with-one-attached-route
    served: true
  HTTPRoute gateway-conformance-infra/http-route-2:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-conformance-infra/gateway-with-two-attached-routes
    served: true
  HTTPRoute gateway-conformance-infra/http-route-3:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-conformance-infra/gateway-with-two-attached-routes
    served: true
  HTTPRoute gateway-conformance-infra/http-route-4:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted, but listener tls is not served: tls.certificateRefs[0]: Secret gateway-conformance-infra/does-not-exist does not exist; the listener is waiting for it"
    - "ResolvedRefs=False BackendNotFound @1: spec.rules[0].backendRefs[0]: Service gateway-conformance-infra/does-not-exist does not exist"
    parent: >-
      Gateway
      gateway-conformance-infra/unresolved-gateway-with-one-attached-unresolved-route section tls
    served: false
  HTTPRoute gateway-conformance-infra/http-route-not-accepted:
  - conditions:
    - "Accepted=False NoMatchingListenerHostname @1: the route's hostnames (not-accepted.test.com) match no listener of Gateway gateway-conformance-infra/gateway-with-two-attached-routes; its listeners are: http (foo.example.com:80)"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-conformance-infra/gateway-with-two-attached-routes
    served: false
