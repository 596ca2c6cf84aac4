//! What the clients of a route or a listener have got, and why.

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{ObjectRef, ProblemCause};

/// The responses of the last minute, and the last requests with errors. A new leader begins with none.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct Responses {
    /// All requests or connections. At a limit, `counts` has fewer.
    pub requests: u64,
    /// `None` without requests.
    pub latency: Option<Latency>,
    /// The most frequent first; at most 50.
    pub counts: Vec<ResponseCount>,
    /// The backends that had requests or have an ejected endpoint.
    pub backends: Vec<BackendResponses>,
    /// From the last hour, the newest first; at most 20.
    pub failed_requests: Vec<FailedRequest>,
}

/// Percentiles of the time until the response headers, in milliseconds. Each is off by at most a quarter.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, TS)]
#[allow(missing_docs)] // the usual names of percentiles
pub struct Latency {
    pub p50: f64,
    pub p90: f64,
    pub p99: f64,
}

/// What a client has got.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct Response {
    /// 499 if the client left before the response; 0 for a connection.
    pub status: u16,
    /// Set for a gRPC call that has not succeeded.
    pub grpc_status: Option<u8>,
    /// The response flag or the connection flag, if the shard has answered or ended it.
    pub flag: Option<String>,
    /// `NAMESPACE/NAME:PORT`; `None` if the request was not meant for a backend yet.
    pub backend: Option<String>,
    /// Whether it counts against the objective for availability.
    pub is_failure: bool,
    /// Why; `None` for a success.
    pub cause: Option<String>,
    /// What to do; `None` if nothing is known to help.
    pub fix: Option<String>,
}

/// The number of equal responses.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS)]
pub struct ResponseCount {
    /// One of them.
    pub response: Response,
    /// Their number.
    pub count: u64,
}

/// The requests of a route that were meant for one backend.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct BackendResponses {
    /// A Service or an XBackend.
    pub object: ObjectRef,
    /// Its port.
    pub port: u16,
    /// Their number.
    pub requests: u64,
    /// Those that count against the objective for availability.
    pub failed: u64,
    /// `None` without requests.
    pub latency: Option<Latency>,
    /// Empty outside the reader's namespaces.
    pub ejected: Vec<EjectedEndpoint>,
}

/// An endpoint that shards pass over while the backend has a healthy one.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS)]
pub struct EjectedEndpoint {
    /// `HOST:PORT`.
    pub address: String,
    /// The shards that have ejected it.
    pub shards: Vec<u32>,
}

/// A request or a connection with an error. It has no query, no header and no body.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct FailedRequest {
    /// Its end, in milliseconds since the Unix epoch.
    pub at_ms: u64,
    /// `NAMESPACE/NAME`.
    pub gateway: String,
    /// `_OTHER` for an unusual one; empty for a connection.
    pub method: String,
    /// A segment of the path that can be a credential is `*`. A connection has `tls`, `tcp` or `udp`, its server name and its port.
    pub url: String,
    /// The client IP, as policies see it.
    pub client: String,
    /// The time until the response headers.
    pub latency_ms: u32,
    /// What the client got.
    pub response: Response,
    /// The policy that has refused it. Outside the reader's namespaces, its namespace and name are empty.
    pub policy: Option<ObjectRef>,
    /// The error that has ended a connection.
    #[serde(default)]
    pub error: Option<String>,
}

/// The clients of a listener that have reached no route, and its TLS handshakes.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS)]
pub struct ListenerResponses {
    /// As in [`Listener`](crate::Listener); `None` for the clients whose host has no listener, or is not known.
    pub listener: Option<String>,
    /// What they have got.
    pub responses: Responses,
}

/// A reason why requests do not get what the manifests intend.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct Finding {
    /// What happens, and why.
    pub cause: String,
    /// What to do.
    pub fix: String,
    /// The object that the fix concerns, unless it is the route.
    pub object: Option<ObjectRef>,
    /// One of the requests.
    pub request: Option<FailedRequest>,
    /// Whether it can be harmless, as slow responses or requests for an unknown host can.
    #[serde(default)]
    pub is_warning: bool,
    /// The cause that it can share with other objects.
    #[serde(default)]
    pub group: ProblemCause,
}

impl std::fmt::Display for Finding {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}. Fix: {}", self.cause, self.fix)
    }
}
