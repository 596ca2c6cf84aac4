//! What each tenant has used since the last report.

use std::cmp::Reverse;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use api::TenantId;
use api_snapshot::metering::UsageCounts;
use api_snapshot::usage::{LIST_MAX, ShardUsage, TenantUsage, UNDIVIDED_BUDGET};
use foldhash::HashSet;
use shard_proxy_table::prefetch;

use super::meters::Meters;
use crate::tenancy::budget::Limit;
use crate::tenancy::shares::{Shares, Tenant};

/// The tenants of a shard, with their counters at the last report. It keeps each tenant until its last counts are read.
#[derive(Default)]
pub(super) struct TenantCounters {
    all: Vec<Known>,
    /// [`Shares::added_tenants`] when `all` was complete.
    added: u64,
    /// The number of active tenants at the last report. The next report allocates room for as many.
    active_tenants: usize,
    pub(super) meters: Meters,
}

struct Known {
    tenant: Arc<Tenant>,
    /// [`Account::activity`](crate::tenancy::budget::Account::activity) before `counters` was read.
    activity: u64,
    /// Boxed, so that the scan of idle tenants reads little memory.
    counters: Box<Counters>,
}

#[derive(Clone, Copy, Default)]
struct Counters {
    used: UsageCounts,
    refused: u64,
    /// Connections that were refused or closed because the tenant exceeded its share.
    above_share: u64,
    limited: [u64; Limit::ALL.len()],
}

/// The time that a report covers.
#[derive(Clone, Copy)]
pub(super) struct Period {
    pub(super) end: Instant,
    pub(super) length: Duration,
    /// The end in microseconds since 1970. It names the meters and batches that begin now.
    pub(super) id: u64,
}

impl Period {
    pub(super) fn per_sec(self, count: u64) -> u32 {
        (count as f64 / self.length.as_secs_f64()).round() as u32
    }
}

impl TenantCounters {
    /// Adds the tenants and the meters to a report, which must have the CPU of the shard. An idle tenant costs a few loads and no lock.
    pub(super) fn report(&mut self, shares: &Shares, period: Period, usage: &mut ShardUsage) {
        self.add_new(shares);
        if self.active_tenants > 0 {
            self.prefetch_connected();
        }
        let mut tenants = Vec::with_capacity(self.active_tenants);
        self.all.retain_mut(|known| {
            let tenant = &known.tenant;
            let has_left = Arc::strong_count(tenant) == 1 && shares.forget_if_unused(tenant);
            let activity = tenant.account.activity();
            if activity != known.activity || tenant.open() > 0 || tenant.account.needs_report() {
                let before = std::mem::replace(&mut *known.counters, Counters::of(tenant));
                let new = known.counters.since(before);
                known.activity = activity;
                tenant.account.count_report();
                if !tenant.is_placeholder() {
                    self.meters.add(&tenant.id, new.used, period.end, period.id);
                }
                tenants.extend(usage_of(tenant, new, period, usage));
            }
            !has_left
        });
        self.active_tenants = tenants.len();
        tenants.sort_by_cached_key(|tenant| Reverse((tenant.cpu_millis, tenant.demand_permille)));
        tenants.truncate(LIST_MAX);
        usage.tenants = tenants.into();
        usage.meters = self.meters.report(period.end).into();
    }

    /// Starts to load the tenants that have connections. The locks in [`Self::report`] keep the CPU from loading the next one early.
    fn prefetch_connected(&self) {
        for known in self.all.iter().filter(|known| known.tenant.open() > 0) {
            prefetch(&*known.counters);
            prefetch(&known.tenant.account);
            let (TenantId::Namespace(name) | TenantId::Tenant(name)) = &known.tenant.id;
            prefetch(name.as_ptr());
        }
    }

    fn add_new(&mut self, shares: &Shares) {
        let added = shares.added_tenants();
        if std::mem::replace(&mut self.added, added) == added {
            return;
        }
        let known = HashSet::from_iter(self.all.iter().map(|known| Arc::as_ptr(&known.tenant)));
        let mut new = shares.tenants();
        new.retain(|tenant| !known.contains(&Arc::as_ptr(tenant)));
        self.all.extend(new.into_iter().map(|tenant| Known {
            tenant,
            activity: 0,
            counters: Box::default(),
        }));
    }
}

/// `None` for an idle tenant. Also adds the CPU of its refused requests to `usage`.
fn usage_of(
    tenant: &Tenant,
    new: Counters,
    period: Period,
    usage: &mut ShardUsage,
) -> Option<TenantUsage> {
    let has_refused = |limit: Limit| new.limited[limit as usize] > 0;
    let account = &tenant.account;
    let demands = account.take_demands(period.length, tenant.open(), has_refused);
    if new.used.cpu_micros + new.used.requests + new.refused == 0 && tenant.open() == 0 {
        return None;
    }
    let divided = demands
        .iter()
        .filter(|(limit, _)| limit.label() != UNDIVIDED_BUDGET);
    let cpu_millis = period
        .per_sec(new.used.cpu_micros / 1000)
        .min(usage.cpu_millis);
    // Clients can repeat a refused request at once, so refusals at most double the demand.
    let refused_part =
        new.limited[Limit::FairShare as usize] as f64 / new.used.requests.max(1) as f64;
    usage.refused_cpu_millis += (f64::from(cpu_millis) * refused_part.min(1.0)) as u32;
    // Refused connections tell the autoscaler that the demand is above what it sees. If a budget
    // limits the tenant, the autoscaler reads the refusals as requests whose CPU does not count.
    let limited_by = new.limited_by();
    let refused = new.refused
        + if limited_by.is_none() {
            new.above_share
        } else {
            0
        };
    Some(TenantUsage {
        tenant: tenant.id.clone(),
        cpu_millis,
        requests_per_sec: period.per_sec(new.used.requests),
        refused_per_sec: period.per_sec(refused),
        connections: tenant.open() as u32,
        demand_permille: divided.map(|(_, demand)| *demand).max().unwrap_or(0),
        demands: demands
            .iter()
            .map(|(limit, demand)| (limit.label().to_owned(), *demand))
            .collect(),
        limited_by: limited_by.map(|limit| limit.label().to_owned()),
    })
}

impl Counters {
    fn of(tenant: &Tenant) -> Self {
        let account = &tenant.account;
        Self {
            used: account.usage(),
            refused: account.refused.load(Relaxed),
            above_share: tenant.refused(),
            limited: account.limited.each_ref().map(|count| count.load(Relaxed)),
        }
    }

    fn since(self, before: Self) -> Self {
        Self {
            used: self.used.since(before.used),
            refused: self.refused.saturating_sub(before.refused),
            above_share: self.above_share.saturating_sub(before.above_share),
            limited: std::array::from_fn(|at| self.limited[at].saturating_sub(before.limited[at])),
        }
    }

    /// The budget that has limited the most.
    fn limited_by(&self) -> Option<Limit> {
        let budgets = Limit::ALL
            .into_iter()
            .filter(|limit| *limit != Limit::FairShare && self.limited[*limit as usize] > 0);
        budgets.max_by_key(|limit| self.limited[*limit as usize])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_use_is_reported_once_also_after_a_pause_and_after_the_tenant_has_left() {
        let (shares, mut counters) = (Shares::new(10), TenantCounters::default());
        let mut report = || {
            let period = Period {
                end: Instant::now(),
                length: Duration::from_secs(1),
                id: 1,
            };
            let mut usage = ShardUsage::default();
            counters.report(&shares, period, &mut usage);
            let rates = usage.tenants.iter();
            let rates = Vec::from_iter(rates.map(|of| (of.requests_per_sec, of.refused_per_sec)));
            let metered = usage.meters.iter().map(|(_, meter)| meter.total.requests);
            (rates, metered.sum::<u64>(), counters.all.len())
        };
        let [first, second] = ["a", "b"].map(|name| TenantId::Namespace(name.into()));
        let first = shares.tenant(&first);
        assert_eq!(report(), (vec![], 0, 1));
        first.account.requests.fetch_add(3, Relaxed);
        assert_eq!(report(), (vec![(3, 0)], 3, 1));
        assert_eq!(report(), (vec![], 3, 1));
        let second = shares.tenant(&second);
        second.account.refuse(Limit::Connections);
        assert_eq!(report(), (vec![(0, 1)], 3, 2));
        first.account.requests.fetch_add(2, Relaxed);
        drop(first);
        assert_eq!(report(), (vec![(2, 0)], 5, 1));
    }

    #[test]
    fn a_connection_above_the_share_is_reported_as_refused_by_no_budget() {
        let shares = Shares::new(10);
        let tenant = shares.tenant(&TenantId::Namespace("a".into()));
        while shares.admit(&tenant).is_ok() {}
        let period = Period {
            end: Instant::now(),
            length: Duration::from_secs(1),
            id: 1,
        };
        let mut usage = ShardUsage::default();
        TenantCounters::default().report(&shares, period, &mut usage);
        let reported = &usage.tenants[0];
        assert_eq!((reported.refused_per_sec, &reported.limited_by), (1, &None));
    }
}
