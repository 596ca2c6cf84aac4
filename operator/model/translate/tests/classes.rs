//! GatewayClasses in a cluster: their parameters, and the effect of the installed CRDs.

use std::path::Path;

use crate::common::fixture::{Fixture, check, web};
use crate::common::{class, meta};
use api::condition::{Reason, types};
use api::{Kind, PoolKey};
use operator_objects::manifest::{Document, Provenance};
use operator_objects::spec::*;
use operator_objects::{Decoded, decode_admitted};
use operator_translate::status::{Condition, ConditionStatus, condition};
use operator_translate::{Settings, Translation};
use serde_json::{Value, json};

/// The CRDs of a release and channel, `v1.6.3-standard`.
fn crds(set: &str) -> Vec<Crd> {
    let file =
        Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../objects/testdata/crds/{set}.json"));
    let list: Vec<Value> = serde_json::from_str(&std::fs::read_to_string(file).unwrap()).unwrap();
    list.into_iter().map(crd).collect()
}

fn crd(object: Value) -> Crd {
    let document = Document {
        line: 0,
        group: "apiextensions.k8s.io".into(),
        version: "v1".into(),
        kind: "CustomResourceDefinition".into(),
        namespace: String::new(),
        name: object["metadata"]["name"].as_str().unwrap().into(),
        object,
    };
    let provenance = Provenance {
        uid: String::new(),
        generation: 1,
        created_at: api::Timestamp(0),
    };
    match decode_admitted(&document, &provenance) {
        Decoded::Object(Object::Crd(crd)) => crd,
        other => panic!("no CRD: {other:?}"),
    }
}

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

fn pool(namespace: &str, name: &str) -> ShardPool {
    ShardPool {
        is_terminating: false,
        meta: meta(namespace, name),
        spec: json!({"shards": 2}),
    }
}

fn with_parameters(group: &str, kind: &str, namespace: &str, name: &str) -> Object {
    Object::GatewayClass(GatewayClass {
        parameters_ref: Some(ObjectRef {
            kind: GroupKind::new(group, kind),
            namespace: Some(namespace.into()),
            name: name.into(),
        }),
        ..class("ours", true)
    })
}

fn of_class(fixture: &Fixture, type_: &str) -> Condition {
    let status = fixture.translation.class_status("ours").unwrap();
    condition(&status.conditions, type_).unwrap().clone()
}

fn features(fixture: &Fixture) -> Vec<&'static str> {
    let status = fixture.translation.class_status("ours").unwrap();
    status.supported_features.clone()
}

#[test]
fn parameters_must_refer_to_a_pool_of_the_installation() {
    let mut fixture = cluster();
    check(
        &of_class(&fixture, types::ACCEPTED),
        ConditionStatus::True,
        Reason::Accepted,
        1,
    );
    for (parameters, message) in [
        (
            ("", "ConfigMap", "system", "default"),
            "ConfigMap system/default of group \"\" is not supported; refer to a ShardPool of group shardway.dev in namespace system, or remove it",
        ),
        (
            ("shardway.dev", "ShardPool", "other", "default"),
            "ShardPool other/default does not belong to this installation; refer to a ShardPool",
        ),
        (
            ("shardway.dev", "ShardPool", "system", "default"),
            "ShardPool system/default does not exist; create it",
        ),
    ] {
        let (group, kind, namespace, name) = parameters;
        fixture.apply(with_parameters(group, kind, namespace, name));
        let accepted = of_class(&fixture, types::ACCEPTED);
        check(
            &accepted,
            ConditionStatus::False,
            Reason::InvalidParameters,
            1,
        );
        assert!(accepted.message.contains(message), "{}", accepted.message);
        let accepted = fixture.gateway(types::ACCEPTED);
        assert_eq!(accepted.status, ConditionStatus::False);
        assert!(accepted.message.contains(message), "{}", accepted.message);
        assert!(accepted.message.ends_with("stays where it is served"));
        assert!(!fixture.translation.entries(&web()).is_empty());
    }
}

#[test]
fn a_class_is_valid_as_long_as_its_pool_exists() {
    let mut fixture = cluster();
    fixture.apply(with_parameters(
        "shardway.dev",
        "ShardPool",
        "system",
        "default",
    ));
    let changes = fixture.apply(Object::ShardPool(pool("system", "default")));
    check(
        &of_class(&fixture, types::ACCEPTED),
        ConditionStatus::True,
        Reason::Accepted,
        1,
    );
    assert_eq!(
        fixture.gateway(types::ACCEPTED).status,
        ConditionStatus::True
    );
    assert_eq!(changes.statuses.len(), 2, "{:?}", changes.statuses);
    let key = Kind::ShardPool.object("system", "default");
    let changes = fixture.event(Event::Delete(key));
    check(
        &of_class(&fixture, types::ACCEPTED),
        ConditionStatus::False,
        Reason::InvalidParameters,
        1,
    );
    assert!(
        changes.gateways.is_empty(),
        "the served entries do not change"
    );
    assert!(!fixture.translation.entries(&web()).is_empty());
}

#[test]
fn features_follow_the_installed_crds() {
    let newer = [
        "GatewayRouteHostnameIntersectionPrecedence",
        "HTTPRouteBackendURLRewrite",
    ];
    for (set, is_new) in [
        ("v1.6.3-standard", false),
        ("v1.6.3-experimental", false),
        ("v1.7.0-standard", true),
        ("v1.7.0-experimental", true),
    ] {
        let mut fixture = cluster();
        for crd in crds(set) {
            fixture.apply(Object::Crd(crd));
        }
        let found = features(&fixture);
        assert!(found.is_sorted());
        for name in newer {
            assert_eq!(found.contains(&name), is_new, "{set}: {name}");
        }
        // v1.7 has renamed the first one. Before, `retry` was experimental.
        let has_retry = set != "v1.6.3-standard";
        for (name, expected) in [
            ("HTTPRouteRetry", has_retry && !is_new),
            ("HTTPRouteRetryBackendTimeout", has_retry && !is_new),
            ("HTTPRouteRetryCodes", is_new),
            ("HTTPRouteRetryConnectionError", is_new),
        ] {
            assert_eq!(found.contains(&name), expected, "{set}: {name}");
        }
        for name in [
            "Gateway",
            "GatewayInfrastructure",
            "HTTPRoute",
            "HTTPRouteNamedRouteRule",
            "HTTPRouteParentRefPort",
            "ReferenceGrant",
        ] {
            assert!(found.contains(&name), "{set}: {name}");
        }
        let version = of_class(&fixture, types::SUPPORTED_VERSION);
        check(&version, ConditionStatus::True, Reason::SupportedVersion, 1);
        let (release, channel) = set.split_once('-').unwrap();
        let update = if set == "v1.7.0-experimental" {
            "; install v1.7.1, which is a security release"
        } else {
            ""
        };
        assert_eq!(
            version.message,
            format!("the installed CRDs have version {release} ({channel}){update}")
        );
    }
}

#[test]
fn the_features_of_external_auth_need_its_field_and_the_rule_of_v1_7_1() {
    for (set, release, rule, count) in [
        ("v1.7.0-experimental", "v1.7.1", "Listed", 3),
        ("v1.7.0-experimental", "v1.7.1", "AllByDefault", 0),
        ("v1.7.0-experimental", "v1.7.0", "Listed", 0),
        ("v1.7.0-standard", "v1.7.1", "Listed", 0),
    ] {
        let mut fixture = cluster();
        // The schemas of both releases are equal.
        for mut crd in crds(set) {
            crd.bundle_version = Some(release.into());
            fixture.apply(Object::Crd(crd));
        }
        fixture.apply(Object::ShardPool(ShardPool {
            spec: json!({"externalAuthHeaders": rule}),
            ..pool("system", "default")
        }));
        let mut found = features(&fixture);
        found.retain(|name| name.starts_with("HTTPRouteExternalAuth"));
        assert_eq!(found.len(), count, "{set} {release} {rule}");
        let version = of_class(&fixture, types::SUPPORTED_VERSION);
        assert_eq!(version.message.contains("security"), release == "v1.7.0");
    }
}

#[test]
fn features_whose_fields_the_crds_lack_are_not_supported() {
    let mut fixture = cluster();
    let mut all = crds("v1.6.3-standard");
    for crd in &mut all {
        crd.versions.retain(|_, _| crd.kind != Kind::HttpRoute);
        if crd.kind == Kind::HttpRoute {
            let fields = Fields::of(&json!({"properties": {"spec": {"properties": {
                "rules": {"items": {"properties": {"matches": {"items": {"properties": {"method": {}}}}}}}
            }}}}));
            crd.versions.insert("v1".into(), fields);
        }
    }
    for crd in all
        .into_iter()
        .filter(|crd| crd.kind != Kind::ReferenceGrant)
    {
        fixture.apply(Object::Crd(crd));
    }
    let found = features(&fixture);
    for (name, is_there) in [
        ("HTTPRoute", true),
        ("HTTPRouteMethodMatching", true),
        ("HTTPRouteQueryParamMatching", false),
        ("HTTPRouteNamedRouteRule", false),
        ("ReferenceGrant", false),
    ] {
        assert_eq!(found.contains(&name), is_there, "{name}");
    }
    let version = of_class(&fixture, types::SUPPORTED_VERSION);
    assert!(
        version.message.ends_with("; not installed: ReferenceGrant"),
        "{}",
        version.message
    );
}

#[test]
fn untested_versions_of_crds_are_reported_and_served() {
    let mut fixture = cluster();
    for mut crd in crds("v1.6.3-standard") {
        if crd.kind == Kind::Gateway {
            crd.bundle_version = Some("v1.4.0".into());
        }
        fixture.apply(Object::Crd(crd));
    }
    let version = of_class(&fixture, types::SUPPORTED_VERSION);
    check(
        &version,
        ConditionStatus::False,
        Reason::UnsupportedVersion,
        1,
    );
    assert!(
        version.message.contains("Gateway v1.4.0 (standard)"),
        "{}",
        version.message
    );
    check(
        &of_class(&fixture, types::ACCEPTED),
        ConditionStatus::True,
        Reason::Accepted,
        1,
    );
    let upgraded = crds("v1.6.3-standard")
        .into_iter()
        .find(|crd| crd.kind == Kind::Gateway);
    let changes = fixture.apply(Object::Crd(upgraded.unwrap()));
    assert_eq!(changes.statuses.len(), 1);
    check(
        &of_class(&fixture, types::SUPPORTED_VERSION),
        ConditionStatus::True,
        Reason::SupportedVersion,
        1,
    );
}

#[test]
fn outside_a_cluster_a_foreign_pool_is_rejected_and_features_follow_our_own_schemas() {
    let mut fixture = Fixture::new();
    assert!(!features(&fixture).contains(&"GatewayInfrastructure"));
    assert!(features(&fixture).contains(&"HTTPRouteBackendURLRewrite"));
    fixture.apply(with_parameters(
        "shardway.dev",
        "ShardPool",
        "system",
        "other",
    ));
    let accepted = of_class(&fixture, types::ACCEPTED);
    check(
        &accepted,
        ConditionStatus::False,
        Reason::InvalidParameters,
        1,
    );
    assert!(
        accepted
            .message
            .contains("in namespace shardway-system, or remove it")
    );
}

#[test]
fn a_gateway_whose_service_cannot_follow_stays_in_its_pool() {
    let mut fixture = cluster();
    fixture.apply(Object::ShardPool(pool("system", "internal")));
    let mut gateway = Gateway::clone(fixture.index.gateway(&web()).unwrap());
    let valid = gateway.clone();
    gateway.parameters_ref = Some(ObjectRef {
        kind: GroupKind::new("", "ConfigMap"),
        namespace: None,
        name: "missing".into(),
    });
    fixture.apply(Object::Gateway(gateway));
    fixture.apply(with_parameters(
        "shardway.dev",
        "ShardPool",
        "system",
        "internal",
    ));
    assert_eq!(fixture.translation.pool(&web()), Some(&api::PoolName::Main));
    let changes = fixture.apply(Object::Gateway(valid));
    let internal = api::PoolName::Additional("internal".into());
    assert_eq!(fixture.translation.pool(&web()), Some(&internal));
    assert!(changes.pools.contains(&web()));
}

#[test]
fn a_class_is_refused_while_its_pool_has_a_malformed_source_range() {
    // The last class has no parameters.
    for (name, is_named) in [("internal", true), ("default", true), ("default", false)] {
        let mut fixture = cluster();
        let with_range = |range: &str| {
            Object::ShardPool(ShardPool {
                spec: json!({"service": {"loadBalancerSourceRanges": [range]}}),
                ..pool("system", name)
            })
        };
        fixture.apply(with_range("10.0.0.0/8"));
        if is_named {
            fixture.apply(with_parameters("shardway.dev", "ShardPool", "system", name));
        }
        fixture.apply(with_range("10.0.0.0"));
        let accepted = of_class(&fixture, types::ACCEPTED);
        check(
            &accepted,
            ConditionStatus::False,
            Reason::InvalidParameters,
            1,
        );
        let expected =
            format!("ShardPool system/{name} is invalid: each of loadBalancerSourceRanges");
        assert!(accepted.message.contains(&expected), "{}", accepted.message);
        assert!(fixture.translation.stays_in_pool(&web()));
        assert!(!fixture.translation.entries(&web()).is_empty());
        let changes = fixture.apply(with_range("10.0.0.0/8"));
        assert_eq!(
            of_class(&fixture, types::ACCEPTED).status,
            ConditionStatus::True
        );
        assert!(!fixture.translation.stays_in_pool(&web()) && changes.pools.contains(&web()));
    }
}

#[test]
fn a_main_pool_with_the_settings_of_an_earlier_release_is_not_refused() {
    let mut fixture = cluster();
    fixture.apply(Object::ShardPool(ShardPool {
        spec: json!({"service": {"type": "ClusterIP", "loadBalancerClass": "a/b"}}),
        ..pool("system", "default")
    }));
    assert_eq!(
        of_class(&fixture, types::ACCEPTED).status,
        ConditionStatus::True
    );
}
