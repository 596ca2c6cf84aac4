//! Names that tenants take on the shared address with `otherHostnames: FirstUse`.

use api::{Kind, Timestamp};
use api_snapshot::{FactKey, Level, Op, reach};

use super::guests::lead_at;
use super::tenants::SHARED_ADDRESS;
use super::*;

const DAY: i64 = 86_400;

/// A Tenant with a Gateway on the shared address.
fn tenant(name: &str, fields: &str) -> String {
    format!(
        "\n---\n{{apiVersion: shardway.dev/v1alpha1, kind: Tenant, metadata: {{name: {name}}}, spec: {{namespaces: {{matchLabels: {{kubernetes.io/metadata.name: {name}}}}}, {fields}}}}}
---\n{{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {{name: web, namespace: {name}}},
          spec: {{gatewayClassName: shared, allowedListeners: {{namespaces: {{from: Same}}}}, listeners: [{{name: http, port: 80, protocol: HTTP}}]}}}}"
    )
}

fn domain(namespace: &str, hostname: &str) -> String {
    format!(
        "\n---\n{{apiVersion: gateway.networking.k8s.io/v1, kind: ListenerSet, metadata: {{name: domain, namespace: {namespace}}},
          spec: {{parentRef: {{name: web}}, listeners: [{{name: http, port: 80, protocol: HTTP, hostname: '{hostname}'}}]}}}}"
    )
}

fn tenants() -> String {
    let first_use = "otherHostnames: FirstUse";
    [
        SHARED_ADDRESS,
        &tenant("a", first_use),
        &tenant("b", first_use),
        &tenant("c", "hostnames: [c.test]"),
    ]
    .concat()
}

/// A new process leads on this day, with these objects.
fn restart(world: &mut World, day: i64, domains: &str) {
    world.planner = new_planner();
    world
        .planner
        .versions_mut()
        .environment()
        .set_time(Timestamp(day * DAY));
    world
        .planner
        .versions_mut()
        .load(events(&format!("{CLASS}---{}{domains}", tenants())));
    lead_at(world, Level::FIRST_USE);
}

/// The namespaces that serve a name.
fn users(world: &World, name: &str) -> String {
    let serving = world.committed.gateways().filter(|(_, chain)| {
        reach::listeners(&chain.tip_entries())
            .any(|(_, listener)| listener.hostname.as_deref() == Some(name))
    });
    serving
        .map(|(gateway, _)| gateway.namespace.as_str())
        .collect()
}

#[test]
fn only_free_exact_names_can_be_taken() {
    let mut world = World::new(&tenants());
    restart(&mut world, 0, "");
    for (namespace, name, expected) in [
        ("c", "shop.test", ""),
        ("a", "*.shop.test", ""),
        ("a", "x.c.test", ""),
        ("a", "x.b.gw.test", ""),
        ("a", "shop.test", "a"),
    ] {
        world.change(events(&domain(namespace, name)));
        assert_eq!(users(&world, name), expected, "{name}");
    }
    world.change(events(&tenant("c", "hostnames: [shop.test]")));
    assert_eq!(users(&world, "shop.test"), "c");
    world.change(events(&tenant("c", "otherHostnames: FirstUse")));
    assert_eq!(users(&world, "shop.test"), "c");
}

#[test]
fn a_name_stays_with_its_first_user_until_30_days_after_its_deletion() {
    for is_deleted_under_a_leader in [true, false] {
        let [first, rival] = ["b", "a"].map(|namespace| domain(namespace, "shop.test"));
        let mut world = World::new(&tenants());
        restart(&mut world, 0, &first);
        world.change(events(&rival));
        assert_eq!(users(&world, "shop.test"), "b");
        restart(&mut world, 100, &(first + &rival));
        assert_eq!(users(&world, "shop.test"), "b");
        match is_deleted_under_a_leader {
            true => world.change(vec![Event::Delete(Kind::ListenerSet.object("b", "domain"))]),
            false => restart(&mut world, 100, &rival),
        }
        restart(&mut world, 129, &rival);
        assert_eq!(users(&world, "shop.test"), "");
        world
            .planner
            .versions_mut()
            .environment()
            .set_time(Timestamp(130 * DAY));
        world.change(Vec::new());
        assert_eq!(users(&world, "shop.test"), "a");
    }
}

#[test]
fn a_served_name_stays_when_its_tenant_no_longer_lists_it() {
    let mut world = World::new(&tenants());
    restart(&mut world, 0, "");
    world.change(events(&tenant("c", "hostnames: [shop.test]")));
    world.change(events(
        &(domain("a", "shop.test") + &domain("c", "shop.test")),
    ));
    assert_eq!(users(&world, "shop.test"), "c");
    world.change(events(&tenant("c", "otherHostnames: FirstUse")));
    assert_eq!(users(&world, "shop.test"), "c");
}

#[test]
fn a_tenant_keeps_a_name_when_one_of_its_namespaces_leaves() {
    let namespace = |name: &str, tenant: &str| {
        format!(
            "\n---\n{{apiVersion: v1, kind: Namespace, metadata: {{name: {name}, labels: {{tenant: {tenant}}}}}}}"
        )
    };
    let selecting = |name: &str| {
        tenant(name, "otherHostnames: FirstUse").replace("kubernetes.io/metadata.name", "tenant")
    };
    // A name has one listener on each port.
    let two_ports = SHARED_ADDRESS.replace(
        "listeners: [",
        "listeners: [{name: other, port: 8080, protocol: HTTP, hostname: '*.gw.test'}, ",
    );
    let domains =
        domain("a", "shop.test") + &domain("b", "shop.test").replace("port: 80", "port: 8080");
    for (leaving, staying) in [("a", "b"), ("b", "a")] {
        let mut world = World::new(&tenants());
        restart(&mut world, 0, "");
        let objects = [
            selecting("a"),
            selecting("b"),
            namespace("a", "a"),
            namespace("b", "a"),
        ];
        world.change(events(&two_ports));
        world.change(events(&(objects.concat() + &domains)));
        assert_eq!(users(&world, "shop.test"), "ab");
        world.change(events(&namespace(leaving, "b")));
        assert_eq!(users(&world, "shop.test"), staying);
    }
}

#[test]
fn a_served_name_stays_when_its_reservation_is_lost() {
    let [first, rival] = ["b", "a"].map(|namespace| domain(namespace, "shop.test"));
    let mut world = World::new(&tenants());
    restart(&mut world, 0, &first);
    let mut plan = Plan::default();
    plan.delta
        .facts
        .ops
        .push(Op::remove(&FactKey::ReservedName("shop.test".into())));
    world.commit(plan);
    restart(&mut world, 1, &(first + &rival));
    assert_eq!(users(&world, "shop.test"), "b");
}

#[test]
fn a_listener_that_does_not_count_for_the_quota_takes_no_name() {
    let limited = |quota: &str| {
        tenant(
            "a",
            &format!("otherHostnames: FirstUse, quota: {{{quota}}}"),
        )
    };
    let [first, rival] = ["a", "b"].map(|namespace| domain(namespace, "shop.test"));
    for (quota, first) in [
        ("listeners: 1", first.clone()),
        (
            "listeners: 9",
            first.replace("protocol: HTTP", "protocol: example.net/other"),
        ),
    ] {
        for is_rival_earlier in [true, false] {
            let mut world = World::new(&tenants());
            restart(&mut world, 0, "");
            world.change(events(&limited(quota)));
            let both = [
                first.clone() + if is_rival_earlier { &rival } else { "" },
                rival.clone(),
            ];
            both.iter().for_each(|text| world.change(events(text)));
            assert_eq!(users(&world, "shop.test"), "b", "{quota}");
            world.change(events(&limited("listeners: 10")));
            assert_eq!(users(&world, "shop.test"), "b", "{quota}");
        }
    }
}

#[test]
fn a_listener_takes_its_name_when_the_quota_gets_room() {
    let mut world = World::new(&tenants());
    restart(&mut world, 0, "");
    let other = domain("a", "other.test").replace("name: domain", "name: other");
    world.change(events(
        &(tenant("a", "otherHostnames: FirstUse, quota: {listeners: 2}") + &other),
    ));
    world.change(events(&domain("a", "shop.test")));
    assert_eq!(users(&world, "shop.test"), "");
    world.change(vec![Event::Delete(Kind::ListenerSet.object("a", "other"))]);
    world.change(events(&domain("b", "shop.test")));
    assert_eq!(users(&world, "shop.test"), "a");
    world.change(vec![Event::Delete(Kind::ListenerSet.object("a", "domain"))]);
    assert_eq!(users(&world, "shop.test"), "", "it is reserved");
}
