//! The size of the pool, and its usable shards.

use std::collections::BTreeSet;
use std::time::Duration;

use api::ShardId;
use api_pool::{PoolSize, Sizing};
use api_snapshot::tenancy::PoolFact;
use api_snapshot::usage::ShardUsage;
use operator_placement::Assignments;

use crate::ShardReports;
use crate::autoscaler::{Autoscaler, Sample};
use crate::presence::Presence;
use crate::widening::Widening;

/// Longest time for which a drain waits for a new shard. It includes the start of a new node.
const REPLACEMENT_TIME_MAX: Duration = Duration::from_secs(300);

/// Adapts the pool to its settings and its load. Each leader starts a new one.
#[derive(Debug, Default)]
pub struct PoolScaler {
    size: PoolSize,
    /// Number of common shards that the load needs; `None` before the first sample, and without autoscaling.
    needed: Option<u32>,
    /// The load that caused `needed`.
    cause: Option<String>,
    rebalance: Option<i64>,
    autoscaler: Autoscaler,
    presence: Presence,
    widening: Widening,
    /// Since when drained shards have been waiting for new ones.
    replacing_since: Option<Duration>,
}

impl PoolScaler {
    /// Continues from the committed state.
    pub fn restored(committed: &PoolFact) -> Self {
        let size = PoolSize {
            shards: committed.size,
            ..PoolSize::default()
        };
        Self {
            size,
            rebalance: committed.rebalance,
            ..Self::default()
        }
    }

    /// The size that the pool must have.
    pub fn size(&self) -> &PoolSize {
        &self.size
    }

    /// What the next leader needs.
    pub fn fact(&self, assignments: &Assignments) -> PoolFact {
        PoolFact {
            size: self.size.shards,
            usable: assignments.usable().iter().copied().collect(),
            rebalance: self.rebalance,
            shards_per_gateway: assignments.shards_per_gateway() as u32,
        }
    }

    /// Takes the reports of one second. Call [`PoolScaler::apply`] next.
    pub fn observe(
        &mut self,
        now: Duration,
        sizing: &Sizing,
        reports: &ShardReports,
        assignments: &mut Assignments,
        is_moving: bool,
    ) {
        self.widening.observe(now, sizing, reports, assignments);
        let common: Vec<&ShardUsage> = assignments
            .common()
            .filter_map(|shard| Some(&**reports.get(&shard)?))
            .collect();
        let sum =
            |part: fn(&ShardUsage) -> f64| common.iter().map(|report| part(report)).sum::<f64>();
        let percent = |load: f64| (100.0 * load / common.len().max(1) as f64).round() as u32;
        let cpu = sum(cpu_within_budgets);
        let cpu_demand = cpu + sum(|report| report.part_of_capacity(report.refused_cpu_millis));
        self.size.load_percent = percent(cpu_demand);
        if sizing.shards_max.is_none() {
            (self.needed, self.cause) = (None, None);
            self.size.is_scale_in_delayed = false;
            return;
        }
        // Not memory: tables that are on all shards need the same on each new one.
        let demands = [
            ("CPU", cpu_demand),
            (
                "connections",
                sum(|report| f64::from(report.connections_percent) / 100.0),
            ),
        ];
        let (resource, demand) = demands
            .into_iter()
            .max_by(|a, b| a.1.total_cmp(&b.1))
            .unwrap_or_default();
        // First replace the shards that have become dedicated, drained or lost.
        let dedicated = assignments.dedicated_needed();
        self.resize(sizing, dedicated as u32);
        let size = self
            .working(sizing, self.size.shards)
            .count()
            .saturating_sub(dedicated)
            .max(1) as u32;
        let is_missing = |shard: ShardId| {
            !reports.contains_key(&shard) && Some(&shard) <= assignments.usable().last()
        };
        if self.working(sizing, self.size.shards).any(is_missing) {
            self.autoscaler.hold(now);
        }
        let sample = Sample {
            demand,
            cpu,
            is_settled: !is_moving,
        };
        let target = sizing.target();
        let needed = self
            .autoscaler
            .next_size(now, size, sample, target, sizing.scale_in_after);
        if needed != size {
            self.cause = Some(format!(
                "{resource} at {}% of {} shards",
                percent(demand),
                common.len()
            ));
        }
        self.needed = Some(needed);
        self.size.is_scale_in_delayed =
            !self.autoscaler.knows_load && self.size.shards > sizing.shards;
    }

    /// Computes the size, and brings the assignments to the shards that can be used now.
    pub fn apply(
        &mut self,
        now: Duration,
        sizing: &Sizing,
        reports: &ShardReports,
        assignments: &mut Assignments,
    ) {
        self.resize(sizing, assignments.dedicated_needed() as u32);
        for (shard, report) in reports {
            if let Some(zone) = &report.zone {
                assignments.set_zone(*shard, zone);
            }
        }
        let mut wanted: BTreeSet<ShardId> = undrained(sizing, self.size.shards).collect();
        wanted.extend(self.awaiting_replacement(
            now,
            sizing,
            &wanted,
            assignments.usable(),
            reports,
        ));
        let usable = self
            .presence
            .usable(now, &wanted, assignments.usable(), reports);
        // A new dedicated tenant waits for the shards that replace its own, as far as the pool can grow.
        let dedicated = assignments.usable().len() - assignments.common().count();
        let room = self
            .working(sizing, sizing.shards_max.unwrap_or(0))
            .count()
            .saturating_sub(dedicated + sizing.shards_per_gateway as usize);
        assignments.set_common_min(room.min(self.needed.unwrap_or(0) as usize));
        assignments.set_pool(usable, sizing.shards_per_gateway as usize);
        if sizing.rebalance.is_some() && sizing.rebalance != self.rebalance && !reports.is_empty() {
            self.rebalance = sizing.rebalance;
            assignments.rebalance();
        }
    }

    /// The drained shards that keep their Gateways, because new shards are still starting. Otherwise, the others would get their load.
    fn awaiting_replacement(
        &mut self,
        now: Duration,
        sizing: &Sizing,
        wanted: &BTreeSet<ShardId>,
        usable: &BTreeSet<ShardId>,
        reports: &ShardReports,
    ) -> Vec<ShardId> {
        let is_drained =
            |shard: &&ShardId| sizing.drained.contains(&shard.0) && reports.contains_key(shard);
        let drained = Vec::from_iter(usable.iter().filter(is_drained).copied());
        let is_starting = |shard: &ShardId| {
            !usable.contains(shard)
                && !reports.contains_key(shard)
                && !self.presence.lost.contains(shard)
        };
        let must_wait = !drained.is_empty() && wanted.iter().any(is_starting);
        self.replacing_since = must_wait.then(|| self.replacing_since.unwrap_or(now));
        match self.replacing_since {
            Some(since) if now < since + REPLACEMENT_TIME_MAX => drained,
            _ => Vec::new(),
        }
    }

    /// The shards of a pool of this size that are neither drained nor lost.
    fn working(&self, sizing: &Sizing, size: u32) -> impl Iterator<Item = ShardId> {
        undrained(sizing, size).filter(|shard| !self.presence.lost.contains(shard))
    }

    fn resize(&mut self, sizing: &Sizing, dedicated: u32) {
        // The smallest pool with this number of common shards.
        let size_for = |common: u32| {
            let last = self
                .working(sizing, u32::MAX)
                .take((common + dedicated) as usize)
                .last();
            last.map_or(1, |shard| shard.0 + 1)
        };
        let for_placement = size_for(sizing.shards_per_gateway);
        let for_load = match sizing.shards_max {
            Some(_) => self.needed.map_or(self.size.shards, size_for),
            None => 0,
        };
        let (needed, cause) = match for_load > for_placement {
            true => (for_load, self.cause.as_deref().unwrap_or("earlier load")),
            false if dedicated > 0 => (for_placement, "dedicated shards"),
            false if for_placement > sizing.shards_per_gateway => {
                (for_placement, "drained or lost shards")
            }
            false => (for_placement, "shardsPerGateway"),
        };
        let shards = needed
            .min(sizing.shards_max.unwrap_or(0))
            .max(sizing.shards);
        let field = if sizing.shards_max.is_some() {
            "spec.autoscaling.maxShards"
        } else {
            "spec.shards"
        };
        self.size.shards = shards;
        self.size.reason = if shards == sizing.shards {
            "spec.shards"
        } else {
            cause
        }
        .to_owned();
        self.size.shortage = (needed > shards).then(|| {
            format!(
                "the pool has {shards} shards, but needs {needed} because of {cause}; raise {field}"
            )
        });
        if let Some(max) = sizing
            .shards_max
            .filter(|max| *max < shards && needed <= shards)
        {
            self.size.shortage = Some(format!(
                "{field} is {max}, which is below spec.shards, so the pool cannot grow; raise it"
            ));
        }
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

fn undrained(sizing: &Sizing, size: u32) -> impl Iterator<Item = ShardId> {
    (0..size)
        .filter(|shard| !sizing.drained.contains(shard))
        .map(ShardId)
}

#[cfg(test)]
mod tests;
