//! The observed state of a Gateway's Service and EndpointSlices, for the Gateway's status. [pure]

use api::condition::Reason;
use api::{GatewayKey, PoolNumber, ShardId};

/// The state of a Gateway's Service and EndpointSlices in the cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ObservedService {
    /// The Gateway that owns the Service.
    pub gateway: GatewayKey,
    /// Addresses of the Service.
    pub addresses: Vec<StatusAddress>,
    /// Why the Service is not as desired.
    pub problem: Option<Problem>,
    /// The desired pool, once the Service has got its settings.
    pub pool: Option<PoolNumber>,
    /// Shards in the EndpointSlices; `None` while the desired ones are not written yet.
    pub endpoint_shards: Option<Vec<ShardId>>,
    /// Whether a new leader has yet to try a write. The problem that the previous one has reported
    /// may still hold.
    pub is_untried: bool,
    /// Whether the Service exists and is not being deleted.
    pub exists: bool,
}

/// An entry of a Gateway's `status.addresses`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct StatusAddress {
    /// The type.
    pub kind: AddressKind,
    /// The address.
    pub value: String,
    /// `Cluster` for a cluster IP; empty for the address of a load balancer.
    pub routability: &'static str,
}

/// Types of a Service's addresses.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum AddressKind {
    /// An IP address.
    IpAddress,
    /// A DNS name.
    Hostname,
}

impl AddressKind {
    /// The name of the type in the Gateway API.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::IpAddress => "IPAddress",
            Self::Hostname => "Hostname",
        }
    }
}

/// Reason and message of a Gateway's condition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Problem {
    /// Why the Gateway lacks an address.
    pub reason: Reason,
    /// Text for the user.
    pub message: String,
}
