# Generated from api/pool: REWRITE=1 cargo test --package api-pool
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  labels:
    gateway.networking.k8s.io/policy: Direct
  name: backendpolicies.shardway.dev
spec:
  group: shardway.dev
  names:
    categories:
    - shardway
    kind: BackendPolicy
    plural: backendpolicies
    shortNames:
    - bp
    singular: backendpolicy
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.targetRefs[0].name
      name: First target
      type: string
    - jsonPath: .status.ancestors[0].conditions[?(@.type=="Accepted")].reason
      name: Accepted
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: How all Gateways use the endpoints of a Service.
        properties:
          spec:
            description: "One policy applies to a port: the oldest one that names it, or else the oldest one for the whole Service."
            properties:
              connectTimeout:
                description: Time for a new connection; from 100ms to 1m.
                nullable: true
                pattern: ^([0-9]{1,5}(h|m|s|ms)){1,4}$
                type: string
              ejection:
                description: When an endpoint that does not answer gets no requests.
                nullable: true
                properties:
                  failures:
                    description: "Requests in a row without an answer; default: 5."
                    format: int32
                    maximum: 1000.0
                    minimum: 1.0
                    nullable: true
                    type: integer
                  maxPercent:
                    description: "The largest part of the endpoints that is ejected; default: 50."
                    format: int32
                    maximum: 100.0
                    minimum: 0.0
                    nullable: true
                    type: integer
                  maxTime:
                    description: "The longest time; default: 60s, at most 1h."
                    nullable: true
                    pattern: ^([0-9]{1,5}(h|m|s|ms)){1,4}$
                    type: string
                  time:
                    description: "The time of the first ejection, which each further one doubles; default: 5s."
                    nullable: true
                    pattern: ^([0-9]{1,5}(h|m|s|ms)){1,4}$
                    type: string
                type: object
              failover:
                description: >-
                  Whether the other backendRefs of a rule get the requests of this Service while
                  it has no healthy endpoint.
                nullable: true
                type: boolean
              failoverTo:
                description: "With failover. Weighted (default): a backendRef with the weight 0 gets no requests. Any: it gets them if no other one is healthy."
                enum:
                - Weighted
                - Any
                nullable: true
                type: string
              healthCheck:
                description: An active health check. Each shard that serves the Service runs it.
                nullable: true
                properties:
                  failures:
                    description: "Failed checks in a row that eject the endpoint; default: 3. One good check ends the ejection."
                    format: int32
                    maximum: 100.0
                    minimum: 1.0
                    nullable: true
                    type: integer
                  host:
                    description: "The header Host; default: the name of the Service."
                    maxLength: 253
                    nullable: true
                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                    type: string
                  interval:
                    description: "Time between two checks of an endpoint; default: 5s, from 1s to 1h."
                    nullable: true
                    pattern: ^([0-9]{1,5}(h|m|s|ms)){1,4}$
                    type: string
                  path:
                    description: "Path and query; default: /."
                    maxLength: 1024
                    nullable: true
                    pattern: ^/[!$-;=?-Z_a-z~]*$
                    type: string
                  service:
                    description: "The gRPC service; default: the whole server."
                    maxLength: 100
                    nullable: true
                    pattern: ^[A-Za-z0-9_.]*$
                    type: string
                  timeout:
                    description: "Time for one check; default: 1s, from 100ms to 1m."
                    nullable: true
                    pattern: ^([0-9]{1,5}(h|m|s|ms)){1,4}$
                    type: string
                  type:
                    description: "TCP: a connection. HTTP: a GET that must get a status from 200 to 399. GRPC: grpc.health.v1.Health/Check."
                    enum:
                    - TCP
                    - HTTP
                    - GRPC
                    type: string
                required:
                - type
                type: object
                x-kubernetes-validations:
                - message: only HTTP has path and host
                  rule: self.type == 'HTTP' || !(has(self.path) || has(self.host))
                - message: only GRPC has service
                  rule: self.type == 'GRPC' || !has(self.service)
              idleTimeout:
                description: Time after which an unused connection closes; from 1s to 1h.
                nullable: true
                pattern: ^([0-9]{1,5}(h|m|s|ms)){1,4}$
                type: string
              limits:
                description: Limits for each endpoint on each shard.
                nullable: true
                properties:
                  connections:
                    description: Open connections.
                    format: int32
                    maximum: 65536.0
                    minimum: 1.0
                    nullable: true
                    type: integer
                  queue:
                    description: "Requests that can wait while all endpoints are full; more get 503. Default: 100."
                    format: int32
                    maximum: 10000.0
                    minimum: 0.0
                    nullable: true
                    type: integer
                  queueTimeout:
                    description: "How long they wait; default: 10s, at most 1m."
                    nullable: true
                    pattern: ^([0-9]{1,5}(h|m|s|ms)){1,4}$
                    type: string
                  requests:
                    description: Requests in progress.
                    format: int32
                    maximum: 65536.0
                    minimum: 1.0
                    nullable: true
                    type: integer
                type: object
                x-kubernetes-validations:
                - message: a queue requires requests
                  rule: has(self.requests) || !(has(self.queue) || has(self.queueTimeout))
              loadBalancing:
                description: How the endpoint of a request is chosen.
                nullable: true
                properties:
                  by:
                    description: The value. A request without it is balanced as with LeastRequest.
                    nullable: true
                    properties:
                      name:
                        description: Name of the header, the cookie or the parameter.
                        nullable: true
                        pattern: ^[-A-Za-z0-9_.]{1,256}$
                        type: string
                      type:
                        description: ClientIP, Header, Cookie, Query or Path.
                        enum:
                        - ClientIP
                        - Header
                        - Cookie
                        - Query
                        - Path
                        type: string
                    required:
                    - type
                    type: object
                    x-kubernetes-validations:
                    - message: Header, Cookie and Query require a name, and the other types have none
                      rule: (self.type in ['Header', 'Cookie', 'Query']) == has(self.name)
                  scope:
                    description: "Endpoints (default), or Backends: the value also selects the backendRef, by weight, in each rule that names this Service."
                    enum:
                    - Endpoints
                    - Backends
                    nullable: true
                    type: string
                  type:
                    description: "LeastRequest, or Hash: equal values reach the same endpoint from all shards."
                    enum:
                    - LeastRequest
                    - Hash
                    type: string
                required:
                - type
                type: object
                x-kubernetes-validations:
                - message: Hash requires by, and LeastRequest has none
                  rule: (self.type == 'Hash') == has(self.by)
                - message: only Hash has a scope
                  rule: self.type == 'Hash' || !has(self.scope)
              proxyProtocol:
                description: "V1 or V2: each TCP connection to an endpoint begins with a header of the PROXY protocol. For a TCPRoute or a TLSRoute, it has the address of the client."
                enum:
                - V1
                - V2
                nullable: true
                type: string
              slowStart:
                description: >-
                  Time in which a new endpoint reaches its full share of the requests; from 1s to
                  1h.
                nullable: true
                pattern: ^([0-9]{1,5}(h|m|s|ms)){1,4}$
                type: string
              targetRefs:
                description: Services in this namespace.
                items:
                  description: A Service.
                  properties:
                    group:
                      description: The empty text, for the core group.
                      maxLength: 0
                      type: string
                    kind:
                      description: Kind.
                      enum:
                      - Service
                      type: string
                    name:
                      description: Name.
                      maxLength: 253
                      minLength: 1
                      type: string
                    sectionName:
                      description: "Name of a port; default: all."
                      maxLength: 253
                      minLength: 1
                      nullable: true
                      type: string
                  required:
                  - group
                  - kind
                  - name
                  type: object
                maxItems: 16
                minItems: 1
                type: array
              tls:
                description: TLS without verification. A BackendTLSPolicy wins over it.
                nullable: true
                properties:
                  serverName:
                    description: "The name in the handshake; default: NAME.NAMESPACE.svc, or the external name of the Service."
                    maxLength: 253
                    nullable: true
                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                    type: string
                  verify:
                    description: None. Use a BackendTLSPolicy to verify the certificate.
                    enum:
                    - None
                    type: string
                required:
                - verify
                type: object
            required:
            - targetRefs
            type: object
            x-kubernetes-validations:
            - message: set at least one field
              rule: >-
                has(self.connectTimeout) || has(self.idleTimeout) || has(self.tls) ||
                has(self.loadBalancing) || has(self.limits) || has(self.slowStart) || has(self.ejection)
                || has(self.healthCheck) || has(self.failover) || has(self.proxyProtocol)
            - message: failoverTo needs failover
              rule: "!has(self.failoverTo) || has(self.failover)"
          status:
            description: The status of a policy.
            nullable: true
            properties:
              ancestors:
                description: One entry for each target.
                items:
                  properties:
                    ancestorRef:
                      properties:
                        group:
                          maxLength: 253
                          type: string
                        kind:
                          maxLength: 253
                          type: string
                        name:
                          maxLength: 253
                          type: string
                        namespace:
                          maxLength: 253
                          type: string
                        sectionName:
                          maxLength: 253
                          type: string
                      type: object
                    conditions:
                      items:
                        properties:
                          lastTransitionTime:
                            format: date-time
                            type: string
                          message:
                            maxLength: 32768
                            type: string
                          observedGeneration:
                            format: int64
                            minimum: 0.0
                            type: integer
                          reason:
                            maxLength: 1024
                            minLength: 1
                            type: string
                          status:
                            enum:
                            - "True"
                            - "False"
                            - Unknown
                            type: string
                          type:
                            maxLength: 316
                            type: string
                        required:
                        - lastTransitionTime
                        - message
                        - reason
                        - status
                        - type
                        type: object
                      type: array
                      x-kubernetes-list-map-keys:
                      - type
                      x-kubernetes-list-type: map
                    controllerName:
                      maxLength: 253
                      type: string
                  required:
                  - ancestorRef
                  - controllerName
                  type: object
                maxItems: 16
                type: array
            type: object
        required:
        - spec
        title: BackendPolicy
        type: object
    served: true
    storage: true
    subresources:
      status: {}
