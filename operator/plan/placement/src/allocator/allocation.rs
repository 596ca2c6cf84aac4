//! The shards, address and ports of one Gateway.

use std::net::IpAddr;

use api::{GatewayKey, PoolNumber, PortKey, ShardId, TenantId};
use api_compact::SortedMap;
use api_snapshot::facts::{Binding, Placement};
use api_snapshot::tenancy::Sharing;

/// What the allocator stores for one Gateway.
#[derive(Debug, Default, Clone)]
pub(super) struct Allocation {
    /// The tenant for which it counts; `None` after its release.
    pub(super) tenant: Option<TenantId>,
    /// The pool for which it counts. During a move, its shards can still be in another one.
    pub(super) pool: PoolNumber,
    /// Its tenant before the release.
    pub(super) former_tenant: Option<TenantId>,
    /// Its role at a shared address.
    pub(super) sharing: Option<Sharing>,
    /// See [`Placement`].
    pub(super) shards: Vec<ShardId>,
    /// See [`Placement`].
    pub(super) joining: Vec<ShardId>,
    /// See [`Placement`].
    pub(super) leaving: Vec<ShardId>,
    /// See [`Placement`].
    pub(super) former: Vec<ShardId>,
    /// The fronts that it has left and that still serve it.
    pub(super) former_fronts: Vec<GatewayKey>,
    /// Shards after the current move. Empty if no move was started since the restart.
    pub(super) destination: Vec<ShardId>,
    /// `former` after the current move.
    pub(super) former_destination: Vec<ShardId>,
    /// The address from the range.
    pub(super) address: Option<IpAddr>,
    /// Their target ports are reserved on all shards of the Gateway.
    pub(super) bindings: SortedMap<PortKey, Binding>,
    /// Bindings that the Gateway no longer needs. They stay reserved until
    /// [`Allocator::free_binding`](super::Allocator::free_binding), because shards may still use them.
    pub(super) unneeded: SortedMap<PortKey, Binding>,
    /// Target ports that a shard could not bind, oldest first.
    pub(super) avoided: Vec<u16>,
    /// The Gateway was removed; only its unneeded bindings remain.
    pub(super) is_released: bool,
}

impl Allocation {
    /// The front of a member of a shared address.
    pub(super) fn front(&self) -> Option<&GatewayKey> {
        self.sharing.as_ref()?.front()
    }

    pub(super) fn placement(&self) -> Placement {
        Placement {
            shards: self.shards.clone(),
            address: self.address,
            joining: self.joining.clone(),
            leaving: self.leaving.clone(),
            former: self.former.clone(),
        }
    }

    /// Whether a shard serves it at any address, and does not leave.
    pub(super) fn is_on(&self, shard: ShardId) -> bool {
        self.shards.contains(&shard) || self.former.contains(&shard)
    }

    /// See [`Placement::all_shards`].
    pub(super) fn all_shards(&self) -> Vec<ShardId> {
        self.placement().all_shards()
    }
}
