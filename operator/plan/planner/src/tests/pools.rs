//! Gateways in several pools.

use std::collections::BTreeSet;

use api::condition::{Reason, types};
use api::{Kind, PoolNumber};
use api_snapshot::{Fact, FactKey, Level};
use operator_versions::committed_fact;

use super::guests::lead_at;
use super::*;
use crate::{Holders, Location};

fn pool(name: &str, shards: u32) -> String {
    format!(
        "\n---\n{{apiVersion: shardway.dev/v1alpha1, kind: ShardPool, metadata: {{name: {name}, namespace: shardway-system}}, spec: {{shards: {shards}}}}}"
    )
}

fn class(name: &str, pool: &str) -> String {
    format!(
        "\n---\n{{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {{name: {name}}}, spec: {{controllerName: shardway.dev/gateway-controller,
          parametersRef: {{group: shardway.dev, kind: ShardPool, namespace: shardway-system, name: {pool}}}}}}}"
    )
}

fn gateway_of(name: &str, class: &str) -> String {
    format!(
        "\n---\n{{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {{name: {name}, namespace: team}},
          spec: {{gatewayClassName: {class}, listeners: [{{name: http, port: 80, protocol: HTTP}}]}}}}"
    )
}

fn two_pools() -> String {
    pool("default", 2) + &pool("internal", 2) + &class("internal", "internal")
}

/// A new process leads, with these objects.
fn restart(world: &mut World, manifests: &str) {
    restart_with(world, new_planner(), manifests);
}

fn restart_with(world: &mut World, planner: Planner, manifests: &str) {
    world.planner = planner;
    world.planner.set_main_sizing(api_pool::Sizing::fixed(2, 2));
    world
        .planner
        .versions_mut()
        .load(events(&format!("{CLASS}{manifests}")));
    lead_at(world, Level::POOLS);
    world.index = world.committed.revision().0;
    world.activate();
}

fn started(manifests: &str) -> World {
    let mut world = World::new(&pool("default", 2));
    restart(&mut world, manifests);
    world
}

fn placement(world: &World, name: &str) -> Option<api_snapshot::facts::Placement> {
    match committed_fact(&world.committed, &FactKey::Placement(key(name)))? {
        Fact::Placement(placement) => Some(placement),
        other => panic!("{other:?}"),
    }
}

/// The pools whose shards get a Gateway.
fn pools_of(world: &World, name: &str) -> Vec<u32> {
    let shards = placement(world, name)
        .into_iter()
        .flat_map(|placement| placement.all_shards());
    let pools: BTreeSet<u32> = shards.map(|shard| shard.pool().0).collect();
    pools.into_iter().collect()
}

/// Lets the shards of the `running` pools serve whatever they get, for two minutes.
fn run(world: &mut World, running: &[u32]) {
    for _ in 0..24 {
        let now = Duration::from_secs(5 * world.index);
        world.index += 1;
        let shards = running.iter().flat_map(|pool| PoolNumber(*pool).shards(2));
        let reports = shards
            .map(|shard| (shard, std::sync::Arc::default()))
            .collect();
        let plan = world.planner.plan_pool(&world.committed, now, &reports);
        world.commit(plan);
        while let Some((plan, steps)) = world.planner.next_moves(&world.committed, now) {
            world.commit(plan);
            let at = world.committed.revision();
            world.planner.moved(&steps, at);
        }
        let gateways: Vec<GatewayKey> = world
            .committed
            .gateways()
            .map(|(gateway, _)| gateway.clone())
            .collect();
        for gateway in gateways {
            let shards = placement(world, &gateway.name)
                .into_iter()
                .flat_map(|placement| placement.all_shards());
            let serving = shards.filter(|shard| running.contains(&shard.pool().0));
            world
                .planner
                .serving(&gateway, world.committed.revision(), serving.collect());
        }
    }
}

fn refusal(world: &World, name: &str) -> Option<Reason> {
    let status = world
        .planner
        .translation()
        .gateway_status(&key(name))
        .unwrap();
    let accepted = status
        .conditions
        .iter()
        .find(|condition| condition.type_ == types::ACCEPTED);
    Some(accepted.unwrap().reason).filter(|reason| *reason != Reason::Accepted)
}

#[test]
fn a_gateway_leaves_its_pool_only_after_the_other_one_serves_it() {
    let mut world =
        started(&(two_pools() + &gateway_of("web", "shardway") + &gateway_of("admin", "internal")));
    assert_eq!(
        (pools_of(&world, "web"), pools_of(&world, "admin")),
        (vec![0], vec![1])
    );
    let moved = gateway_of("web", "internal");
    world.change(events(&moved));
    run(&mut world, &[0]);
    assert_eq!(
        placement(&world, "web").unwrap().shards,
        [ShardId(0), ShardId(1)]
    );
    restart(
        &mut world,
        &(two_pools() + &moved + &gateway_of("admin", "internal")),
    );
    run(&mut world, &[0, 1]);
    assert_eq!(
        (pools_of(&world, "web"), pools_of(&world, "admin")),
        (vec![1], vec![1])
    );
}

/// As [`restart`], but each Gateway has a Service.
fn restart_in_cluster(world: &mut World, manifests: &str) {
    let planner = Planner::new(Settings {
        shards: 2,
        shards_per_gateway: 2,
        address_mode: AddressMode::Services,
        translate: operator_translate::Settings::default(),
    });
    restart_with(world, planner, manifests);
}

/// Lets the moves run while each Service has the settings of a pool.
fn run_with_services_of(world: &mut World, pool: u32) {
    run(world, &[0, 1]);
    world.planner.follow_services(|_| Some(PoolNumber(pool)));
    run(world, &[0, 1]);
}

/// A Gateway of the main pool that has just got the class `internal`.
fn with_changed_class() -> World {
    let mut world = World::new(&pool("default", 2));
    restart_in_cluster(&mut world, &(two_pools() + &gateway_of("web", "shardway")));
    world.change(events(&gateway_of("web", "internal")));
    world
}

#[test]
fn a_service_changes_only_while_the_new_pool_serves_its_gateway() {
    let mut world = with_changed_class();
    for (running, pool) in [(&[0][..], 0), (&[0, 1], 1), (&[0], 0)] {
        run(&mut world, running);
        let planner = &world.planner;
        assert_eq!(planner.service_pool(&key("web")), Some(PoolNumber(pool)));
        assert_eq!(planner.is_joining_pool(&key("web")), pool == 0);
    }
    restart_in_cluster(&mut world, &(two_pools() + &gateway_of("web", "internal")));
    assert!(world.planner.is_joining_pool(&key("web")));
}

#[test]
fn a_gateway_changes_its_pool_only_after_its_service() {
    let mut world = with_changed_class();
    for _leader in 0..2 {
        run_with_services_of(&mut world, 0);
        let planner = &world.planner;
        assert_eq!(planner.service_pool(&key("web")), Some(PoolNumber(1)));
        let shards = placement(&world, "web").unwrap().shards;
        assert_eq!(shards, [ShardId(0), ShardId(1)]);
        for pool in [0, 1].map(PoolNumber) {
            assert!(!planner.moves.is_moving_in(pool, planner.allocator()));
        }
        restart_in_cluster(&mut world, &(two_pools() + &gateway_of("web", "internal")));
    }
    run_with_services_of(&mut world, 1);
    let shards = placement(&world, "web").unwrap().shards;
    assert_eq!(shards, [ShardId(1000), ShardId(1001)]);
}

#[test]
fn a_gateway_stops_waiting_for_a_pool_that_it_no_longer_wants_or_may_use() {
    for edit in [gateway_of("web", "shardway"), class("internal", "intrnal")] {
        let mut world = with_changed_class();
        run(&mut world, &[0, 1]);
        world.change(events(&edit));
        let wanted = world.planner.service_pool(&key("web"));
        assert_eq!(wanted, Some(PoolNumber::MAIN));
        // The report was on its way.
        run_with_services_of(&mut world, 1);
        let placed = placement(&world, "web").unwrap();
        assert_eq!(placed.shards, [ShardId(0), ShardId(1)]);
        assert_eq!(placed.joining, []);
        world.change(events(&(two_pools() + &gateway_of("web", "internal"))));
        run_with_services_of(&mut world, 1);
        assert_eq!(placement(&world, "web").unwrap().shards[0], ShardId(1000));
    }
}

#[test]
fn an_undone_move_is_translated_for_the_pool_that_serves_it() {
    let mut world = with_changed_class();
    run(&mut world, &[0]);
    world.change(events(&class("internal", "intrnal")));
    assert!(world.planner.translation().has_served_overrides());
    world.change(Vec::new());
    let translation = world.planner.translation();
    assert_eq!(translation.pool(&key("web")), Some(&api::PoolName::Main));
    assert!(!translation.has_served_overrides());
    world.change(events(&class("internal", "internal")));
    run_with_services_of(&mut world, 1);
    assert_eq!(placement(&world, "web").unwrap().shards[0], ShardId(1000));
}

#[test]
fn a_destination_that_never_serves_does_not_stall_the_old_pool() {
    let mut world = with_changed_class();
    run(&mut world, &[0]);
    let planner = &world.planner;
    let is_moving = |pool| {
        planner
            .moves
            .is_moving_in(PoolNumber(pool), planner.allocator())
    };
    assert_eq!([0, 1].map(is_moving), [false, true]);
}

#[test]
fn the_removal_of_a_gateway_needs_no_shard_if_none_of_them_runs() {
    let mut world = World::new(&pool("default", 2));
    restart_in_cluster(&mut world, &(two_pools() + &gateway_of("web", "internal")));
    let removals = |world: &World, running: u32| {
        let may_serve = |shard| shard == ShardId(running);
        crate::removals_without_shards(&world.committed, may_serve)
    };
    assert_eq!(removals(&world, 0), []);
    let mut plan = Plan::default();
    world
        .planner
        .remove_gateway(&world.committed, &key("web"), &mut plan);
    let revision = Revision(world.committed.revision().0 + 1);
    let removal = api_snapshot::Command::Commit(plan.delta);
    world.committed.apply(revision, removal);
    assert_eq!(removals(&world, 1001), []);
    assert_eq!(removals(&world, 0), [(key("web"), revision)]);
}

#[test]
fn the_class_of_a_missing_pool_prevents_a_lower_level_but_needs_no_higher_one() {
    let mut world = started(&(pool("default", 2) + &class("internal", "internal")));
    let kept = Kind::GatewayClass.object("", "internal");
    assert_eq!(world.planner.class_above(Level(4)), Some(kept));
    assert_eq!(world.planner.class_above(Level::POOLS), None);
    assert_eq!(world.planner.object_above(Level(4)), None);
    world.change(events(&class("internal", "default")));
    assert_eq!(world.planner.class_above(Level(4)), None);
}

#[test]
fn the_gateways_of_a_class_follow_its_parameters() {
    let mut world = started(&(two_pools() + &gateway_of("admin", "internal")));
    world.change(events(&class("internal", "default")));
    run(&mut world, &[0, 1]);
    assert_eq!(pools_of(&world, "admin"), [0]);
}

#[test]
fn a_missing_pool_never_falls_back_to_another_one() {
    let mut world = started(&(two_pools() + &gateway_of("old", "internal")));
    let typo = class("internal", "intrnal") + &gateway_of("new", "internal");
    world.change(events(&typo));
    for _leader in 0..2 {
        run(&mut world, &[0, 1]);
        assert_eq!(pools_of(&world, "old"), [1]);
        assert_eq!(
            world.entries("old"),
            [GatewayEntryKey::Gateway, listener("http")]
        );
        assert!(pools_of(&world, "new").is_empty() && world.entries("new").is_empty());
        for name in ["old", "new"] {
            assert_eq!(refusal(&world, name), Some(Reason::InvalidParameters));
        }
        restart(
            &mut world,
            &(pool("default", 2) + &pool("internal", 2) + &typo + &gateway_of("old", "internal")),
        );
    }
    world.change(events(&class("internal", "internal")));
    assert_eq!(
        (pools_of(&world, "new"), refusal(&world, "new")),
        (vec![1], None)
    );
}

#[test]
fn drafts_and_comparisons_see_a_gateway_that_stays() {
    let mut world = started(&(two_pools() + &gateway_of("old", "internal")));
    world.change(events(&class("internal", "intrnal")));
    let Event::Apply(draft) = events(&route("shop", "old", "app")).remove(0) else {
        panic!("no route");
    };
    let drafts = operator_neighbourhood::Drafts::of(
        world.planner.versions().model(),
        vec![draft],
        Vec::new(),
        &[],
    );
    let state = drafts.neighbourhood.translate().state();
    assert_eq!(state[&key("old")].len(), 2);
}

#[test]
fn a_tenant_uses_only_the_classes_of_its_list() {
    let tenant = |classes: &str| {
        format!(
            "\n---\n{{apiVersion: shardway.dev/v1alpha1, kind: Tenant, metadata: {{name: default}}, spec: {{gatewayClasses: [{classes}]}}}}"
        )
    };
    let mut world = started(&(two_pools() + &tenant("internal") + &gateway_of("web", "internal")));
    world.change(events(
        &(gateway_of("web", "shardway") + &gateway_of("new", "shardway")),
    ));
    run(&mut world, &[0, 1]);
    assert_eq!(
        (pools_of(&world, "web"), pools_of(&world, "new")),
        (vec![1], vec![])
    );
    assert_eq!(refusal(&world, "web"), Some(Reason::NotAllowed));
    world.change(events(&tenant("internal, shardway")));
    run(&mut world, &[0, 1]);
    assert_eq!(
        (pools_of(&world, "web"), pools_of(&world, "new")),
        (vec![0], vec![0])
    );
}

#[test]
fn the_members_of_a_shared_address_follow_their_front_to_another_pool() {
    let member = gateway_of("member", "shared");
    let front = |class: &str| {
        format!(
            "\n---{}",
            super::tenants::SHARED_ADDRESS
                .replace("system", "team")
                .replace(
                    "gatewayClassName: shardway",
                    &format!("gatewayClassName: {class}")
                )
        )
    };
    let mut world = started(&(two_pools() + &front("shardway") + &member));
    assert_eq!(pools_of(&world, "member"), [0]);
    world.change(events(&front("internal")));
    run(&mut world, &[0, 1]);
    assert_eq!(
        (pools_of(&world, "front"), pools_of(&world, "member")),
        (vec![1], vec![1])
    );
}

#[test]
fn only_a_gateway_that_was_served_stays_in_a_deleted_pool() {
    let mut world = World::new(&pool("default", 2));
    restart_in_cluster(&mut world, &(two_pools() + &gateway_of("old", "internal")));
    let deletion = Event::Delete(Kind::ShardPool.object("shardway-system", "internal"));
    for events in [events(&gateway_of("new", "internal")), vec![deletion]] {
        let change = world.plan(events);
        world.commit(change.plan);
    }
    for (running, is_removed) in [(&[0, 1][..], false), (&[0], true)] {
        run(&mut world, running);
        let change = world.plan(Vec::new());
        world.commit(change.plan);
        let removed = ["old", "new"].map(|name| {
            world
                .committed
                .gateway(&key(name))
                .unwrap()
                .removed_at_tip()
        });
        assert_eq!(removed, [false, is_removed]);
        assert_eq!(refusal(&world, "new"), Some(Reason::InvalidParameters));
    }
}

#[test]
fn no_other_pool_gets_the_number_of_a_deleted_one() {
    let mut world = started(&two_pools());
    run(&mut world, &[0, 1]);
    world.change(vec![Event::Delete(
        Kind::ShardPool.object("shardway-system", "internal"),
    )]);
    run(&mut world, &[0]);
    assert_eq!(world.planner.pools().count(), 1);
    restart(
        &mut world,
        &(pool("default", 2)
            + &pool("canary", 2)
            + &class("canary", "canary")
            + &gateway_of("web", "canary")),
    );
    assert_eq!(pools_of(&world, "web"), [2]);
}

#[test]
fn an_additional_pool_needs_its_format_level() {
    let mut world = World::new(&pool("default", 2));
    lead_at(&mut world, Level(4));
    world.index = world.committed.revision().0;
    world.change(events(&(two_pools() + &gateway_of("admin", "internal"))));
    assert!(pools_of(&world, "admin").is_empty());
    let needs_more = world.planner.object_above(Level(4));
    assert_eq!(
        needs_more,
        Some(Kind::ShardPool.object("shardway-system", "internal"))
    );
}

#[test]
fn a_gateway_whose_class_breaks_before_its_first_plan_is_not_placed_in_the_main_pool() {
    let mut world = started(&two_pools());
    let versions = world.planner.versions_mut();
    versions.follow(events(&gateway_of("admin", "internal")));
    versions.follow(events(&class("internal", "intrnal")));
    let plan = world.planner.replan(&world.committed, [&key("admin")]);
    world.commit(plan);
    assert_eq!(pools_of(&world, "admin"), [1]);
}

/// Where the Gateways are served, and what the hellos of their shards say.
fn evidence(world: &World) -> (BTreeMap<GatewayKey, Location>, Holders) {
    let allocator = world.planner.allocator();
    let (mut locations, mut holders) = (BTreeMap::new(), Holders::new());
    for gateway in allocator.gateways() {
        let shards: BTreeSet<ShardId> = allocator
            .placement(gateway)
            .unwrap()
            .all_shards()
            .into_iter()
            .collect();
        holders.insert(gateway.clone(), shards.clone());
        let bindings = allocator.bindings(gateway).unwrap().clone();
        if !bindings.is_empty() {
            locations.insert(
                gateway.clone(),
                Location {
                    shards,
                    bindings: bindings.into_iter().collect(),
                },
            );
        }
    }
    (locations, holders)
}

/// A new history. Without a cluster, it `has_planned` before the shards connect.
fn after_loss(
    manifests: &str,
    has_planned: bool,
    (locations, holders): (BTreeMap<GatewayKey, Location>, Holders),
) -> World {
    let mut world = World {
        planner: new_planner(),
        committed: RoutingSnapshot::default(),
        index: 1,
    };
    world
        .committed
        .apply(Revision(1), Command::SetLevel(Level::POOLS));
    world.planner.set_main_sizing(api_pool::Sizing::fixed(2, 2));
    let versions = world.planner.versions_mut();
    versions.load(events(&format!("{CLASS}{manifests}")));
    versions.restore_holds_and_specs(&world.committed, &Unread::default());
    let pods = [("internal".into(), ShardId(1001))].into();
    world.commit(world.planner.adopt_pool_numbers(&world.committed, pods));
    if has_planned {
        world.planner.restore(&world.committed);
        let change = world
            .planner
            .reconcile(&world.committed, &Unread::default());
        world.commit(change.plan);
    }
    world.planner.versions_mut().translate_all();
    let plan = world.planner.adopt(&world.committed, locations, &holders);
    world.commit(plan);
    world.resync(&Unread::default());
    world
}

#[test]
fn after_a_loss_of_the_state_a_move_between_pools_continues() {
    let before = started(&(two_pools() + &gateway_of("web", "shardway")));
    let moved = two_pools() + &gateway_of("web", "internal");
    for has_planned in [false, true] {
        let mut world = after_loss(&moved, has_planned, evidence(&before));
        run(&mut world, &[0]);
        let shards = placement(&world, "web").unwrap().shards;
        assert_eq!(shards, [ShardId(0), ShardId(1)]);
        run(&mut world, &[0, 1]);
        assert_eq!(pools_of(&world, "web"), [1]);

        // Both pools serve it.
        let (mut locations, mut holders) = evidence(&before);
        let new = [ShardId(1000), ShardId(1001)];
        locations.get_mut(&key("web")).unwrap().shards.extend(new);
        holders.get_mut(&key("web")).unwrap().extend(new);
        let mut world = after_loss(&moved, has_planned, (locations, holders));
        let placed = placement(&world, "web").unwrap();
        assert_eq!((placed.shards, placed.leaving), (new.into(), shards));
        run(&mut world, &[0, 1]);
        assert_eq!(pools_of(&world, "web"), [1]);
    }
}

#[test]
fn after_a_loss_of_the_state_a_front_of_a_refused_class_stays_with_its_members() {
    let shared = super::tenants::SHARED_ADDRESS
        .replace("system", "team")
        .replace("gatewayClassName: shardway", "gatewayClassName: internal");
    let gateways =
        format!("\n---{shared}") + &gateway_of("member", "shared") + &gateway_of("old", "internal");
    let before = started(&(two_pools() + &gateways));
    let broken =
        two_pools() + &class("internal", "intrnal") + &gateways + &gateway_of("new", "internal");
    for has_planned in [false, true] {
        let mut world = after_loss(&broken, has_planned, evidence(&before));
        for _leader in 0..2 {
            run(&mut world, &[0, 1]);
            for name in ["old", "front", "member"] {
                assert_eq!(pools_of(&world, name), [1], "{name}");
                assert_eq!(world.entries(name), before.entries(name), "{name}");
                assert_eq!(refusal(&world, name), Some(Reason::InvalidParameters));
            }
            assert!(pools_of(&world, "new").is_empty());
            restart(&mut world, &broken);
        }
    }
}

#[test]
fn slices_alone_take_no_gateway_to_another_pool() {
    let before = started(&(two_pools() + &gateway_of("web", "internal")));
    let (locations, _) = evidence(&before);
    let with_class = |name: &str| {
        let manifests = two_pools() + &class("typo", "intrnal") + &gateway_of("web", name);
        after_loss(&manifests, false, (locations.clone(), Holders::new()))
    };
    assert_eq!(pools_of(&with_class("shardway"), "web"), [0]);
    let world = with_class("typo");
    assert!(pools_of(&world, "web").is_empty());
    let needed = world
        .planner
        .shards_to_confirm(&world.committed, &locations);
    assert_eq!(needed, locations[&key("web")].shards);
}

#[test]
fn a_silent_shard_keeps_only_its_own_backends_awake() {
    let backend = |name: &str| {
        let wake = format!(
            "annotations: {{shardway.dev/wake: deployment/{name}, shardway.dev/wake-idle: 10s, "
        );
        let service = service(name, "10.0.0.1:80").replace("annotations: {", &wake);
        format!("\n---{}---{service}", route(name, name, name))
    };
    let gateways = gateway_of("web", "shardway") + &gateway_of("admin", "internal");
    let shared = format!(
        "\n---{}---{}",
        route("a", "web", "both"),
        route("b", "admin", "both")
    );
    let backends = backend("web") + &backend("admin") + &backend("both") + &shared;
    let mut world = started(&(two_pools() + &gateways + &backends));
    let reporting = [0, 1, 1000].map(|shard| (ShardId(shard), std::sync::Arc::default()));
    let reports = reporting.into();
    let actions = (0..30).flat_map(|second| {
        world
            .planner
            .check_workloads(Duration::from_secs(second), &reports)
    });
    let asleep: BTreeSet<String> = actions.map(|(workload, _)| workload.name).collect();
    assert_eq!(asleep, ["web".to_owned()].into());
}
