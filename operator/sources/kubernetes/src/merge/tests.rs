#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
use api::CONTROLLER_NAME;

use super::*;

const OTHER: &str = "other.test/c";

fn key(kind: Kind) -> ObjectKey {
    kind.object("team-a", "x")
}

fn parent(controller: &str, name: &str) -> Value {
    json!({"controllerName": controller, "parentRef": {"name": name}})
}

fn ancestor(controller: &str, name: &str) -> Value {
    json!({"controllerName": controller, "ancestorRef": {"name": name}})
}

/// Our entry is replaced, then removed; the entry of another controller stays.
fn check_entries(kind: Kind, list: &str, entry: fn(&str, &str) -> Value) {
    let object = key(kind);
    let theirs = entry(OTHER, "a");
    let current = json!({list: [entry(CONTROLLER_NAME, "old"), theirs]});
    let ours = json!({list: [entry(CONTROLLER_NAME, "new")]});
    let status = merged(&object, &current, Some(&ours)).unwrap();
    assert_eq!(
        status,
        json!({list: [theirs, entry(CONTROLLER_NAME, "new")]}),
        "{kind}"
    );
    assert_eq!(merged(&object, &status, Some(&ours)), None, "{kind}");
    assert_eq!(own_status(&object, &status), Some(ours), "{kind}");
    let without = merged(&object, &status, None).unwrap();
    assert_eq!(without, json!({list: [theirs]}), "{kind}");
    assert_eq!(merged(&object, &without, None), None, "{kind}");
    assert_eq!(own_status(&object, &without), None, "{kind}");
}

#[test]
fn entries_of_other_controllers_survive_in_each_kind_that_has_them() {
    for kind in Kind::ALL.iter().copied() {
        match kind.info().status {
            StatusShape::Parents => check_entries(kind, "parents", parent),
            StatusShape::Ancestors => check_entries(kind, "ancestors", ancestor),
            StatusShape::None
            | StatusShape::Conditions
            | StatusShape::Listeners
            | StatusShape::LoadBalancer => {}
        }
    }
}

#[test]
fn parents_of_another_controller_on_a_grpc_route_survive() {
    check_entries(Kind::GrpcRoute, "parents", parent);
}

#[test]
fn ancestors_of_another_controller_on_a_backend_tls_policy_survive() {
    check_entries(Kind::BackendTlsPolicy, "ancestors", ancestor);
}

#[test]
fn conditions_of_others_in_our_parents_survive() {
    let object = key(Kind::HttpRoute);
    let with = |types: &[&str]| {
        let conditions = types.iter().map(|of| json!({"type": of, "status": "True"}));
        let mut parent = parent(CONTROLLER_NAME, "a");
        parent["conditions"] = conditions.collect();
        json!({"parents": [parent]})
    };
    let current = with(&["Accepted", "other.test/Checked", "PartiallyInvalid"]);
    let ours = with(&["Accepted", "ResolvedRefs"]);
    let status = merged(&object, &current, Some(&ours)).unwrap();
    assert_eq!(
        status,
        with(&["other.test/Checked", "Accepted", "ResolvedRefs"])
    );
    assert_eq!(merged(&object, &status, Some(&ours)), None);
    assert_eq!(own_status(&object, &status), Some(ours));
}

#[test]
fn a_full_list_keeps_entries_that_exist_and_leaves_out_the_newest() {
    let named =
        |entry: fn(&str, &str) -> Value, controller: &str, names: std::ops::Range<usize>| {
            let entries = names.map(|name| entry(controller, &name.to_string()));
            entries.collect::<Vec<Value>>()
        };
    let theirs = named(parent, OTHER, 0..5);
    let ours = json!({"parents": named(parent, CONTROLLER_NAME, 0..30)});
    let current = json!({"parents": theirs});
    let status = merged(&key(Kind::HttpRoute), &current, Some(&ours)).unwrap();
    let parents = status["parents"].as_array().unwrap();
    assert_eq!(parents.len(), 32);
    assert_eq!(parents[..5], theirs);

    let policy = key(Kind::BackendTlsPolicy);
    let theirs = named(ancestor, OTHER, 0..14);
    let old = named(ancestor, CONTROLLER_NAME, 7..9);
    let current = json!({"ancestors": ([theirs.clone(), old.clone()].concat())});
    let ours = json!({"ancestors": named(ancestor, CONTROLLER_NAME, 0..9)});
    assert_eq!(merged(&policy, &current, Some(&ours)), None);
    let current = json!({"ancestors": ([theirs.clone(), vec![old[0].clone()]].concat())});
    let status = merged(&policy, &current, Some(&ours)).unwrap();
    let new = named(ancestor, CONTROLLER_NAME, 0..1);
    assert_eq!(
        status["ancestors"],
        json!(([theirs, vec![old[0].clone()], new].concat()))
    );
}

#[test]
fn conditions_of_other_controllers_survive_and_our_outdated_ones_are_removed() {
    for kind in [Kind::Gateway, Kind::ListenerSet] {
        let object = key(kind);
        let current = json!({"conditions": [
            {"type": "Accepted", "status": "Unknown"},
            {"type": "AddressesAssigned", "status": "True"},
            {"type": "other.test/Checked", "status": "True"},
        ], "addresses": [], "attachedListenerSets": 1, "listeners": [
            {"name": "http", "conditions": [{"type": "OverlappingTLSConfig"}, {"type": "other.test/Seen"}]},
            {"name": "gone", "conditions": [{"type": "other.test/Seen"}]},
        ]});
        let ours = json!({"conditions": [{"type": "Accepted", "status": "True"}], "listeners": [
            {"name": "http", "conditions": [{"type": "Accepted"}]},
            {"name": "new", "conditions": [{"type": "Accepted"}]},
        ]});
        let status = merged(&object, &current, Some(&ours)).unwrap();
        assert_eq!(
            status,
            json!({
                "conditions": [{"type": "other.test/Checked", "status": "True"}, {"type": "Accepted", "status": "True"}],
                "addresses": [],
                "attachedListenerSets": 1,
                "listeners": [
                    {"name": "http", "conditions": [{"type": "other.test/Seen"}, {"type": "Accepted"}]},
                    {"name": "new", "conditions": [{"type": "Accepted"}]},
                ],
            })
        );
        assert_eq!(merged(&object, &status, Some(&ours)), None);
        let own = own_status(&object, &status).unwrap();
        assert_eq!(own["conditions"], ours["conditions"]);
        assert_eq!(own["listeners"], ours["listeners"]);
        assert_eq!(
            merged(&object, &status, None),
            None,
            "conditions name no controller"
        );
    }
}

#[test]
fn conditions_of_other_controllers_on_a_gateway_class_survive() {
    let object = key(Kind::GatewayClass);
    let theirs = json!({"type": "other.test/Checked", "status": "True"});
    let accepted = json!({"type": "Accepted", "status": "True"});
    let current = json!({"conditions": [{"type": "Accepted", "status": "Unknown"}, theirs]});
    let ours = json!({"conditions": [accepted], "supportedFeatures": [{"name": "Gateway"}]});
    let status = merged(&object, &current, Some(&ours)).unwrap();
    assert_eq!(status["conditions"], json!([theirs, accepted]));
    assert_eq!(status["supportedFeatures"], ours["supportedFeatures"]);
    assert_eq!(merged(&object, &status, Some(&ours)), None);
}

#[test]
fn order_and_empty_lists_are_no_change() {
    let current = json!({"conditions": [{"type": "Programmed"}, {"type": "Accepted"}]});
    let ours =
        json!({"conditions": [{"type": "Accepted"}, {"type": "Programmed"}], "addresses": []});
    assert_eq!(merged(&key(Kind::Gateway), &current, Some(&ours)), None);
}

#[test]
fn kinds_without_a_shared_status_are_never_written() {
    let ours = json!({"conditions": [{"type": "Accepted"}]});
    for object in [
        key(Kind::Service),
        ObjectKey::new("apps", "Deployment", "a", "x"),
    ] {
        assert_eq!(merged(&object, &Value::Null, Some(&ours)), None);
    }
}

#[test]
fn a_full_list_loses_the_conditions_that_only_name_policies() {
    let others = Vec::from_iter(
        (1..CONDITIONS_MAX).map(|number| json!({"type": format!("x.test/{number}")})),
    );
    let programmed = json!({"type": types::PROGRAMMED, "reason": "Programmed"});
    let affected = json!({"type": types::SECURITY_POLICY_AFFECTED, "reason": "Affected"});
    let merged = super::conditions(
        &json!({"conditions": others}),
        &json!({"conditions": [affected, programmed]}),
    );
    assert_eq!(merged[others.len()..], [programmed]);
}

#[test]
fn a_withdrawal_replaces_only_our_last_status() {
    let object = key(Kind::Gateway);
    let theirs = json!({"type": "other.test/Checked", "status": "True"});
    let served = |generation: i64| {
        let own = [
            types::ACCEPTED,
            types::PROGRAMMED,
            types::WITHIN_ERROR_BUDGET,
        ]
        .map(|type_| json!({"type": type_, "status": "True", "observedGeneration": generation}));
        json!({
            "conditions": ([&own[..], std::slice::from_ref(&theirs)].concat()),
            "addresses": [{"value": "192.0.2.1"}], "listeners": [{"name": "http"}],
        })
    };
    let withdrawal = operator_status::withdrawal(&served(3), "no class", "now").unwrap();
    // Our last status may not have been written.
    for generation in [2, 3] {
        let status = merged(&object, &served(generation), Some(&withdrawal)).unwrap();
        let conditions = [vec![theirs.clone()], list(&withdrawal, "conditions")].concat();
        assert_eq!(
            status,
            json!({"conditions": conditions, "addresses": null, "listeners": null})
        );
        assert_eq!(merged(&object, &status, Some(&withdrawal)), None);
    }
    assert_eq!(merged(&object, &served(4), Some(&withdrawal)), None);
}
