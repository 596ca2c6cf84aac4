//! What the leader reports about each pool.

use std::collections::BTreeSet;

use api::{PoolKey, PoolNumber, ShardId};
use api_pool::PoolSize;
use api_telemetry::metrics::Sink;
use api_telemetry::names;
use operator_placement::{Assignments, Resource};
use operator_planner::Planner;
use operator_scaling::{Demand, Repairs, ShardReports};

/// Tenants of one pool whose shortage `shardway status` names.
const SHORTAGES_MAX: usize = 10;

/// One pool, at most a second ago.
#[derive(Debug)]
pub struct PoolOverview {
    /// Its number.
    pub number: PoolNumber,
    /// Its name for users.
    pub name: String,
    /// Its ShardPool. A folder may have none.
    pub key: Option<PoolKey>,
    /// `None` until it is planned.
    pub size: Option<PoolSize>,
    /// Its `drainedShards`.
    pub drained: BTreeSet<ShardId>,
    /// The shards of its tenants.
    pub assignments: Assignments,
    reporting_shards: usize,
    utilization: Demand,
    repairs: Repairs,
}

impl PoolOverview {
    /// Returns all pools, the main one first. Cost: O(tenants).
    pub(crate) fn all(planner: &Planner, reports: &ShardReports) -> Vec<Self> {
        let pools = planner.pools().map(|(number, pool)| {
            let drained = pool.sizing().into_iter().flat_map(|sizing| &sizing.drained);
            Self {
                number,
                name: planner.pool_name(number),
                key: planner.pool_key(number),
                size: pool.size().cloned(),
                drained: drained.map(|position| number.shard(*position)).collect(),
                assignments: planner
                    .allocator()
                    .pool(number)
                    .cloned()
                    .unwrap_or_default(),
                reporting_shards: reports.range(number.range()).count(),
                utilization: pool.scaler().utilization(),
                repairs: pool.scaler().repairs(),
            }
        });
        pools.collect()
    }

    /// The shards that it must have.
    pub fn shards(&self) -> impl Iterator<Item = ShardId> + use<> {
        self.number
            .shards(self.size.as_ref().map_or(0, |size| size.shards))
    }

    /// A line for each tenant that saturates its shards and cannot get more.
    pub fn shortages(&self) -> Vec<String> {
        let (pool, mut all) = (&self.name, self.assignments.shortages());
        let shown = all.by_ref().take(SHORTAGES_MAX);
        let mut lines: Vec<String> = shown
            .map(|(tenant, shortage)| format!("{tenant} in pool {pool}: {shortage}"))
            .collect();
        let more = all.count();
        lines.extend((more > 0).then(|| {
            format!(
                "{more} more tenants lack capacity in pool {pool}; `shardway placement` lists them"
            )
        }));
        lines
    }

    pub(crate) fn collect(&self, sink: &mut dyn Sink) {
        let (pool, assignments) = (("pool", self.name.as_str()), &self.assignments);
        let target = self.shards().count();
        // A pool without shards keeps some for its first Gateway.
        let usable = if target == 0 {
            0
        } else {
            assignments.usable().len()
        };
        for (state, count) in [
            ("target", target),
            ("usable", usable),
            ("reporting", self.reporting_shards),
        ] {
            sink.gauge(names::POOL_SHARDS, &[pool, ("state", state)], count as f64);
        }
        for resource in Resource::ALL {
            let labels = [pool, ("resource", resource.as_str())];
            sink.gauge(names::POOL_UTILIZATION, &labels, self.utilization[resource]);
            let limited = assignments
                .shortages()
                .filter(|(_, shortage)| shortage.resource == resource);
            sink.gauge(names::POOL_LIMITED_TENANTS, &labels, limited.count() as f64);
        }
        sink.gauge(names::POOL_GATEWAYS, &[pool], assignments.gateways() as f64);
        sink.gauge(
            names::POOL_SINGLE_ZONE_TENANTS,
            &[pool],
            assignments.tenants_in_one_zone() as f64,
        );
        for (cause, count) in [("spread", self.repairs.spread), ("load", self.repairs.load)] {
            sink.counter(names::POOL_REPAIRS, &[pool, ("cause", cause)], count);
        }
        for shard in self.shards() {
            let (name, zone) = (
                shard.to_string(),
                assignments.zone(shard).unwrap_or_default(),
            );
            sink.gauge(
                names::POOL_SHARD_INFO,
                &[pool, ("shard", &name), ("zone", zone)],
                1.0,
            );
        }
    }
}
