//! `routability` in the addresses of a Gateway (GEP-5093). [pure]

use api::condition::Reason;
use api_pool::ServiceType;

use crate::desired::RequestedAddress;
use crate::observed::{AddressKind, Problem, StatusAddress};

/// A cluster IP.
pub(crate) const CLUSTER: &str = "Cluster";
/// Any address, for conformance tests.
const SENTINEL: &str = "testing.x-k8s.io/sentinel";

/// The type of a Gateway's Service. It is reachable from outside only if an entry asks for the default kind of address.
pub fn service_type(configured: ServiceType, requested: &[RequestedAddress]) -> ServiceType {
    if requested.is_empty() || requested.iter().any(RequestedAddress::is_default) {
        configured
    } else {
        ServiceType::ClusterIp
    }
}

impl RequestedAddress {
    /// Whether it asks for the kind of address that the type of the Service provides.
    pub(crate) fn is_default(&self) -> bool {
        self.routability.is_empty() || self.routability == SENTINEL
    }
}

/// The problem of a Service that the API server has rejected. The GEP has its own reason for a cluster IP that cannot be used.
pub(crate) fn rejection(requested: &[RequestedAddress], mut problem: Problem) -> Problem {
    if problem.reason == Reason::AddressNotUsable
        && requested.iter().any(|entry| entry.routability == CLUSTER)
    {
        problem.reason = Reason::AddressNotAssigned;
    }
    problem
}

/// Gives each entry its own address: a cluster IP, or one of the `default` addresses of the Service. Returns these addresses, and the
/// problem if an entry has none.
pub(crate) fn satisfy(
    requested: &[RequestedAddress],
    default: &[StatusAddress],
    cluster_ips: &[StatusAddress],
) -> (Vec<StatusAddress>, Option<Problem>) {
    let (mut assigned, mut missing) = (Vec::<StatusAddress>::new(), Vec::new());
    let mut entries: Vec<_> = requested.iter().enumerate().collect();
    // Entries without a value must not take the address that another entry names.
    entries.sort_by_key(|(_, entry)| entry.value.is_empty());
    for (index, entry) in entries {
        let candidates = match entry.routability.as_str() {
            CLUSTER => cluster_ips,
            _ if entry.is_default() => default,
            other => {
                missing.push(format!("spec.addresses[{index}]: routability {other} is not supported; use {CLUSTER} or remove it"));
                continue;
            }
        };
        let mut free = candidates.iter().filter(|address| {
            address.kind == AddressKind::IpAddress
                && assigned.iter().all(|taken| taken.value != address.value)
        });
        match free.find(|address| {
            entry.value.is_empty()
                || entry.value.parse::<std::net::IpAddr>() == address.value.parse()
        }) {
            Some(address) if entry.routability == SENTINEL => assigned.push(StatusAddress {
                routability: SENTINEL,
                ..address.clone()
            }),
            Some(address) => assigned.push(address.clone()),
            None => missing.push(format!(
                "spec.addresses[{index}]: the Service has no such address"
            )),
        }
    }
    let reason = if assigned.is_empty() {
        Reason::AddressNotAssigned
    } else {
        Reason::PartiallyAssigned
    };
    (
        assigned,
        (!missing.is_empty()).then(|| Problem {
            reason,
            message: missing.join("; "),
        }),
    )
}
