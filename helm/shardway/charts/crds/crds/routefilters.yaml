# Generated from api/pool: REWRITE=1 cargo test --package api-pool
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: routefilters.shardway.dev
spec:
  group: shardway.dev
  names:
    categories:
    - shardway
    kind: RouteFilter
    plural: routefilters
    shortNames:
    - rf
    singular: routefilter
  scope: Namespaced
  versions:
  - name: v1alpha1
    schema:
      openAPIV3Schema:
        description: A filter that rules and listeners in the same namespace name in an extensionRef.
        properties:
          spec:
            description: >-
              Exactly one filter. The status of each route or listener that refers to it
              reports its mistakes.
            properties:
              actions:
                description: >-
                  Redirects, responses and changes with conditions and variables, in order. The
                  first response ends the list. Only for rules.
                items:
                  description: >-
                    What happens to a request that meets all conditions. Its values can have
                    variables, such as ${host}.
                  properties:
                    beforePolicies:
                      description: >-
                        Whether it runs before the checks of the route's own policies. Then it cannot
                        change the request.
                      nullable: true
                      type: boolean
                    redirect:
                      description: Answers with a redirect.
                      nullable: true
                      properties:
                        location:
                          description: The URL. Only ${search} or ${target} keep the query.
                          maxLength: 4096
                          pattern: ^[!-~]+$
                          type: string
                        statusCode:
                          description: "Default: 302."
                          enum:
                          - 301
                          - 302
                          - 303
                          - 307
                          - 308
                          format: int32
                          nullable: true
                          type: integer
                      required:
                      - location
                      type: object
                    replaceInResponse:
                      description: Edits lines of the response, such as Location or Set-Cookie.
                      items:
                        description: Replaces each line of a header that the pattern matches.
                        properties:
                          name:
                            description: The header.
                            pattern: ^[-A-Za-z0-9_.]{1,256}$
                            type: string
                          pattern:
                            description: A regular expression that must match the whole line.
                            maxLength: 1024
                            type: string
                          value:
                            description: The new line, with the groups of this pattern.
                            maxLength: 1024
                            pattern: ^[!-~]([ -~]*[!-~])?$
                            type: string
                        required:
                        - name
                        - pattern
                        - value
                        type: object
                      maxItems: 16
                      type: array
                    requestHeaders:
                      description: Changes the headers of the request.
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
                    respond:
                      description: Answers with a response, which has no variables.
                      nullable: true
                      properties:
                        body:
                          description: "Default: none."
                          nullable: true
                          properties:
                            inline:
                              description: The text.
                              maxLength: 4096
                              type: string
                          required:
                          - inline
                          type: object
                        contentType:
                          description: "Default: text/plain; charset=utf-8."
                          maxLength: 256
                          nullable: true
                          pattern: ^[!-~]([ -~]*[!-~])?$
                          type: string
                        headers:
                          description: Further headers.
                          items:
                            description: A header of a response.
                            properties:
                              name:
                                description: Name.
                                pattern: ^[-A-Za-z0-9_.]{1,256}$
                                type: string
                              value:
                                description: Value.
                                maxLength: 1024
                                pattern: ^[!-~]([ -~]*[!-~])?$
                                type: string
                            required:
                            - name
                            - value
                            type: object
                          maxItems: 16
                          type: array
                        statusCode:
                          description: "Default: 200, or 503 for a whileAsleep that wakes the backend."
                          format: int32
                          maximum: 599.0
                          minimum: 200.0
                          nullable: true
                          type: integer
                      type: object
                    responseHeaders:
                      description: Changes the headers of the response.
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
                    rewrite:
                      description: Changes what the backend gets.
                      nullable: true
                      properties:
                        host:
                          description: The header Host. It can have a port.
                          maxLength: 1024
                          nullable: true
                          pattern: ^[!-~]+$
                          type: string
                        path:
                          description: The path. A result with dot segments gets 400.
                          maxLength: 1024
                          nullable: true
                          pattern: ^[!-~]+$
                          type: string
                        query:
                          description: The query, without the question mark.
                          maxLength: 1024
                          nullable: true
                          pattern: ^[!-~]*$
                          type: string
                      type: object
                    successHeaders:
                      description: >-
                        Changes the headers of a response with the status 200, 201, 204, 206, 301 to
                        304, 307 or 308, as add_header of nginx does.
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
                    when:
                      description: All must hold. The groups of their patterns are ${1}, ${2} and so on.
                      items:
                        description: Compares a text with a pattern.
                        properties:
                          negate:
                            description: Whether the pattern must not match.
                            nullable: true
                            type: boolean
                          pattern:
                            description: A regular expression that must match the whole text.
                            maxLength: 4096
                            type: string
                          value:
                            description: A text with variables, such as ${header.user-agent}.
                            maxLength: 1024
                            type: string
                        required:
                        - pattern
                        - value
                        type: object
                      maxItems: 16
                      type: array
                  type: object
                maxItems: 128
                minItems: 1
                type: array
              bodyLimit:
                description: Larger bodies get 413. The body is not buffered.
                nullable: true
                properties:
                  maxSize:
                    description: Bytes, or with Ki, Mi or Gi.
                    minimum: 0.0
                    pattern: ^[0-9]{1,9}(Ki|Mi|Gi)?$
                    x-kubernetes-int-or-string: true
                required:
                - maxSize
                type: object
              bodyMatch:
                description: The rule matches only requests with such a body. Only for rules of HTTPRoutes.
                nullable: true
                properties:
                  conditions:
                    description: All must hold.
                    items:
                      description: A condition on one part of the body.
                      properties:
                        from:
                          description: "JSON: a string, number, boolean or null. Form: a field of a URL-encoded form. Text: the whole body."
                          enum:
                          - JSON
                          - Form
                          - Text
                          type: string
                        name:
                          description: >-
                            For JSON, a JSON Pointer (RFC 6901) such as /params/name. For Form, the name of
                            the field.
                          maxLength: 256
                          minLength: 1
                          nullable: true
                          type: string
                        type:
                          description: >-
                            Exact (default), Contains, or RegularExpression, which must match the whole
                            value.
                          enum:
                          - Exact
                          - Contains
                          - RegularExpression
                          nullable: true
                          type: string
                        value:
                          description: The text or the regular expression.
                          maxLength: 1024
                          type: string
                      required:
                      - from
                      - value
                      type: object
                      x-kubernetes-validations:
                      - message: JSON and Form require a name, and Text has none
                        rule: (self.from == 'Text') != has(self.name)
                      - message: the name of a JSON field is a JSON Pointer, for example /model
                        rule: self.from != 'JSON' || !has(self.name) || self.name.startsWith('/')
                    maxItems: 8
                    minItems: 1
                    type: array
                  contentTypes:
                    description: >-
                      Media types without parameters or wildcards. Requests of other types do not
                      match, and are not buffered.
                    items:
                      pattern: ^[-a-zA-Z0-9.+_]{1,32}/[-a-zA-Z0-9.+_]{1,96}$
                      type: string
                    maxItems: 8
                    minItems: 1
                    type: array
                  maxSize:
                    description: "Larger bodies of these types get 413. Default: 64Ki, at most 1Mi."
                    minimum: 0.0
                    nullable: true
                    pattern: ^[0-9]{1,9}(Ki|Mi|Gi)?$
                    x-kubernetes-int-or-string: true
                required:
                - conditions
                - contentTypes
                type: object
              directResponse:
                description: Answers without a backend.
                nullable: true
                properties:
                  body:
                    description: "Default: none."
                    nullable: true
                    properties:
                      inline:
                        description: The text.
                        maxLength: 4096
                        type: string
                    required:
                    - inline
                    type: object
                  contentType:
                    description: "Default: text/plain; charset=utf-8."
                    maxLength: 256
                    nullable: true
                    pattern: ^[!-~]([ -~]*[!-~])?$
                    type: string
                  headers:
                    description: Further headers.
                    items:
                      description: A header of a response.
                      properties:
                        name:
                          description: Name.
                          pattern: ^[-A-Za-z0-9_.]{1,256}$
                          type: string
                        value:
                          description: Value.
                          maxLength: 1024
                          pattern: ^[!-~]([ -~]*[!-~])?$
                          type: string
                      required:
                      - name
                      - value
                      type: object
                    maxItems: 16
                    type: array
                  statusCode:
                    description: "Default: 200, or 503 for a whileAsleep that wakes the backend."
                    format: int32
                    maximum: 599.0
                    minimum: 200.0
                    nullable: true
                    type: integer
                type: object
              pathRewrite:
                description: Changes the path by a regular expression.
                nullable: true
                properties:
                  pattern:
                    description: A regular expression with at most 9 groups.
                    maxLength: 1024
                    minLength: 1
                    type: string
                  substitution:
                    description: The replacement, in which \1 to \9 are the groups.
                    maxLength: 1024
                    type: string
                required:
                - pattern
                - substitution
                type: object
              sessionCookie:
                description: >-
                  Sticky sessions, for clusters whose routes lack the experimental field
                  sessionPersistence. Only for rules.
                nullable: true
                properties:
                  maxAge:
                    description: "The time after which the session ends. Default: when the browser closes."
                    nullable: true
                    pattern: ^([0-9]{1,5}(h|m|s|ms)){1,4}$
                    type: string
                  name:
                    description: Name.
                    pattern: ^[-A-Za-z0-9_.]{1,256}$
                    type: string
                  path:
                    description: "Default: /."
                    maxLength: 1024
                    nullable: true
                    pattern: ^/[!-:<-~]*$
                    type: string
                required:
                - name
                type: object
              whileAsleep:
                description: |-
                  Answers at once while a Service with the annotation shardway.dev/wake has no ready endpoint. Policies and other filters apply first. Only
                  for rules.
                nullable: true
                properties:
                  response:
                    description: "The response. It has `Cache-Control: no-store` unless `headers` has that name."
                    properties:
                      body:
                        description: "Default: none."
                        nullable: true
                        properties:
                          inline:
                            description: The text.
                            maxLength: 4096
                            type: string
                        required:
                        - inline
                        type: object
                      contentType:
                        description: "Default: text/plain; charset=utf-8."
                        maxLength: 256
                        nullable: true
                        pattern: ^[!-~]([ -~]*[!-~])?$
                        type: string
                      headers:
                        description: Further headers.
                        items:
                          description: A header of a response.
                          properties:
                            name:
                              description: Name.
                              pattern: ^[-A-Za-z0-9_.]{1,256}$
                              type: string
                            value:
                              description: Value.
                              maxLength: 1024
                              pattern: ^[!-~]([ -~]*[!-~])?$
                              type: string
                          required:
                          - name
                          - value
                          type: object
                        maxItems: 16
                        type: array
                      statusCode:
                        description: "Default: 200, or 503 for a whileAsleep that wakes the backend."
                        format: int32
                        maximum: 599.0
                        minimum: 200.0
                        nullable: true
                        type: integer
                    type: object
                  wake:
                    description: "True (default), for a waiting page: a request starts the backend. False, for probes: a request neither starts the backend nor keeps it awake."
                    nullable: true
                    type: boolean
                required:
                - response
                type: object
            type: object
            x-kubernetes-validations:
            - message: >-
                set exactly one of bodyMatch, bodyLimit, directResponse, pathRewrite,
                whileAsleep, actions and sessionCookie
              rule: "[has(self.bodyMatch), has(self.bodyLimit), has(self.directResponse), has(self.pathRewrite), has(self.whileAsleep), has(self.actions), has(self.sessionCookie)].exists_one(isSet, isSet)"
        required:
        - spec
        title: RouteFilter
        type: object
    served: true
    storage: true
