//! The RouteFilter and its CRD.

use kube::{CustomResource, KubeSchema};
use serde::{Deserialize, Serialize};

use crate::Size;
use crate::schema::{HEADER_NAME, HEADER_VALUE};

/// Exactly one filter. The status of each route or listener that refers to it reports its mistakes.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, CustomResource, KubeSchema)]
#[kube(
    group = "shardway.dev",
    version = "v1alpha1",
    kind = "RouteFilter",
    plural = "routefilters",
    shortname = "rf",
    category = "shardway",
    namespaced,
    doc = "A filter that rules and listeners in the same namespace name in an extensionRef."
)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = ("[has(self.bodyMatch), has(self.bodyLimit), has(self.directResponse), has(self.pathRewrite), has(self.whileAsleep), has(self.actions), has(self.sessionCookie)].exists_one(isSet, isSet)", "set exactly one of bodyMatch, bodyLimit, directResponse, pathRewrite, whileAsleep, actions and sessionCookie"))]
pub struct RouteFilterSpec {
    /// The rule matches only requests with such a body. Only for rules of HTTPRoutes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub body_match: Option<BodyMatch>,
    /// Larger bodies get 413. The body is not buffered.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub body_limit: Option<BodyLimit>,
    /// Answers without a backend.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub direct_response: Option<DirectResponse>,
    /// Changes the path by a regular expression.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub path_rewrite: Option<PathRewrite>,
    /// Answers at once while a Service with the annotation shardway.dev/wake has no ready endpoint. Policies and other filters apply first. Only
    /// for rules.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub while_asleep: Option<WhileAsleep>,
    /// Redirects, responses and changes with conditions and variables, in order. The first response ends the list. Only for rules.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(min = 1, max = 128))]
    pub actions: Vec<Action>,
    /// Sticky sessions, for clusters whose routes lack the experimental field sessionPersistence. Only for rules.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub session_cookie: Option<SessionCookie>,
}

/// The cookie that keeps a client at one endpoint.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct SessionCookie {
    /// Name.
    #[schemars(pattern(HEADER_NAME))]
    pub name: String,
    /// Default: /.
    #[schemars(length(max = 1024), pattern("^/[!-:<-~]*$"))]
    pub path: Option<String>,
    /// The time after which the session ends. Default: when the browser closes.
    #[schemars(pattern(crate::schema::DURATION))]
    pub max_age: Option<String>,
}

/// What happens to a request that meets all conditions. Its values can have variables, such as ${host}.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Action {
    /// Whether it runs before the checks of the route's own policies. Then it cannot change the request.
    pub before_policies: Option<bool>,
    /// All must hold. The groups of their patterns are ${1}, ${2} and so on.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub when: Vec<Condition>,
    /// Changes the headers of the request.
    pub request_headers: Option<HeaderChanges>,
    /// Changes the headers of the response.
    pub response_headers: Option<HeaderChanges>,
    /// Changes the headers of a response with the status 200, 201, 204, 206, 301 to 304, 307 or 308, as add_header of nginx does.
    pub success_headers: Option<HeaderChanges>,
    /// Edits lines of the response, such as Location or Set-Cookie.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub replace_in_response: Vec<Replacement>,
    /// Changes what the backend gets.
    pub rewrite: Option<Rewrite>,
    /// Answers with a redirect.
    pub redirect: Option<Redirect>,
    /// Answers with a response, which has no variables.
    pub respond: Option<DirectResponse>,
}

/// Compares a text with a pattern.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Condition {
    /// A text with variables, such as ${header.user-agent}.
    #[schemars(length(max = 1024))]
    pub value: String,
    /// A regular expression that must match the whole text.
    #[schemars(length(max = 4096))]
    pub pattern: String,
    /// Whether the pattern must not match.
    pub negate: Option<bool>,
}

/// Replaces each line of a header that the pattern matches.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Replacement {
    /// The header.
    #[schemars(pattern(HEADER_NAME))]
    pub name: String,
    /// A regular expression that must match the whole line.
    #[schemars(length(max = 1024))]
    pub pattern: String,
    /// The new line, with the groups of this pattern.
    #[schemars(length(max = 1024), pattern(HEADER_VALUE))]
    pub value: String,
}

/// A part that is not set stays.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Rewrite {
    /// The header Host. It can have a port.
    #[schemars(length(max = 1024), pattern("^[!-~]+$"))]
    pub host: Option<String>,
    /// The path. A result with dot segments gets 400.
    #[schemars(length(max = 1024), pattern("^[!-~]+$"))]
    pub path: Option<String>,
    /// The query, without the question mark.
    #[schemars(length(max = 1024), pattern("^[!-~]*$"))]
    pub query: Option<String>,
}

/// A redirect.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Redirect {
    /// Default: 302.
    #[schemars(extend("enum" = [301, 302, 303, 307, 308]))]
    pub status_code: Option<i32>,
    /// The URL. Only ${search} or ${target} keep the query.
    #[schemars(length(max = 4096), pattern("^[!-~]+$"))]
    pub location: String,
}

/// As the filter ResponseHeaderModifier.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct HeaderChanges {
    /// They replace the headers with their names.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub set: Vec<LongHeader>,
    /// They follow the headers with their names.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub add: Vec<LongHeader>,
    /// Names.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16), inner(pattern(HEADER_NAME)))]
    pub remove: Vec<String>,
}

/// A header with the limits of a ResponseHeaderModifier.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct LongHeader {
    /// Name.
    #[schemars(pattern(HEADER_NAME))]
    pub name: String,
    /// Value.
    #[schemars(length(max = 4096), pattern(HEADER_VALUE))]
    pub value: String,
}

/// The response for a backend that is scaled to zero.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct WhileAsleep {
    /// True (default), for a waiting page: a request starts the backend. False, for probes: a request neither starts the backend nor keeps it awake.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wake: Option<bool>,
    /// The response. It has `Cache-Control: no-store` unless `headers` has that name.
    pub response: DirectResponse,
}

/// Conditions on the body.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct BodyMatch {
    /// Media types without parameters or wildcards. Requests of other types do not match, and are not buffered.
    #[schemars(
        length(min = 1, max = 8),
        inner(pattern("^[-a-zA-Z0-9.+_]{1,32}/[-a-zA-Z0-9.+_]{1,96}$"))
    )]
    pub content_types: Vec<String>,
    /// Larger bodies of these types get 413. Default: 64Ki, at most 1Mi.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_size: Option<Size>,
    /// All must hold.
    #[schemars(length(min = 1, max = 8))]
    pub conditions: Vec<BodyCondition>,
}

/// A condition on one part of the body.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = ("(self.from == 'Text') != has(self.name)", "JSON and Form require a name, and Text has none"))]
#[x_kube(validation = ("self.from != 'JSON' || !has(self.name) || self.name.startsWith('/')", "the name of a JSON field is a JSON Pointer, for example /model"))]
pub struct BodyCondition {
    /// JSON: a string, number, boolean or null. Form: a field of a URL-encoded form. Text: the whole body.
    #[schemars(extend("enum" = ["JSON", "Form", "Text"]))]
    pub from: String,
    /// For JSON, a JSON Pointer (RFC 6901) such as /params/name. For Form, the name of the field.
    #[schemars(length(min = 1, max = 256))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// Exact (default), Contains, or RegularExpression, which must match the whole value.
    #[serde(rename = "type")]
    #[schemars(extend("enum" = ["Exact", "Contains", "RegularExpression"]))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub type_: Option<String>,
    /// The text or the regular expression.
    #[schemars(length(max = 1024))]
    pub value: String,
}

/// A limit for the body.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct BodyLimit {
    /// Bytes, or with Ki, Mi or Gi.
    pub max_size: Size,
}

/// A fixed response.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct DirectResponse {
    /// Default: 200, or 503 for a whileAsleep that wakes the backend.
    #[schemars(range(min = 200, max = 599))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub status_code: Option<i32>,
    /// Default: text/plain; charset=utf-8.
    #[schemars(length(max = 256), pattern(HEADER_VALUE))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub content_type: Option<String>,
    /// Default: none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub body: Option<Body>,
    /// Further headers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub headers: Vec<Header>,
}

/// The body of a response.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Body {
    /// The text.
    #[schemars(length(max = 4096))]
    pub inline: String,
}

/// A header of a response.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Header {
    /// Name.
    #[schemars(pattern(HEADER_NAME))]
    pub name: String,
    /// Value.
    #[schemars(length(max = 1024), pattern(HEADER_VALUE))]
    pub value: String,
}

/// Replaces each match in the path. The query stays. A result with dot segments gets 400.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct PathRewrite {
    /// A regular expression with at most 9 groups.
    #[schemars(length(min = 1, max = 1024))]
    pub pattern: String,
    /// The replacement, in which \1 to \9 are the groups.
    #[schemars(length(max = 1024))]
    pub substitution: String,
}
