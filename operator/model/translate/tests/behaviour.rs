//! Cases that manifests cannot express: time, changes, and objects that the schema would reject.

use std::collections::BTreeSet;

use crate::common;
use crate::common::fixture::*;
use crate::common::*;
use api::condition::{Reason, types};
use api::{BackendKey, CertificateKey, ObjectKey, RouteKey, Timestamp};
use api_snapshot::facts::BackendProtocol;
use api_snapshot::{GatewayEntry, GatewayEntryKey};
use operator_objects::spec::*;
use operator_translate::status::ConditionStatus;

#[test]
fn listeners_with_equal_port_protocol_and_hostname_conflict() {
    let mut fixture = Fixture::new();
    let host = Some("foo.example.com");
    let listeners = vec![
        listener("one", 80, host),
        listener("two", 80, host),
        listener("three", 80, None),
    ];
    fixture.apply(Object::Gateway(gateway("a", "web", "ours", listeners)));
    for name in ["one", "two"] {
        check(
            &fixture.listener(name, types::CONFLICTED).unwrap(),
            ConditionStatus::True,
            Reason::HostnameConflict,
            1,
        );
        check(
            &fixture.listener(name, types::ACCEPTED).unwrap(),
            ConditionStatus::False,
            Reason::HostnameConflict,
            1,
        );
    }
    check(
        &fixture.listener("three", types::CONFLICTED).unwrap(),
        ConditionStatus::False,
        Reason::NoConflicts,
        1,
    );
    check(
        &fixture.gateway(types::ACCEPTED),
        ConditionStatus::True,
        Reason::ListenersNotValid,
        1,
    );
    let listeners = fixture.translation.listeners(&web());
    let listeners = listeners.map(|(key, spec)| (key.name.as_str(), spec.is_closed));
    assert_eq!(Vec::from_iter(listeners), [("one", true), ("three", false)]);
}

#[test]
fn a_listener_with_invalid_tls_fields_is_not_accepted() {
    let mut fixture = Fixture::new();
    let mut clear = https("clear", None, &[]);
    clear.protocol = "HTTP".into();
    clear.port = 80;
    let mut passthrough = https("passthrough", Some("a.example.com"), &[]);
    passthrough.tls.as_mut().unwrap().mode = "Passthrough".into();
    let without = Listener {
        tls: None,
        ..https("without", Some("b.example.com"), &[])
    };
    fixture.apply(Object::Gateway(gateway(
        "a",
        "web",
        "ours",
        vec![clear, passthrough, without],
    )));
    for name in ["clear", "passthrough"] {
        check(
            &fixture.listener(name, types::ACCEPTED).unwrap(),
            ConditionStatus::False,
            Reason::UnsupportedValue,
            1,
        );
    }
    let resolved = fixture.listener("without", types::RESOLVED_REFS).unwrap();
    check(
        &resolved,
        ConditionStatus::False,
        Reason::InvalidCertificateRef,
        1,
    );
    assert_eq!(fixture.entries(), [GatewayEntryKey::Gateway]);
}

#[test]
fn a_tcp_listener_with_filters_is_not_accepted() {
    let mut fixture = Fixture::new();
    let filtered = Listener {
        filters: vec![common::extensions::external_auth(
            common::to(None, "app", 80).backend_ref,
        )],
        ..common::tcp("http", 80)
    };
    fixture.apply(Object::Gateway(gateway("a", "web", "ours", vec![filtered])));
    check(
        &fixture.listener("http", types::ACCEPTED).unwrap(),
        ConditionStatus::False,
        Reason::UnsupportedValue,
        1,
    );
}

#[test]
fn a_certificate_for_another_host_is_served_and_reported() {
    let mut fixture = Fixture::new();
    let listeners = vec![https("tls", Some("shop.test"), &[("a", "cert")])];
    fixture.apply(Object::Gateway(gateway("a", "web", "ours", listeners)));
    fixture.apply(Object::Secret(secret("a", "cert", &["*.shop.test"], false)));
    assert_eq!(fixture.translation.certificates().count(), 1);
    let degraded = fixture.listener("tls", types::DEGRADED).unwrap();
    check(
        &degraded,
        ConditionStatus::True,
        Reason::CertificateNameMismatch,
        1,
    );
    assert!(
        degraded
            .message
            .ends_with("for *.shop.test; use one for shop.test")
    );
    fixture.apply(Object::Secret(secret("a", "cert", &["shop.test"], false)));
    assert_eq!(fixture.listener("tls", types::DEGRADED), None);
}

#[test]
fn an_expired_certificate_is_served_and_reported() {
    let mut fixture = Fixture::new();
    fixture.apply(Object::Secret(secret(
        "a",
        "cert",
        &["foo.example.com"],
        false,
    )));
    fixture.apply(Object::Gateway(gateway(
        "a",
        "web",
        "ours",
        vec![https("tls", None, &[("a", "cert")])],
    )));
    let not_after = fixture
        .translation
        .certificates()
        .next()
        .unwrap()
        .1
        .not_after;
    fixture.translation.set_now(Timestamp(not_after));
    assert!(
        fixture
            .translation
            .update(&fixture.index, Default::default())
            .is_empty(),
        "it is valid until its last second"
    );
    fixture.translation.set_now(Timestamp(not_after + 1));
    let changes = fixture
        .translation
        .update(&fixture.index, Default::default());
    assert!(
        changes.gateways.is_empty() && changes.certificates.is_empty(),
        "it is still served"
    );
    assert_eq!(
        changes.statuses,
        BTreeSet::from([key("Gateway", "a", "web")])
    );
    let resolved = fixture.listener("tls", types::RESOLVED_REFS).unwrap();
    check(&resolved, ConditionStatus::True, Reason::ResolvedRefs, 1);
    let degraded = fixture.listener("tls", types::DEGRADED).unwrap();
    check(
        &degraded,
        ConditionStatus::True,
        Reason::CertificateExpired,
        1,
    );
    assert!(
        degraded.message.contains("certificate a/cert expired at"),
        "{}",
        degraded.message
    );
    assert!(
        fixture
            .translation
            .update(&fixture.index, Default::default())
            .is_empty(),
        "it is reported once"
    );
    // The clock was ahead.
    fixture.translation.set_now(Timestamp(not_after));
    fixture
        .translation
        .update(&fixture.index, Default::default());
    assert!(fixture.listener("tls", types::DEGRADED).is_none());
}

#[test]
fn a_rule_with_incompatible_filters_is_dropped() {
    let redirect = || RequestRedirect {
        scheme: None,
        hostname: None,
        path: None,
        port: None,
        status_code: 302,
    };
    let rewrite = || UrlRewrite {
        hostname: Some("x.example.com".into()),
        path: None,
    };
    let modifier = || HttpFilter::RequestHeaderModifier(HeaderModifier::default());
    let cases = [
        (
            vec![
                HttpFilter::RequestRedirect(redirect()),
                HttpFilter::UrlRewrite(rewrite()),
            ],
            Reason::IncompatibleFilters,
        ),
        (vec![modifier(), modifier()], Reason::IncompatibleFilters),
        (
            vec![HttpFilter::RequestRedirect(RequestRedirect {
                status_code: 300,
                ..redirect()
            })],
            Reason::UnsupportedValue,
        ),
        (
            vec![HttpFilter::RequestRedirect(RequestRedirect {
                scheme: Some("ftp".into()),
                ..redirect()
            })],
            Reason::UnsupportedValue,
        ),
        (
            vec![HttpFilter::RequestMirror(RequestMirror {
                backend_ref: to(None, "app", 80).backend_ref,
                numerator: 3,
                denominator: 2,
            })],
            Reason::UnsupportedValue,
        ),
    ];
    for (filters, reason) in cases {
        let mut fixture = Fixture::new();
        // Without an earlier version to fall back to.
        fixture.event(Event::Delete(key("HTTPRoute", "a", "app")));
        fixture.apply(Object::Route(app(vec![HttpRouteRule {
            filters,
            ..rule("/", Vec::new())
        }])));
        check(
            &fixture.route("app", types::ACCEPTED).unwrap(),
            ConditionStatus::False,
            reason,
            1,
        );
    }
}

#[test]
fn replace_prefix_match_requires_exactly_one_prefix_match() {
    let filter = || {
        HttpFilter::UrlRewrite(UrlRewrite {
            hostname: None,
            path: Some(PathModifier::Prefix("/new".into())),
        })
    };
    let cases = [
        (vec![path(PathMatchType::PathPrefix, "/old")], true),
        (Vec::new(), true),
        (vec![path(PathMatchType::Exact, "/old")], false),
        (
            vec![
                path(PathMatchType::PathPrefix, "/old"),
                path(PathMatchType::PathPrefix, "/older"),
            ],
            false,
        ),
    ];
    for (matches, valid) in cases {
        let mut fixture = Fixture::new();
        let one = HttpRouteRule {
            matches,
            filters: vec![filter()],
            ..rule("/", vec![to(None, "app", 80)])
        };
        fixture.apply(Object::Route(app(vec![one])));
        let accepted = fixture.route("app", types::ACCEPTED).unwrap();
        assert_eq!(
            accepted.status == ConditionStatus::True,
            valid,
            "{}",
            accepted.message
        );
    }
}

#[test]
fn rules_that_the_schema_would_reject_are_dropped() {
    let backends = || vec![to(None, "app", 80)];
    let redirect = RequestRedirect {
        scheme: None,
        hostname: None,
        path: None,
        port: None,
        status_code: 302,
    };
    let cases = [
        HttpRouteRule {
            matches: vec![path(PathMatchType::PathPrefix, "no-slash")],
            ..rule("/", backends())
        },
        HttpRouteRule {
            matches: vec![path(PathMatchType::Exact, "/a//b")],
            ..rule("/", backends())
        },
        HttpRouteRule {
            matches: vec![path(PathMatchType::RegularExpression, "/a(")],
            ..rule("/", backends())
        },
        HttpRouteRule {
            filters: vec![HttpFilter::RequestRedirect(redirect)],
            ..rule("/", backends())
        },
        HttpRouteRule {
            request_timeout_ms: Some(10),
            backend_request_timeout_ms: Some(11),
            ..rule("/", backends())
        },
        HttpRouteRule {
            unsupported: vec!["sessionPersistence".into()],
            ..rule("/", backends())
        },
    ];
    for broken in cases {
        let mut fixture = Fixture::new();
        // A route without an earlier version.
        fixture.event(Event::Delete(key("HTTPRoute", "a", "app")));
        fixture.apply(Object::Route(app(vec![broken, rule("/good", backends())])));
        check(
            &fixture.route("app", types::ACCEPTED).unwrap(),
            ConditionStatus::True,
            Reason::Accepted,
            1,
        );
        let partially = fixture.route("app", types::PARTIALLY_INVALID).unwrap();
        check(
            &partially,
            ConditionStatus::True,
            Reason::UnsupportedValue,
            1,
        );
        assert!(
            partially.message.starts_with("Dropped Rule 0"),
            "{}",
            partially.message
        );
        let rules = [
            GatewayEntryKey::Gateway,
            GatewayEntryKey::Listener("http".into()),
        ];
        assert_eq!(fixture.entries()[..2], rules);
        assert_eq!(
            fixture.entries()[2..],
            [GatewayEntryKey::Rule(RouteKey::http("a", "app"), 1)]
        );
    }
}

#[test]
fn a_route_without_rules_is_accepted_and_serves_nothing() {
    let mut fixture = Fixture::new();
    fixture.apply(Object::Route(app(Vec::new())));
    check(
        &fixture.route("app", types::ACCEPTED).unwrap(),
        ConditionStatus::True,
        Reason::Accepted,
        1,
    );
    assert_eq!(fixture.entries().len(), 2);
}

#[test]
fn a_changed_rule_is_one_operation_and_a_changed_endpoint_changes_no_gateway() {
    let mut fixture = Fixture::new();
    let rules = |first: &str| {
        vec![
            rule(first, vec![to(None, "app", 80)]),
            rule("/second", vec![to(None, "app", 80)]),
        ]
    };
    fixture.apply(Object::Route(app(rules("/first"))));
    let changes = fixture.apply(Object::Route(app(rules("/changed"))));
    let ops = &changes.gateways[&web()].ops;
    assert!(
        matches!(
            ops[..],
            [(GatewayEntryKey::Rule(_, 0), Some(GatewayEntry::Rule(_)))]
        ),
        "{ops:?}"
    );
    assert!(changes.backends.is_empty() && changes.statuses.is_empty());

    // Only the first endpoint changes the status of the route.
    for (address, statuses) in [("10.0.0.1", 1), ("10.0.0.2", 0)] {
        let slice = slice("a", "app-1", "app", 80, &[address]);
        let changes = fixture.apply(Object::EndpointSlice(slice));
        assert!(changes.gateways.is_empty());
        assert_eq!(changes.statuses.len(), statuses);
        assert_eq!(changes.backends.len(), 1);
    }
    let changes = fixture.apply(Object::Route(app(rules("/changed"))));
    assert!(changes.is_empty(), "an equal route changes nothing");
}

#[test]
fn a_fact_is_removed_when_a_revoked_grant_ends_the_last_reference() {
    let mut fixture = Fixture::new();
    fixture.apply(Object::Service(service("b", "app", &[80])));
    let allowed = grant("b", "grant", ("HTTPRoute", "a"), ("Service", None));
    fixture.apply(Object::ReferenceGrant(allowed));
    fixture.apply(Object::Route(app(vec![rule(
        "/",
        vec![to(Some("b"), "app", 80)],
    )])));
    let backend = BackendKey::new("b", "app", 80);
    assert!(
        fixture
            .translation
            .backends()
            .any(|(key, _)| *key == backend)
    );
    let changes = fixture.event(Event::Delete(key("ReferenceGrant", "b", "grant")));
    assert_eq!(changes.backends.get(&backend), Some(&None));
    assert_eq!(changes.gateways[&web()].ops.len(), 1);
    check(
        &fixture.route("app", types::RESOLVED_REFS).unwrap(),
        ConditionStatus::False,
        Reason::RefNotPermitted,
        1,
    );
}

#[test]
fn a_revoked_grant_closes_the_connections_of_a_tcp_route() {
    let mut fixture = Fixture::new();
    fixture.apply(Object::Service(service("b", "db", &[5432])));
    let allowed = grant("b", "grant", ("TCPRoute", "a"), ("Service", None));
    fixture.apply(Object::ReferenceGrant(allowed));
    let listeners = vec![tcp("db", 5432)];
    fixture.apply(Object::Gateway(gateway("a", "web", "ours", listeners)));
    let backends = vec![to(Some("b"), "db", 5432).backend_ref];
    let parents = vec![parent("a", "web", None)];
    let route = tcp_route("a", "db", parents, backends);
    let rule = GatewayEntryKey::Rule(route.key(), 0);
    fixture.apply(Object::Route(route));
    let served = |fixture: &Fixture| {
        let entries = fixture.translation.entries(&web());
        entries[&rule].backends().count()
    };
    assert_eq!(served(&fixture), 1);
    fixture.event(Event::Delete(key("ReferenceGrant", "b", "grant")));
    assert_eq!(served(&fixture), 0);
}

#[test]
fn a_replaced_certificate_changes_a_fact_and_no_entry() {
    let mut fixture = Fixture::new();
    fixture.apply(Object::Secret(secret(
        "a",
        "cert",
        &["foo.example.com"],
        false,
    )));
    fixture.apply(Object::Gateway(gateway(
        "a",
        "web",
        "ours",
        vec![https("tls", None, &[("a", "cert")])],
    )));
    let changes = fixture.apply(Object::Secret(secret(
        "a",
        "cert",
        &["foo.example.com"],
        false,
    )));
    assert!(changes.gateways.is_empty() && changes.statuses.is_empty());
    let certificate = CertificateKey::new("a", "cert");
    assert!(changes.certificates[&certificate].is_some());
    let changes = fixture.event(Event::Delete(ObjectKey::new("", "Secret", "a", "cert")));
    assert_eq!(changes.certificates[&certificate], None);
    assert_eq!(
        changes.gateways[&web()].ops,
        [
            (GatewayEntryKey::Listener("tls".into()), None),
            (GatewayEntryKey::Rule(RouteKey::http("a", "app"), 0), None)
        ]
    );
}

#[test]
fn a_gateway_that_changes_to_the_class_of_another_controller_is_removed() {
    let mut fixture = Fixture::new();
    fixture.apply(Object::GatewayClass(class("theirs", false)));
    let changes = fixture.apply(Object::Gateway(gateway(
        "a",
        "web",
        "theirs",
        vec![listener("http", 80, None)],
    )));
    assert!(changes.gateways[&web()].removed && changes.gateways[&web()].ops.is_empty());
    assert_eq!(
        changes.backends.get(&BackendKey::new("a", "app", 80)),
        Some(&None)
    );
    assert!(fixture.translation.gateway_status(&web()).is_none());
    assert!(
        fixture
            .translation
            .route_status(&RouteKey::http("a", "app"))
            .unwrap()
            .parents
            .is_empty()
    );
    let changes = fixture.apply(Object::Gateway(gateway(
        "a",
        "web",
        "ours",
        vec![listener("http", 80, None)],
    )));
    assert_eq!(
        changes.gateways[&web()].ops.len(),
        3,
        "all its entries are added again"
    );
}

#[test]
fn messages_are_bounded() {
    let mut fixture = Fixture::new();
    let long = "x".repeat(5000);
    fixture.apply(Object::Route(route(
        "a",
        "app",
        vec![parent("a", "web", Some(&long))],
        Vec::new(),
    )));
    let accepted = fixture.route("app", types::ACCEPTED).unwrap();
    assert_eq!(
        accepted.message.chars().count(),
        operator_translate::status::MESSAGE_CHARS_MAX
    );
}

#[test]
fn a_grpc_route_does_not_change_the_protocol_of_http_routes() {
    let mut fixture = Fixture::new();
    let parents = vec![parent("a", "web", None)];
    let route = grpc_route("a", "grpc", parents, vec![to(None, "app", 80)]);
    let changes = fixture.apply(Object::Route(route));
    assert!(changes.backends.is_empty());
    let backend = BackendKey::new("a", "app", 80);
    let backend = fixture.translation.backend(&backend).unwrap();
    assert_eq!(backend.protocol, BackendProtocol::Http1);
}
