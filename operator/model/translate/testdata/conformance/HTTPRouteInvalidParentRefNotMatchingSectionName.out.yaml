statuses:
  HTTPRoute gateway-conformance-infra/httproute-listener-not-matching-section-name:
  - conditions:
    - "Accepted=False NoMatchingParent @1: Gateway gateway-conformance-infra/same-namespace has no listener with name http1 on port 80; its listeners are: http (:80)"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-conformance-infra/same-namespace section http1 port 80
    served: false
