#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use proptest::prelude::*;

use super::*;

fn first(count: u32) -> BTreeSet<ShardId> {
    (0..count).map(ShardId).collect()
}

fn tenant(number: u32) -> TenantId {
    TenantId::Tenant(format!("t{number}"))
}

fn with_tenants(mut pool: Assignments, count: u32) -> Assignments {
    for tenant in (0..count).map(tenant) {
        pool.add_gateway(&tenant, None);
        pool.set_tier(&tenant, Tier::Shuffle);
    }
    pool
}

fn fullest(pool: &Assignments) -> f64 {
    pool.common().map(|shard| pool.load(shard)).max().unwrap() as f64 / pool.mean_load()
}

#[test]
fn a_resize_moves_little_more_than_it_must() {
    for (from, to) in [(4, 8), (8, 4), (8, 9), (16, 17)] {
        let before = with_tenants(Assignments::new(first(from), 2), 1000);
        let mut after = before.clone();
        after.set_pool(first(to), 2);
        let pairs = before.tenants.values().zip(after.tenants.values());
        let joined = pairs.flat_map(|(old, new)| {
            new.shards
                .iter()
                .filter(|shard| !old.shards.contains(shard))
        });
        let ideal = 2000.0 * f64::from(from.abs_diff(to)) / f64::from(from.max(to));
        let ratio = joined.count() as f64 / ideal;
        assert!((0.9..=1.1).contains(&ratio), "{from} to {to}: {ratio}");
        assert!(fullest(&before).max(fullest(&after)) <= 1.3);
    }
}

#[test]
fn few_tenants_share_all_their_shards_also_after_growth() {
    let mut pool = with_tenants(Assignments::new(first(2), 2), 1000);
    pool.set_pool(first(8), 2);
    // 28 combinations have 36 tenants on average.
    let largest = pool
        .blast_radii()
        .values()
        .map(|radius| radius.all_shards)
        .max();
    assert!(largest.unwrap() < 100, "{largest:?}");
}

#[test]
fn a_tenant_stays_in_two_zones() {
    let mut pool = Assignments::new(first(4), 2);
    (0..8).for_each(|shard| pool.set_zone(ShardId(shard), ["a", "b"][shard as usize % 2]));
    let mut pool = with_tenants(pool, 200);
    for size in [4, 8, 6] {
        pool.set_pool(first(size), 2);
        assert!(
            pool.tenants
                .values()
                .all(|of| of.shards[0].0 % 2 != of.shards[1].0 % 2)
        );
    }
}

#[test]
fn load_moves_tenants_only_in_a_rebalance() {
    let mut pool = with_tenants(Assignments::new(first(8), 2), 400);
    for (tenant, assignment) in pool.tenants.clone() {
        pool.set_traffic(&tenant, if assignment.shards[0].0 == 0 { 20 } else { 0 });
    }
    assert!(!pool.take_needs_moves() && fullest(&pool) > 2.0);
    assert!(pool.rebalance().len() < 150);
    assert!(pool.take_needs_moves() && fullest(&pool) < 1.1);
}

#[test]
fn dedicated_shards_need_room_and_stay_reserved() {
    let mut pool = with_tenants(Assignments::new(first(3), 2), 5);
    pool.set_tier(&tenant(0), Tier::Dedicated);
    assert_eq!(pool.tenants[&tenant(0)].tier, Tier::Shuffle);
    pool.set_pool(first(4), 2);
    assert_eq!(pool.blast_radii()[&tenant(0)], BlastRadius::default());
    pool.take_needs_moves();
    pool.remove_gateway(&tenant(0), None);
    assert!(!pool.take_needs_moves());
    pool.set_tier(&tenant(0), Tier::Shuffle);
    assert_eq!((pool.common().count(), pool.tenants.len()), (4, 4));
}

proptest! {
    #[test]
    fn each_tenant_has_usable_shards_and_dedicated_ones_are_exclusive(
        steps in prop::collection::vec((0..6_u32, 0..3_usize, prop::collection::btree_set(0..10_u32, 1..9), 1..4_usize), 1..20),
    ) {
        let mut pool = with_tenants(Assignments::new(first(4), 2), 6);
        for (number, tier, usable, count) in steps {
            pool.set_pool(usable.into_iter().map(ShardId).collect(), count);
            pool.set_tier(&tenant(number), [Tier::Shuffle, Tier::Shared, Tier::Dedicated][tier]);
            let (radii, common) = (pool.blast_radii(), pool.common().count());
            prop_assert!(common > 0);
            for (tenant, of) in &pool.tenants {
                prop_assert!(of.shards.iter().all(|shard| pool.usable.contains(shard)));
                match of.tier {
                    Tier::Shuffle => prop_assert_eq!(of.shards.len(), count.min(common)),
                    Tier::Shared => prop_assert_eq!(of.shards.len(), common),
                    Tier::Dedicated => prop_assert_eq!((of.shards.len(), radii[tenant]), (count, BlastRadius::default())),
                }
            }
        }
    }
}

#[test]
fn zones_count_before_nodes_and_a_repair_ends() {
    let mut pool = with_tenants(Assignments::new(first(4), 2), 100);
    let repair = |pool: &mut Assignments| {
        let rounds = (0..100).take_while(|_| !pool.spread(10).is_empty()).count();
        assert!((1..20).contains(&rounds), "{rounds}");
    };
    for (shard, node) in (0..).zip(["a", "a", "b", "c"]) {
        pool.set_node(ShardId(shard), node);
    }
    repair(&mut pool);
    let on_one_node = [ShardId(0), ShardId(1)];
    assert!(
        pool.tenants
            .values()
            .all(|tenant| tenant.shards != on_one_node)
    );
    for (shard, zone) in (0..).zip(["east", "east", "east", "west"]) {
        pool.set_zone(ShardId(shard), zone);
    }
    repair(&mut pool);
    assert!(
        pool.tenants
            .values()
            .all(|tenant| tenant.shards.contains(&ShardId(3)))
    );
}
