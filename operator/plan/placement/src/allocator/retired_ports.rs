//! Target ports that their Gateway no longer uses on a shard, and that other Gateways cannot get there yet.
//!
//! A shard without a stream still answers on such a port with the old Gateway's routes, and old EndpointSlices still send the old
//! Gateway's clients to it. Either would mix up two tenants.

use std::collections::{BTreeMap, BTreeSet};

use api::target_port::TargetPort;
use api::{GatewayKey, ShardId, TenantId};
use api_snapshot::facts::PortOwner;
use api_snapshot::{Fact, FactKey};

use super::{AddressMode, Allocator};

/// A tenant with this many retired ports on a shard gets no new ports there. Otherwise, its changes could exhaust the range.
pub(super) const RETIRED_MAX: usize = 1024;
/// A Gateway with this many retired ports reuses them. The ListenerSets of guests then cannot exhaust the limit of its tenant.
const REUSE_FROM: usize = 64;

type PortOnShard = (u16, ShardId);

#[derive(Debug, Default)]
pub(super) struct RetiredPorts {
    owners: BTreeMap<PortOnShard, PortOwner>,
    counts: BTreeMap<(TenantId, ShardId), usize>,
    by_gateway: BTreeSet<(GatewayKey, ShardId, u16)>,
    /// Ports whose fact must be committed.
    changed: BTreeSet<PortOnShard>,
}

impl RetiredPorts {
    /// Whether the port is retired on any shard.
    pub(super) fn contains(&self, port: u16) -> bool {
        self.owners
            .range((port, ShardId(0))..=(port, ShardId(u32::MAX)))
            .next()
            .is_some()
    }

    /// Whether another Gateway has retired the port on one of these shards.
    pub(super) fn blocks(&self, gateway: &GatewayKey, port: u16, shards: &[ShardId]) -> bool {
        shards
            .iter()
            .filter_map(|shard| self.owners.get(&(port, *shard)))
            .any(|owner| owner.gateway != *gateway)
    }

    /// The own retired ports that a Gateway should use for new listeners.
    pub(super) fn reusable(&self, gateway: &GatewayKey, shard: ShardId) -> Vec<u16> {
        let own = self
            .by_gateway
            .range((gateway.clone(), shard, 0)..=(gateway.clone(), shard, u16::MAX));
        let ports: Vec<u16> = own.map(|(.., port)| *port).collect();
        if ports.len() >= REUSE_FROM {
            ports
        } else {
            Vec::new()
        }
    }

    /// One of these shards on which the tenant is at its limit.
    pub(super) fn shard_at_limit(&self, tenant: &TenantId, shards: &[ShardId]) -> Option<ShardId> {
        shards
            .iter()
            .copied()
            .find(|shard| self.counts.get(&(tenant.clone(), *shard)) >= Some(&RETIRED_MAX))
    }

    pub(super) fn insert(&mut self, key: PortOnShard, owner: PortOwner) {
        self.remove(key);
        *self
            .counts
            .entry((owner.tenant.clone(), key.1))
            .or_default() += 1;
        self.by_gateway
            .insert((owner.gateway.clone(), key.1, key.0));
        self.owners.insert(key, owner);
        self.changed.insert(key);
    }

    fn remove(&mut self, key: PortOnShard) {
        let Some(owner) = self.owners.remove(&key) else {
            return;
        };
        self.changed.insert(key);
        self.by_gateway.remove(&(owner.gateway, key.1, key.0));
        let counted = (owner.tenant, key.1);
        if let Some(count @ 2..) = self.counts.remove(&counted) {
            self.counts.insert(counted, count - 1);
        }
    }
}

impl Allocator {
    /// All retired target ports.
    pub fn retired_ports(&self) -> impl ExactSizeIterator<Item = TargetPort> {
        self.retired_ports
            .owners
            .iter()
            .map(|(&(port, shard), owner)| TargetPort {
                port,
                shard,
                gateway: owner.gateway.clone(),
            })
    }

    /// Lets other Gateways have a retired target port.
    pub fn release_port(&mut self, target: &TargetPort) {
        self.retired_ports.remove((target.port, target.shard));
        self.has_freed = true;
    }

    /// The facts of retired ports that have changed since the last call; `None` for a removal.
    pub fn take_retired_facts(&mut self) -> Vec<(FactKey, Option<Fact>)> {
        let changed = std::mem::take(&mut self.retired_ports.changed).into_iter();
        changed
            .map(|(port, shard)| {
                (
                    FactKey::RetiredPort(port, shard),
                    self.retired_ports
                        .owners
                        .get(&(port, shard))
                        .cloned()
                        .map(Fact::RetiredPort),
                )
            })
            .collect()
    }

    /// The target ports of a Gateway. None without Services: clients then use the Gateway's own address.
    pub(super) fn ports_in_use(&self, gateway: &GatewayKey) -> BTreeSet<PortOnShard> {
        let Some(allocation) = self
            .allocations
            .get(gateway)
            .filter(|_| self.address_mode == AddressMode::Services)
        else {
            return BTreeSet::new();
        };
        let shards = allocation.all_shards();
        let bindings = allocation
            .bindings
            .values()
            .chain(allocation.unneeded.values());
        bindings
            .flat_map(|binding| shards.iter().map(|shard| (binding.target_port, *shard)))
            .collect()
    }

    /// Retires the ports that a Gateway used `before` a change, and no longer uses.
    pub(super) fn retire_unused(&mut self, gateway: &GatewayKey, before: &BTreeSet<PortOnShard>) {
        let Some(tenant) = self
            .allocations
            .get(gateway)
            .and_then(|of| of.tenant.as_ref().or(of.former_tenant.as_ref()))
        else {
            return;
        };
        let after = self.ports_in_use(gateway);
        for key in before.difference(&after) {
            self.retired_ports.insert(
                *key,
                PortOwner {
                    gateway: gateway.clone(),
                    tenant: tenant.clone(),
                },
            );
        }
        after
            .difference(before)
            .for_each(|key| self.retired_ports.remove(*key));
    }
}
