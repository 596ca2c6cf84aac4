statuses:
  GatewayClass gatewayclass-observed-generation-bump:
    conditions:
    - "Accepted=True Accepted @1: served by Shardway, ShardPool shardway-system/default"
    - "SupportedVersion=True SupportedVersion @1: objects are validated by the schemas of Gateway API v1.7.1"
    supportedFeatures: >-
      BackendTLSPolicy BackendTLSPolicySANValidation ClusterTrustBundle GRPCRoute
      GRPCRouteNamedRouteRule GRPCRouteRequestHeaderModifier Gateway GatewayAddressEmpty
      GatewayAddressRoutability GatewayAddressRoutabilityCluster
      GatewayBackendClientCertificate GatewayFrontendClientCertificateValidation
      GatewayFrontendClientCertificateValidationInsecureFallback GatewayHTTPListenerIsolation
      GatewayHTTPSListenerDetectMisdirectedRequests GatewayInfrastructure GatewayListenerFilters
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
