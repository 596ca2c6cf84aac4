//! Whether the members of shared addresses are on the shards of their tenants, or on all common ones.

use api::{ShardId, TenantId};
use api_snapshot::tenancy::{Sharing, Tier};

use super::{Assignment, Assignments};

impl Assignments {
    /// Whether the members of the pool's shared addresses are on the shards of their tenants.
    pub fn is_sharded(&self) -> bool {
        self.is_sharded
    }

    /// Sets [`Assignments::is_sharded`]. Existing members follow with [`Moves`](crate::Moves).
    /// Cost of a change: O(tenants).
    pub fn set_sharded(&mut self, is_sharded: bool) {
        if std::mem::replace(&mut self.is_sharded, is_sharded) == is_sharded {
            return;
        }
        let tenants = self.tenants.iter();
        let with_members = tenants.filter(|(_, assignment)| assignment.members > 0);
        let tenants: Vec<TenantId> = with_members.map(|(tenant, _)| tenant.clone()).collect();
        for tenant in &tenants {
            self.change(tenant, |assignment| {
                if is_sharded {
                    assignment.gateways_on_all_shards -= assignment.members;
                } else {
                    assignment.gateways_on_all_shards += assignment.members;
                }
            });
        }
        self.changed.extend(tenants);
        (self.needs_moves, self.may_be_crowded) = (true, true);
    }

    /// Gives each tenant with members enough shards to carry its traffic at the `target` load, at
    /// most `shards_max`. Call it before the members leave the other shards: a tenant that is
    /// widened only after it has saturated its shards loses requests. Cost: O(tenants).
    pub fn widen_members(&mut self, target: f64, shards_max: usize) {
        if self.cpu_millis == 0 {
            return;
        }
        let traffic_per_shard = target * f64::from(self.cpu_millis);
        let busy = self.tenants.iter().filter_map(|(tenant, assignment)| {
            let needed = (f64::from(assignment.traffic) / traffic_per_shard).ceil() as usize;
            let needed = needed.min(shards_max);
            let has_too_few = needed > self.shards_per_gateway.max(assignment.widened_to);
            (assignment.members > 0 && assignment.tier != Tier::Shared && has_too_few)
                .then(|| (tenant.clone(), needed))
        });
        for (tenant, shards) in busy.collect::<Vec<_>>() {
            self.widen(&tenant, shards);
        }
    }

    /// Number of a tenant's members that are on all common shards because the pool is not sharded.
    pub fn unsharded_members(&self, assignment: &Assignment) -> u32 {
        if self.is_sharded {
            0
        } else {
            assignment.members
        }
    }

    /// Whether a shard only passes the connections of a tenant's members on to other shards.
    pub fn only_passes_on(&self, shard: ShardId, tenant: &TenantId) -> bool {
        self.tenants.get(tenant).is_some_and(|assignment| {
            assignment.members > 0
                && assignment.gateways_on_all_shards == 0
                && !assignment.shards.contains(&shard)
        })
    }

    /// Whether a Gateway with this role is on all common shards, whatever the tier of its tenant is.
    pub(crate) fn is_on_all_shards(&self, sharing: Option<&Sharing>) -> bool {
        match sharing {
            None => false,
            Some(Sharing::Front) => true,
            Some(Sharing::Member(_)) => !self.is_sharded,
        }
    }
}
