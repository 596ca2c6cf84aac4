statuses:
  Gateway gateway-conformance-infra/gateway-with-listenerset-protocol-conflict:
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
    listener protocol-conflict-with-gateway-listener:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  ListenerSet gateway-conformance-infra/listenerset-with-protocol-conflict-with-gateway-1:
    conditions:
    - "Accepted=True ListenersNotValid @1: accepted listeners: listener-set-1-listener, protocol-conflict-with-listener-set-listener; not accepted: protocol-conflict-with-gateway-listener: port 80 is used with another protocol by the Gateway or an older ListenerSet"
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
    listener protocol-conflict-with-gateway-listener:
      attachedRoutes: 0
      conditions:
      - "Accepted=False ProtocolConflict @1: port 80 is used with another protocol by the Gateway or an older ListenerSet"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=True ProtocolConflict @1: port 80 is used with another protocol by the Gateway or an older ListenerSet"
      servable: false
      supportedKinds:
      - TCPRoute
    listener protocol-conflict-with-listener-set-listener:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  ListenerSet gateway-conformance-infra/listenerset-with-protocol-conflict-with-gateway-2:
    conditions:
    - "Accepted=False ListenersNotValid @1: no listener is valid: protocol-conflict-with-gateway-listener: port 80 is used with another protocol by the Gateway or an older ListenerSet"
    listener protocol-conflict-with-gateway-listener:
      attachedRoutes: 0
      conditions:
      - "Accepted=False ProtocolConflict @1: port 80 is used with another protocol by the Gateway or an older ListenerSet"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=True ProtocolConflict @1: port 80 is used with another protocol by the Gateway or an older ListenerSet"
      servable: false
      supportedKinds:
      - TCPRoute
  ListenerSet gateway-conformance-infra/listenerset-with-protocol-conflict-with-listener-set-1:
    conditions:
    - "Accepted=True ListenersNotValid @1: accepted listeners: listener-set-2-listener; not accepted: protocol-conflict-with-listener-set-listener: port 80 is used with another protocol by the Gateway or an older ListenerSet"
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
    listener protocol-conflict-with-listener-set-listener:
      attachedRoutes: 0
      conditions:
      - "Accepted=False ProtocolConflict @1: port 80 is used with another protocol by the Gateway or an older ListenerSet"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=True ProtocolConflict @1: port 80 is used with another protocol by the Gateway or an older ListenerSet"
      servable: false
      supportedKinds:
      - TCPRoute
  ListenerSet gateway-conformance-infra/listenerset-with-protocol-conflict-with-listener-set-2:
    conditions:
    - "Accepted=False ListenersNotValid @1: no listener is valid: protocol-conflict-with-listener-set-listener: port 80 is used with another protocol by the Gateway or an older ListenerSet"
    listener protocol-conflict-with-listener-set-listener:
      attachedRoutes: 0
      conditions:
      - "Accepted=False ProtocolConflict @1: port 80 is used with another protocol by the Gateway or an older ListenerSet"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=True ProtocolConflict @1: port 80 is used with another protocol by the Gateway or an older ListenerSet"
      servable: false
      supportedKinds:
      - TCPRoute
