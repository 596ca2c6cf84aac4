//! The nodes, the load balancer and the IP families of a cluster.

use std::fs;

use anyhow::Context;
use clap::ValueEnum;
use serde::{Deserialize, Serialize};

use crate::Cluster;
use crate::node::Node;

/// Most nodes. Each needs about 300 MiB.
pub const NODES_MAX: u8 = 9;

/// What `up` creates.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Layout {
    /// Number of nodes. Several nodes have their own network namespaces, and enforce NetworkPolicies.
    pub nodes: u8,
    /// What serves the Services of type LoadBalancer.
    pub load_balancer: Balancer,
    /// Of pods and Services.
    pub ip_family: IpFamily,
}

/// What serves the Services of type LoadBalancer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
pub enum Balancer {
    /// kube-proxy, which follows each change at once
    Instant,
    /// HAProxy, with a health check each second
    Haproxy,
    /// HAProxy, with the delays of a Network Load Balancer of AWS
    Aws,
}

/// The IP families of pods and Services.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
pub enum IpFamily {
    /// IPv4 first, and IPv6
    Dual,
    /// Only IPv4
    Ipv4,
    /// Only IPv6
    Ipv6,
}

impl IpFamily {
    /// The values for these families, the primary one first.
    pub(crate) fn select<T>(self, of_ipv4: T, of_ipv6: T) -> Vec<T> {
        match self {
            Self::Dual => vec![of_ipv4, of_ipv6],
            Self::Ipv4 => vec![of_ipv4],
            Self::Ipv6 => vec![of_ipv6],
        }
    }

    /// The value for the primary family.
    pub(crate) fn primary<T>(self, of_ipv4: T, of_ipv6: T) -> T {
        if self == Self::Ipv6 { of_ipv6 } else { of_ipv4 }
    }
}

impl Layout {
    /// The default: one node.
    pub const ONE_NODE: Self = Self {
        nodes: 1,
        load_balancer: Balancer::Instant,
        ip_family: IpFamily::Dual,
    };

    /// All nodes.
    pub fn all_nodes(self) -> impl Iterator<Item = Node> + Clone {
        (0..self.nodes).map(move |number| Node::new(number, self.nodes == 1))
    }

    /// The layout with which a cluster was started; `None` if it is down.
    pub fn of(cluster: &Cluster) -> Option<Self> {
        let text = fs::read_to_string(cluster.state().join("layout.json")).ok();
        let read = text.and_then(|text| serde_json::from_str(&text).ok());
        read.or(cluster.state().exists().then_some(Self::ONE_NODE))
    }

    pub(crate) fn record(self, cluster: &Cluster) -> anyhow::Result<()> {
        let file = cluster.state().join("layout.json");
        fs::write(&file, serde_json::to_string(&self)?)
            .with_context(|| format!("write {}", file.display()))
    }
}
