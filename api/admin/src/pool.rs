//! The shards and the operator's replicas, for administrators.

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::ObjectRef;
use crate::installation::PoolSize;

/// The pool of shards.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct Pool {
    /// The ShardPool, whose `spec.drainedShards` drains a shard. A folder may have none.
    pub object: Option<ObjectRef>,
    /// `None` until the leader has sized the pool.
    pub size: Option<PoolSize>,
    /// The newest committed revision.
    pub revision: u64,
    /// All pools, the main one first. `object` and `size` are those of the main one.
    #[serde(default)]
    pub pools: Vec<crate::installation::PoolPlacement>,
    /// Each shard of each pool.
    pub shards: Vec<ShardRow>,
    /// The console adds them, because it asks each one.
    pub replicas: Vec<Replica>,
}

/// The last report of a shard.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct ShardRow {
    /// Its number.
    pub shard: u32,
    /// The name of its pool.
    #[serde(default)]
    pub pool: String,
    /// Whether it reports.
    pub state: ShardState,
    /// Whether `spec.drainedShards` lists it. The drain is complete when it has no Gateway.
    pub drained: bool,
    /// Gateways on it, including those that join or leave.
    pub gateways: usize,
    /// It has processed all messages up to this revision.
    pub revision: Option<u64>,
    /// Its version; empty before the first report.
    pub version: String,
    /// Its topology zone.
    pub zone: Option<String>,
    /// CPU, in percent of its capacity.
    pub cpu_percent: f64,
    /// Resident memory.
    pub memory_bytes: u64,
    /// Memory, in percent of its limit; 0 without a limit.
    pub memory_percent: u32,
    /// Open connections of clients.
    pub connections: u64,
    /// Requests in the last second.
    pub requests_per_sec: u64,
}

/// Whether a shard reports.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub enum ShardState {
    /// It has reported in the last 3 seconds.
    Connected,
    /// It has a connection, but does not report.
    Silent,
    /// It has no connection. If it runs, it serves old routes.
    Disconnected,
}

/// A replica of the operator.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct Replica {
    /// Its pod or its address.
    pub name: String,
    /// `leader`, `follower`, `candidate`, `learner`, `non-member` or `stalled`; `None` if it does not answer.
    pub role: Option<String>,
    /// Its version.
    pub version: Option<String>,
    /// The revision that it has applied.
    pub revision: Option<u64>,
}
