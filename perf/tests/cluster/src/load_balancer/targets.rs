//! The listeners of a cloud's load balancer for a Service, and their targets. [pure]
//!
//! Source: the AWS Load Balancer Controller, for a Network Load Balancer.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};

use serde_json::Value;

const TARGET_TYPE: &str = "service.beta.kubernetes.io/aws-load-balancer-nlb-target-type";

/// A TCP port at an address of a Service.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Listener {
    pub(super) address: SocketAddr,
    pub(super) mode: Mode,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Mode {
    /// The node port on all nodes. The check opens a connection to it.
    NodePorts,
    /// The same, but the check asks kube-proxy at this port whether its node has a ready endpoint.
    Local { check_port: u16 },
    /// The ready endpoints.
    Pods,
}

pub(super) fn listeners(
    service: &Value,
    nodes: &Value,
    slices: &Value,
) -> Vec<(Listener, BTreeSet<SocketAddr>)> {
    let spec = &service["spec"];
    let mode = match port(&spec["healthCheckNodePort"]) {
        _ if service["metadata"]["annotations"][TARGET_TYPE] == "ip" => Mode::Pods,
        Some(check_port) => Mode::Local { check_port },
        None => Mode::NodePorts,
    };
    let own =
        list(&service["status"]["loadBalancer"]["ingress"]).filter(|of| of["ipMode"] == "Proxy");
    let mut all = Vec::new();
    for own in own.filter_map(|entry| ip(&entry["ip"])) {
        for entry in list(&spec["ports"]).filter(|of| of["protocol"] == "TCP") {
            let mut targets = match mode {
                Mode::Pods => pods(service, &entry["name"], slices),
                _ => node_ports(port(&entry["nodePort"]), nodes),
            };
            targets.retain(|target| target.is_ipv4() == own.is_ipv4());
            let address = SocketAddr::new(own, port(&entry["port"]).unwrap_or_default());
            all.push((Listener { address, mode }, targets));
        }
    }
    all
}

fn node_ports(port: Option<u16>, nodes: &Value) -> BTreeSet<SocketAddr> {
    let addresses = list(&nodes["items"]).flat_map(|node| list(&node["status"]["addresses"]));
    addresses
        .filter_map(|of| Some((ip(&of["address"])?, port?).into()))
        .collect()
}

fn pods(service: &Value, port_name: &Value, slices: &Value) -> BTreeSet<SocketAddr> {
    let own = list(&slices["items"]).filter(|slice| {
        let (of_slice, of_service) = (&slice["metadata"], &service["metadata"]);
        of_slice["namespace"] == of_service["namespace"]
            && of_slice["labels"]["kubernetes.io/service-name"] == of_service["name"]
    });
    let name = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let targets = own.flat_map(|slice| {
        let entry = list(&slice["ports"]).find(|of| name(&of["name"]) == name(port_name));
        let number = entry.and_then(|entry| port(&entry["port"]));
        let ready = list(&slice["endpoints"]).filter(|of| of["conditions"]["ready"] != false);
        ready.filter_map(move |of| Some((ip(&of["addresses"][0])?, number?).into()))
    });
    targets.collect()
}

pub(super) fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

fn ip(value: &Value) -> Option<IpAddr> {
    value.as_str()?.parse().ok()
}

fn port(value: &Value) -> Option<u16> {
    value.as_u64()?.try_into().ok()
}
