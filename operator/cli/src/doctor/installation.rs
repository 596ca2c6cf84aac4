//! The pods of an installation: whether they are ready, and whether they survive the loss of a node or a zone. [pure]

use std::collections::BTreeMap;

use api::condition::{Reason, types};
use serde_json::Value;

use super::facts::Facts;
use super::platform::{ZONE, usable};
use super::{Check, Finding};
use crate::objects::{conditions, is_true, list, text};

const PODS: Check = Check("installation");

pub(super) fn pods(facts: &Facts) -> Vec<Finding> {
    let check = PODS;
    let Some(installation) = &facts.installation else {
        let unknown = facts.unknown_installation.as_deref();
        return vec![unknown.map_or_else(
            || check.ok("Shardway is not installed; run this command again afterwards"),
            |reason| check.skipped(reason),
        )];
    };
    let namespace = &installation.namespace;
    let shards = installation.shards.as_deref().unwrap_or_default();
    let all = installation.operators.iter().chain(shards);
    let mut findings = Vec::from_iter(all.filter_map(|pod| of_pod(pod, namespace)));
    if installation.classes.as_ref().is_ok_and(Vec::is_empty) {
        findings.push(check.error(
            "no GatewayClass names this installation, so no Gateway is served",
            "restore the class with `helm upgrade`",
        ));
    }
    findings.extend(
        installation
            .additional_pools
            .as_ref()
            .err()
            .map(|reason| check.skipped(reason)),
    );
    for pool in installation.pools() {
        if installation.shards.is_err() || !pool.shards.is_empty() || pool.is_at_zero() {
            continue;
        }
        findings.push(if pool.object.is_null() {
            check.error("the ShardPool is missing", "restore it with `helm upgrade`")
        } else {
            check.error(
                pool.name.map_or_else(
                    || "the pool has no shards".to_owned(),
                    |name| format!("pool {name} has no shards"),
                ),
                format!("kubectl describe shardpools,statefulsets --namespace {namespace}"),
            )
        });
    }
    match &installation.shards {
        Err(reason) => findings.push(check.skipped(reason)),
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

/// `None` for a pod that is ready.
/// The Gateways whose Service or EndpointSlices cannot be written. A dry run repeats only the
/// existing objects, so it would miss a refused edit.
pub(super) fn failed_writes(facts: &Facts) -> Vec<Finding> {
    const SHOWN_MAX: usize = 5;
    let installation = facts.installation.iter();
    let gateways = installation.flat_map(|installation| installation.gateways.iter().flatten());
    let failing = gateways.filter_map(|gateway| {
        let condition = list(&gateway["status"]["conditions"]).find(|condition| {
            let reason = condition["reason"].as_str().and_then(Reason::parse);
            condition["type"] == types::PROGRAMMED
                && matches!(
                    reason,
                    Some(Reason::NoResources | Reason::WriteFailed | Reason::EndpointsStale)
                )
        })?;
        let [namespace, name] =
            ["namespace", "name"].map(|field| text(&gateway["metadata"][field]));
        Some(Check("writes").error(
            format!(
                "Gateway {namespace}/{name}: {}",
                text(&condition["message"])
            ),
            "see runbooks/refused-write.md",
        ))
    });
    failing.take(SHOWN_MAX).collect()
}

fn of_pod(pod: &Value, namespace: &str) -> Option<Finding> {
    const WAIT: &str = "wait, and run this command again";
    let (name, status) = (text(&pod["metadata"]["name"]), &pod["status"]);
    if !pod["metadata"]["deletionTimestamp"].is_null() {
        return Some(PODS.warning(format!("pod {name} is terminating"), WAIT));
    }
    if is_true(status, "Ready") {
        return None;
    }
    let container = &status["containerStatuses"][0];
    let waiting = text(&container["state"]["waiting"]["reason"]);
    let failed = conditions(status).filter(|of| of["status"] == "False");
    let cause = failed
        .filter_map(|of| of["message"].as_str())
        .next()
        .unwrap_or_default();
    let describe = format!("kubectl describe pod {name} --namespace {namespace}");
    let is_first_run = container["restartCount"] == 0
        && (waiting == "ContainerCreating" || container["state"]["running"].is_object());
    Some(if waiting.contains("Image") {
        PODS.error(
            format!("pod {name} cannot pull {}", text(&container["image"])),
            "check the values image.registry, image.pullSecrets and the tag",
        )
    } else if cause.contains("readiness gate") && is_true(status, "ContainersReady") {
        PODS.warning(
            format!("pod {name} serves, and waits for the load balancers"),
            "wait for pool.loadBalancerDelaySeconds; if it lasts, see `shardway logs`",
        )
    } else if is_first_run && !is_true(status, "ContainersReady") {
        PODS.warning(
            format!("pod {name} is not ready yet"),
            format!("{WAIT}; if it lasts, see `shardway logs` and `{describe}`"),
        )
    } else {
        PODS.error(
            format!(
                "pod {name} is not ready: {}",
                if waiting.is_empty() { cause } else { &waiting }
            ),
            describe,
        )
    })
}

pub(super) fn spread(facts: &Facts) -> Vec<Finding> {
    let check = Check("spread");
    let (Some(installation), Ok(nodes)) = (&facts.installation, &facts.nodes) else {
        return Vec::new();
    };
    let of_group = |what: &str,
                    values: &str,
                    pods: &[Value],
                    needed: usize,
                    places_needed: usize| {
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
        match pods.len() {
            1 => Some(check.warning(
                format!("only one of the {what} runs"),
                format!("for production, use at least {places_needed}"),
            )),
            _ => found.map(|message| check.warning(message, fix)),
        }
    };
    // The operator needs a majority. Each Gateway needs one shard of its pool.
    let operators = &installation.operators;
    let of_operators = of_group(
        "operators",
        "operator",
        operators,
        operators.len() / 2 + 1,
        3,
    );
    let of_pools = installation.pools().into_iter().filter_map(|pool| {
        of_group("shards", "pool", &pool.shards, 1, 2).map(|finding| pool.name_in(finding))
    });
    let mut findings: Vec<Finding> = of_operators.into_iter().chain(of_pools).collect();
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
