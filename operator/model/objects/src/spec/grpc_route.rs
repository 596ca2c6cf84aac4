//! The rules of a GRPCRoute. Filters and backendRefs have the same fields as those of an HTTPRoute.

use serde::{Deserialize, Serialize};

use super::backend::SessionPersistence;
use super::http_route::{HttpBackendRef, HttpFilter, HttpValueMatch, ValueMatchType};

/// One of `spec.rules`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GrpcRouteRule {
    /// Name.
    pub name: Option<String>,
    /// Matches; empty matches all requests.
    pub matches: Vec<GrpcMatch>,
    /// Filters.
    pub filters: Vec<HttpFilter>,
    /// Backends.
    pub backend_refs: Vec<HttpBackendRef>,
    /// `sessionPersistence`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub session: Option<Box<SessionPersistence>>,
    /// Fields of the rule that are set but not supported.
    pub unsupported: Vec<String>,
}

/// One of `rules[].matches`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GrpcMatch {
    /// Method; `None` matches all.
    pub method: Option<GrpcMethodMatch>,
    /// Headers. Of entries with the same name only the first is used.
    pub headers: Vec<HttpValueMatch>,
}

/// `method`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GrpcMethodMatch {
    /// `type`.
    pub kind: ValueMatchType,
    /// Service with its package, `com.example.User`; `None` matches all.
    pub service: Option<String>,
    /// Method; `None` matches all.
    pub method: Option<String>,
}
