//! What the leader reports about each pool.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use api::{PoolKey, PoolNumber, ShardId};
use api_pool::PoolSize;
use api_telemetry::metrics::Sink;
use api_telemetry::names;
use operator_placement::{Assignments, Resource};
use operator_planner::Planner;
use operator_scaling::{Demand, Repairs, ShardReports};

/// Tenants of one pool whose shortage `shardway status` names.
const SHORTAGES_MAX: usize = 10;
/// Time for a new shard to report, before that is a problem.
const START_TIME: Duration = Duration::from_secs(10);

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
    /// The new shards that have not reported yet, each with the time since which it is expected.
    starting: BTreeMap<ShardId, Duration>,
    reporting_shards: usize,
    utilization: Demand,
    repairs: Repairs,
}

impl PoolOverview {
    /// Returns all pools, the main one first. `before` is the last result. Cost: O(tenants).
    pub(crate) fn all(
        planner: &Planner,
        reports: &ShardReports,
        before: &[Self],
        now: Duration,
    ) -> Vec<Self> {
        let pools = planner.pools().map(|(number, pool)| {
            let drained = pool.sizing().into_iter().flat_map(|sizing| &sizing.drained);
            let mut overview = Self {
                number,
                starting: BTreeMap::new(),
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
            };
            let before = before.iter().find(|pool| pool.number == number);
            overview.find_starting(before, reports, now);
            overview
        });
        pools.collect()
    }

    fn find_starting(&mut self, before: Option<&Self>, reports: &ShardReports, now: Duration) {
        let known = match before {
            Some(before) if before.size.is_some() => before.shards().count(),
            // The main pool is older than each leader.
            Some(_) | None if self.number == PoolNumber::MAIN => return,
            Some(_) | None => 0,
        };
        let starting = self.shards().enumerate().filter_map(|(position, shard)| {
            let since = if position < known {
                *before?.starting.get(&shard)?
            } else {
                now
            };
            (!reports.contains_key(&shard) && now < since + START_TIME).then_some((shard, since))
        });
        self.starting = starting.collect();
    }

    /// Whether a shard is so new that it need not report yet.
    pub fn is_starting(&self, shard: ShardId) -> bool {
        self.starting.contains_key(&shard)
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_shard_has_ten_seconds_for_its_first_report() {
        let (number, mut before) = (PoolNumber(1), None);
        let mut starting = |second, shards, reporting| {
            let mut pool = PoolOverview {
                number,
                name: String::new(),
                key: None,
                size: Some(PoolSize {
                    shards,
                    ..PoolSize::default()
                }),
                drained: BTreeSet::new(),
                assignments: Assignments::default(),
                starting: BTreeMap::new(),
                reporting_shards: 0,
                utilization: Demand::default(),
                repairs: Repairs::default(),
            };
            let reports = number.shards(reporting);
            let reports = reports
                .map(|shard| (shard, std::sync::Arc::default()))
                .collect();
            pool.find_starting(before.as_ref(), &reports, Duration::from_secs(second));
            let shards: Vec<u32> = pool.starting.keys().map(|shard| shard.0).collect();
            before = Some(pool);
            shards
        };
        assert_eq!(starting(0, 2, 0), [1000, 1001]);
        assert_eq!(starting(1, 2, 1), [1001]);
        assert_eq!(starting(9, 3, 0), [1001, 1002]);
        assert_eq!(starting(10, 3, 0), [1002]);
        assert!(starting(19, 3, 0).is_empty());
    }
}
