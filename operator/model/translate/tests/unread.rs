//! Objects that a source reads one by one: limits, and objects that have not been read yet.

use crate::common::fixture::*;
use crate::common::*;
use api::condition::{Reason, types};
use operator_objects::spec::*;
use operator_translate::status::ConditionStatus;

#[test]
fn references_to_further_secrets_than_the_limit_are_not_resolved() {
    let mut fixture = Fixture::new();
    let names: Vec<String> = (0..520).map(|name| format!("s{name}")).collect();
    let all: Vec<(&str, &str)> = names.iter().map(|name| ("a", name.as_str())).collect();
    let listeners = vec![
        https("first", Some("first.test"), &all[..500]),
        https("last", Some("last.test"), &all[500..]),
        // It refers only to Secrets that another listener refers to.
        https("again", Some("again.test"), &all[..10]),
    ];
    fixture.apply(Object::Gateway(gateway("a", "web", "ours", listeners)));
    let message = |listener: &str| {
        let condition = fixture.listener(listener, types::RESOLVED_REFS).unwrap();
        condition.message.into_owned()
    };
    let limit = "can refer to at most 512 Secrets";
    assert!(!message("first").contains(limit) && !message("again").contains(limit));
    assert!(message("last").contains(limit), "{}", message("last"));
    assert_eq!(fixture.translation.named_objects().len(), 512);
    assert_eq!(fixture.translation.gateways_at_secrets_limit(), 1);
    fixture.apply(Object::Gateway(gateway("a", "web", "ours", Vec::new())));
    assert_eq!(fixture.translation.gateways_at_secrets_limit(), 0);
}

#[test]
fn an_unread_object_is_neither_there_nor_missing() {
    let mut fixture = Fixture::new();
    fixture.index.enable_reads_by_name();
    let mut web = gateway(
        "a",
        "web",
        "ours",
        vec![https("https", None, &[("a", "cert")])],
    );
    web.parameters_ref = Some(ObjectRef {
        kind: api::Kind::ConfigMap.into(),
        namespace: None,
        name: "parameters".into(),
    });
    fixture.apply(Object::Gateway(web));
    let resolved = |fixture: &Fixture| fixture.listener("https", types::RESOLVED_REFS).unwrap();
    check(
        &resolved(&fixture),
        ConditionStatus::False,
        Reason::Pending,
        1,
    );
    check(
        &fixture.gateway(types::ACCEPTED),
        ConditionStatus::True,
        Reason::Accepted,
        1,
    );
    for name in fixture.translation.named_objects() {
        fixture.event(Event::Delete(name));
    }
    check(
        &resolved(&fixture),
        ConditionStatus::False,
        Reason::InvalidCertificateRef,
        1,
    );
    check(
        &fixture.gateway(types::ACCEPTED),
        ConditionStatus::False,
        Reason::InvalidParameters,
        1,
    );
}

#[test]
fn a_new_policy_for_an_existing_route_refers_to_an_object_that_must_be_read() {
    let mut fixture = Fixture::new();
    fixture.index.enable_reads_by_name();
    let listeners = vec![listener("http", 80, None)];
    fixture.apply(Object::Gateway(gateway("a", "web", "ours", listeners)));
    fixture.apply(Object::Service(service("a", "app", &[80])));
    let rules = vec![rule("/", vec![to(None, "app", 80)])];
    let parents = vec![parent("a", "web", None)];
    fixture.apply(Object::Route(route("a", "shop", parents, rules)));
    fixture.translation.take_named_objects_changed();
    fixture.apply(tls_policy("policy", api::Kind::ConfigMap));
    assert!(fixture.translation.take_named_objects_changed());
    let wanted = api::Kind::ConfigMap.object("a", "ca");
    assert!(fixture.translation.named_objects().contains(&wanted));
}
