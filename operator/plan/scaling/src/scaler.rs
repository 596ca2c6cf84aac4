//! The size of the pool, and its usable shards.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use api::{PoolNumber, ShardId};
use api_pool::{PoolSize, Sizing};
use api_snapshot::tenancy::PoolFact;
use operator_placement::{Assignments, Limit};

use crate::ShardReports;
use crate::autoscaler::{Autoscaler, Sample};
use crate::demand::{self, Demand, ShardLoad};
use crate::presence::Presence;
use crate::relief::Relief;
use crate::widening::{self, Observation, Widening};

/// Longest time for which a drain waits for a new shard. It includes the start of a new node.
const REPLACEMENT_TIME_MAX: Duration = Duration::from_secs(300);
/// Tenants that move to other zones or nodes in one round: this number, or a fiftieth of all.
const SPREAD_MOVES_MIN: usize = 10;
const SPREAD_DIVISOR: usize = 50;

/// The tenants that a scaler has moved by itself.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Repairs {
    /// To other zones or nodes.
    pub spread: u64,
    /// Away from saturated shards.
    pub load: u64,
}

/// Adapts one pool to its settings and its load. Each leader starts a new one. It reads only the
/// reports of its own shards.
#[derive(Debug, Default)]
pub struct PoolScaler {
    number: PoolNumber,
    size: PoolSize,
    /// Whether `size` was committed or computed.
    has_size: bool,
    /// The mean demand on the common shards.
    utilization: Demand,
    repairs: Repairs,
    relief: Relief,
    /// Since when the pool has had no Gateway.
    idle_since: Option<Duration>,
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
    /// Creates the scaler of a pool without a committed state.
    pub fn new(number: PoolNumber) -> Self {
        Self {
            number,
            ..Self::default()
        }
    }

    /// Continues from the committed state.
    pub fn restored(number: PoolNumber, committed: &PoolFact) -> Self {
        let size = PoolSize {
            shards: committed.size,
            ..PoolSize::default()
        };
        Self {
            size,
            has_size: true,
            rebalance: committed.rebalance,
            ..Self::new(number)
        }
    }

    /// The size that the pool must have.
    pub fn size(&self) -> &PoolSize {
        &self.size
    }

    /// Whether [`PoolScaler::size`] is known yet.
    pub fn has_size(&self) -> bool {
        self.has_size
    }

    /// The mean demand on the common shards in the last second.
    pub fn utilization(&self) -> Demand {
        self.utilization
    }

    /// The tenants that this scaler has moved by itself.
    pub fn repairs(&self) -> Repairs {
        self.repairs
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
        if self.has_size && self.size.shards == 0 {
            return;
        }
        let reports = &self.own(reports);
        let sums = self.adapt_tenants(now, sizing, reports, assignments, is_moving);
        let percent = |load: f64| (100.0 * load / sums.shards.max(1) as f64).round() as u32;
        self.size.load_percent = percent(sums.demand.cpu);
        self.utilization = sums.all.divided_by(sums.shards.max(1) as f64);
        let (resource, demand) = sums.demand.highest();
        assignments.set_common_kept_from_widening((demand / sizing.target()).ceil() as usize);
        if sizing.shards_max.is_none() {
            (self.needed, self.cause) = (None, None);
            self.size.is_scale_in_delayed = false;
            return;
        }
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
            used: sums.used_up,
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
                sums.shards
            ));
        }
        self.needed = Some(needed);
        self.size.is_scale_in_delayed =
            !self.autoscaler.knows_load && self.size.shards > sizing.shards;
    }

    fn own(&self, reports: &ShardReports) -> ShardReports {
        let own = reports.range(self.number.range());
        own.map(|(shard, report)| (*shard, Arc::clone(report)))
            .collect()
    }

    /// Widens and moves tenants. Returns the load of the common shards.
    fn adapt_tenants(
        &mut self,
        now: Duration,
        sizing: &Sizing,
        reports: &ShardReports,
        assignments: &mut Assignments,
        is_moving: bool,
    ) -> CommonLoad {
        let smallest = reports
            .values()
            .min_by_key(|report| report.memory_bytes_max.unwrap_or(u64::MAX));
        if let Some(report) = smallest {
            assignments.set_capacity(report.cpu_millis_max, demand::table_bytes_max(report));
        }
        let is_complete = assignments
            .usable()
            .iter()
            .all(|shard| reports.contains_key(shard));
        let is_settled = is_complete && !is_moving;
        let loads = demand::measure(reports, assignments);
        let sums = CommonLoad::of(assignments.common().filter_map(|shard| loads.get(&shard)));
        let size_limit = match sizing.shards_max {
            None => Some(Limit::FixedSize),
            Some(max) => {
                let has_started = reports.len() >= max as usize;
                (self.size.shards >= max && has_started).then_some(Limit::ShardsMax)
            }
        };
        let size_limit = if sizing.is_limited_by_flag {
            size_limit.and(Some(Limit::Flag))
        } else {
            size_limit
        };
        let observation = Observation {
            now,
            sizing,
            size_limit,
            is_complete,
            tenants: widening::by_tenant(&loads, sizing.target()),
        };
        let relief = self
            .relief
            .observe(now, sizing.target(), &loads, assignments, is_settled);
        for step in &relief {
            assignments.replace_shard(step);
        }
        self.repairs.load += relief.len() as u64;
        self.widening.observe(&observation, assignments);
        if is_settled && relief.is_empty() {
            let moves_max = SPREAD_MOVES_MIN.max(assignments.tenants().len() / SPREAD_DIVISOR);
            self.repairs.spread += assignments.spread(moves_max).len() as u64;
        }
        sums
    }

    /// Takes all shards from a pool that may have none, once it has been without a Gateway for the
    /// window of a scale-in. Returns whether the pool has none.
    fn scale_to_zero(
        &mut self,
        now: Duration,
        sizing: &Sizing,
        assignments: &mut Assignments,
    ) -> bool {
        let is_idle = sizing.scales_to_zero && assignments.gateways() == 0;
        self.idle_since = is_idle.then(|| self.idle_since.unwrap_or(now));
        let is_due = |since| self.size.shards == 0 || now >= since + sizing.scale_in_after;
        if !self.idle_since.is_some_and(is_due) {
            return false;
        }
        *self = Self {
            size: PoolSize {
                reason: "no Gateways".to_owned(),
                ..PoolSize::default()
            },
            has_size: true,
            rebalance: sizing.rebalance,
            repairs: self.repairs,
            ..Self::new(self.number)
        };
        assignments.release_unused();
        // The first Gateway must not wait for its shards to report before it is placed.
        let first: BTreeSet<ShardId> = self.undrained(sizing, sizing.shards).collect();
        if !first.is_empty() {
            assignments.set_pool(first, sizing.shards_per_gateway as usize);
        }
        true
    }

    /// Computes the size, and brings the assignments to the shards that can be used now.
    pub fn apply(
        &mut self,
        now: Duration,
        sizing: &Sizing,
        reports: &ShardReports,
        assignments: &mut Assignments,
    ) {
        if self.scale_to_zero(now, sizing, assignments) {
            return;
        }
        let reports = &self.own(reports);
        self.resize(sizing, assignments.dedicated_needed() as u32);
        for (shard, report) in reports {
            if let Some(zone) = &report.zone {
                assignments.set_zone(*shard, zone);
            }
            if let Some(node) = &report.node {
                assignments.set_node(*shard, node);
            }
        }
        let mut wanted: BTreeSet<ShardId> = self.undrained(sizing, self.size.shards).collect();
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
        let is_drained = |shard: &&ShardId| {
            sizing.drained.contains(&shard.position()) && reports.contains_key(shard)
        };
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
        self.undrained(sizing, size)
            .filter(|shard| !self.presence.lost.contains(shard))
    }

    fn undrained(&self, sizing: &Sizing, size: u32) -> impl Iterator<Item = ShardId> {
        let shards = self.number.shards(size);
        shards.filter(|shard| !sizing.drained.contains(&shard.position()))
    }

    fn resize(&mut self, sizing: &Sizing, dedicated: u32) {
        // The smallest pool with this number of common shards.
        let size_for = |common: u32| {
            let last = self
                .working(sizing, u32::MAX)
                .take((common + dedicated) as usize)
                .last();
            last.map_or(1, |shard| shard.position() + 1)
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
        (self.size.shards, self.has_size) = (shards, true);
        self.size.reason = if shards == sizing.shards {
            "spec.shards"
        } else {
            cause
        }
        .to_owned();
        self.size.shortage = (needed > shards).then(|| {
            format!(
                "the pool has {shards} shards, but needs {needed} because of {cause}; raise {field}{}",
                sizing.note_on_flag()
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

/// The sums of the common shards that report.
#[derive(Debug, Default)]
struct CommonLoad {
    shards: usize,
    /// What more shards could take over, including what these shards refuse.
    demand: Demand,
    /// `demand` plus the tables that each common shard has.
    all: Demand,
    /// In shards: the CPU in use, or the number of shards that refuse connections, whichever is higher.
    used_up: f64,
}

impl CommonLoad {
    fn of<'l, 'a: 'l>(loads: impl Iterator<Item = &'l ShardLoad<'a>>) -> Self {
        let (mut sums, mut cpu, mut full) = (Self::default(), 0.0, 0.0);
        for load in loads {
            let refusing = if load.lacks_connections { 1.0 } else { 0.0 };
            let demand = Demand {
                cpu: load.cpu_within_budgets + load.refused_cpu,
                connections: load.total.connections.max(refusing),
                // Tables that are on all shards need the same on each new one.
                memory: load.movable_memory,
            };
            sums.shards += 1;
            sums.demand += demand;
            sums.all += Demand {
                memory: load.total.memory,
                ..demand
            };
            cpu += load.cpu_within_budgets;
            full += refusing;
        }
        sums.used_up = f64::max(cpu, full);
        sums
    }
}

#[cfg(test)]
mod tests;
