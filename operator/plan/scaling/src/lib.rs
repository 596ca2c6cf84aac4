//! Decides what follows from the load that shards report. [pure]
//!
//! ```text
//!                 .--> PoolScaler --> for each pool: its size, its usable shards, the shards of busy tenants, repairs
//!   ShardReports -+--> budget_shares --> the part of a tenant's budget on each shard
//!                 '--> Sleepers --> workloads to scale from and to zero
//! ```
//!
//! **Invariants**
//! - A missing report never causes a scale-in, of the pool or of a workload.
//! - After a scale-out, and after a change of leader, the pool does not shrink for a whole window.
//! - Times are arguments from a monotonic clock. After a gap between two calls, all waits begin again.
//!
//! It deliberately does not know: Kubernetes, Raft, how Gateways move.

mod autoscaler;
mod demand;
mod presence;
mod relief;
mod scaler;
mod shares;
mod sleepers;
mod widening;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use api::ShardId;
use api_snapshot::usage::ShardUsage;

pub use demand::Demand;
pub use scaler::{PoolScaler, Repairs};
pub use shares::budget_shares;
pub use sleepers::Sleepers;

/// The current report of each connected shard.
pub type ShardReports = BTreeMap<ShardId, Arc<ShardUsage>>;

/// A longer time between two calls is a gap: the process was suspended, or its clock has jumped.
const GAP: Duration = Duration::from_secs(10);

/// Records a call. Returns whether the time since the last one is a gap.
fn has_gap(last_call: &mut Duration, now: Duration) -> bool {
    now.abs_diff(std::mem::replace(last_call, now)) > GAP
}
