gateways:
  team-a/web:
    gateway:
      generation: 1
      tenant:
        Namespace: team-a
      uid: uid-of-web
    listener http:
      port: 80
      protocol: Http
statuses:
  Gateway team-a/web:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted; the parameters of GatewayClass with-parameters are invalid, so defaults are used"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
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
  GatewayClass with-parameters:
    conditions:
    - "Accepted=False InvalidParameters @1: spec.parametersRef: ConfigMap team-a/parameters of group \"\" is not supported; remove it. Gateways of this class use default parameters"
    - "SupportedVersion=True SupportedVersion @1: objects are validated by the schemas of Gateway API v1.7.1"
    supportedFeatures: >-
      BackendTLSPolicy BackendTLSPolicySANValidation ClusterTrustBundle GRPCRoute
      GRPCRouteNamedRouteRule GRPCRouteRequestHeaderModifier Gateway GatewayAddressEmpty
      GatewayBackendClientCertificate GatewayFrontendClientCertificateValidation
      GatewayFrontendClientCertificateValidationInsecureFallback GatewayHTTPListenerIsolation
      GatewayHTTPSListenerDetectMisdirectedRequests GatewayListenerFilters
      GatewayPort8080 GatewayRouteHostnameIntersectionPrecedence GatewayStaticAddresses HTTPRoute
      HTTPRoute303RedirectStatusCode HTTPRoute307RedirectStatusCode
      HTTPRoute308RedirectStatusCode HTTPRouteBackendProtocolH2C HTTPRouteBackendProtocolWebSocket
      HTTPRouteBackendRequestHeaderModification HTTPRouteBackendTimeout
      HTTPRouteBackendURLRewrite HTTPRouteCORS HTTPRouteDestinationPortMatching HTTPRouteExternalAuth
      HTTPRouteExternalAuthForwardBody HTTPRouteExternalAuthHTTP HTTPRouteHostRewrite
      HTTPRouteMethodMatching HTTPRouteNamedRouteRule HTTPRouteParentRefPort
      HTTPRoutePathRedirect HTTPRoutePathRewrite HTTPRoutePortRedirect HTTPRouteQueryParamMatching
      HTTPRouteRequestMirror HTTPRouteRequestMultipleMirrors HTTPRouteRequestPercentageMirror
      HTTPRouteRequestTimeout HTTPRouteResponseHeaderModification HTTPRouteRetryCodes
      HTTPRouteRetryConnectionError HTTPRouteSchemeRedirect ListenerSet ReferenceGrant
      TCPRoute TLSRoute TLSRouteModeMixed TLSRouteModeTerminate UDPRoute
