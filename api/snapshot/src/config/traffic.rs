//! The fields of TrafficPolicies.

use minicbor::{Decode, Encode};
use serde::Serialize;

use super::{AddressRange, BackendTarget, Timeouts};
use crate::policy_facts::PolicyDataKey;

/// `timeouts`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct PolicyTimeouts {
    /// As in a rule.
    #[n(0)]
    pub total: Timeouts,
    /// Time without a byte from the endpoint, milliseconds; 0 for no limit.
    #[n(1)]
    pub idle_ms: Option<u64>,
}

/// One of `rateLimits`. It applies to all shards of a Gateway together.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct RateLimit {
    /// Unique in its policy. A limit keeps its buckets while it keeps its name.
    #[n(0)]
    pub name: String,
    /// Requests in each interval; at least 1.
    #[n(1)]
    pub count: u32,
    /// The interval.
    #[n(2)]
    pub interval_ms: u64,
    /// Requests that can arrive at once; at least 1.
    #[n(3)]
    pub burst: u32,
    /// Requests with equal values share a bucket.
    #[n(4)]
    pub by: Vec<LimitKey>,
    /// Clients without a limit.
    #[n(5)]
    pub except: Vec<AddressRange>,
    /// Whether requests above the limit are only counted.
    #[n(6)]
    pub only_observes: bool,
}

/// A part of the key of a bucket.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub enum LimitKey {
    /// An IPv4 address, or a /64 of IPv6.
    #[n(0)]
    ClientIp,
    /// The header with this lower-case name.
    #[n(1)]
    Header(#[n(0)] String),
    /// A claim of the token or the session.
    #[n(2)]
    Claim(#[n(0)] String),
    /// The authenticated user.
    #[n(3)]
    User,
    /// The route.
    #[n(4)]
    Route,
}

/// `concurrency`. Each shard counts for itself.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct Concurrency {
    /// Requests in progress for each client; at least 1.
    #[n(0)]
    pub per_client: u32,
    /// Clients without a limit.
    #[n(1)]
    pub except: Vec<AddressRange>,
}

/// `compression`.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct Compression {
    /// The preferred one first.
    #[n(0)]
    pub codings: Vec<Coding>,
    /// Responses that are known to be smaller stay as they are.
    #[n(1)]
    pub bytes_min: u64,
    /// Lower-case media types. One `*` stands for any text.
    #[n(2)]
    pub content_types: Vec<String>,
}

/// A content coding.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
#[cbor(index_only)]
pub enum Coding {
    /// RFC 8878.
    #[n(0)]
    Zstd,
    /// RFC 1952.
    #[n(1)]
    Gzip,
    /// RFC 7932. Needs format level 4.
    #[n(2)]
    Brotli,
}

impl Coding {
    /// Its name in HTTP.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Zstd => "zstd",
            Self::Gzip => "gzip",
            Self::Brotli => "br",
        }
    }
}

/// One of `errorPages`.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct ErrorPage {
    /// From 400 to 599.
    #[n(0)]
    pub statuses: Vec<u16>,
    /// Whether it also replaces responses of backends.
    #[n(1)]
    pub includes_backends: bool,
    /// A valid header value.
    #[n(2)]
    pub content_type: String,
    /// The page.
    #[n(3)]
    pub body: PageBody,
    /// Replaces the status. Needs format level 4.
    #[n(4)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub new_status: Option<u16>,
}

/// The body of an error page.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub enum PageBody {
    /// This text.
    #[n(0)]
    Inline(#[n(0)] String),
    /// A key of a ConfigMap.
    #[n(1)]
    Data(#[n(0)] PolicyDataKey),
    /// The response of a backend.
    #[n(2)]
    Backend(#[n(0)] BackendTarget),
}
