//! The Service of a Gateway whose settings are invalid, or must not apply yet. [pure]
//!
//! The existing Service is the only record of its last settings, so each leader comes to the same
//! result.

use std::collections::{BTreeMap, BTreeSet};

use api::PortKey;
use api_pool::{ServiceSettings, ServiceType};
use k8s_openapi::api::core::v1::{Service, ServiceSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use serde::de::DeserializeOwned;

use crate::desired::DesiredService;
use crate::difference::set_applied_hash;
use crate::labels::owner;
use crate::service::{close_families_without_range, pool_of, port_key, service_port};

/// Returns `current` with the ports of its Gateway, and within the source ranges of its pool.
/// Returns `None` if it needs no change.
pub(crate) fn updated(desired: &DesiredService, current: &Service) -> Option<Service> {
    let before = current.spec.as_ref()?;
    let mut spec = before.clone();
    follow_ports(&mut spec, &desired.ports);
    if pool_of(current) == Some(desired.pool) {
        confine(&mut spec, &desired.settings);
    }
    if spec == *before {
        return None;
    }
    let mut service = Service {
        metadata: ObjectMeta {
            name: current.metadata.name.clone(),
            namespace: current.metadata.namespace.clone(),
            labels: current.metadata.labels.clone(),
            annotations: current.metadata.annotations.clone(),
            owner_references: Some(vec![owner(desired)]),
            ..ObjectMeta::default()
        },
        spec: Some(spec),
        status: None,
    };
    set_applied_hash(&mut service);
    Some(service)
}

/// Returns the settings of a Service that restrict its clients or shape its EndpointSlices.
pub(crate) fn settings_of(spec: &ServiceSpec) -> ServiceSettings {
    fn variant<T: DeserializeOwned>(name: Option<&str>) -> Option<T> {
        serde_json::from_value(name?.into()).ok()
    }
    ServiceSettings {
        type_: variant(spec.type_.as_deref()),
        load_balancer_source_ranges: spec.load_balancer_source_ranges.clone().unwrap_or_default(),
        traffic_distribution: variant(spec.traffic_distribution.as_deref()),
        ..ServiceSettings::default()
    }
}

/// Existing ports keep their node ports. Without a listener all stay, because a Service needs a port.
fn follow_ports(spec: &mut ServiceSpec, wanted: &BTreeMap<PortKey, u16>) {
    if wanted.is_empty() {
        return;
    }
    let ports = spec.ports.get_or_insert_default();
    ports.retain(|port| port_key(port).is_some_and(|key| wanted.contains_key(&key)));
    for (key, target) in wanted {
        let target = IntOrString::Int(i32::from(*target));
        if let Some(port) = ports.iter_mut().find(|port| port_key(port) == Some(*key)) {
            port.target_port = Some(target);
        } else {
            let mut port = service_port(*key, target);
            // TCP and UDP share a node port, as in `share_node_ports`.
            let other_protocol = ports.iter().find(|other| other.port == port.port);
            port.node_port = other_protocol.and_then(|other| other.node_port);
            ports.push(port);
        }
    }
}

/// Narrower ranges of a pool make wider parameters invalid, and must still reach their Service.
fn confine(spec: &mut ServiceSpec, pool: &ServiceSettings) {
    let before = settings_of(spec);
    if pool.load_balancer_source_ranges.is_empty()
        || before.service_type() == ServiceType::ClusterIp
    {
        return;
    }
    let mut confined = before.clone();
    confined.confine_to(pool);
    spec.type_ = Some(confined.service_type().as_str().into());
    match confined.service_type() {
        ServiceType::NodePort => {}
        ServiceType::ClusterIp => {
            spec.external_traffic_policy = None;
            for port in spec.ports.iter_mut().flatten() {
                port.node_port = None;
            }
        }
        ServiceType::LoadBalancer => {
            spec.load_balancer_source_ranges = Some(confined.load_balancer_source_ranges);
            close_families_without_range(spec, None);
            let ranges: BTreeSet<&String> =
                spec.load_balancer_source_ranges.iter().flatten().collect();
            // Another order is no reason for a write.
            if ranges == before.load_balancer_source_ranges.iter().collect() {
                spec.load_balancer_source_ranges = Some(before.load_balancer_source_ranges);
            }
        }
    }
}
