//! Chooses an endpoint of a backend that has a BackendPolicy: by a hash, with slow start, and within the limit of requests.

use std::pin::pin;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use api_snapshot::backend_settings::HashKey;

use super::BackendHandle;
use super::choose::Endpoints;
use super::endpoint::{Endpoint, InFlight, now_ms};
use super::endpoint_policy::EndpointPolicy;
use crate::base::cause::Cause;
use crate::tenancy::quota::QuotaPart;

/// The part of its share that an endpoint gets at the beginning of its slow start, in thousandths.
const FIRST_SHARE: u64 = 100;
/// Starting endpoints that one choice can pass over.
const PASSED_OVER_MAX: usize = 8;

impl EndpointPolicy {
    fn requests_max(&self) -> u32 {
        self.settings
            .requests
            .map_or(u32::MAX, |limit| limit.requests_max)
    }

    /// Gives an endpoint back if another worker has taken its last place at the same time.
    pub(super) fn within_limit(&self, taken: InFlight) -> Option<InFlight> {
        (taken.endpoint.load() <= self.requests_max()).then_some(taken)
    }

    /// Whether a new request must wait behind others.
    pub(super) fn has_queue(&self) -> bool {
        self.waiting.load(Relaxed) > 0
    }
}

impl Endpoints {
    /// `hash` is that of the request's key, if it has one.
    pub(super) fn choose_by_policy(
        &self,
        policy: &EndpointPolicy,
        random: u64,
        tried: &[u64],
        hash: Option<u64>,
    ) -> Option<InFlight> {
        let max = policy.requests_max();
        let untried = || {
            self.usable
                .iter()
                .filter(|endpoint| !tried.contains(&endpoint.id))
        };
        // Ejected endpoints serve only if all are ejected, and not when the others are merely full.
        let best_by = |score: &dyn Fn(&Endpoint) -> u64| {
            let has_healthy = untried().any(|endpoint| !endpoint.is_ejected());
            let open = untried().filter(|endpoint| {
                endpoint.load() < max && !(has_healthy && endpoint.is_ejected())
            });
            open.max_by_key(|endpoint| score(endpoint))?.take()
        };
        let taken = match hash {
            // Rendezvous hashing: all shards agree, and the removal of an endpoint moves only its own keys.
            Some(hash) => best_by(&|endpoint| mix(hash ^ endpoint.fingerprint))
                .or_else(|| best_by(&|endpoint| mix(hash ^ endpoint.fingerprint))),
            None if max < u32::MAX
                && untried().all(|endpoint| endpoint.load() >= max || endpoint.is_ejected()) =>
            {
                best_by(&|endpoint| mix(random ^ endpoint.id))
            }
            None => {
                let usual = self.choose_with_slow_start(policy, random, tried);
                let usual = usual.and_then(|taken| policy.within_limit(taken));
                usual.or_else(|| best_by(&|endpoint| (u32::MAX - endpoint.load()).into()))
            }
        };
        policy.within_limit(taken?)
    }

    /// A new endpoint has no load, so least request would prefer it.
    fn choose_with_slow_start(
        &self,
        policy: &EndpointPolicy,
        mut random: u64,
        tried: &[u64],
    ) -> Option<InFlight> {
        let mut taken = self.choose(random, tried)?;
        let Some(ramp_ms) = policy.settings.slow_start_ms else {
            return Some(taken);
        };
        let mut passed_over = Vec::new();
        while passed_over.len() < PASSED_OVER_MAX && !taken.probe {
            random = mix(random);
            let share = taken.endpoint.ready_for_ms().map_or(1000, |age| {
                FIRST_SHARE + (1000 - FIRST_SHARE) * age / u64::from(ramp_ms.max(1))
            });
            if random % 1000 < share {
                break;
            }
            passed_over.push(taken.endpoint.id);
            let other = self.choose(random, &[tried, &passed_over].concat());
            match other.filter(|other| other.probe || !other.endpoint.is_ejected()) {
                Some(other) => taken = other,
                None => break,
            }
        }
        Some(taken)
    }
}

impl BackendHandle {
    /// Chooses an endpoint for a request. `hash` returns the hash of its value for a key, if it has one.
    #[inline]
    pub(crate) fn choose_for(
        &self,
        random: u64,
        tried: &[u64],
        hash: impl FnOnce(&HashKey) -> Option<u64>,
    ) -> Option<InFlight> {
        let endpoints = self.0.endpoints.load();
        endpoints.count(match &endpoints.policy {
            None => endpoints.choose(random, tried),
            Some(policy) if policy.has_queue() => None,
            Some(policy) => self.choose_marked(
                &endpoints,
                policy,
                random,
                tried,
                policy.settings.hash_by.as_ref().and_then(hash),
            ),
        })
    }

    /// The hash by which [`Self::choose_for`] would choose now, for a call that outlasts its request.
    pub(crate) fn hash_of(&self, hash: impl FnOnce(&HashKey) -> Option<u64>) -> Option<u64> {
        let endpoints = self.0.endpoints.load();
        hash(endpoints.policy.as_ref()?.settings.hash_by.as_ref()?)
    }

    #[inline(never)]
    fn choose_marked(
        &self,
        endpoints: &Endpoints,
        policy: &EndpointPolicy,
        random: u64,
        tried: &[u64],
        hash: Option<u64>,
    ) -> Option<InFlight> {
        if policy.settings.health_check.is_some() {
            self.0.used_at_ms.store(now_ms().max(1), Relaxed);
        }
        endpoints.choose_by_policy(policy, random, tried, hash)
    }

    /// Whether only `limits.requests` keeps a request from an endpoint that it has not tried.
    pub(crate) fn is_full(&self, tried: &[u64]) -> bool {
        let endpoints = self.0.endpoints.load();
        let has_limit = endpoints
            .policy
            .as_ref()
            .is_some_and(|policy| policy.settings.requests.is_some());
        has_limit
            && endpoints
                .usable
                .iter()
                .any(|endpoint| !tried.contains(&endpoint.id))
    }

    /// Waits in the queue until an endpoint has a place. `remaining` is the time until the timeout of the rule. Cancel safe.
    ///
    /// # Errors
    /// If the queue or `place` is full, or if no endpoint has a place in time.
    pub(crate) async fn wait_for_place(
        &self,
        mut place: QuotaPart,
        remaining: Option<Duration>,
        random: u64,
        tried: &[u64],
        hash: impl FnOnce(&HashKey) -> Option<u64>,
    ) -> Result<InFlight, Cause> {
        let policy = self
            .0
            .endpoints
            .load()
            .policy
            .clone()
            .ok_or(Cause::EndpointsBusy)?;
        let limit = policy.settings.requests.ok_or(Cause::EndpointsBusy)?;
        let enter = |waiting| (waiting < limit.queue_max).then_some(waiting + 1);
        if !place.grow(1)
            || policy
                .waiting
                .fetch_update(Relaxed, Relaxed, enter)
                .is_err()
        {
            return Err(Cause::EndpointsBusy);
        }
        let _waiting = Waiting(&policy);
        let hash = policy.settings.hash_by.as_ref().and_then(hash);
        let taking = async {
            let _turn = policy.turn.lock().await;
            loop {
                // Before the attempt, so that no free place is missed.
                let freed = pin!(policy.freed.notified());
                let endpoints = self.0.endpoints.load_full();
                let taken = match &endpoints.policy {
                    Some(current) => self.choose_marked(&endpoints, current, random, tried, hash),
                    None => endpoints.choose(random, tried),
                };
                if let Some(taken) = endpoints.count(taken) {
                    return taken;
                }
                // An ejection ends without an event, and the endpoints of a changed policy notify only that one.
                let _ = tokio::time::timeout(Duration::from_millis(100), freed).await;
            }
        };
        let (timeout, cause) = match (
            Duration::from_millis(limit.queue_timeout_ms.into()),
            remaining,
        ) {
            (own, Some(remaining)) if remaining < own => (remaining, Cause::UpstreamTimeout),
            (own, _) => (own, Cause::EndpointsBusy),
        };
        tokio::time::timeout(timeout, taking)
            .await
            .map_err(|_| cause)
    }
}

struct Waiting<'a>(&'a EndpointPolicy);

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.0.waiting.fetch_sub(1, Relaxed);
    }
}

/// The finaliser of SplitMix64. Without it, the XOR of two FNV hashes gives some endpoints three times their share.
pub(super) fn mix(mut bits: u64) -> u64 {
    bits = (bits ^ (bits >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    bits = (bits ^ (bits >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    bits ^ (bits >> 31)
}
