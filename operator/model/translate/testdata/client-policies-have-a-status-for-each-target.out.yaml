gateways:
  team-a/web:
    gateway:
      generation: 1
      tenant:
        Namespace: team-a
      uid: uid-of-web
    listener http:
      client_settings:
      - field:
          ProxyProtocol:
            is_required: true
            trusted:
            - address: "10.0.0.0"
              prefix_bits: 8
        policy:
          group: shardway.dev
          kind: ClientPolicy
          name: partly-invalid
          namespace: team-a
      - policy:
          group: shardway.dev
          kind: ClientPolicy
          name: partly-invalid
          namespace: team-a
      - field:
          Limits:
            headers: 50
        policy:
          group: shardway.dev
          kind: ClientPolicy
          name: enforced
          namespace: shardway-system
      - field:
          Paths:
            encoded_slash: Reject
            merges_slashes: false
        policy:
          group: shardway.dev
          kind: ClientPolicy
          name: own
          namespace: team-a
      port: 80
      protocol: Http
statuses:
  ClientPolicy shardway-system/enforced:
    GatewayClass shardway:
    - "Accepted=True Accepted @1: the policy is accepted"
  ClientPolicy team-a/own:
    Gateway team-a/gone:
    - "Accepted=False TargetNotFound @1: Gateway gone does not exist"
    Gateway team-a/web:
    - "Accepted=True Accepted @1: the policy is accepted"
    - "Programmed=True PartiallyProgrammed @1: in effect: paths; ClientPolicy shardway-system/enforced overrides limits"
    Gateway team-a/web/gone:
    - "Accepted=False TargetNotFound @1: Gateway web has no listener gone"
    GatewayClass shardway:
    - "Accepted=False Invalid @1: only policies in namespace shardway-system can target a GatewayClass; target a Gateway"
  ClientPolicy team-a/partly-invalid:
    Gateway team-a/web:
    - "Accepted=True Accepted @1: the policy is accepted"
    - "Programmed=False Invalid @1: spec.proxyProtocol.trustedCIDRs: 10.0.0.0/33 is not a range, so these peers are not trusted; use for example 10.0.0.0/8; spec.timeouts.idle: is out of range; use 100ms to 1h; only the valid settings apply"
  Gateway team-a/web:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    - "shardway.dev/ClientPolicyAffected=True Affected @1: targeted by ClientPolicy own, partly-invalid"
    listener http:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
