//! The desired state of a Gateway's Service and EndpointSlices. [pure]

use std::collections::BTreeMap;
use std::time::Duration;

use api::{GatewayKey, PoolNumber, PortKey, ShardId};
use api_pool::ServiceSettings;

/// The Service that a Gateway needs, and the shards in its EndpointSlices.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DesiredService {
    /// The Gateway, which owns the Service.
    pub gateway: GatewayKey,
    /// `metadata.uid` of the Gateway.
    pub uid: String,
    /// `spec.gatewayClassName`.
    pub class: String,
    /// Ports of the valid listeners, with their target ports on the shards.
    pub ports: BTreeMap<PortKey, u16>,
    /// Shards that serve the Gateway.
    pub shards: Vec<ShardId>,
    /// Shards that still serve the Gateway, but must not get new connections.
    pub leaving: Vec<ShardId>,
    /// Shards that are not known to serve the current revision. They stay in the slices as they are, but are not added.
    pub unconfirmed: Vec<ShardId>,
    /// Unconfirmed shards that must get new connections only if no other shard is ready.
    pub withdrawn: Vec<ShardId>,
    /// `spec.infrastructure.labels`.
    pub labels: BTreeMap<String, String>,
    /// `spec.infrastructure.annotations`.
    pub annotations: BTreeMap<String, String>,
    /// `spec.addresses`.
    pub addresses: Vec<RequestedAddress>,
    /// The pool that `settings` come from. During a move, shards can be in another one.
    pub pool: PoolNumber,
    /// Settings of the Service.
    pub settings: ServiceSettings,
    /// Whether the existing Service keeps its settings, and none is created. It still follows
    /// `ports`, and is confined to the source ranges of `settings`, which are then those of the pool.
    pub keeps_settings: bool,
    /// How long the pool waits for slices that cannot be written; `None` without a limit.
    pub stale_wait: Option<Duration>,
}

/// An entry of a Gateway's `spec.addresses`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RequestedAddress {
    /// `IPAddress`, `Hostname` or an implementation-specific type.
    pub type_: String,
    /// The address; empty for any address.
    pub value: String,
    /// Empty for the default.
    pub routability: String,
}

/// The desired state of all objects of a Gateway.
#[derive(Debug)]
pub(crate) enum Desired {
    /// A Service with EndpointSlices.
    Service(Box<DesiredService>),
    /// The existing Service keeps the Gateway's address, but has no EndpointSlices.
    AddressOnly(GatewayKey),
    /// No objects.
    Deleted(Departure),
}

/// Why a Gateway needs no Service.
#[derive(Debug, Clone)]
pub(crate) struct Departure {
    pub(crate) gateway: GatewayKey,
    /// Its class, whose Gateways get no Service from this pool; `None` if the Gateway does not exist.
    pub(crate) class: Option<String>,
}

impl Desired {
    /// All shards that can be in the EndpointSlices.
    pub(crate) fn shards(&self) -> impl Iterator<Item = ShardId> {
        let service = match self {
            Self::Service(service) => Some(service),
            Self::AddressOnly(_) | Self::Deleted(_) => None,
        };
        let shards = service.into_iter();
        shards.flat_map(|service| service.shards.iter().chain(&service.leaving).copied())
    }
}
