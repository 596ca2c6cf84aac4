//! Shards that serve, but reach no operator.

use std::hash::{DefaultHasher, Hasher};

use perf_e2e::wait_for;
use serde_json::json;

use super::group::Group;

fn wait_for_status(group: &Group, plural: &str, name: &str, text: &str) {
    wait_for(text, || {
        group.store.lock().get(plural, "steady", name)["status"]
            .to_string()
            .contains(text)
            .then_some(())
    });
}

fn wait_for_ready(group: &Group, tenant: &str, shards: usize) {
    wait_for(&format!("{shards} ready shards of {tenant}"), || {
        (group.endpoints(tenant, "ready").len() == shards).then_some(())
    });
}

#[test]
fn statuses_and_slices_list_only_shards_that_acknowledged() {
    let mut group = Group::start(Vec::new());
    group.connect(1, &[]);
    group.change("steady");
    group.create("new", 1);
    wait_for_ready(&group, "new", 1);
    assert_eq!(group.endpoints("new", "serving").len(), 1);
    wait_for_status(
        &group,
        "gateways",
        "steady",
        "is served by shard-0; shard-1 has not acknowledged it",
    );
    wait_for_status(
        &group,
        "httproutes",
        "app",
        "shard-1 has not acknowledged it",
    );
    wait_for_ready(&group, "steady", 1);
    assert_eq!(
        group.endpoints("steady", "serving").len(),
        2,
        "shard-1 remains as a last resort"
    );

    // A new leader that hears from no shard changes no slice.
    let slices = group.store.lock().list("endpointslices");
    group.connect(0, &[]);
    group.kill(group.leader());
    group.leader();
    wait_for("an old state", || {
        group
            .shard_metric(0, "shardway_proxy_state_age_seconds")
            .filter(|age| *age > 10.0)
    });
    assert_eq!(group.store.lock().list("endpointslices"), slices);

    (0..2).for_each(|shard| group.connect(shard, &[0, 1, 2]));
    wait_for_status(
        &group,
        "gateways",
        "steady",
        "is served by shard-0, shard-1",
    );
    wait_for_status(&group, "httproutes", "app", "2/2 shards");
    wait_for_ready(&group, "steady", 2);
    wait_for_ready(&group, "new", 2);
}

#[test]
fn a_policy_is_not_programmed_while_a_shard_lacks_it() {
    let group = Group::start(Vec::new());
    group.connect(1, &[]);
    let target = json!({"group": "gateway.networking.k8s.io", "kind": "HTTPRoute", "name": "app"});
    let spec = json!({"targetRefs": [target], "clientIPs": {"deny": ["192.0.2.0/24"]}});
    let metadata = json!({"namespace": "steady", "name": "office"});
    group.put(
        "securitypolicies",
        json!({"metadata": metadata, "spec": spec}),
    );
    wait_for_status(
        &group,
        "gateways",
        "steady",
        "shard-1 has not acknowledged it",
    );
    wait_for_ready(&group, "steady", 1);
    wait_for_status(&group, "securitypolicies", "office", "Reconciling");

    group.connect(1, &[0, 1, 2]);
    wait_for_status(
        &group,
        "securitypolicies",
        "office",
        r#""reason":"Programmed""#,
    );
}

/// Each round deletes Gateways with 320 ports, and adds as many to Gateways that both shards have. About three of the new ports would be
/// old ones if those were free.
#[test]
fn a_port_never_answers_for_another_tenant() {
    let seed = std::env::var("SEED").map_or(1, |seed| seed.parse().unwrap());
    eprintln!("repeat the choices with SEED={seed}");
    let mut state = DefaultHasher::new();
    let mut random = |limit: u64| {
        state.write_u64(seed);
        (state.finish() % limit) as usize
    };
    let mut group = Group::start(Vec::new());
    let mut old: Vec<String> = Vec::new();
    for round in 0..5 {
        let new: Vec<String> = (0..5)
            .map(|number| format!("t{round}{number}-{}", random(1000)))
            .collect();
        for tenant in &new {
            group.create(tenant, 1);
            group.change_and_wait(tenant);
        }
        let cut_off = random(2);
        group.connect(cut_off, &[]);
        group.connect(1 - cut_off, &[random(3), random(3)]);
        for tenant in &old {
            group.store.lock().delete("gateways", tenant, tenant);
            wait_for_ready(&group, tenant, 0);
        }
        if random(2) == 0 {
            let leader = group.leader();
            group.kill(leader);
            group.start_operator(leader);
        }
        // The deletions have been activated after this.
        group.create(&format!("round{round}"), 1);
        wait_for("a later Gateway", || {
            group.endpoints(&format!("round{round}"), "ready").pop()
        });
        new.iter().for_each(|tenant| group.create(tenant, 64));
        for tenant in &new {
            wait_for("the new ports", || {
                (!group.slice(tenant)["ports"][63].is_null()).then_some(())
            });
        }
        group.invariants.wait_for_check();
        (0..2).for_each(|shard| group.connect(shard, &[0, 1, 2]));
        old = new;
    }
    let retired = || group.metric(group.leader(), "shardway_target_ports_retired");
    wait_for("retired ports", || retired().filter(|ports| *ports > 0.0));
    wait_for("their release", || retired().filter(|ports| *ports == 0.0));
}
