//! Reserved addresses and ports, with their owners.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::net::IpAddr;

use api::{GatewayKey, PortKey, ShardId};
use api_compact::SortedMap;
use api_snapshot::facts::Binding;

use super::allocation::Allocation;
use crate::address::AddressRange;

/// The reservations of all Gateways.
#[derive(Debug, Default)]
pub(super) struct Occupancy {
    public_ports: SortedMap<(IpAddr, PortKey), GatewayKey>,
    /// Number of bindings at each address.
    binding_counts: SortedMap<IpAddr, usize>,
    /// Owners of the addresses from the range. No other Gateway can use any port of such an address.
    address_owners: SortedMap<IpAddr, GatewayKey>,
    /// Every address of the range below this position is reserved.
    search_from: u32,
    target_ports: BTreeMap<ShardId, BTreeSet<u16>>,
    /// Number of shards on which each target port is reserved.
    target_port_counts: HashMap<u16, u32>,
    /// Number of Gateways on each shard that has one, including those that join and leave.
    gateway_counts: BTreeMap<ShardId, usize>,
}

impl Occupancy {
    /// Counts a Gateway on the shards `after` instead of the shards `before`.
    pub(super) fn replace_shards(&mut self, before: &[ShardId], after: &[ShardId]) {
        for shard in after {
            *self.gateway_counts.entry(*shard).or_default() += 1;
        }
        for shard in before {
            if let Some(count @ 2..) = self.gateway_counts.remove(shard) {
                self.gateway_counts.insert(*shard, count - 1);
            }
        }
    }

    /// The shards that have a Gateway, in ascending order.
    pub(super) fn shards_in_use(&self) -> impl Iterator<Item = ShardId> {
        self.gateway_counts.keys().copied()
    }

    /// Reserves the addresses and ports of all bindings of a Gateway.
    pub(super) fn reserve(&mut self, gateway: &GatewayKey, allocation: &Allocation) {
        let shards = allocation.all_shards();
        for (port, binding) in allocation.bindings.iter().chain(&allocation.unneeded) {
            self.reserve_binding(gateway, &shards, *port, binding);
        }
    }

    /// Undoes [`Occupancy::reserve`].
    pub(super) fn release(&mut self, allocation: &Allocation) {
        let shards = allocation.all_shards();
        for (port, binding) in allocation.bindings.iter().chain(&allocation.unneeded) {
            self.release_binding(&shards, *port, binding);
        }
    }

    /// Reserves the addresses and ports of a binding.
    pub(super) fn reserve_binding(
        &mut self,
        gateway: &GatewayKey,
        shards: &[ShardId],
        port: PortKey,
        binding: &Binding,
    ) {
        let public = PortKey {
            port: binding.public_port,
            ..port
        };
        for address in &binding.addresses {
            self.public_ports
                .insert((*address, public), gateway.clone());
            *self.binding_counts.entry(*address).or_default() += 1;
        }
        for shard in shards {
            let ports = self.target_ports.entry(*shard).or_default();
            if ports.insert(binding.target_port) {
                *self
                    .target_port_counts
                    .entry(binding.target_port)
                    .or_default() += 1;
            }
        }
    }

    /// Undoes [`Occupancy::reserve_binding`].
    pub(super) fn release_binding(&mut self, shards: &[ShardId], port: PortKey, binding: &Binding) {
        let public = PortKey {
            port: binding.public_port,
            ..port
        };
        for address in &binding.addresses {
            self.public_ports.remove(&(*address, public));
            if let Some(count) = self.binding_counts.get_mut(address) {
                *count -= 1;
                if *count == 0 {
                    self.binding_counts.remove(address);
                    // `release_address` releases an address that has an owner.
                    if !self.address_owners.contains_key(address) {
                        self.search_from = 0;
                    }
                }
            }
        }
        for shard in shards {
            if let Some(ports) = self.target_ports.get_mut(shard)
                && ports.remove(&binding.target_port)
                && let Some(count) = self.target_port_counts.get_mut(&binding.target_port)
            {
                *count -= 1;
                if *count == 0 {
                    self.target_port_counts.remove(&binding.target_port);
                }
            }
        }
    }

    /// Reserves all ports of an address for a Gateway.
    pub(super) fn reserve_address(&mut self, address: IpAddr, gateway: &GatewayKey) {
        self.address_owners.insert(address, gateway.clone());
    }

    /// Undoes [`Occupancy::reserve_address`]. `position` is the position of the address in the range, if it is in there.
    pub(super) fn release_address(&mut self, address: IpAddr, position: Option<u32>) {
        self.address_owners.remove(&address);
        if let Some(position) = position {
            self.search_from = self.search_from.min(position);
        }
    }

    /// The Gateway for which all ports of an address are reserved.
    pub(super) fn address_owner(&self, address: IpAddr) -> Option<&GatewayKey> {
        self.address_owners.get(&address)
    }

    /// The Gateway that has a public port at an address.
    pub(super) fn port_owner(&self, address: IpAddr, port: PortKey) -> Option<&GatewayKey> {
        self.public_ports.get(&(address, port))
    }

    /// Whether the target port is free on all these shards.
    pub(super) fn is_target_port_free(&self, port: u16, shards: &[ShardId]) -> bool {
        let is_reserved = |shard| {
            self.target_ports
                .get(shard)
                .is_some_and(|ports: &BTreeSet<u16>| ports.contains(&port))
        };
        !shards.iter().any(is_reserved)
    }

    /// Whether the target port is free on every shard of the pool.
    pub(super) fn is_target_port_free_in_pool(&self, port: u16) -> bool {
        !self.target_port_counts.contains_key(&port)
    }

    /// The first free address of the range.
    pub(super) fn next_free_address(&mut self, range: &AddressRange) -> Option<IpAddr> {
        let is_reserved = |address: &IpAddr| {
            self.address_owners.contains_key(address) || self.binding_counts.contains_key(address)
        };
        let free = (self.search_from..range.size()).find(|n| !is_reserved(&range.nth(*n)));
        self.search_from = free.unwrap_or(range.size());
        free.map(|n| range.nth(n))
    }
}
