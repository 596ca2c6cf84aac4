statuses:
  Gateway gateway-conformance-infra/gateway-tls-exact-hostname:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener tls:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - TLSRoute
  Gateway gateway-conformance-infra/gateway-tls-wildcard-hostname:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener tls:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - TLSRoute
  TLSRoute gateway-conformance-infra/tlsroute-hostname-mismatch-1:
  - conditions:
    - "Accepted=False NoMatchingListenerHostname @1: the route's hostnames (www.nomatch.com, *.nomatch.com) match no listener of Gateway gateway-conformance-infra/gateway-tls-exact-hostname; its listeners are: tls (www.example.com:443)"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-conformance-infra/gateway-tls-exact-hostname
    served: false
  TLSRoute gateway-conformance-infra/tlsroute-hostname-mismatch-2:
  - conditions:
    - "Accepted=False NoMatchingListenerHostname @1: the route's hostnames (www.different.com, *.different.com) match no listener of Gateway gateway-conformance-infra/gateway-tls-wildcard-hostname; its listeners are: tls (*.example.com:443)"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-conformance-infra/gateway-tls-wildcard-hostname
    served: false
