//! An additional pool with several tenants, whose load has each resource.

use std::collections::BTreeMap;

use api_snapshot::tenancy::Sharing;
use operator_placement::{Resource, Shortage};

use super::*;

const POOL: PoolNumber = PoolNumber(3);
const MEMORY_BYTES: u64 = 1 << 30;

/// The load of a tenant, in thousandths of the capacity of one shard.
#[derive(Debug, Clone, Copy)]
struct Load {
    resource: Resource,
    permille: u32,
}

struct Site {
    scaler: PoolScaler,
    allocator: Allocator,
    sizing: Sizing,
    loads: BTreeMap<TenantId, Load>,
    /// Shard N is in zone N modulo this number.
    zones: Option<u32>,
    now: Duration,
}

fn named(number: u32) -> TenantId {
    TenantId::Tenant(format!("t{number}"))
}

impl Site {
    fn new(shards: u32, shards_max: Option<u32>) -> Self {
        let mut allocator = Allocator::new(2, 2, AddressMode::Services);
        allocator.resize(POOL, shards, 2);
        let mut site = Self {
            scaler: PoolScaler::new(POOL),
            allocator,
            sizing: Sizing {
                shards_max,
                ..Sizing::fixed(shards, 2)
            },
            loads: BTreeMap::new(),
            zones: None,
            now: Duration::ZERO,
        };
        site.run(1);
        site
    }

    fn add(&mut self, number: u32, tier: Tier) {
        self.add_with_role(number, tier, None);
    }

    fn add_member(&mut self, number: u32) {
        let front = GatewayKey::new("system", "front");
        self.add_with_role(number, Tier::Shuffle, Some(Sharing::Member(front)));
    }

    fn add_with_role(&mut self, number: u32, tier: Tier, sharing: Option<Sharing>) {
        let request = Request {
            pool: Some(POOL),
            tenant: named(number),
            tier,
            sharing,
            address: AddressRequest::Any,
            ports: BTreeSet::new(),
        };
        self.allocator
            .plan(&GatewayKey::new(&format!("t{number}"), "web"), &request);
    }

    fn load(&mut self, number: u32, resource: Resource, permille: u32) {
        self.loads
            .insert(named(number), Load { resource, permille });
    }

    fn pool(&self) -> &Assignments {
        self.allocator.pool(POOL).unwrap()
    }

    fn shards(&self, number: u32) -> Vec<ShardId> {
        self.pool().tenants()[&named(number)].shards.clone()
    }

    /// What each tenant wants of a resource on a shard.
    fn parts(&self, shard: ShardId, resource: Resource) -> BTreeMap<&TenantId, u32> {
        let loads = self
            .loads
            .iter()
            .filter(|(_, load)| load.resource == resource);
        loads
            .filter_map(|(tenant, load)| {
                let shards = &self.pool().tenants()[tenant].shards;
                shards
                    .contains(&shard)
                    .then(|| (tenant, load.permille / shards.len() as u32))
            })
            .collect()
    }

    fn fullest(&self, resource: Resource) -> u32 {
        let shards = self.pool().usable().iter();
        shards
            .map(|shard| self.parts(*shard, resource).values().sum())
            .max()
            .unwrap()
    }

    fn report(&self, shard: ShardId) -> ShardUsage {
        let [cpu, connections] =
            [Resource::Cpu, Resource::Connections].map(|resource| self.parts(shard, resource));
        let used = |parts: &BTreeMap<&TenantId, u32>| parts.values().sum::<u32>().min(1000);
        let is_full = used(&connections) == 1000;
        let tenants = cpu
            .keys()
            .chain(connections.keys())
            .map(|tenant| TenantUsage {
                tenant: (*tenant).clone(),
                cpu_millis: cpu.get(tenant).map_or(0, |part| *part.min(&1000)),
                requests_per_sec: 100,
                refused_per_sec: u32::from(is_full),
                connections: connections.get(tenant).map_or(0, |part| *part.min(&1000)),
                demand_permille: 0,
                demands: [].into(),
                limited_by: None,
            });
        ShardUsage {
            cpu_millis: used(&cpu),
            cpu_millis_max: 1000,
            connections_percent: used(&connections) / 10,
            memory_bytes_max: Some(MEMORY_BYTES),
            zone: self
                .zones
                .map(|zones| (shard.position() % zones).to_string()),
            tenants: tenants.collect::<Vec<_>>().into(),
            ..ShardUsage::default()
        }
    }

    fn run(&mut self, seconds: u32) {
        for _ in 0..seconds {
            let running = POOL.shards(self.scaler.size.shards);
            let mut reports: ShardReports = running
                .map(|shard| (shard, Arc::new(self.report(shard))))
                .collect();
            // A saturated shard of another pool must change nothing in this one.
            let other = ShardUsage {
                cpu_millis: 1000,
                cpu_millis_max: 1000,
                ..ShardUsage::default()
            };
            reports.insert(ShardId(0), Arc::new(other));
            self.now += Duration::from_secs(1);
            let pool = self.allocator.pool_or_insert(POOL);
            let tables = |tenant: &TenantId| match self.loads.get(tenant) {
                Some(Load {
                    resource: Resource::Memory,
                    permille,
                }) => MEMORY_BYTES / 2000 * u64::from(*permille),
                _ => 0,
            };
            pool.set_table_bytes(tables);
            self.scaler
                .observe(self.now, &self.sizing, &reports, pool, false);
            self.scaler.apply(self.now, &self.sizing, &reports, pool);
        }
    }

    #[track_caller]
    fn assert_no_move_for(&mut self, seconds: u32) {
        let all = |site: &Self| -> Vec<Vec<ShardId>> {
            site.pool()
                .tenants()
                .values()
                .map(|tenant| tenant.shards.clone())
                .collect()
        };
        let before = all(self);
        for second in 0..seconds {
            self.run(1);
            assert_eq!(all(self), before, "after {second} s");
        }
    }

    /// Adds tenants, and returns those that are on the first shard.
    fn tenants_of_first_shard(&mut self, count: u32) -> Vec<u32> {
        (0..count).for_each(|number| self.add(number, Tier::Shuffle));
        (0..count)
            .filter(|number| self.shards(*number).contains(&POOL.shard(0)))
            .collect()
    }
}

#[test]
fn a_tenant_whose_load_triples_has_its_capacity_within_30_s_in_each_tier() {
    for tier in [Tier::Shuffle, Tier::Dedicated, Tier::Shared] {
        for resource in [Resource::Cpu, Resource::Connections] {
            let mut site = Site::new(2, Some(16));
            site.add(0, tier);
            site.load(0, resource, 1100);
            site.run(60);
            let before = site.shards(0);
            site.load(0, resource, 3300);
            site.run(30);
            let fullest = site.fullest(resource);
            assert!(
                fullest <= 800,
                "{tier:?}, {resource}: {fullest} on {:?}",
                site.shards(0)
            );
            assert_eq!(site.pool().tenants()[&named(0)].tier, tier);
            site.run(600);
            site.assert_no_move_for(600);
            assert_eq!(site.pool().shortages().count(), 0);
            site.load(0, resource, 100);
            site.run(1500);
            assert_eq!(site.shards(0).len(), before.len(), "{tier:?}, {resource}");
        }
    }
}

#[test]
fn a_tenant_that_saturates_its_new_shards_does_not_wait_for_more() {
    let mut site = Site::new(12, None);
    site.add(0, Tier::Shuffle);
    site.load(0, Resource::Connections, 5000);
    site.run(10);
    assert_eq!(site.shards(0).len(), 8);
}

#[test]
fn a_dedicated_tenant_grows_without_sharing_a_shard() {
    let mut site = Site::new(8, None);
    site.add(0, Tier::Dedicated);
    (1..10).for_each(|number| site.add(number, Tier::Shuffle));
    site.load(0, Resource::Cpu, 9000);
    site.run(100);
    let own = site.shards(0);
    assert_eq!(own.len(), 6);
    for number in 1..10 {
        let shards = site.shards(number);
        assert!(shards.len() == 2 && shards.iter().all(|shard| !own.contains(shard)));
    }
}

#[test]
fn a_tenant_that_cannot_grow_has_a_shortage_with_its_cause() {
    for (shards, shards_max, limit) in [
        (4, None, Limit::FixedSize),
        (2, Some(4), Limit::ShardsMax),
        (4, None, Limit::Flag),
        (2, Some(4), Limit::Flag),
        (12, None, Limit::ShardsPerGateway),
    ] {
        for (tier, resource) in [
            (Tier::Shuffle, Resource::Connections),
            (Tier::Dedicated, Resource::Cpu),
        ] {
            let mut site = Site::new(shards, shards_max);
            site.sizing.is_limited_by_flag = limit == Limit::Flag;
            site.add(0, tier);
            site.load(0, resource, 20_000);
            site.run(70);
            let shortages: Vec<_> = site.pool().shortages().collect();
            assert_eq!(
                shortages,
                [(&named(0), Shortage { resource, limit })],
                "{tier:?}"
            );
            site.load(0, resource, 100);
            site.run(10);
            assert_eq!(site.pool().shortages().count(), 0);
        }
    }
}

#[test]
fn a_shortage_does_not_end_because_reports_are_missing() {
    let mut site = Site::new(2, None);
    site.add(0, Tier::Shuffle);
    site.load(0, Resource::Connections, 20_000);
    site.run(20);
    for _ in 0..10 {
        site.now += Duration::from_secs(1);
        let (pool, reports) = (
            site.allocator.pool_or_insert(POOL),
            crate::ShardReports::new(),
        );
        site.scaler
            .observe(site.now, &site.sizing, &reports, pool, false);
    }
    assert_eq!(site.pool().shortages().count(), 1);
}

#[test]
fn small_tenants_leave_a_saturated_shard_and_then_stay() {
    for resource in Resource::ALL {
        let mut site = Site::new(8, None);
        let crowd = site.tenants_of_first_shard(80);
        // Each shard of a tenant has half of its traffic, and all of its tables.
        let total = if resource == Resource::Memory {
            950
        } else {
            1900
        };
        for number in &crowd {
            site.load(*number, resource, total / crowd.len() as u32);
        }
        site.run(5);
        assert_eq!(site.scaler.repairs().load, 0, "a spike moves no tenant");
        site.run(25);
        let left = crowd
            .iter()
            .filter(|number| !site.shards(**number).contains(&POOL.shard(0)))
            .count();
        assert!(
            (crowd.len() / 4..=10).contains(&left),
            "{resource}: {left} of {}",
            crowd.len()
        );
        site.assert_no_move_for(600);
    }
}

#[test]
fn tenants_that_existed_before_the_zones_are_spread_at_a_bounded_rate() {
    for zones in [2, 3] {
        let mut site = Site::new(6, None);
        site.add(0, Tier::Dedicated);
        (1..200).for_each(|number| site.add(number, Tier::Shuffle));
        site.zones = Some(zones);
        site.run(1);
        assert!(site.pool().tenants_in_one_zone() > 10);
        for _ in 0..30 {
            let before = site.scaler.repairs().spread;
            site.run(1);
            assert!(site.scaler.repairs().spread - before <= 10);
        }
        for number in 0..200 {
            assert_eq!(
                site.pool().zones_of(&site.shards(number)).len(),
                2,
                "{number}"
            );
        }
        site.assert_no_move_for(60);
    }
}

#[test]
fn a_pool_without_gateways_has_no_shards_until_its_first_one() {
    let mut site = Site::new(2, None);
    site.sizing.scales_to_zero = true;
    site.run(290);
    assert_eq!(site.scaler.size.shards, 2);
    site.run(20);
    assert_eq!(site.scaler.size.shards, 0);
    site.scaler = PoolScaler::restored(POOL, &site.scaler.fact(site.pool()));
    site.run(1000);
    assert_eq!(site.scaler.size.shards, 0);
    site.add(0, Tier::Shuffle);
    assert_eq!(site.shards(0), [ShardId(3000), ShardId(3001)]);
    site.run(1);
    assert_eq!(site.scaler.size.shards, 2);
    site.assert_no_move_for(600);
}

#[test]
fn a_member_of_a_sharded_front_gets_more_shards_as_other_gateways_do() {
    let mut site = Site::new(8, None);
    site.allocator.pool_or_insert(POOL).set_sharded(true);
    site.add_member(0);
    site.load(0, Resource::Cpu, 1900);
    site.run(30);
    assert_eq!(site.shards(0).len(), 4);
}

#[test]
fn a_busy_member_has_enough_shards_before_it_leaves_the_others() {
    let mut site = Site::new(8, None);
    (0..2).for_each(|number| site.add_member(number));
    site.run(1);
    let pool = site.allocator.pool_or_insert(POOL);
    pool.set_traffic(&named(0), 2900);
    pool.widen_members(0.6, 8);
    pool.set_sharded(true);
    assert_eq!([0, 1].map(|number| site.shards(number).len()), [5, 2]);
}

#[test]
fn what_a_shard_passes_on_counts_for_the_pool_and_for_no_tenant() {
    let mut site = Site::new(4, None);
    site.allocator.pool_or_insert(POOL).set_sharded(true);
    site.add_member(0);
    site.load(0, Resource::Connections, 200);
    let own = site.shards(0)[0];
    let entry = POOL.shards(4).find(|shard| !site.shards(0).contains(shard));
    let report = Arc::new(ShardUsage {
        connections_percent: 90,
        connections: Some(900),
        ..site.report(own)
    });
    let reports = [own, entry.unwrap()].map(|shard| (shard, Arc::clone(&report)));
    let reports = reports.into();
    let loads = crate::demand::measure(&reports, site.pool());
    assert!(loads.values().all(|load| load.total.connections > 0.89));
    assert!(loads[&entry.unwrap()].tenants.is_empty());
    assert!(loads[&own].tenants[&named(0)].all.connections < 0.11);
}
