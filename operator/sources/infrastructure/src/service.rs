//! The Service of a Gateway: its address and its ports. [pure]

use std::net::IpAddr;

use api::{PoolKey, PoolNumber, PortKey, Transport};
use api_pool::{Family, FamilyPolicy, ServiceType};
use k8s_openapi::api::core::v1::{Service, ServicePort, ServiceSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use kube::ResourceExt;

use crate::address::{family, is_requested_by_annotation, requested};
use crate::desired::DesiredService;
use crate::difference::set_applied_hash;
use crate::labels::{labels, owner};
use crate::name::service_name;

/// Tells a change of the settings from a class that a webhook has set, as the AWS Load Balancer Controller does by default.
///
/// - Annotation on: Service of a Gateway whose settings have a `loadBalancerClass`
/// - Set by: Shardway
/// - Value: that class
const REQUESTED_CLASS: &str = "shardway.dev/requested-load-balancer-class";
/// The IP families and the cluster IPs that the Gateway had requested when its Service was created. Kubernetes cannot change them later.
///
/// - Annotation on: Service of a Gateway that requests one of them
/// - Set by: Shardway
/// - Value: the requested families and addresses
const REQUESTED_IPS: &str = "shardway.dev/requested-ips";
/// Tells a policy that was removed from the settings from one that a webhook or an administrator has set.
///
/// - Annotation on: Service of a Gateway that requests an `ipFamilyPolicy`
/// - Set by: Shardway
/// - Value: that policy
const REQUESTED_POLICY: &str = "shardway.dev/requested-ip-family-policy";
/// Shows the operator which pool's settings a Service has. The shards of a new pool get traffic only after the Service has changed.
///
/// - Annotation on: Service of a Gateway in an additional pool
/// - Set by: Shardway
/// - Value: the number of the pool; its shards begin at 1000 times this number
const POOL_NUMBER: &str = "shardway.dev/pool-number";

/// Returns the Service that a Gateway needs. `current` is its existing Service.
///
/// Returns `None` if there is no existing Service, and
/// - no listener is valid, because a Service needs a port, or
/// - `spec.addresses` is invalid.
///
/// In both cases an existing Service keeps the Gateway's address.
pub(crate) fn service(
    pool: &PoolKey,
    desired: &DesiredService,
    current: Option<&Service>,
) -> Option<Service> {
    let current = current.and_then(|current| current.spec.as_ref());
    let ports = if desired.ports.is_empty() {
        current_ports(current?)
    } else {
        let ports = desired.ports.iter();
        ports
            .map(|(port, target)| service_port(*port, IntOrString::Int(i32::from(*target))))
            .collect()
    };
    if ports.is_empty() {
        return None;
    }
    let mut annotations = desired.settings.annotations.clone();
    annotations.extend(desired.annotations.clone());
    let spec = spec(desired, ports, current)?;
    match &spec.load_balancer_class {
        Some(class) => annotations.insert(REQUESTED_CLASS.into(), class.clone()),
        None => annotations.remove(REQUESTED_CLASS),
    };
    let ips = spec.ip_families.iter().chain(&spec.cluster_ips).flatten();
    match Vec::from_iter(ips.map(String::as_str)).join(",") {
        ips if ips.is_empty() => annotations.remove(REQUESTED_IPS),
        ips => annotations.insert(REQUESTED_IPS.into(), ips),
    };
    match &spec.ip_family_policy {
        Some(policy) => annotations.insert(REQUESTED_POLICY.into(), policy.clone()),
        None => annotations.remove(REQUESTED_POLICY),
    };
    match desired.pool {
        PoolNumber::MAIN => annotations.remove(POOL_NUMBER),
        PoolNumber(number) => annotations.insert(POOL_NUMBER.into(), number.to_string()),
    };
    let mut service = Service {
        metadata: ObjectMeta {
            name: Some(service_name(&desired.gateway.name)),
            namespace: Some(desired.gateway.namespace.to_string()),
            labels: Some(labels(pool, desired)),
            annotations: Some(annotations),
            owner_references: Some(vec![owner(desired)]),
            ..ObjectMeta::default()
        },
        spec: Some(spec),
        status: None,
    };
    set_applied_hash(&mut service);
    Some(service)
}

/// The pool whose settings a Service has; `None` if another writer has damaged the annotation.
pub(crate) fn pool_of(service: &Service) -> Option<PoolNumber> {
    match service.annotations().get(POOL_NUMBER) {
        Some(number) => number.parse().ok().map(PoolNumber),
        None => Some(PoolNumber::MAIN),
    }
}

/// Name of a port in a Service and its EndpointSlices: `tcp-80`, `udp-53`.
pub(crate) fn port_name(port: PortKey) -> String {
    let transport = match port.transport {
        Transport::Tcp => "tcp",
        Transport::Udp => "udp",
    };
    format!("{transport}-{}", port.port)
}

/// The number and the protocol of a port of a Service.
pub(crate) fn port_key(port: &ServicePort) -> Option<PortKey> {
    let number = u16::try_from(port.port).ok()?;
    Some(match port.protocol.as_deref() {
        Some("UDP") => PortKey::udp(number),
        _ => PortKey::tcp(number),
    })
}

fn current_ports(current: &ServiceSpec) -> Vec<ServicePort> {
    let ports = current.ports.iter().flatten();
    let ports =
        ports.filter_map(|port| Some(service_port(port_key(port)?, port.target_port.clone()?)));
    ports.collect()
}

pub(crate) fn service_port(port: PortKey, target: IntOrString) -> ServicePort {
    ServicePort {
        name: Some(port_name(port)),
        protocol: Some(port.transport.as_str().into()),
        port: i32::from(port.port),
        target_port: Some(target),
        ..ServicePort::default()
    }
}

fn spec(
    desired: &DesiredService,
    mut ports: Vec<ServicePort>,
    current: Option<&ServiceSpec>,
) -> Option<ServiceSpec> {
    let settings = &desired.settings;
    let type_ = settings.service_type();
    let is_balancer = type_ == ServiceType::LoadBalancer;
    if type_ != ServiceType::ClusterIp {
        for port in &mut ports {
            let mut fixed = settings.node_ports.iter();
            let fixed = fixed.find(|fixed| fixed.port == port.port);
            port.node_port = fixed.map(|fixed| fixed.node_port);
        }
    }
    let ranges = &settings.load_balancer_source_ranges;
    let mut spec = ServiceSpec {
        type_: Some(type_.as_str().into()),
        ports: Some(ports),
        allocate_load_balancer_node_ports: is_balancer
            .then_some(settings.allocate_node_ports.unwrap_or(true)),
        load_balancer_class: settings.load_balancer_class.clone().filter(|_| is_balancer),
        load_balancer_source_ranges: (is_balancer && !ranges.is_empty()).then(|| ranges.clone()),
        external_traffic_policy: settings
            .external_traffic_policy
            .filter(|_| type_ != ServiceType::ClusterIp)
            .map(|policy| policy.as_str().into()),
        internal_traffic_policy: settings
            .internal_traffic_policy
            .map(|policy| policy.as_str().into()),
        ip_family_policy: settings
            .ip_family_policy
            .map(|policy| policy.as_str().into()),
        ip_families: names(&settings.ip_families),
        traffic_distribution: settings.traffic_distribution.map(|of| of.as_str().into()),
        ..ServiceSpec::default()
    };
    match (requested(desired), current) {
        (Ok(ips), _) => request(&mut spec, &ips, is_balancer),
        (Err(_), Some(current)) if is_balancer => {
            spec.load_balancer_ip.clone_from(&current.load_balancer_ip);
        }
        (Err(_), Some(_)) => {}
        (Err(_), None) => return None,
    }
    if is_requested_by_annotation(desired) {
        spec.load_balancer_ip = None;
    }
    // MetalLB assigns nothing to a dual-stack Service that requests one address.
    let has_one_family = spec.ip_families.as_ref().is_some_and(|all| all.len() == 1);
    let prefers_both = settings.ip_family_policy == Some(FamilyPolicy::PreferDualStack);
    if spec.load_balancer_ip.is_some() && has_one_family && prefers_both {
        spec.ip_family_policy = Some(FamilyPolicy::SingleStack.as_str().into());
    }
    close_families_without_range(&mut spec, current);
    Some(spec)
}

/// Adds a source range without clients for each IP family that has none. kube-proxy reads only the
/// ranges of its own family, and admits all clients if there are none.
///
/// A family that the Service neither has nor requests gets none: some load balancers refuse it.
pub(crate) fn close_families_without_range(spec: &mut ServiceSpec, current: Option<&ServiceSpec>) {
    let policy = spec.ip_family_policy.as_deref();
    let requests_both = policy.is_some_and(|policy| policy != FamilyPolicy::SingleStack.as_str());
    let existing = current.and_then(|current| current.ip_families.as_ref());
    let named: Vec<&String> = spec.ip_families.iter().chain(existing).flatten().collect();
    let Some(ranges) = &mut spec.load_balancer_source_ranges else {
        return;
    };
    for (family, no_client) in [(Family::V4, "0.0.0.0/32"), (Family::V6, "::/128")] {
        let is_used = requests_both || named.iter().any(|name| *name == family.as_str());
        let has_range = ranges
            .iter()
            .any(|range| range_family(range) == Some(family));
        if is_used && !has_range {
            ranges.push(no_client.to_owned());
        }
    }
}

fn range_family(range: &str) -> Option<Family> {
    let (address, _) = range.trim().split_once('/')?;
    // Kubernetes counts `::ffff:10.0.0.0` as IPv4.
    Some(family(address.parse::<IpAddr>().ok()?.to_canonical()))
}

/// Requests IP addresses for the Service, and their IP families unless the settings contain some.
fn request(spec: &mut ServiceSpec, ips: &[IpAddr], is_balancer: bool) {
    let Some(first) = ips.first() else {
        return;
    };
    if is_balancer {
        spec.load_balancer_ip = Some(first.to_string());
    } else {
        spec.cluster_ip = Some(first.to_string());
        spec.cluster_ips = Some(ips.iter().map(ToString::to_string).collect());
    }
    if spec.ip_families.is_none() {
        let families: Vec<Family> = ips.iter().map(|ip| family(*ip)).collect();
        if families.len() > 1 {
            spec.ip_family_policy = Some(FamilyPolicy::RequireDualStack.as_str().into());
        }
        spec.ip_families = names(&families);
    }
}

fn names(families: &[Family]) -> Option<Vec<String>> {
    let names = families.iter().map(|family| family.as_str().to_owned());
    (!families.is_empty()).then(|| names.collect())
}

/// Returns the IP families that the API server has assigned to a Service.
pub(crate) fn families(service: &Service) -> Vec<Family> {
    let spec = service.spec.as_ref();
    let names = spec.and_then(|spec| spec.ip_families.as_ref());
    names
        .into_iter()
        .flatten()
        .map(|name| {
            if name == "IPv6" {
                Family::V6
            } else {
                Family::V4
            }
        })
        .collect()
}

/// Takes over the immutable fields that admission has changed. Otherwise, each new Service would differ again, and be deleted.
pub(crate) fn keep_admitted_fields(current: &Service, desired: &mut Service) {
    let [is_same_class, are_same_ips] = [REQUESTED_CLASS, REQUESTED_IPS]
        .map(|key| current.annotations().get(key) == desired.annotations().get(key));
    let (Some(current), Some(desired)) = (&current.spec, &mut desired.spec) else {
        return;
    };
    if is_same_class && current.type_ == desired.type_ {
        desired
            .load_balancer_class
            .clone_from(&current.load_balancer_class);
    }
    if are_same_ips && desired.ip_families.is_some() {
        desired.ip_families.clone_from(&current.ip_families);
    }
    if are_same_ips && desired.cluster_ips.is_some() {
        desired.cluster_ip.clone_from(&current.cluster_ip);
        desired.cluster_ips.clone_from(&current.cluster_ips);
    }
}

/// Requests the default policy for IP families if the settings have lost theirs, or come from another
/// pool. Kubernetes keeps the policy in an update that has none.
///
/// Other writes have none, so that a Service keeps a second address that it has from an earlier
/// release, a webhook or an administrator.
pub(crate) fn reset_family_policy(current: &Service, desired: &mut Service) {
    let is_outdated = current.annotations().contains_key(REQUESTED_POLICY)
        || pool_of(current) != pool_of(desired);
    if is_outdated && let Some(spec) = &mut desired.spec {
        spec.ip_family_policy
            .get_or_insert_with(|| FamilyPolicy::SingleStack.as_str().into());
    }
}

/// Gives TCP and UDP on one port the same node port, as Kubernetes does only for a new Service.
/// Some load balancers send both protocols to one node port.
///
/// Each write must repeat these numbers: Kubernetes does not keep an omitted node port that another
/// entry names. Fixed node ports take precedence.
pub(crate) fn share_node_ports(current: &Service, desired: &mut Service) {
    let (Some(current), Some(desired)) = (&current.spec, &mut desired.spec) else {
        return;
    };
    let has_type = |type_: ServiceType| desired.type_.as_deref() == Some(type_.as_str());
    if has_type(ServiceType::ClusterIp) {
        return;
    }
    // The controller of a load balancer follows a changed node port. With the type NodePort, a
    // person has copied the number to somewhere else.
    let keeps_own = has_type(ServiceType::NodePort);
    let fixed: Vec<i32> = desired
        .ports
        .iter()
        .flatten()
        .filter_map(|port| port.node_port)
        .collect();
    let node_port = |key: PortKey| {
        let mut ports = current.ports.iter().flatten();
        let number = ports.find(|port| port_key(port) == Some(key))?.node_port;
        number.filter(|number| !fixed.contains(number))
    };
    let keys: Vec<PortKey> = desired
        .ports
        .iter()
        .flatten()
        .filter_map(port_key)
        .collect();
    for port in desired.ports.iter_mut().flatten() {
        let Some(key) = port_key(port) else { continue };
        let both = [PortKey::tcp(key.port), PortKey::udp(key.port)];
        if port.node_port.is_none() && both.iter().all(|key| keys.contains(key)) {
            let own = node_port(key).filter(|_| keeps_own);
            port.node_port = own.or_else(|| both.into_iter().find_map(node_port));
        }
    }
}

/// Returns an immutable field that differs. The current Service must then be deleted before the desired one is created.
pub(crate) fn immutable_difference(current: &Service, desired: &Service) -> Option<&'static str> {
    let (current, desired) = (current.spec.as_ref()?, desired.spec.as_ref()?);
    if let Some(ips) = &desired.cluster_ips {
        let current = current.cluster_ips.as_ref();
        if !current.is_some_and(|current| current.starts_with(ips)) {
            return Some("clusterIPs");
        }
    }
    let first = |spec: &ServiceSpec| spec.ip_families.as_ref().and_then(|of| of.first().cloned());
    if let (Some(current), Some(desired)) = (first(current), first(desired))
        && current != desired
    {
        return Some("ipFamilies");
    }
    let are_balancers = [current, desired]
        .iter()
        .all(|spec| spec.type_.as_deref() == Some("LoadBalancer"));
    (are_balancers && current.load_balancer_class != desired.load_balancer_class)
        .then_some("loadBalancerClass")
}
