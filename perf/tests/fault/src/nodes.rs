//! Faults in a cluster with three nodes. Each has traffic in all three modes of the load balancer.

pub(crate) mod outages;
pub(crate) mod planned;

use std::collections::BTreeSet;
use std::net::SocketAddr;

use perf_cluster::install::{NAMESPACE, POOL};
use perf_cluster::load_balancer::proxies::healthy_targets;
use serde_json::Value;

use crate::cluster::{Installation, is_ready, name, wait};

/// The modes, in the order of the targets of the traffic.
const MODES: [&str; 3] = ["node ports", "Local", "pod addresses"];

/// Waits until all pods are ready, no Gateway moves, and the load balancer uses all targets.
pub(crate) fn wait_until_settled(installation: &Installation) -> anyhow::Result<()> {
    installation.wait_operators_ready()?;
    installation.wait_backends_ready()?;
    let listeners = installation.targets()?;
    wait("the pool and the load balancer to settle", || {
        std::thread::sleep(std::time::Duration::from_secs(1));
        let (shards, pool) = (
            installation.shards()?,
            installation.object("shardpool", NAMESPACE, POOL)?,
        );
        let (serving, all) = endpoints(installation)?;
        if !shards.iter().all(is_ready)
            || pool["spec"]["shards"] != shards.len()
            || serving.len() != 2
            || all != 2
        {
            return Ok(false);
        }
        let nodes = shards.iter().filter(|pod| serving.contains(&name(pod)));
        let nodes = BTreeSet::from_iter(nodes.map(|pod| pod["spec"]["nodeName"].to_string()));
        let healthy = listeners
            .iter()
            .map(|of| healthy(installation, of.address).map_or(0, |all| all.len()));
        Ok(healthy.eq([installation.cluster.nodes().count(), nodes.len(), 2]))
    })
    .map(drop)
}

fn healthy(installation: &Installation, listener: SocketAddr) -> anyhow::Result<Vec<SocketAddr>> {
    installation.cluster.inside(|| healthy_targets(listener))
}

/// The names of the ready pods in the slice of a Gateway, and the number of all its endpoints. The Gateways have one tenant, and so the
/// same shards.
fn endpoints(installation: &Installation) -> anyhow::Result<(BTreeSet<String>, usize)> {
    let slice = installation.object("endpointslice", "team-a", "shardway-web-v4")?;
    let all = slice["endpoints"].as_array().map_or(&[][..], Vec::as_slice);
    let ready = all.iter().filter(|of| of["conditions"]["ready"] == true);
    let names = ready.filter_map(|of| Some(of["targetRef"]["name"].as_str()?.to_owned()));
    Ok((names.collect(), all.len()))
}

/// The pods of the shards that serve the Gateways.
fn serving_shards(installation: &Installation) -> anyhow::Result<Vec<Value>> {
    let (names, mut shards) = (endpoints(installation)?.0, installation.shards()?);
    shards.retain(|pod| names.contains(&name(pod)));
    Ok(shards)
}

fn patch_pool(installation: &Installation, spec: &Value) -> anyhow::Result<()> {
    let patch = serde_json::json!({"spec": spec}).to_string();
    let arguments = [
        "patch",
        "shardpool",
        POOL,
        "-n",
        NAMESPACE,
        "--type=merge",
        "-p",
        &patch,
    ];
    installation.cluster.kubectl(&arguments).map(drop)
}

/// Replaces each shard that shares its node. Kubernetes does not spread pods again after a drain.
fn spread_pods(installation: &Installation) -> anyhow::Result<()> {
    let mut nodes = BTreeSet::new();
    for pod in installation.shards()? {
        if !nodes.insert(installation.node_of(&pod)?.name()) {
            installation
                .cluster
                .kubectl(&["delete", "pod", "-n", NAMESPACE, &name(&pod)])?;
        }
    }
    wait_until_settled(installation)
}
