# Generated from api/pool: REWRITE=1 cargo test --package api-pool
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  labels:
    gateway.networking.k8s.io/policy: Inherited
  name: clientpolicies.shardway.dev
spec:
  group: shardway.dev
  names:
    categories:
    - shardway
    kind: ClientPolicy
    plural: clientpolicies
    shortNames:
    - cp
    singular: clientpolicy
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
        description: How listeners treat the connections and requests of clients.
        properties:
          spec:
            description: >-
              Each field is merged separately, and as a whole. proxyProtocol, timeouts,
              limits, headerCase, earlyHints and http3 apply to all listeners of a port.
            properties:
              alpn:
                description: "The protocols that a TLS handshake can select, the preferred one first. Default: none for a TLS listener. An HTTPS listener uses h2, http/1.1 and http/1.0, or those of them that are in the list; it then serves HTTP/3 only if the list also has h3."
                items:
                  pattern: ^[!-~]{1,64}$
                  type: string
                maxItems: 8
                minItems: 1
                nullable: true
                type: array
              clientCertificate:
                description: What backends learn about the certificate of the client.
                nullable: true
                properties:
                  forward:
                    description: Leaf sends Client-Cert; Chain also sends Client-Cert-Chain.
                    enum:
                    - None
                    - Leaf
                    - Chain
                    type: string
                required:
                - forward
                type: object
              clientIP:
                description: Where the address of the client comes from. Backends get it in X-Forwarded-For.
                nullable: true
                properties:
                  from:
                    description: Connection, XForwardedFor or Header.
                    enum:
                    - Connection
                    - XForwardedFor
                    - Header
                    type: string
                  name:
                    description: Name of the header.
                    nullable: true
                    pattern: ^[-A-Za-z0-9_.]{1,256}$
                    type: string
                  trustedCIDRs:
                    description: Addresses of these proxies.
                    items:
                      pattern: ^[0-9a-fA-F:.]{2,45}/[0-9]{1,3}$
                      type: string
                    maxItems: 32
                    minItems: 1
                    type: array
                  trustedHops:
                    description: >-
                      Number of proxies in front of the Gateway. Use it only if clients cannot bypass
                      them.
                    format: int32
                    maximum: 16.0
                    minimum: 1.0
                    nullable: true
                    type: integer
                required:
                - from
                type: object
                x-kubernetes-validations:
                - message: Connection has no other fields
                  rule: >-
                    self.from != 'Connection' || !(has(self.name) || has(self.trustedHops) ||
                    has(self.trustedCIDRs))
                - message: XForwardedFor requires either trustedHops or trustedCIDRs, and no name
                  rule: >-
                    self.from != 'XForwardedFor' || (!has(self.name) && has(self.trustedHops) !=
                    has(self.trustedCIDRs))
                - message: Header requires name and trustedCIDRs, and no trustedHops
                  rule: >-
                    self.from != 'Header' || (has(self.name) && has(self.trustedCIDRs) &&
                    !has(self.trustedHops))
              disable:
                description: >-
                  Inherited fields that do not apply to the targets. Those from a policy with the
                  strategy Overrides still apply.
                items:
                  pattern: >-
                    ^(clientIP|proxyProtocol|tls|clientCertificate|timeouts|limits|paths|headerCase|headers|alpn|earlyHints|ingressNginx|http3)$
                  type: string
                maxItems: 13
                minItems: 1
                type: array
              earlyHints:
                description: "The clients that get 103 and other interim responses, apart from 100. All (default), or HTTP2: some HTTP/1.1 clients take them for the final response."
                enum:
                - All
                - HTTP2
                nullable: true
                type: string
              headerCase:
                description: "The names of headers in HTTP/1.1. Lower (default): lower case. Preserve: as the client or the backend wrote them, with its reason phrase."
                enum:
                - Lower
                - Preserve
                nullable: true
                type: string
              headers:
                description: Headers that backends get with each request.
                nullable: true
                properties:
                  realIP:
                    description: Whether backends get X-Real-IP, with the address of the client.
                    nullable: true
                    type: boolean
                  requestID:
                    description: >-
                      Whether backends get X-Request-ID. Its value is random, unless a trusted proxy
                      has sent one.
                    nullable: true
                    type: boolean
                type: object
              http3:
                description: >-
                  HTTPS listeners also serve HTTP/3, on the UDP port with their number. In a
                  cluster, the ShardPool must allow it.
                nullable: true
                properties:
                  advertisedPort:
                    description: "The UDP port in the header Alt-Svc, if clients reach the listener through another port. Default: the port of the listener."
                    format: int32
                    maximum: 65535.0
                    minimum: 1.0
                    nullable: true
                    type: integer
                type: object
              ingressNginx:
                description: "Backends get the headers of ingress-nginx: X-Scheme, X-Forwarded-Scheme, X-Original-Forwarded-For and X-Original-Forwarded-Host, but not Proxy."
                nullable: true
                properties:
                  allowUnderscores:
                    description: "Whether backends get the headers of a client whose names have an underscore. Default: false."
                    nullable: true
                    type: boolean
                  clientCertificate:
                    description: "Names: backends get ssl-client-verify, ssl-client-subject-dn and ssl-client-issuer-dn. Leaf: also ssl-client-cert. Clients cannot send these headers then. In the mode AllowInsecureFallback, an invalid certificate counts as none."
                    enum:
                    - Names
                    - Leaf
                    nullable: true
                    type: string
                  fullForwardedFor:
                    description: "Whether X-Forwarded-For has all received addresses and then that of the connection, in place of the client IP. Any client can choose the received addresses. Default: false. It needs format level 5."
                    nullable: true
                    type: boolean
                  keepRequestID:
                    description: "Whether the X-Request-ID of each client is kept, and not only that of a trusted proxy. Default: false."
                    nullable: true
                    type: boolean
                  trustOnlyIP:
                    description: "Whether a trusted proxy of clientIP tells only the client IP, and not the scheme, the host and the port. Default: false."
                    nullable: true
                    type: boolean
                type: object
              limits:
                description: Limits for new connections.
                nullable: true
                properties:
                  connectionsPerClient:
                    description: "Connections from one IPv4 address or one /64 of IPv6, on each shard; more are closed. Default: 0, no limit."
                    format: int32
                    maximum: 1000000.0
                    minimum: 0.0
                    nullable: true
                    type: integer
                  headerSize:
                    description: "Size of a request's head; more gets 431. Default: 64Ki, at most 128Ki."
                    minimum: 0.0
                    nullable: true
                    pattern: ^[0-9]{1,9}(Ki|Mi|Gi)?$
                    x-kubernetes-int-or-string: true
                  headers:
                    description: "Header lines of a request; more get 431. Default: 100."
                    format: int32
                    maximum: 256.0
                    minimum: 1.0
                    nullable: true
                    type: integer
                  streams:
                    description: "Concurrent streams of an HTTP/2 connection; default: 128."
                    format: int32
                    maximum: 1024.0
                    minimum: 1.0
                    nullable: true
                    type: integer
                type: object
              paths:
                description: Normalisation of paths before matching. The backend gets the result.
                nullable: true
                properties:
                  dotSegments:
                    description: "For the segments . and .. in the path that the backend gets. Remove (default). Keep: unchanged, but 400 if the path selects another rule with them."
                    enum:
                    - Remove
                    - Keep
                    nullable: true
                    type: string
                  encodedSlash:
                    description: "For %2F and %5C. Safe (default): unchanged, but 400 if the decoded path selects another rule. Reject: 400. Keep: unchanged. Decode: a slash."
                    enum:
                    - Safe
                    - Reject
                    - Keep
                    - Decode
                    nullable: true
                    type: string
                  mergeSlashes:
                    description: "Whether repeated slashes become one. Default: false; they are treated as with Safe."
                    nullable: true
                    type: boolean
                type: object
              proxyProtocol:
                description: The PROXY protocol, versions 1 and 2, on TCP ports.
                nullable: true
                properties:
                  mode:
                    description: >-
                      Required closes connections without a header from a trusted peer. With
                      Optional, a trusted peer must send its first bytes before the backend does.
                    enum:
                    - Disabled
                    - Optional
                    - Required
                    type: string
                  trustedCIDRs:
                    description: Peers that may send a header.
                    items:
                      pattern: ^[0-9a-fA-F:.]{2,45}/[0-9]{1,3}$
                      type: string
                    maxItems: 32
                    minItems: 1
                    type: array
                required:
                - mode
                type: object
                x-kubernetes-validations:
                - message: trustedCIDRs is required; list the addresses of the load balancer
                  rule: self.mode == 'Disabled' || has(self.trustedCIDRs)
              strategy:
                description: "Defaults (default): policies on more specific targets win. Overrides: this policy wins over them."
                enum:
                - Defaults
                - Overrides
                nullable: true
                type: string
              targetRefs:
                description: >-
                  Gateways and ListenerSets in this namespace. A policy in the operator's
                  namespace can also target a GatewayClass or a Tenant.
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
                      type: string
                    name:
                      description: Name.
                      maxLength: 253
                      minLength: 1
                      type: string
                    sectionName:
                      description: "Name of a listener; default: all."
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
                  - message: only Gateways and ListenerSets have sections; remove sectionName
                    rule: "!has(self.sectionName) || self.kind in ['Gateway', 'ListenerSet']"
                maxItems: 16
                minItems: 1
                type: array
              timeouts:
                description: Time limits for new connections.
                nullable: true
                properties:
                  connection:
                    description: "Age after which the next HTTP request is the last one; default and maximum: 1h."
                    nullable: true
                    pattern: ^([0-9]{1,5}(h|m|s|ms)){1,4}$
                    type: string
                  handshake:
                    description: "For the PROXY header, and for the TLS handshake; default: 10s, at most 1m."
                    nullable: true
                    pattern: ^([0-9]{1,5}(h|m|s|ms)){1,4}$
                    type: string
                  header:
                    description: "For the head of an HTTP/1.1 request, and for the first request; default: 60s, at most 5m."
                    nullable: true
                    pattern: ^([0-9]{1,5}(h|m|s|ms)){1,4}$
                    type: string
                  idle:
                    description: "Between HTTP requests; default: 60s, at most 1h."
                    nullable: true
                    pattern: ^([0-9]{1,5}(h|m|s|ms)){1,4}$
                    type: string
                type: object
              tls:
                description: Restrictions for new TLS connections.
                nullable: true
                properties:
                  cipherSuites:
                    description: "Names at IANA; default: all. A list without suites of TLS 1.3 does not restrict TLS 1.3."
                    items:
                      maxLength: 64
                      type: string
                    maxItems: 16
                    type: array
                  groups:
                    description: "Groups for the key exchange: X25519MLKEM768, x25519, secp256r1, secp384r1; default: all."
                    items:
                      maxLength: 64
                      type: string
                    maxItems: 16
                    type: array
                  maxVersion:
                    description: "\"1.2\" or \"1.3\" (default)."
                    enum:
                    - "1.2"
                    - "1.3"
                    nullable: true
                    type: string
                  minVersion:
                    description: "\"1.2\" (default) or \"1.3\"."
                    enum:
                    - "1.2"
                    - "1.3"
                    nullable: true
                    type: string
                type: object
            required:
            - targetRefs
            type: object
            x-kubernetes-validations:
            - message: set or disable at least one field
              rule: >-
                has(self.disable) || has(self.clientIP) || has(self.proxyProtocol) ||
                has(self.tls) || has(self.clientCertificate) || has(self.timeouts) || has(self.limits) ||
                has(self.paths) || has(self.headerCase) || has(self.headers) || has(self.alpn) ||
                has(self.earlyHints) || has(self.ingressNginx) || has(self.http3)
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
        title: ClientPolicy
        type: object
    served: true
    storage: true
    subresources:
      status: {}
