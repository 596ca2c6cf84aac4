//! Lets the API server connect to the target ports of some Gateways.
//!
//! The proxy of the API server reaches a pod through the network plugin, as clients do. A forwarded
//! port would begin inside the pod, behind its NetworkPolicies.

use std::collections::BTreeSet;
use std::time::Duration;

use api::PortKey;
use api::condition::types;
use futures::future::join_all;
use http::StatusCode;
use operator::dry_run::{port_name, slice_selector};
use serde_json::Value;

use super::facts::{Facts, Installation, items};
use super::{Check, Finding, addresses};
use crate::cluster::Cluster;
use crate::objects::{is_true, list, text};

const CHECK: Check = Check("target port");
const GATEWAYS_MAX: usize = 3;
/// Shards that are tried for each Gateway.
const SHARDS_MAX: usize = 4;
const TIMEOUT: Duration = Duration::from_secs(10);
/// A shard answers this path with 400 before it looks at routes, so no backend gets a request.
const PATH: &str = "%00";

#[derive(Debug, PartialEq, Eq)]
enum Answer {
    FromShard,
    Unreachable(String),
    /// The API server has not tried to connect.
    NotTried(String),
}

pub(super) async fn check(cluster: &Cluster, facts: &Facts) -> Vec<Finding> {
    let Some(installation) = &facts.installation else {
        return Vec::new();
    };
    let gateways = match (&installation.gateways, &installation.shards) {
        (Ok(gateways), Ok(_)) => gateways,
        (Err(reason), _) | (_, Err(reason)) => return vec![CHECK.not_tried(reason)],
    };
    let classes = installation.classes_with_services();
    let candidates = gateways
        .iter()
        .filter(|gateway| classes.contains(&text(&gateway["spec"]["gatewayClassName"])))
        .filter(|gateway| is_true(&gateway["status"], types::PROGRAMMED))
        .filter_map(|gateway| Some((gateway, http_port(gateway)?)));
    let probes = candidates
        .take(GATEWAYS_MAX)
        .map(|(gateway, port)| Box::pin(of_gateway(cluster, installation, gateway, port)));
    let findings = join_all(probes).await;
    if findings.is_empty() {
        return vec![CHECK.not_tried("no programmed Gateway has an HTTP listener")];
    }
    findings
}

/// Other listeners would pass the request to a backend, or fail without a server name.
fn http_port(gateway: &Value) -> Option<u16> {
    let mut listeners = list(&gateway["spec"]["listeners"]);
    let listener = listeners.find(|listener| listener["protocol"] == "HTTP")?;
    listener["port"].as_u64()?.try_into().ok()
}

async fn of_gateway(
    cluster: &Cluster,
    installation: &Installation,
    gateway: &Value,
    port: u16,
) -> Finding {
    let metadata = &gateway["metadata"];
    let (namespace, name) = (text(&metadata["namespace"]), text(&metadata["name"]));
    let subject = format!("Gateway {namespace}/{name}");
    let path = format!("/apis/discovery.k8s.io/v1/namespaces/{namespace}/endpointslices");
    let selector = slice_selector(&name);
    let slices = match items(cluster, &path, Some(("labelSelector", &selector))).await {
        Ok(slices) => slices,
        Err(reason) => return CHECK.not_tried(&format!("{subject}: {reason}")),
    };
    let targets = targets(
        &slices,
        port,
        installation.shards.as_deref().unwrap_or_default(),
    );
    if targets.is_empty() {
        return CHECK.not_tried(&format!("{subject} has no ready shard for port {port}"));
    }
    let probes = targets
        .iter()
        .map(|target| probe(cluster, &installation.namespace, target));
    for (target, answer) in targets.iter().zip(join_all(probes).await) {
        let cause = match answer {
            Answer::FromShard => continue,
            Answer::NotTried(reason) => return CHECK.not_tried(&format!("{subject}: {reason}")),
            Answer::Unreachable(cause) => cause,
        };
        let message = format!("the API server does not reach {subject} at {target}: {cause}");
        // Many clouds have a firewall between the control plane and the pods.
        if addresses::answers(gateway).await {
            return CHECK.skipped(&format!("{message}; but its address answers"));
        }
        return CHECK.warning(
            message,
            "unless a firewall keeps the control plane from the pods, or the listener needs the PROXY protocol, allow this port in the NetworkPolicies of the shards; if the network plugin ignores endPort, set networkPolicy.listPorts=true",
        );
    }
    CHECK.ok(format!("{subject} answers at {}", targets.join(", ")))
}

/// The ready endpoints of a port, as `POD:TARGET_PORT`. A tenant may be able to write slices, so
/// only the names of `shards` are used.
fn targets(slices: &[Value], port: u16, shards: &[Value]) -> Vec<String> {
    let name = port_name(PortKey::tcp(port));
    let mut targets = BTreeSet::new();
    for slice in slices {
        let entry = list(&slice["ports"]).find(|entry| entry["name"] == name);
        let Some(target_port) = entry.and_then(|entry| entry["port"].as_u64()) else {
            continue;
        };
        let pods = list(&slice["endpoints"])
            .filter(|endpoint| endpoint["conditions"]["ready"] == true)
            .map(|endpoint| &endpoint["targetRef"]["name"])
            .filter(|pod| {
                shards
                    .iter()
                    .any(|shard| shard["metadata"]["name"] == **pod)
            });
        targets.extend(pods.map(|pod| format!("{}:{target_port}", text(pod))));
    }
    targets.into_iter().take(SHARDS_MAX).collect()
}

async fn probe(cluster: &Cluster, namespace: &str, target: &str) -> Answer {
    let exchange = async {
        let path = format!("/api/v1/namespaces/{namespace}/pods/{target}/proxy/{PATH}");
        let request = http::Request::get(path).body(Vec::new())?;
        cluster.exchange(request).await
    };
    match tokio::time::timeout(TIMEOUT, exchange).await {
        Ok(Ok((code, body))) => Answer::of(code, &body),
        Ok(Err(error)) => Answer::NotTried(format!("{error:#}")),
        Err(_) => Answer::Unreachable(format!("no answer within {} s", TIMEOUT.as_secs())),
    }
}

impl Answer {
    fn of(code: StatusCode, body: &Value) -> Self {
        let is_from_api_server = body["kind"] == "Status";
        let message = text(&body["message"]);
        match (code.as_u16(), is_from_api_server) {
            (400, false) => Self::FromShard,
            (500 | 502 | 503, true) => Self::Unreachable(message),
            (_, true) => Self::NotTried(message),
            (_, false) => Self::NotTried(format!("the answer {code} is not that of a shard")),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_the_answer_of_a_shard_proves_that_its_port_is_open() {
        let status = json!({"kind": "Status", "message": "no"});
        let of = |code: u16, body| Answer::of(code.try_into().expect("a code"), body);
        assert_eq!(of(400, &Value::Null), Answer::FromShard);
        assert_eq!(of(503, &status), Answer::Unreachable("no".into()));
        for (code, body) in [(400, &status), (403, &status), (502, &Value::Null)] {
            assert!(matches!(of(code, body), Answer::NotTried(_)), "{code}");
        }
    }

    #[test]
    fn only_ready_shards_are_tried() {
        let endpoint =
            |pod, ready| json!({"targetRef": {"name": pod}, "conditions": {"ready": ready}});
        let slice = json!({
            "ports": [{"name": "udp-80", "port": 3000}, {"name": "tcp-80", "port": 4000}],
            "endpoints": [endpoint("a", true), endpoint("b", false), endpoint("operator", true)],
        });
        let shards = ["a", "b"].map(|name| json!({"metadata": {"name": name}}));
        assert_eq!(targets(&[slice], 80, &shards), ["a:4000"]);
    }
}
