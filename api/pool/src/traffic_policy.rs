//! The TrafficPolicy and its CRD.
#![allow(clippy::duplicated_attributes)] // several columns have the same type

use kube::{CustomResource, KubeSchema};
use serde::{Deserialize, Serialize};

use crate::Size;
use crate::policy::{BackendRef, ConfigMapRef, PolicyStatus, TargetRef, TargetSelector};
use crate::route_filter::{HeaderChanges, LongHeader};
use crate::schema::{ADDRESS_OR_CIDR, DURATION, HEADER_VALUE};

/// Each field is merged separately, and as a whole.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, CustomResource, KubeSchema)]
#[kube(
    group = "shardway.dev",
    version = "v1alpha1",
    kind = "TrafficPolicy",
    plural = "trafficpolicies",
    shortname = "tp",
    category = "shardway",
    namespaced,
    status = "PolicyStatus",
    label("gateway.networking.k8s.io/policy", "Inherited"),
    doc = "How HTTP requests and their responses are handled.",
    printcolumn(
        name = "First target",
        type_ = "string",
        json_path = ".spec.targetRefs[0].name"
    ),
    printcolumn(
        name = "Accepted",
        type_ = "string",
        json_path = ".status.ancestors[0].conditions[?(@.type==\"Accepted\")].reason"
    ),
    printcolumn(
        name = "Programmed",
        type_ = "string",
        json_path = ".status.ancestors[0].conditions[?(@.type==\"Programmed\")].reason"
    ),
    printcolumn(
        name = "Age",
        type_ = "date",
        json_path = ".metadata.creationTimestamp"
    )
)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = ("has(self.disable) || has(self.timeouts) || has(self.retry) || has(self.requestBody) || has(self.rateLimits) || has(self.concurrency) || has(self.compression) || has(self.errorPages) || has(self.responseHeaders) || has(self.defaultResponseHeaders)", "set or disable at least one field"))]
#[x_kube(validation = ("!has(self.strategy) || self.strategy != 'Overrides' || !has(self.targetRefs) || self.targetRefs.all(t, !(t.kind in ['HTTPRoute', 'GRPCRoute']))", "a policy on a route cannot have the strategy Overrides; remove strategy"))]
#[x_kube(validation = ("!has(self.strategy) || self.strategy != 'Overrides' || !has(self.targetSelectors) || self.targetSelectors.all(t, !(t.kind in ['HTTPRoute', 'GRPCRoute']))", "a policy that selects routes cannot have the strategy Overrides; remove strategy"))]
#[x_kube(validation = ("has(self.targetRefs) || has(self.targetSelectors)", "set targetRefs or targetSelectors"))]
#[x_kube(validation = ("!has(self.targetRefs) || !has(self.targetSelectors) || size(self.targetRefs) + size(self.targetSelectors) <= 16", "targetRefs and targetSelectors can have 16 entries together; split the policy"))]
pub struct TrafficPolicySpec {
    /// Objects in this namespace. A policy in the operator's namespace can also target a GatewayClass or a Tenant.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(min = 1, max = 16))]
    pub target_refs: Vec<TargetRef>,
    /// Objects in this namespace, by their labels. A route that is renamed keeps such a policy.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(min = 1, max = 16))]
    pub target_selectors: Vec<TargetSelector>,
    /// Defaults (default): policies on more specific targets win. Overrides: this policy wins over them. Additive: its rateLimits, concurrency and requestBody apply in addition to those of all other policies; its other fields are defaults.
    #[schemars(extend("enum" = ["Defaults", "Overrides", "Additive"]))]
    pub strategy: Option<String>,
    /// Inherited fields that do not apply to the targets. Those from a policy with the strategy Overrides or Additive still apply.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(min = 1, max = 16),
        inner(pattern(
            "^(timeouts|retry|requestBody|rateLimits|concurrency|compression|errorPages|responseHeaders|defaultResponseHeaders)$"
        ))
    )]
    pub disable: Vec<String>,
    /// Time limits. Those of a rule win, except over the strategy Overrides.
    pub timeouts: Option<Timeouts>,
    /// Retries. Those of a rule win, except over the strategy Overrides.
    pub retry: Option<Retry>,
    /// A limit for bodies.
    pub request_body: Option<RequestBody>,
    /// Each must admit a request, which otherwise gets 429. A limit applies to all shards of a Gateway together.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(min = 1, max = 16))]
    pub rate_limits: Vec<RateLimit>,
    /// A limit for the requests in progress. Further ones get 429.
    pub concurrency: Option<Concurrency>,
    /// Compresses responses.
    pub compression: Option<Compression>,
    /// The first page that has the status replaces the body of a response.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(min = 1, max = 16))]
    pub error_pages: Vec<ErrorPage>,
    /// Changes the headers of all responses of the targets, also of errors, after the filters of the rule.
    pub response_headers: Option<HeaderChanges>,
    /// Headers for the responses that lack them, also for errors.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(min = 1, max = 16))]
    pub default_response_headers: Vec<LongHeader>,
}

/// Durations of the Gateway API; 0s for no limit.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Timeouts {
    /// For the whole request with its response.
    #[schemars(pattern(DURATION))]
    pub request: Option<String>,
    /// For one attempt.
    #[schemars(pattern(DURATION))]
    pub backend_request: Option<String>,
    /// Time without a byte from the endpoint; 0s for no limit. Default: the limit of the shard, unless another timeout is set.
    #[schemars(pattern(DURATION))]
    pub idle: Option<String>,
}

/// The field retry of an HTTPRoute.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Retry {
    /// Retries after the first attempt; default: 1.
    #[schemars(range(min = 0, max = 10))]
    pub attempts: Option<i32>,
    /// Statuses after which the request is sent again.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32), inner(range(min = 400, max = 599)))]
    pub codes: Vec<i32>,
    /// Shortest wait before a retry; at most 1m.
    #[schemars(pattern(DURATION))]
    pub backoff: Option<String>,
}

/// A limit for bodies.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct RequestBody {
    /// Larger bodies get 413. Bytes, or with Ki, Mi or Gi.
    pub max_size: Size,
}

/// A rate limit.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct RateLimit {
    /// Unique in this policy. A limit keeps its buckets while it keeps its name.
    #[schemars(pattern("^[a-z0-9][-a-z0-9]{0,62}$"))]
    pub name: String,
    /// The rate in the long run.
    pub rate: Rate,
    /// Requests that can arrive at once; default: rate.count.
    #[schemars(range(min = 1, max = 100_000_000))]
    pub burst: Option<i32>,
    /// Requests with equal values share a bucket. Default: one bucket for each target.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 4))]
    pub by: Vec<LimitKey>,
    /// Addresses and ranges without this limit.
    #[serde(
        default,
        rename = "exceptClientIPs",
        skip_serializing_if = "Vec::is_empty"
    )]
    #[schemars(length(max = 100), inner(pattern(ADDRESS_OR_CIDR)))]
    pub except_client_ips: Vec<String>,
    /// Enforce (default), or Observe, which only counts the requests above the limit.
    #[schemars(extend("enum" = ["Enforce", "Observe"]))]
    pub mode: Option<String>,
}

/// A limit for the requests in progress. Each shard counts for itself.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Concurrency {
    /// For each IPv4 address, or /64 of IPv6.
    #[schemars(range(min = 1, max = 100_000_000))]
    pub per_client: i32,
    /// Addresses and ranges without this limit.
    #[serde(
        default,
        rename = "exceptClientIPs",
        skip_serializing_if = "Vec::is_empty"
    )]
    #[schemars(length(max = 100), inner(pattern(ADDRESS_OR_CIDR)))]
    pub except_client_ips: Vec<String>,
}

/// A number of requests in a time.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Rate {
    /// Requests in each interval.
    #[schemars(range(min = 1, max = 100_000_000))]
    pub count: i32,
    /// From 1s to 24h.
    #[schemars(pattern(DURATION))]
    pub interval: String,
}

/// A part of the key of a bucket.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = ("(self.type in ['Header', 'Claim']) == has(self.name)", "Header and Claim require a name, and the other types have none"))]
pub struct LimitKey {
    /// ClientIP (for IPv6 its /64), Header, Claim, User or Route.
    #[serde(rename = "type")]
    #[schemars(extend("enum" = ["ClientIP", "Header", "Claim", "User", "Route"]))]
    pub type_: String,
    /// Name of the header or the claim.
    #[schemars(length(min = 1, max = 256))]
    pub name: Option<String>,
}

/// Compression of responses.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Compression {
    /// The preferred one first; default: Zstd, Gzip.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(min = 1, max = 3), inner(pattern("^(Zstd|Brotli|Gzip)$")))]
    pub types: Vec<String>,
    /// Responses that are known to be smaller stay as they are; default: 1Ki.
    pub min_size: Option<Size>,
    /// Media types, in which one * stands for any text. Default: text, JSON, JavaScript, XML, SVG and WebAssembly.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(min = 1, max = 32),
        inner(pattern("^[-a-zA-Z0-9.+_]{1,32}/[-a-zA-Z0-9.+_]{0,64}[*]?[-a-zA-Z0-9.+_]{0,32}$"))
    )]
    pub content_types: Vec<String>,
}

/// A page for errors.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct ErrorPage {
    /// The response keeps its status, unless statusCode is set or a backend supplies the page.
    #[schemars(length(min = 1, max = 32), inner(range(min = 400, max = 599)))]
    pub statuses: Vec<i32>,
    /// Gateway (default): only for responses of the Gateway itself. Any: also for those of backends.
    #[schemars(extend("enum" = ["Gateway", "Any"]))]
    pub from: Option<String>,
    /// Default: text/html; charset=utf-8.
    #[schemars(length(max = 256), pattern(HEADER_VALUE))]
    pub content_type: Option<String>,
    /// The new status.
    #[schemars(range(min = 400, max = 599))]
    pub status_code: Option<i32>,
    /// The page.
    pub body: PageBody,
}

/// The body of a page.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = ("has(self.backendRef) ? !has(self.inline) && !has(self.configMapRef) : has(self.inline) != has(self.configMapRef)", "set one of inline, configMapRef and backendRef"))]
pub struct PageBody {
    /// The text.
    #[schemars(length(max = 4096))]
    pub inline: Option<String>,
    /// At most 64 KiB.
    pub config_map_ref: Option<ConfigMapRef>,
    /// It gets GET / with X-Code and X-Original-URI, and chooses the status, the content type and a body of at most 1 MiB.
    pub backend_ref: Option<BackendRef>,
}
