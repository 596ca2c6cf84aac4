#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use std::sync::Arc;

use api::{GatewayKey, TenantId};
use api_snapshot::tenancy::Tier;
use api_snapshot::usage::{ShardUsage, TenantUsage};
use operator_placement::{AddressMode, AddressRequest, Allocator, Request};

use super::*;

mod resources;

/// A pool with one tenant, whose load spreads evenly over its shards.
struct World {
    scaler: PoolScaler,
    allocator: Allocator,
    sizing: Sizing,
    silent: Vec<u32>,
    /// CPU of other tenants on each shard.
    neighbours_millis: u32,
    is_over_budget: bool,
    now: Duration,
}

fn tenant() -> TenantId {
    TenantId::Tenant("a".into())
}

impl World {
    fn new(shards: u32, shards_max: Option<u32>) -> Self {
        let mut allocator = Allocator::new(shards, 2, AddressMode::Services);
        let request = Request {
            pool: Some(PoolNumber::MAIN),
            tenant: tenant(),
            tier: Tier::Shuffle,
            sharing: None,
            address: AddressRequest::Any,
            ports: BTreeSet::new(),
        };
        allocator.plan(&GatewayKey::new("a", "web"), &request);
        let sizing = Sizing {
            shards_max,
            ..Sizing::fixed(shards, 2)
        };
        Self {
            scaler: PoolScaler::default(),
            allocator,
            sizing,
            silent: Vec::new(),
            neighbours_millis: 0,
            is_over_budget: false,
            now: Duration::ZERO,
        }
    }

    fn shards(&self) -> Vec<ShardId> {
        self.allocator.main_pool().tenants()[&tenant()]
            .shards
            .clone()
    }

    /// Returns the size of the pool, and the number of the tenant's shards.
    fn run(&mut self, seconds: u32, cpu_millis: u32) -> (u32, usize) {
        for _ in 0..seconds {
            let shards = self.shards();
            let running = (0..self.scaler.size.shards).filter(|shard| !self.silent.contains(shard));
            let reports = running.map(ShardId).map(|shard| {
                let cpu_millis = (u32::from(shards.contains(&shard)) * cpu_millis
                    / shards.len() as u32)
                    .min(1000);
                let tenant = TenantUsage {
                    tenant: tenant(),
                    cpu_millis,
                    requests_per_sec: 100,
                    refused_per_sec: 95 * u32::from(self.is_over_budget),
                    connections: 0,
                    demand_permille: 0,
                    demands: [].into(),
                    limited_by: self.is_over_budget.then(String::new),
                };
                (
                    shard,
                    Arc::new(ShardUsage {
                        cpu_millis: cpu_millis + self.neighbours_millis,
                        cpu_millis_max: 1000,
                        memory_percent: 84,
                        tenants: vec![tenant].into(),
                        ..ShardUsage::default()
                    }),
                )
            });
            let reports = reports.collect();
            self.now += Duration::from_secs(1);
            let assignments = self.allocator.pool_or_insert(PoolNumber::MAIN);
            self.scaler
                .observe(self.now, &self.sizing, &reports, assignments, false);
            self.scaler
                .apply(self.now, &self.sizing, &reports, assignments);
        }
        (self.scaler.size.shards, self.shards().len())
    }
}

#[test]
fn one_hot_tenant_gets_more_shards_instead_of_a_larger_pool() {
    let mut world = World::new(16, Some(32));
    assert_eq!(world.run(5, 4000), (16, 4));
    assert_eq!(world.run(1000, 4000), (16, 8));
    assert_eq!(world.run(700, 100), (16, 2));
}

#[test]
fn a_new_leader_keeps_the_size_for_a_whole_window() {
    let mut world = World::new(2, Some(8));
    world.silent = vec![2, 3];
    assert_eq!(
        world.run(5, 2000),
        (4, 2),
        "new shards get Gateways after their start"
    );
    world.scaler = PoolScaler::restored(
        PoolNumber::MAIN,
        &world.scaler.fact(world.allocator.main_pool()),
    );
    world.silent.clear();
    assert_eq!(world.run(299, 0), (4, 4));
    assert!(world.scaler.size.is_scale_in_delayed);
    assert_eq!(world.run(5, 0), (2, 2));
}

#[test]
fn the_minimum_wins_and_a_shortage_is_reported() {
    let mut world = World::new(2, Some(3));
    assert_eq!(world.run(30, 9000).0, 3);
    assert!(
        world
            .scaler
            .size
            .shortage
            .as_ref()
            .unwrap()
            .contains("raise spec.autoscaling.maxShards")
    );
    world.sizing.shards = 5;
    assert_eq!(world.run(1000, 0).0, 5);
    assert!(
        world
            .scaler
            .size
            .shortage
            .as_ref()
            .unwrap()
            .contains("below spec.shards")
    );
    world.sizing.shards_per_gateway = 6;
    assert_eq!(world.run(1, 0), (5, 5));
    assert!(
        world
            .scaler
            .size
            .shortage
            .unwrap()
            .contains("needs 6 because of shardsPerGateway")
    );
}

#[test]
fn dedicated_and_drained_shards_are_replaced() {
    let mut world = World::new(2, Some(20));
    world.run(1, 0);
    world
        .allocator
        .pool_or_insert(PoolNumber::MAIN)
        .set_tier(&tenant(), Tier::Dedicated);
    assert_eq!(world.run(1000, 0).0, 4);
    world.sizing.drained.insert(0);
    assert_eq!(world.run(1000, 0).0, 5);
    assert_eq!(world.shards(), [ShardId(1), ShardId(2)]);
}

#[test]
fn a_lost_shard_is_replaced_unless_most_are_silent() {
    let mut world = World::new(4, None);
    let before = world.shards();
    world.silent = vec![0, 1, 2];
    world.run(1000, 0);
    world.silent = vec![before[0].0];
    world.run(100, 0);
    assert_eq!(world.shards(), before);
    assert_eq!(world.run(30, 0), (4, 2));
    assert!(!world.shards().contains(&before[0]));
}

#[test]
fn a_lost_shard_does_not_count_as_capacity() {
    let mut world = World::new(2, Some(4));
    world.silent = vec![0];
    for _leader in 0..2 {
        assert_eq!(world.run(1000, 0), (3, 2));
        world.scaler = PoolScaler::restored(
            PoolNumber::MAIN,
            &world.scaler.fact(world.allocator.main_pool()),
        );
    }
    world.silent.clear();
    assert_eq!(world.run(1000, 0), (2, 2));
}

#[test]
fn a_flood_above_a_budget_gets_no_shards() {
    let mut world = World::new(2, Some(8));
    world.is_over_budget = true;
    assert_eq!(world.run(100, 9000), (2, 2));
}

#[test]
fn a_tenant_with_busy_neighbours_keeps_its_additional_shards() {
    let mut world = World::new(8, None);
    world.neighbours_millis = 600;
    world.run(5, 500);
    assert!((0..1000).all(|_| world.run(1, 500) == (8, 4)));
}

#[test]
fn shards_become_dedicated_after_their_replacements_have_started() {
    let mut world = World::new(4, Some(16));
    world.run(2, 0);
    world
        .allocator
        .pool_or_insert(PoolNumber::MAIN)
        .set_tier(&tenant(), Tier::Dedicated);
    for (silent, common) in [(vec![4, 5], 4), (vec![5], 5), (vec![], 4)] {
        world.silent = silent;
        assert_eq!(world.run(10, 0).0, 6);
        assert_eq!(world.allocator.main_pool().common().count(), common);
    }
}

#[test]
fn a_drained_shard_keeps_its_gateways_while_its_replacement_starts() {
    for starts in [true, false] {
        let mut world = World::new(2, Some(4));
        world.run(5, 100);
        (world.sizing.drained, world.silent) = ([0].into(), vec![2]);
        world.run(100, 100);
        assert_eq!(world.shards(), [0, 1].map(ShardId));
        world.silent.retain(|_| !starts);
        world.run(if starts { 3 } else { 210 }, 100);
        assert!(!world.shards().contains(&ShardId(0)));
        assert_eq!(world.shards().len(), 1 + usize::from(starts));
    }
}

#[test]
fn a_drain_waits_for_all_replacements() {
    let mut world = World::new(2, Some(4));
    world.run(5, 100);
    (world.sizing.drained, world.silent) = ([0, 1].into(), vec![2]);
    world.run(100, 100);
    assert_eq!(world.shards(), [0, 1].map(ShardId));
}
