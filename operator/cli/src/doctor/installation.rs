//! The pods of an installation: whether they are ready, and whether they survive the loss of a node or a zone. [pure]

use std::collections::BTreeMap;

use serde_json::Value;

use super::facts::Facts;
use super::platform::{ZONE, usable};
use super::{Check, Finding};
use crate::objects::{conditions, is_true, text};

pub(super) fn pods(facts: &Facts) -> Vec<Finding> {
    let check = Check("installation");
    let Some(installation) = &facts.installation else {
        let unknown = facts.unknown_installation.as_deref();
        return vec![unknown.map_or_else(
            || check.ok("Shardway is not installed; run this command again afterwards"),
            |reason| check.skipped(reason),
        )];
    };
    let namespace = &installation.namespace;
    let shards = installation.shards.as_deref().unwrap_or_default();
    let unready = installation
        .operators
        .iter()
        .chain(shards)
        .filter(|pod| !is_true(&pod["status"], "Ready"));
    let mut findings = Vec::from_iter(unready.map(|pod| {
        let name = text(&pod["metadata"]["name"]);
        let causes = conditions(&pod["status"]).filter(|of| of["status"] == "False");
        let cause = causes
            .filter_map(|of| of["message"].as_str())
            .next()
            .unwrap_or_default();
        let (message, fix) = (
            format!("pod {name} is not ready: {cause}"),
            format!("kubectl describe pod {name} --namespace {namespace}"),
        );
        match is_true(&pod["status"], "ContainersReady") && cause.contains("readiness gate") {
            true => check.warning(
                message,
                "wait for pool.loadBalancerDelaySeconds; if it lasts, see `shardway logs`",
            ),
            false => check.error(message, fix),
        }
    }));
    match &installation.shards {
        Err(reason) => findings.push(check.skipped(reason)),
        Ok(shards) if shards.is_empty() => findings.push(check.error(
            "the pool has no shards",
            format!("kubectl describe shardpools,statefulsets --namespace {namespace}"),
        )),
        Ok(shards) if findings.is_empty() => {
            let (operators, shards) = (installation.operators.len(), shards.len());
            findings.push(check.ok(format!(
                "{operators} operators and {shards} shards are ready in namespace {namespace}"
            )));
        }
        Ok(_) => {}
    }
    findings
}

pub(super) fn spread(facts: &Facts) -> Vec<Finding> {
    let check = Check("spread");
    let (Some(installation), Ok(nodes)) = (&facts.installation, &facts.nodes) else {
        return Vec::new();
    };
    let shards = installation.shards.as_deref().unwrap_or_default();
    let mut findings = Vec::new();
    // The operator needs a majority. Each Gateway needs one shard.
    let groups = [
        (
            "operators",
            "operator",
            &installation.operators[..],
            installation.operators.len() / 2 + 1,
            3,
        ),
        ("shards", "pool", shards, 1, 2),
    ];
    for (what, values, pods, needed, places_needed) in groups {
        let fix = format!(
            "delete one of these pods, or require a spread with {values}.topologySpreadConstraints"
        );
        let found = [("node", "kubernetes.io/hostname"), ("zone", ZONE)]
            .into_iter()
            .find_map(|(domain, label)| {
                let (place, count) = fullest(pods, nodes, label)?;
                // The check of the nodes reports a cluster that is too small.
                let can_spread = places(usable(nodes), label).len() >= places_needed;
                (pods.len() - count < needed && can_spread).then(|| {
                    format!(
                        "{count} of {} {what} are in {domain} {place}, so its loss stops them",
                        pods.len()
                    )
                })
            });
        findings.extend(match pods.len() {
            1 => Some(check.warning(
                format!("only one of the {what} runs"),
                format!("for production, use at least {places_needed}"),
            )),
            _ => found.map(|message| check.warning(message, fix)),
        });
    }
    if findings.is_empty() {
        findings.push(check.ok("the pods use the nodes and zones that the cluster has"));
    }
    findings
}

/// The value of a node's label with the most pods, and their number.
fn fullest<'v>(pods: &[Value], nodes: &'v [Value], label: &str) -> Option<(&'v str, usize)> {
    let node_of = |pod: &Value| {
        nodes
            .iter()
            .find(|node| node["metadata"]["name"] == pod["spec"]["nodeName"])
    };
    places(pods.iter().filter_map(node_of), label)
        .into_iter()
        .max_by_key(|(_, count)| *count)
}

fn places<'v>(nodes: impl Iterator<Item = &'v Value>, label: &str) -> BTreeMap<&'v str, usize> {
    let mut counts = BTreeMap::new();
    for place in nodes.filter_map(|node| node["metadata"]["labels"][label].as_str()) {
        *counts.entry(place).or_default() += 1;
    }
    counts
}
