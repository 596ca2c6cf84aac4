//! Objects whose newest version is rejected, and objects whose translation panics.

use crate::common::fixture::*;
use crate::common::*;
use api::condition::{Reason, types};
use api::{GatewayKey, ObjectKey, RouteKey};
use api_snapshot::GatewayEntryKey;
use operator_objects::spec::*;
use operator_translate::status::{ConditionStatus, condition};

#[test]
fn the_last_valid_version_of_a_rejected_route_is_served() {
    let mut fixture = Fixture::new();
    let before = fixture.entries();
    let changes = fixture.reject("HTTPRoute", "app", vec![parent("a", "web", None)]);
    assert!(
        changes.gateways.is_empty() && changes.backends.is_empty(),
        "the served entries do not change"
    );
    assert_eq!(fixture.entries(), before);
    let accepted = fixture.route("app", types::ACCEPTED).unwrap();
    check(
        &accepted,
        ConditionStatus::False,
        Reason::UnsupportedValue,
        7,
    );
    assert!(
        accepted
            .message
            .contains("the last valid version is served"),
        "{}",
        accepted.message
    );
    assert_eq!(fixture.attached(), 0, "only accepted routes are counted");

    fixture.apply(Object::Route(app(vec![rule(
        "/corrected",
        vec![to(None, "app", 80)],
    )])));
    check(
        &fixture.route("app", types::ACCEPTED).unwrap(),
        ConditionStatus::True,
        Reason::Accepted,
        1,
    );
    assert_eq!(fixture.attached(), 1);
}

#[test]
fn a_rejected_route_without_a_valid_version_has_only_a_status() {
    let mut fixture = Fixture::new();
    let changes = fixture.reject(
        "HTTPRoute",
        "new",
        vec![parent("a", "web", None), parent("a", "other", None)],
    );
    assert!(changes.gateways.is_empty());
    check(
        &fixture.route("new", types::ACCEPTED).unwrap(),
        ConditionStatus::False,
        Reason::UnsupportedValue,
        7,
    );
    assert_eq!(
        fixture
            .translation
            .route_status(&RouteKey::http("a", "new"))
            .unwrap()
            .parents
            .len(),
        1
    );
    fixture.event(Event::Delete(key("HTTPRoute", "a", "new")));
    assert!(
        fixture
            .translation
            .route_status(&RouteKey::http("a", "new"))
            .is_none()
    );
}

#[test]
fn a_rejected_route_gets_its_status_when_its_gateway_appears_later() {
    let mut fixture = Fixture::new();
    fixture.reject("HTTPRoute", "new", vec![parent("a", "later", None)]);
    assert!(
        fixture
            .translation
            .route_status(&RouteKey::http("a", "new"))
            .unwrap()
            .parents
            .is_empty()
    );
    fixture.apply(Object::Gateway(gateway(
        "a",
        "later",
        "ours",
        vec![listener("http", 80, None)],
    )));
    check(
        &fixture.route("new", types::ACCEPTED).unwrap(),
        ConditionStatus::False,
        Reason::UnsupportedValue,
        7,
    );
}

#[test]
fn the_last_valid_version_of_a_rejected_gateway_is_served() {
    let mut fixture = Fixture::new();
    let changes = fixture.reject("Gateway", "web", Vec::new());
    assert!(
        changes.gateways.is_empty(),
        "the served entries do not change"
    );
    check(
        &fixture.gateway(types::ACCEPTED),
        ConditionStatus::False,
        Reason::Invalid,
        7,
    );
    check(
        &fixture.listener("http", types::ACCEPTED).unwrap(),
        ConditionStatus::True,
        Reason::Accepted,
        7,
    );
    check(
        &fixture.route("app", types::ACCEPTED).unwrap(),
        ConditionStatus::True,
        Reason::Accepted,
        1,
    );

    fixture.event(Event::Delete(key("Gateway", "a", "web")));
    assert!(fixture.translation.gateway_status(&web()).is_none());
    fixture.reject("Gateway", "web", Vec::new());
    check(
        &fixture.gateway(types::ACCEPTED),
        ConditionStatus::False,
        Reason::Invalid,
        7,
    );
    assert!(fixture.entries().is_empty(), "there is no valid version");
}

#[test]
fn the_last_valid_version_of_a_rejected_certificate_is_served() {
    let mut fixture = Fixture::new();
    fixture.apply(Object::Gateway(gateway(
        "a",
        "web",
        "ours",
        vec![
            listener("http", 80, None),
            https("https", None, &[("a", "cert")]),
        ],
    )));
    fixture.apply(Object::Secret(secret("a", "cert", &["a.test"], false)));
    let before = fixture.entries();
    let resolved = |fixture: &Fixture| fixture.listener("https", types::RESOLVED_REFS).unwrap();
    check(
        &resolved(&fixture),
        ConditionStatus::True,
        Reason::ResolvedRefs,
        1,
    );

    let key = ObjectKey::new("", "Secret", "a", "cert");
    let changes = fixture.event(Event::Reject(Rejected {
        ingress: None,
        key: key.clone(),
        uid: None,
        generation: 2,
        problems: vec![api::Problem::invalid("tls.key does not belong")],
        parents: Vec::new(),
        policy: Default::default(),
    }));
    assert!(
        changes.gateways.is_empty() && changes.certificates.is_empty(),
        "the served entries do not change"
    );
    assert_eq!(fixture.entries(), before);
    let rejected = resolved(&fixture);
    check(
        &rejected,
        ConditionStatus::False,
        Reason::InvalidCertificateRef,
        1,
    );
    assert_eq!(
        rejected.message,
        "tls.certificateRefs[0]: Secret a/cert is rejected: tls.key does not belong; its last valid version is served"
    );
    check(
        &fixture.gateway(types::RESOLVED_REFS),
        ConditionStatus::False,
        Reason::ListenersNotResolved,
        1,
    );

    fixture.apply(Object::Secret(secret("a", "cert", &["a.test"], false)));
    check(
        &resolved(&fixture),
        ConditionStatus::True,
        Reason::ResolvedRefs,
        1,
    );
    check(
        &fixture.gateway(types::RESOLVED_REFS),
        ConditionStatus::True,
        Reason::ResolvedRefs,
        1,
    );
}

#[test]
fn gateways_of_a_rejected_class_are_served() {
    let mut fixture = Fixture::new();
    let changes = fixture.reject("GatewayClass", "ours", Vec::new());
    assert!(changes.gateways.is_empty());
    let status = fixture.translation.class_status("ours").unwrap();
    check(
        condition(&status.conditions, types::ACCEPTED).unwrap(),
        ConditionStatus::False,
        Reason::Invalid,
        7,
    );
}

#[test]
fn a_panic_quarantines_one_route_until_the_route_changes() {
    let mut fixture = Fixture::new();
    let other = route(
        "a",
        "other",
        vec![parent("a", "web", None)],
        vec![rule("/other", vec![to(None, "app", 80)])],
    );
    fixture.apply(Object::Route(other));
    fixture
        .translation
        .panic_on(Some(key("HTTPRoute", "a", "app")));
    let mut changed = app(vec![rule("/changed", vec![to(None, "app", 80)])]);
    changed.meta.generation = 2;
    let changes = fixture.apply(Object::Route(changed.clone()));
    assert_eq!(
        changes.gateways[&web()].ops,
        [(GatewayEntryKey::Rule(RouteKey::http("a", "app"), 0), None)]
    );
    check(
        &fixture.route("app", types::ACCEPTED).unwrap(),
        ConditionStatus::False,
        Reason::Quarantined,
        2,
    );
    check(
        &fixture.route("other", types::ACCEPTED).unwrap(),
        ConditionStatus::True,
        Reason::Accepted,
        1,
    );
    assert_eq!(fixture.attached(), 1);

    fixture.translation.panic_on(None);
    changed.meta.generation = 3;
    fixture.apply(Object::Route(changed));
    check(
        &fixture.route("app", types::ACCEPTED).unwrap(),
        ConditionStatus::True,
        Reason::Accepted,
        3,
    );
    assert_eq!(fixture.attached(), 2);
}

#[test]
fn a_panic_quarantines_one_gateway_until_the_gateway_changes() {
    let mut fixture = Fixture::new();
    fixture.apply(Object::Gateway(gateway(
        "a",
        "other",
        "ours",
        vec![listener("http", 81, None)],
    )));
    fixture
        .translation
        .panic_on(Some(key("Gateway", "a", "web")));
    let mut changed = gateway("a", "web", "ours", vec![listener("http", 8080, None)]);
    changed.meta.generation = 2;
    fixture.apply(Object::Gateway(changed.clone()));
    check(
        &fixture.gateway(types::ACCEPTED),
        ConditionStatus::False,
        Reason::Quarantined,
        2,
    );
    check(
        &fixture.route("app", types::ACCEPTED).unwrap(),
        ConditionStatus::False,
        Reason::Quarantined,
        1,
    );
    assert_eq!(fixture.entries(), [GatewayEntryKey::Gateway]);
    assert_eq!(
        fixture
            .translation
            .entries(&GatewayKey::new("a", "other"))
            .len(),
        2,
        "the other one is served"
    );

    fixture.translation.panic_on(None);
    changed.meta.generation = 3;
    fixture.apply(Object::Gateway(changed));
    check(
        &fixture.gateway(types::ACCEPTED),
        ConditionStatus::True,
        Reason::Accepted,
        3,
    );
    assert_eq!(fixture.entries().len(), 3);
}

#[test]
fn the_status_of_a_route_contains_the_reason_why_its_service_is_rejected() {
    let mut fixture = Fixture::new();
    fixture.event(Event::Delete(ObjectKey::new("", "Service", "a", "app")));
    let rejected = Rejected {
        ingress: None,
        key: ObjectKey::new("", "Service", "a", "app"),
        uid: None,
        generation: 1,
        problems: vec![api::Problem::invalid("spec.ports[0].port: 0 is no port")],
        parents: Vec::new(),
        policy: Default::default(),
    };
    fixture.event(Event::Reject(rejected));
    let resolved = fixture.route("app", types::RESOLVED_REFS).unwrap();
    check(
        &resolved,
        ConditionStatus::False,
        Reason::BackendNotFound,
        1,
    );
    let text =
        "spec.rules[0].backendRefs[0]: Service a/app is rejected: spec.ports[0].port: 0 is no port";
    assert_eq!(resolved.message, text);
}
