# Generated from api/pool: REWRITE=1 cargo test --package api-pool
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: tenants.shardway.dev
spec:
  group: shardway.dev
  names:
    categories:
    - shardway
    kind: Tenant
    plural: tenants
    shortNames:
    - swt
    singular: tenant
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.tier
      name: Tier
      type: string
    - jsonPath: .status.namespaces
      name: Namespaces
      type: integer
    - jsonPath: .status.used.gateways
      name: Gateways
      type: integer
    - jsonPath: .status.used.routes
      name: Routes
      type: integer
    - jsonPath: .status.shards
      name: Shards
      type: string
    - jsonPath: .status.conditions[?(@.type=="WithinQuota")].status
      name: In quota
      type: string
    - jsonPath: .status.conditions[?(@.type=="WithinBudget")].status
      name: In budget
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: >-
          Namespaces that share shards, quotas, budgets and hostnames. A namespace that
          no Tenant selects is its own tenant, with the values of the Tenant `default`.
        properties:
          spec:
            description: >-
              The namespaces of a tenant, and what they can use. An omitted field, except
              `controllerName`, has the value of the Tenant `default`.
            properties:
              budget:
                default: {}
                description: Limits for traffic, on all shards together.
                properties:
                  bytesPerSecond:
                    description: >-
                      Bytes per second from and to clients together. Connections slow down; datagrams
                      are dropped.
                    format: int64
                    minimum: 0.0
                    nullable: true
                    type: integer
                  connections:
                    description: Open connections. Further ones are closed.
                    format: int64
                    minimum: 0.0
                    nullable: true
                    type: integer
                  connectionsPerClient:
                    description: >-
                      Open connections from one address to one shard. Further ones are closed. Needs
                      externalTrafficPolicy Local.
                    format: int64
                    minimum: 0.0
                    nullable: true
                    type: integer
                  connectionsPerSecond:
                    description: |-
                      New connections per second, with a burst of one second; this also limits TLS handshakes. Further ones wait; on a shared
                      address and for UDP, they are refused.
                    format: int64
                    minimum: 0.0
                    nullable: true
                    type: integer
                  minBodyBytesPerSecond:
                    description: "Minimum rate of a request's body; default: that of the ShardPool. A slower client gets 408."
                    format: int64
                    minimum: 0.0
                    nullable: true
                    type: integer
                  requestsInFlight:
                    description: Requests in progress. Further ones get 429.
                    format: int64
                    minimum: 0.0
                    nullable: true
                    type: integer
                  requestsPerSecond:
                    description: >-
                      HTTP requests and gRPC calls per second, with a burst of one second. Further
                      ones get 429.
                    format: int64
                    minimum: 0.0
                    nullable: true
                    type: integer
                  stallSeconds:
                    description: "Time for which a client can stall a body or keep its HTTP/2 window closed, seconds; default: 60."
                    format: int64
                    maximum: 86400.0
                    minimum: 0.0
                    nullable: true
                    type: integer
                type: object
              contact:
                description: "Whom users ask for a higher quota or a hostname. Conditions and Events contain this text; default: \"the platform team\"."
                maxLength: 200
                minLength: 1
                nullable: true
                type: string
              controllerName:
                description: "The installation that writes the status; default: shardway.dev/gateway-controller. The spec applies in all installations."
                maxLength: 253
                nullable: true
                type: string
              gatewayClasses:
                description: |-
                  The GatewayClasses that its Gateways can use, and so its pools; default: all. A Gateway that is served stays where it is when
                  its class is removed from the list. Needs format level 5.
                items:
                  maxLength: 253
                  minLength: 1
                  type: string
                maxItems: 64
                nullable: true
                type: array
              hostnames:
                description: >-
                  DNS names that the tenant owns, with all names below them; at most 64, without
                  wildcards.
                items:
                  maxLength: 253
                  pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                  type: string
                maxItems: 64
                type: array
              namespaces:
                description: >-
                  Selects namespaces by their labels. If several Tenants select a namespace, the
                  oldest one gets it.
                nullable: true
                properties:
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
                    type: array
                  matchLabels:
                    additionalProperties:
                      type: string
                    description: Labels that must have these values.
                    type: object
                type: object
                x-kubernetes-validations:
                - message: >-
                    an empty selector would select all namespaces; set matchLabels or
                    matchExpressions
                  rule: >-
                    (has(self.matchLabels) && self.matchLabels.size() > 0) ||
                    (has(self.matchExpressions) && self.matchExpressions.size() > 0)
              objectives:
                default: {}
                description: Service level objectives for each of its Gateways, over 30 days.
                properties:
                  availabilityPercent:
                    description: "Requests that must not fail, in percent, 95 to 99.9999; default: 99.9."
                    format: double
                    maximum: 99.9999
                    minimum: 95.0
                    nullable: true
                    type: number
                  latencyMilliseconds:
                    description: "Time from the end of a request to the head of its response, 1 to 3600000; default: 500."
                    format: int32
                    maximum: 3600000.0
                    minimum: 1.0
                    nullable: true
                    type: integer
                  latencyPercent:
                    description: "Requests whose response must begin within `latencyMilliseconds`, in percent, 95 to 99.9999; default: 99."
                    format: double
                    maximum: 99.9999
                    minimum: 95.0
                    nullable: true
                    type: number
                type: object
              otherHostnames:
                description: |-
                  None (default): on the shared address, Gateways can use only the names of the tenant. FirstUse: also exact names that no other
                  tenant owns or uses. A name stays reserved for 30 days after its last listener. Needs format level 4.
                enum:
                - None
                - FirstUse
                nullable: true
                type: string
              quota:
                default: {}
                description: Limits for objects. Objects that are served stay when a limit is lowered.
                properties:
                  certificates:
                    description: "Entries in the certificateRefs of its listeners; default: 5000."
                    format: int32
                    minimum: 0.0
                    nullable: true
                    type: integer
                  gateways:
                    description: "Gateways; default: 1000."
                    format: int32
                    minimum: 0.0
                    nullable: true
                    type: integer
                  listeners:
                    description: "Listeners of its Gateways, including those of ListenerSets; default: 5000."
                    format: int32
                    minimum: 0.0
                    nullable: true
                    type: integer
                  routes:
                    description: "Routes of all kinds; default: 20000."
                    format: int32
                    minimum: 0.0
                    nullable: true
                    type: integer
                type: object
              rollout:
                description: How changes of routes reach the shards.
                enum:
                - Direct
                - Staged
                nullable: true
                type: string
              service:
                description: "What Gateways can set on their Services; default: everything."
                nullable: true
                properties:
                  annotations:
                    description: >-
                      Names of annotations; a `*` at the end matches any rest. Names without a `/`
                      are always allowed.
                    items:
                      type: string
                    type: array
                  loadBalancerClasses:
                    description: Classes of load balancers.
                    items:
                      type: string
                    type: array
                  types:
                    description: Types of Services. ClusterIP is always allowed.
                    items:
                      enum:
                      - LoadBalancer
                      - ClusterIP
                      - NodePort
                      type: string
                    type: array
                type: object
              tier:
                description: |-
                  Shuffle (default): `shardsPerGateway` shards of the pool. Shared: all shards that are not dedicated. Dedicated: `shardsPerGateway`
                  shards that serve no other tenant. With Shuffle and Dedicated, a busy tenant gets more.
                enum:
                - Shuffle
                - Shared
                - Dedicated
                nullable: true
                type: string
              weight:
                description: "Share of the CPU of a busy shard, relative to other tenants, 1 to 10000; default: 100."
                format: int32
                maximum: 10000.0
                minimum: 1.0
                nullable: true
                type: integer
            type: object
          status:
            description: >-
              What a tenant uses. The status of the Tenant `default` has only the condition
              Accepted.
            nullable: true
            properties:
              blastRadius:
                description: The other tenants that a failure of its shards affects.
                nullable: true
                properties:
                  allShards:
                    description: Tenants that would lose all their shards.
                    format: int32
                    type: integer
                  someShards:
                    description: Tenants that would lose some of their shards, but not all.
                    format: int32
                    type: integer
                required:
                - allShards
                - someShards
                type: object
              budget:
                description: The limits for traffic in effect, with defaults, and their current use.
                items:
                  description: The use of one limit for traffic.
                  properties:
                    limit:
                      description: Its value.
                      format: int64
                      type: integer
                    name:
                      description: The field of `spec.budget`.
                      type: string
                    usedPercent:
                      description: Current use, 0 to 100, rounded down to 10.
                      format: int32
                      type: integer
                  required:
                  - limit
                  - name
                  - usedPercent
                  type: object
                nullable: true
                type: array
              conditions:
                description: The conditions Accepted, Placed, WithinQuota and WithinBudget.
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
              errorBudget:
                description: What remains of the bad requests that `spec.objectives` allows.
                nullable: true
                properties:
                  availabilityRemainingPercent:
                    description: Remaining budget for failed requests, 0 to 100.
                    format: int32
                    type: integer
                  exhaustedGateways:
                    description: Gateways whose condition shardway.dev/WithinErrorBudget is False.
                    format: int32
                    type: integer
                  latencyRemainingPercent:
                    description: Remaining budget for slow requests, 0 to 100.
                    format: int32
                    type: integer
                required:
                - availabilityRemainingPercent
                - exhaustedGateways
                - latencyRemainingPercent
                type: object
              namespaces:
                description: Number of its namespaces.
                format: int32
                nullable: true
                type: integer
              quota:
                description: The quota in effect, with defaults.
                nullable: true
                properties:
                  certificates:
                    description: Certificates.
                    format: int32
                    type: integer
                  gateways:
                    description: Gateways.
                    format: int32
                    type: integer
                  listeners:
                    description: Listeners.
                    format: int32
                    type: integer
                  routes:
                    description: Routes.
                    format: int32
                    type: integer
                required:
                - certificates
                - gateways
                - listeners
                - routes
                type: object
              shards:
                description: Numbers of its shards.
                items:
                  format: int32
                  type: integer
                nullable: true
                type: array
              tier:
                description: The tier in effect.
                nullable: true
                type: string
              used:
                description: Objects that count for the quota.
                nullable: true
                properties:
                  certificates:
                    description: Certificates.
                    format: int32
                    type: integer
                  gateways:
                    description: Gateways.
                    format: int32
                    type: integer
                  listeners:
                    description: Listeners.
                    format: int32
                    type: integer
                  routes:
                    description: Routes.
                    format: int32
                    type: integer
                required:
                - certificates
                - gateways
                - listeners
                - routes
                type: object
            type: object
        required:
        - spec
        title: Tenant
        type: object
        x-kubernetes-validations:
        - message: the name must consist of at most 63 lower-case letters, digits and dashes
          rule: self.metadata.name.matches('^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$')
        - message: spec.namespaces is required; select the namespaces of the tenant by their labels
          rule: self.metadata.name == 'default' || has(self.spec.namespaces)
        - message: >-
            the Tenant default applies to all tenants; it cannot have namespaces, hostnames
            or the tier Dedicated
          rule: >-
            self.metadata.name != 'default' || !(has(self.spec.namespaces) ||
            has(self.spec.hostnames) || (has(self.spec.tier) && self.spec.tier == 'Dedicated'))
    served: true
    storage: true
    subresources:
      status: {}
