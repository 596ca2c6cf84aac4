//! The pools of the allocator, and the pool for which each Gateway counts.

use std::collections::BTreeMap;

use api::{GatewayKey, PoolNumber, ShardId, TenantId};
use api_snapshot::tenancy::Sharing;

use super::allocation::Allocation;
use super::{Allocator, Request};
use crate::assignments::{Assignments, BlastRadius, sum_blast_radii};

/// What a pool has until its settings are known.
const SHARDS_OF_NEW_POOL: u32 = 2;

impl Allocator {
    /// The shards of the tenants in the main pool.
    pub fn main_pool(&self) -> &Assignments {
        &self.main_pool
    }

    /// The shards of the tenants in a pool.
    pub fn pool(&self, number: PoolNumber) -> Option<&Assignments> {
        if number == PoolNumber::MAIN {
            Some(&self.main_pool)
        } else {
            self.additional_pools.get(&number)
        }
    }

    /// As [`Allocator::pool`], but it adds a missing pool. Existing Gateways follow a change with
    /// [`Moves`](crate::Moves).
    pub fn pool_or_insert(&mut self, number: PoolNumber) -> &mut Assignments {
        if number == PoolNumber::MAIN {
            return &mut self.main_pool;
        }
        self.additional_pools.entry(number).or_insert_with(|| {
            let usable = number.shards(SHARDS_OF_NEW_POOL).collect();
            Assignments::new(usable, SHARDS_OF_NEW_POOL as usize)
        })
    }

    /// All pools, the main one first.
    pub fn pools(&self) -> impl Iterator<Item = (PoolNumber, &Assignments)> + Clone {
        let additional = self
            .additional_pools
            .iter()
            .map(|(number, pool)| (*number, pool));
        [(PoolNumber::MAIN, &self.main_pool)]
            .into_iter()
            .chain(additional)
    }

    /// As [`Allocator::pools`].
    pub fn pools_mut(&mut self) -> impl Iterator<Item = &mut Assignments> {
        let additional = self.additional_pools.values_mut();
        [&mut self.main_pool].into_iter().chain(additional)
    }

    /// Removes an additional pool without tenants.
    pub fn remove_pool(&mut self, number: PoolNumber) {
        if self
            .pool(number)
            .is_some_and(|pool| pool.tenants().is_empty())
        {
            self.additional_pools.remove(&number);
        }
    }

    /// Sets the size of a pool and the number of shards for each Gateway. This applies to new
    /// Gateways; existing ones stay on their shards until they are moved.
    pub fn resize(&mut self, number: PoolNumber, size: u32, shards_per_gateway: usize) {
        let usable = number.shards(size.max(1)).collect();
        self.pool_or_insert(number)
            .set_pool(usable, shards_per_gateway);
    }

    /// The pool that a Gateway is in, or is moving to.
    pub fn pool_of(&self, gateway: &GatewayKey) -> Option<PoolNumber> {
        self.unreleased(gateway).map(|allocation| allocation.pool)
    }

    /// The pool that still gets the clients of a Gateway which counts for another one.
    pub fn serving_pool(&self, gateway: &GatewayKey) -> Option<PoolNumber> {
        let allocation = self.unreleased(gateway)?;
        let mut pools = allocation.shards.iter().map(|shard| shard.pool());
        pools.find(|pool| *pool != allocation.pool)
    }

    /// Whether a tenant has shards in any pool.
    pub fn has_tenant(&self, tenant: &TenantId) -> bool {
        self.pools()
            .any(|(_, pool)| pool.tenants().contains_key(tenant))
    }

    /// The shards that serve any Gateway of a tenant, in ascending order.
    pub fn serving(&self, tenant: &TenantId) -> Vec<ShardId> {
        let pools = self
            .pools()
            .filter_map(|(_, pool)| Some(pool.serving(pool.tenants().get(tenant)?)));
        pools.flatten().collect()
    }

    /// The blast radius of each tenant, summed over its pools.
    pub fn blast_radii(&self) -> BTreeMap<&TenantId, BlastRadius> {
        sum_blast_radii(self.pools().map(|(_, pool)| pool))
    }

    /// The blast radius of one tenant, summed over its pools.
    pub fn blast_radius(&self, tenant: &TenantId) -> BlastRadius {
        let mut sum = BlastRadius::default();
        for (_, pool) in self.pools() {
            sum += pool.blast_radius(tenant);
        }
        sum
    }

    /// The highest shard of each pool that has a Gateway. A pool must not become smaller than that.
    /// Cost: O(shards).
    pub fn highest_shards(&self) -> BTreeMap<PoolNumber, ShardId> {
        let mut highest = BTreeMap::new();
        for shard in self.occupancy.shards_in_use() {
            highest.insert(shard.pool(), shard);
        }
        highest
    }

    /// Counts a Gateway for its tenant in its pool. The caller has taken `allocation` out of the allocator.
    pub(super) fn set_tenant(
        &mut self,
        gateway: &GatewayKey,
        allocation: &mut Allocation,
        request: &Request,
    ) {
        let front = request.sharing.as_ref().and_then(Sharing::front);
        let pool = front.and_then(|front| self.pool_of(front));
        let pool = pool.or(request.pool).unwrap_or(allocation.pool);
        let is_changed = allocation.tenant.as_ref() != Some(&request.tenant)
            || allocation.sharing != request.sharing
            || allocation.pool != pool;
        if is_changed {
            self.roles.remove(gateway, allocation.sharing.as_ref());
            self.roles.insert(gateway, request.sharing.as_ref());
            self.move_count_to(allocation, pool, &request.tenant, request.sharing.clone());
        }
        self.pool_or_insert(pool)
            .set_tier(&request.tenant, request.tier);
        if is_changed && request.sharing == Some(Sharing::Front) {
            self.count_members_for(gateway, pool);
        }
    }

    fn move_count_to(
        &mut self,
        allocation: &mut Allocation,
        pool: PoolNumber,
        tenant: &TenantId,
        sharing: Option<Sharing>,
    ) {
        self.pool_or_insert(pool)
            .add_gateway(tenant, sharing.as_ref());
        if let Some(before) = allocation.tenant.replace(tenant.clone()) {
            let former_pool = self.pool_or_insert(allocation.pool);
            former_pool.remove_gateway(&before, allocation.sharing.as_ref());
            if allocation.pool != pool {
                former_pool.release_if_unused(&before);
            }
        }
        (allocation.pool, allocation.sharing) = (pool, sharing);
        self.needs_moves |= !allocation.shards.is_empty();
    }

    /// Makes the members of a front count for its pool. Cost: O(members).
    fn count_members_for(&mut self, front: &GatewayKey, pool: PoolNumber) {
        let members = self.roles.members_of(front);
        let elsewhere = members.filter(|member| self.pool_of(member) != Some(pool));
        for key in elsewhere.cloned().collect::<Vec<_>>() {
            let Some(mut member) = self.allocations.remove(&key) else {
                continue;
            };
            if let Some(tenant) = member.tenant.clone() {
                let before = self
                    .pool(member.pool)
                    .and_then(|pool| pool.tenants().get(&tenant));
                let tier = before.map(|assignment| assignment.requested_tier);
                let sharing = member.sharing.clone();
                self.move_count_to(&mut member, pool, &tenant, sharing);
                self.pool_or_insert(pool)
                    .set_tier(&tenant, tier.unwrap_or_default());
            }
            self.allocations.insert(key, member);
        }
    }
}
