//! Statuses that depend on objects to which their own object does not refer.

use crate::common::fixture::*;
use crate::common::*;
use api::condition::{Reason, types};
use api::{GatewayKey, Kind, Timestamp};
use operator_objects::spec::*;
use operator_translate::status::{gateway_object, is_true};

#[test]
fn a_route_reports_that_its_policy_trusts_no_authority() {
    let mut fixture = Fixture::new();
    let reason = |fixture: &Fixture| fixture.route("app", types::RESOLVED_REFS).unwrap().reason;
    fixture.apply(tls_policy("tls", Kind::Secret));
    assert_eq!(reason(&fixture), Reason::NoValidCACertificate);
    let mut ca = secret("a", "ca", &["app.test"], false);
    ca.data.insert("ca.crt".into(), ca.data["tls.crt"].clone());
    let changes = fixture.apply(Object::Secret(ca));
    assert_eq!(reason(&fixture), Reason::ResolvedRefs);
    assert!(changes.gateways.is_empty(), "only a fact changes");
    fixture.event(Event::Delete(Kind::Secret.object("a", "ca")));
    assert_eq!(reason(&fixture), Reason::NoValidCACertificate);
}

#[test]
fn the_seventeenth_gateway_of_a_policy_gets_a_condition() {
    let mut fixture = Fixture::new();
    fixture.apply(tls_policy("tls", Kind::Secret));
    for number in 2..=17 {
        let name = format!("g{number}");
        let mut gateway = gateway("a", &name, "ours", vec![listener("http", 80, None)]);
        gateway.meta.created_at.0 += number;
        fixture.apply(Object::Gateway(gateway));
        let rules = vec![rule("/", vec![to(None, "app", 80)])];
        fixture.apply(Object::Route(route(
            "a",
            &name,
            vec![parent("a", &name, None)],
            rules,
        )));
    }
    let unlisted = |fixture: &Fixture| -> Vec<GatewayKey> {
        let translation = &fixture.translation;
        let Some(operator_translate::status::ObjectStatus::Policy(policy)) =
            translation.status(&Kind::BackendTlsPolicy.object("a", "tls"))
        else {
            panic!("the policy has no status")
        };
        assert_eq!(policy.ancestors.len(), 16);
        let gateways = translation.gateways().filter(|key| {
            let status = translation.gateway_status(key).unwrap();
            is_true(&status.conditions, types::POLICY_ANCESTORS_FULL)
        });
        gateways.cloned().collect()
    };
    let youngest = GatewayKey::new("a", "g17");
    assert_eq!(unlisted(&fixture), std::slice::from_ref(&youngest));
    let changes = fixture.event(Event::Delete(gateway_object(&web())));
    assert_eq!(unlisted(&fixture), []);
    assert!(changes.statuses.contains(&gateway_object(&youngest)));
}

#[test]
fn the_younger_route_of_a_tcp_listener_is_shadowed() {
    let mut fixture = Fixture::new();
    fixture.apply(Object::Gateway(gateway(
        "a",
        "web",
        "ours",
        vec![tcp("db", 5432)],
    )));
    let [young, old] = [("young", 2), ("old", 1)].map(|(name, created_at)| {
        let backends = vec![to(None, "app", 80).backend_ref];
        let mut route = tcp_route("a", name, vec![parent("a", "web", None)], backends);
        route.meta.created_at = Timestamp(created_at);
        let key = route.key();
        fixture.apply(Object::Route(route));
        key
    });
    assert_eq!(fixture.translation.shadowed_on(&old, &web()), None);
    assert_eq!(
        fixture.translation.shadowed_on(&young, &web()),
        Some(&"db".into())
    );
    let changes = fixture.event(Event::Delete(old.object()));
    assert_eq!(fixture.translation.shadowed_on(&young, &web()), None);
    assert!(changes.statuses.contains(&young.object()));
}
