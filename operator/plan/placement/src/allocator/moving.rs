//! Selects the shards of Gateways, and changes them in the steps of a move.

use std::collections::BTreeSet;

use api::{GatewayKey, PortKey, ShardId};
use api_compact::SortedMap;
use api_snapshot::facts::{Binding, Placement};
use api_snapshot::tenancy::Tier;

use super::Allocator;
use super::allocation::Allocation;
use super::fronts::shards_of_member;
use crate::rendezvous::by_weight;

/// The first step of a move.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MovePlan {
    /// The new placement.
    pub placement: Placement,
    /// Bindings with a new target port, because another Gateway uses the old one on a joining shard. Connections to the old
    /// target port are refused until the EndpointSlices contain the new one.
    pub bindings: SortedMap<PortKey, Binding>,
}

impl Allocator {
    /// Whether Gateways may have become misplaced since the last call.
    pub fn take_needs_moves(&mut self) -> bool {
        let own = std::mem::take(&mut self.needs_moves);
        self.pools_mut()
            .fold(own, |any, pool| pool.take_needs_moves() | any)
    }

    /// Gateways that are moving or must move. Cost: O(Gateways, pool).
    pub fn misplaced(&self) -> BTreeSet<GatewayKey> {
        let misplaced = self.allocations.iter().filter(|(_, allocation)| {
            let is_moving = !allocation.joining.is_empty() || !allocation.leaving.is_empty();
            is_moving || (!allocation.is_released && self.must_move(allocation))
        });
        misplaced.map(|(gateway, _)| gateway.clone()).collect()
    }

    /// Starts the move of a Gateway to its selected shards: those that do not serve it yet join. Replaces the destination of
    /// an unfinished move. `None` if the Gateway is not allocated.
    pub fn start_move(&mut self, gateway: &GatewayKey) -> Option<MovePlan> {
        let allocation = self.unreleased(gateway)?;
        let destination = self.select_shards(allocation);
        let former_destination = self.select_former_shards(allocation, &destination);
        let in_use = self.ports_in_use(gateway);
        let mut allocation = self.allocations.remove(gateway)?;
        self.occupancy.release(&allocation);
        let before = allocation.all_shards();
        // A shard of a former address joins again, because the Service may have to change first.
        allocation
            .former
            .retain(|shard| !destination.contains(shard));
        let needed = [&destination[..], &former_destination].concat();
        let mut joining = needed.clone();
        joining.retain(|shard| !allocation.is_on(*shard));
        joining.sort_unstable();
        // A shard that was joining may have been leaving before that, and may still receive traffic. So it must leave.
        allocation.leaving.append(&mut allocation.joining);
        allocation.leaving.retain(|shard| !needed.contains(shard));
        allocation.leaving.sort_unstable();
        allocation.joining = joining;
        allocation.destination = destination;
        allocation.former_destination = former_destination;
        self.occupancy
            .replace_shards(&before, &allocation.all_shards());
        let bindings = self.resolve_port_conflicts(gateway, &mut allocation);
        let placement = allocation.placement();
        self.allocations.insert(gateway.clone(), allocation);
        self.retire_unused(gateway, &in_use);
        Some(MovePlan {
            placement,
            bindings,
        })
    }

    /// Replaces the old shards of a Gateway by the joining ones; the old ones are then leaving. `None` if the Gateway is not
    /// allocated or [`Allocator::start_move`] was not called.
    pub fn switch_shards(&mut self, gateway: &GatewayKey) -> Option<Placement> {
        self.unreleased(gateway)
            .filter(|allocation| !allocation.destination.is_empty())?;
        self.change_shards(gateway, |allocation| {
            let destination = std::mem::take(&mut allocation.destination);
            let former = std::mem::take(&mut allocation.former_destination);
            let mut leaving = std::mem::replace(&mut allocation.shards, destination);
            let replaced = std::mem::replace(&mut allocation.former, former);
            // A Service gets the leaving shards as endpoints, and these can be in a public pool.
            if allocation.front().is_some() {
                leaving.extend(replaced);
            }
            leaving.retain(|shard| !allocation.is_on(*shard));
            allocation.joining.clear();
            allocation.leaving.extend(leaving);
            allocation.shards.sort_unstable();
            allocation.leaving.sort_unstable();
        });
        self.placement(gateway)
    }

    /// Removes the leaving shards of a Gateway from its placement. `None` if the Gateway is not allocated.
    pub fn finish_move(&mut self, gateway: &GatewayKey) -> Option<Placement> {
        self.unreleased(gateway)?;
        self.change_shards(gateway, |allocation| allocation.leaving.clear());
        self.placement(gateway)
    }

    /// Selects the shards that must serve a Gateway: those of its tenant. Another common shard replaces one on which a target port of the
    /// Gateway is in use. If no shard remains, [`Allocator::start_move`] changes the target ports.
    pub(super) fn select_shards(&self, allocation: &Allocation) -> Vec<ShardId> {
        let Some(pool) = self.pool(allocation.pool) else {
            return allocation.shards.clone();
        };
        if pool.is_on_all_shards(allocation.sharing.as_ref()) {
            let front = allocation.front().and_then(|front| self.unreleased(front));
            return front.map_or_else(
                || pool.common().collect(),
                |front| shards_of_member(front, allocation),
            );
        }
        let tenant = allocation.tenant.as_ref();
        let Some((tenant, assigned)) =
            tenant.and_then(|tenant| pool.tenants().get_key_value(tenant))
        else {
            return allocation.shards.clone();
        };
        let current = allocation.all_shards();
        let bindings = || {
            let bindings = allocation.bindings.values();
            bindings.chain(allocation.unneeded.values())
        };
        let can_serve = |shard: &ShardId| {
            let is_free = |binding: &Binding| {
                let shard = std::slice::from_ref(shard);
                self.occupancy
                    .is_target_port_free(binding.target_port, shard)
            };
            current.contains(shard) || bindings().all(is_free)
        };
        if assigned.tier == Tier::Dedicated || assigned.shards.iter().all(can_serve) {
            return assigned.shards.clone();
        }
        let others = by_weight(
            tenant,
            pool.common()
                .filter(|shard| !assigned.shards.contains(shard)),
        );
        let candidates = assigned.shards.iter().copied().chain(others);
        let mut selected: Vec<ShardId> = candidates
            .filter(can_serve)
            .take(assigned.shards.len())
            .collect();
        if selected.is_empty() {
            return assigned.shards.clone();
        }
        selected.sort_unstable();
        selected
    }

    /// Changes the shards of a Gateway, and reserves its target ports on the new ones instead of the old ones.
    fn change_shards(&mut self, gateway: &GatewayKey, change: impl FnOnce(&mut Allocation)) {
        let in_use = self.ports_in_use(gateway);
        if let Some(allocation) = self.allocations.get_mut(gateway) {
            self.occupancy.release(allocation);
            let before = allocation.all_shards();
            change(allocation);
            self.occupancy
                .replace_shards(&before, &allocation.all_shards());
            self.occupancy.reserve(gateway, allocation);
        }
        self.retire_unused(gateway, &in_use);
    }

    /// Reserves the bindings of a Gateway. A binding whose target port another Gateway uses on one of the shards gets a new
    /// target port. Returns the changed bindings.
    fn resolve_port_conflicts(
        &mut self,
        gateway: &GatewayKey,
        allocation: &mut Allocation,
    ) -> SortedMap<PortKey, Binding> {
        let shards = allocation.all_shards();
        let all = allocation
            .bindings
            .iter_mut()
            .chain(allocation.unneeded.iter_mut());
        let (free, conflicting): (Vec<_>, Vec<_>) = all.partition(|(_, binding)| {
            self.occupancy
                .is_target_port_free(binding.target_port, &shards)
                && !self
                    .retired_ports
                    .blocks(gateway, binding.target_port, &shards)
        });
        for (port, binding) in &free {
            self.occupancy
                .reserve_binding(gateway, &shards, **port, binding);
        }
        let mut changed = SortedMap::new();
        for (port, binding) in conflicting {
            let target_port =
                self.find_target_port(gateway, *port, &shards, &allocation.avoided, None);
            // If none is free, both Gateways keep the port, and the shard serves the one that binds it first.
            if let Some(target_port) = target_port {
                binding.target_port = target_port;
                changed.insert(*port, binding.clone());
            }
            self.occupancy
                .reserve_binding(gateway, &shards, *port, binding);
        }
        changed
    }
}
