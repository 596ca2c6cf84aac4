//! Translates the endpoints of one port of a Service. They are a fact, so a change of endpoints does not change a route's rules.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use api::{BackendKey, BackendKind, PortKey, Transport};
use api_snapshot::facts::{Backend, BackendProtocol, Endpoint, EndpointAddress};
use operator_index::{Index, ServiceKey};
use operator_objects::spec::{EndpointSlice, Service, ServicePort, SliceEndpoint};

use crate::Settings;
use crate::app_protocol::http_version;
use crate::backend_policy::{backend_settings, xbackend_traffic_policy};
use crate::backend_ref::{is_transport, service_port};
use crate::problem::join_by;
use crate::xbackend::hostname_problem;

/// Maximum number of endpoints of a backend: each shard that serves it stores them, and their owner can create any number.
pub(crate) const ENDPOINTS_MAX: usize = 10_000;

/// A backend, and what counts for the limit of its namespace.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct CountedBackend {
    pub(crate) backend: Backend,
    /// Result of [`count_endpoints`].
    pub(crate) counted: usize,
    /// Number of endpoints that get no requests because of a limit.
    pub(crate) dropped: usize,
    /// Why it has no ready endpoint, although an EndpointSlice has one.
    pub(crate) port_mismatch: Option<Box<str>>,
}

impl CountedBackend {
    pub(crate) fn empty(protocol: BackendProtocol) -> Self {
        Self {
            backend: Backend {
                retry_constraint: None,
                protocol,
                endpoints: Vec::new(),
                wake_timeout_ms: None,
                keep_alive_ms: None,
                shard_zones: None,
                settings: None,
            },
            counted: 0,
            dropped: 0,
            port_mismatch: None,
        }
    }
}

/// The number of endpoints in the EndpointSlices of a backend's Service, at most [`ENDPOINTS_MAX`]. If the Service has several IP families, of the
/// largest one. The backend has no more endpoints, but can have fewer. Cost: O(EndpointSlices of the Service).
pub(crate) fn count_endpoints(view: &Index, key: &BackendKey) -> usize {
    let Some((of, service)) = service_of(view, key) else {
        return 0;
    };
    let mut families: BTreeMap<&str, usize> = BTreeMap::new();
    for slice in view.slices_of(&of) {
        *families.entry(&slice.address_type).or_default() += slice.endpoints.len();
    }
    let in_slices = families.into_values().max();
    let without_slices = service.static_endpoints.iter().flatten().count();
    let endpoints = in_slices.unwrap_or(without_slices.max(1));
    endpoints.min(ENDPOINTS_MAX)
}

/// Returns the endpoints of a backend in canonical order: those of the Service's EndpointSlices, or without slices those of its
/// annotation. An ExternalName Service has one endpoint, its DNS name. A missing Service has none. In a cluster, only slices count
/// by default: the API server checks their addresses, and RBAC controls who writes them.
///
/// Conditions are interpreted as in kube-proxy. Only `ready` decides whether an endpoint gets new requests, so
/// `publishNotReadyAddresses` works too: Kubernetes then sets `ready`. Terminating endpoints that do not serve are left out.
/// Endpoints that are not ready are included, because shards use them if no endpoint is ready: after an outage of the API server,
/// Kubernetes reports all pods as not ready until their nodes report again, although the pods work.
///
/// If a Service has several IP families, only the endpoints of one are used, because the others are the same pods.
///
/// The protocol is the one for HTTPRoutes. Of more than `endpoints_max` endpoints, those that are not
/// ready are dropped first. Cost: O(endpoints of the Service).
pub(crate) fn backend(
    view: &Index,
    settings: &Settings,
    key: &BackendKey,
    endpoints_max: usize,
) -> CountedBackend {
    let Some((of, service)) = service_of(view, key) else {
        return CountedBackend::empty(BackendProtocol::Http1);
    };
    let port_key = PortKey {
        port: key.port,
        transport: key.transport,
    };
    let port = service_port(service, port_key);
    let port_name = port.map_or("", |port| &port.name);
    let protocol = port.map_or(BackendProtocol::Http1, http_version);
    let mut endpoints = Endpoints::default();
    if let Some(name) = &service.external_name {
        if !settings.external_names
            || view
                .xbackend(&key.object())
                .is_some_and(|backend| hostname_problem(settings, backend).is_some())
        {
            return CountedBackend::empty(protocol);
        }
        let target = port.and_then(|port| port.target_port).unwrap_or(key.port);
        let address = EndpointAddress::Host(name.to_ascii_lowercase());
        endpoints.add(Endpoint::new(address, target));
    } else {
        let mut families: BTreeMap<usize, Endpoints> = BTreeMap::new();
        // A slice of names has the effect of an ExternalName Service.
        let is_used =
            |slice: &&EndpointSlice| settings.external_names || slice.address_type != "FQDN";
        for slice in view.slices_of(&of).filter(is_used) {
            families
                .entry(family(service, slice))
                .or_default()
                .add_slice(service, port_key, slice);
        }
        if !families.is_empty() {
            endpoints = of_one_family(families);
        } else if settings.endpoints_annotation {
            for (ip, port) in service.static_endpoints.iter().flatten() {
                endpoints.add(Endpoint::new(EndpointAddress::Ip(*ip), *port));
            }
        }
    }
    let dropped = endpoints.0.len().saturating_sub(endpoints_max);
    let mut endpoints = endpoints.into_sorted(endpoints_max);
    let wake = service
        .valid_wake()
        .filter(|_| settings.wake && key.transport.is_tcp());
    if wake.is_some() {
        // Requests must wait instead of reaching a pod that starts or stops.
        endpoints.retain(|endpoint| endpoint.ready);
    }
    let has_ready = endpoints.iter().any(|endpoint| endpoint.ready);
    let port = port.filter(|_| !has_ready);
    CountedBackend {
        dropped,
        port_mismatch: port.and_then(|port| port_mismatch(view, &of, port, key.transport)),
        backend: Backend {
            protocol,
            endpoints,
            retry_constraint: xbackend_traffic_policy(view, key)
                .and_then(|policy| policy.retry_constraint),
            wake_timeout_ms: wake.map(|wake| wake.timeout.as_millis() as u32),
            shard_zones: None,
            keep_alive_ms: service
                .valid_keep_alive()
                .map(|time| time.as_millis() as u32),
            settings: backend_settings(view, &of, port_name).filter(|_| key.kind.is_service()),
        },
        ..CountedBackend::empty(protocol)
    }
}

/// Describes the first EndpointSlice that has a ready endpoint, but not this port of its Service.
fn port_mismatch(
    view: &Index,
    service: &ServiceKey,
    port: &ServicePort,
    transport: Transport,
) -> Option<Box<str>> {
    let slice = view.slices_of(service).find(|slice| {
        slice.endpoints.iter().any(|endpoint| endpoint.ready)
            && target_port(slice, &port.name, transport).is_none()
    })?;
    let ports = Vec::from_iter(slice.ports.iter().map(|of| {
        let number = of
            .port
            .map_or("no number".into(), |number| number.to_string());
        format!("{:?} ({number}/{})", of.name, of.protocol)
    }));
    let ports = match ports.is_empty() {
        true => "none".into(),
        false => join_by(", ", ports.iter().map(String::as_str)),
    };
    // Kubernetes omits the port from the slices that it writes if no container has it.
    let fix = "rename the port of the slice or, if targetPort is a name, give a container a port with that name";
    let (slice, name) = (&slice.meta.name, &port.name);
    let message = format!(
        "EndpointSlice {slice} has ready endpoints, but no {transport} port with the name {name:?} of the Service's port; its ports are: {ports}; {fix}"
    );
    Some(message.into())
}

/// Source: Kubernetes discovery.k8s.io/v1 `EndpointSlice`: a port of a slice has the name of the Service's port.
fn target_port(slice: &EndpointSlice, name: &str, transport: Transport) -> Option<u16> {
    let mut ports = slice.ports.iter();
    ports
        .find(|of| of.name == name && is_transport(&of.protocol, transport))?
        .port
}

/// The Service whose EndpointSlices contain the endpoints of a backend.
fn service_of<'v>(view: &'v Index, key: &BackendKey) -> Option<(ServiceKey, &'v Service)> {
    let service = match key.kind {
        BackendKind::Service => view.service(&ServiceKey::new(&key.namespace, &key.name))?,
        BackendKind::XBackend => &view.xbackend(&key.object())?.service,
    };
    Some((ServiceKey::new(&key.namespace, &service.meta.name), service))
}

/// Position of a slice's IP family in the Service's `ipFamilies`, which begin with the primary one.
fn family(service: &Service, slice: &EndpointSlice) -> usize {
    let families = &service.ip_families;
    families
        .iter()
        .position(|family| *family == slice.address_type)
        .unwrap_or(families.len())
}

/// The endpoints of the first family with a ready endpoint. Without one, those of the first family with any endpoint.
fn of_one_family(families: BTreeMap<usize, Endpoints>) -> Endpoints {
    let mut any = None;
    for endpoints in families.into_values() {
        if endpoints.0.values().any(|endpoint| endpoint.ready) {
            return endpoints;
        }
        if any.is_none() && !endpoints.0.is_empty() {
            any = Some(endpoints);
        }
    }
    any.unwrap_or_default()
}

/// Endpoints without duplicates. While Kubernetes moves endpoints between slices, two slices can contain the same endpoint. The
/// entry that is ready is then used.
#[derive(Default)]
struct Endpoints(BTreeMap<(EndpointAddress, u16), Endpoint>);

impl Endpoints {
    fn add(&mut self, endpoint: Endpoint) {
        let key = (endpoint.address.clone(), endpoint.port);
        match self.0.entry(key) {
            Entry::Vacant(entry) => {
                entry.insert(endpoint);
            }
            Entry::Occupied(mut entry) => {
                let existing = entry.get_mut();
                let better = (endpoint.ready, !endpoint.terminating)
                    > (existing.ready, !existing.terminating);
                let zone = existing.zone.take().or_else(|| endpoint.zone.clone());
                if better {
                    *existing = endpoint;
                }
                if existing.zone.is_none() {
                    existing.zone = zone;
                }
            }
        }
    }

    fn add_slice(&mut self, service: &Service, port: PortKey, slice: &EndpointSlice) {
        let Some(name) = service_port(service, port).map(|port| port.name.as_str()) else {
            return;
        };
        let Some(target) = target_port(slice, name, port.transport) else {
            return;
        };
        for endpoint in slice
            .endpoints
            .iter()
            .filter(|endpoint| endpoint.ready || endpoint.serving || !endpoint.terminating)
        {
            // Further addresses have no defined meaning, and kube-proxy ignores them too.
            let Some(address) = endpoint.addresses.first() else {
                continue;
            };
            let address = match (slice.address_type.as_str(), address.parse()) {
                ("FQDN", _) => EndpointAddress::Host(address.to_ascii_lowercase()),
                (_, Ok(ip)) => EndpointAddress::Ip(ip),
                // The schema permits any text.
                (_, Err(_)) => continue,
            };
            let (for_zones, for_nodes) = hints(service, endpoint);
            self.add(Endpoint {
                ready: endpoint.ready,
                zone: endpoint.zone.clone(),
                terminating: endpoint.terminating,
                for_zones,
                for_nodes,
                ..Endpoint::new(address, target)
            });
        }
    }

    /// Drops endpoints beyond `max`, first those that are not ready.
    fn into_sorted(self, max: usize) -> Vec<Endpoint> {
        let mut endpoints: Vec<Endpoint> = self.0.into_values().collect();
        if endpoints.len() > max {
            endpoints.sort_by_key(|endpoint| !endpoint.ready);
            endpoints.truncate(max);
            endpoints.sort_by(|a, b| (&a.address, a.port).cmp(&(&b.address, b.port)));
        }
        endpoints
    }
}

/// The zones and nodes that should prefer an endpoint, from the slice's hints. If the Service sets a traffic distribution but its
/// slices have no hints, because another controller writes them, these are the zone and the node of the endpoint.
///
/// Source: Kubernetes `ServiceSpec.trafficDistribution`, KEP-4444 and KEP-3015.
fn hints(service: &Service, endpoint: &SliceEndpoint) -> (Vec<String>, Vec<String>) {
    let hints_or = |hints: &[String], of: &Option<String>, is_preferred: bool| {
        if hints.is_empty() && is_preferred {
            of.iter().cloned().collect()
        } else {
            let mut hints = hints.to_vec();
            hints.sort_unstable();
            hints.dedup();
            hints
        }
    };
    let distribution = service.traffic_distribution.as_deref();
    let node = distribution == Some("PreferSameNode");
    let zone = node || matches!(distribution, Some("PreferClose" | "PreferSameZone"));
    (
        hints_or(&endpoint.for_zones, &endpoint.zone, zone),
        hints_or(&endpoint.for_nodes, &endpoint.node, node),
    )
}
