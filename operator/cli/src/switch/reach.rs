//! Whether the new address of an Ingress has the clients of its old one. [pure]

use std::collections::BTreeSet;
use std::net::IpAddr;

use operator_objects::Document;
use serde_json::Value;

use crate::objects::list;

/// The cluster IPs of all Services.
#[derive(Default)]
pub(super) struct ClusterIps(BTreeSet<IpAddr>);

/// Who can reach an IP, from the fewest clients to the most.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Reach {
    Cluster,
    Private,
    Public,
}

impl ClusterIps {
    pub(super) fn of(services: &[Document]) -> Self {
        let all = services
            .iter()
            .flat_map(|service| list(&service.object["spec"]["clusterIPs"]));
        Self(all.filter_map(|ip| ip.as_str()?.parse().ok()).collect())
    }

    /// A problem if `addresses`, which are separated by commas, have other clients than those in
    /// the status. The name of a load balancer does not tell its clients.
    pub(super) fn other_clients(&self, ingress: &Value, addresses: &str) -> Option<String> {
        let status = list(&ingress["status"]["loadBalancer"]["ingress"]);
        let (old_reach, old) = self.widest(status.filter_map(|entry| entry["ip"].as_str()))?;
        let (new_reach, new) = self.widest(addresses.split(','))?;
        (old_reach != new_reach).then(|| {
            format!(
                "its clients use {} {old}, but Shardway has {} {new}, so check `service` of its class",
                old_reach.noun(),
                new_reach.noun()
            )
        })
    }

    fn widest<'a>(&self, addresses: impl Iterator<Item = &'a str>) -> Option<(Reach, IpAddr)> {
        let ips = addresses.filter_map(|address| address.parse().ok());
        ips.map(|ip| (self.reach(ip), ip)).max()
    }

    fn reach(&self, ip: IpAddr) -> Reach {
        let is_private = match ip {
            // Tailscale and some clouds use 100.64.0.0/10 (RFC 6598).
            IpAddr::V4(ip) => {
                ip.is_private() || ip.is_link_local() || matches!(ip.octets(), [100, 64..128, ..])
            }
            IpAddr::V6(ip) => ip.is_unique_local() || ip.is_unicast_link_local(),
        };
        if self.0.contains(&ip) {
            Reach::Cluster
        } else if is_private || ip.is_loopback() {
            Reach::Private
        } else {
            Reach::Public
        }
    }
}

impl Reach {
    fn noun(self) -> &'static str {
        match self {
            Self::Cluster => "the cluster IP",
            Self::Private => "the private address",
            Self::Public => "the public address",
        }
    }
}

#[cfg(test)]
mod tests {
    use api::Kind;
    use serde_json::json;

    use super::*;

    #[test]
    fn a_host_neither_becomes_public_nor_loses_its_clients() {
        let spec = json!({"spec": {"clusterIPs": ["10.96.0.8", "10.96.0.9", "None"]}});
        let service = operator_ingress::document(&Kind::Service.object("a", "b"), "v1", spec);
        let cluster_ips = ClusterIps::of(&[service]);
        for (old, new, expected) in [
            (
                json!({"ip": "10.0.0.1"}),
                "203.0.113.1",
                Some("the public address 203.0.113.1"),
            ),
            (
                json!({"ip": "100.64.0.1"}),
                "10.0.0.2,2001:db8::1",
                Some("the public address 2001:db8::1"),
            ),
            (
                json!({"ip": "203.0.113.1"}),
                "fd00::1",
                Some("the private address fd00::1"),
            ),
            (
                json!({"ip": "192.168.1.5"}),
                "10.96.0.9",
                Some("the cluster IP 10.96.0.9"),
            ),
            (json!({"ip": "10.96.0.8"}), "10.96.0.9", None),
            (json!({"ip": "10.0.0.1"}), "192.168.0.1", None),
            (json!({"ip": "203.0.113.1"}), "203.0.113.2,fd00::1", None),
            (json!({"hostname": "old.test"}), "203.0.113.2", None),
            (json!({"ip": "10.0.0.1"}), "new.test", None),
        ] {
            let ingress = json!({"status": {"loadBalancer": {"ingress": [old]}}});
            let problem = cluster_ips.other_clients(&ingress, new);
            let found = problem
                .as_deref()
                .and_then(|text| text.split_once("Shardway has ")?.1.split(',').next());
            assert_eq!(found, expected, "{old} {new}");
        }
    }
}
