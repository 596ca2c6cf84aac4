//! Reserves shards for tenants of the tier Dedicated.

use std::collections::BTreeSet;

use api::{ShardId, TenantId};
use api_snapshot::tenancy::Tier;

use super::{Assignment, Assignments};

impl Assignments {
    /// Number of shards that the tenants of the tier Dedicated need.
    pub fn dedicated_needed(&self) -> usize {
        let tenants = self.tenants.values();
        let dedicated = tenants.filter(|assignment| assignment.requested_tier == Tier::Dedicated);
        dedicated
            .map(|assignment| self.dedicated_wanted(assignment))
            .sum()
    }

    /// A tenant that has no dedicated shards yet begins with the usual number.
    fn dedicated_wanted(&self, assignment: &Assignment) -> usize {
        if assignment.tier == Tier::Dedicated {
            self.shards_per_gateway.max(assignment.widened_to)
        } else {
            self.shards_per_gateway
        }
    }

    /// The shards that belong to one tenant.
    pub fn dedicated(&self) -> &BTreeSet<ShardId> {
        &self.dedicated
    }

    /// Sets the number of common shards that their load needs. A busy tenant gets only the others.
    pub fn set_common_kept_from_widening(&mut self, shards: usize) {
        let is_lower = shards < std::mem::replace(&mut self.common_kept_from_widening, shards);
        let has_spare = self.common().count() > self.common_min().max(shards);
        if is_lower && has_spare && self.dedicated.len() < self.dedicated_needed() {
            self.assign_all(&self.common().collect());
        }
    }

    /// Ends the reservations of the dedicated tenants without a Gateway.
    pub fn release_unused(&mut self) {
        let unused = self
            .tenants
            .iter()
            .filter(|(_, assignment)| assignment.gateways == 0);
        let unused: Vec<TenantId> = unused.map(|(tenant, _)| tenant.clone()).collect();
        for tenant in &unused {
            self.release_if_unused(tenant);
        }
    }

    /// Ends the reservation of a dedicated tenant if it has no Gateway.
    pub(crate) fn release_if_unused(&mut self, tenant: &TenantId) {
        if self
            .tenants
            .get(tenant)
            .is_some_and(|assignment| assignment.gateways == 0)
        {
            self.set_tier(tenant, Tier::Shuffle);
        }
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
                // A busy tenant takes only the shards that the others can spare, and empty ones first.
                let spare = free
                    .len()
                    .saturating_sub(self.common_min().max(self.common_kept_from_widening));
                let held = current.iter().filter(|shard| free.contains(shard)).count();
                // It keeps its shards while one common shard remains, and always gets the usual number.
                let available = spare.max(held.min(free.len() - 1)).max(count);
                let granted = self.dedicated_wanted(&assignment).min(available);
                let is_growing = held > 0 && granted > held.max(self.shards_per_gateway);
                let shards = self.choose(free, current, granted, |shard| {
                    is_growing && self.load(shard) > 0
                });
                self.dedicated.extend(&shards);
                self.set_shards(&tenant, Tier::Dedicated, shards);
            } else {
                self.set_shards(&tenant, Tier::Shuffle, assignment.shards);
            }
        }
    }
}
