//! One operator whose data goes back, is lost, or has faulty entries.

use std::process::Command;
use std::sync::Arc;

use api_snapshot::{Command as Entry, Delta, FactKey, FactsDelta, Op};
use operator_pipeline::ReplicatedState;
use parking_lot::RwLock;
use perf_load::marked;
use serde_json::json;

use super::site::{Site, wait_for};

#[test]
fn shards_that_are_ahead_of_a_restored_folder_get_changes_again() {
    let mut site = Site::new(None).start();
    site.kill(0);
    site.copy("operator-0", "copy");
    site.start_all();
    for tenant in ["x", "w"] {
        site.add(tenant);
        (0..3).for_each(|_| site.change("z"));
    }
    site.lose(0);
    site.copy("copy", "operator-0");
    site.start_all();
    for tenant in ["w", "x", "y", "z"] {
        site.change(tenant);
    }
    site.wait_until_healthy();
    assert_eq!(
        marked::metric(
            site.address(0, 7002),
            "shardway_distribute_shards_repaired_total"
        ),
        Some(2.0)
    );
}

#[test]
fn after_the_loss_of_all_data_no_tenant_gets_another_address() {
    let mut site = Site::new(None).start();
    site.lose(0);
    // It would get the address of `z`.
    site.write("a", &marked::gateway("a", "a", 1));
    site.start_all();
    site.add("a");
    site.change("y");
    site.change("z");
    site.wait_until_healthy();
}

#[test]
fn after_the_loss_of_all_data_gateways_stay_outside_the_pools_of_their_classes() {
    let mut site = Site::new(None).start();
    let metadata = json!({"namespace": "shardway-system", "name": "internal"});
    let pool = json!({"apiVersion": "shardway.dev/v1alpha1", "kind": "ShardPool", "metadata": metadata, "spec": {"shards": 2}});
    site.write("pool", &pool);
    // `z` waits for a pool without running shards, and the class of `y` is refused.
    for (tenant, pool) in [("z", "internal"), ("y", "missing")] {
        let reference = json!({"group": "shardway.dev", "kind": "ShardPool", "namespace": "shardway-system", "name": pool});
        let spec = json!({"controllerName": "shardway.dev/gateway-controller", "parametersRef": reference});
        let class = json!({"apiVersion": "gateway.networking.k8s.io/v1", "kind": "GatewayClass", "metadata": {"name": pool}, "spec": spec});
        site.write(pool, &class);
        let mut gateway = marked::gateway(tenant, tenant, 1);
        gateway["spec"]["gatewayClassName"] = json!(pool);
        site.write(tenant, &gateway);
    }
    site.lose(0);
    site.start_all();
    site.change("y");
    site.change("z");
}

#[test]
fn an_invalid_policy_keeps_its_restriction_after_a_restart() {
    let mut site = Site::new(None).start();
    site.write_policy(json!({"limits": {"headerSize": "4Ki"}}));
    wait_for("the limit", || site.limits_heads().filter(|limits| *limits));
    site.kill(0);
    site.write_policy(json!({"typo": 1}));
    site.start_all();
    site.change("z");
    assert_eq!(site.limits_heads(), Some(true));
    site.wait_for_problem("typo");
}

#[test]
fn faulty_entries_and_unknown_facts_stop_nothing() {
    let mut site = Site::new(None).start();
    site.kill(0);
    let config = operator_consensus::Config::single(site.data(0).join("raft"));
    let node = operator_consensus::start(
        config,
        Arc::new(RwLock::new(ReplicatedState::default())),
        drop,
    )
    .unwrap();
    let ops = vec![
        Op::put(&(99, ["newer"]), &1),
        Op::put(&FactKey::Pool, &"damaged"),
    ];
    let facts = Entry::Commit(Delta {
        facts: FactsDelta { ops },
        ..Delta::default()
    });
    let runtime = tokio::runtime::Builder::new_current_thread()
        .build()
        .unwrap();
    for entry in [b"no command".to_vec(), facts.to_bytes()] {
        runtime.block_on(node.propose(entry)).unwrap();
    }
    node.shutdown();
    site.start_all();
    site.change("z");
    assert_eq!(
        marked::metric(site.address(0, 7002), "shardway_log_entries_skipped_total"),
        Some(1.0)
    );
    assert_eq!(site.get(0, "/dump")["unreadable"], 1);
}

#[test]
fn status_names_a_change_that_does_not_arrive() {
    let site = Site::new(None).start();
    site.stop_traffic();
    let signal = |name: &str| {
        Command::new("kill")
            .arg(name)
            .args(site.shards.iter().map(|shard| shard.id().to_string()))
            .status()
    };
    signal("-STOP").unwrap();
    site.write("z-route", &marked::route("z", "z", "app", 99));
    site.wait_for_problem("has waited for its shards");
    assert_eq!(
        marked::metric(
            site.address(0, 7002),
            r#"shardway_gateways_stuck{cause="waiting"}"#
        ),
        Some(1.0)
    );
    signal("-CONT").unwrap();
    site.wait_until_healthy();
}

#[test]
fn after_the_loss_of_all_data_shards_keep_a_gateway_that_cannot_be_read() {
    let mut site = Site::new(None).start();
    site.lose(0);
    std::fs::write(site.path("manifests/z.json"), "{").unwrap();
    site.start_all();
    site.wait_for_problem("serves a lost history");
    // Longer than a leader waits for the other shards.
    std::thread::sleep(std::time::Duration::from_secs(7));
    site.write("z", &marked::gateway("z", "z", 1));
    site.change("z");
    site.wait_until_healthy();
}
