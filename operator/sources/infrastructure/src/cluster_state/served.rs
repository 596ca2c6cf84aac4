//! Where the EndpointSlices send the traffic of a Gateway, for a leader that has lost this knowledge.

use std::collections::{BTreeMap, BTreeSet};

use api::target_port::TargetPort;
use api::{GatewayKey, PortKey, ShardId};
use k8s_openapi::api::discovery::v1::{Endpoint, EndpointPort, EndpointSlice};

use super::ClusterState;
use crate::labels::gateway_names;
use crate::name::service_name;
use crate::store::ObjectRef;

/// The shards and target ports in the EndpointSlices of a Gateway.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Served {
    /// Without those that the Gateway is leaving.
    pub shards: BTreeSet<ShardId>,
    /// By the port of the Gateway.
    pub target_ports: BTreeMap<PortKey, u16>,
}

impl ClusterState {
    /// `None` until the slices in the Gateway's namespace are listed.
    pub(crate) fn served(&self, gateway: &GatewayKey, uid: &str) -> Option<Served> {
        let service = ObjectRef::new(&gateway.namespace, &service_name(&gateway.name));
        if !self.is_listed(&service) {
            return None;
        }
        let is_own = |slice: &&EndpointSlice| {
            let mut owners = slice.metadata.owner_references.iter().flatten();
            owners.any(|owner| owner.uid == uid)
        };
        let mut served = Served::default();
        for slice in self.slices_of(&service).filter(is_own) {
            served
                .shards
                .extend(slice.endpoints.iter().filter_map(|of| self.shard_of(of)));
            served
                .target_ports
                .extend(slice.ports.iter().flatten().filter_map(ports_of));
        }
        Some(served)
    }

    /// The ports in all slices, also in those of deleted Gateways.
    pub(crate) fn listed_ports(&self) -> Vec<TargetPort> {
        let mut all = Vec::new();
        for service in self.slices_by_service.keys() {
            for slice in self.slices_of(service) {
                let Some(name) =
                    gateway_names(&slice.metadata).find(|name| service_name(name) == service.name)
                else {
                    continue;
                };
                let gateway = GatewayKey::new(&service.namespace, name);
                let shards = slice
                    .endpoints
                    .iter()
                    .filter_map(|of| self.shards.named(of.target_ref.as_ref()?.name.as_ref()?));
                // A tenant can write any name there.
                for shard in BTreeSet::from_iter(
                    shards.filter(|shard| self.shards.by_id().contains_key(shard)),
                ) {
                    // Admission can have renamed a port.
                    let ports = slice.ports.iter().flatten();
                    let ports = ports.filter_map(|port| u16::try_from(port.port?).ok());
                    all.extend(ports.map(|port| TargetPort {
                        port,
                        shard,
                        gateway: gateway.clone(),
                    }));
                }
            }
        }
        all
    }

    fn shard_of(&self, endpoint: &Endpoint) -> Option<ShardId> {
        let name = endpoint.target_ref.as_ref()?.name.as_ref()?;
        let shard = self.shards.named(name)?;
        let pod = self.shards.by_id().get(&shard);
        let is_ending = endpoint
            .conditions
            .as_ref()
            .is_some_and(|of| of.terminating == Some(true));
        // A terminating pod comes back. Another terminating endpoint belongs to a move.
        (!is_ending || pod.is_none_or(|pod| pod.terminating)).then_some(shard)
    }
}

/// The inverse of [`port_name`](crate::service::port_name), and the target port.
fn ports_of(port: &EndpointPort) -> Option<(PortKey, u16)> {
    let key = match port.name.as_deref()?.split_once('-')? {
        ("tcp", number) => PortKey::tcp(number.parse().ok()?),
        ("udp", number) => PortKey::udp(number.parse().ok()?),
        _ => return None,
    };
    Some((key, port.port?.try_into().ok()?))
}
