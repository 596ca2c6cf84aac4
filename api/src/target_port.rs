//! Target ports: the ports on a shard's own address, to which the Service of a Gateway forwards.

use crate::{GatewayKey, ShardId};

/// A target port of a Gateway on one shard.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct TargetPort {
    /// The number, for TCP and UDP.
    pub port: u16,
    /// The shard.
    pub shard: ShardId,
    /// The Gateway.
    pub gateway: GatewayKey,
}

/// What the cluster shows about a [`TargetPort`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PortExposure {
    /// An EndpointSlice of the Gateway may list it.
    InSlice,
    /// No slice lists it, but the shard may still listen on it.
    PodExists,
    /// No slice lists it, and the shard has no pod.
    PodGone,
}
