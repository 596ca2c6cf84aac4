//! Network policies that keep shards from a backend, or that protect only the old gateway. [pure]

use operator_objects::Document;
use serde_json::{Value, json};

use super::inventory::{Backend, Inventory};
use super::reach::{is_for_other_gateway, names_gateway, scope, specs};
use super::selector::Selector;
use super::{Warning, is_examined};
use crate::objects::list;

/// The default of the chart.
const SHARD_NAMESPACE: &str = "shardway-system";
const SHARD_NAME: &str = "shardway-shard";

/// One spec of a policy that restricts incoming connections.
struct Isolation<'a> {
    policy: &'a Document,
    pods: Selector<'a>,
    rules: &'a Value,
}

pub(super) fn warnings(policies: &[&Document], inventory: &Inventory<'_>) -> Vec<Warning> {
    let all: Vec<_> = policies
        .iter()
        .flat_map(|policy| Isolation::of(policy))
        .collect();
    let mut found = Vec::new();
    for backend in inventory.backends(None) {
        let applying = || all.iter().filter(|isolation| isolation.applies_to(backend));
        // Policies add up, so one that admits shards is enough.
        if applying().any(|isolation| isolation.admits_shards(backend)) {
            continue;
        }
        let effect = format!(
            "does not admit shards to its backend {}; add a rule for the pods with app.kubernetes.io/name={SHARD_NAME} in the namespace of Shardway",
            backend.key
        );
        let refusing = applying().filter(|isolation| is_examined(isolation.policy));
        found.extend(
            refusing.map(|isolation| Warning::new(&backend.user, isolation.policy, &effect, false)),
        );
    }
    for isolation in all
        .iter()
        .filter(|isolation| is_examined(isolation.policy) && isolation.names_clients())
    {
        let Isolation { policy, pods, .. } = isolation;
        let is_for_gateway = is_for_other_gateway(pods)
            && !inventory
                .backends(scope(policy))
                .any(|backend| backend.has_pods_of(pods));
        let mut served = inventory.served(None);
        if let Some(first) =
            served.find(|entry| names_gateway(pods, entry).unwrap_or(is_for_gateway))
        {
            let effect = "restricts the clients of another gateway, but not those of shards; set allowedClients of the pool";
            found.push(Warning::new(&first.key, policy, effect, false));
        }
    }
    found
}

impl<'a> Isolation<'a> {
    fn of(policy: &'a Document) -> impl Iterator<Item = Self> {
        specs(policy).filter_map(move |spec| {
            let types = spec.get("policyTypes").or(spec.get("types"));
            let is_default = policy.group == api::ingress::GROUP || spec.get("ingress").is_some();
            let isolates = types.map_or(is_default, |types| {
                list(types).any(|direction| direction == "Ingress")
            });
            let fields = ["podSelector", "endpointSelector", "selector"];
            let pods = fields.iter().find_map(|field| spec.get(field));
            (isolates && spec.get("nodeSelector").is_none()).then(|| Self {
                policy,
                pods: pods.map(Selector::read).unwrap_or_default(),
                rules: &spec["ingress"],
            })
        })
    }

    fn applies_to(&self, backend: &Backend<'_>) -> bool {
        scope(self.policy).is_none_or(|namespace| namespace == &*backend.key.namespace)
            && backend.has_pods_of(&self.pods)
    }

    fn admits_shards(&self, backend: &Backend<'_>) -> bool {
        // In Kubernetes, an empty rule admits all clients. In Cilium, it admits none.
        let is_standard = self.policy.group == api::ingress::GROUP;
        let mut rules = list(self.rules).filter(|rule| is_standard || **rule != json!({}));
        rules.any(|rule| admits_shards(rule, backend))
    }

    fn names_clients(&self) -> bool {
        list(self.rules).any(|rule| peers(rule).next().is_some())
    }
}

/// The fields of a rule that name clients: `from`, Cilium's `fromEndpoints` and others, Calico's `source`.
fn peers(rule: &Value) -> impl Iterator<Item = (&str, &Value)> {
    let fields = rule.as_object().into_iter().flatten();
    fields
        .map(|(field, value)| (field.as_str(), value))
        .filter(|(field, value)| {
            (field.starts_with("from") || *field == "source") && **value != json!([])
        })
}

fn admits_shards(rule: &Value, backend: &Backend<'_>) -> bool {
    let names_shards = peers(rule).any(|(_, value)| value.to_string().contains("shardway"));
    let admits = |(field, value): (&str, &Value)| match field {
        "from" => list(value).any(|peer| has_shards(peer, &backend.key.namespace)),
        "fromEntities" => list(value).any(|entity| entity == "cluster" || entity == "all"),
        _ => names_shards,
    };
    let admits_all = peers(rule).next().is_none()
        && rule["action"]
            .as_str()
            .is_none_or(|action| action == "Allow");
    (admits_all || peers(rule).any(admits)) && opens_port(rule, backend).unwrap_or(names_shards)
}

/// A peer of a NetworkPolicy in `namespace`.
fn has_shards(peer: &Value, namespace: &str) -> bool {
    if let Some(block) = peer.get("ipBlock") {
        return block["cidr"]
            .as_str()
            .is_some_and(|range| range.ends_with("/0"))
            && block.get("except").is_none();
    }
    let selects = |selector: &Value, labels: Value| {
        let selector = Selector::read(selector);
        selector.matches(&labels) || selector.words().any(|word| word.contains("shardway"))
    };
    let pods = &peer["podSelector"];
    let names_shards = Selector::read(pods)
        .words()
        .any(|word| word.contains("shardway"));
    let has_namespace = match peer.get("namespaceSelector") {
        // The namespace of Shardway can have any name.
        Some(selector) => {
            names_shards
                || selects(
                    selector,
                    json!({"kubernetes.io/metadata.name": SHARD_NAMESPACE}),
                )
        }
        None => namespace == SHARD_NAMESPACE,
    };
    has_namespace && selects(pods, json!({"app.kubernetes.io/name": SHARD_NAME}))
}

/// Whether a rule has a target port of the Service. `None` if only one side has a name for it.
fn opens_port(rule: &Value, backend: &Backend<'_>) -> Option<bool> {
    let of_cilium = list(&rule["toPorts"]).flat_map(|group| list(&group["ports"]));
    let open: Vec<_> = list(&rule["ports"]).chain(of_cilium).collect();
    let number = |port: &Value| {
        let containers = backend
            .pods
            .iter()
            .flat_map(|pod| list(&pod["spec"]["containers"]));
        let mut ports = containers.flat_map(|container| list(&container["ports"]));
        port.as_u64()
            .or_else(|| port.as_str()?.parse().ok())
            .or_else(|| ports.find(|named| named["name"] == *port)?["containerPort"].as_u64())
    };
    let mut result = Some(open.is_empty());
    for port in list(&backend.service["spec"]["ports"]) {
        let target = port.get("targetPort").unwrap_or(&port["port"]);
        for entry in open.iter().filter(|entry| entry["protocol"] != "UDP") {
            match (number(&entry["port"]), number(target)) {
                _ if entry["port"].is_null() || entry["port"] == *target => return Some(true),
                (Some(first), Some(target)) => {
                    if (first..=entry["endPort"].as_u64().unwrap_or(first)).contains(&target) {
                        return Some(true);
                    }
                }
                (None, None) => {}
                _ => result = None,
            }
        }
    }
    result
}
