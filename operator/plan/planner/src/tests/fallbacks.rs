//! Routes whose newest version has a rule that cannot be served.

use api::condition::types;
use operator_objects::spec::Object;
use operator_translate::status::{condition, is_true};

use super::*;

/// A version of the route `shop` with one rule for each Service. `x-` before a Service adds a field that is not supported yet.
fn version(generation: i64, services: &[&str]) -> Event {
    let rules: Vec<String> = services
        .iter()
        .map(|service| {
            let (name, field) = match service.strip_prefix("x-") {
                Some(name) => (name, "sessionPersistence: {type: Header, header: {name: TE}}, "),
                None => (*service, ""),
            };
            format!("{{{field}matches: [{{path: {{value: /{name}}}}}], backendRefs: [{{name: {name}, port: 80}}]}}")
        })
        .collect();
    let manifest = format!(
        "
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {{name: shop, namespace: team}}
spec:
  parentRefs: [{{name: web}}]
  rules: [{}]
",
        rules.join(", ")
    );
    let mut event = events(&manifest).remove(0);
    if let Event::Apply(Object::Route(route)) = &mut event {
        route.meta.generation = generation;
    }
    event
}

fn world() -> World {
    let manifests = [
        gateway("web", "127.9.0.1", &[80]),
        service("a", "127.0.3.1:9001"),
        service("b", "127.0.3.1:9002"),
        service("c", "127.0.3.1:9003"),
    ];
    World::new(&manifests.join("---"))
}

/// The committed entries of the Gateway, their hash, and the number of facts.
fn served(world: &World) -> (Vec<GatewayEntryKey>, api_snapshot::SetHash, usize) {
    let chain = world.committed.gateway(&key("web")).unwrap();
    (
        world.entries("web"),
        chain.tip_entries().hash(),
        world.committed.facts().len(),
    )
}

/// `Accepted` with its generation, and the message of `PartiallyInvalid`.
fn status(world: &World) -> (bool, i64, Option<String>) {
    let route = RouteKey::http("team", "shop");
    let status = world.planner.translation().route_status(&route).unwrap();
    let conditions = &status.parents[0].conditions;
    let accepted = condition(conditions, types::ACCEPTED).unwrap();
    let partially = condition(conditions, types::PARTIALLY_INVALID);
    (
        is_true(conditions, types::ACCEPTED),
        accepted.observed_generation,
        partially.map(|condition| condition.message.to_string()),
    )
}

/// A new operator leads, which knows the committed state and the current objects.
fn restart(world: &mut World, route: Event) {
    let objects = [
        CLASS.to_owned(),
        gateway("web", "127.9.0.1", &[80]),
        service("a", "127.0.3.1:9001"),
        service("b", "127.0.3.1:9002"),
    ];
    world.planner = new_planner();
    let mut all = events(&objects.join("---"));
    all.push(route);
    world.planner.versions_mut().load(all);
    world.planner.restore(&world.committed);
    let none = Unread::default();
    let change = world.planner.reconcile(&world.committed, &none);
    world.commit(change.plan);
    world.activate();
}

#[test]
fn the_last_version_without_an_invalid_rule_is_served() {
    let mut world = world();
    world.change(vec![version(1, &["a", "b"])]);
    let before = served(&world);
    assert_eq!(status(&world), (true, 1, None));
    for (generation, services) in [(2, ["b", "x-a"]), (3, ["x-b", "a"])] {
        world.change(vec![version(generation, &services)]);
        let (entries, hash, facts) = served(&world);
        assert_eq!((&entries, hash), (&before.0, before.1));
        assert_eq!(facts, before.2 + 1, "the next leader needs the version");
        let (accepted, of, message) = status(&world);
        assert_eq!((accepted, of), (true, 1));
        let message = message.unwrap();
        assert!(message.starts_with("Fall Back"), "{message}");
        assert!(message.contains("sessionPersistence"), "{message}");
    }
    // An invalid rule for other requests takes nothing from clients.
    world.change(vec![version(3, &["a", "b", "x-c"])]);
    assert_eq!(status(&world).1, 3);
    assert_eq!(served(&world), before);
    world.change(vec![version(4, &["a", "x-b"])]);
    assert_eq!(status(&world).1, 3);
    // All rules are invalid.
    world.change(vec![version(5, &["x-a"])]);
    assert_eq!(served(&world).1, before.1);
    let (accepted, of, message) = status(&world);
    assert_eq!((accepted, of), (true, 3), "external-dns keeps the record");
    assert!(message.unwrap().starts_with("Fall Back"));

    world.change(vec![version(6, &["a", "b"])]);
    assert_eq!(served(&world), before);
    assert_eq!(status(&world), (true, 6, None));
}

#[test]
fn a_new_leader_continues_to_serve_the_fallback() {
    let mut world = world();
    world.change(vec![version(1, &["a", "b"])]);
    world.change(vec![version(2, &["a", "x-b"])]);
    let before = served(&world);
    restart(&mut world, version(2, &["a", "x-b"]));
    assert_eq!(served(&world), before);
    assert_eq!(status(&world).1, 1);

    // The route was corrected while no operator ran.
    restart(&mut world, version(3, &["a"]));
    assert_eq!(world.entries("web").len(), 3);
    assert_eq!(status(&world), (true, 3, None));
    let (_, _, facts) = served(&world);
    assert_eq!(facts, before.2 - 2, "neither the version nor Service b");
}

#[test]
fn a_fallback_waits_for_a_route_that_cannot_be_read_at_the_start() {
    let mut world = world();
    world.change(vec![version(1, &["a", "b"])]);
    world.change(vec![version(2, &["a", "x-b"])]);
    let before = served(&world);
    let rejected = Event::Reject(Rejected {
        ingress: None,
        key: RouteKey::http("team", "shop").object(),
        uid: None,
        generation: 3,
        problems: vec![api::Problem::invalid("spec: no")],
        parents: Vec::new(),
        policy: Default::default(),
    });
    restart(&mut world, rejected);
    assert_eq!(served(&world), before);
    world.change(vec![version(4, &["a", "x-b"])]);
    assert_eq!(served(&world), before);
    assert_eq!(status(&world).1, 1);
}

#[test]
fn without_an_earlier_version_the_valid_rules_are_served() {
    let mut world = world();
    for generation in [1, 2] {
        world.change(vec![version(generation, &["a", "x-b"])]);
        assert_eq!(world.entries("web").len(), 3);
        let (accepted, of, message) = status(&world);
        assert_eq!((accepted, of), (true, generation));
        assert!(message.unwrap().starts_with("Dropped Rule 1"));
    }
    assert_eq!(world.planner.index().fallbacks().len(), 0);
}
