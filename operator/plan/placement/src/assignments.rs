//! Assigns shards to tenants: shuffle sharding with bounded load.
//!
//! An assignment stays until it becomes invalid, the pool grows, an administrator rebalances the pool, or a repair moves it to another
//! zone or away from a saturated shard. Each pool has its own [`Assignments`].
//!
//! Source: Mirrokni, Thorup, Zadimoghaddam, "Consistent hashing with bounded loads" (2018).

mod balance;
mod blast_radius;
mod dedicated;
mod load;
mod members;
mod spread;

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU64;

use api::{ShardId, TenantId};
use api_snapshot::tenancy::{Sharing, Tier};

pub use self::balance::TenantMove;
use self::blast_radius::Combinations;
pub use self::blast_radius::{BlastRadius, sum_blast_radii};
pub use self::load::{Limit, Resource, Shortage};
use crate::rendezvous::by_weight;

/// A shard with more than this multiple of the mean load gets a tenant only if no other shard can.
const LOAD_BOUND: f64 = 1.25;

/// The shards of one tenant.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Assignment {
    /// In ascending order.
    pub shards: Vec<ShardId>,
    /// The requested tier.
    pub requested_tier: Tier,
    /// The tier in effect: `Shuffle` instead of `Dedicated` while the pool is too small.
    pub tier: Tier,
    /// Number of its Gateways.
    pub gateways: u32,
    /// Number of those that are members of a shared address.
    pub members: u32,
    /// Number of its Gateways that are on all common shards whatever its tier is: fronts, and
    /// members unless the pool is [sharded](Assignments::is_sharded).
    pub gateways_on_all_shards: u32,
    /// Its traffic on all shards, in thousandths of a core. Connections count as the CPU that is the
    /// same part of a shard's capacity; the larger of the two applies.
    pub traffic: u32,
    /// The memory that its tables need on each of its shards, bytes.
    pub table_bytes: u64,
    /// The number of shards that it needs because of its load; 0 if the number of the pool suffices.
    pub widened_to: usize,
    /// Set while it saturates its shards and cannot get more.
    pub shortage: Option<Shortage>,
}

impl Assignment {
    /// Whether it has a Gateway that is on `shards`.
    pub fn uses_own_shards(&self) -> bool {
        self.gateways > self.gateways_on_all_shards
    }

    /// The load on each of its shards. An idle Gateway counts like a thousandth of a core, and so do
    /// `table_bytes_per_load` of its tables.
    fn load(&self, table_bytes_per_load: Option<NonZeroU64>) -> u64 {
        let tables = table_bytes_per_load.map_or(0, |unit| self.table_bytes / unit);
        u64::from(self.gateways)
            + tables
            + u64::from(self.traffic) / self.shards.len().max(1) as u64
    }
}

/// The shards of all tenants that have a Gateway or dedicated shards.
#[derive(Debug, Clone, Default)]
pub struct Assignments {
    /// Shards that can have Gateways.
    usable: BTreeSet<ShardId>,
    shards_per_gateway: usize,
    /// See [`Assignments::is_sharded`].
    is_sharded: bool,
    zones: BTreeMap<ShardId, String>,
    nodes: BTreeMap<ShardId, String>,
    /// Whether a tenant may have two shards in one zone or on one node without need.
    may_be_crowded: bool,
    /// See [`Assignments::set_capacity`]; 0 until it is known.
    cpu_millis: u32,
    /// See [`Assignments::set_capacity`].
    table_bytes_per_load: Option<NonZeroU64>,
    tenants: BTreeMap<TenantId, Assignment>,
    /// Shards that belong to one tenant. The other usable shards are *common*.
    dedicated: BTreeSet<ShardId>,
    /// See [`Assignments::set_common_min`].
    common_min: usize,
    /// See [`Assignments::set_common_kept_from_widening`].
    common_kept_from_widening: usize,
    loads: BTreeMap<ShardId, u64>,
    combinations: Combinations,
    gateways: usize,
    /// Tenants whose fact may have changed.
    changed: BTreeSet<TenantId>,
    /// Whether existing Gateways may have to move.
    needs_moves: bool,
    /// For a tenant with traffic on a shard: another tenant on whose Gateway it has routes there. The load counts for that one too.
    pub gateway_tenant_of_guest: BTreeMap<(ShardId, TenantId), TenantId>,
}

impl Assignments {
    /// A pool without tenants.
    pub fn new(usable: BTreeSet<ShardId>, shards_per_gateway: usize) -> Self {
        Self {
            usable,
            shards_per_gateway: shards_per_gateway.max(1),
            ..Self::default()
        }
    }

    /// All tenants.
    pub fn tenants(&self) -> &BTreeMap<TenantId, Assignment> {
        &self.tenants
    }

    /// Shards that can have Gateways.
    pub fn usable(&self) -> &BTreeSet<ShardId> {
        &self.usable
    }

    /// The usable shards that are not dedicated.
    pub fn common(&self) -> impl Iterator<Item = ShardId> + Clone {
        self.usable.difference(&self.dedicated).copied()
    }

    /// Number of shards of a tenant with normal load.
    pub fn shards_per_gateway(&self) -> usize {
        self.shards_per_gateway
    }

    /// The shards that serve any Gateway of a tenant, in ascending order.
    pub fn serving(&self, assignment: &Assignment) -> Vec<ShardId> {
        let own = assignment
            .shards
            .iter()
            .copied()
            .filter(|_| assignment.uses_own_shards());
        let common = self
            .common()
            .filter(|_| assignment.gateways_on_all_shards > 0);
        Vec::from_iter(own.chain(common).collect::<BTreeSet<_>>())
    }

    /// Sets the usable shards, at least one. New ones get their part of the tenants.
    /// Cost of a change: O(tenants × shards).
    pub fn set_pool(&mut self, usable: BTreeSet<ShardId>, shards_per_gateway: usize) {
        let shards_per_gateway = shards_per_gateway.max(1);
        if (&usable, shards_per_gateway) == (&self.usable, self.shards_per_gateway) {
            return;
        }
        let common_before = self.common().collect();
        (self.usable, self.shards_per_gateway) = (usable, shards_per_gateway);
        self.assign_all(&common_before);
    }

    /// Number of its Gateways.
    pub fn gateways(&self) -> usize {
        self.gateways
    }

    /// Sets [`Assignment::widened_to`]. The tenant keeps its shards as far as possible.
    pub fn widen(&mut self, tenant: &TenantId, shards: usize) {
        self.change(tenant, |assignment| assignment.widened_to = shards);
        let assignment = self.tenants.get(tenant);
        if assignment.is_some_and(|assignment| assignment.tier == Tier::Dedicated) {
            self.assign_all(&self.common().collect());
        } else {
            self.assign(tenant);
            self.may_be_crowded = true;
        }
    }

    /// Sets the requested tier of a tenant that has a Gateway.
    pub fn set_tier(&mut self, tenant: &TenantId, tier: Tier) {
        let Some(assignment) = self.tenants.get_mut(tenant) else {
            return;
        };
        let before = std::mem::replace(&mut assignment.requested_tier, tier);
        if before != tier && [before, tier].contains(&Tier::Dedicated) {
            self.assign_all(&self.common().collect());
        } else if before != tier || assignment.shards.is_empty() {
            self.assign(tenant);
        }
    }

    /// Takes the tenants whose fact may have changed, including those that are gone.
    pub fn take_changed(&mut self) -> BTreeSet<TenantId> {
        std::mem::take(&mut self.changed)
    }

    pub(crate) fn take_needs_moves(&mut self) -> bool {
        std::mem::take(&mut self.needs_moves)
    }

    /// Counts a Gateway. A new tenant has no shards until [`Assignments::set_tier`] or [`Assignments::restore`].
    pub(crate) fn add_gateway(&mut self, tenant: &TenantId, sharing: Option<&Sharing>) {
        self.tenants.entry(tenant.clone()).or_default();
        let is_on_all_shards = self.is_on_all_shards(sharing);
        self.change(tenant, |assignment| {
            assignment.gateways += 1;
            assignment.members += u32::from(sharing.and_then(Sharing::front).is_some());
            assignment.gateways_on_all_shards += u32::from(is_on_all_shards);
        });
        self.changed.insert(tenant.clone());
    }

    /// Undoes [`Assignments::add_gateway`].
    pub(crate) fn remove_gateway(&mut self, tenant: &TenantId, sharing: Option<&Sharing>) {
        let is_on_all_shards = self.is_on_all_shards(sharing);
        self.change(tenant, |assignment| {
            assignment.gateways -= 1;
            assignment.members -= u32::from(sharing.and_then(Sharing::front).is_some());
            assignment.gateways_on_all_shards -= u32::from(is_on_all_shards);
        });
        self.changed.insert(tenant.clone());
        // Dedicated shards stay reserved. Otherwise, a tenant could move all others by deleting and creating its Gateway.
        if self
            .tenants
            .get(tenant)
            .is_some_and(|of| of.tier != Tier::Dedicated)
        {
            self.remove_if_unused(tenant);
        }
    }

    fn remove_if_unused(&mut self, tenant: &TenantId) -> bool {
        let is_unused = self.tenants.get(tenant).is_some_and(|of| of.gateways == 0);
        if is_unused {
            self.change(tenant, |assignment| assignment.shards.clear());
            self.tenants.remove(tenant);
            self.changed.insert(tenant.clone());
        }
        is_unused
    }

    /// Sets the committed shards of a tenant, unless it has some already.
    pub(crate) fn restore(&mut self, tenant: &TenantId, tier: Tier, shards: &[ShardId]) {
        if !self
            .tenants
            .entry(tenant.clone())
            .or_default()
            .shards
            .is_empty()
        {
            return;
        }
        let is_widened = tier != Tier::Shared && shards.len() > self.shards_per_gateway;
        self.change(tenant, |assignment| {
            (assignment.requested_tier, assignment.tier) = (tier, tier);
            assignment.shards = shards.to_vec();
            assignment.widened_to = if is_widened { shards.len() } else { 0 };
        });
        if tier == Tier::Dedicated {
            self.dedicated.extend(shards);
        }
    }

    /// Corrects all assignments. Shards that have become common get their part of the tenants.
    pub(crate) fn assign_all(&mut self, common_before: &BTreeSet<ShardId>) {
        self.dedicate();
        let tenants: Vec<TenantId> = self.tenants.keys().cloned().collect();
        for tenant in &tenants {
            self.assign(tenant);
        }
        let new: Vec<ShardId> = self
            .common()
            .filter(|shard| !common_before.contains(shard))
            .collect();
        self.fill(&new);
        self.changed.extend(tenants);
        (self.needs_moves, self.may_be_crowded) = (true, true);
    }

    /// Gives a tenant without dedicated shards the right number of common ones.
    fn assign(&mut self, tenant: &TenantId) {
        let assignment = self
            .tenants
            .get(tenant)
            .filter(|of| of.tier != Tier::Dedicated);
        let Some(assignment) = assignment.cloned() else {
            return;
        };
        if self.remove_if_unused(tenant) {
            return;
        }
        let (tier, count) = match assignment.requested_tier {
            Tier::Shared => (Tier::Shared, usize::MAX),
            _ => (
                Tier::Shuffle,
                self.shards_per_gateway.max(assignment.widened_to),
            ),
        };
        let bound = LOAD_BOUND * self.mean_load() + 1.0;
        let shards = self.choose(
            by_weight(tenant, self.common()),
            &assignment.shards,
            count,
            |shard| self.load(shard) as f64 > bound,
        );
        self.set_shards(tenant, tier, shards);
    }

    /// Chooses `count` of the candidates. It prefers current shards, then unused zones and nodes, then shards that are not full, then the given order.
    fn choose(
        &self,
        mut candidates: Vec<ShardId>,
        current: &[ShardId],
        count: usize,
        is_full: impl Fn(ShardId) -> bool,
    ) -> Vec<ShardId> {
        if count >= candidates.len() {
            return candidates;
        }
        let mut chosen = Vec::new();
        for _ in 0..count {
            let rank = |at: &usize| {
                let shard = candidates[*at];
                (
                    !current.contains(&shard),
                    self.crowding(shard, &chosen),
                    is_full(shard),
                )
            };
            let best = (0..candidates.len()).min_by_key(rank);
            chosen.extend(best.map(|at| candidates.remove(at)));
        }
        chosen
    }

    fn load(&self, shard: ShardId) -> u64 {
        self.loads.get(&shard).copied().unwrap_or(0)
    }

    fn mean_load(&self) -> f64 {
        let total: u64 = self.common().map(|shard| self.load(shard)).sum();
        total as f64 / self.common().count().max(1) as f64
    }

    fn set_shards(&mut self, tenant: &TenantId, tier: Tier, mut shards: Vec<ShardId>) {
        shards.sort_unstable();
        let before = self.tenants.get(tenant).map_or(&[][..], |of| &of.shards);
        self.needs_moves |= !before.is_empty() && before != shards;
        self.change(tenant, |assignment| {
            (assignment.tier, assignment.shards) = (tier, shards);
        });
        self.changed.insert(tenant.clone());
    }

    /// Changes an assignment, and with it the loads of its shards and the sums of the pool.
    fn change(&mut self, tenant: &TenantId, change: impl FnOnce(&mut Assignment)) {
        let Some(assignment) = self.tenants.get_mut(tenant) else {
            return;
        };
        for shard in &assignment.shards {
            *self.loads.entry(*shard).or_default() -= assignment.load(self.table_bytes_per_load);
        }
        self.gateways -= assignment.gateways as usize;
        self.combinations.remove(assignment);
        change(assignment);
        self.gateways += assignment.gateways as usize;
        self.combinations.insert(assignment);
        for shard in &assignment.shards {
            *self.loads.entry(*shard).or_default() += assignment.load(self.table_bytes_per_load);
        }
    }
}

#[cfg(test)]
mod tests;
