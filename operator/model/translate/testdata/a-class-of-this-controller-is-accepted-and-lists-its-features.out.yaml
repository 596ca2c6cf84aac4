statuses:
  GatewayClass second:
    conditions:
    - "Accepted=True Accepted @3: served by Shardway"
    - "SupportedVersion=True SupportedVersion @3: objects are validated by the schemas of Gateway API v1.7.1"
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
