//! The options of BackendPolicies that concern all backendRefs of a rule: `loadBalancing.scope: Backends` and `failover`.

use std::sync::atomic::Ordering::Relaxed;

use api::RouteKey;
use api::ingress::is_derived_name;
use api_snapshot::backend_settings::HashKey;
use shard_proxy_table::weight;

use super::BackendHandle;
use super::balance::mix;
use super::endpoint::now_ms;

/// A backendRef with its weight; `None` if it is invalid.
pub(crate) type Weighted<'b> = (Option<&'b BackendHandle>, u64);

/// Chooses the position of a backendRef by weight. `None` if all weights are 0. `hash` returns the hash of the request's value for a key.
#[inline(never)]
pub(crate) fn choose_backend<'b, I: Iterator<Item = Weighted<'b>>>(
    route: &RouteKey,
    all: impl Fn() -> I,
    random: u64,
    hash: impl FnOnce(&HashKey) -> Option<u64>,
) -> Option<usize> {
    let hashing = all().find_map(|(backend, _)| {
        let endpoints = backend?.0.endpoints.load();
        let policy = endpoints.policy.as_ref();
        policy
            .filter(|policy| policy.settings.hashes_backends == Some(true))
            .cloned()
    });
    let hash = hashing.and_then(|policy| hash(policy.settings.hash_by.as_ref()?));
    let number = hash.map_or(random, mix);
    let chosen = by_weight(|| all().map(|(_, weight)| weight), number)?;
    Some(fail_over(route, all, chosen, &[], mix(number)).unwrap_or(chosen))
}

/// The backendRef that gets the request instead of the `chosen` one, if that has `failover` and no healthy endpoint outside `tried`.
pub(crate) fn fail_over<'b, I: Iterator<Item = Weighted<'b>>>(
    route: &RouteKey,
    all: impl Fn() -> I,
    chosen: usize,
    tried: &[u64],
    number: u64,
) -> Option<usize> {
    let backend = all().nth(chosen)?.0?;
    let endpoints = backend.0.endpoints.load();
    let settings = &endpoints.policy.as_ref()?.settings;
    if settings.fails_over != Some(true) || backend.is_healthy(tried) || backend.is_asleep() {
        return None;
    }
    // The policy for the canary of an Ingress must not send the requests of other routes to a backendRef with the weight 0.
    if is_derived_name(&settings.policy) && !is_derived_name(&route.name) {
        return None;
    }
    // Its health checks must continue without requests.
    backend.0.used_at_ms.store(now_ms().max(1), Relaxed);
    let healthy = Vec::from_iter(all().map(|(other, weight)| {
        other
            .filter(|other| other.is_healthy(tried))
            .map(|_| weight)
    }));
    by_weight(|| healthy.iter().map(|weight| weight.unwrap_or(0)), number).or_else(|| {
        settings.uses_standby?;
        by_weight(
            || healthy.iter().map(|weight| weight.is_some().into()),
            number,
        )
    })
}

fn by_weight<I: Iterator<Item = u64>>(weights: impl Fn() -> I, number: u64) -> Option<usize> {
    let cumulative = weights().scan(0, |sum, weight| {
        *sum += weight;
        Some(*sum)
    });
    weight::pick(number, weights().sum(), cumulative)
}

impl BackendHandle {
    fn is_healthy(&self, tried: &[u64]) -> bool {
        let endpoints = self.0.endpoints.load();
        let mut usable = endpoints.usable.iter();
        usable.any(|endpoint| !endpoint.is_ejected() && !tried.contains(&endpoint.id))
    }
}
