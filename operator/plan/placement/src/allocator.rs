//! Plans the shards, address and ports of each Gateway, and keeps them reserved.

mod allocation;
mod former_fronts;
mod fronts;
mod moving;
mod occupancy;
mod pools;
mod ports;
mod restore;
mod retired_ports;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use api::{GatewayKey, PoolNumber, PortKey, ShardId, TenantId};
use api_compact::SortedMap;
use api_snapshot::facts::{Binding, Placement};
use api_snapshot::tenancy::{Sharing, Tier};

use crate::address::AddressRange;
use crate::allocator::allocation::Allocation;
use crate::allocator::fronts::Roles;
pub use crate::allocator::moving::MovePlan;
use crate::allocator::occupancy::Occupancy;
use crate::allocator::retired_ports::{RETIRED_MAX, RetiredPorts};
use crate::assignments::Assignments;

/// Maximum number of target ports that a Gateway avoids. Beyond it, the oldest one can be used again.
const AVOIDED_MAX: usize = 64;

/// How listener ports are mapped to public ports.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PortRules {
    /// Shards cannot bind ports below this one (`net.ipv4.ip_unprivileged_port_start`, or 0 with CAP_NET_BIND_SERVICE). The
    /// public port of such a listener is its port + 10,000, or the next free one.
    pub privileged_below: u16,
}

/// How clients reach a Gateway.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AddressMode {
    /// Clients connect to the Gateway's own addresses, which the shards bind.
    Direct {
        /// Addresses for Gateways without `spec.addresses`.
        range: AddressRange,
        /// Ports that shards can bind.
        ports: PortRules,
    },
    /// Each Gateway has a Service that forwards to its target ports. Bindings have no addresses, and the public port is the
    /// listener's port.
    Services,
}

/// The addresses that a Gateway requests. Ignored in [`AddressMode::Services`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AddressRequest {
    /// One address from the range.
    Any,
    /// All of these addresses (`spec.addresses`).
    Static(Vec<IpAddr>),
}

/// The requirements of a Gateway.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Request {
    /// The tenant that owns the Gateway. All Gateways of a tenant in one pool are on the same shards.
    pub tenant: TenantId,
    /// Its pool; `None` if it must stay in the one that it has. A member is in the pool of its front.
    pub pool: Option<PoolNumber>,
    /// The tier of the tenant.
    pub tier: Tier,
    /// Its role at a shared address. A member requests no ports and no address.
    pub sharing: Option<Sharing>,
    /// Requested addresses.
    pub address: AddressRequest,
    /// Ports of the servable listeners.
    pub ports: BTreeSet<PortKey>,
}

/// The shards, address and ports of a Gateway.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Plan {
    /// Shards and the address from the range.
    pub placement: Placement,
    /// Bindings of the ports that could be placed.
    pub bindings: SortedMap<PortKey, Binding>,
    /// Ports that could not be placed, with the reason.
    pub not_placed: BTreeMap<PortKey, PlanError>,
}

/// Why a port could not be placed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PlanError {
    /// No address of the range is free.
    #[error("no address is free in {range}; widen --address-range")]
    RangeExhausted {
        /// The range.
        range: String,
    },
    /// Another Gateway uses the address and port.
    #[error("{address} port {port} is in use by gateway {owner}; choose another address or port")]
    PublicPortInUse {
        /// Requested address.
        address: IpAddr,
        /// Requested port.
        port: PortKey,
        /// The other Gateway.
        owner: GatewayKey,
    },
    /// The listener's port is privileged, and no replacement is free.
    #[error(
        "port {port} is privileged, and no replacement from {first} to 65535 is free on {addresses:?}; choose another address or a port of at least {privileged_below}"
    )]
    PublicPortsExhausted {
        /// Addresses of the Gateway.
        addresses: Vec<IpAddr>,
        /// The listener's port.
        port: PortKey,
        /// The first replacement.
        first: u16,
        /// The first port that is not privileged.
        privileged_below: u16,
    },
    /// The tenant has too many retired target ports.
    #[error(
        "{shard} has not released {RETIRED_MAX} ports of this tenant's deleted listeners yet; wait 15 s, or ask the platform team to check the shard"
    )]
    TooManyRetired {
        /// A shard of the Gateway.
        shard: ShardId,
    },
    /// No target port is free on the Gateway's shards.
    #[error("no target port is free on shards {shards:?}; add shards to the pool")]
    TargetPortsExhausted {
        /// The shards.
        shards: Vec<ShardId>,
    },
}

/// The allocations of all Gateways. Only the leader's pipeline changes them.
#[derive(Debug)]
pub struct Allocator {
    main_pool: Assignments,
    additional_pools: BTreeMap<PoolNumber, Assignments>,
    /// Whether a Gateway has got another pool, tenant or role, and may have to move.
    needs_moves: bool,
    address_mode: AddressMode,
    allocations: SortedMap<GatewayKey, Allocation>,
    roles: Roles,
    occupancy: Occupancy,
    retired_ports: RetiredPorts,
    /// Whether an address or a port became free since [`Allocator::take_freed`].
    has_freed: bool,
}

impl Allocator {
    /// An allocator with a main pool of `pool` shards. `shards_per_gateway` of them serve each Gateway.
    pub fn new(pool: u32, shards_per_gateway: usize, address_mode: AddressMode) -> Self {
        Self {
            additional_pools: BTreeMap::new(),
            main_pool: Assignments::new(
                (0..pool.max(1)).map(ShardId).collect(),
                shards_per_gateway,
            ),
            needs_moves: false,
            address_mode,
            allocations: SortedMap::new(),
            roles: Roles::default(),
            occupancy: Occupancy::default(),
            retired_ports: RetiredPorts::default(),
            has_freed: false,
        }
    }

    /// Plans a Gateway and reserves its address and ports. An existing Gateway stays on its shards until
    /// [`Moves`](crate::Moves) moves it. Cost: O(ports) look-ups; the search for a free address continues where the last one ended.
    pub fn plan(&mut self, gateway: &GatewayKey, request: &Request) -> Plan {
        let in_use = self.ports_in_use(gateway);
        let mut allocation = self.allocations.remove(gateway).unwrap_or_default();
        allocation.is_released = false;
        self.set_tenant(gateway, &mut allocation, request);
        if allocation.shards.is_empty() {
            let before = allocation.all_shards();
            allocation.shards = self.select_shards(&allocation);
            self.occupancy
                .replace_shards(&before, &allocation.all_shards());
        }
        let shards = allocation.all_shards();
        let before = std::mem::take(&mut allocation.bindings);
        for (port, binding) in &before {
            self.occupancy.release_binding(&shards, *port, binding);
        }
        let mut not_placed = BTreeMap::new();
        match self.assign_addresses(gateway, &mut allocation.address, request) {
            Ok(addresses) => {
                // Ports with a binding come first, so that no new port takes their target ports.
                let has_binding = |port: &PortKey| {
                    before.contains_key(port) || allocation.unneeded.contains_key(port)
                };
                let (existing, new): (Vec<PortKey>, Vec<PortKey>) =
                    request.ports.iter().partition(|port| has_binding(port));
                for port in existing.iter().chain(&new) {
                    let unneeded = allocation.unneeded.remove(port);
                    if let Some(binding) = &unneeded {
                        self.occupancy.release_binding(&shards, *port, binding);
                    }
                    let old = before.get(port).or(unneeded.as_ref());
                    match self.plan_binding(gateway, *port, &addresses, &allocation, old, request) {
                        Ok(binding) => {
                            let mut replaced = before.get(port).into_iter().chain(&unneeded);
                            self.has_freed |= replaced.any(|old| {
                                old.addresses != binding.addresses
                                    || old.public_port != binding.public_port
                            });
                            self.occupancy
                                .reserve_binding(gateway, &shards, *port, &binding);
                            allocation.bindings.insert(*port, binding);
                        }
                        Err(error) => {
                            if let Some(binding) = unneeded {
                                self.occupancy
                                    .reserve_binding(gateway, &shards, *port, &binding);
                                allocation.unneeded.insert(*port, binding);
                            }
                            not_placed.insert(*port, error);
                        }
                    }
                }
            }
            Err(error) => {
                not_placed.extend(request.ports.iter().map(|port| (*port, error.clone())));
            }
        }
        for (port, binding) in before {
            if !allocation.bindings.contains_key(&port) {
                self.occupancy
                    .reserve_binding(gateway, &shards, port, &binding);
                allocation.unneeded.insert(port, binding);
            }
        }
        let plan = Plan {
            placement: allocation.placement(),
            bindings: allocation.bindings.clone(),
            not_placed,
        };
        self.allocations.insert(gateway.clone(), allocation);
        self.retire_unused(gateway, &in_use);
        plan
    }

    /// Whether an address or a port became free since the last call. If so, plan the Gateways with ports that could not be
    /// placed again.
    pub fn take_freed(&mut self) -> bool {
        std::mem::take(&mut self.has_freed)
    }

    /// Releases a removed Gateway. Its address and ports stay reserved until [`Allocator::free_binding`].
    pub fn release(&mut self, gateway: &GatewayKey) {
        self.set_former_fronts(gateway, Vec::new());
        let Some(allocation) = self.allocations.get_mut(gateway) else {
            return;
        };
        allocation.is_released = true;
        allocation
            .unneeded
            .extend(std::mem::take(&mut allocation.bindings));
        if let Some(tenant) = allocation.tenant.take() {
            allocation.former_tenant = Some(tenant.clone());
            let (pool, sharing) = (allocation.pool, allocation.sharing.clone());
            self.pool_or_insert(pool)
                .remove_gateway(&tenant, sharing.as_ref());
            self.roles.remove(gateway, sharing.as_ref());
        }
        self.remove_if_unused(gateway);
    }

    /// Frees the address of a binding that no active revision uses, and retires its target port. Returns whether
    /// there was such a binding.
    pub fn free_binding(&mut self, gateway: &GatewayKey, port: PortKey) -> bool {
        let in_use = self.ports_in_use(gateway);
        let Some(allocation) = self.allocations.get_mut(gateway) else {
            return false;
        };
        let Some(binding) = allocation.unneeded.remove(&port) else {
            return false;
        };
        let shards = allocation.all_shards();
        self.occupancy.release_binding(&shards, port, &binding);
        self.retire_unused(gateway, &in_use);
        self.remove_if_unused(gateway);
        self.has_freed = true;
        true
    }

    /// Removes the allocation of a released Gateway without unneeded bindings.
    fn remove_if_unused(&mut self, gateway: &GatewayKey) {
        let is_unused = |a: &Allocation| a.is_released && a.unneeded.is_empty();
        let is_unused = self.allocations.get(gateway).is_some_and(is_unused);
        let Some(allocation) = is_unused
            .then(|| self.allocations.remove(gateway))
            .flatten()
        else {
            return;
        };
        self.occupancy.replace_shards(&allocation.all_shards(), &[]);
        if let Some(address) = allocation.address {
            let position = match self.address_mode {
                AddressMode::Direct { range, .. } => range.position(address),
                AddressMode::Services => None,
            };
            self.occupancy.release_address(address, position);
        }
    }

    /// Chooses another target port for a Gateway's port in the next plan, because a shard could not bind the current one.
    pub fn avoid_target_port(&mut self, gateway: &GatewayKey, port: PortKey) {
        if let Some(allocation) = self.allocations.get_mut(gateway)
            && let Some(binding) = allocation.bindings.get(&port)
        {
            if allocation.avoided.len() == AVOIDED_MAX {
                allocation.avoided.remove(0);
            }
            allocation.avoided.push(binding.target_port);
        }
    }

    /// The bindings of a Gateway.
    pub fn bindings(&self, gateway: &GatewayKey) -> Option<&SortedMap<PortKey, Binding>> {
        self.unreleased(gateway)
            .map(|allocation| &allocation.bindings)
    }

    /// The shards that receive a Gateway's traffic.
    pub fn shards(&self, gateway: &GatewayKey) -> Option<&[ShardId]> {
        self.unreleased(gateway)
            .map(|allocation| allocation.shards.as_slice())
    }

    /// The placement of a Gateway.
    pub fn placement(&self, gateway: &GatewayKey) -> Option<Placement> {
        self.unreleased(gateway).map(Allocation::placement)
    }

    /// Whether a Gateway has an allocation, including a released one.
    pub fn contains(&self, gateway: &GatewayKey) -> bool {
        self.allocations.contains_key(gateway)
    }

    /// All Gateways that are not released.
    pub fn gateways(&self) -> impl Iterator<Item = &GatewayKey> {
        let all = self.allocations.iter();
        all.filter(|(_, of)| !of.is_released).map(|(key, _)| key)
    }

    fn unreleased(&self, gateway: &GatewayKey) -> Option<&Allocation> {
        self.allocations.get(gateway).filter(|a| !a.is_released)
    }
}

#[cfg(test)]
mod tests;
