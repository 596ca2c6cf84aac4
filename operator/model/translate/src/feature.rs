//! The supported features, by their names in the Gateway API's `pkg/features`, and the CRD fields that they require.

use api::Kind;
use api_pool::ExternalAuthHeaders;
use operator_index::Index;

use crate::Settings;

/// A supported feature.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Feature {
    /// Name.
    pub name: &'static str,
    /// Requirement.
    pub requires: Requirement,
    /// Where the feature is implemented.
    pub implemented_in: &'static str,
}

/// A requirement of a feature.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Requirement {
    /// The CRD of this kind.
    Kind(Kind),
    /// This field in the CRD of this kind. The path does not contain positions in lists.
    Field(Kind, &'static [&'static str]),
    /// CRDs of at least this minor version of v1, because older versions do not define the name of the feature.
    Since(u32),
    /// This field in the CRD of this kind, and CRDs below this minor version of v1, because later ones do not define the name of the
    /// feature.
    Until(Kind, &'static [&'static str], u32),
    /// A cluster, because a Service implements the feature, and this field in the CRD of Gateway.
    Cluster(&'static [&'static str]),
    /// An API server that serves this kind, and CRDs of at least this minor version.
    Gated(Kind, u32),
    /// The filter ExternalAuth in CRDs of at least v1.7.1, and an installation that follows its rule for
    /// the headers of an authorizer.
    ExternalAuth,
}

/// All supported features, in ascending order of their names.
pub const FEATURES: &[Feature] = &[
    feature(
        "BackendTLSPolicy",
        Requirement::Kind(Kind::BackendTlsPolicy),
        "translate/tls_policy; shard-proxy/forward: upstream/tls",
    ),
    feature(
        "BackendTLSPolicySANValidation",
        Requirement::Field(
            Kind::BackendTlsPolicy,
            &["spec", "validation", "subjectAltNames"],
        ),
        "shard-proxy/forward: upstream/verifier",
    ),
    feature(
        "ClusterTrustBundle",
        Requirement::Gated(Kind::ClusterTrustBundle, 7),
        "translate/trust",
    ),
    feature(
        "GRPCRoute",
        Requirement::Kind(Kind::GrpcRoute),
        "translate/rule/grpc; shard-proxy/table: grpc; shard-proxy/forward: grpc",
    ),
    feature(
        "GRPCRouteNamedRouteRule",
        Requirement::Field(Kind::GrpcRoute, &["spec", "rules", "name"]),
        "translate/rule/grpc",
    ),
    feature(
        "GRPCRouteRequestHeaderModifier",
        Requirement::Since(7),
        "shard-proxy/forward: filters",
    ),
    feature(
        "Gateway",
        Requirement::Kind(Kind::Gateway),
        "translate/gateway",
    ),
    feature(
        "GatewayAddressEmpty",
        Requirement::Field(Kind::Gateway, &["spec", "addresses", "value"]),
        "placement; in a cluster, the load balancer of the Service",
    ),
    feature(
        "GatewayAddressRoutability",
        ROUTABILITY,
        "operator/sources/infrastructure: routability",
    ),
    feature(
        "GatewayAddressRoutabilityCluster",
        ROUTABILITY,
        "operator/sources/infrastructure: routability",
    ),
    feature(
        "GatewayBackendClientCertificate",
        Requirement::Field(
            Kind::Gateway,
            &["spec", "tls", "backend", "clientCertificateRef"],
        ),
        "translate/gateway: client_certificate; shard-proxy/forward: upstream/tls",
    ),
    feature(
        "GatewayFrontendClientCertificateValidation",
        CLIENT_VALIDATION,
        "translate/gateway: client_validation; shard-proxy/forward: tls",
    ),
    feature(
        "GatewayFrontendClientCertificateValidationInsecureFallback",
        CLIENT_VALIDATION,
        "translate/gateway: client_validation; shard-proxy/forward: tls",
    ),
    feature(
        "GatewayHTTPListenerIsolation",
        Requirement::Kind(Kind::Gateway),
        "shard-proxy/table: only the listener with the most specific hostname responds",
    ),
    feature(
        "GatewayHTTPSListenerDetectMisdirectedRequests",
        Requirement::Kind(Kind::Gateway),
        "shard-proxy/forward: responds with status 421; translate/overlap reports overlapping listeners",
    ),
    feature(
        "GatewayInfrastructure",
        Requirement::Cluster(&["spec", "infrastructure", "parametersRef"]),
        "operator/sources/infrastructure: labels and annotations of the Service; translate/infrastructure: parametersRef",
    ),
    feature(
        "GatewayListenerFilters",
        Requirement::Field(Kind::Gateway, &["spec", "listeners", "filters"]),
        "translate/gateway: filters; shard-proxy/forward: request/pending",
    ),
    feature(
        "GatewayPort8080",
        Requirement::Kind(Kind::Gateway),
        "placement: each port has its own target port",
    ),
    feature(
        "GatewayRouteHostnameIntersectionPrecedence",
        Requirement::Since(7),
        "shard-proxy/table: precedence by the hostname of the route",
    ),
    feature(
        "GatewayStaticAddresses",
        Requirement::Field(Kind::Gateway, &["spec", "addresses", "value"]),
        "operator/sources/infrastructure: addresses of the Service; status/render reports unusable ones",
    ),
    feature(
        "HTTPRoute",
        Requirement::Kind(Kind::HttpRoute),
        "translate/route",
    ),
    feature(
        "HTTPRoute303RedirectStatusCode",
        REDIRECT,
        "shard-proxy/forward: filters",
    ),
    feature(
        "HTTPRoute307RedirectStatusCode",
        REDIRECT,
        "shard-proxy/forward: filters",
    ),
    feature(
        "HTTPRoute308RedirectStatusCode",
        REDIRECT,
        "shard-proxy/forward: filters",
    ),
    feature(
        "HTTPRouteBackendProtocolH2C",
        Requirement::Kind(Kind::HttpRoute),
        "translate/backend_ref: appProtocol kubernetes.io/h2c",
    ),
    feature(
        "HTTPRouteBackendProtocolWebSocket",
        Requirement::Kind(Kind::HttpRoute),
        "translate/backend_ref: appProtocol kubernetes.io/ws; shard-proxy/forward: upgrade",
    ),
    feature(
        "HTTPRouteBackendRequestHeaderModification",
        Requirement::Field(
            Kind::HttpRoute,
            &["spec", "rules", "backendRefs", "filters"],
        ),
        "shard-proxy/forward: filters of the chosen backendRef",
    ),
    feature(
        "HTTPRouteBackendTimeout",
        Requirement::Field(
            Kind::HttpRoute,
            &["spec", "rules", "timeouts", "backendRequest"],
        ),
        "shard-proxy/forward: deadline of one attempt",
    ),
    feature(
        "HTTPRouteBackendURLRewrite",
        Requirement::Since(7),
        "shard-proxy/forward: filters of the chosen backendRef",
    ),
    feature(
        "HTTPRouteCORS",
        Requirement::Field(Kind::HttpRoute, &["spec", "rules", "filters", "cors"]),
        "shard-proxy/forward: answers preflight requests, sets headers of responses",
    ),
    feature(
        "HTTPRouteDestinationPortMatching",
        PARENT_PORT,
        "translate/attach: compares the port of the listener, not of the socket",
    ),
    feature(
        "HTTPRouteExternalAuth",
        Requirement::ExternalAuth,
        "translate/filter/extension; shard-proxy/forward: authorize",
    ),
    feature(
        "HTTPRouteExternalAuthForwardBody",
        Requirement::ExternalAuth,
        "shard-proxy/forward: authorize",
    ),
    feature(
        "HTTPRouteExternalAuthHTTP",
        Requirement::ExternalAuth,
        "shard-proxy/forward: authorize/over_http",
    ),
    feature(
        "HTTPRouteHostRewrite",
        REWRITE,
        "shard-proxy/forward: filters",
    ),
    feature(
        "HTTPRouteMethodMatching",
        Requirement::Field(Kind::HttpRoute, &["spec", "rules", "matches", "method"]),
        "shard-proxy/table: matches",
    ),
    feature(
        "HTTPRouteNamedRouteRule",
        Requirement::Field(Kind::HttpRoute, &["spec", "rules", "name"]),
        "translate/rule: the snapshot contains the names",
    ),
    feature("HTTPRouteParentRefPort", PARENT_PORT, "translate/attach"),
    feature(
        "HTTPRoutePathRedirect",
        REDIRECT,
        "shard-proxy/forward: filters",
    ),
    feature(
        "HTTPRoutePathRewrite",
        REWRITE,
        "shard-proxy/forward: filters",
    ),
    feature(
        "HTTPRoutePortRedirect",
        REDIRECT,
        "shard-proxy/forward: filters",
    ),
    feature(
        "HTTPRouteQueryParamMatching",
        Requirement::Field(
            Kind::HttpRoute,
            &["spec", "rules", "matches", "queryParams"],
        ),
        "shard-proxy/table: matches",
    ),
    feature(
        "HTTPRouteRequestMirror",
        MIRROR,
        "shard-proxy/forward: request/mirror",
    ),
    feature(
        "HTTPRouteRequestMultipleMirrors",
        MIRROR,
        "shard-proxy/forward: request/mirror",
    ),
    feature(
        "HTTPRouteRequestPercentageMirror",
        Requirement::Field(
            Kind::HttpRoute,
            &["spec", "rules", "filters", "requestMirror", "percent"],
        ),
        "shard-proxy/forward: request/mirror",
    ),
    feature(
        "HTTPRouteRequestTimeout",
        Requirement::Field(Kind::HttpRoute, &["spec", "rules", "timeouts", "request"]),
        "shard-proxy/forward: deadline of the request",
    ),
    feature(
        "HTTPRouteResponseHeaderModification",
        Requirement::Field(
            Kind::HttpRoute,
            &["spec", "rules", "filters", "responseHeaderModifier"],
        ),
        "shard-proxy/forward: filters",
    ),
    feature(
        "HTTPRouteRetry",
        Requirement::Until(Kind::HttpRoute, RETRY, 7),
        "shard-proxy/forward: request/retry",
    ),
    feature(
        "HTTPRouteRetryBackendTimeout",
        Requirement::Until(Kind::HttpRoute, RETRY, 7),
        "shard-proxy/forward: request/retry",
    ),
    feature(
        "HTTPRouteRetryCodes",
        Requirement::Since(7),
        "shard-proxy/forward: request/retry",
    ),
    feature(
        "HTTPRouteRetryConnectionError",
        // In older versions, it also includes connections that break during a request.
        Requirement::Since(7),
        "shard-proxy/forward: request/retry",
    ),
    feature(
        "HTTPRouteSchemeRedirect",
        REDIRECT,
        "shard-proxy/forward: filters",
    ),
    feature(
        "ListenerSet",
        Requirement::Kind(Kind::ListenerSet),
        "translate/gateway: merges the listeners of a Gateway and its ListenerSets",
    ),
    feature(
        "ReferenceGrant",
        Requirement::Kind(Kind::ReferenceGrant),
        "translate/grants",
    ),
    feature(
        "TCPRoute",
        Requirement::Kind(Kind::TcpRoute),
        "translate/rule/stream; shard-proxy/forward: tunnel",
    ),
    feature(
        "TLSRoute",
        Requirement::Kind(Kind::TlsRoute),
        "translate/rule/stream; shard-proxy/forward: tunnel",
    ),
    feature(
        "TLSRouteModeMixed",
        Requirement::Kind(Kind::TlsRoute),
        "shard-proxy/forward: connection reads the server name before it decides",
    ),
    feature(
        "TLSRouteModeTerminate",
        Requirement::Kind(Kind::TlsRoute),
        "shard-proxy/forward: connection",
    ),
    feature(
        "UDPRoute",
        Requirement::Kind(Kind::UdpRoute),
        "translate/rule/stream; shard-proxy/forward: datagrams",
    ),
];

const CLIENT_VALIDATION: Requirement = Requirement::Field(
    Kind::Gateway,
    &["spec", "tls", "frontend", "default", "validation"],
);
const REDIRECT: Requirement = Requirement::Field(
    Kind::HttpRoute,
    &["spec", "rules", "filters", "requestRedirect"],
);
const MIRROR: Requirement = Requirement::Field(
    Kind::HttpRoute,
    &["spec", "rules", "filters", "requestMirror"],
);
const REWRITE: Requirement =
    Requirement::Field(Kind::HttpRoute, &["spec", "rules", "filters", "urlRewrite"]);
const ROUTABILITY: Requirement = Requirement::Cluster(&["spec", "addresses", "routability"]);
const EXTERNAL_AUTH: &[&str] = &["spec", "rules", "filters", "externalAuth"];
/// v1.7.1 is a security release for the filter ExternalAuth, and defines its features.
pub(crate) const EXTERNAL_AUTH_RELEASE: (u32, u32) = (7, 1);
const RETRY: &[&str] = &["spec", "rules", "retry"];
const PARENT_PORT: Requirement =
    Requirement::Field(Kind::HttpRoute, &["spec", "parentRefs", "port"]);

const fn feature(
    name: &'static str,
    requires: Requirement,
    implemented_in: &'static str,
) -> Feature {
    Feature {
        name,
        requires,
        implemented_in,
    }
}

/// Names of the features whose requirements are met, in ascending order. Outside a cluster, the CRDs are our own and have all
/// fields.
pub(crate) fn supported(view: &Index, settings: &Settings) -> Vec<&'static str> {
    let supported = FEATURES
        .iter()
        .filter(|feature| is_met(view, settings, feature.requires));
    supported.map(|feature| feature.name).collect()
}

fn is_met(view: &Index, settings: &Settings, requirement: Requirement) -> bool {
    let is_own = view.crds().next().is_none();
    let has = |kind: Kind, path: &[&str]| {
        is_own
            || view
                .crd(kind)
                .is_some_and(|crd| crd.versions.values().any(|fields| fields.has(path)))
    };
    let is_since_release = |release: (u32, u32)| {
        let mut versions = view.crds().map(|crd| crd.bundle_version.as_deref());
        is_own || versions.all(|version| version.and_then(release_of) >= Some(release))
    };
    let is_since = |minor: u32| is_since_release((minor, 0));
    match requirement {
        Requirement::Kind(kind) => has(kind, &[]),
        Requirement::Field(kind, path) => has(kind, path),
        Requirement::Gated(kind, minor) => view.has_gated_kind(kind) && is_since(minor),
        Requirement::Since(minor) => is_since(minor),
        Requirement::Until(kind, path, minor) => has(kind, path) && !is_since(minor),
        Requirement::Cluster(path) => settings.pool.is_some() && has(Kind::Gateway, path),
        Requirement::ExternalAuth => {
            has(Kind::HttpRoute, EXTERNAL_AUTH)
                && is_since_release(EXTERNAL_AUTH_RELEASE)
                && view.external_auth_headers() == ExternalAuthHeaders::Listed
        }
    }
}

/// The minor and the patch version of a bundle version `v1.MINOR.PATCH`, which can have a suffix.
pub(crate) fn release_of(version: &str) -> Option<(u32, u32)> {
    let numbers = version.strip_prefix("v1.")?.split('-').next()?;
    let (minor, patch) = numbers.split_once('.').unwrap_or((numbers, ""));
    Some((minor.parse().ok()?, patch.parse().unwrap_or(0)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn features_are_in_ascending_order() {
        assert!(FEATURES.is_sorted_by_key(|feature| feature.name));
        let mut features = FEATURES.iter();
        assert!(features.all(|feature| !feature.implemented_in.is_empty()));
        assert!(FEATURES.len() <= 64, "the API permits 64");
    }

    #[test]
    fn versions_are_parsed() {
        for (version, release) in [
            ("v1.6.3", Some((6, 3))),
            ("v1.7.0-rc.1", Some((7, 0))),
            ("v1.10-dev", Some((10, 0))),
            ("v0.8.1", None),
            ("1.6.3", None),
        ] {
            assert_eq!(release_of(version), release, "{version}");
        }
    }
}
