notes:
- "added: Gateway default/acme-gw"
- "added: Service default/echo"
- "added: GatewayClass added"
gateways:
  default/acme-gw:
    HTTPRoute default/response-header-modifier rule 0:
      attachments:
      - hosts:
        - {}
        listeners:
        - http
      backends:
      - target:
          Backend:
            name: echo
            namespace: default
            port: 8080
        weight: 1
      created_at: 1704067200
      filters:
      - ResponseHeaders:
          add:
          - name: x-header-add-1
            value: header-add-1
          - name: x-header-add-2
            value: header-add-2
          - name: x-header-add-3
            value: header-add-3
          - name: content-disposition
            value: attachment; filename="example_file.txt"
      matches:
      - path:
          Prefix: /add-multiple-response-headers
    gateway:
      generation: 1
      tenant:
        Namespace: default
      uid: uid-default-acme-gw
    listener http:
      port: 80
      protocol: Http
backends:
  "default/echo:8080":
    endpoints: []
    protocol: Http1
statuses:
  Gateway default/acme-gw:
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
  HTTPRoute default/response-header-modifier:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway default/acme-gw
    served: true
