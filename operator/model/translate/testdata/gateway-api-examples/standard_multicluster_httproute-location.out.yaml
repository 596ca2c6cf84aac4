notes:
- "added: Gateway default/external-http"
- "added: GatewayClass added"
gateways:
  default/external-http:
    HTTPRoute default/store rule 0:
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
          Prefix: /west
    HTTPRoute default/store rule 1:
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
          Prefix: /east
    HTTPRoute default/store rule 2:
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
        Namespace: default
      uid: uid-default-external-http
    listener http:
      port: 80
      protocol: Http
statuses:
  Gateway default/external-http:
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
  HTTPRoute default/store:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=False InvalidKind @1: spec.rules[0].backendRefs[0]: kind ServiceImport of group \"multicluster.x-k8s.io\" is not supported; use a Service or an XBackend; spec.rules[1].backendRefs[0]: kind ServiceImport of group \"multicluster.x-k8s.io\" is not supported; use a Service or an XBackend; spec.rules[2].backendRefs[0]: kind ServiceImport of group \"multicluster.x-k8s.io\" is not supported; use a Service or an XBackend"
    parent: Gateway default/external-http
    served: true
