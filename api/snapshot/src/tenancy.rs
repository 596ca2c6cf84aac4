//! Facts about tenants and the pool.

use api::{GatewayKey, PoolNumber, ShardId, TenantId};
use minicbor::{Decode, Encode};
use serde::Serialize;

/// Weight of a tenant without a setting.
pub const DEFAULT_WEIGHT: u32 = 100;

/// The shards and limits of a tenant with at least one Gateway.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode, Serialize)]
pub struct TenantFact {
    /// Share of a busy worker, relative to other tenants.
    #[n(0)]
    pub weight: u32,
    /// Limits on all shards together.
    #[n(1)]
    pub budget: Budget,
    /// Each shard that serves the tenant, with its share of the budget in thousandths.
    #[n(2)]
    pub shares: Vec<(ShardId, u16)>,
    /// The tier in effect; with several pools, in the one with the lowest number.
    #[n(3)]
    pub tier: Tier,
    /// The shards of its Gateways with an address of their own, after all moves, in all pools.
    #[n(4)]
    pub shards: Vec<ShardId>,
    /// `objectives.latencyMilliseconds`
    #[n(5)]
    pub latency_ms: Option<u32>,
}

impl TenantFact {
    /// The share of a shard in the budget, 0 to 1. A shard that the tenant is leaving has an average share.
    pub fn share_of(&self, shard: ShardId) -> f64 {
        match self.shares.iter().find(|(other, _)| *other == shard) {
            Some((_, share)) => f64::from(*share) / 1000.0,
            None => 1.0 / self.shares.len().max(1) as f64,
        }
    }
}

/// The tenant for which the traffic of a namespace counts on the Gateway of another tenant.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode, Serialize)]
pub struct GuestFact {
    /// The tenant of the namespace.
    #[n(0)]
    pub tenant: TenantId,
    /// Its limits. They have no placement, and without a budget no shares, so that a move of the Gateway changes few facts.
    #[n(1)]
    pub limits: TenantFact,
}

/// Keeps a hostname from other tenants, because its DNS record can still point at the shared address. Shards do not get it.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode, Serialize)]
pub struct Reservation {
    /// The tenant that has used the name.
    #[n(0)]
    pub tenant: TenantId,
    /// When the name becomes free; `None` while a listener has it.
    #[n(1)]
    pub until: Option<api::Timestamp>,
}

/// `spec.budget` of a Tenant, with defaults. No value is 0.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Encode, Decode, Serialize)]
pub struct Budget {
    /// `requestsPerSecond`
    #[n(0)]
    pub requests_per_second: Option<u64>,
    /// `requestsInFlight`
    #[n(1)]
    pub requests_in_flight: Option<u64>,
    /// `connectionsPerSecond`
    #[n(2)]
    pub connections_per_second: Option<u64>,
    /// `connections`
    #[n(3)]
    pub connections: Option<u64>,
    /// `connectionsPerClient`
    #[n(4)]
    pub connections_per_client: Option<u64>,
    /// `bytesPerSecond`
    #[n(5)]
    pub bytes_per_second: Option<u64>,
    /// `minBodyBytesPerSecond`
    #[n(6)]
    pub min_body_bytes_per_second: Option<u64>,
    /// `stallSeconds`
    #[n(7)]
    pub stall_seconds: Option<u64>,
}

impl Budget {
    /// The limits of which traffic uses a part, each with the name of its field.
    pub fn limits_by_field(&self) -> [(&'static str, Option<u64>); 6] {
        [
            ("requestsPerSecond", self.requests_per_second),
            ("requestsInFlight", self.requests_in_flight),
            ("connectionsPerSecond", self.connections_per_second),
            ("connections", self.connections),
            ("connectionsPerClient", self.connections_per_client),
            ("bytesPerSecond", self.bytes_per_second),
        ]
    }
}

/// The shards that serve a tenant.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Encode, Decode, Serialize)]
#[cbor(index_only)]
pub enum Tier {
    /// A few of the common shards. A shard is common if it is not dedicated.
    #[default]
    #[n(0)]
    Shuffle,
    /// All common shards.
    #[n(1)]
    Shared,
    /// A few shards without other tenants.
    #[n(2)]
    Dedicated,
}

/// The role of a Gateway at a shared address.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode, Serialize)]
pub enum Sharing {
    /// It has the address and the sockets, and passes clients to its members by server name or Host. It is on all common shards.
    #[n(0)]
    Front,
    /// It has no address and no sockets, and is on the shards of this front.
    #[n(1)]
    Member(#[n(0)] GatewayKey),
}

impl Sharing {
    /// The front of a member.
    pub fn front(&self) -> Option<&GatewayKey> {
        match self {
            Self::Front => None,
            Self::Member(front) => Some(front),
        }
    }
}

/// The state of the pool, from which a new leader continues. Shards do not get it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode, Serialize)]
pub struct PoolFact {
    /// Number of shards that must run.
    #[n(0)]
    pub size: u32,
    /// Shards that can have Gateways: they have started, and are not drained or lost.
    #[n(1)]
    pub usable: Vec<ShardId>,
    /// The last value of `spec.rebalance` that took effect.
    #[n(2)]
    pub rebalance: Option<i64>,
    /// `spec.shardsPerGateway` that took effect.
    #[n(3)]
    pub shards_per_gateway: u32,
}

/// A pool other than the main one. The fact outlives its ShardPool: the certificates of its shards
/// can still be valid, so no other pool may get its number. It needs level 5.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode, Serialize)]
pub struct AdditionalPool {
    /// Its number.
    #[n(0)]
    pub number: PoolNumber,
    /// Its state; without a usable shard if the pool is gone.
    #[n(1)]
    pub state: PoolFact,
    /// Its dedicated shards. A [`TenantFact`] has only one tier, which can be that of another pool.
    #[n(2)]
    pub dedicated: Vec<ShardId>,
}
