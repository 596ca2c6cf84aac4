notes:
- "Deployment gateway-conformance-infra/infra-backend-connection-error-broken: ignored: Shardway does not use kind Deployment (apps)"
- "Deployment gateway-conformance-infra/infra-backend-connection-error-healthy: ignored: Shardway does not use kind Deployment (apps)"
statuses:
  Gateway gateway-conformance-infra/same-namespace:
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
      - GRPCRoute
  HTTPRoute gateway-conformance-infra/retries-connection-error:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted, but spec.rules[0].retry.attempts is reduced to 10, the maximum"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway gateway-conformance-infra/same-namespace
    served: true
