//! The merging of ClientPolicies, compared with an oracle that follows the documented rules step by step.

use crate::common::golden;

use crate::common;
use api::{GatewayKey, Kind, Timestamp};
use api_snapshot::config::{ClientField, ClientFieldKind, ClientIp, ClientLimits, PathHandling};
use golden::Loaded;
use operator_objects::spec::{ClientPolicy, Event, Meta, Object, PolicyTargetRef};
use operator_translate::Translation;
use proptest::prelude::*;
use proptest::sample::subsequence;

const OBJECTS: &str = "
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: x}
spec: {controllerName: shardway.dev/gateway-controller}
---
apiVersion: shardway.dev/v1alpha1
kind: Tenant
metadata: {name: x}
spec: {namespaces: {matchLabels: {kubernetes.io/metadata.name: a}}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: a, name: x}
spec:
  gatewayClassName: x
  allowedListeners: {namespaces: {from: Same}}
  listeners: [{name: one, port: 80, protocol: HTTP}, {name: two, port: 80, protocol: HTTP, hostname: two.test}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: ListenerSet
metadata: {namespace: a, name: x}
spec:
  parentRef: {name: x}
  listeners: [{name: one, port: 80, protocol: HTTP, hostname: set.test}, {name: two, port: 81, protocol: HTTP}]
";

/// The namespace that a policy must have, the kind, and the section.
type Target = (&'static str, Kind, Option<&'static str>);

const CLASS: Target = ("shardway-system", Kind::GatewayClass, None);
const TENANT: Target = ("shardway-system", Kind::Tenant, None);
const GATEWAY: Target = ("a", Kind::Gateway, None);
const SET: Target = ("a", Kind::ListenerSet, None);
const LISTENERS: [Target; 4] = [
    ("a", Kind::Gateway, Some("one")),
    ("a", Kind::Gateway, Some("two")),
    ("a", Kind::ListenerSet, Some("one")),
    ("a", Kind::ListenerSet, Some("two")),
];

fn fields() -> Vec<ClientField> {
    vec![
        ClientField::Limits(ClientLimits::default()),
        ClientField::ClientIp(ClientIp::Connection),
        ClientField::Paths(PathHandling::default()),
    ]
}

fn reference((_, kind, section): Target) -> PolicyTargetRef {
    PolicyTargetRef {
        selector: None,
        kind: kind.into(),
        name: "x".into(),
        section_name: section.map(Into::into),
    }
}

fn a_policy() -> impl Strategy<Value = ClientPolicy> {
    let targets = subsequence([[CLASS, TENANT, GATEWAY, SET], LISTENERS].concat(), 1..3);
    (
        "a|shardway-system",
        "[p-u]",
        0..3_i64,
        targets,
        prop::bool::weighted(0.25),
        subsequence(fields(), 0..3),
        subsequence(fields(), 0..2),
    )
        .prop_map(
            |(namespace, name, age, targets, overrides, fields, disabled)| ClientPolicy {
                meta: Meta {
                    created_at: Timestamp(age),
                    ..common::meta(&namespace, &name)
                },
                targets: targets.into_iter().map(reference).collect(),
                overrides,
                fields,
                disabled: disabled.iter().map(ClientField::kind).collect(),
                mistakes: Vec::new(),
            },
        )
}

/// The policy whose field a listener gets. `policies` are sorted by age and name.
fn oracle(
    policies: &[ClientPolicy],
    listener: usize,
    field: ClientFieldKind,
) -> Option<&ClientPolicy> {
    let mut levels: Vec<&[Target]> = vec![&[CLASS], &[TENANT], &[GATEWAY]];
    match listener {
        0..3 if field == ClientFieldKind::Limits => levels.push(&LISTENERS[..2]), // the Gateway owns port 80
        0..2 => levels.push(&LISTENERS[listener..=listener]),
        _ => levels.extend([&[SET], &LISTENERS[listener..=listener]]),
    }
    let on = |level: &&'static [Target]| {
        let level = *level;
        policies.iter().filter(move |policy| {
            level.iter().any(|target| {
                target.0 == policy.meta.namespace && policy.targets.contains(&reference(*target))
            })
        })
    };
    let sets = |policy: &&ClientPolicy| policy.field(field).is_some();
    let overriding = levels
        .iter()
        .flat_map(on)
        .filter(sets)
        .find(|policy| policy.overrides);
    let most_specific = levels
        .iter()
        .rev()
        .flat_map(on)
        .find(|policy| sets(policy) || policy.disabled.contains(&field));
    overriding.or(most_specific.filter(sets))
}

fn check(steps: Vec<(ClientPolicy, bool)>) {
    let mut loaded = Loaded::default();
    loaded.apply(OBJECTS);
    let (mut translation, mut index) = (Translation::full(&loaded.index), loaded.index);
    let mut policies: Vec<ClientPolicy> = Vec::new();
    let key = |policy: &ClientPolicy| {
        Kind::ClientPolicy.object(&policy.meta.namespace, &policy.meta.name)
    };
    for (policy, exists) in steps {
        policies.retain(|other| key(other) != key(&policy));
        policies.extend(exists.then(|| policy.clone()));
        policies.sort_by_key(|policy| (policy.meta.created_at, key(policy)));
        let dirty = index.apply(if exists {
            Event::Apply(Object::ClientPolicy(policy))
        } else {
            Event::Delete(key(&policy))
        });
        translation.update(&index, dirty);
        for listener in 0..LISTENERS.len() {
            let settings = &translation
                .listeners(&GatewayKey::new("a", "x"))
                .nth(listener)
                .unwrap()
                .1
                .client_settings;
            for field in fields() {
                let actual = settings
                    .iter()
                    .find(|setting| setting.field == field)
                    .map(|setting| setting.policy.clone());
                assert_eq!(
                    actual,
                    oracle(&policies, listener, field.kind()).map(key),
                    "listener {listener}, {field:?}"
                );
            }
        }
        assert!(
            translation
                .statuses()
                .eq(Translation::full(&index).statuses())
        );
    }
}

proptest! {
    #[test]
    fn each_field_comes_from_the_documented_policy(steps in prop::collection::vec((a_policy(), prop::bool::weighted(0.8)), 1..16)) {
        check(steps);
    }
}
