//! The fields of a BackendPolicy that are a part of the fact [`Backend`](crate::facts::Backend). All routes to a backend share them.

use minicbor::{Decode, Encode};
use serde::Serialize;

/// How a shard uses the endpoints of a backend. An absent field has the shard's default.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode, Serialize)]
pub struct BackendSettings {
    /// The name of the policy, for `shardway explain`.
    #[n(0)]
    pub policy: String,
    /// `connectTimeout`.
    #[n(1)]
    pub connect_timeout_ms: Option<u32>,
    /// `idleTimeout`, after which an unused connection closes.
    #[n(2)]
    pub idle_timeout_ms: Option<u32>,
    /// `loadBalancing.by`; `None` for the type LeastRequest.
    #[n(3)]
    pub hash_by: Option<HashKey>,
    /// `limits.connections`, for each endpoint and shard.
    #[n(4)]
    pub connections_max: Option<u32>,
    /// `limits.requests` with its queue.
    #[n(5)]
    pub requests: Option<RequestLimit>,
    /// `slowStart`.
    #[n(6)]
    pub slow_start_ms: Option<u32>,
    /// `ejection`.
    #[n(7)]
    pub ejection: Option<Ejection>,
    /// `healthCheck`.
    #[n(8)]
    pub health_check: Option<HealthCheck>,
    /// Whether the policy sets `tls`, for the command line. Shards take TLS from each reference to the backend.
    #[cbor(n(9), default)]
    pub sets_tls: bool,
    /// `loadBalancing.scope: Backends`. Like the next fields, it needs level 4, and is `None` instead of false.
    #[n(10)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hashes_backends: Option<bool>,
    /// `failover`.
    #[n(11)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fails_over: Option<bool>,
    /// `proxyProtocol`.
    #[n(12)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub proxy_protocol: Option<ProxyVersion>,
    /// `failoverTo: Any`. It is set only with `fails_over`.
    #[n(13)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub uses_standby: Option<bool>,
}

/// A version of the PROXY protocol.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode, Serialize)]
pub enum ProxyVersion {
    /// Text.
    #[n(0)]
    V1,
    /// Binary.
    #[n(1)]
    V2,
}

/// The part of a request that selects its endpoint.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode, Serialize)]
pub enum HashKey {
    /// The address of the client.
    #[n(0)]
    ClientIp,
    /// The header with this lower-case name.
    #[n(1)]
    Header(#[n(0)] String),
    /// A cookie.
    #[n(2)]
    Cookie(#[n(0)] String),
    /// A query parameter.
    #[n(3)]
    Query(#[n(0)] String),
    /// The path that the backend gets.
    #[n(4)]
    Path,
}

/// A limit for the requests that one shard has in progress at one endpoint.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode, Serialize)]
pub struct RequestLimit {
    /// At least 1.
    #[n(0)]
    pub requests_max: u32,
    /// Requests that can wait on each shard while all endpoints are full.
    #[n(1)]
    pub queue_max: u32,
    /// How long they wait.
    #[n(2)]
    pub queue_timeout_ms: u32,
}

/// When an endpoint that does not answer is ejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode, Serialize)]
pub struct Ejection {
    /// Requests in a row without an answer.
    #[n(0)]
    pub failures: u32,
    /// The time of the first ejection. Each further one doubles it.
    #[n(1)]
    pub time_ms: u32,
    /// The longest time.
    #[n(2)]
    pub time_ms_max: u32,
    /// The largest part of the endpoints that is ejected for missing answers.
    #[n(3)]
    pub percent_max: u8,
}

impl Ejection {
    /// The values without a policy.
    pub const DEFAULT: Self = Self {
        failures: 5,
        time_ms: 5_000,
        time_ms_max: 60_000,
        percent_max: 50,
    };
}

/// An active health check. Each shard runs its own.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode, Serialize)]
pub struct HealthCheck {
    /// What the shard sends.
    #[n(0)]
    pub probe: Probe,
    /// Time between two checks of an endpoint.
    #[n(1)]
    pub interval_ms: u32,
    /// Time for one check.
    #[n(2)]
    pub timeout_ms: u32,
    /// Failed checks in a row that eject the endpoint. One good check ends the ejection.
    #[n(3)]
    pub failures: u32,
}

/// The request of a health check.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode, Serialize)]
pub enum Probe {
    /// A connection.
    #[n(0)]
    Tcp,
    /// A GET that must get a status from 200 to 399.
    #[n(1)]
    Http {
        /// Path and query.
        #[n(0)]
        target: String,
        /// The header Host; `None` for the name of the Service, or of its external host.
        #[n(1)]
        host: Option<String>,
    },
    /// `grpc.health.v1.Health/Check` for this service.
    #[n(2)]
    Grpc(#[n(0)] String),
}
