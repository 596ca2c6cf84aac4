//! Selects the routes of a report, and adds their responses.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::Arc;

use api::{BackendKey, RouteKey};
use api_snapshot::responses::RouteResponses;
use api_snapshot::slo::{RequestBatch, RequestCounts};
use foldhash::{HashMap, HashSet};
use shard_proxy_table::{RouteCounters, Rule, prefetch};

use crate::GatewayTable;
use crate::base::responses::{Count, ResponseCounters};
use crate::upstream::BackendHandle;

/// Routes in one batch. Gateways take turns, each with its failing routes first; the rest is dropped.
const ROUTES_MAX: usize = 1024;
/// Outcomes of one route. The frequent errors come first.
const OUTCOMES_MAX: usize = 16;
/// Samples in a batch, of about 200 bytes each.
const SAMPLES_MAX: usize = 512;
/// Ejected endpoints of one route.
const EJECTED_MAX: usize = 8;

/// The address of some [`RouteCounters`]. The rules of a route usually share them.
type CountersId = usize;

/// A route with new requests.
struct UsedRoute<'t> {
    key: &'t RouteKey,
    /// The position of its table.
    gateway: u16,
    requests: RequestCounts,
    counters: Vec<CountersId>,
}

/// `tables` are those of `batch.gateways`. Cost: O(rules).
pub(super) fn add_to(
    batch: &mut RequestBatch,
    tables: &[Arc<GatewayTable>],
    responses: &[ResponseCounters],
    has_ejections: bool,
) {
    let all = || responses.iter().flat_map(ResponseCounters::counts);
    let errors = all().filter(|count| count.is_error());
    let failing = HashSet::from_iter(errors.map(|count| id(&count.route_counters)));
    let routes = select(tables, &failing);
    let mut positions = HashMap::default();
    for (position, route) in routes.iter().enumerate() {
        positions.extend(route.counters.iter().map(|id| (*id, position)));
    }
    let mut by_route = vec![Vec::new(); routes.len()];
    for count in all() {
        if let Some(position) = positions.get(&id(&count.route_counters)) {
            by_route[*position].push(count);
        }
    }
    for (at, (route, own)) in (0..).zip(routes.into_iter().zip(&by_route)) {
        batch
            .routes
            .push((route.gateway, route.key.clone(), route.requests));
        if own.is_empty() {
            continue;
        }
        let mut counts = Vec::new();
        own.iter().for_each(|count| count.add_to(&mut counts));
        counts.sort_by_key(|of| Reverse((of.outcome.is_error(), of.latencies.count())));
        counts.truncate(OUTCOMES_MAX);
        batch.responses.push(RouteResponses {
            route: at,
            counts,
            ejected: if has_ejections {
                ejected(own)
            } else {
                Vec::new()
            },
        });
    }
    limit_samples(&mut batch.responses);
}

/// The ejected endpoints of the rules that have these counts.
fn ejected(counts: &[&Count]) -> Vec<(BackendKey, String)> {
    let (mut all, mut searched_rules) = (BTreeSet::new(), BTreeSet::new());
    for count in counts {
        let is_new = searched_rules.insert(count.rule.as_ptr().addr());
        let rule = count.rule.upgrade().filter(|_| is_new);
        let rule = rule.and_then(|rule| rule.downcast::<Rule<BackendHandle>>().ok());
        let backends = rule.iter().flat_map(|rule| &rule.backends);
        for backend in backends.filter_map(|backend| backend.target.as_ref()) {
            let ejected = backend.ejected_endpoints().into_iter().take(EJECTED_MAX);
            all.extend(ejected.map(|endpoint| (backend.key().clone(), endpoint)));
        }
    }
    all.into_iter().take(EJECTED_MAX).collect()
}

/// The tables take turns, so that the routes of one tenant do not displace those of all others. `failing` have responses with errors.
fn select<'t>(
    tables: &'t [Arc<GatewayTable>],
    failing: &HashSet<CountersId>,
) -> Vec<UsedRoute<'t>> {
    let mut ranked = Vec::new();
    for (gateway, table) in (0..).zip(tables) {
        let mut routes = used_routes(gateway, table);
        routes.sort_by_cached_key(|route| {
            let has_errors = route.counters.iter().any(|id| failing.contains(id));
            Reverse((route.requests.failed > 0, has_errors, route.requests.total))
        });
        ranked.extend(routes.into_iter().enumerate());
    }
    ranked.sort_unstable_by_key(|(rank, route)| (*rank, route.gateway));
    let kept = ranked.into_iter().take(ROUTES_MAX);
    kept.map(|(_, route)| route).collect()
}

/// Takes the requests of a table since the last report.
fn used_routes(gateway: u16, table: &GatewayTable) -> Vec<UsedRoute<'_>> {
    // The atomic swap in `take_unreported` keeps the CPU from loading the next rule early.
    for rule in table.rules() {
        prefetch(&*rule.counters);
        prefetch(&*rule.route);
    }
    let mut by_key = HashMap::default();
    for rule in table.rules() {
        let new = rule.counters.take_unreported();
        if new.total > 0 {
            let route = by_key.entry(&*rule.route).or_insert_with(|| UsedRoute {
                key: &rule.route,
                gateway,
                requests: RequestCounts::default(),
                counters: Vec::new(),
            });
            route.requests += new;
            route.counters.push(id(&rule.counters));
        }
    }
    by_key.into_values().collect()
}

fn id(counters: &Arc<RouteCounters>) -> CountersId {
    Arc::as_ptr(counters).addr()
}

/// The routes take turns, so each keeps its first sample before another one keeps its second.
fn limit_samples(responses: &mut [RouteResponses]) {
    let mut ranked = Vec::new();
    for (route, own) in responses.iter().enumerate() {
        let samples = own.counts.iter().enumerate();
        let samples = samples.flat_map(|(at, of)| (0..of.samples.len()).map(move |nth| (nth, at)));
        let samples = BTreeSet::from_iter(samples).into_iter().enumerate();
        ranked.extend(samples.map(|(rank, (nth, at))| (rank, route, at, nth)));
    }
    ranked.sort_unstable();
    for (_, route, at, nth) in ranked.into_iter().skip(SAMPLES_MAX) {
        responses[route].counts[at].samples.truncate(nth);
    }
}
