statuses:
  Gateway team-a/web:
    conditions:
    - "Accepted=False InvalidParameters @1: GatewayClass with-parameters is not accepted: spec.parametersRef: ConfigMap team-a/parameters of group \"\" is not supported; refer to a ShardPool of group shardway.dev in namespace shardway-system, or remove it"
  GatewayClass with-parameters:
    conditions:
    - "Accepted=False InvalidParameters @1: spec.parametersRef: ConfigMap team-a/parameters of group \"\" is not supported; refer to a ShardPool of group shardway.dev in namespace shardway-system, or remove it"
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
