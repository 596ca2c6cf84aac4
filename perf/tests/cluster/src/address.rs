//! Addresses in the cluster's network namespace. The namespace is isolated, so all clusters use the same addresses.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

/// Address of the control plane, and of an only node.
pub const NODE: &str = "10.99.0.1";
/// The same for IPv6.
pub const NODE_6: &str = "fd00:10:99::1";
/// Address of the API server.
pub const API_SERVER: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::new(10, 99, 0, 1)), 6443);
/// URL of etcd.
pub const ETCD: &str = "http://127.0.0.1:2379";
/// Address range of pods.
pub const PODS: &str = "10.244.0.0/16";
/// IPv6 address range of pods.
pub const PODS_6: &str = "fd00:10:244::/64";
/// Range of cluster IPs.
pub const SERVICES: &str = "10.96.0.0/16";
/// IPv6 range of cluster IPs.
pub const SERVICES_6: &str = "fd00:10:96::/112";
/// The first address in [`SERVICES`]. The API server uses it for the Service `kubernetes`.
pub const KUBERNETES_SERVICE: &str = "10.96.0.1";
/// The same in a cluster with only IPv6.
pub const KUBERNETES_SERVICE_6: &str = "fd00:10:96::1";
/// Address of the cluster's DNS.
pub const DNS: &str = "10.96.0.10";
/// The same in a cluster with only IPv6.
pub const DNS_6: &str = "fd00:10:96::a";
/// Address range of load balancers.
pub const LOAD_BALANCERS: &str = "10.98.0.0/24";
/// IPv6 address range of load balancers.
pub const LOAD_BALANCERS_6: &str = "fd00:10:98::/120";
