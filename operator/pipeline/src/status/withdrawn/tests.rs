#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use operator_objects::manifest::{Provenance, parse};
use operator_objects::spec::Event;
use operator_objects::{Decoded, decode};
use operator_placement::AddressMode;
use serde_json::{Value, json};

use super::*;

/// Returns a planner with generation 2 of a Gateway, and the class of another controller.
fn planner_with(class: &str) -> Planner {
    let manifests = format!(
        "{{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {{name: other}}, spec: {{controllerName: other.test/c}}}}
---
{{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {{name: web, namespace: team}},
  spec: {{gatewayClassName: {class}, listeners: [{{name: http, port: 80, protocol: HTTP}}]}}}}"
    );
    let provenance = Provenance {
        uid: "uid".into(),
        generation: 2,
        created_at: api::Timestamp(1),
    };
    let events = parse(&manifests).into_iter().map(|document| {
        let Decoded::Object(object) = decode(&document.unwrap(), &provenance) else {
            panic!("a manifest is invalid");
        };
        Event::Apply(object)
    });
    let mut planner = Planner::new(operator_planner::Settings {
        shards: 2,
        shards_per_gateway: 2,
        address_mode: AddressMode::Services,
        translate: operator_translate::Settings::default(),
    });
    planner.versions_mut().follow(events.collect());
    planner
}

fn green(generation: i64, last_type: &str) -> Value {
    let conditions = [types::ACCEPTED, last_type]
        .map(|type_| json!({"type": type_, "status": "True", "observedGeneration": generation}));
    json!({"conditions": conditions, "addresses": [{"value": "192.0.2.1"}]})
}

#[test]
fn only_a_status_that_is_still_ours_is_withdrawn() {
    let (ours, theirs) = (types::WITHIN_ERROR_BUDGET, types::PROGRAMMED);
    let web = Kind::Gateway.object("team", "web");
    for (class, last, was_set, is_withdrawn) in [
        ("missing", green(1, ours), true, true),
        ("missing", green(1, ours), false, true),
        ("missing", green(2, ours), true, true),
        ("missing", green(2, ours), false, true),
        ("missing", green(2, theirs), false, false),
        ("missing", green(1, theirs), false, false),
        ("other", green(1, ours), true, true),
        ("other", green(2, ours), true, false),
        ("other", green(1, ours), false, false),
    ] {
        let mut statuses = Statuses::restored([(web.clone(), last.clone())]);
        if was_set {
            statuses.set(&web, last.clone(), "before");
        }
        let planner = planner_with(class);
        // The object can be rendered again before the write.
        for _ in 0..2 {
            withdraw(&planner, &Unread::default(), &mut statuses, &web, "now");
            statuses.remove(&web);
        }
        let written = statuses.take_unsaved().remove(0).status;
        assert_eq!(written.is_some(), is_withdrawn, "{class} {last} {was_set}");
        assert!(written.iter().all(operator_status::is_withdrawal));
        if let Some(written) = written {
            let is_edited = accepted_generation(&last) == Some(1);
            assert_eq!(written.get("addresses"), is_edited.then_some(&Value::Null));
        }
    }
}
