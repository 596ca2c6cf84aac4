//! A change of the leader does not make Gateways or routes look broken.
//!
//! external-dns deletes the records of a Gateway without an address, and Argo CD reports one that is not programmed.

use perf_e2e::{TIMEOUT, wait_at_most, wait_for};
use perf_load::marked;
use serde_json::{Value, json};

use super::group::Group;
use perf_e2e::store::meta;

#[test]
fn gateways_keep_their_addresses_and_stay_programmed_when_the_leader_changes() {
    gateways_stay_served(Group::start(Vec::new()), 10, 3);
}

#[test]
#[ignore = "slow; cargo xtask test --full runs it with optimised programs"]
fn a_thousand_gateways_keep_their_addresses_through_fifty_leaders() {
    let mut group = Group::start(Vec::new());
    // Constant requests to each Gateway would leave no CPU for the operators.
    assert!(group.invariants.finish().is_empty());
    gateways_stay_served(group, 1000, 50);
}

fn gateways_stay_served(mut group: Group, gateways: usize, leader_changes: usize) {
    let is_served = |gateway: &Value| {
        is_true(&gateway["status"], "Programmed") && !gateway["status"]["addresses"][0].is_null()
    };
    for number in 1..gateways {
        let tenant = format!("t{number}");
        group.put("gateways", marked::gateway(&tenant, &tenant, 1));
    }
    let start = wait_at_most(40 * TIMEOUT, "the Gateways to be programmed", || {
        // Without copies: the API servers wait for this lock, and a thousand copies for each check starved them.
        let store = group.store.lock();
        store
            .iter("gateways")
            .all(is_served)
            .then_some(store.log.len())
    });
    for _ in 0..leader_changes {
        change_leader(&mut group);
    }
    assert_eq!(
        writes(&group, start, "gateways", |gateway| !is_served(gateway)),
        [""; 0]
    );
}

#[test]
fn only_a_route_without_endpoints_is_degraded_when_the_leader_changes() {
    let is_degraded =
        |route: &Value| is_true(&route["status"]["parents"][0], "shardway.dev/Degraded");
    let is_wrong = |route: &Value| is_degraded(route) != (meta(route, "name") == "empty");
    let mut group = Group::start(Vec::new());
    add_endpoint(&group, "ready");
    for name in ["ready", "empty"] {
        add_service_and_route(&group, name);
    }
    let start = wait_for("the statuses of the routes", || {
        let store = group.store.lock();
        let is_right = |route: &Value| !route["status"].is_null() && !is_wrong(route);
        store
            .list("httproutes")
            .iter()
            .all(is_right)
            .then_some(store.log.len())
    });
    for _ in 0..3 {
        change_leader(&mut group);
    }
    assert_eq!(writes(&group, start, "httproutes", is_wrong), [""; 0]);

    add_endpoint(&group, "empty");
    wait_for("the end of the condition", || {
        let route = group.store.lock().get("httproutes", "steady", "empty");
        (!is_degraded(&route)).then_some(())
    });
}

/// Kills the leader, waits until its successor serves a change, and starts it again.
fn change_leader(group: &mut Group) {
    let leader = group.leader();
    group.kill(leader);
    group.change_and_wait("steady");
    group.restart_operator(leader);
}

/// The statuses of the selected versions of a kind's objects, from the event `start` on.
fn writes(
    group: &Group,
    start: usize,
    plural: &str,
    select: impl Fn(&Value) -> bool,
) -> Vec<String> {
    let store = group.store.lock();
    let events = store.log[start..].iter();
    let selected = events.filter(|event| event.plural == plural && select(&event.object));
    selected
        .map(|event| event.object["status"].to_string())
        .collect()
}

fn is_true(status: &Value, type_: &str) -> bool {
    let mut conditions = status["conditions"].as_array().into_iter().flatten();
    conditions.any(|condition| condition["type"] == type_ && condition["status"] == "True")
}

fn add_service_and_route(group: &Group, name: &str) {
    let service = json!({
        "metadata": {"namespace": "steady", "name": name},
        "spec": {"ports": [{"name": "http", "port": 80}]},
    });
    group.put("services", service);
    let mut route = marked::route("steady", "steady", name, 0);
    route["spec"]["rules"][0]["filters"] = json!([]);
    route["spec"]["rules"][0]["backendRefs"] = json!([{"name": name, "port": 80}]);
    group.put("httproutes", route);
}

/// The test sends no request to the endpoint.
fn add_endpoint(group: &Group, service: &str) {
    let labels = json!({"kubernetes.io/service-name": service});
    let slice = json!({
        "metadata": {"namespace": "steady", "name": service, "labels": labels},
        "addressType": "IPv4",
        "ports": [{"name": "http", "port": 8080}],
        "endpoints": [{"addresses": ["192.0.2.1"], "conditions": {"ready": true}}],
    });
    group.put("endpointslices", slice);
}
