//! The zones of the shards in the facts of backends that prefer zones.

use std::sync::Arc;

use api::BackendKey;
use api_snapshot::usage::ShardUsage;
use api_snapshot::{Fact, FactKey, Level};
use operator_scaling::ShardReports;

use super::tenants::SHARED_ADDRESS;
use super::*;

/// The Service `app` with one endpoint in each of these zones; `-` is none.
fn app(distribution: &str, zones: &str) -> String {
    let endpoints = zones.chars().enumerate().map(|(at, zone)| {
        let zone = format!(", zone: {zone}").replace(", zone: -", "");
        format!("{{addresses: [10.0.0.{}], nodeName: n{at}{zone}}}", at + 1)
    });
    format!(
        "
{{apiVersion: v1, kind: Service, metadata: {{name: app, namespace: team}},
  spec: {{ports: [{{port: 80}}], trafficDistribution: {distribution}}}}}
---
{{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, addressType: IPv4, ports: [{{port: 80}}],
  metadata: {{name: app, namespace: team, labels: {{kubernetes.io/service-name: app}}}},
  endpoints: [{}]}}
",
        endpoints.collect::<Vec<_>>().join(", ")
    )
}

/// A Gateway on the shards 0 and 1 with a route to `app`.
fn world() -> World {
    let manifests = [
        gateway("web", "127.9.0.1", &[80]),
        route("shop", "web", "app"),
        app("PreferSameZone", "abc"),
    ];
    let mut world = World::new(&manifests.join("---"));
    lead_at(&mut world, Level::SHARD_ZONES);
    world
}

fn lead_at(world: &mut World, level: Level) {
    super::guests::lead_at(world, level);
    world.index = world.index.max(world.committed.revision().0);
}

/// Each letter is the zone that a shard reports. `-` is a report without one, and `?` is no report.
fn second(world: &mut World, now: u64, zones: &str) -> Option<String> {
    let reporting = (0..).zip(zones.chars()).filter(|(_, zone)| *zone != '?');
    let reports: ShardReports = reporting
        .map(|(shard, zone)| {
            let usage = ShardUsage {
                zone: (zone != '-').then(|| zone.to_string()),
                ..ShardUsage::default()
            };
            (ShardId(shard), Arc::new(usage))
        })
        .collect();
    let now = Duration::from_secs(now);
    let plan = world.planner.plan_pool(&world.committed, now, &reports);
    world.commit(plan);
    committed_zones(world)
}

/// The committed ratio, with one letter for each shard.
fn committed_zones(world: &World) -> Option<String> {
    let key = FactKey::Backend(BackendKey::new("team", "app", 80));
    let Some(Fact::Backend(backend)) = committed_fact(&world.committed, &key) else {
        panic!("the backend has no fact");
    };
    let zones = backend.shard_zones?.into_iter();
    Some(zones.map(|(zone, n)| zone.repeat(n as usize)).collect())
}

fn finish_moves(world: &mut World) {
    while let Some((plan, steps)) = world.planner.next_moves(&world.committed, Duration::ZERO) {
        world.commit(plan);
        let at = world.committed.revision();
        world.planner.moved(&steps, at);
        for step in steps {
            let shards = step.placement.all_shards();
            world.planner.serving(&step.gateway, at, shards);
        }
    }
}

#[test]
fn zones_follow_late_reports_and_lost_shards_but_not_restarts() {
    let mut world = world();
    for (now, reported, expected) in [
        (0, "--", None),
        (1, "a-", Some("a")),
        (2, "ab", Some("ab")),
        (3, "a?", Some("ab")),
        (20, "a-", Some("ab")),
        (21, "ab", Some("ab")),
        (50, "a?", Some("ab")),
        (51, "a?", Some("a")),
        (52, "ac", Some("ac")),
        (53, "cc", Some("c")),
    ] {
        let found = second(&mut world, now, reported);
        assert_eq!(found.as_deref(), expected, "at {now} s");
    }
}

#[test]
fn a_new_leader_keeps_the_zones_until_the_shards_report_or_stay_silent() {
    let mut world = world();
    second(&mut world, 0, "ab");
    lead_at(&mut world, Level::SHARD_ZONES);
    assert_eq!(committed_zones(&world).unwrap(), "ab");
    for (now, reported, expected) in [(100, "??", "ab"), (129, "a?", "ab"), (130, "a?", "a")] {
        let found = second(&mut world, now, reported);
        assert_eq!(found.unwrap(), expected, "at {now} s");
    }
}

#[test]
fn only_a_backend_with_hints_for_zones_on_all_endpoints_has_zones() {
    let mut world = world();
    second(&mut world, 0, "ab");
    world.change(events(&app("PreferSameZone", "abcc")));
    assert_eq!(committed_zones(&world).unwrap(), "ab");
    for (distribution, zones) in [
        ("PreferSameZone", "ab-"),
        ("PreferSameZone", ""),
        ("PreferSameNode", "abc"),
        ("null", "abc"),
    ] {
        world.change(events(&app(distribution, zones)));
        assert_eq!(committed_zones(&world), None, "{distribution} {zones}");
        assert_eq!(second(&mut world, 1, "ab"), None, "{distribution} {zones}");
        world.change(events(&app("PreferClose", "abc")));
        assert_eq!(second(&mut world, 1, "ab").unwrap(), "ab");
    }
}

#[test]
fn zones_need_their_level_and_do_not_ask_for_it() {
    let mut world = world();
    second(&mut world, 0, "ab");
    assert_eq!(world.planner.object_above(Level(4)), None);
    lead_at(&mut world, Level(4));
    assert_eq!(committed_zones(&world), None);
    assert_eq!(second(&mut world, 1, "ab"), None);
    lead_at(&mut world, Level::SHARD_ZONES);
    assert_eq!(second(&mut world, 2, "ab").unwrap(), "ab");

    // The fact of a deleted route stays until the shards have dropped the route.
    let deleted = Event::Delete(RouteKey::http("team", "shop").object());
    let change = world.plan(vec![deleted]);
    world.commit(change.plan);
    lead_at(&mut world, Level(4));
    assert_eq!(committed_zones(&world), None);
}

#[test]
fn zones_follow_a_gateway_to_more_shards() {
    let mut world = world();
    assert_eq!(second(&mut world, 0, "abb").unwrap(), "ab");
    world.planner.set_main_sizing(api_pool::Sizing::fixed(3, 3));
    assert_eq!(second(&mut world, 1, "abb").unwrap(), "ab");
    finish_moves(&mut world);
    assert_eq!(second(&mut world, 2, "abb").unwrap(), "abb");
}

#[test]
fn gateways_with_different_zones_make_all_shards_use_all_endpoints() {
    let mut world = world();
    world.planner.set_main_sizing(api_pool::Sizing::fixed(3, 2));
    let member = "
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: member, namespace: team},
 spec: {gatewayClassName: shared, listeners: [{name: http, port: 80, protocol: HTTP}]}}";
    world.change(events(&format!("{SHARED_ADDRESS}\n---{member}")));
    second(&mut world, 0, "abc");
    finish_moves(&mut world);
    let own = second(&mut world, 1, "abc").unwrap();
    assert_eq!(own.len(), 2);

    // The shared address is on all three shards.
    world.change(events(&route("other", "member", "app")));
    assert_eq!(second(&mut world, 2, "abc").unwrap(), "");
    world.change(events(&route("other", "member", "elsewhere")));
    assert_eq!(second(&mut world, 3, "abc").unwrap(), own);
    world.change(events(&route("other", "member", "app")));
    assert_eq!(second(&mut world, 4, "abc").unwrap(), "");
    let web = ObjectKey::new(GATEWAY_GROUP, "Gateway", "team", "web");
    world.change(vec![Event::Delete(web)]);
    assert_eq!(second(&mut world, 5, "abc").unwrap(), "abc");
}
