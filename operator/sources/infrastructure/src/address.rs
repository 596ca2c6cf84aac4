//! Requested and assigned addresses of a Gateway. [pure]

use std::net::IpAddr;

use api::condition::Reason;
use api::condition::messages::waiting_for_address;
use api_pool::{Family, ServiceType};
use k8s_openapi::api::core::v1::Service;

use crate::desired::DesiredService;
use crate::name::service_name;
use crate::observed::{AddressKind, Problem, StatusAddress};
use crate::routability::{CLUSTER, satisfy};

/// MetalLB's annotations for the addresses of a Service: the current name and the deprecated one.
const METALLB_ADDRESSES: [&str; 2] = [
    "metallb.io/loadBalancerIPs",
    "metallb.universe.tf/loadBalancerIPs",
];

/// Returns the IP addresses that a Gateway requests. Empty if any address will do.
///
/// A load balancer can be asked for one address. With MetalLB's annotation, or with another type, a Service can have one address of each IP
/// family.
///
/// # Errors
/// A [`Problem`] with a reason of the Gateway API: `UnsupportedAddress` for a type, `AddressNotUsable` for a value.
///
/// Source: gateway-api v1 `GatewaySpec.addresses`.
pub(crate) fn requested(desired: &DesiredService) -> Result<Vec<IpAddr>, Problem> {
    let mut ips: Vec<IpAddr> = Vec::new();
    let unsupported = desired.addresses.iter().find(|of| of.type_ != "IPAddress");
    if let Some(address) = unsupported {
        return Err(Problem {
            reason: Reason::UnsupportedAddress,
            message: format!(
                "spec.addresses: type {} is not supported; use IPAddress",
                address.type_
            ),
        });
    }
    let is_balancer = desired.settings.service_type() == ServiceType::LoadBalancer;
    let values = desired
        .addresses
        .iter()
        .filter(|address| address.is_default() || address.routability == CLUSTER && !is_balancer)
        .map(|address| &address.value);
    for value in values.filter(|value| !value.is_empty()) {
        let ip = parse(value)?;
        if !ips.contains(&ip) {
            ips.push(ip);
        }
    }
    check_number(is_balancer && !is_requested_by_annotation(desired), &ips)?;
    check_families(&desired.settings.ip_families, &ips)?;
    Ok(ips)
}

/// Whether an annotation requests the addresses of the load balancer. MetalLB rejects a Service that also has `loadBalancerIP`.
pub(crate) fn is_requested_by_annotation(desired: &DesiredService) -> bool {
    METALLB_ADDRESSES.iter().any(|name| {
        let of_pool = desired.settings.annotations.get(*name);
        let value = desired.annotations.get(*name).or(of_pool);
        value.is_some_and(|value| !value.is_empty())
    })
}

fn parse(value: &str) -> Result<IpAddr, Problem> {
    let ip = value
        .parse::<IpAddr>()
        .map_err(|_| not_usable(format!("{value:?} is not an IP address")))?;
    if ip.is_unspecified() || ip.is_loopback() || ip.is_multicast() {
        return Err(not_usable(format!("clients cannot reach {ip}")));
    }
    Ok(ip)
}

fn check_number(only_one: bool, ips: &[IpAddr]) -> Result<(), Problem> {
    match ips {
        [] | [_] => Ok(()),
        [first, ..] if only_one => Err(not_usable(format!(
            "a load balancer has one address; keep only {first}"
        ))),
        [first, second] if family(*first) != family(*second) => Ok(()),
        _ => Err(not_usable(
            "a Service has at most one address of each IP family; remove the others".into(),
        )),
    }
}

fn check_families(families: &[Family], ips: &[IpAddr]) -> Result<(), Problem> {
    let other = ips.iter().find(|ip| !families.contains(&family(**ip)));
    match other {
        Some(ip) if !families.is_empty() => {
            let names: Vec<&str> = families.iter().map(|family| family.as_str()).collect();
            let names = names.join(", ");
            Err(not_usable(format!(
                "{ip} does not belong to the IP families of the Service ({names})"
            )))
        }
        _ => Ok(()),
    }
}

fn not_usable(message: String) -> Problem {
    Problem {
        reason: Reason::AddressNotUsable,
        message: format!("spec.addresses: {message}"),
    }
}

/// IP family of an address.
pub(crate) fn family(ip: IpAddr) -> Family {
    if ip.is_ipv4() { Family::V4 } else { Family::V6 }
}

/// Returns the addresses of a Service: those of its load balancer, or its cluster IPs.
pub(crate) fn assigned(service: &Service) -> Vec<StatusAddress> {
    let spec = service.spec.as_ref();
    if spec.and_then(|spec| spec.type_.as_deref()) == Some("LoadBalancer") {
        let status = service.status.as_ref();
        let balancer = status.and_then(|status| status.load_balancer.as_ref());
        let ingress = balancer.and_then(|balancer| balancer.ingress.as_ref());
        let addresses = ingress.into_iter().flatten().filter_map(|ingress| {
            let ip = ingress.ip.as_ref().filter(|ip| !ip.is_empty());
            let hostname = ingress.hostname.as_ref().filter(|name| !name.is_empty());
            ip.map(|ip| (AddressKind::IpAddress, ip))
                .or(hostname.map(|name| (AddressKind::Hostname, name)))
        });
        return addresses.map(status_address).collect();
    }
    cluster_ips(service)
}

fn cluster_ips(service: &Service) -> Vec<StatusAddress> {
    let ips = service
        .spec
        .as_ref()
        .and_then(|spec| spec.cluster_ips.as_ref());
    let ips = ips.into_iter().flatten();
    // The value of a headless Service is `None`, as text.
    ips.filter(|ip| ip.parse::<IpAddr>().is_ok())
        .map(|ip| StatusAddress {
            routability: CLUSTER,
            ..status_address((AddressKind::IpAddress, ip))
        })
        .collect()
}

fn status_address((kind, value): (AddressKind, &String)) -> StatusAddress {
    StatusAddress {
        kind,
        value: value.clone(),
        routability: "",
    }
}

/// The addresses for the status of a Gateway, and why they are not the requested ones.
pub(crate) fn reported(
    desired: &DesiredService,
    service: Option<&Service>,
) -> (Vec<StatusAddress>, Option<Problem>) {
    let addresses = service.map(assigned).unwrap_or_default();
    if let Some(metadata) = service.map(|service| &service.metadata)
        && addresses.is_empty()
        && metadata.deletion_timestamp.is_some()
    {
        let message = format!(
            "Service {} is being deleted, and is created again when its finalizers are gone: {}",
            service_name(&desired.gateway.name),
            metadata
                .finalizers
                .as_deref()
                .unwrap_or_default()
                .join(", ")
        );
        return (
            addresses,
            Some(Problem {
                reason: Reason::AddressNotAssigned,
                message,
            }),
        );
    }
    if let Some(service) = service
        && desired
            .addresses
            .iter()
            .any(|address| !address.routability.is_empty())
        && requested(desired).is_ok()
    {
        return satisfy(&desired.addresses, &addresses, &cluster_ips(service));
    }
    let problem = problem(desired, &addresses);
    (addresses, problem)
}

/// Compares the assigned addresses of a Gateway with the requested ones.
pub(crate) fn problem(desired: &DesiredService, assigned: &[StatusAddress]) -> Option<Problem> {
    let requested = match requested(desired) {
        Ok(requested) => requested,
        Err(problem) => return Some(problem),
    };
    if desired.ports.is_empty() && assigned.is_empty() {
        return Some(Problem {
            reason: Reason::Invalid,
            message: "no listener is valid, so the Gateway has no Service and no address".into(),
        });
    }
    let source = match desired.settings.service_type() {
        ServiceType::LoadBalancer => "load balancer",
        _ => "Service",
    };
    let is_assigned = |ip: &IpAddr| assigned.iter().any(|of| of.value.parse() == Ok(*ip));
    let missing = requested.iter().find(|ip| !is_assigned(ip));
    let (reason, message) = match (missing, assigned.first()) {
        (Some(ip), None) => (
            Reason::AddressNotAssigned,
            waiting_for_address(
                &format!("spec.addresses: the {source} has not assigned {ip}"),
                None,
            ),
        ),
        (Some(ip), Some(other)) => (
            Reason::AddressNotUsable,
            format!(
                "spec.addresses: the {source} has assigned {} instead of {ip}",
                other.value
            ),
        ),
        (None, None) if desired.settings.service_type() == ServiceType::LoadBalancer => (
            Reason::AddressNotAssigned,
            waiting_for_address(
                "the load balancer has not assigned an address",
                Some(&format!(
                    "if this lasts, see the Events of Service {}: the cluster \
                 needs a load balancer controller, and ServiceLB of k3s gives each port to only one Service",
                    service_name(&desired.gateway.name)
                )),
            ),
        ),
        (None, None) => (
            Reason::AddressNotAssigned,
            waiting_for_address(&format!("the {source} has not assigned an address"), None),
        ),
        (None, Some(_)) => return None,
    };
    Some(Problem { reason, message })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

    use api::condition::messages::is_waiting_for_address;
    use serde_json::json;

    use super::*;
    use crate::tests::desired;

    #[test]
    fn only_the_wait_for_a_first_address_is_normal() {
        let deleted =
            json!({"deletionTimestamp": "2026-01-01T00:00:00Z", "finalizers": ["a.test/cleanup"]});
        for (metadata, is_normal, text) in [
            (json!({}), true, "has not assigned an address"),
            (deleted, false, "finalizers are gone: a.test/cleanup"),
        ] {
            let service: Service = serde_json::from_value(json!({"metadata": metadata})).unwrap();
            let Problem { reason, message } = reported(&desired(), Some(&service)).1.unwrap();
            assert!(message.contains(text), "{message}");
            assert_eq!(
                is_waiting_for_address(reason, &message),
                is_normal,
                "{message}"
            );
        }
    }
}
