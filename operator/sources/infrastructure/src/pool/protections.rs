//! The disruption budget and the NetworkPolicies of an additional pool. [pure]
//!
//! The chart creates those of the main pool. It also has a policy that isolates the pods of all
//! additional pools, so a pod is closed until the policies here open its target ports.

use api::Transport;
use api_pool::{ShardPool, shards_name};
use k8s_openapi::api::networking::v1::{
    NetworkPolicy, NetworkPolicyIngressRule, NetworkPolicyPort, NetworkPolicySpec,
};
use k8s_openapi::api::policy::v1::{PodDisruptionBudget, PodDisruptionBudgetSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{LabelSelector, ObjectMeta};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use kube::ResourceExt;
use serde_json::Value;

use super::stateful_set::{metadata, selector};
use crate::clients::Clients;

/// Tells the operator which clients the NetworkPolicy of the main pool admits. The ShardPool reports a difference from its `spec.allowedClients`.
///
/// - Annotation on: the main ShardPool
/// - Set by: Shardway
/// - Value: the chart's value `pool.allowedClients`, as JSON
const CHART_CLIENTS: &str = "shardway.dev/chart-allowed-clients";
/// The target ports, without the port for hops and the admin port. The chart has the same ranges.
const PORT_RANGES: [(i32, i32); 2] = [(2000, 7000), (7003, 32767)];

/// The objects with which an installation protects the shards of its pools.
#[derive(Debug, Clone, Default)]
pub struct Protections {
    /// Whether each additional pool gets a PodDisruptionBudget.
    pub has_budgets: bool,
    /// Whether each additional pool gets NetworkPolicies.
    pub has_policies: bool,
    /// The NetworkPolicy in which the main pool lists the target ports. With `has_policies`, each
    /// additional pool then gets such a policy too.
    pub port_list: Option<String>,
    /// Whether the lists stay empty in a cluster whose network plugin they would harm.
    pub is_port_list_automatic: bool,
}

impl Protections {
    /// Returns the name of the policy in which an additional pool lists the target ports.
    pub(super) fn port_list_of(&self, pool: &str) -> Option<String> {
        let has_list = self.has_policies && self.port_list.is_some();
        has_list.then(|| format!("{}-client-ports", shards_name(pool)))
    }
}

/// Returns the budget, which lets one shard drain at a time.
pub(super) fn budget(pool: &ShardPool) -> PodDisruptionBudget {
    let name = format!("{}-budget", shards_name(&pool.name_any()));
    PodDisruptionBudget {
        metadata: named(pool, name),
        spec: Some(PodDisruptionBudgetSpec {
            max_unavailable: Some(IntOrString::Int(1)),
            unhealthy_pod_eviction_policy: Some("AlwaysAllow".into()),
            selector: Some(pods_of(pool)),
            ..PodDisruptionBudgetSpec::default()
        }),
        status: None,
    }
}

/// Returns the name of the policy with the ranges.
pub(super) fn ranges_name(pool: &str) -> String {
    format!("{}-clients", shards_name(pool))
}

/// Returns the rules that open the ranges of target ports.
pub(super) fn ranges(clients: &Clients) -> Option<Vec<NetworkPolicyIngressRule>> {
    let ports = [Transport::Tcp, Transport::Udp]
        .into_iter()
        .flat_map(|transport| {
            PORT_RANGES.map(|(first, last)| NetworkPolicyPort {
                port: Some(IntOrString::Int(first)),
                end_port: Some(last),
                protocol: Some(transport.as_str().into()),
            })
        });
    clients.rules(ports.collect())
}

/// Returns a policy for the pods of a pool.
pub(super) fn policy(
    pool: &ShardPool,
    name: String,
    ingress: Option<Vec<NetworkPolicyIngressRule>>,
) -> NetworkPolicy {
    NetworkPolicy {
        metadata: named(pool, name),
        spec: Some(NetworkPolicySpec {
            pod_selector: Some(pods_of(pool)),
            policy_types: Some(vec!["Ingress".into()]),
            ingress,
            egress: None,
        }),
    }
}

/// Returns why `spec.allowedClients` does not have its effect. `protections` is `None` for the main pool.
pub(super) fn clients_problem(
    pool: &ShardPool,
    protections: Option<&Protections>,
) -> Option<String> {
    let (name, entries) = (pool.name_any(), &pool.spec.allowed_clients);
    let unenforced =
        |fix| format!("spec.allowedClients of ShardPool {name} is not enforced, because {fix}");
    match protections {
        None if of_chart(pool) != *entries => Some(unenforced(
            "the chart writes the NetworkPolicy of the main pool; set the same list in the value pool.allowedClients",
        )),
        Some(protections) if !protections.has_policies && !entries.is_empty() => Some(unenforced(
            "the installation has no NetworkPolicies; set the value networkPolicy.enabled, or remove the field",
        )),
        None | Some(_) => match Clients::of(entries) {
            Clients::Invalid(index) => Some(format!(
                "spec.allowedClients[{index}] of ShardPool {name} has an unknown field or a wrong type, so no client can connect; use ipBlock, namespaceSelector and podSelector as in a NetworkPolicy"
            )),
            Clients::All | Clients::Only(_) => None,
        },
    }
}

fn of_chart(pool: &ShardPool) -> Vec<Value> {
    let text = pool.annotations().get(CHART_CLIENTS);
    text.and_then(|text| serde_json::from_str(text).ok())
        .unwrap_or_default()
}

fn named(pool: &ShardPool, name: String) -> ObjectMeta {
    ObjectMeta {
        name: Some(name),
        // It consists of strings, and so is always valid.
        ..serde_json::from_value(metadata(pool)).unwrap_or_default()
    }
}

fn pods_of(pool: &ShardPool) -> LabelSelector {
    LabelSelector {
        match_labels: Some(selector(&pool.name_any())),
        match_expressions: None,
    }
}
