//! Moves tenants away from a saturated shard while other shards have room.
//!
//! A tenant moves only to a shard that stays below the target with it, and a shard counts as saturated
//! only a third above the target. So the moves end, and a constant load causes no further ones.
//!
//! Source: Adya et al., "Slicer: Auto-Sharding for Datacenter Applications" (2016), section 4.4.

use std::collections::BTreeMap;
use std::time::Duration;

use api::ShardId;
use api_snapshot::tenancy::Tier;
use operator_placement::{Assignments, Resource, TenantMove};

use crate::demand::{Demand, PoolLoad};

/// Seconds for which a shard must be saturated. More shards for a hot tenant come first.
const SATURATED_SECONDS: u32 = 10;
/// Time after a round in which clients follow the moves.
const PAUSE: Duration = Duration::from_secs(20);
/// Tenants that move in one round.
const MOVES_MAX: usize = 10;
/// A tenant with less of the saturated resource is not worth the end of its connections.
const PART_MIN: f64 = 0.005;

/// For how long shards have been saturated.
#[derive(Debug, Default)]
pub(crate) struct Relief {
    saturated_seconds: BTreeMap<ShardId, u32>,
    paused_until: Duration,
}

impl Relief {
    /// Takes the load of one second, and returns the moves that are due. `is_settled`: no Gateway
    /// moves, and all shards report.
    pub(crate) fn observe(
        &mut self,
        now: Duration,
        target: f64,
        loads: &PoolLoad<'_>,
        assignments: &Assignments,
        is_settled: bool,
    ) -> Vec<TenantMove> {
        let common = assignments.common().filter_map(|shard| {
            let load = loads.get(&shard)?;
            Some((
                shard,
                Demand {
                    cpu: load.cpu_within_budgets,
                    ..load.total
                },
            ))
        });
        let mut totals: BTreeMap<ShardId, Demand> = common.collect();
        let saturated = totals
            .iter()
            .filter(|(_, total)| saturated_resource(**total, target).is_some());
        let seconds = |shard: &ShardId| {
            self.saturated_seconds
                .get(shard)
                .map_or(1, |seconds| seconds.saturating_add(1))
        };
        self.saturated_seconds = saturated
            .map(|(shard, _)| (*shard, seconds(shard)))
            .collect();
        if !is_settled || now < self.paused_until {
            return Vec::new();
        }
        let mut moves = Vec::new();
        for (shard, seconds) in &self.saturated_seconds {
            if *seconds >= SATURATED_SECONDS {
                relieve(*shard, target, loads, assignments, &mut totals, &mut moves);
            }
        }
        if !moves.is_empty() {
            self.paused_until = now + PAUSE;
        }
        moves
    }
}

fn saturated_resource(total: Demand, target: f64) -> Option<Resource> {
    let (resource, excess) = (total - Demand::saturation(target)).highest();
    (excess > 0.0).then_some(resource)
}

/// Adds moves until a shard is at the target. The largest tenants come first, because few moves of
/// them bring relief.
fn relieve(
    from: ShardId,
    target: f64,
    loads: &PoolLoad<'_>,
    assignments: &Assignments,
    totals: &mut BTreeMap<ShardId, Demand>,
    moves: &mut Vec<TenantMove>,
) {
    let Some(resource) = saturated_resource(totals[&from], target) else {
        return;
    };
    let mut tenants: Vec<_> = loads[&from].tenants.iter().collect();
    tenants.retain(|(_, load)| load.within_budget[resource] >= PART_MIN);
    tenants.sort_by(|a, b| b.1.all[resource].total_cmp(&a.1.all[resource]));
    for (tenant, load) in tenants {
        if moves.len() == MOVES_MAX || totals[&from][resource] <= target {
            return;
        }
        // The traffic of a Gateway that is on all shards would stay on this one.
        let assignment = assignments.tenants().get(*tenant).filter(|assignment| {
            assignment.tier == Tier::Shuffle
                && assignment.gateways_on_all_shards == 0
                && assignment.shards.contains(&from)
        });
        let Some(assignment) =
            assignment.filter(|_| moves.iter().all(|step| step.tenant != **tenant))
        else {
            continue;
        };
        let fitting = totals.iter().filter(|(to, total)| {
            (**total + load.all).highest().1 <= target
                && !assignment.shards.contains(to)
                && assignments.keeps_spread(&assignment.shards, from, **to)
        });
        let Some((&to, &total)) = fitting.min_by(|a, b| a.1[resource].total_cmp(&b.1[resource]))
        else {
            continue;
        };
        totals.insert(to, total + load.all);
        totals.insert(from, totals[&from] - load.all);
        let tenant = (*tenant).clone();
        moves.push(TenantMove { tenant, from, to });
    }
}
