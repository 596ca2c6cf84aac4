# Generated from api/pool: REWRITE=1 cargo test --package api-pool
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: rollbacks.shardway.dev
spec:
  group: shardway.dev
  names:
    categories:
    - shardway
    kind: Rollback
    plural: rollbacks
    singular: rollback
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.revision
      name: Revision
      type: integer
    - jsonPath: .status.conditions[?(@.type=="Accepted")].reason
      name: State
      type: string
    - jsonPath: .spec.until
      name: Until
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: >-
          Serves the routes, Ingresses, RouteFilters, TrafficPolicies and BackendPolicies
          of its namespace as they were at a revision.
        properties:
          spec:
            description: >-
              The operator selects the objects once. Delete the Rollback to serve their
              newest versions again.
            properties:
              epoch:
                description: >-
                  The history of that revision, from `shardway rollout`. After a loss of the
                  operator's data, the same number means another revision.
                pattern: ^[0-9a-f]{16}$
                type: string
              force:
                default: false
                description: >-
                  Accepts that the earlier versions lack restrictions. Without it, such a
                  Rollback is refused, and its status lists them.
                type: boolean
              revision:
                description: The last good revision, from `shardway revisions`. Later changes are undone.
                format: int64
                minimum: 1.0
                type: integer
              targets:
                description: "Limits it to these objects, with their RouteFilters and TrafficPolicies. Default: the whole namespace."
                items:
                  description: >-
                    An object, or a Gateway that stands for its routes in the namespace of the
                    Rollback.
                  properties:
                    kind:
                      description: Its kind.
                      enum:
                      - Gateway
                      - HTTPRoute
                      - GRPCRoute
                      - TLSRoute
                      - TCPRoute
                      - UDPRoute
                      - Ingress
                      - RouteFilter
                      - TrafficPolicy
                      - BackendPolicy
                      type: string
                    name:
                      description: Its name.
                      maxLength: 253
                      minLength: 1
                      type: string
                    namespace:
                      description: "Only for a Gateway. Default: that of the Rollback."
                      maxLength: 63
                      minLength: 1
                      nullable: true
                      type: string
                  required:
                  - kind
                  - name
                  type: object
                maxItems: 64
                type: array
              until:
                description: "When the newest versions return. Default: when the Rollback is deleted."
                format: date-time
                nullable: true
                type: string
            required:
            - epoch
            - revision
            type: object
          status:
            description: The result.
            nullable: true
            properties:
              conditions:
                description: Accepted, shardway.dev/Propagated, and before it expires shardway.dev/Degraded.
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
            type: object
        required:
        - spec
        title: Rollback
        type: object
    served: true
    storage: true
    subresources:
      status: {}
