//! What the clients of routes and listeners have got, from a shard to the leader. It is only displayed, and never committed.

mod latencies;
mod slots;

use std::net::IpAddr;

use api::{BackendKey, GatewayKey, ListenerKey, ObjectKey, RouteKey};
use minicbor::{Decode, Encode};

pub use self::latencies::Latencies;
pub use self::slots::{SlotLimits, Slots};

/// The responses of one route of a [`RequestBatch`](crate::slo::RequestBatch).
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct RouteResponses {
    /// Its position in `routes` of the batch.
    #[n(0)]
    pub route: u16,
    /// At a limit, their sum is less than the requests of the route.
    #[n(1)]
    pub counts: Vec<ResponseCount>,
    /// The endpoints that the shard passes over, each as `HOST:PORT`.
    #[n(2)]
    pub ejected: Vec<(BackendKey, String)>,
}

/// Clients with one outcome that no HTTP rule has counted: requests that have ended before a rule was
/// chosen, TLS handshakes, failed connections, and the connections of TCP, TLS and UDP routes.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ListenerCount {
    /// The Gateway, or its part.
    #[n(0)]
    pub gateway: GatewayKey,
    /// `None` if no listener has the host, or if the host is not known.
    #[n(1)]
    pub listener: Option<ListenerKey>,
    /// Set for a connection that has reached a TCPRoute, TLSRoute or UDPRoute.
    #[n(2)]
    pub route: Option<RouteKey>,
    /// What the clients got.
    #[n(3)]
    pub count: ResponseCount,
}

/// The responses with one outcome.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ResponseCount {
    /// What the clients got.
    #[n(0)]
    pub outcome: Outcome,
    /// The latency histogram. Its total is the number of responses.
    #[n(1)]
    pub latencies: Latencies,
    /// Only for an [error](Outcome::is_error).
    #[n(2)]
    pub samples: Vec<Sample>,
}

/// The end of a request or a connection.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct Outcome {
    /// 499 if the client left before the response; [`Outcome::CONNECTION`] for a connection.
    #[n(0)]
    pub status: u16,
    /// Set for a gRPC call that has not succeeded.
    #[n(1)]
    pub grpc_status: Option<u8>,
    /// The response flag, if the shard has answered or ended the request. It is text, because a newer shard can have further flags.
    #[n(2)]
    pub flag: Option<String>,
    /// Whether it counts against the objective for availability.
    #[n(3)]
    pub is_failure: bool,
    /// `None` if the request was not meant for a backend yet.
    #[n(4)]
    pub backend: Option<BackendKey>,
    /// Only a [`ListenerCount`] has it.
    #[n(5)]
    pub unknown_host: Option<UnknownHost>,
}

/// Why no route has the host of a request, or the server name of a handshake.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
#[cbor(index_only)]
pub enum UnknownHost {
    /// The client has named no host, or an IP address, as scanners and probes do.
    #[n(0)]
    Unnamed,
    /// The listener has no rule for this name, whatever the path.
    #[n(1)]
    Unrouted,
}

impl Outcome {
    /// The status of a connection. Its flag is a connection flag.
    pub const CONNECTION: u16 = 0;

    /// Whether it is the outcome of a connection, and not of a request.
    pub fn is_connection(&self) -> bool {
        self.status == Self::CONNECTION
    }

    /// Whether the client did not get what it asked for.
    pub fn is_error(&self) -> bool {
        let is_refused = self.status >= 400 || self.is_connection() && self.flag.is_some();
        is_refused || self.is_failure || self.grpc_status.is_some()
    }
}

/// One request with an error. It has no query, no header and no body.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Sample {
    /// Its end, in milliseconds since the Unix epoch.
    #[n(0)]
    pub at_ms: u64,
    /// `_OTHER` for an unusual one; empty for a connection.
    #[n(1)]
    pub method: String,
    /// Scheme, host, port and path. The path lacks the parts that can be credentials.
    #[n(2)]
    pub url: String,
    /// The client IP, as policies see it.
    #[n(3)]
    pub client: IpAddr,
    /// The time until the response headers.
    #[n(4)]
    pub latency_ms: u32,
    /// The policy that has refused it.
    #[n(5)]
    pub policy: Option<ObjectKey>,
    /// The error that has ended a connection. It can quote the client's certificate.
    #[n(6)]
    pub error: Option<String>,
    /// The TLS alert with which the client has ended a handshake.
    #[n(7)]
    pub alert: Option<u8>,
}

impl Sample {
    /// Whether the client has refused the certificate of the listener. Source: RFC 8446 section 6.2.
    pub fn has_refused_certificate(&self) -> bool {
        const BAD_CERTIFICATE: u8 = 42;
        const CERTIFICATE_UNKNOWN: u8 = 46;
        const UNKNOWN_CA: u8 = 48;
        matches!(
            self.alert,
            Some(BAD_CERTIFICATE | CERTIFICATE_UNKNOWN | UNKNOWN_CA)
        )
    }
}
