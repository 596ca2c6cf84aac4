//! Assigns addresses and ports to the listener ports of a Gateway.

use std::net::IpAddr;

use api::{GatewayKey, PortKey, ShardId};
use api_snapshot::facts::Binding;

use super::allocation::Allocation;
use super::{AddressMode, AddressRequest, Allocator, PlanError, Request};
use crate::rendezvous::port_seed;

/// Target ports: above the privileged ports, below the ephemeral ones.
const TARGET_PORTS: std::ops::RangeInclusive<u16> = 2000..=32767;
/// Ports of that range on which Shardway's own pods listen.
const RESERVED_PORTS: std::ops::RangeInclusive<u16> = 7000..=7002;

/// Whether the proxy of a service mesh listens on this port in the pod of a shard: Linkerd's, or Istio's.
fn is_mesh_port(port: u16) -> bool {
    matches!(port, 4140 | 4143 | 4190 | 4191 | 15000..=15090)
}

impl Allocator {
    /// The target port that a port of a Gateway gets if it is free.
    pub fn preferred_target_port(gateway: &GatewayKey, port: PortKey) -> u16 {
        TARGET_PORTS.start() + (port_seed(gateway, port) % TARGET_PORTS.len() as u64) as u16
    }

    /// Assigns the addresses of a Gateway. `assigned` is its address from the range, which it keeps if the request allows it.
    pub(super) fn assign_addresses(
        &mut self,
        gateway: &GatewayKey,
        assigned: &mut Option<IpAddr>,
        request: &Request,
    ) -> Result<Vec<IpAddr>, PlanError> {
        let AddressMode::Direct { range, .. } = self.address_mode else {
            if let Some(address) = assigned.take() {
                self.occupancy.release_address(address, None);
            }
            return Ok(Vec::new());
        };
        match &request.address {
            AddressRequest::Static(addresses) => {
                if let Some(address) = assigned.take_if(|address| !addresses.contains(address)) {
                    self.occupancy
                        .release_address(address, range.position(address));
                }
                let port = request.ports.first().copied();
                for address in addresses {
                    if let Some(owner) = self.occupancy.address_owner(*address)
                        && owner != gateway
                    {
                        return Err(PlanError::PublicPortInUse {
                            address: *address,
                            port: port.unwrap_or(PortKey::tcp(0)),
                            owner: owner.clone(),
                        });
                    }
                }
                Ok(addresses.clone())
            }
            AddressRequest::Any => {
                let address = match assigned.filter(|address| range.position(*address).is_some()) {
                    Some(address) => address,
                    None => {
                        let address =
                            self.occupancy.next_free_address(&range).ok_or_else(|| {
                                PlanError::RangeExhausted {
                                    range: range.to_string(),
                                }
                            })?;
                        if let Some(old) = assigned.replace(address) {
                            self.occupancy.release_address(old, None);
                        }
                        self.occupancy.reserve_address(address, gateway);
                        address
                    }
                };
                Ok(vec![address])
            }
        }
    }

    /// Plans the binding of a port. Keeps the ports of `old`, the previous binding, if they are still free.
    pub(super) fn plan_binding(
        &self,
        gateway: &GatewayKey,
        port: PortKey,
        addresses: &[IpAddr],
        allocation: &Allocation,
        old: Option<&Binding>,
        request: &Request,
    ) -> Result<Binding, PlanError> {
        let public_port = self.find_public_port(port, addresses, old, request)?;
        let shards = allocation.all_shards();
        if old.is_none()
            && let Some(shard) = self.retired_ports.shard_at_limit(&request.tenant, &shards)
        {
            return Err(PlanError::TooManyRetired { shard });
        }
        let target_port = self
            .find_target_port(gateway, port, &shards, &allocation.avoided, old)
            .ok_or(PlanError::TargetPortsExhausted { shards })?;
        Ok(Binding {
            addresses: addresses.to_vec(),
            public_port,
            target_port,
        })
    }

    /// Finds a public port that is free at all these addresses: the listener's port, or a replacement if it is privileged.
    fn find_public_port(
        &self,
        port: PortKey,
        addresses: &[IpAddr],
        old: Option<&Binding>,
        request: &Request,
    ) -> Result<u16, PlanError> {
        let public = |number: u16| PortKey {
            port: number,
            ..port
        };
        let owner = |number: u16| {
            addresses.iter().find_map(|address| {
                let owner = self.occupancy.port_owner(*address, public(number))?;
                Some((*address, owner.clone()))
            })
        };
        let privileged_below = match self.address_mode {
            AddressMode::Direct { ports, .. } => ports.privileged_below,
            AddressMode::Services => 0,
        };
        if port.port >= privileged_below {
            return match owner(port.port) {
                Some((address, owner)) => Err(PlanError::PublicPortInUse {
                    address,
                    port,
                    owner,
                }),
                None => Ok(port.port),
            };
        }
        let is_free = |p: &u16| !request.ports.contains(&public(*p)) && owner(*p).is_none();
        let first = port.port.saturating_add(10_000);
        old.map(|binding| binding.public_port)
            .filter(is_free)
            .or_else(|| (first..=u16::MAX).find(is_free))
            .ok_or_else(|| PlanError::PublicPortsExhausted {
                addresses: addresses.to_vec(),
                port,
                first,
                privileged_below,
            })
    }

    /// Finds a target port that is free on all these shards. Prefers the one of `old`, then one that is free in the whole
    /// pool, so that it does not change when the Gateway moves.
    pub(super) fn find_target_port(
        &self,
        gateway: &GatewayKey,
        port: PortKey,
        shards: &[ShardId],
        avoided: &[u16],
        old: Option<&Binding>,
    ) -> Option<u16> {
        let is_reserved = |p: u16| match self.address_mode {
            AddressMode::Direct { .. } => false,
            AddressMode::Services => {
                // A binding keeps the port that it has, because a change would interrupt its traffic.
                let is_kept = old.is_some_and(|binding| binding.target_port == p);
                RESERVED_PORTS.contains(&p) || is_mesh_port(p) && !is_kept
            }
        };
        let reuses = api::mutation::Mutation::ReusePorts.is_active();
        let is_free = |p: &u16| {
            !avoided.contains(p)
                && !is_reserved(*p)
                && self.occupancy.is_target_port_free(*p, shards)
                && (reuses || !self.retired_ports.blocks(gateway, *p, shards))
        };
        let count = u64::from(TARGET_PORTS.end() - TARGET_PORTS.start()) + 1;
        let seed = port_seed(gateway, port);
        let all = || {
            (0..count).map(|step| TARGET_PORTS.start() + ((seed.wrapping_add(step)) % count) as u16)
        };
        old.map(|binding| binding.target_port)
            .filter(is_free)
            .or_else(|| {
                self.retired_ports
                    .reusable(gateway, *shards.first()?)
                    .into_iter()
                    .find(is_free)
            })
            .or_else(|| {
                all().find(|p| {
                    self.occupancy.is_target_port_free_in_pool(*p)
                        && (reuses || !self.retired_ports.contains(*p))
                        && is_free(p)
                })
            })
            .or_else(|| all().find(is_free))
    }
}
