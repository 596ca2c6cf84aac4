//! The shards to which sharded fronts must not pass connections on. [pure]
//!
//! Members have no EndpointSlices, so this list takes their place. A shard enters it when it stops
//! as planned, or when it can be withdrawn and has lost contact or a directory. It returns when it
//! reports again and has its directories. A shard that lacks only the revision of one member stays
//! in service, as it stays an endpoint of the front, and that member reports it as missing.

use std::collections::BTreeSet;

use api::ShardId;

use super::Rollout;
use crate::event::RolloutReport;

#[derive(Debug, Default)]
pub(super) struct OutOfService {
    /// Bounded by the numbers that shards have had.
    shards: BTreeSet<ShardId>,
    is_reported: bool,
    /// The shards whose last load report has said that they stop.
    stopping: BTreeSet<ShardId>,
}

impl Rollout {
    /// These shards were out of service at the start. They stay so until they prove the opposite.
    pub fn restored_out_of_service(&mut self, shards: &[ShardId]) {
        self.out_of_service.shards.extend(shards);
    }

    /// Takes from a load report whether the shard stops as planned.
    pub fn set_stopping(&mut self, shard: ShardId, is_stopping: bool) {
        if is_stopping {
            self.out_of_service.stopping.insert(shard);
        } else {
            self.out_of_service.stopping.remove(&shard);
        }
    }

    /// Reports the shards that are out of service, if a front is sharded and they have changed.
    pub(super) fn report_out_of_service(&mut self) -> Option<RolloutReport> {
        self.directories.fronts().next()?;
        let is_healthy = |shard: &ShardId| {
            let is_behind = |front| {
                let progress = self.gateways.get(front);
                progress.is_some_and(|progress| progress.shards.contains_key(shard))
                    && self.directories.is_behind(front, *shard)
            };
            self.endpoints.is_heard(*shard) && !self.directories.fronts().any(is_behind)
        };
        let state = &self.out_of_service;
        let candidates = state.shards.union(&self.endpoints.withdrawable);
        let faulty = candidates.filter(|shard| !is_healthy(shard));
        let shards: BTreeSet<ShardId> = faulty.chain(&state.stopping).copied().collect();
        let state = &mut self.out_of_service;
        if state.is_reported && state.shards == shards {
            return None;
        }
        (state.shards, state.is_reported) = (shards.clone(), true);
        Some(RolloutReport::OutOfService(shards))
    }
}
