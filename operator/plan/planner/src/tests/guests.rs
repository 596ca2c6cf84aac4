//! The facts for tenants with routes on the Gateway of the namespace `team`.

use api_snapshot::{Fact, FactKey, Level, reach, view};

use super::host_owners::{guest, objects};
use super::*;

fn tenant(namespaces: &str, fields: &str) -> Vec<Event> {
    events(&format!(
        "{{apiVersion: shardway.dev/v1alpha1, kind: Tenant, metadata: {{name: paying}}, spec: {{{fields},
          namespaces: {{matchExpressions: [{{key: kubernetes.io/metadata.name, operator: In, values: [{namespaces}]}}]}}}}}}"
    ))
}

fn route_in(namespace: &str) -> String {
    guest(
        "HTTPRoute",
        namespace,
        &format!("hostnames: [{namespace}.test]"),
    )
}

/// Namespace, tenant, budget and number of shares of each guest.
fn guests(world: &mut World) -> Vec<String> {
    world.activate();
    let facts = view::facts(world.committed.facts()).into_iter();
    let guests = facts.filter_map(|fact| match fact {
        (FactKey::Guest(_, namespace), Fact::Guest(fact)) => Some(format!(
            "{namespace} {} {} {}",
            fact.tenant,
            fact.limits.budget.connections.unwrap_or(0),
            fact.limits.shares.len()
        )),
        _ => None,
    });
    guests.collect()
}

pub(super) fn lead_at(world: &mut World, level: Level) {
    let next = Revision(world.committed.revision().0 + 1);
    world
        .committed
        .apply(next, api_snapshot::Command::SetLevel(level));
    world.planner.restore(&world.committed);
    let change = world
        .planner
        .reconcile(&world.committed, &Default::default());
    world.commit(change.plan);
}

#[test]
fn the_facts_follow_routes_tenants_and_the_format_level() {
    let mut world = World::new(&objects(&["c", "d", "team"].map(route_in).concat()));
    lead_at(&mut world, Level::GUESTS);
    assert_eq!(
        guests(&mut world),
        ["c namespace/c 0 0", "d namespace/d 0 0"]
    );
    assert_eq!(world.planner.object_above(Level::HISTORY), None);
    let deletion = |events: Vec<Event>| vec![Event::Delete(events[0].key())];
    for (change, expected) in [
        (
            tenant("c, d", "budget: {connections: 5}"),
            &["c tenant/paying 5 2", "d tenant/paying 5 2"][..],
        ),
        (
            tenant("c, d", "budget: {connections: 6}"),
            &["c tenant/paying 6 2", "d tenant/paying 6 2"],
        ),
        (tenant("c, team", "weight: 1"), &["d namespace/d 0 0"]),
        (deletion(events(&route_in("d"))), &[]),
        (deletion(tenant("c", "weight: 1")), &["c namespace/c 0 0"]),
        (
            tenant("c", "tier: Dedicated, budget: {connections: 7}"),
            &["c tenant/paying 7 2"],
        ),
    ] {
        world.change(change);
        assert_eq!(guests(&mut world), expected);
    }
    lead_at(&mut world, Level::HISTORY);
    assert!(guests(&mut world).is_empty());
    assert_eq!(
        world.planner.object_above(Level::HISTORY),
        Some(api::Kind::Tenant.object("", "paying"))
    );
    let status = world
        .planner
        .tenant_status("paying", &Default::default())
        .map(|status| status.to_json())
        .unwrap()
        .to_string();
    for text in [
        "do not apply on Gateway team/web",
        "run on the shards of another tenant",
    ] {
        assert!(status.contains(text), "{status}");
    }
    lead_at(&mut world, Level::GUESTS);
    assert_eq!(guests(&mut world), ["c tenant/paying 7 2"]);
    world.change(vec![Event::Delete(
        api::Kind::Gateway.object("team", "web"),
    )]);
    assert!(guests(&mut world).is_empty());
}

fn listener_set(namespace: &str, listener: &str) -> String {
    format!(
        "\n---\n{{apiVersion: gateway.networking.k8s.io/v1, kind: ListenerSet, metadata: {{name: own, namespace: {namespace}}},
          spec: {{parentRef: {{name: web, namespace: team}}, listeners: [{{name: own, {listener}}}]}}}}"
    )
}

#[test]
fn a_tenant_reports_that_first_use_does_not_apply_on_a_gateway_with_its_own_address() {
    let mut world = World::new(&objects(&route_in("c")));
    lead_at(&mut world, Level::GUESTS);
    world.change(tenant("c", "otherHostnames: FirstUse"));
    let is_reported = |world: &World| {
        let status = world
            .planner
            .tenant_status("paying", &Default::default())
            .map(|status| status.to_json());
        status
            .unwrap()
            .to_string()
            .contains("protects no name of the ListenerSets on Gateway team/web")
    };
    assert!(!is_reported(&world));
    world.change(events(&listener_set(
        "c",
        "protocol: HTTP, port: 80, hostname: shop.test",
    )));
    assert!(is_reported(&world));
}

#[test]
fn a_listener_above_its_quota_keeps_no_other_tenant_from_its_port() {
    let mut world = World::new(&objects(""));
    world.change(tenant("c", "quota: {listeners: 0}"));
    world.change(events(
        &(listener_set("c", "protocol: TCP, port: 8080")
            + &listener_set("d", "protocol: HTTP, port: 8080, hostname: d.test")),
    ));
    let entries = world.committed.gateway(&key("web")).unwrap().tip_entries();
    let on_port =
        reach::listeners(&entries).filter(|(_, spec)| spec.port == 8080 && !spec.is_closed);
    assert_eq!(
        Vec::from_iter(on_port.map(|(_, spec)| spec.hostname)),
        [Some("d.test".into())]
    );
}

#[test]
fn a_listener_set_reports_that_its_gateway_exceeds_a_quota() {
    let quota = tenant("team", "quota: {gateways: 0}");
    let mut world = World::new(&route_in("c"));
    world.change(quota);
    world.change(events(&objects(&listener_set(
        "c",
        "protocol: HTTP, port: 80, hostname: c.test",
    ))));
    let status = world
        .planner
        .translation()
        .listener_set_status(&api::ListenerSetKey::new("c", "own"));
    assert_eq!(
        status.unwrap().conditions[0].reason,
        api::condition::Reason::ParentNotAccepted
    );
}
