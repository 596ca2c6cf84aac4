//! Measures the CPU of tenants, and gives more shards to a tenant that saturates its own.

use std::collections::BTreeMap;
use std::time::Duration;

use api::TenantId;
use api_pool::Sizing;
use api_snapshot::tenancy::Tier;
use operator_placement::Assignments;

use crate::autoscaler::SCALE_OUT_FACTOR;
use crate::{ShardReports, has_gap};

/// Seconds for which a tenant must be hot before it gets more shards.
const HOT_SECONDS: u32 = 3;
/// A tenant is hot on a saturated shard of which it uses this part.
const HOT_PART: f64 = 0.2;
/// Time for clients to spread over new shards.
const SPREAD: Duration = Duration::from_secs(20);
/// Weights of a new sample in the average CPU. It rises within seconds, for a scale-out, and falls within minutes.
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
    cpu_millis: f64,
    hot_seconds: u32,
    widened_at: Option<Duration>,
    /// Since when half of its shards would have been sufficient.
    calm_since: Option<Duration>,
}

/// The load of a tenant in one second.
#[derive(Debug, Default, Clone, Copy)]
struct Current {
    cpu_millis: f64,
    /// Its CPU as a multiple of one shard's capacity.
    capacity_used: f64,
    /// The highest load of all others on one of its shards, in the same unit.
    neighbours: f64,
    hot_shards: usize,
}

impl Widening {
    /// Takes the reports of one second. Cost: O(tenants).
    pub(crate) fn observe(
        &mut self,
        now: Duration,
        sizing: &Sizing,
        reports: &ShardReports,
        assignments: &mut Assignments,
    ) {
        let target = sizing.target();
        let is_certain = !has_gap(&mut self.last_call, now)
            && assignments
                .common()
                .all(|shard| reports.contains_key(&shard));
        let loads = current_loads(reports, assignments, SCALE_OUT_FACTOR * target);
        self.tenants
            .retain(|tenant, _| assignments.tenants().contains_key(tenant));
        let active = assignments.tenants().iter().filter(|(tenant, of)| {
            loads.contains_key(*tenant) || of.cpu_millis > 0 || of.widened_to > 0
        });
        let active: Vec<_> = active
            .map(|(tenant, of)| (tenant.clone(), of.tier, of.shards.len(), of.widened_to))
            .collect();
        for (tenant, tier, shards, widened_to) in active {
            let current = loads.get(&tenant).copied().unwrap_or_default();
            let history = self.tenants.entry(tenant.clone()).or_default();
            let difference = current.cpu_millis - history.cpu_millis;
            history.cpu_millis += difference * if difference > 0.0 { RISE } else { FALL };
            assignments.set_cpu(&tenant, history.cpu_millis as u32);

            // More shards do not help a tenant whose few connections saturate only some of them.
            let is_hot = tier == Tier::Shuffle && 2 * current.hot_shards > shards;
            history.hot_seconds = if is_hot { history.hot_seconds + 1 } else { 0 };
            // On half of its shards, it must be clearly below one of the two conditions for being hot.
            let part = current.capacity_used / shards.div_ceil(2) as f64;
            let fits = part + current.neighbours < target || SCALE_OUT_FACTOR * part < HOT_PART;
            let is_calm = is_certain && !is_hot && fits;
            history.calm_since = is_calm.then(|| history.calm_since.unwrap_or(now));
            let mut next = widened_to;
            if history.hot_seconds >= HOT_SECONDS
                && history.widened_at.is_none_or(|at| now >= at + SPREAD)
            {
                history.widened_at = Some(now);
                next = 2 * shards;
            } else if history
                .calm_since
                .take_if(|since| now >= *since + sizing.scale_in_after)
                .is_some()
            {
                next = widened_to.min(shards).div_ceil(2);
            }
            next = next.min(sizing.shards_per_gateway_max as usize);
            let next = if next > assignments.shards_per_gateway() {
                next
            } else {
                0
            };
            if next != widened_to {
                assignments.widen(&tenant, next);
            }
        }
    }
}

fn current_loads(
    reports: &ShardReports,
    assignments: &Assignments,
    saturation: f64,
) -> BTreeMap<TenantId, Current> {
    let mut loads: BTreeMap<TenantId, Current> = BTreeMap::new();
    for (shard, report) in reports {
        let is_saturated = report.part_of_capacity(report.cpu_millis) > saturation;
        let mut cpu: BTreeMap<&TenantId, (u32, u32)> = BTreeMap::new();
        for usage in &*report.tenants {
            let host = assignments
                .gateway_tenant_of_guest
                .get(&(*shard, usage.tenant.clone()));
            let is_own_shard = || {
                assignments
                    .tenants()
                    .get(&usage.tenant)
                    .is_some_and(|own| own.shards.contains(shard))
            };
            for tenant in host
                .into_iter()
                .chain((host.is_none() || is_own_shard()).then_some(&usage.tenant))
            {
                let (all, within_budget) = cpu.entry(tenant).or_default();
                *all = all.saturating_add(usage.cpu_millis);
                // A flood that its budget refuses must not reach more neighbours.
                if usage.limited_by.is_none() {
                    *within_budget = within_budget.saturating_add(usage.cpu_millis);
                }
            }
        }
        for (tenant, (all, within_budget)) in cpu {
            let part = report.part_of_capacity(all);
            let load = loads.entry(tenant.clone()).or_default();
            load.cpu_millis += f64::from(all);
            load.capacity_used += part;
            load.neighbours = load
                .neighbours
                .max(report.part_of_capacity(report.cpu_millis) - part);
            load.hot_shards +=
                usize::from(is_saturated && report.part_of_capacity(within_budget) > HOT_PART);
        }
    }
    loads
}
