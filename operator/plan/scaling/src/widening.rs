//! Gives more shards to a tenant that saturates its own, and reports one that cannot get more.

use std::collections::BTreeMap;
use std::time::Duration;

use api::TenantId;
use api_pool::Sizing;
use api_snapshot::tenancy::Tier;
use operator_placement::{Assignment, Assignments, Limit, Resource, Shortage};

use crate::autoscaler::SCALE_OUT_FACTOR;
use crate::demand::{Demand, PoolLoad};
use crate::has_gap;

/// The resources of which a tenant needs less on each shard if it has more shards. Each shard has
/// all its tables.
const DIVISIBLE: [Resource; 2] = [Resource::Cpu, Resource::Connections];
/// Seconds for which a tenant must be hot before it gets more shards.
const HOT_SECONDS: u32 = 3;
/// Seconds for which a tenant must be hot before a shortage is reported, and not hot before it ends.
const SHORTAGE_SECONDS: u32 = 8;
/// Seconds for which a hot tenant waits for new shards before that is reported.
const NEW_SHARDS_SECONDS: u32 = 60;
/// A tenant is hot on a saturated shard of which it uses this part.
const HOT_PART: f64 = 0.2;
/// Time for clients to spread over new shards. It ends early if they saturate these too.
const SPREAD: Duration = Duration::from_secs(20);
/// Weights of a new sample in the average traffic. It rises within seconds, for a scale-out, and falls within minutes.
const RISE: f64 = 0.3;
const FALL: f64 = 0.01;

/// The recent load of each tenant.
#[derive(Debug, Default)]
pub(crate) struct Widening {
    tenants: BTreeMap<TenantId, History>,
    last_call: Duration,
}

#[derive(Debug, Default)]
struct History {
    traffic: f64,
    hot_seconds: u32,
    cool_seconds: u32,
    /// Seconds since the last widening for which it has been hot on each shard that it wanted.
    spread_hot_seconds: u32,
    widened_at: Option<Duration>,
    /// Since when half of its shards would have been sufficient.
    calm_since: Option<Duration>,
}

/// The load of a tenant in one second.
#[derive(Debug, Default, Clone, Copy)]
pub(crate) struct TenantSample {
    /// See [`Assignment::traffic`].
    traffic: f64,
    /// The sum of all its shards.
    used: Demand,
    /// The highest load of all others on one of its shards.
    neighbours: Demand,
    /// The number of shards on which it is hot, and the resource on the last one.
    hot: Option<(usize, Resource)>,
}

/// What one second has shown about a pool.
pub(crate) struct Observation<'a> {
    pub(crate) now: Duration,
    pub(crate) sizing: &'a Sizing,
    /// Why the pool gets no further shard, if so.
    pub(crate) size_limit: Option<Limit>,
    /// Whether each usable shard has reported.
    pub(crate) is_complete: bool,
    pub(crate) tenants: BTreeMap<TenantId, TenantSample>,
}

impl Widening {
    /// Takes the load of one second. Cost: O(tenants).
    pub(crate) fn observe(&mut self, observation: &Observation<'_>, assignments: &mut Assignments) {
        let Observation { now, sizing, .. } = *observation;
        let is_certain = !has_gap(&mut self.last_call, now) && observation.is_complete;
        self.tenants
            .retain(|tenant, _| assignments.tenants().contains_key(tenant));
        let active = assignments.tenants().iter().filter(|(tenant, assignment)| {
            observation.tenants.contains_key(*tenant)
                || assignment.traffic > 0
                || assignment.widened_to > 0
                || assignment.shortage.is_some()
        });
        let active: Vec<(TenantId, Assignment)> = active
            .map(|(tenant, assignment)| (tenant.clone(), assignment.clone()))
            .collect();
        let common = assignments.common().count();
        for (tenant, assignment) in active {
            let current = observation
                .tenants
                .get(&tenant)
                .copied()
                .unwrap_or_default();
            let history = self.tenants.entry(tenant.clone()).or_default();
            let difference = current.traffic - history.traffic;
            history.traffic += difference * if difference > 0.0 { RISE } else { FALL };
            assignments.set_traffic(&tenant, history.traffic as u32);

            let is_on_all_common_shards = assignment.tier == Tier::Shared
                || assignment.gateways_on_all_shards > 0 && !assignment.uses_own_shards();
            let shards = if is_on_all_common_shards {
                common
            } else {
                assignment.shards.len()
            };
            // More shards do not help a tenant whose few connections saturate only some of them.
            let lacking = current
                .hot
                .filter(|(hot, _)| 2 * hot > shards)
                .map(|(_, resource)| resource);
            history.count(lacking.is_some());
            if !observation.is_complete {
                // A missing report does not show that a shortage has ended.
                history.cool_seconds = 0;
            }
            let is_hot_everywhere = current
                .hot
                .is_some_and(|(hot, _)| hot >= shards.max(assignment.widened_to));
            history.spread_hot_seconds = if is_hot_everywhere {
                history.spread_hot_seconds.saturating_add(1)
            } else {
                0
            };
            let limit = history.limit(observation, &assignment, is_on_all_common_shards, common);
            if history.hot_seconds.max(history.cool_seconds) >= SHORTAGE_SECONDS {
                let shortage = lacking
                    .zip(limit)
                    .map(|(resource, limit)| Shortage { resource, limit });
                assignments.set_shortage(&tenant, shortage);
            }

            let is_calm = is_certain
                && lacking.is_none()
                && current.fits(shards.div_ceil(2), sizing.target());
            history.calm_since = is_calm.then(|| history.calm_since.unwrap_or(now));
            let wanted = if is_on_all_common_shards {
                0
            } else {
                history.wanted(&assignment, sizing, now)
            };
            let wanted = wanted.min(sizing.shards_per_gateway_max as usize);
            let widened_to = if wanted > assignments.shards_per_gateway() {
                wanted
            } else {
                0
            };
            if widened_to != assignment.widened_to {
                assignments.widen(&tenant, widened_to);
            }
        }
    }
}

impl History {
    fn count(&mut self, is_hot: bool) {
        (self.hot_seconds, self.cool_seconds) = if is_hot {
            (self.hot_seconds.saturating_add(1), 0)
        } else {
            (0, self.cool_seconds.saturating_add(1))
        };
    }

    /// The number of shards that the tenant must have from now on.
    fn wanted(&mut self, assignment: &Assignment, sizing: &Sizing, now: Duration) -> usize {
        let shards = assignment.shards.len();
        let has_spread = self.spread_hot_seconds >= HOT_SECONDS
            || self.widened_at.is_none_or(|at| now >= at + SPREAD);
        if self.hot_seconds >= HOT_SECONDS && has_spread {
            (self.widened_at, self.spread_hot_seconds) = (Some(now), 0);
            return 2 * shards;
        }
        let was_calm = self
            .calm_since
            .take_if(|since| now >= *since + sizing.scale_in_after);
        if was_calm.is_some() {
            assignment.widened_to.min(shards).div_ceil(2)
        } else {
            assignment.widened_to
        }
    }

    /// Why the tenant cannot get more shards, if so.
    fn limit(
        &self,
        observation: &Observation<'_>,
        assignment: &Assignment,
        is_on_all_common_shards: bool,
        common: usize,
    ) -> Option<Limit> {
        let shards = assignment.shards.len();
        if !is_on_all_common_shards && shards >= observation.sizing.shards_per_gateway_max as usize
        {
            return Some(Limit::ShardsPerGateway);
        }
        let has_all = assignment.tier == Tier::Shuffle && shards >= common;
        let waits_for_pool = is_on_all_common_shards || has_all || shards < assignment.widened_to;
        let has_waited = (self.hot_seconds >= NEW_SHARDS_SECONDS).then_some(Limit::NewShards);
        observation
            .size_limit
            .or(has_waited)
            .filter(|_| waits_for_pool)
    }
}

impl TenantSample {
    /// Whether the tenant would not be hot with only so many shards: for each resource, they stay below
    /// the target, or its own part stays well below [`HOT_PART`].
    fn fits(&self, shards: usize, target: f64) -> bool {
        let part = self.used.divided_by(shards.max(1) as f64);
        DIVISIBLE.into_iter().all(|resource| {
            part[resource] + self.neighbours[resource] < target
                || SCALE_OUT_FACTOR * part[resource] < HOT_PART
        })
    }
}

/// Sums the load of each tenant.
pub(crate) fn by_tenant(loads: &PoolLoad<'_>, target: f64) -> BTreeMap<TenantId, TenantSample> {
    let saturation = Demand::saturation(target);
    let mut tenants: BTreeMap<TenantId, TenantSample> = BTreeMap::new();
    for shard in loads.values() {
        for (tenant, load) in &shard.tenants {
            let current = tenants.entry((*tenant).clone()).or_default();
            current.traffic +=
                load.all.cpu.max(load.all.connections) * f64::from(shard.cpu_millis_max);
            current.used += load.all;
            current.neighbours = current.neighbours.zip(shard.total - load.all, f64::max);
            let lacking = DIVISIBLE.into_iter().find(|resource| {
                shard.total[*resource] > saturation[*resource]
                    && load.within_budget[*resource] > HOT_PART
            });
            if let Some(resource) = lacking {
                current.hot = Some((current.hot.map_or(1, |(shards, _)| shards + 1), resource));
            }
        }
    }
    tenants
}
