//! The BackendPolicy and its CRD.
#![allow(clippy::duplicated_attributes)] // several columns have the same type

use kube::{CustomResource, KubeSchema};
use serde::{Deserialize, Serialize};

use crate::policy::PolicyStatus;
use crate::schema::{DURATION, HEADER_NAME, HOSTNAME};

/// One policy applies to a port: the oldest one that names it, or else the oldest one for the whole Service.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, CustomResource, KubeSchema)]
#[kube(
    group = "shardway.dev",
    version = "v1alpha1",
    kind = "BackendPolicy",
    plural = "backendpolicies",
    shortname = "bp",
    category = "shardway",
    namespaced,
    status = "PolicyStatus",
    label("gateway.networking.k8s.io/policy", "Direct"),
    doc = "How all Gateways use the endpoints of a Service.",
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
        name = "Age",
        type_ = "date",
        json_path = ".metadata.creationTimestamp"
    )
)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = ("has(self.connectTimeout) || has(self.idleTimeout) || has(self.tls) || has(self.loadBalancing) || has(self.limits) || has(self.slowStart) || has(self.ejection) || has(self.healthCheck) || has(self.failover) || has(self.proxyProtocol)", "set at least one field"))]
#[x_kube(validation = ("!has(self.failoverTo) || has(self.failover)", "failoverTo needs failover"))]
pub struct BackendPolicySpec {
    /// Services in this namespace.
    #[schemars(length(min = 1, max = 16))]
    pub target_refs: Vec<TargetRef>,
    /// Time for a new connection; from 100ms to 1m.
    #[schemars(pattern(DURATION))]
    pub connect_timeout: Option<String>,
    /// Time after which an unused connection closes; from 1s to 1h.
    #[schemars(pattern(DURATION))]
    pub idle_timeout: Option<String>,
    /// TLS without verification. A BackendTLSPolicy wins over it.
    pub tls: Option<Tls>,
    /// How the endpoint of a request is chosen.
    pub load_balancing: Option<LoadBalancing>,
    /// Limits for each endpoint on each shard.
    pub limits: Option<Limits>,
    /// Time in which a new endpoint reaches its full share of the requests; from 1s to 1h.
    #[schemars(pattern(DURATION))]
    pub slow_start: Option<String>,
    /// When an endpoint that does not answer gets no requests.
    pub ejection: Option<Ejection>,
    /// An active health check. Each shard that serves the Service runs it.
    pub health_check: Option<HealthCheck>,
    /// Whether the other backendRefs of a rule get the requests of this Service while it has no healthy endpoint.
    pub failover: Option<bool>,
    /// With failover. Weighted (default): a backendRef with the weight 0 gets no requests. Any: it gets them if no other one is healthy.
    #[schemars(extend("enum" = ["Weighted", "Any"]))]
    pub failover_to: Option<String>,
    /// V1 or V2: each TCP connection to an endpoint begins with a header of the PROXY protocol. For a TCPRoute or a TLSRoute, it has the address of the client.
    #[schemars(extend("enum" = ["V1", "V2"]))]
    pub proxy_protocol: Option<String>,
}

/// A Service.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct TargetRef {
    /// The empty text, for the core group.
    #[schemars(length(max = 0))]
    pub group: String,
    /// Kind.
    #[schemars(extend("enum" = ["Service"]))]
    pub kind: String,
    /// Name.
    #[schemars(length(min = 1, max = 253))]
    pub name: String,
    /// Name of a port; default: all.
    #[schemars(length(min = 1, max = 253))]
    pub section_name: Option<String>,
}

/// TLS that accepts any certificate. It does not protect against an attacker in the network, and the platform can forbid it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Tls {
    /// None. Use a BackendTLSPolicy to verify the certificate.
    #[schemars(extend("enum" = ["None"]))]
    pub verify: String,
    /// The name in the handshake; default: NAME.NAMESPACE.svc, or the external name of the Service.
    #[schemars(length(max = 253), pattern(HOSTNAME))]
    pub server_name: Option<String>,
}

/// The choice of an endpoint.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = ("(self.type == 'Hash') == has(self.by)", "Hash requires by, and LeastRequest has none"))]
#[x_kube(validation = ("self.type == 'Hash' || !has(self.scope)", "only Hash has a scope"))]
pub struct LoadBalancing {
    /// LeastRequest, or Hash: equal values reach the same endpoint from all shards.
    #[serde(rename = "type")]
    #[schemars(extend("enum" = ["LeastRequest", "Hash"]))]
    pub type_: String,
    /// The value. A request without it is balanced as with LeastRequest.
    pub by: Option<HashKey>,
    /// Endpoints (default), or Backends: the value also selects the backendRef, by weight, in each rule that names this Service.
    #[schemars(extend("enum" = ["Endpoints", "Backends"]))]
    pub scope: Option<String>,
}

/// A part of a request.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = ("(self.type in ['Header', 'Cookie', 'Query']) == has(self.name)", "Header, Cookie and Query require a name, and the other types have none"))]
pub struct HashKey {
    /// ClientIP, Header, Cookie, Query or Path.
    #[serde(rename = "type")]
    #[schemars(extend("enum" = ["ClientIP", "Header", "Cookie", "Query", "Path"]))]
    pub type_: String,
    /// Name of the header, the cookie or the parameter.
    #[schemars(pattern(HEADER_NAME))]
    pub name: Option<String>,
}

/// Limits for each endpoint on each shard.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = ("has(self.requests) || !(has(self.queue) || has(self.queueTimeout))", "a queue requires requests"))]
pub struct Limits {
    /// Open connections.
    #[schemars(range(min = 1, max = 65536))]
    pub connections: Option<i32>,
    /// Requests in progress.
    #[schemars(range(min = 1, max = 65536))]
    pub requests: Option<i32>,
    /// Requests that can wait while all endpoints are full; more get 503. Default: 100.
    #[schemars(range(min = 0, max = 10000))]
    pub queue: Option<i32>,
    /// How long they wait; default: 10s, at most 1m.
    #[schemars(pattern(DURATION))]
    pub queue_timeout: Option<String>,
}

/// Ejection of endpoints that do not answer.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Ejection {
    /// Requests in a row without an answer; default: 5.
    #[schemars(range(min = 1, max = 1000))]
    pub failures: Option<i32>,
    /// The time of the first ejection, which each further one doubles; default: 5s.
    #[schemars(pattern(DURATION))]
    pub time: Option<String>,
    /// The longest time; default: 60s, at most 1h.
    #[schemars(pattern(DURATION))]
    pub max_time: Option<String>,
    /// The largest part of the endpoints that is ejected; default: 50.
    #[schemars(range(min = 0, max = 100))]
    pub max_percent: Option<i32>,
}

/// An active health check.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = ("self.type == 'HTTP' || !(has(self.path) || has(self.host))", "only HTTP has path and host"))]
#[x_kube(validation = ("self.type == 'GRPC' || !has(self.service)", "only GRPC has service"))]
pub struct HealthCheck {
    /// TCP: a connection. HTTP: a GET that must get a status from 200 to 399. GRPC: grpc.health.v1.Health/Check.
    #[serde(rename = "type")]
    #[schemars(extend("enum" = ["TCP", "HTTP", "GRPC"]))]
    pub type_: String,
    /// Path and query; default: /.
    #[schemars(length(max = 1024), pattern("^/[!$-;=?-Z_a-z~]*$"))]
    pub path: Option<String>,
    /// The header Host; default: the name of the Service.
    #[schemars(length(max = 253), pattern(HOSTNAME))]
    pub host: Option<String>,
    /// The gRPC service; default: the whole server.
    #[schemars(length(max = 100), pattern("^[A-Za-z0-9_.]*$"))]
    pub service: Option<String>,
    /// Time between two checks of an endpoint; default: 5s, from 1s to 1h.
    #[schemars(pattern(DURATION))]
    pub interval: Option<String>,
    /// Time for one check; default: 1s, from 100ms to 1m.
    #[schemars(pattern(DURATION))]
    pub timeout: Option<String>,
    /// Failed checks in a row that eject the endpoint; default: 3. One good check ends the ejection.
    #[schemars(range(min = 1, max = 100))]
    pub failures: Option<i32>,
}
