# Generated from api/pool: REWRITE=1 cargo test --package api-pool
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  labels:
    gateway.networking.k8s.io/policy: Inherited
  name: trafficpolicies.shardway.dev
spec:
  group: shardway.dev
  names:
    categories:
    - shardway
    kind: TrafficPolicy
    plural: trafficpolicies
    shortNames:
    - tp
    singular: trafficpolicy
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.targetRefs[0].name
      name: First target
      type: string
    - jsonPath: .status.ancestors[0].conditions[?(@.type=="Accepted")].reason
      name: Accepted
      type: string
    - jsonPath: .status.ancestors[0].conditions[?(@.type=="Programmed")].reason
      name: Programmed
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: How HTTP requests and their responses are handled.
        properties:
          spec:
            description: Each field is merged separately, and as a whole.
            properties:
              compression:
                description: Compresses responses.
                nullable: true
                properties:
                  contentTypes:
                    description: "Media types, in which one * stands for any text. Default: text, JSON, JavaScript, XML, SVG and WebAssembly."
                    items:
                      pattern: ^[-a-zA-Z0-9.+_]{1,32}/[-a-zA-Z0-9.+_]{0,64}[*]?[-a-zA-Z0-9.+_]{0,32}$
                      type: string
                    maxItems: 32
                    minItems: 1
                    type: array
                  minSize:
                    description: "Responses that are known to be smaller stay as they are; default: 1Ki."
                    minimum: 0.0
                    nullable: true
                    pattern: ^[0-9]{1,9}(Ki|Mi|Gi)?$
                    x-kubernetes-int-or-string: true
                  types:
                    description: "The preferred one first; default: Zstd, Gzip."
                    items:
                      pattern: ^(Zstd|Brotli|Gzip)$
                      type: string
                    maxItems: 3
                    minItems: 1
                    type: array
                type: object
              concurrency:
                description: A limit for the requests in progress. Further ones get 429.
                nullable: true
                properties:
                  exceptClientIPs:
                    description: Addresses and ranges without this limit.
                    items:
                      pattern: ^[0-9a-fA-F:.]{2,45}(/[0-9]{1,3})?$
                      type: string
                    maxItems: 100
                    type: array
                  perClient:
                    description: For each IPv4 address, or /64 of IPv6.
                    format: int32
                    maximum: 100000000.0
                    minimum: 1.0
                    type: integer
                required:
                - perClient
                type: object
              defaultResponseHeaders:
                description: Headers for the responses that lack them, also for errors.
                items:
                  description: A header with the limits of a ResponseHeaderModifier.
                  properties:
                    name:
                      description: Name.
                      pattern: ^[-A-Za-z0-9_.]{1,256}$
                      type: string
                    value:
                      description: Value.
                      maxLength: 4096
                      pattern: ^[!-~]([ -~]*[!-~])?$
                      type: string
                  required:
                  - name
                  - value
                  type: object
                maxItems: 16
                minItems: 1
                type: array
              disable:
                description: >-
                  Inherited fields that do not apply to the targets. Those from a policy with the
                  strategy Overrides or Additive still apply.
                items:
                  pattern: >-
                    ^(timeouts|retry|requestBody|rateLimits|concurrency|compression|errorPages|responseHeaders|defaultResponseHeaders)$
                  type: string
                maxItems: 16
                minItems: 1
                type: array
              errorPages:
                description: The first page that has the status replaces the body of a response.
                items:
                  description: A page for errors.
                  properties:
                    body:
                      description: The page.
                      properties:
                        backendRef:
                          description: >-
                            It gets GET / with X-Code and X-Original-URI, and chooses the status, the
                            content type and a body of at most 1 MiB.
                          nullable: true
                          properties:
                            group:
                              description: "API group; default: the core group."
                              maxLength: 253
                              nullable: true
                              type: string
                            kind:
                              description: Service (default) or XBackend.
                              enum:
                              - Service
                              - XBackend
                              nullable: true
                              type: string
                            name:
                              description: Name.
                              maxLength: 253
                              minLength: 1
                              type: string
                            namespace:
                              description: "Default: that of the policy."
                              maxLength: 63
                              minLength: 1
                              nullable: true
                              type: string
                            port:
                              description: Required for a Service.
                              format: int32
                              maximum: 65535.0
                              minimum: 1.0
                              nullable: true
                              type: integer
                          required:
                          - name
                          type: object
                        configMapRef:
                          description: At most 64 KiB.
                          nullable: true
                          properties:
                            key:
                              description: Key.
                              maxLength: 253
                              minLength: 1
                              type: string
                            name:
                              description: Name.
                              maxLength: 253
                              minLength: 1
                              type: string
                          required:
                          - key
                          - name
                          type: object
                        inline:
                          description: The text.
                          maxLength: 4096
                          nullable: true
                          type: string
                      type: object
                      x-kubernetes-validations:
                      - message: set one of inline, configMapRef and backendRef
                        rule: "has(self.backendRef) ? !has(self.inline) && !has(self.configMapRef) : has(self.inline) != has(self.configMapRef)"
                    contentType:
                      description: "Default: text/html; charset=utf-8."
                      maxLength: 256
                      nullable: true
                      pattern: ^[!-~]([ -~]*[!-~])?$
                      type: string
                    from:
                      description: "Gateway (default): only for responses of the Gateway itself. Any: also for those of backends."
                      enum:
                      - Gateway
                      - Any
                      nullable: true
                      type: string
                    statusCode:
                      description: The new status.
                      format: int32
                      maximum: 599.0
                      minimum: 400.0
                      nullable: true
                      type: integer
                    statuses:
                      description: >-
                        The response keeps its status, unless statusCode is set or a backend supplies
                        the page.
                      items:
                        format: int32
                        maximum: 599.0
                        minimum: 400.0
                        type: integer
                      maxItems: 32
                      minItems: 1
                      type: array
                  required:
                  - body
                  - statuses
                  type: object
                maxItems: 16
                minItems: 1
                type: array
              rateLimits:
                description: >-
                  Each must admit a request, which otherwise gets 429. A limit applies to all
                  shards of a Gateway together.
                items:
                  description: A rate limit.
                  properties:
                    burst:
                      description: "Requests that can arrive at once; default: rate.count."
                      format: int32
                      maximum: 100000000.0
                      minimum: 1.0
                      nullable: true
                      type: integer
                    by:
                      description: "Requests with equal values share a bucket. Default: one bucket for each target."
                      items:
                        description: A part of the key of a bucket.
                        properties:
                          name:
                            description: Name of the header or the claim.
                            maxLength: 256
                            minLength: 1
                            nullable: true
                            type: string
                          type:
                            description: ClientIP (for IPv6 its /64), Header, Claim, User or Route.
                            enum:
                            - ClientIP
                            - Header
                            - Claim
                            - User
                            - Route
                            type: string
                        required:
                        - type
                        type: object
                        x-kubernetes-validations:
                        - message: Header and Claim require a name, and the other types have none
                          rule: (self.type in ['Header', 'Claim']) == has(self.name)
                      maxItems: 4
                      type: array
                    exceptClientIPs:
                      description: Addresses and ranges without this limit.
                      items:
                        pattern: ^[0-9a-fA-F:.]{2,45}(/[0-9]{1,3})?$
                        type: string
                      maxItems: 100
                      type: array
                    mode:
                      description: Enforce (default), or Observe, which only counts the requests above the limit.
                      enum:
                      - Enforce
                      - Observe
                      nullable: true
                      type: string
                    name:
                      description: Unique in this policy. A limit keeps its buckets while it keeps its name.
                      pattern: ^[a-z0-9][-a-z0-9]{0,62}$
                      type: string
                    rate:
                      description: The rate in the long run.
                      properties:
                        count:
                          description: Requests in each interval.
                          format: int32
                          maximum: 100000000.0
                          minimum: 1.0
                          type: integer
                        interval:
                          description: From 1s to 24h.
                          pattern: ^([0-9]{1,5}(h|m|s|ms)){1,4}$
                          type: string
                      required:
                      - count
                      - interval
                      type: object
                  required:
                  - name
                  - rate
                  type: object
                maxItems: 16
                minItems: 1
                type: array
              requestBody:
                description: A limit for bodies.
                nullable: true
                properties:
                  maxSize:
                    description: Larger bodies get 413. Bytes, or with Ki, Mi or Gi.
                    minimum: 0.0
                    pattern: ^[0-9]{1,9}(Ki|Mi|Gi)?$
                    x-kubernetes-int-or-string: true
                required:
                - maxSize
                type: object
              responseHeaders:
                description: >-
                  Changes the headers of all responses of the targets, also of errors, after the
                  filters of the rule.
                nullable: true
                properties:
                  add:
                    description: They follow the headers with their names.
                    items:
                      description: A header with the limits of a ResponseHeaderModifier.
                      properties:
                        name:
                          description: Name.
                          pattern: ^[-A-Za-z0-9_.]{1,256}$
                          type: string
                        value:
                          description: Value.
                          maxLength: 4096
                          pattern: ^[!-~]([ -~]*[!-~])?$
                          type: string
                      required:
                      - name
                      - value
                      type: object
                    maxItems: 16
                    type: array
                  remove:
                    description: Names.
                    items:
                      pattern: ^[-A-Za-z0-9_.]{1,256}$
                      type: string
                    maxItems: 16
                    type: array
                  set:
                    description: They replace the headers with their names.
                    items:
                      description: A header with the limits of a ResponseHeaderModifier.
                      properties:
                        name:
                          description: Name.
                          pattern: ^[-A-Za-z0-9_.]{1,256}$
                          type: string
                        value:
                          description: Value.
                          maxLength: 4096
                          pattern: ^[!-~]([ -~]*[!-~])?$
                          type: string
                      required:
                      - name
                      - value
                      type: object
                    maxItems: 16
                    type: array
                type: object
              retry:
                description: Retries. Those of a rule win, except over the strategy Overrides.
                nullable: true
                properties:
                  attempts:
                    description: "Retries after the first attempt; default: 1."
                    format: int32
                    maximum: 10.0
                    minimum: 0.0
                    nullable: true
                    type: integer
                  backoff:
                    description: Shortest wait before a retry; at most 1m.
                    nullable: true
                    pattern: ^([0-9]{1,5}(h|m|s|ms)){1,4}$
                    type: string
                  codes:
                    description: Statuses after which the request is sent again.
                    items:
                      format: int32
                      maximum: 599.0
                      minimum: 400.0
                      type: integer
                    maxItems: 32
                    type: array
                type: object
              strategy:
                description: "Defaults (default): policies on more specific targets win. Overrides: this policy wins over them. Additive: its rateLimits, concurrency and requestBody apply in addition to those of all other policies; its other fields are defaults."
                enum:
                - Defaults
                - Overrides
                - Additive
                nullable: true
                type: string
              targetRefs:
                description: >-
                  Objects in this namespace. A policy in the operator's namespace can also target
                  a GatewayClass or a Tenant.
                items:
                  description: A target of a policy.
                  properties:
                    group:
                      description: API group.
                      maxLength: 253
                      type: string
                    kind:
                      description: Kind.
                      enum:
                      - GatewayClass
                      - Tenant
                      - Gateway
                      - ListenerSet
                      - HTTPRoute
                      - GRPCRoute
                      type: string
                    name:
                      description: Name.
                      maxLength: 253
                      minLength: 1
                      type: string
                    sectionName:
                      description: "Name of a listener or of a rule; default: all."
                      maxLength: 253
                      minLength: 1
                      nullable: true
                      type: string
                  required:
                  - group
                  - kind
                  - name
                  type: object
                  x-kubernetes-validations:
                  - message: >-
                      group must be shardway.dev for a Tenant, and gateway.networking.k8s.io for the
                      other kinds
                    rule: "self.group == (self.kind == 'Tenant' ? 'shardway.dev' : 'gateway.networking.k8s.io')"
                  - message: GatewayClasses and Tenants have no sections; remove sectionName
                    rule: "!has(self.sectionName) || !(self.kind in ['GatewayClass', 'Tenant'])"
                maxItems: 16
                minItems: 1
                type: array
              targetSelectors:
                description: >-
                  Objects in this namespace, by their labels. A route that is renamed keeps such
                  a policy.
                items:
                  description: >-
                    The objects of one kind that have some labels. Without labels and expressions,
                    it selects all of them.
                  properties:
                    group:
                      description: "API group; default: gateway.networking.k8s.io."
                      enum:
                      - gateway.networking.k8s.io
                      nullable: true
                      type: string
                    kind:
                      description: Kind.
                      enum:
                      - Gateway
                      - ListenerSet
                      - HTTPRoute
                      - GRPCRoute
                      type: string
                    matchExpressions:
                      description: Requirements that must all be met.
                      items:
                        description: A requirement for one label.
                        properties:
                          key:
                            description: Name of the label.
                            type: string
                          operator:
                            description: In, NotIn, Exists or DoesNotExist.
                            enum:
                            - In
                            - NotIn
                            - Exists
                            - DoesNotExist
                            type: string
                          values:
                            description: Values for In and NotIn.
                            items:
                              type: string
                            type: array
                        required:
                        - key
                        - operator
                        type: object
                      maxItems: 16
                      type: array
                    matchLabels:
                      additionalProperties:
                        type: string
                      description: Labels that must have these values.
                      maxProperties: 16
                      type: object
                  required:
                  - kind
                  type: object
                maxItems: 16
                minItems: 1
                type: array
              timeouts:
                description: Time limits. Those of a rule win, except over the strategy Overrides.
                nullable: true
                properties:
                  backendRequest:
                    description: For one attempt.
                    nullable: true
                    pattern: ^([0-9]{1,5}(h|m|s|ms)){1,4}$
                    type: string
                  idle:
                    description: "Time without a byte from the endpoint; 0s for no limit. Default: the limit of the shard, unless another timeout is set."
                    nullable: true
                    pattern: ^([0-9]{1,5}(h|m|s|ms)){1,4}$
                    type: string
                  request:
                    description: For the whole request with its response.
                    nullable: true
                    pattern: ^([0-9]{1,5}(h|m|s|ms)){1,4}$
                    type: string
                type: object
            type: object
            x-kubernetes-validations:
            - message: set or disable at least one field
              rule: >-
                has(self.disable) || has(self.timeouts) || has(self.retry) ||
                has(self.requestBody) || has(self.rateLimits) || has(self.concurrency) || has(self.compression) ||
                has(self.errorPages) || has(self.responseHeaders) ||
                has(self.defaultResponseHeaders)
            - message: a policy on a route cannot have the strategy Overrides; remove strategy
              rule: "!has(self.strategy) || self.strategy != 'Overrides' || !has(self.targetRefs) || self.targetRefs.all(t, !(t.kind in ['HTTPRoute', 'GRPCRoute']))"
            - message: a policy that selects routes cannot have the strategy Overrides; remove strategy
              rule: "!has(self.strategy) || self.strategy != 'Overrides' || !has(self.targetSelectors) || self.targetSelectors.all(t, !(t.kind in ['HTTPRoute', 'GRPCRoute']))"
            - message: set targetRefs or targetSelectors
              rule: has(self.targetRefs) || has(self.targetSelectors)
            - message: targetRefs and targetSelectors can have 16 entries together; split the policy
              rule: "!has(self.targetRefs) || !has(self.targetSelectors) || size(self.targetRefs) + size(self.targetSelectors) <= 16"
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
        title: TrafficPolicy
        type: object
    served: true
    storage: true
    subresources:
      status: {}
