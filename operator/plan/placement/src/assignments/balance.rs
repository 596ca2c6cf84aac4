//! Moves tenants from full shards to empty ones.

use std::cmp::Reverse;

use api::{ShardId, TenantId};
use api_snapshot::tenancy::Tier;

use super::Assignments;
use crate::rendezvous::{by_weight, weight};

/// A tenant replaces one of its shards.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TenantMove {
    /// The tenant.
    pub tenant: TenantId,
    /// The shard that it leaves.
    pub from: ShardId,
    /// The shard that it joins.
    pub to: ShardId,
}

impl Assignments {
    /// Brings all common shards close to the mean load. Cost: O(tenants × shards).
    pub fn rebalance(&mut self) -> Vec<TenantMove> {
        self.fill(&Vec::from_iter(self.common()))
    }

    /// Moves tenants to these shards until they have the mean load.
    ///
    /// Busy tenants come first, because few moves of them bring relief. Then the hash decides, so that the combinations of shards stay diverse.
    pub(super) fn fill(&mut self, targets: &[ShardId]) -> Vec<TenantMove> {
        if targets.is_empty() {
            return Vec::new();
        }
        let mean = self.mean_load();
        let movable = self
            .tenants
            .iter()
            .filter(|(_, of)| of.tier == Tier::Shuffle);
        let movable: Vec<(TenantId, u32)> =
            movable.map(|(id, of)| (id.clone(), of.traffic)).collect();
        let mut candidates = Vec::new();
        for (tenant, traffic) in &movable {
            let preferred = by_weight(tenant, self.common()).into_iter().enumerate();
            for (rank, to) in
                preferred.filter(|(_, to)| targets.contains(to) && (self.load(*to) as f64) < mean)
            {
                candidates.push((
                    (
                        Reverse(traffic.checked_ilog2()),
                        rank,
                        Reverse(weight(tenant, to)),
                    ),
                    tenant,
                    to,
                ));
            }
        }
        candidates.sort_unstable();
        let mut moves = Vec::new();
        for (_, tenant, to) in candidates {
            let Some(from) = self.source(tenant, to, mean) else {
                continue;
            };
            let tenant = tenant.clone();
            let step = TenantMove { tenant, from, to };
            self.replace_shard(&step);
            moves.push(step);
        }
        moves
    }

    /// Gives a tenant a common shard instead of one of its own.
    pub fn replace_shard(&mut self, TenantMove { tenant, from, to }: &TenantMove) {
        let Some(assignment) = self.tenants.get(tenant) else {
            return;
        };
        let shards = assignment.shards.iter();
        let shards = shards.map(|shard| if shard == from { *to } else { *shard });
        let (tier, shards) = (assignment.tier, shards.collect());
        self.set_shards(tenant, tier, shards);
        if tier == Tier::Dedicated {
            let common_before = self.common().collect();
            self.dedicated.remove(from);
            self.dedicated.insert(*to);
            self.assign_all(&common_before);
        }
    }

    /// The fullest shard that a tenant can replace by `to`, if both shards come closer to the mean and it loses no zone and no node.
    fn source(&self, tenant: &TenantId, to: ShardId, mean: f64) -> Option<ShardId> {
        let assignment = self.tenants.get(tenant)?;
        let (shards, load) = (
            &assignment.shards,
            assignment.load(self.table_bytes_per_load),
        );
        let half = load as f64 / 2.0;
        if shards.contains(&to) || self.load(to) as f64 + half >= mean {
            return None;
        }
        let from = shards
            .iter()
            .copied()
            .filter(|from| self.keeps_spread(shards, *from, to))
            .max_by_key(|shard| self.load(*shard))?;
        (self.load(from) as f64 - half >= mean).then_some(from)
    }
}
