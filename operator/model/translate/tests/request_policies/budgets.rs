//! The limits for the policies of a namespace. All policies have the same age, so their names decide.

use operator_objects::spec::Object;

use super::*;

fn with_bytes_max(namespace_bytes_max: usize) -> World {
    World::with(
        Settings {
            namespace_bytes_max,
            ..Settings::default()
        },
        Level::MAX,
    )
}

#[test]
fn a_policy_on_a_listener_set_counts_and_no_other_namespace_is_affected() {
    let mut world = with_bytes_max(1200);
    world.apply(&policy(Kind::TrafficPolicy, "a", &["Gateway/web"], LIMIT));
    world.apply(&policy(
        Kind::SecurityPolicy,
        "b",
        &["ListenerSet/set/one", "ListenerSet/set/two"],
        LIST,
    ));
    assert_eq!(world.summary(), ["Listener clientIPs"; 2]);
    world.apply(&security(&["ListenerSet/set"], LIST));
    assert_eq!(world.summary()[2..], ["ListenerSet spec"]);
    world.assert_status(Kind::SecurityPolicy, "LimitExceeded: the SecurityPolicies and TrafficPolicies of namespace a need more than 1 KiB");

    let other = [gateway("web"), security(&["Gateway/web"], LIST)].join("\n---\n");
    world.apply(&other.replace("namespace: a", "namespace: b"));
    let entries = world.translation.entries(&GatewayKey::new("b", "web"));
    assert!(
        matches!(entries.values().next_back(), Some(GatewayEntry::Policy(policy)) if !policy.is_refusal())
    );
    assert_eq!(world.translation.namespaces_at_policies_limit(), 1);

    world.delete(Kind::SecurityPolicy.object("a", "b"));
    assert_eq!(
        world.summary(),
        ["ListenerSet clientIPs", "Gateway rateLimits"]
    );
    assert_eq!(world.translation.namespaces_at_policies_limit(), 0);
}

#[test]
fn the_content_of_a_secret_counts_once() {
    let users = |count| {
        let lines = String::from_iter((0..count).map(|user| format!("u{user}:{BCRYPT}\\n")));
        secret(&format!("{{auth: \"{lines}\"}}"))
    };
    let mut world = with_bytes_max(10_000);
    world.apply(&security(&["Gateway/web"], PASSWORDS));
    world.apply(&policy(
        Kind::SecurityPolicy,
        "q",
        &["ListenerSet/set"],
        PASSWORDS,
    ));
    world.apply(&users(200));
    assert_eq!(world.summary(), ["Gateway spec", "ListenerSet spec"]);
    assert_eq!(world.translation.policy_data().count(), 0);
    // The operator must see the Secret shrink.
    assert_eq!(world.translation.named_objects().len(), 1);
    world.apply(&users(100));
    assert_eq!(
        world.summary(),
        ["Gateway basicAuth", "ListenerSet basicAuth"]
    );
}

#[test]
fn the_policies_of_a_namespace_make_the_operator_read_at_most_512_objects() {
    let mut world = World::new();
    for name in (0..512).map(|number| format!("a{number}")) {
        world.loaded.apply(&policy(
            Kind::SecurityPolicy,
            &name,
            &[&format!("HTTPRoute/{name}")],
            &PASSWORDS.replace("users", &name),
        ));
    }
    world.apply(&security(&["HTTPRoute/shop"], PASSWORDS));
    assert_eq!(world.summary(), ["Route spec"]);
    world.assert_status(Kind::SecurityPolicy, "more than 512 Secrets and ConfigMaps");
    assert_eq!(world.translation.named_objects().len(), 512);

    world.delete(Kind::SecurityPolicy.object("a", "a0"));
    assert_eq!(world.summary(), ["Route basicAuth"]);
    assert!(
        world
            .translation
            .named_objects()
            .contains(&Kind::Secret.object("a", "users"))
    );
}

#[test]
fn a_namespace_has_at_most_10_000_policies() {
    let mut world = World::new();
    world.apply(&security(&["HTTPRoute/shop"], LIST));
    let Loaded { index, dirty, .. } = &mut world.loaded;
    let mut copy = index
        .request_policy(&Kind::SecurityPolicy.object("a", "p"))
        .unwrap()
        .clone();
    for number in 0..10_000 {
        copy.meta.name = format!("a{number}");
        copy.targets[0].name.clone_from(&copy.meta.name);
        dirty.merge(index.apply(Event::Apply(Object::RequestPolicy(Box::new(copy.clone())))));
    }
    world.apply("");
    assert_eq!(world.summary(), ["Route spec"]);
    world.assert_status(Kind::SecurityPolicy, "are more than 10000");
    world.delete(Kind::SecurityPolicy.object("a", "a0"));
    assert_eq!(world.summary(), ["Route clientIPs"]);
}
