//! The value `pools`, and the objects that must cover the pods of all pools.

use serde_json::{Value, json};

use super::helm;
use super::platforms::{allows, objects, of_kind, pod};

pub(super) fn named<'a>(all: &'a [Value], kind: &'a str, name: &str) -> &'a Value {
    of_kind(all, kind)
        .find(|object| object["metadata"]["name"] == name)
        .unwrap()
}

pub(super) fn variable<'a>(all: &'a [Value], name: &str) -> &'a str {
    let variables = pod(all, "StatefulSet")["spec"]["containers"][0]["env"].as_array();
    let found = variables
        .unwrap()
        .iter()
        .find(|variable| variable["name"] == name);
    found.unwrap()["value"].as_str().unwrap()
}

#[test]
fn each_entry_has_its_own_pool_and_class_and_changes_no_other_object() {
    let Some(helm) = helm() else { return };
    let internal = json!({
        "shards": 0, "shardsPerGateway": 3, "image": "canary:2", "nodeSelector": {"net": "inner"},
        "resources": {"limits": {"memory": "2Gi"}}, "autoscaling": {"maxShards": 4},
        "allowedClients": [{"namespaceSelector": {}}],
        "service": {"loadBalancerSourceRanges": ["10.0.0.0/8", "fd00::/8"], "nodePorts": [{"port": 80, "nodePort": 30080}]},
    });
    let mut entry = internal.clone();
    (entry["name"], entry["gatewayClass"]) = (json!("internal"), json!("private"));
    let pools = format!("--set-json=pools={}", json!([entry, {"name": "spare"}]));
    let main = "--set=pool.service.type=NodePort";
    let (before, all) = (objects(&helm, &[main]), objects(&helm, &[main, &pools]));
    assert!(before.iter().all(|object| all.contains(object)));
    assert_eq!(all.len(), before.len() + 4);
    assert_eq!(named(&all, "ShardPool", "internal")["spec"], internal);
    let resources = &named(&all, "ShardPool", "default")["spec"]["resources"];
    let spare = json!({"shardsPerGateway": 2, "resources": resources});
    assert_eq!(named(&all, "ShardPool", "spare")["spec"], spare);
    for (class, pool) in [("private", "internal"), ("shardway-spare", "spare")] {
        let annotations = &named(&all, "GatewayClass", class)["metadata"]["annotations"];
        assert_eq!(annotations["helm.sh/resource-policy"], "keep");
        assert_eq!(
            named(&all, "GatewayClass", class)["spec"]["parametersRef"]["name"],
            pool
        );
    }
}

/// A ShardPool can also be created with kubectl.
#[test]
fn policies_monitoring_and_protected_names_cover_pools_that_the_values_lack() {
    let Some(helm) = helm() else { return };
    let all = objects(
        &helm,
        &[
            "--namespace=system",
            "--set=monitoring.enabled=true",
            "--api-versions=monitoring.coreos.com/v1",
        ],
    );
    let pods = json!({"matchLabels": {"app.kubernetes.io/name": "shardway-shard", "shardway.dev/main-pool": "default"}});
    assert_eq!(
        named(&all, "PodMonitor", "shardway-pools")["spec"]["selector"],
        pods
    );
    assert_eq!(
        named(&all, "NetworkPolicy", "shardway-pools")["spec"]["podSelector"],
        pods
    );
    for (policy, port) in [("operator", 7000), ("shard", 7002), ("pools", 7002)] {
        let policy = named(&all, "NetworkPolicy", &format!("shardway-{policy}"));
        let mut rules = policy["spec"]["ingress"].as_array().unwrap().iter();
        let rule = rules.find(|rule| allows(rule, port)).unwrap();
        assert_eq!(rule["from"][1]["podSelector"], pods);
    }
    let service = &named(&all, "Service", "shardway-pools")["spec"];
    assert_eq!(
        service["selector"],
        json!({"shardway.dev/shard-of": "default"})
    );
    assert_eq!(service["publishNotReadyAddresses"], true);
    assert!(variable(&all, "SHARDWAY_PROTECTED").ends_with(",shardway-pools.system.svc"));
}

#[test]
fn all_pools_can_be_sharded_and_only_shards_reach_their_peer_port() {
    let Some(helm) = helm() else { return };
    let values = [
        "--set=sharedAddress.sharded=true",
        "--set=pools[0].name=inner",
    ];
    let all = objects(&helm, &values);
    for pool in ["default", "inner"] {
        let spec = &named(&all, "ShardPool", pool)["spec"];
        assert_eq!(spec["sharedAddress"], json!({"sharded": true}));
    }
    for policy in ["shardway-shard", "shardway-pools"] {
        let rules = named(&all, "NetworkPolicy", policy)["spec"]["ingress"].as_array();
        let rules: Vec<_> = rules
            .unwrap()
            .iter()
            .filter(|rule| allows(rule, 7001))
            .collect();
        assert_eq!(rules.len(), 1);
        let labels = &rules[0]["from"][0]["podSelector"]["matchLabels"];
        assert_eq!(labels["app.kubernetes.io/name"], "shardway-shard");
        for (port, protocol) in [(7001, "TCP"), (7002, "UDP")] {
            let port = json!({"port": port, "protocol": protocol});
            assert!(rules[0]["ports"].as_array().unwrap().contains(&port));
        }
    }
}

#[test]
fn the_operator_may_write_guards_only_if_they_are_enabled_and_only_in_its_namespace() {
    let Some(helm) = helm() else { return };
    for (value, name, resource) in [
        ("networkPolicy", "SHARDWAY_POOL_POLICIES", "networkpolicies"),
        (
            "podDisruptionBudget",
            "SHARDWAY_POOL_BUDGETS",
            "poddisruptionbudgets",
        ),
    ] {
        for is_enabled in [true, false] {
            let all = objects(&helm, &[&format!("--set={value}.enabled={is_enabled}")]);
            assert_eq!(variable(&all, name), is_enabled.to_string());
            let roles = all
                .iter()
                .filter(|role| role["rules"].to_string().contains(resource));
            let kinds: Vec<&Value> = roles.map(|role| &role["kind"]).collect();
            assert_eq!(kinds, vec!["Role"; usize::from(is_enabled)]);
        }
    }
}

#[test]
fn the_chart_enforces_the_clients_of_the_main_pool_and_tells_the_operator() {
    let Some(helm) = helm() else { return };
    let peers = json!([{"ipBlock": {"cidr": "10.0.0.0/8"}}]);
    let all = objects(&helm, &[&format!("--set-json=pool.allowedClients={peers}")]);
    let rules = named(&all, "NetworkPolicy", "shardway-shard")["spec"]["ingress"].as_array();
    let open = rules.unwrap().iter().filter(|rule| allows(rule, 2500));
    assert_eq!(open.map(|rule| &rule["from"]).collect::<Vec<_>>(), [&peers]);
    let pool = named(&all, "ShardPool", "default");
    assert_eq!(pool["spec"]["allowedClients"], peers);
    assert_eq!(
        pool["metadata"]["annotations"]["shardway.dev/chart-allowed-clients"],
        peers.to_string()
    );
}
