//! Reserves shards for tenants of the tier Dedicated.

use api::TenantId;
use api_snapshot::tenancy::Tier;

use super::Assignments;

impl Assignments {
    /// Number of shards that the tenants of the tier Dedicated need.
    pub fn dedicated_needed(&self) -> usize {
        let tenants = self.tenants.values();
        tenants
            .filter(|of| of.requested_tier == Tier::Dedicated)
            .count()
            * self.shards_per_gateway
    }

    /// Number of common shards that must remain when a tenant gets dedicated ones.
    pub fn common_min(&self) -> usize {
        self.common_min.max(self.shards_per_gateway)
    }

    /// Sets [`Assignments::common_min`] according to the load.
    pub fn set_common_min(&mut self, shards: usize) {
        let is_lower = shards < std::mem::replace(&mut self.common_min, shards);
        if is_lower && self.dedicated.len() < self.dedicated_needed() {
            self.assign_all(&self.common().collect());
        }
    }

    /// Decides which shards are dedicated. Tenants that leave the tier release theirs first, and those that stay keep theirs. New ones get
    /// the lowest free shards, which scale-in removes last, if enough common shards remain.
    pub(super) fn dedicate(&mut self) {
        let concerned = self
            .tenants
            .iter()
            .filter(|(_, of)| [of.tier, of.requested_tier].contains(&Tier::Dedicated));
        let mut concerned: Vec<(TenantId, _)> =
            concerned.map(|(id, of)| (id.clone(), of.clone())).collect();
        concerned.sort_by_key(|(_, of)| {
            (
                of.requested_tier == Tier::Dedicated,
                of.tier != Tier::Dedicated,
            )
        });
        let count = self.shards_per_gateway;
        for (tenant, assignment) in concerned {
            let current = match assignment.tier {
                Tier::Dedicated => assignment.shards.as_slice(),
                _ => &[],
            };
            self.dedicated.retain(|shard| !current.contains(shard));
            let free: Vec<_> = self.common().collect();
            // The loss of one shard must not end the isolation.
            let remaining_min = if current.is_empty() {
                self.common_min()
            } else {
                1
            };
            if assignment.requested_tier == Tier::Dedicated && free.len() >= count + remaining_min {
                let shards = self.choose(free, current, count, |_| false);
                self.dedicated.extend(&shards);
                self.set_shards(&tenant, Tier::Dedicated, shards);
            } else {
                self.set_shards(&tenant, Tier::Shuffle, assignment.shards);
            }
        }
    }
}
