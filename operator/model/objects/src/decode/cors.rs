//! The filter CORS.

use api_gateway_types::httproutes::HttpRouteRulesFiltersCors;

use crate::spec::Cors;

/// Source: gateway-api v1 `HTTPCORSFilter.maxAge`.
pub(super) const DEFAULT_MAX_AGE_SECS: u32 = 5;

pub(super) fn cors(of: HttpRouteRulesFiltersCors) -> Cors {
    let max_age = of.max_age.and_then(|seconds| u32::try_from(seconds).ok());
    Cors {
        allow_origins: of.allow_origins.unwrap_or_default(),
        allow_credentials: of.allow_credentials.unwrap_or_default(),
        allow_methods: of.allow_methods.unwrap_or_default(),
        allow_headers: of.allow_headers.unwrap_or_default(),
        expose_headers: of.expose_headers.unwrap_or_default(),
        max_age_secs: max_age.unwrap_or(DEFAULT_MAX_AGE_SECS),
    }
}
