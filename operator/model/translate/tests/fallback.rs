//! Routes whose newest version has a rule that cannot be served, although an earlier version has none.

use crate::common;
use crate::common::fixture::*;
use crate::common::*;
use api::condition::{Reason, types};
use api_snapshot::GatewayEntry;
use api_snapshot::config::PathMatch;
use operator_objects::spec::*;
use operator_translate::status::ConditionStatus;

fn unsupported(path: &str) -> HttpRouteRule {
    HttpRouteRule {
        unsupported: vec!["sessionPersistence".into()],
        ..rule(path, backends())
    }
}

fn backends() -> Vec<HttpBackendRef> {
    vec![to(None, "app", 80)]
}

/// Generation 2 of the route.
fn newest(rules: Vec<HttpRouteRule>) -> Route {
    let mut route = app(rules);
    route.meta.generation = 2;
    route
}

/// A route that serves `/a` and `/b`.
fn fixture() -> Fixture {
    let mut fixture = Fixture::new();
    let rules = ["/a", "/b"].map(|path| rule(path, backends()));
    fixture.apply(Object::Route(app(rules.into())));
    fixture
}

/// The prefixes of the served rules that forward requests without a filter.
fn served(fixture: &Fixture) -> Vec<String> {
    let entries = fixture.translation.entries(&web()).into_values();
    let matches = entries.flat_map(|entry| match entry {
        GatewayEntry::Rule(rule) if !rule.backends.is_empty() && rule.filters.is_empty() => {
            rule.matches
        }
        _ => Vec::new(),
    });
    let prefixes = matches.map(|of| match of.path {
        PathMatch::Prefix(prefix) => prefix,
        other => panic!("{other:?} is not a prefix"),
    });
    prefixes.collect()
}

#[test]
fn the_fallback_is_served_if_clients_would_lose_a_rule() {
    let mut fixture = fixture();
    let before = fixture.entries();
    let rules = vec![rule("/a", backends()), unsupported("/b")];
    let changes = fixture.apply(Object::Route(newest(rules)));
    assert!(
        changes.gateways.is_empty(),
        "the served entries do not change"
    );
    assert_eq!(fixture.entries(), before);
    assert_eq!(served(&fixture), ["/a", "/b"]);
    let accepted = fixture.route("app", types::ACCEPTED).unwrap();
    check(&accepted, ConditionStatus::True, Reason::Accepted, 1);
    let partially = fixture.route("app", types::PARTIALLY_INVALID).unwrap();
    check(
        &partially,
        ConditionStatus::True,
        Reason::UnsupportedValue,
        2,
    );
    assert!(
        partially.message.starts_with("Fall Back"),
        "{}",
        partially.message
    );
    assert_eq!(fixture.attached(), 1);
}

#[test]
fn a_fallback_whose_service_is_gone_is_not_served() {
    let mut fixture = Fixture::new();
    let gone = vec![to(None, "gone", 80)];
    let rules = vec![rule("/a", gone), rule("/b", backends())];
    fixture.apply(Object::Route(app(rules)));
    let rules = vec![rule("/a", backends()), unsupported("/b")];
    fixture.apply(Object::Route(newest(rules)));
    assert_eq!(served(&fixture), ["/a"]);
}

#[test]
fn a_new_rule_that_cannot_be_served_is_dropped() {
    let mut fixture = fixture();
    let rules = vec![rule("/a", backends()), unsupported("/c")];
    fixture.apply(Object::Route(newest(rules)));
    assert_eq!(served(&fixture), ["/a"]);
}

#[test]
fn the_fallback_never_replaces_a_filter_for_authentication() {
    for filter in [
        common::extensions::external_auth(common::to(None, "app", 80).backend_ref),
        HttpFilter::ExtensionRef {
            kind: GroupKind::new("example.com", "Login"),
            name: "a".into(),
        },
    ] {
        let mut fixture = fixture();
        let mut protected = unsupported("/b");
        protected.filters.push(filter);
        let rules = vec![rule("/a", backends()), protected];
        fixture.apply(Object::Route(newest(rules)));
        assert_eq!(served(&fixture), ["/a"]);
    }
}

#[test]
fn the_fallback_is_not_served_where_the_user_no_longer_wants_it() {
    let rules = || vec![rule("/a", backends()), unsupported("/b")];
    let mut renamed = newest(rules());
    renamed.hostnames = vec!["other.test".into()];
    let mut moved = newest(rules());
    moved.parent_refs = vec![parent("a", "web", Some("http"))];
    for route in [renamed, moved] {
        let mut fixture = fixture();
        fixture.apply(Object::Route(route));
        assert_eq!(served(&fixture), ["/a"]);
    }
}
