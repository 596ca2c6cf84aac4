//! The rules of an HTTPRoute. Header names are in lower case and methods in upper case; all other values are as written.

use api::{Kind, ObjectKey};
use serde::{Deserialize, Serialize};

use super::backend::SessionPersistence;
use super::cors::Cors;
use super::filters::ExternalAuth;
use super::group_kind::GroupKind;
use super::references::BackendRef;

/// One of `spec.rules`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HttpRouteRule {
    /// Name.
    pub name: Option<String>,
    /// Matches; empty matches all requests.
    pub matches: Vec<HttpMatch>,
    /// Filters.
    pub filters: Vec<HttpFilter>,
    /// Backends.
    pub backend_refs: Vec<HttpBackendRef>,
    /// `timeouts.request`, milliseconds; 0 means no timeout.
    pub request_timeout_ms: Option<u64>,
    /// `timeouts.backendRequest`, milliseconds; 0 means no timeout.
    pub backend_request_timeout_ms: Option<u64>,
    /// `retry`.
    pub retry: Option<HttpRetry>,
    /// `sessionPersistence`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub session: Option<Box<SessionPersistence>>,
    /// Fields of the rule that are set but not supported.
    pub unsupported: Vec<String>,
}

/// `rules[].retry`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HttpRetry {
    /// `codes`.
    pub codes: Vec<u16>,
    /// `attempts`: the number of retries after the first attempt.
    pub attempts: Option<u64>,
    /// `backoff`, milliseconds.
    pub backoff_ms: Option<u64>,
}

/// One of `rules[].matches`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HttpMatch {
    /// Path.
    pub path: HttpPathMatch,
    /// Method, upper-case.
    pub method: Option<String>,
    /// Headers. Of entries with the same name only the first is used.
    pub headers: Vec<HttpValueMatch>,
    /// Query parameters. Of entries with the same name only the first is used.
    pub query: Vec<HttpValueMatch>,
}

/// Path match.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HttpPathMatch {
    /// `type`.
    pub kind: PathMatchType,
    /// Value.
    pub value: String,
}

/// Type of a path match.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum PathMatchType {
    /// The whole path.
    Exact,
    /// The first elements of the path.
    PathPrefix,
    /// A regular expression.
    RegularExpression,
}

/// Header or query-parameter match.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HttpValueMatch {
    /// `type`.
    pub kind: ValueMatchType,
    /// Name; lower-case for headers.
    pub name: String,
    /// Value.
    pub value: String,
}

/// Type of a header or query-parameter match.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ValueMatchType {
    /// The whole value.
    Exact,
    /// A regular expression.
    RegularExpression,
}

/// A filter.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum HttpFilter {
    /// `RequestHeaderModifier`.
    RequestHeaderModifier(HeaderModifier),
    /// `ResponseHeaderModifier`.
    ResponseHeaderModifier(HeaderModifier),
    /// `RequestRedirect`.
    RequestRedirect(RequestRedirect),
    /// `URLRewrite`.
    UrlRewrite(UrlRewrite),
    /// `CORS`.
    Cors(Cors),
    /// `RequestMirror`.
    RequestMirror(RequestMirror),
    /// `ExtensionRef`.
    ExtensionRef {
        /// API group and kind.
        kind: GroupKind,
        /// Name.
        name: String,
    },
    /// `ExternalAuth`.
    ExternalAuth(Box<ExternalAuth>),
}

impl HttpFilter {
    /// Its mirror or its authorizer.
    pub fn backend_ref(&self) -> Option<&BackendRef> {
        match self {
            Self::RequestMirror(mirror) => Some(&mirror.backend_ref),
            Self::ExternalAuth(auth) => Some(&auth.backend_ref),
            _ => None,
        }
    }

    /// Its settings, if it is an ExternalAuth filter with the protocol HTTP.
    pub fn http_authorizer(&self) -> Option<&ExternalAuth> {
        match self {
            Self::ExternalAuth(auth) if !auth.is_grpc => Some(auth),
            _ => None,
        }
    }

    /// The RouteFilter that it names. `namespace` is that of the route or the listener.
    pub fn route_filter(&self, namespace: &str) -> Option<ObjectKey> {
        match self {
            Self::ExtensionRef { kind, name } if *kind == Kind::RouteFilter => {
                Some(Kind::RouteFilter.object(namespace, name))
            }
            _ => None,
        }
    }

    /// Whether it can refuse requests. These must then not reach a backend in another way.
    pub fn can_refuse(&self) -> bool {
        matches!(self, Self::ExternalAuth(_) | Self::ExtensionRef { .. })
    }
}

/// `requestHeaderModifier` or `responseHeaderModifier`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HeaderModifier {
    /// `(name, value)`, names lower-case.
    pub set: Vec<(String, String)>,
    /// `(name, value)`, names lower-case.
    pub add: Vec<(String, String)>,
    /// Names, lower-case.
    pub remove: Vec<String>,
}

/// `requestRedirect`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RequestRedirect {
    /// Scheme.
    pub scheme: Option<String>,
    /// Host name.
    pub hostname: Option<String>,
    /// Path.
    pub path: Option<PathModifier>,
    /// Port.
    pub port: Option<u16>,
    /// Status code; by default 302.
    pub status_code: u16,
}

/// `urlRewrite`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct UrlRewrite {
    /// Host name.
    pub hostname: Option<String>,
    /// Path.
    pub path: Option<PathModifier>,
}

/// `HTTPPathModifier`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum PathModifier {
    /// `ReplaceFullPath`.
    Full(String),
    /// `ReplacePrefixMatch`.
    Prefix(String),
}

/// `requestMirror`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RequestMirror {
    /// Receives the copies.
    pub backend_ref: BackendRef,
    /// `fraction`; `percent` has the denominator 100. By default all requests.
    pub numerator: u32,
    /// See `numerator`.
    pub denominator: u32,
}

/// The references of a rule to backends: those of its backendRefs and of the selected filters.
pub(super) fn backend_refs<'a>(
    backends: &'a [HttpBackendRef],
    filters: &'a [HttpFilter],
    select: fn(&HttpFilter) -> bool,
) -> impl Iterator<Item = &'a BackendRef> {
    let of_backends = backends.iter().flat_map(|backend| &backend.filters);
    let selected = filters
        .iter()
        .chain(of_backends)
        .filter(move |filter| select(filter));
    let of_filters = selected.filter_map(HttpFilter::backend_ref);
    let backends = backends.iter().map(|backend| &backend.backend_ref);
    backends.chain(of_filters)
}

/// One of `rules[].backendRefs`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HttpBackendRef {
    /// The fields that every kind of route has.
    pub backend_ref: BackendRef,
    /// Filters.
    pub filters: Vec<HttpFilter>,
}
