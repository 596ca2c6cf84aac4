#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
use api::GatewayKey;
use operator_objects::spec::ParentRef;

use api::condition::{Reason, types};
use operator_translate::status::{
    Condition, GatewayStatus, ListenerSetStatus, ListenerStatus, ParentStatus, RouteStatus,
};

use super::*;

fn parent(accepted: Condition) -> ParentStatus {
    ParentStatus {
        parent_ref: ParentRef {
            kind: api::Kind::Gateway.into(),
            namespace: None,
            name: "web".into(),
            section_name: None,
            port: None,
        },
        controller_name: api::CONTROLLER_NAME,
        conditions: vec![accepted],
        gateway: GatewayKey::new("team-a", "web"),
        served: true,
    }
}

/// Status and reason of the condition of a type.
fn found(conditions: &Value, type_: &str) -> Option<(String, String)> {
    let list = conditions.as_array()?;
    let condition = list.iter().find(|condition| condition["type"] == type_)?;
    let text = |field: &str| condition[field].as_str().unwrap_or_default().to_owned();
    Some((text("status"), text("reason")))
}

fn pair(status: &str, reason: Reason) -> Option<(String, String)> {
    Some((status.to_owned(), reason.to_string()))
}

#[test]
fn a_generation_that_is_not_accepted_is_not_propagated_even_if_an_older_one_is_served() {
    let facts = |_: &ParentStatus| ParentFacts {
        revision: Some(Revision(7)),
        propagated: true,
        shards: Coverage::of([0, 1].map(ShardId), |_| true),
        took_ms: Some(3),
        ..ParentFacts::default()
    };
    let of = |accepted: Condition| {
        let status = RouteStatus {
            parents: vec![parent(accepted)],
        };
        let value = route_status(&status, facts);
        found(&value["parents"][0]["conditions"], types::PROPAGATED)
    };
    let yes = Condition::yes(types::ACCEPTED, Reason::Accepted, "yes", 2);
    assert_eq!(of(yes), pair("True", Reason::Propagated));
    let no = Condition::no(types::ACCEPTED, Reason::UnsupportedValue, "no", 2);
    assert_eq!(of(no), pair("False", Reason::Invalid));
}

#[test]
fn addresses_assigned_is_not_set_before_the_gateway_is_placed() {
    let status = GatewayStatus {
        conditions: vec![Condition::yes(types::ACCEPTED, Reason::Accepted, "", 2)],
        ..GatewayStatus::default()
    };
    let of = |facts: &GatewayFacts| {
        let value = gateway_status(&status, facts, 2);
        found(&value["conditions"], types::ADDRESSES_ASSIGNED)
    };
    let mut facts = GatewayFacts::default();
    assert_eq!(of(&facts), None);
    facts.addresses = vec![StatusAddress::ip("127.1.0.1".parse().unwrap())];
    assert_eq!(of(&facts), pair("True", Reason::AddressesAssigned));
    facts.addresses.clear();
    facts.not_placed = Some((Reason::AddressNotUsable, "taken".into()));
    assert_eq!(of(&facts), pair("False", Reason::NotAssigned));
}

#[test]
fn the_message_of_propagated_survives_a_restart_until_the_generation_changes() {
    let inherited = json!({"type": "Propagated", "status": "True", "observedGeneration": 3,
        "reason": "Propagated", "message": "2/2 shards, revision 5, 4 ms"});
    let message = |generation, propagated| {
        let accepted = Condition::yes(types::ACCEPTED, Reason::Accepted, "", generation);
        let status = RouteStatus {
            parents: vec![parent(accepted)],
        };
        let facts = |_: &ParentStatus| ParentFacts {
            revision: Some(Revision(8)),
            propagated,
            inherited: Some(inherited.clone()),
            waiting: (!propagated).then(|| "too few shards".to_owned()),
            ..ParentFacts::default()
        };
        let status = route_status(&status, facts);
        status["parents"][0]["conditions"][1]["message"].clone()
    };
    assert_eq!(message(3, true), "2/2 shards, revision 5, 4 ms");
    assert_eq!(message(4, true), "revision 8 is being rolled out");
    assert_eq!(message(3, false), message(3, true));
    assert_eq!(message(4, false), "too few shards");
}

#[test]
fn stale_endpoints_keep_the_address_and_a_new_leader_reads_failed_writes() {
    let status = GatewayStatus {
        conditions: vec![Condition::yes(types::ACCEPTED, Reason::Accepted, "", 1)],
        ..GatewayStatus::default()
    };
    let mut facts = GatewayFacts {
        addresses: vec![StatusAddress::hostname("web.example.com")],
        ..GatewayFacts::default()
    };
    // Without listeners, the reason is `Invalid` too.
    assert_eq!(written_problem(&gateway_status(&status, &facts, 1)), None);
    for (reason, assigned) in [(Reason::Invalid, "False"), (Reason::EndpointsStale, "True")] {
        facts.not_placed = Some((reason, "refused".into()));
        let written = gateway_status(&status, &facts, 1);
        let conditions = &written["conditions"];
        assert_eq!(found(conditions, types::PROGRAMMED), pair("False", reason));
        assert_eq!(
            found(conditions, types::ADDRESSES_ASSIGNED).unwrap().0,
            assigned
        );
        assert_eq!(written_problem(&written), facts.not_placed);
    }
}

#[test]
fn an_ingress_reports_a_failed_write_of_the_shared_address_but_not_the_wait_for_it() {
    let waiting = api::condition::messages::waiting_for_address("none yet", None);
    for (reason, message, expected) in [
        (
            Reason::EndpointsStale,
            "refused",
            Some(Reason::EndpointsStale),
        ),
        (
            Reason::NoResources,
            "refused",
            Some(Reason::ParentNotProgrammed),
        ),
        (Reason::AddressNotAssigned, &waiting, None),
    ] {
        let front = GatewayFacts {
            has_service: true,
            not_placed: Some((reason, message.into())),
            ..GatewayFacts::default()
        };
        let defect = crate::shared_address_defect(&front);
        assert!(
            defect
                .iter()
                .all(|defect| defect.message.ends_with(message))
        );
        assert_eq!(defect.map(|defect| defect.reason), expected.map(Into::into));
    }
}

#[test]
fn the_reason_of_programmed_is_that_of_the_missing_address() {
    let status = GatewayStatus {
        conditions: vec![Condition::yes(types::ACCEPTED, Reason::Accepted, "", 1)],
        ..GatewayStatus::default()
    };
    let reason = |facts: &GatewayFacts| {
        let status = gateway_status(&status, facts, 1);
        found(&status["conditions"], types::PROGRAMMED)
    };
    let mut facts = GatewayFacts::default();
    for wanted in [Reason::AddressNotAssigned, Reason::NoResources] {
        facts.not_placed = Some((wanted, "no".into()));
        assert_eq!(reason(&facts), pair("False", wanted));
    }
    facts.not_placed = None;
    facts
        .ports
        .entry(PortKey::tcp(80))
        .or_default()
        .is_address_unusable = true;
    assert_eq!(reason(&facts), pair("False", Reason::AddressNotUsable));
}

fn gateway_with_a_listener() -> GatewayStatus {
    GatewayStatus {
        conditions: vec![Condition::yes(types::ACCEPTED, Reason::Accepted, "", 1)],
        listeners: vec![ListenerStatus {
            name: "http".into(),
            supported_kinds: Vec::new(),
            attached_routes: 0,
            conditions: Vec::new(),
            servable: true,
            has_http3: false,
            port: PortKey::tcp(80),
        }],
        ..GatewayStatus::default()
    }
}

#[test]
fn a_gateway_is_not_programmed_until_its_service_has_an_address() {
    let status = gateway_with_a_listener();
    let of = |facts: &GatewayFacts| {
        let status = gateway_status(&status, facts, 1);
        let conditions = &status["conditions"];
        let assigned = found(conditions, types::ADDRESSES_ASSIGNED);
        let addresses = status["addresses"].clone();
        (found(conditions, types::PROGRAMMED), assigned, addresses)
    };
    let mut facts = GatewayFacts {
        has_service: true,
        committed: Revision(7),
        propagated: Revision(7),
        shards: Coverage::of([ShardId(0)], |_| true),
        ..GatewayFacts::default()
    };
    assert_eq!(
        of(&facts),
        (
            pair("False", Reason::AddressNotAssigned),
            pair("False", Reason::NotAssigned),
            json!([])
        )
    );
    facts.addresses = vec![
        StatusAddress::ip("2001:db8::1".parse().unwrap()),
        StatusAddress::hostname("lb.example.com"),
    ];
    let given = json!([
        {"type": "IPAddress", "value": "2001:db8::1", "routability": ""},
        {"type": "Hostname", "value": "lb.example.com", "routability": ""},
    ]);
    assert_eq!(
        of(&facts),
        (
            pair("True", Reason::Programmed),
            pair("True", Reason::AddressesAssigned),
            given.clone()
        )
    );
    let without_contact = GatewayFacts {
        unreachable: vec![ShardId(0)],
        ..facts.clone()
    };
    assert_eq!(of(&without_contact).0, pair("True", Reason::Partial));
    // One of two addresses cannot be assigned.
    facts.not_placed = Some((Reason::AddressNotUsable, "192.0.2.1 is not ours".into()));
    assert_eq!(
        of(&facts),
        (
            pair("False", Reason::AddressNotUsable),
            pair("False", Reason::NotAssigned),
            given
        )
    );
}

/// An API server rejects the complete status if one field violates the schema.
#[test]
fn statuses_are_valid_in_the_schemas_of_the_crds() {
    for &reason in Reason::ALL {
        let time = |mut status: Value| {
            crate::keep_transition_times(None, &mut status, "2026-01-01T00:00:00Z");
            status
        };
        let condition = Condition::no(types::ACCEPTED, reason, "why", 1);
        let class = ClassStatus {
            conditions: vec![condition.clone()],
            supported_features: operator_translate::FEATURES
                .iter()
                .map(|feature| feature.name)
                .collect(),
        };
        let gateway = GatewayStatus {
            conditions: vec![
                condition.clone(),
                Condition::yes(types::RESOLVED_REFS, reason, "", 1),
            ],
            listeners: vec![ListenerStatus {
                name: "http".into(),
                supported_kinds: vec![api::Kind::HttpRoute],
                attached_routes: 7,
                conditions: vec![condition.clone()],
                servable: false,
                has_http3: false,
                port: PortKey::tcp(80),
            }],
            ..GatewayStatus::default()
        };
        let set = ListenerSetStatus {
            conditions: vec![condition.clone()],
            listeners: gateway.listeners.clone(),
            gateway: GatewayKey::new("team-a", "web"),
        };
        let facts = GatewayFacts {
            addresses: vec![StatusAddress::hostname("lb.example.com")],
            not_placed: Some((reason, "why".into())),
            ..GatewayFacts::default()
        };
        let route = RouteStatus {
            parents: vec![parent(condition)],
        };
        for (kind, status) in [
            ("GatewayClass", class_status(&class)),
            ("Gateway", gateway_status(&gateway, &facts, 1)),
            ("ListenerSet", listener_set_status(&set, &facts, 1)),
            (
                "HTTPRoute",
                route_status(&route, |_| ParentFacts::default()),
            ),
        ] {
            let violations = operator_objects::schema::check_status(kind, "v1", &time(status));
            assert!(violations.is_empty(), "{kind} {reason}: {violations:?}");
        }
    }
    let bad = json!({"conditions": [{"type": "Accepted", "status": "Perhaps"}]});
    let violations = operator_objects::schema::check_status("Gateway", "v1", &bad);
    assert!(!violations.is_empty());
}

#[test]
fn a_listener_set_is_programmed_with_its_gateway() {
    let listener = |conflict: Option<Reason>| ListenerStatus {
        name: "http".into(),
        supported_kinds: Vec::new(),
        attached_routes: 0,
        conditions: Vec::from_iter(conflict.map(|of| Condition::yes(types::CONFLICTED, of, "", 1))),
        servable: conflict.is_none(),
        has_http3: false,
        port: PortKey::tcp(80),
    };
    let of = |accepted: Condition, listener: ListenerStatus, facts: &GatewayFacts| {
        let status = ListenerSetStatus {
            conditions: vec![accepted],
            listeners: vec![listener],
            gateway: GatewayKey::new("team-a", "web"),
        };
        let status = listener_set_status(&status, facts, 1);
        let of_listener = found(&status["listeners"][0]["conditions"], types::PROGRAMMED);
        (found(&status["conditions"], types::PROGRAMMED), of_listener)
    };
    let yes = || Condition::yes(types::ACCEPTED, Reason::Accepted, "", 1);
    let mut facts = GatewayFacts {
        committed: Revision(7),
        ..GatewayFacts::default()
    };
    let pending = pair("False", Reason::Pending);
    assert_eq!(
        of(yes(), listener(None), &facts),
        (pending.clone(), pending)
    );
    facts.propagated = Revision(7);
    let programmed = pair("True", Reason::Programmed);
    let expected = (programmed.clone(), programmed);
    facts.shards = Coverage::of([ShardId(0)], |_| true);
    assert_eq!(of(yes(), listener(None), &facts), expected);
    // The reasons are those of `Accepted` and `Conflicted`.
    let no = Condition::no(types::ACCEPTED, Reason::ListenersNotValid, "", 1);
    let conflicted = listener(Some(Reason::HostnameConflict));
    let expected = (
        pair("False", Reason::ListenersNotValid),
        pair("False", Reason::HostnameConflict),
    );
    assert_eq!(of(no, conflicted, &facts), expected);
}

#[test]
fn a_generation_stays_programmed_during_a_rollout_unless_it_is_stuck() {
    let status = gateway_with_a_listener();
    let mut facts = GatewayFacts {
        addresses: vec![StatusAddress::hostname("lb.example.com")],
        committed: Revision(7),
        propagated: Revision(7),
        shards: Coverage::of([ShardId(0)], |_| true),
        ..GatewayFacts::default()
    };
    let served = gateway_status(&status, &facts, 1);
    // Counts the conditions of the Gateway and of its listener.
    let pending = |status: Value| status.to_string().matches(Reason::Pending.as_str()).count();
    facts.committed = Revision(8);
    assert_eq!(pending(gateway_status(&status, &facts, 1)), 2);

    facts.before_rollout = served.clone();
    assert_eq!(gateway_status(&status, &facts, 1), served);
    assert_eq!(pending(gateway_status(&status, &facts, 2)), 2);
    facts.waiting = Some("too few shards".into());
    assert_eq!(pending(gateway_status(&status, &facts, 1)), 2);
}
