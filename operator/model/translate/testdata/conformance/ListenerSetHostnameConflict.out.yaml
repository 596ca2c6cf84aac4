statuses:
  Gateway gateway-conformance-infra/gateway-with-listenerset-hostname-conflict:
    attachedListenerSets: 2
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener gateway-listener:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener hostname-conflict-with-gateway-listener:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  ListenerSet gateway-conformance-infra/listenerset-with-hostname-conflict-with-gateway-1:
    conditions:
    - "Accepted=True ListenersNotValid @1: accepted listeners: listener-set-1-listener, hostname-conflict-with-listener-set-listener; not accepted: hostname-conflict-with-gateway-listener: hostname hostname-conflict-with-gateway-listener.com on port 80 is used by the Gateway or an older ListenerSet"
    listener hostname-conflict-with-gateway-listener:
      attachedRoutes: 0
      conditions:
      - "Accepted=False HostnameConflict @1: hostname hostname-conflict-with-gateway-listener.com on port 80 is used by the Gateway or an older ListenerSet"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=True HostnameConflict @1: hostname hostname-conflict-with-gateway-listener.com on port 80 is used by the Gateway or an older ListenerSet"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener hostname-conflict-with-listener-set-listener:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener listener-set-1-listener:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  ListenerSet gateway-conformance-infra/listenerset-with-hostname-conflict-with-gateway-2:
    conditions:
    - "Accepted=False ListenersNotValid @1: no listener is valid: hostname-conflict-with-gateway-listener: hostname hostname-conflict-with-gateway-listener.com on port 80 is used by the Gateway or an older ListenerSet"
    listener hostname-conflict-with-gateway-listener:
      attachedRoutes: 0
      conditions:
      - "Accepted=False HostnameConflict @1: hostname hostname-conflict-with-gateway-listener.com on port 80 is used by the Gateway or an older ListenerSet"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=True HostnameConflict @1: hostname hostname-conflict-with-gateway-listener.com on port 80 is used by the Gateway or an older ListenerSet"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  ListenerSet gateway-conformance-infra/listenerset-with-hostname-conflict-with-listener-set-1:
    conditions:
    - "Accepted=True ListenersNotValid @1: accepted listeners: listener-set-2-listener; not accepted: hostname-conflict-with-listener-set-listener: hostname hostname-conflict-with-listener-set-listener.com on port 80 is used by the Gateway or an older ListenerSet"
    listener hostname-conflict-with-listener-set-listener:
      attachedRoutes: 0
      conditions:
      - "Accepted=False HostnameConflict @1: hostname hostname-conflict-with-listener-set-listener.com on port 80 is used by the Gateway or an older ListenerSet"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=True HostnameConflict @1: hostname hostname-conflict-with-listener-set-listener.com on port 80 is used by the Gateway or an older ListenerSet"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener listener-set-2-listener:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  ListenerSet gateway-conformance-infra/listenerset-with-hostname-conflict-with-listener-set-2:
    conditions:
    - "Accepted=False ListenersNotValid @1: no listener is valid: hostname-conflict-with-listener-set-listener: hostname hostname-conflict-with-listener-set-listener.com on port 80 is used by the Gateway or an older ListenerSet"
    listener hostname-conflict-with-listener-set-listener:
      attachedRoutes: 0
      conditions:
      - "Accepted=False HostnameConflict @1: hostname hostname-conflict-with-listener-set-listener.com on port 80 is used by the Gateway or an older ListenerSet"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=True HostnameConflict @1: hostname hostname-conflict-with-listener-set-listener.com on port 80 is used by the Gateway or an older ListenerSet"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
