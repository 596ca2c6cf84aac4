statuses:
  HTTPRoute gateway-conformance-infra/httproute-listener-not-matching-route-port:
  - conditions:
    - "Accepted=False NoMatchingParent @1: Gateway gateway-conformance-infra/same-namespace has no listener on port 81; its listeners are: http (:80)"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-conformance-infra/same-namespace port 81
    served: false
