//! Takes a node out of the cluster, and brings it back.

use anyhow::ensure;

use crate::node::Node;
use crate::run::run;
use crate::{Cluster, containerd, network, process, sweep};

/// Evicts the pods of a node within their PodDisruptionBudgets, and keeps new ones away.
///
/// # Errors
/// Returns the error of `kubectl drain`.
pub fn drain(cluster: &Cluster, node: Node) -> anyhow::Result<()> {
    let flags = [
        "--ignore-daemonsets",
        "--delete-emptydir-data",
        "--timeout=10m",
    ];
    cluster
        .kubectl(&[&["drain", &node.name()][..], &flags].concat())
        .map(drop)
}

/// Drops all packets from and to a node. Its programs continue.
///
/// # Errors
/// Returns an error for an only node, which has no network of its own.
pub fn cut_off(cluster: &Cluster, node: Node) -> anyhow::Result<()> {
    ensure!(
        !node.is_alone(),
        "this needs several nodes; use `up --nodes 3`"
    );
    let link = node.name();
    let table = format!(
        "table inet {} {{
            chain from {{ type filter hook prerouting priority raw; iifname {link:?} drop; }}
            chain to {{ type filter hook postrouting priority raw; oifname {link:?} drop; }}
        }}",
        table(node)
    );
    cluster.inside(|| run("nft", &[&table]).map(drop))
}

/// Ends all programs of a node as a loss of power does: no peer gets a last packet.
///
/// # Errors
/// As [`cut_off`]; also if a process does not end.
pub fn kill(cluster: &Cluster, node: Node) -> anyhow::Result<()> {
    cut_off(cluster, node)?;
    let holder = process::find(cluster, &node.holder());
    // The kubelet may start a container before it is killed. The second round finds it.
    for _ in 0..2 {
        let mut all = sweep::of_node(cluster, node)?;
        all.retain(|process| Some(*process) != holder);
        process::kill(&all)?;
    }
    // A new kernel would not know the connections of the old one.
    network::inside(&node.network(cluster), || {
        run("conntrack", &["--flush"]).map(drop)
    })
}

/// Ends each of the outages above.
///
/// # Errors
/// Returns an error if a program does not start, or if the API server does not answer.
pub fn restore(cluster: &Cluster, node: Node) -> anyhow::Result<()> {
    // The table is added first, because the deletion of a missing one fails.
    let removal = format!("add table inet {0}; delete table inet {0}", table(node));
    cluster.inside(|| run("nft", &[&removal]).map(drop))?;
    for name in process::names(cluster) {
        if name.starts_with(&node.process("")) && process::find(cluster, &name).is_none() {
            process::restart(cluster, &name)?;
            // It is the first name. The kubelet ends without it.
            containerd::wait_ready(cluster, node)?;
        }
    }
    cluster.kubectl(&["uncordon", &node.name()]).map(drop)
}

fn table(node: Node) -> String {
    format!("cut-off-{}", node.name())
}
