//! Facts that lose their references while an object cannot be read, or while a rollout is stuck.

use api::BackendKey;
use api_snapshot::{Fact, FactKey, GatewayEntry, config::BackendTarget, encode, view};

use super::*;

fn backends(world: &World) -> Vec<String> {
    let facts = view::facts(world.committed.facts());
    let backends = facts
        .into_iter()
        .filter_map(|(key, fact)| match (key, fact) {
            (FactKey::Backend(key), Fact::Backend(_)) => Some(key.name.into()),
            _ => None,
        });
    let mut backends: Vec<String> = backends.collect();
    backends.sort();
    backends
}

fn remove_unused(world: &mut World) {
    while let Some(mut plan) = world.planner.remove_unused_facts(&world.committed) {
        let facts = std::mem::take(&mut plan.unreferenced);
        world.commit(plan);
        world.planner.free_before_removal(facts);
    }
}

#[test]
fn a_stuck_gateway_holds_back_only_the_facts_that_it_uses() {
    let manifests = [
        gateway("stuck", "127.9.0.1", &[80]),
        gateway("web", "127.9.0.2", &[80]),
        route("a", "stuck", "old"),
        route("b", "web", "app"),
        service("old", "127.0.3.1:9001"),
        service("new", "127.0.3.1:9002"),
        service("app", "127.0.3.1:9003"),
    ];
    let mut world = World::new(&manifests.join("---"));
    assert_eq!(backends(&world), ["app", "old"]);
    // No shard prepares this revision.
    let change = world.plan(events(&route("a", "stuck", "new")));
    world.commit(change.plan);
    remove_unused(&mut world);
    assert_eq!(backends(&world), ["app", "new", "old"]);

    let deleted = Event::Delete(RouteKey::http("team", "b").object());
    let change = world.plan(vec![deleted]);
    world.commit(change.plan);
    let tip = world.committed.gateway(&key("web")).unwrap().tip();
    world.planner.served(&key("web"), tip, true);
    remove_unused(&mut world);
    assert_eq!(backends(&world), ["new", "old"]);
}

/// A leader that cannot read the route `shop` of namespace `team`, which refers to a Service in namespace `other`.
fn with_unreadable_route() -> (World, String) {
    let grant = "
apiVersion: gateway.networking.k8s.io/v1
kind: ReferenceGrant
metadata: {name: team, namespace: other}
spec:
  from: [{group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: team}]
  to: [{group: \"\", kind: Service}]
";
    let readable = [
        gateway("web", "127.9.0.1", &[80]),
        service("kept", "127.0.3.1:9001").replace("namespace: team", "namespace: other"),
        route("b", "web", "app"),
        service("app", "127.0.3.1:9002"),
        grant.to_owned(),
    ]
    .join("---");
    let shop =
        route("shop", "web", "kept").replace("{name: kept,", "{name: kept, namespace: other,");
    let mut world = World::new(&format!("{readable}---{shop}"));
    assert_eq!(backends(&world), ["app", "kept"]);
    let shop = RouteKey::http("team", "shop").object();
    world.planner = leader_with_unreadable(&world, &readable, shop);
    (world, grant.to_owned())
}

#[test]
fn an_unreadable_route_keeps_only_its_own_backends() {
    let (mut world, _) = with_unreadable_route();
    world.change(vec![Event::Delete(RouteKey::http("team", "b").object())]);
    assert_eq!(backends(&world), ["kept"]);
}

#[test]
fn the_endpoints_of_an_unreadable_route_stay_up_to_date() {
    let (mut world, _) = with_unreadable_route();
    let endpoints = |world: &World| {
        let facts = view::facts(world.committed.facts());
        let kept = FactKey::Backend(BackendKey::new("other", "kept", 80));
        let mut facts = facts.into_iter().filter(|(key, _)| *key == kept);
        match facts.next() {
            Some((_, Fact::Backend(backend))) => backend.endpoints[0].port,
            other => panic!("{other:?}"),
        }
    };
    assert_eq!(endpoints(&world), 9001);
    let moved = service("kept", "127.0.3.1:9009").replace("namespace: team", "namespace: other");
    world.change(events(&moved));
    assert_eq!(endpoints(&world), 9009);
}

#[test]
fn a_revoked_grant_ends_the_reference_of_an_unreadable_route() {
    let (mut world, grant) = with_unreadable_route();
    let target = |world: &World| {
        let chain = world.committed.gateway(&key("web")).unwrap();
        let value = chain.tip_value(&encode(&rule("shop"))).unwrap();
        match decode("entry", value).unwrap() {
            GatewayEntry::Rule(rule) => rule.backends[0].target.clone(),
            other => panic!("{other:?}"),
        }
    };
    let kept = BackendTarget::Backend(BackendKey::new("other", "kept", 80));
    assert_eq!(target(&world), kept);
    let gateways = world.planner.versions().kept().kept_rules_into("other");
    assert_eq!(gateways, [key("web")]);
    assert!(
        world
            .planner
            .versions()
            .kept()
            .kept_rules_into("team")
            .is_empty()
    );
    for (events, expected) in [
        (
            vec![Event::Delete(ObjectKey::new(
                GATEWAY_GROUP,
                "ReferenceGrant",
                "other",
                "team",
            ))],
            BackendTarget::Invalid,
        ),
        (events(&grant), kept),
    ] {
        world.change(events);
        let plan = world.planner.replan(&world.committed, &gateways);
        world.commit(plan);
        assert_eq!(target(&world), expected);
    }
}
