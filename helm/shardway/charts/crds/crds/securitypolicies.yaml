# Generated from api/pool: REWRITE=1 cargo test --package api-pool
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  labels:
    gateway.networking.k8s.io/policy: Inherited
  name: securitypolicies.shardway.dev
spec:
  group: shardway.dev
  names:
    categories:
    - shardway
    kind: SecurityPolicy
    plural: securitypolicies
    shortNames:
    - secp
    singular: securitypolicy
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
        description: Which clients can send requests.
        properties:
          spec:
            description: >-
              Each field is merged separately, and as a whole. After an invalid edit, the
              last valid version applies. Without one, the targets refuse all requests.
            properties:
              apiKey:
                description: Authentication by a key, which the backend does not get.
                nullable: true
                properties:
                  from:
                    description: "The first place that has a value counts. Default: the header X-API-Key."
                    items:
                      description: Where a request has a key or a token.
                      properties:
                        name:
                          description: Name.
                          pattern: ^[-A-Za-z0-9_.]{1,256}$
                          type: string
                        prefix:
                          description: Text before the value, for example "Bearer ".
                          nullable: true
                          pattern: ^[ -~]{1,64}$
                          type: string
                        type:
                          description: Header, Query or Cookie.
                          enum:
                          - Header
                          - Query
                          - Cookie
                          type: string
                      required:
                      - name
                      - type
                      type: object
                      x-kubernetes-validations:
                      - message: only a Header has a prefix
                        rule: self.type == 'Header' || !has(self.prefix)
                    maxItems: 8
                    minItems: 1
                    type: array
                  secretRef:
                    description: Each key of the Secret is the name of a client, and its value is the API key.
                    properties:
                      name:
                        description: Name.
                        maxLength: 253
                        minLength: 1
                        type: string
                    required:
                    - name
                    type: object
                  userHeader:
                    description: The header in which the backend gets the name of the client.
                    nullable: true
                    pattern: ^[-A-Za-z0-9_.]{1,256}$
                    type: string
                required:
                - secretRef
                type: object
              authorization:
                description: Which requests pass after the authentication. Others get 403.
                nullable: true
                properties:
                  default:
                    description: "For requests that match no rule: Deny (default) or Allow."
                    enum:
                    - Allow
                    - Deny
                    nullable: true
                    type: string
                  rules:
                    description: The first rule that matches decides.
                    items:
                      description: It matches if each of its fields matches.
                      properties:
                        action:
                          description: Allow or Deny.
                          enum:
                          - Allow
                          - Deny
                          type: string
                        claims:
                          description: All of them must match.
                          items:
                            description: A condition on a claim.
                            properties:
                              name:
                                description: A name, or a path with dots.
                                maxLength: 256
                                minLength: 1
                                type: string
                              type:
                                description: "Exact (default), or Wildcard: each * in a value stands for any text."
                                enum:
                                - Exact
                                - Wildcard
                                nullable: true
                                type: string
                              values:
                                description: The claim, or one of its elements, must have one of these values.
                                items:
                                  maxLength: 256
                                  minLength: 1
                                  type: string
                                maxItems: 64
                                minItems: 1
                                type: array
                            required:
                            - name
                            - values
                            type: object
                          maxItems: 16
                          minItems: 1
                          type: array
                        clientIPs:
                          description: Addresses and ranges. One of them must contain the client IP.
                          items:
                            pattern: ^[0-9a-fA-F:.]{2,45}(/[0-9]{1,3})?$
                            type: string
                          maxItems: 64
                          minItems: 1
                          type: array
                        methods:
                          description: One of them must match.
                          items:
                            pattern: ^[A-Z]{1,32}$
                            type: string
                          maxItems: 16
                          minItems: 1
                          type: array
                        paths:
                          description: One of them must match.
                          items:
                            description: A path, as in an HTTPRoute.
                            properties:
                              type:
                                description: PathPrefix (default) or Exact.
                                enum:
                                - PathPrefix
                                - Exact
                                nullable: true
                                type: string
                              value:
                                description: The path.
                                maxLength: 1024
                                pattern: ^/[-A-Za-z0-9/._~!$&'()*+,;=:@%]*$
                                type: string
                            required:
                            - value
                            type: object
                          maxItems: 32
                          minItems: 1
                          type: array
                        users:
                          description: >-
                            Users of basicAuth, clients of apiKey, or values of the claim sub. One of them
                            must match.
                          items:
                            maxLength: 256
                            minLength: 1
                            type: string
                          maxItems: 256
                          minItems: 1
                          type: array
                      required:
                      - action
                      type: object
                      x-kubernetes-validations:
                      - message: >-
                          set methods, paths, users, claims or clientIPs; use authorization.default for
                          all other requests
                        rule: >-
                          has(self.methods) || has(self.paths) || has(self.users) || has(self.claims) ||
                          has(self.clientIPs)
                    maxItems: 64
                    type: array
                type: object
              basicAuth:
                description: Basic authentication.
                nullable: true
                properties:
                  realm:
                    description: "Default: Restricted."
                    nullable: true
                    pattern: ^[ !#-\[\]-~]{1,128}$
                    type: string
                  secretRef:
                    description: "A file of htpasswd under the key auth, .htpasswd or users; or a key for each user, with a hash. Hashes: bcrypt up to cost 14, apr1, MD5-crypt, SHA-crypt, {SHA}, {SSHA} and {PLAIN}."
                    properties:
                      name:
                        description: Name.
                        maxLength: 253
                        minLength: 1
                        type: string
                      namespace:
                        description: "Default: that of the policy. Another one needs a ReferenceGrant."
                        maxLength: 63
                        nullable: true
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                        type: string
                    required:
                    - name
                    type: object
                  userHeader:
                    description: The header in which the backend gets the user.
                    nullable: true
                    pattern: ^[-A-Za-z0-9_.]{1,256}$
                    type: string
                required:
                - secretRef
                type: object
              clientIPs:
                description: >-
                  Allowed and denied clients. Others get 403. It also applies to the TLS, TCP and
                  UDP listeners of a target.
                nullable: true
                properties:
                  allow:
                    description: "Default: all."
                    items:
                      pattern: ^[0-9a-fA-F:.]{2,45}(/[0-9]{1,3})?$
                      type: string
                    maxItems: 1000
                    minItems: 1
                    type: array
                  deny:
                    description: It wins over allow.
                    items:
                      pattern: ^[0-9a-fA-F:.]{2,45}(/[0-9]{1,3})?$
                      type: string
                    maxItems: 1000
                    minItems: 1
                    type: array
                type: object
                x-kubernetes-validations:
                - message: set allow or deny
                  rule: has(self.allow) || has(self.deny)
              cors:
                description: Which pages of other origins can read responses.
                nullable: true
                properties:
                  allowCredentials:
                    description: Whether requests can have cookies and other credentials.
                    nullable: true
                    type: boolean
                  allowHeaders:
                    description: Headers of requests, or *.
                    items:
                      maxLength: 256
                      type: string
                    maxItems: 64
                    type: array
                  allowMethods:
                    description: Methods, or *.
                    items:
                      maxLength: 32
                      type: string
                    maxItems: 9
                    type: array
                  allowOrigins:
                    description: For example https://example.com, https://*.example.com or *.
                    items:
                      maxLength: 253
                      type: string
                    maxItems: 64
                    type: array
                  exposeHeaders:
                    description: Headers of responses that scripts can read, or *.
                    items:
                      maxLength: 256
                      type: string
                    maxItems: 64
                    type: array
                  maxAge:
                    description: "Seconds for which a browser keeps the answer to a preflight request; default: 5."
                    format: int32
                    minimum: 1.0
                    nullable: true
                    type: integer
                  wildcardLabels:
                    description: "The labels for which a * in a host stands: Any (default), or One, as in ingress-nginx."
                    enum:
                    - Any
                    - One
                    nullable: true
                    type: string
                type: object
              csrf:
                description: >-
                  Refuses requests from pages of other origins with 403, except GET, HEAD and
                  OPTIONS.
                nullable: true
                properties:
                  trustedOrigins:
                    description: >-
                      Other origins whose pages can send any request, for example
                      https://admin.example.com.
                    items:
                      maxLength: 253
                      type: string
                    maxItems: 64
                    type: array
                type: object
              disable:
                description: >-
                  Inherited fields that do not apply to the targets. Those from a policy with the
                  strategy Overrides or Additive still apply.
                items:
                  pattern: >-
                    ^(clientIPs|cors|csrf|basicAuth|apiKey|jwt|oidc|authorization|extAuth|removeHeaders|processors)$
                  type: string
                maxItems: 16
                minItems: 1
                type: array
              extAuth:
                description: A service that must allow each request.
                nullable: true
                properties:
                  allowStatuses:
                    description: "The statuses that allow a request: Only200, or Any2xx, which is the default with path."
                    enum:
                    - Only200
                    - Any2xx
                    nullable: true
                    type: string
                  allowedHeaders:
                    description: Headers of the request that the authorizer gets.
                    items:
                      pattern: ^[-A-Za-z0-9_.]{1,256}$
                      type: string
                    maxItems: 64
                    type: array
                  allowedResponseHeaders:
                    description: Headers of the authorizer that the backend gets. Clients cannot send them.
                    items:
                      pattern: ^[-A-Za-z0-9_.]{1,256}$
                      type: string
                    maxItems: 64
                    type: array
                  backendRef:
                    description: The authorizer.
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
                  cache:
                    description: "Reuses decisions that have allowed a request. Default: each request causes a call."
                    nullable: true
                    properties:
                      by:
                        description: >-
                          All places of credentials that the authorizer reads. A decision is reused only
                          for equal values, and for one host and client address.
                        items:
                          description: Where a request has a key or a token.
                          properties:
                            name:
                              description: Name.
                              pattern: ^[-A-Za-z0-9_.]{1,256}$
                              type: string
                            prefix:
                              description: Text before the value, for example "Bearer ".
                              nullable: true
                              pattern: ^[ -~]{1,64}$
                              type: string
                            type:
                              description: Header, Query or Cookie.
                              enum:
                              - Header
                              - Query
                              - Cookie
                              type: string
                          required:
                          - name
                          - type
                          type: object
                          x-kubernetes-validations:
                          - message: only a Header has a prefix
                            rule: self.type == 'Header' || !has(self.prefix)
                        maxItems: 8
                        minItems: 1
                        type: array
                      scope:
                        description: "URL (default): a decision applies to one method, path and query. Host: to all of them, for an authorizer that ignores them."
                        enum:
                        - URL
                        - Host
                        nullable: true
                        type: string
                      ttl:
                        description: Time for which a decision is reused, from 1s to 1h.
                        pattern: ^([0-9]{1,5}(h|m|s|ms)){1,4}$
                        type: string
                    required:
                    - by
                    - ttl
                    type: object
                  clientHeaders:
                    description: "Headers of the authorizer that the client gets with an allowed request; default with path: Set-Cookie."
                    items:
                      pattern: ^[-A-Za-z0-9_.]{1,256}$
                      type: string
                    maxItems: 16
                    type: array
                  failureStatus:
                    description: "The status for requests that are refused because the authorizer fails. Default: 503."
                    format: int32
                    maximum: 599.0
                    minimum: 400.0
                    nullable: true
                    type: integer
                  forwardBody:
                    description: Sends the body to the authorizer.
                    nullable: true
                    properties:
                      maxSize:
                        description: Larger bodies get 413. At most 1Mi.
                        minimum: 0.0
                        pattern: ^[0-9]{1,9}(Ki|Mi|Gi)?$
                        x-kubernetes-int-or-string: true
                    required:
                    - maxSize
                    type: object
                  host:
                    description: "The header Host of each call, for an authorizer behind a proxy. Default for HTTP: the host of the request."
                    maxLength: 260
                    nullable: true
                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?(:[0-9]{1,5})?$
                    type: string
                  onFailure:
                    description: "While the authorizer fails: Deny (default) or Allow."
                    enum:
                    - Deny
                    - Allow
                    nullable: true
                    type: string
                  path:
                    description: >-
                      The path and query of each call, as with auth-url of ingress-nginx. The call is
                      a GET with the original request in headers. The query can have the variables of
                      a RouteFilter's actions.
                    maxLength: 1024
                    nullable: true
                    pattern: ^/[!$-;=?-Z_a-{}~]*$
                    type: string
                  pathPrefix:
                    description: >-
                      Precedes the path of the request, as in Envoy. It can end with the start of a
                      query, such as ?path=. The call has the method of the request.
                    maxLength: 1024
                    nullable: true
                    pattern: ^/[-A-Za-z0-9/._~!$&'()*+,;=:@%?]*$
                    type: string
                  protocol:
                    description: HTTP (default), or GRPC for the protocol ext_authz of Envoy.
                    enum:
                    - HTTP
                    - GRPC
                    nullable: true
                    type: string
                  setHeaders:
                    description: >-
                      Further headers of each call with path. The values can have the variables of a
                      RouteFilter's actions; an empty result removes the header.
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
                  signInFor:
                    description: "The clients that are sent to signInURL: Browsers (default) that load a page, or All, as in ingress-nginx."
                    enum:
                    - Browsers
                    - All
                    nullable: true
                    type: string
                  signInURL:
                    description: >-
                      Where a browser is sent after status 401. {url} stands for the escaped URL of
                      its request. It can also have the variables of a RouteFilter's actions.
                    maxLength: 1024
                    nullable: true
                    pattern: ^(https?://|/)[!-~]*$
                    type: string
                  timeout:
                    description: "Default: 10s, at most 1m."
                    nullable: true
                    pattern: ^([0-9]{1,5}(h|m|s|ms)){1,4}$
                    type: string
                required:
                - backendRef
                type: object
                x-kubernetes-validations:
                - message: set either path or pathPrefix
                  rule: "!(has(self.path) && has(self.pathPrefix))"
                - message: >-
                    path, pathPrefix, allowStatuses, allowedResponseHeaders and clientHeaders are
                    only for the protocol HTTP
                  rule: "!has(self.protocol) || self.protocol == 'HTTP' || !(has(self.path) || has(self.pathPrefix) || has(self.allowStatuses) || has(self.allowedResponseHeaders) || has(self.clientHeaders))"
                - message: setHeaders needs path
                  rule: has(self.path) || !has(self.setHeaders)
                - message: a call with path is a GET without a body; use pathPrefix
                  rule: "!(has(self.path) && has(self.forwardBody))"
                - message: a decision about a body cannot be cached; remove cache or forwardBody
                  rule: "!(has(self.cache) && has(self.forwardBody))"
              jwt:
                description: >-
                  Authentication by a JSON Web Token. With oidc in the same policy, a client
                  needs only one of the two.
                nullable: true
                properties:
                  clockSkew:
                    description: "Tolerance for the claims exp and nbf; default: 60s, at most 10m."
                    nullable: true
                    pattern: ^([0-9]{1,5}(h|m|s|ms)){1,4}$
                    type: string
                  from:
                    description: "The first place that has a value counts. Default: the header Authorization, after \"Bearer \"."
                    items:
                      description: Where a request has a key or a token.
                      properties:
                        name:
                          description: Name.
                          pattern: ^[-A-Za-z0-9_.]{1,256}$
                          type: string
                        prefix:
                          description: Text before the value, for example "Bearer ".
                          nullable: true
                          pattern: ^[ -~]{1,64}$
                          type: string
                        type:
                          description: Header, Query or Cookie.
                          enum:
                          - Header
                          - Query
                          - Cookie
                          type: string
                      required:
                      - name
                      - type
                      type: object
                      x-kubernetes-validations:
                      - message: only a Header has a prefix
                        rule: self.type == 'Header' || !has(self.prefix)
                    maxItems: 8
                    minItems: 1
                    type: array
                  optional:
                    description: Whether a request without a token passes. One with an invalid token never does.
                    nullable: true
                    type: boolean
                  providers:
                    description: The claim iss of a token selects one.
                    items:
                      description: An issuer of tokens.
                      properties:
                        algorithms:
                          description: "Default: all of these."
                          items:
                            pattern: ^((RS|PS)(256|384|512)|ES256|ES384|EdDSA)$
                            type: string
                          maxItems: 9
                          minItems: 1
                          type: array
                        audiences:
                          description: >-
                            The claim aud must contain one of them. The single value * accepts tokens for
                            any audience.
                          items:
                            maxLength: 1024
                            minLength: 1
                            type: string
                          maxItems: 16
                          minItems: 1
                          type: array
                        claimHeaders:
                          description: Claims that the backend gets.
                          items:
                            description: A claim that the backend gets. Clients cannot send this header.
                            properties:
                              claim:
                                description: A name, or a path with dots.
                                maxLength: 256
                                minLength: 1
                                type: string
                              header:
                                description: Name of the header.
                                pattern: ^[-A-Za-z0-9_.]{1,256}$
                                type: string
                            required:
                            - claim
                            - header
                            type: object
                          maxItems: 16
                          type: array
                        issuer:
                          description: The claim iss.
                          maxLength: 1024
                          minLength: 1
                          type: string
                        jwks:
                          description: "Its public keys. Default: the URL in the discovery document of the issuer."
                          nullable: true
                          properties:
                            backendRef:
                              description: >-
                                Gets the calls instead of the host in the URL. Use it for an issuer in the
                                cluster, or with a private certificate authority.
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
                              description: The key set itself.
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
                            uri:
                              description: A URL with https, or with http if backendRef is set.
                              maxLength: 1024
                              nullable: true
                              pattern: ^https?://[!-~]+$
                              type: string
                          type: object
                          x-kubernetes-validations:
                          - message: set either configMapRef, or uri and/or backendRef
                            rule: has(self.configMapRef) != (has(self.uri) || has(self.backendRef))
                        tenants:
                          description: "For an issuer with {tenantid}, as that of Entra ID: the permitted values of the claim tid, or * for all. It needs jwks."
                          items:
                            maxLength: 64
                            minLength: 1
                            type: string
                          maxItems: 256
                          minItems: 1
                          type: array
                      required:
                      - audiences
                      - issuer
                      type: object
                    maxItems: 16
                    minItems: 1
                    type: array
                required:
                - providers
                type: object
              oidc:
                description: A login for browsers with OpenID Connect.
                nullable: true
                properties:
                  backendRef:
                    description: Gets the calls of the shards instead of the hosts in the URLs of the issuer.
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
                  callbackPath:
                    description: "The path to which the issuer sends the browser back; default: /oauth2/callback."
                    maxLength: 256
                    nullable: true
                    pattern: ^/[-A-Za-z0-9/._~!$&'()*+,;=:@%]*$
                    type: string
                  claimHeaders:
                    description: Claims of the ID token that the backend gets.
                    items:
                      description: A claim that the backend gets. Clients cannot send this header.
                      properties:
                        claim:
                          description: A name, or a path with dots.
                          maxLength: 256
                          minLength: 1
                          type: string
                        header:
                          description: Name of the header.
                          pattern: ^[-A-Za-z0-9_.]{1,256}$
                          type: string
                      required:
                      - claim
                      - header
                      type: object
                    maxItems: 16
                    type: array
                  clientID:
                    description: It replaces the key client-id. Without secretRef, the client is public.
                    nullable: true
                    pattern: ^[ -~]{1,256}$
                    type: string
                  discoveryURL:
                    description: The discovery document, if it is not below the issuer, as with Azure AD B2C.
                    maxLength: 1024
                    nullable: true
                    pattern: ^https?://[!-~]+$
                    type: string
                  endpoints:
                    description: They replace the discovery document.
                    nullable: true
                    properties:
                      authorization:
                        description: The login page.
                        maxLength: 1024
                        pattern: ^https?://[!-~]+$
                        type: string
                      endSession:
                        description: The logout page.
                        maxLength: 1024
                        nullable: true
                        pattern: ^https?://[!-~]+$
                        type: string
                      jwks:
                        description: The public keys.
                        maxLength: 1024
                        pattern: ^https?://[!-~]+$
                        type: string
                      token:
                        description: The token endpoint.
                        maxLength: 1024
                        pattern: ^https?://[!-~]+$
                        type: string
                      userInfo:
                        description: The UserInfo endpoint.
                        maxLength: 1024
                        nullable: true
                        pattern: ^https?://[!-~]+$
                        type: string
                    required:
                    - authorization
                    - jwks
                    - token
                    type: object
                  forwardAccessToken:
                    description: >-
                      Whether the backend gets the user's access token in the header Authorization.
                      Shards renew it with the refresh token.
                    nullable: true
                    type: boolean
                  issuer:
                    description: The URL of the issuer, with https, or with http if backendRef is set.
                    maxLength: 1024
                    pattern: ^https?://[!-~]+$
                    type: string
                  logoutPath:
                    description: "The path that ends a session; default: /oauth2/logout."
                    maxLength: 256
                    nullable: true
                    pattern: ^/[-A-Za-z0-9/._~!$&'()*+,;=:@%]*$
                    type: string
                  logoutURL:
                    description: "Where the browser goes after logoutPath. Default: end_session_endpoint of the issuer, with the parameter client_id."
                    maxLength: 1024
                    nullable: true
                    pattern: ^(https?://|/)[!-~]*$
                    type: string
                  logoutWithIDToken:
                    description: >-
                      Whether the session keeps the ID token, and the logout page of the issuer gets
                      it as id_token_hint.
                    nullable: true
                    type: boolean
                  parameters:
                    description: >-
                      Further parameters of the authorization request, such as access_type, audience
                      or prompt.
                    items:
                      description: A parameter of a URL.
                      properties:
                        name:
                          description: Name.
                          pattern: ^[-A-Za-z0-9_.]{1,64}$
                          type: string
                        value:
                          description: The value, without escapes.
                          maxLength: 1024
                          type: string
                      required:
                      - name
                      - value
                      type: object
                    maxItems: 16
                    type: array
                  refreshClaims:
                    description: >-
                      Whether shards use the refresh token to update the claims of a session also
                      without forwardAccessToken.
                    nullable: true
                    type: boolean
                  scopes:
                    description: "Scopes in addition to openid; default: profile and email."
                    items:
                      pattern: ^[!#-\[\]-~]{1,256}$
                      type: string
                    maxItems: 16
                    minItems: 1
                    type: array
                  secretRef:
                    description: It has the keys client-id and client-secret.
                    nullable: true
                    properties:
                      name:
                        description: Name.
                        maxLength: 253
                        minLength: 1
                        type: string
                    required:
                    - name
                    type: object
                  sessionLifetime:
                    description: "Time after which the browser passes through the issuer again; default: 8h, from 1m to 720h."
                    nullable: true
                    pattern: ^([0-9]{1,5}(h|m|s|ms)){1,4}$
                    type: string
                  tenants:
                    description: "For an issuer with {tenantid}, as that of Entra ID: the permitted values of the claim tid, or * for all. It needs discoveryURL or endpoints."
                    items:
                      maxLength: 64
                      minLength: 1
                      type: string
                    maxItems: 256
                    minItems: 1
                    type: array
                required:
                - issuer
                type: object
                x-kubernetes-validations:
                - message: set secretRef; for a client without a secret, set clientID
                  rule: has(self.secretRef) || has(self.clientID)
                - message: set either discoveryURL or endpoints
                  rule: "!(has(self.discoveryURL) && has(self.endpoints))"
              processors:
                description: >-
                  External processors, such as a web application firewall. They get each request
                  in this order.
                items:
                  description: >-
                    A gRPC service with the protocol ext_proc of Envoy. It can answer a request
                    itself, or change headers.
                  properties:
                    backendRef:
                      description: The service.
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
                    body:
                      description: "Sends the body of a request. Default: only its headers. The gRPC calls of a GRPCRoute always send only their headers."
                      nullable: true
                      properties:
                        maxSize:
                          description: At most 1Mi.
                          minimum: 0.0
                          pattern: ^[0-9]{1,9}(Ki|Mi|Gi)?$
                          x-kubernetes-int-or-string: true
                        onLarger:
                          description: "For a larger body: Refuse (default) answers 413. With Prefix, the processor gets maxSize bytes, and the rest passes without a check."
                          enum:
                          - Refuse
                          - Prefix
                          nullable: true
                          type: string
                      required:
                      - maxSize
                      type: object
                    metadata:
                      additionalProperties:
                        type: string
                      description: >-
                        Settings that the processor gets with each request, in the filter metadata
                        shardway.dev/policy. At most 4 KiB.
                      maxProperties: 16
                      type: object
                    mode:
                      description: "Enforce (default), or Observe: the processor gets a copy, and the shard counts its refusals. Each request passes unchanged, without waiting."
                      enum:
                      - Enforce
                      - Observe
                      nullable: true
                      type: string
                    name:
                      description: Unique in this policy. Logs and `shardway explain` show it.
                      maxLength: 63
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      type: string
                    onFailure:
                      description: "While the processor fails: Deny (default) or Allow."
                      enum:
                      - Deny
                      - Allow
                      nullable: true
                      type: string
                    responseHeaders:
                      description: Whether the processor also gets the status and the headers of the response.
                      nullable: true
                      type: boolean
                    timeout:
                      description: "Time for each answer; default: 1s, from 10ms to 1m."
                      nullable: true
                      pattern: ^([0-9]{1,5}(h|m|s|ms)){1,4}$
                      type: string
                  required:
                  - backendRef
                  - name
                  type: object
                maxItems: 4
                minItems: 1
                type: array
              removeHeaders:
                description: >-
                  Headers that clients cannot send, because backends trust them. They are removed
                  before all checks.
                items:
                  pattern: ^[-A-Za-z0-9_.]{1,256}$
                  type: string
                maxItems: 64
                minItems: 1
                type: array
              satisfy:
                description: "All (default), or Any: a client must pass only one of clientIPs.allow, basicAuth, apiKey, jwt, oidc and extAuth of this policy."
                enum:
                - All
                - Any
                nullable: true
                type: string
              strategy:
                description: "Defaults (default): policies on more specific targets win. Overrides: this policy wins over them. Additive: its fields apply in addition to those of all other policies; cors is a default."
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
            type: object
            x-kubernetes-validations:
            - message: set or disable at least one field
              rule: >-
                has(self.disable) || has(self.clientIPs) || has(self.cors) || has(self.csrf) ||
                has(self.basicAuth) || has(self.apiKey) || has(self.jwt) || has(self.oidc) ||
                has(self.authorization) || has(self.extAuth) || has(self.removeHeaders) ||
                has(self.processors)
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
        title: SecurityPolicy
        type: object
    served: true
    storage: true
    subresources:
      status: {}
