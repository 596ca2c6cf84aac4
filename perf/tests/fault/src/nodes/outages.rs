//! A node or a zone is lost. New connections may fail only until shortly after the load balancer has noticed it.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use perf_cluster::install::NAMESPACE;
use perf_cluster::node::Node;
use perf_cluster::{Cluster, outage};
use perf_load::open_loop::{Failure, Kind};
use serde_json::json;

use super::{MODES, healthy, patch_pool, serving_shards, spread_pods, wait_until_settled};
use crate::cluster::{Installation, name, wait};

/// Time after the detection by the load balancer in which connections may still fail.
const TOLERANCE: Duration = Duration::from_secs(2);
/// For each mode, the share of the connections that go to or through one of the two nodes with a shard, and a margin.
const SHARES_MAX: [f64; 3] = [2.0 / 3.0 + 0.05, 0.55, 0.55];
/// Tenants that give all six shards a Gateway.
const OTHER_TENANTS: u32 = 8;

pub(crate) fn node_killed(installation: &Installation, duration: Duration) -> anyhow::Result<bool> {
    spread_pods(installation)?;
    let shards = serving_shards(installation)?;
    let mut found = None;
    wait("a leader on the node of a shard", || {
        let Some(leader) = installation.leader()? else {
            return Ok(false);
        };
        let node = installation.node_of(&installation.object("pod", NAMESPACE, &leader)?)?;
        found = Some(node).filter(|node| {
            shards
                .iter()
                .any(|pod| pod["spec"]["nodeName"] == node.name())
        });
        if found.is_none() {
            installation
                .cluster
                .kubectl(&["delete", "pod", "-n", NAMESPACE, &leader])?;
            installation.wait_operators_ready()?;
        }
        Ok(found.is_some())
    })?;
    lose(
        installation,
        found.context("no node was found")?,
        outage::kill,
        duration,
    )
}

/// Two of six shards are more than the quarter of a pool that the operator takes out of the slices for other reasons.
pub(crate) fn zone_lost(installation: &Installation, duration: Duration) -> anyhow::Result<bool> {
    spread_pods(installation)?;
    patch_pool(installation, &json!({"shards": 6}))?;
    wait_until_settled(installation)?;
    let api = installation.cluster.api()?;
    let namespaces = Vec::from_iter((0..OTHER_TENANTS).map(|number| format!("other-{number}")));
    for namespace in &namespaces {
        installation
            .cluster
            .inside(|| crate::onboarding::create_gateway(&api, namespace, "shardway"))?;
    }
    // A move that the new shards have caused has not begun at once.
    std::thread::sleep(Duration::from_secs(5));
    wait_until_settled(installation)?;
    let shards = serving_shards(installation)?;
    let nodes = shards
        .iter()
        .map(|pod| installation.node_of(pod))
        .collect::<anyhow::Result<Vec<_>>>()?;
    let zones = BTreeSet::from_iter(nodes.iter().map(|node| node.zone()));
    ensure!(
        zones.len() == 2,
        "both shards of the Gateways are in {zones:?}"
    );
    let has_passed = lose(installation, nodes[0], outage::cut_off, duration)?;
    for namespace in &namespaces {
        installation
            .cluster
            .kubectl(&["delete", "namespace", namespace, "--wait=false"])?;
    }
    patch_pool(installation, &json!({"shards": 2}))?;
    Ok(has_passed)
}

/// The duration must include the time in which Kubernetes notices the loss, 50 s.
fn lose(
    installation: &Installation,
    node: Node,
    cause: fn(&Cluster, Node) -> anyhow::Result<()>,
    duration: Duration,
) -> anyhow::Result<bool> {
    let (addresses, listeners) = (addresses_on(installation, node)?, installation.targets()?);
    let traffic = installation.traffic()?;
    let lost_at = Instant::now();
    cause(&installation.cluster, node)?;
    println!("fault: {} in zone {} is lost", node.name(), node.zone());
    let mut detected: [Option<Instant>; 3] = [None; 3];
    let observed = wait("the load balancer to notice it", || {
        for (listener, detected) in listeners.iter().zip(&mut detected) {
            let is_used = healthy(installation, listener.address)?
                .iter()
                .any(|of| addresses.contains(&of.ip()));
            *detected = detected.or((!is_used).then(Instant::now));
        }
        Ok(detected.iter().all(Option::is_some))
    })
    .and_then(|_| installation.check_new_route());
    std::thread::sleep(duration.saturating_sub(lost_at.elapsed()));
    let report = traffic.end()?;
    outage::restore(&installation.cluster, node)?;
    observed?;

    let since_start = |at: Instant| at.saturating_duration_since(report.began);
    let after_loss = |at: Duration| at.as_secs_f64() - since_start(lost_at).as_secs_f64();
    let mut has_passed = report.failures.len() as u64 == report.failed;
    println!(
        "      {} requests sent, {} failed",
        report.sent, report.failed
    );
    for (target, (mode, detected)) in MODES.iter().zip(detected.into_iter().flatten()).enumerate() {
        let failures = Vec::from_iter(report.failures.iter().filter(|of| of.target == target));
        // Each open connection is used several times a second, so those to the lost node fail at once.
        let last = failures.iter().map(|of| of.sent).max();
        let per_sec = f64::from(installation.rate) / MODES.len() as f64;
        let share = failures.len() as f64
            / (per_sec * (after_loss(since_start(detected)) + TOLERANCE.as_secs_f64()));
        let is_unrelated = |of: &&&Failure| {
            of.failed < since_start(lost_at) || matches!(of.kind, Kind::Status(_) | Kind::Shed)
        };
        let unrelated = failures.iter().filter(is_unrelated).count();
        println!(
            "      {mode}: detected after {:.1} s; {} failed, or {:.0}% until then, {unrelated} of them before the loss or with a status; the last was sent after {:.1} s",
            after_loss(since_start(detected)),
            failures.len(),
            100.0 * share,
            last.map_or(0.0, after_loss),
        );
        has_passed &= unrelated == 0
            && share <= SHARES_MAX[target]
            && last <= Some(since_start(detected) + TOLERANCE);
    }
    if !has_passed {
        crate::traffic::print_failures(&report, &report.failures);
    }
    let took = Instant::now();
    wait_until_settled(installation)?;
    println!(
        "      settled {:.0} s after the return of the node",
        took.elapsed().as_secs_f64()
    );
    Ok(has_passed)
}

/// The addresses of a node and of its shards.
fn addresses_on(installation: &Installation, node: Node) -> anyhow::Result<Vec<IpAddr>> {
    let mut shards = installation.shards()?;
    shards.retain(|pod| pod["spec"]["nodeName"] == node.name());
    println!(
        "fault: {} has {:?}",
        node.name(),
        Vec::from_iter(shards.iter().map(name))
    );
    let addresses = shards
        .iter()
        .flat_map(|pod| ["podIP", "hostIP"].map(|field| pod["status"][field].as_str()));
    Ok(addresses.filter_map(|text| text?.parse().ok()).collect())
}
