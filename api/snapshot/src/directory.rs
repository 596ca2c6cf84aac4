//! The facts of a sharded front: its secret, and its directory of names.
//!
//! Each shard of the front gets all of them. The directory has no routes and no keys. It is not
//! stored in the log: each replica derives it from the active entries and the placements.

use api::{ShardId, TenantId};
use minicbor::{Decode, Encode};
use serde::Serialize;

use crate::policy_facts::GatewaySecret;

/// Says that the members of a front can be on fewer shards than the front. It needs
/// [`Level::SHARDED_FRONTS`](crate::Level::SHARDED_FRONTS).
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode, Serialize)]
pub struct ShardedFront {
    /// Authenticates what the shards of the front pass on to each other.
    #[n(0)]
    pub secret: GatewaySecret,
    /// Shards that the directory omits, because they stop or have lost contact; in ascending order.
    #[cbor(n(1), skip_if = "Vec::is_empty")]
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub out_of_service: Vec<ShardId>,
}

/// Where a member of a sharded front is served.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode, Serialize)]
pub struct MemberLocation {
    /// The tenant of the member, for which its connections count in a shard that passes them on.
    #[n(0)]
    pub tenant: TenantId,
    /// The shards that receive its new connections, in ascending order. Those that are out of
    /// service are omitted, unless they are more than half.
    #[n(1)]
    pub shards: Vec<ShardId>,
}

/// A hostname that a member has on one port of its front.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Encode, Decode, Serialize)]
pub struct SharedName {
    /// The hostname of the listener, which can be a wildcard. Empty if the listener has none.
    #[n(0)]
    pub hostname: String,
    /// The port of the listener.
    #[n(1)]
    pub port: u16,
    /// Whether clients begin with a TLS handshake.
    #[n(2)]
    pub is_tls: bool,
}
