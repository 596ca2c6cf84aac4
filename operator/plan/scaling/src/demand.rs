//! What the shards of a pool and their tenants use of each resource. Autoscaling, widening and
//! relief all decide on these figures.

use std::collections::BTreeMap;
use std::ops::{Add, AddAssign, Index, Sub};

use api::{ShardId, TenantId};
use api_snapshot::tenancy::Tier;
use api_snapshot::usage::{ShardUsage, TenantUsage};
use operator_placement::{Assignments, Resource};

use crate::ShardReports;
use crate::autoscaler::SCALE_OUT_FACTOR;

/// Tables can have this part of a shard's memory. The rest is for connections.
const TABLES_PART: f64 = 0.5;
/// A shard with this part of its connections is saturated, whatever the target is. A tenant can have
/// only 80% of them.
const CONNECTIONS_SATURATED: f64 = 0.75;
/// Tables below this part of the capacity count for their shard, but are not listed by tenant.
const LISTED_TABLES_MIN: f64 = 0.005;

/// An amount of each resource. The unit is the capacity of one shard.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Demand {
    pub(crate) cpu: f64,
    pub(crate) connections: f64,
    pub(crate) memory: f64,
}

impl Demand {
    /// The demand above which a shard is saturated, for a target from 0 to 1.
    pub(crate) fn saturation(target: f64) -> Self {
        let limit = SCALE_OUT_FACTOR * target;
        Self {
            cpu: limit,
            connections: limit.min(CONNECTIONS_SATURATED),
            memory: limit,
        }
    }

    /// The resource with the highest demand, and that demand.
    pub(crate) fn highest(self) -> (Resource, f64) {
        let all = Resource::ALL
            .into_iter()
            .rev()
            .map(|resource| (resource, self[resource]));
        all.max_by(|a, b| a.1.total_cmp(&b.1))
            .unwrap_or((Resource::Cpu, 0.0))
    }

    pub(crate) fn divided_by(self, divisor: f64) -> Self {
        self.zip(self, |amount, _| amount / divisor)
    }

    pub(crate) fn zip(self, other: Self, combine: impl Fn(f64, f64) -> f64) -> Self {
        Self {
            cpu: combine(self.cpu, other.cpu),
            connections: combine(self.connections, other.connections),
            memory: combine(self.memory, other.memory),
        }
    }
}

impl Index<Resource> for Demand {
    type Output = f64;

    fn index(&self, resource: Resource) -> &f64 {
        match resource {
            Resource::Cpu => &self.cpu,
            Resource::Connections => &self.connections,
            Resource::Memory => &self.memory,
        }
    }
}

impl Add for Demand {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        self.zip(other, f64::add)
    }
}

impl AddAssign for Demand {
    fn add_assign(&mut self, other: Self) {
        *self = *self + other;
    }
}

impl Sub for Demand {
    type Output = Self;

    fn sub(self, other: Self) -> Self {
        self.zip(other, f64::sub)
    }
}

/// The load of one shard in one second.
#[derive(Debug, Default)]
pub(crate) struct ShardLoad<'a> {
    pub(crate) total: Demand,
    /// CPU without that for requests above a budget.
    pub(crate) cpu_within_budgets: f64,
    /// CPU that it has lacked.
    pub(crate) refused_cpu: f64,
    /// Whether it has refused clients while its connections were saturated.
    pub(crate) lacks_connections: bool,
    /// Memory for the tables that a further shard could take over.
    pub(crate) movable_memory: f64,
    pub(crate) cpu_millis_max: u32,
    pub(crate) tenants: BTreeMap<&'a TenantId, TenantLoad>,
}

/// The load of one tenant on one shard.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct TenantLoad {
    pub(crate) all: Demand,
    /// Without the traffic of a tenant that its budget limits. Such a flood must not reach more neighbours.
    pub(crate) within_budget: Demand,
}

/// The load of each shard that reports.
pub(crate) type PoolLoad<'a> = BTreeMap<ShardId, ShardLoad<'a>>;

/// The memory that the tables of a shard can have; `None` without a limit.
pub(crate) fn table_bytes_max(report: &ShardUsage) -> Option<u64> {
    Some((report.memory_bytes_max? as f64 * TABLES_PART) as u64)
}

/// Reads the reports of a pool. Cost: O(tenants + size of the reports).
pub(crate) fn measure<'a>(reports: &'a ShardReports, assignments: &'a Assignments) -> PoolLoad<'a> {
    let of_shards = reports
        .iter()
        .map(|(shard, report)| (*shard, measure_traffic(*shard, report, assignments)));
    let mut loads: PoolLoad<'a> = of_shards.collect();
    let part_of = |shard: &ShardId, bytes: u64| {
        Some(bytes as f64 / table_bytes_max(reports.get(shard)?)?.max(1) as f64)
    };
    let mut bytes_on_all = 0;
    for (tenant, assignment) in assignments.tenants() {
        if assignment.tier == Tier::Shared || !assignment.uses_own_shards() {
            bytes_on_all += assignment.table_bytes;
            continue;
        }
        for shard in &assignment.shards {
            let (Some(load), Some(memory)) =
                (loads.get_mut(shard), part_of(shard, assignment.table_bytes))
            else {
                continue;
            };
            load.total.memory += memory;
            load.movable_memory += memory;
            if memory >= LISTED_TABLES_MIN {
                let own = load.tenants.entry(tenant).or_default();
                (own.all.memory, own.within_budget.memory) = (memory, memory);
            }
        }
    }
    for shard in assignments.common() {
        if let (Some(load), Some(memory)) = (loads.get_mut(&shard), part_of(&shard, bytes_on_all)) {
            load.total.memory += memory;
        }
    }
    loads
}

fn measure_traffic<'a>(
    shard: ShardId,
    report: &'a ShardUsage,
    assignments: &'a Assignments,
) -> ShardLoad<'a> {
    let total = Demand {
        cpu: report.part_of_capacity(report.cpu_millis),
        connections: f64::from(report.connections_percent) / 100.0,
        memory: 0.0,
    };
    let of_tenants: f64 = report
        .tenants
        .iter()
        .map(|usage| f64::from(usage.connections))
        .sum();
    let open = of_tenants.max(report.connections.unwrap_or(0).into());
    let mut tenants: BTreeMap<&TenantId, TenantLoad> = BTreeMap::new();
    for usage in &*report.tenants {
        let demand = Demand {
            cpu: report.part_of_capacity(usage.cpu_millis),
            connections: total.connections * f64::from(usage.connections) / open.max(1.0),
            memory: 0.0,
        };
        // Traffic on another tenant's Gateway counts for that Gateway's owner, whose placement brings
        // it here. It also counts for the route's tenant if this is one of its own shards.
        let gateway_owner = assignments
            .gateway_tenant_of_guest
            .get(&(shard, usage.tenant.clone()));
        // Passing on counts for the pool. More shards for the tenant would not relieve this one.
        if gateway_owner.is_none() && assignments.only_passes_on(shard, &usage.tenant) {
            continue;
        }
        let is_own_shard = || {
            let own = assignments.tenants().get(&usage.tenant);
            own.is_some_and(|own| own.shards.contains(&shard))
        };
        let own = (gateway_owner.is_none() || is_own_shard()).then_some(&usage.tenant);
        for tenant in gateway_owner.into_iter().chain(own) {
            let load = tenants.entry(tenant).or_default();
            load.all += demand;
            if usage.limited_by.is_none() {
                load.within_budget += demand;
            }
        }
    }
    let is_refused_by_shard =
        |usage: &TenantUsage| usage.refused_per_sec > 0 && usage.limited_by.is_none();
    ShardLoad {
        total,
        cpu_within_budgets: cpu_within_budgets(report),
        refused_cpu: report.part_of_capacity(report.refused_cpu_millis),
        // A full shard refuses a connection before it counts for a tenant.
        lacks_connections: report.connections_percent >= 100
            || total.connections > CONNECTIONS_SATURATED
                && report.tenants.iter().any(is_refused_by_shard),
        movable_memory: 0.0,
        cpu_millis_max: report.cpu_millis_max,
        tenants,
    }
}

/// The CPU of a shard without that for requests above a budget. Otherwise, any client could enlarge the pool with a flood.
fn cpu_within_budgets(report: &ShardUsage) -> f64 {
    let limited = report
        .tenants
        .iter()
        .filter(|tenant| tenant.limited_by.is_some());
    let wasted = limited.map(|tenant| {
        let refused_part =
            f64::from(tenant.refused_per_sec) / f64::from(tenant.requests_per_sec.max(1));
        report.part_of_capacity(tenant.cpu_millis) * refused_part.min(1.0)
    });
    (report.part_of_capacity(report.cpu_millis) - wasted.sum::<f64>()).max(0.0)
}
