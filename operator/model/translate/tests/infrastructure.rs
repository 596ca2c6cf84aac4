//! The desired properties of a Gateway's Service: addresses, labels and parameters.

use crate::common::fixture::{Fixture, check, web};
use crate::common::{class, gateway, listener, meta};
use api::condition::{Reason, types};
use api::{ObjectKey, PoolKey};
use operator_objects::spec::*;
use operator_translate::status::ConditionStatus;
use operator_translate::{Settings, Translation};
use serde_json::json;

/// [`Fixture::new`] in a cluster whose installation serves `system/default`.
fn cluster() -> Fixture {
    let mut fixture = Fixture::new();
    let settings = Settings {
        pool: Some(PoolKey::new("system", "default")),
        ..Settings::default()
    };
    fixture.translation = Translation::full_with(&fixture.index, settings);
    fixture
}

fn with_parameters(group: &str, kind: &str) -> Gateway {
    Gateway {
        parameters_ref: Some(ObjectRef {
            kind: GroupKind::new(group, kind),
            namespace: None,
            name: "parameters".into(),
        }),
        infrastructure_labels: [("team".to_owned(), "a".to_owned())].into(),
        ..gateway("a", "web", "ours", vec![listener("http", 80, None)])
    }
}

fn parameters(data: &[(&str, &str)]) -> Object {
    Object::ConfigMap(ConfigMap {
        meta: meta("a", "parameters"),
        data: data
            .iter()
            .map(|(key, text)| ((*key).to_owned(), (*text).to_owned()))
            .collect(),
        authorities: Authorities::default(),
    })
}

/// Checks that the Gateway is not accepted for this reason, with a message that contains this text.
fn check_refused(fixture: &Fixture, reason: Reason, says: &str) {
    let accepted = fixture.gateway(types::ACCEPTED);
    check(&accepted, ConditionStatus::False, reason, 1);
    assert!(accepted.message.contains(says), "{}", accepted.message);
    assert_eq!(fixture.translation.infrastructure(&web()), None);
}

#[test]
fn parameters_must_be_a_valid_config_map() {
    let mut fixture = cluster();
    fixture.apply(Object::Gateway(with_parameters("invalid.io", "Invalid")));
    check_refused(
        &fixture,
        Reason::InvalidParameters,
        "kind Invalid of group \"invalid.io\" is not supported; refer to a ConfigMap",
    );
    assert!(fixture.translation.named_objects().is_empty());
    fixture.apply(Object::Gateway(with_parameters("", "ConfigMap")));
    check_refused(
        &fixture,
        Reason::InvalidParameters,
        "ConfigMap a/parameters does not exist; create it",
    );
    let wanted = ObjectKey::new("", "ConfigMap", "a", "parameters");
    assert!(fixture.translation.named_objects().contains(&wanted));
    for (data, message) in [
        (&[][..], "key \"service\" is missing"),
        (&[("service", ""), ("proxy", "")], "unknown key \"proxy\""),
        (&[("service", "kind: ClusterIP")], "unknown field"),
        (
            &[("service", "{type: ClusterIP, loadBalancerClass: x}")],
            "loadBalancerClass needs type LoadBalancer",
        ),
    ] {
        fixture.apply(parameters(data));
        check_refused(&fixture, Reason::InvalidParameters, message);
    }
    fixture.apply(parameters(&[("service", "type: ClusterIP")]));
    check(
        &fixture.gateway(types::ACCEPTED),
        ConditionStatus::True,
        Reason::Accepted,
        1,
    );
    let infrastructure = fixture.translation.infrastructure(&web()).unwrap();
    assert_eq!(infrastructure.uid, "uid-a-web");
    assert_eq!(infrastructure.labels["team"], "a");
    assert_eq!(
        infrastructure.parameters.as_ref().unwrap()["service"],
        "type: ClusterIP"
    );
}

#[test]
fn parameters_override_those_of_the_pool() {
    let mut fixture = cluster();
    fixture.apply(Object::Gateway(with_parameters("", "ConfigMap")));
    fixture.apply(parameters(&[("service", "ipFamilyPolicy: SingleStack")]));
    assert!(fixture.translation.infrastructure(&web()).is_some());
    let pool = |service| {
        Object::ShardPool(ShardPool {
            is_terminating: false,
            meta: meta("system", "default"),
            spec: json!({"service": service}),
        })
    };
    fixture.apply(pool(json!({"externalTrafficPolicy": "Local"})));
    fixture.apply(parameters(&[("service", "loadBalancerClass: x")]));
    assert!(fixture.translation.infrastructure(&web()).is_some());
    fixture.apply(pool(json!({"type": "ClusterIP"})));
    check_refused(
        &fixture,
        Reason::InvalidParameters,
        "loadBalancerClass needs type LoadBalancer",
    );
}

#[test]
fn in_a_cluster_an_unsupported_address_refuses_a_gateway_but_its_listeners_stay() {
    let mut fixture = cluster();
    let served = fixture.entries();
    let address = |kind: &str, value: Option<&str>| GatewayAddress {
        routability: Default::default(),
        kind: kind.into(),
        value: value.map(Into::into),
    };
    let with = |addresses: Vec<GatewayAddress>| {
        Object::Gateway(Gateway {
            addresses,
            ..gateway("a", "web", "ours", vec![listener("http", 80, None)])
        })
    };
    let fake = address("test/fake-invalid-type", Some("x"));
    let usable = address("IPAddress", Some("10.1.0.1"));
    fixture.apply(with(vec![fake, usable.clone()]));
    check_refused(
        &fixture,
        Reason::UnsupportedAddress,
        "type test/fake-invalid-type is not supported; use IPAddress",
    );
    assert_eq!(fixture.entries(), served);
    fixture.apply(with(vec![address("IPAddress", None), usable.clone()]));
    check(
        &fixture.gateway(types::ACCEPTED),
        ConditionStatus::True,
        Reason::Accepted,
        1,
    );
    let infrastructure = fixture.translation.infrastructure(&web()).unwrap();
    assert_eq!(
        infrastructure.addresses,
        [address("IPAddress", None), usable]
    );
}

#[test]
fn a_gateway_of_another_controller_has_no_infrastructure() {
    let mut fixture = cluster();
    assert!(fixture.translation.infrastructure(&web()).is_some());
    fixture.apply(Object::GatewayClass(class("ours", false)));
    assert_eq!(fixture.translation.infrastructure(&web()), None);
}
