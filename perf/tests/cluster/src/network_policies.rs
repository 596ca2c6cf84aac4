//! Enforces NetworkPolicies on a node, with kube-network-policies.

use std::fs;
use std::path::PathBuf;

use anyhow::Context;

use crate::address::API_SERVER;
use crate::node::Node;
use crate::process::{self, Namespaces};
use crate::run::run;
use crate::{Cluster, network};

const QUEUE: &str = "98";

/// Needs the account in `addons/accounts.yaml`.
pub(crate) fn start(cluster: &Cluster, node: Node) -> anyhow::Result<()> {
    // The program reads its credentials only where a pod has them.
    let holder = process::find(cluster, &node.holder()).context("the cluster is not up")?;
    let folder = PathBuf::from(format!(
        "/proc/{}/root/run/secrets/kubernetes.io/serviceaccount",
        holder.id
    ));
    fs::create_dir_all(&folder)?;
    let token = cluster.kubectl(&[
        "create",
        "token",
        "network-policies",
        "-n",
        "kube-system",
        "--duration=8760h",
    ])?;
    fs::write(folder.join("token"), token)?;
    fs::copy(cluster.pki().join("ca.crt"), folder.join("ca.crt"))?;
    let arguments = [
        format!("KUBERNETES_SERVICE_HOST={}", API_SERVER.ip()),
        format!("KUBERNETES_SERVICE_PORT={}", API_SERVER.port()),
        cluster
            .bin()
            .join("kube-network-policies")
            .display()
            .to_string(),
        format!("-hostname-override={}", node.name()),
        format!("-nfqueue-id={QUEUE}"),
        "-disable-nri".into(),
        "-netfilter-bug-1766-fix=false".into(),
    ];
    process::start(
        cluster,
        &node.process("network-policies"),
        Namespaces::Node(node),
        "env".into(),
        &arguments,
    )?;
    // Its own rule needs the queue of nftables, which some kernels lack. This one sends it the first packet of each connection.
    let rule = [
        "-t",
        "mangle",
        "-I",
        "FORWARD",
        "-m",
        "conntrack",
        "--ctstate",
        "NEW",
        "-j",
        "NFQUEUE",
        "--queue-num",
        QUEUE,
    ];
    network::inside(&node.network(cluster), || {
        ["iptables", "ip6tables"]
            .iter()
            .try_for_each(|program| run(program, &rule).map(drop))
    })
}
