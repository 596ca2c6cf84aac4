//! One endpoint: what is counted of it, and whether it is passed over for a while (passive ejection).
//!
//! ```text
//!   healthy --a connect fails, or five requests in a row get no answer--> ejected, for 5 s
//!   ejected --its time has run out--> due --one request takes it--> probed (as ejected to all others)
//!   probed  --no answer--> ejected, for twice the time, 60 s at most
//!   probed  --an answer, or a connect where connects had failed--> healthy
//! ```
//! A BackendPolicy can change these numbers, and can add health checks. All of it is relaxed atomics of the endpoint, which workers share; a request that ends well reads one and writes none.

use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU32, AtomicU64, Ordering};
use std::sync::{Arc, LazyLock};
use std::time::{Duration, Instant};

use api_snapshot::backend_settings::{BackendSettings, Ejection};
use api_snapshot::facts::{BackendProtocol, EndpointAddress};
use arc_swap::ArcSwapOption;

use super::endpoint_policy::EndpointPolicy;
use super::tls::{ClientConfigs, UpstreamTls};
use crate::tenancy::shares::Share;

/// The value of `ejected_until_ms` while an endpoint fails its health checks.
const UNTIL_CHECK_PASSES: u64 = u64::MAX;

/// An endpoint is at fault for a timeout only if it was silent for this time. A route can have a shorter limit, but all routes share
/// the health of their endpoints.
pub(crate) const PATIENCE_MIN: Duration = Duration::from_secs(1);

/// One endpoint. Shared by all workers.
#[derive(Debug)]
pub(crate) struct Endpoint {
    /// Unique in this process.
    pub(crate) id: u64,
    pub(crate) address: EndpointAddress,
    pub(crate) port: u16,
    pub(crate) protocol: BackendProtocol,
    /// Settings for TLS connections; `None` without TLS.
    pub(super) tls: Option<Arc<UpstreamTls>>,
    /// Address and port, for the log.
    pub(crate) label: Arc<str>,
    /// The hash of `label`.
    pub(super) fingerprint: u64,
    policy: ArcSwapOption<EndpointPolicy>,
    /// Whether requests can wait for it. This is much cheaper to read than `policy`.
    has_queue: AtomicBool,
    /// Whether one slow upload makes it end a whole HTTP/2 connection.
    pub(super) ends_connections_for_slow_uploads: AtomicBool,
    /// When it became ready, in milliseconds of [`now_ms`]; 0 if it was ready before this shard knew it.
    ready_at_ms: AtomicU64,
    pub(super) checks: Checks,
    /// Connections to all endpoints of its namespace, which is the tenant.
    pub(super) share: Share,
    in_flight: AtomicU32,
    /// The part of `in_flight` that does not keep a backend awake.
    passive: AtomicU32,
    /// Whether any other request has ended since [`Endpoint::take_use`].
    was_used: AtomicBool,
    /// After this time, it closes an idle connection, as its Service states; 0 if unknown.
    keep_alive_ms: AtomicU64,
    /// Requests in a row that got no answer: the connection broke, or the time ran out.
    unanswered: AtomicU32,
    /// When a request timed out after a short time, in milliseconds of [`now_ms`]; 0 if a request was answered since then.
    silent_since_ms: AtomicU64,
    /// Until when it is passed over, in milliseconds of [`now_ms`]; 0 for not at all.
    ejected_until_ms: AtomicU64,
    /// Ejections in a row.
    ejections: AtomicU32,
    counts: Arc<EjectionCounts>,
}

/// The state of its health checks.
#[derive(Debug, Default)]
pub(super) struct Checks {
    /// In milliseconds of [`now_ms`].
    pub(super) due_at_ms: AtomicU64,
    failed: AtomicU32,
}

/// Ejections of all endpoints. Written when one is ejected or comes back, never by a request that ends well.
#[derive(Debug, Default)]
pub(crate) struct EjectionCounts {
    pub(crate) by_connect: AtomicU64,
    pub(crate) by_response: AtomicU64,
    pub(crate) by_check: AtomicU64,
    /// Comings less goings, which two threads may write in the other order: below 0 for a moment at worst.
    now: AtomicI64,
}

impl EjectionCounts {
    /// Endpoints that are ejected now.
    pub(crate) fn now(&self) -> u64 {
        u64::try_from(self.now.load(Ordering::Relaxed)).unwrap_or_default()
    }
}

/// Whether an endpoint takes requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    Healthy,
    Ejected,
    /// Its time has run out: one request finds out whether it is back.
    Due,
}

impl Endpoint {
    pub(super) fn new(
        id: u64,
        address: EndpointAddress,
        port: u16,
        protocol: BackendProtocol,
        share: Share,
        counts: Arc<EjectionCounts>,
    ) -> Arc<Self> {
        let label = address.with_port(port);
        Arc::new(Self {
            fingerprint: fingerprint(label.as_bytes()),
            policy: ArcSwapOption::empty(),
            has_queue: AtomicBool::new(false),
            ends_connections_for_slow_uploads: AtomicBool::new(false),
            ready_at_ms: AtomicU64::new(0),
            checks: Checks::default(),
            label: label.into(),
            id,
            address,
            port,
            protocol,
            tls: None,
            share,
            in_flight: AtomicU32::new(0),
            passive: AtomicU32::new(0),
            was_used: AtomicBool::new(false),
            keep_alive_ms: AtomicU64::new(0),
            unanswered: AtomicU32::new(0),
            silent_since_ms: AtomicU64::new(0),
            ejected_until_ms: AtomicU64::new(0),
            ejections: AtomicU32::new(0),
            counts,
        })
    }

    /// The same address with another protocol or TLS. Its health is separate, so that a GRPCRoute to a port without HTTP/2 does not eject
    /// the endpoint for HTTPRoutes.
    pub(super) fn variant(
        &self,
        id: u64,
        protocol: BackendProtocol,
        tls: Option<&Arc<UpstreamTls>>,
    ) -> Arc<Self> {
        let mut variant = Self::new(
            id,
            self.address.clone(),
            self.port,
            protocol,
            self.share.clone(),
            Arc::clone(&self.counts),
        );
        if let Some(variant) = Arc::get_mut(&mut variant) {
            variant.tls = tls.cloned();
        }
        variant
    }

    /// Whether a connection with these TLS settings can be used for another request. `None` without TLS.
    pub(super) fn is_current(&self, configs: Option<&Arc<ClientConfigs>>) -> bool {
        match (&self.tls, configs) {
            (None, None) => true,
            (Some(tls), Some(configs)) => tls
                .current_configs()
                .is_ok_and(|current| Arc::ptr_eq(&current, configs)),
            _ => false,
        }
    }

    /// The time after which it closes an idle connection, if its Service states one.
    pub(super) fn keep_alive(&self) -> Option<Duration> {
        let ms = self.keep_alive_ms.load(Ordering::Relaxed);
        (ms > 0).then(|| Duration::from_millis(ms))
    }

    pub(super) fn set_keep_alive(&self, time: Option<Duration>) {
        let ms = time.map_or(0, |time| time.as_millis() as u64);
        self.keep_alive_ms.store(ms, Ordering::Relaxed);
    }

    pub(super) fn set_policy(&self, policy: Option<Arc<EndpointPolicy>>) {
        let settings = policy.as_ref().map(|policy| &policy.settings);
        let has_queue = settings
            .and_then(|settings| settings.requests)
            .is_some_and(|limit| limit.queue_max > 0);
        self.has_queue.store(has_queue, Ordering::Relaxed);
        let is_checked = settings.is_some_and(|settings| settings.health_check.is_some());
        // A swap waits for all threads that could read the old value.
        if self.policy.load().as_ref().map(Arc::as_ptr) != policy.as_ref().map(Arc::as_ptr) {
            self.checks.due_at_ms.store(0, Ordering::Relaxed);
            self.policy.store(policy);
        }
        // After the swap, which a check in progress reads when it fails.
        if !is_checked {
            self.check_passed();
        }
    }

    /// A field of its BackendPolicy.
    pub(super) fn setting<T>(
        &self,
        field: impl FnOnce(&BackendSettings) -> Option<T>,
    ) -> Option<T> {
        field(&self.policy.load().as_ref()?.settings)
    }

    /// Gives a variant the settings of the endpoint from which it was made.
    pub(super) fn follow(&self, original: &Self) {
        self.set_keep_alive(original.keep_alive());
        self.set_policy(original.policy.load_full());
        self.ready_at_ms.store(
            original.ready_at_ms.load(Ordering::Relaxed),
            Ordering::Relaxed,
        );
    }

    pub(super) fn begin_slow_start(&self) {
        self.ready_at_ms.store(now_ms().max(1), Ordering::Relaxed);
    }

    /// `None` if it was ready before this shard knew it.
    pub(super) fn ready_for_ms(&self) -> Option<u64> {
        let at = self.ready_at_ms.load(Ordering::Relaxed);
        (at > 0).then(|| now_ms().saturating_sub(at))
    }

    /// Takes it for a health check, also while it is ejected.
    pub(super) fn take_for_check(self: &Arc<Self>) -> InFlight {
        self.passive.fetch_add(1, Ordering::Relaxed);
        self.in_flight.fetch_add(1, Ordering::Relaxed);
        InFlight {
            endpoint: Arc::clone(self),
            probe: false,
            is_passive: true,
        }
    }

    /// Ends an ejection that health checks have caused.
    pub(super) fn check_passed(&self) {
        self.checks.failed.store(0, Ordering::Relaxed);
        let ended = self.ejected_until_ms.compare_exchange(
            UNTIL_CHECK_PASSES,
            1,
            Ordering::Relaxed,
            Ordering::Relaxed,
        );
        if ended.is_ok() {
            self.restore();
            self.begin_slow_start();
        }
    }

    /// Whether it is ejected, and its last health check has failed.
    pub(super) fn fails_checks(&self) -> bool {
        self.checks.failed.load(Ordering::Relaxed) > 0 && self.is_ejected()
    }

    /// Passes it over until a check succeeds, and makes one due.
    pub(super) fn await_check(&self) {
        self.checks.due_at_ms.store(0, Ordering::Relaxed);
        self.eject_until_check_passes();
    }

    /// Returns whether this failure ejects it.
    pub(super) fn check_failed(&self, failures_max: u32) -> bool {
        let failed = self
            .checks
            .failed
            .fetch_add(1, Ordering::Relaxed)
            .saturating_add(1);
        let is_news =
            failed >= failures_max && (self.eject_until_check_passes() || failed == failures_max);
        self.counts
            .by_check
            .fetch_add(is_news.into(), Ordering::Relaxed);
        is_news
    }

    /// Returns whether that is a change.
    fn eject_until_check_passes(&self) -> bool {
        let before = self
            .ejected_until_ms
            .swap(UNTIL_CHECK_PASSES, Ordering::Relaxed);
        self.counts
            .now
            .fetch_add((before == 0).into(), Ordering::Relaxed);
        before != UNTIL_CHECK_PASSES
    }

    fn ejection(&self) -> Ejection {
        self.setting(|settings| settings.ejection)
            .unwrap_or(Ejection::DEFAULT)
    }

    pub(super) fn load(&self) -> u32 {
        self.in_flight.load(Ordering::Relaxed)
    }

    /// Whether it has had traffic since the last call. Passive requests are not traffic.
    pub(super) fn take_use(&self) -> bool {
        self.was_used.swap(false, Ordering::Relaxed)
            || self.load() > self.passive.load(Ordering::Relaxed)
    }

    /// Whether it is passed over now.
    pub(super) fn is_ejected(&self) -> bool {
        state(self.ejected_until_ms.load(Ordering::Relaxed)) == State::Ejected
    }

    /// Whether it was ejected and is not back yet.
    pub(super) fn is_ejected_or_probing(&self) -> bool {
        self.ejected_until_ms.load(Ordering::Relaxed) > 0
    }

    /// Whether the endpoint was healthy until shortly before: it has left a few requests without a response, or it was ejected less than
    /// `time` ago (at most 5 s).
    pub(super) fn has_just_failed(&self, time: Duration) -> bool {
        let until = self.ejected_until_ms.load(Ordering::Relaxed);
        if until == 0 {
            return (1..self.ejection().failures)
                .contains(&self.unanswered.load(Ordering::Relaxed));
        }
        let is_first = self.ejections.load(Ordering::Relaxed) == 1;
        let first_ms = u64::from(self.ejection().time_ms);
        is_first
            && until != UNTIL_CHECK_PASSES
            && until > now_ms() + first_ms.saturating_sub(millis(time))
    }

    /// Takes the endpoint for one request. None when it is due and another request was faster: that one finds out, and all
    /// others pass the endpoint over meanwhile.
    pub(super) fn take(self: &Arc<Self>) -> Option<InFlight> {
        let until = self.ejected_until_ms.load(Ordering::Relaxed);
        let probe = state(until) == State::Due;
        if probe {
            let again = now_ms() + u64::from(self.ejection().time_ms);
            self.ejected_until_ms
                .compare_exchange(until, again, Ordering::Relaxed, Ordering::Relaxed)
                .ok()?;
        }
        self.in_flight.fetch_add(1, Ordering::Relaxed);
        Some(InFlight {
            endpoint: Arc::clone(self),
            probe,
            is_passive: false,
        })
    }

    /// A connect failed. It is passed over at once: one that refuses has the least in flight, and would be chosen again.
    /// Returns whether that is news.
    pub(super) fn connect_failed(&self, probe: bool) -> bool {
        self.eject(probe, &self.counts.by_connect)
    }

    /// A connect succeeded: that ends an ejection, unless it was for answers that did not come.
    pub(super) fn connected(&self) {
        if self.is_ejected_or_probing()
            && self.unanswered.load(Ordering::Relaxed) < self.ejection().failures
        {
            self.restore();
        }
    }

    /// A request got no answer. `may_eject` is asked when it was one too many. Returns whether it is ejected, and that is
    /// news.
    pub(super) fn unanswered(&self, probe: bool, may_eject: impl FnOnce() -> bool) -> bool {
        let count = self.unanswered.fetch_add(1, Ordering::Relaxed);
        let probe = probe && self.is_ejected_or_probing();
        let too_many = count.saturating_add(1) >= self.ejection().failures;
        (probe || too_many && !self.is_ejected_or_probing() && may_eject())
            && self.eject(probe, &self.counts.by_response)
    }

    /// Notes a request that timed out after a short time. Returns whether no request was answered since another one did at least
    /// [`PATIENCE_MIN`] ago.
    pub(super) fn timed_out_early(&self) -> bool {
        let now = now_ms().max(1);
        let since =
            self.silent_since_ms
                .compare_exchange(0, now, Ordering::Relaxed, Ordering::Relaxed);
        since.is_err_and(|since| now.saturating_sub(since) >= millis(PATIENCE_MIN))
    }

    fn answered(&self, probe: bool) {
        if self.unanswered.load(Ordering::Relaxed) > 0 {
            self.unanswered.store(0, Ordering::Relaxed);
        }
        if self.silent_since_ms.load(Ordering::Relaxed) > 0 {
            self.silent_since_ms.store(0, Ordering::Relaxed);
        }
        if probe {
            self.restore();
        }
    }

    /// Ejects it, for longer after each probe that fails; returns whether it was healthy before. What else fails while it
    /// is ejected says nothing new.
    fn eject(&self, probe: bool, count: &AtomicU64) -> bool {
        let before = self.ejected_until_ms.load(Ordering::Relaxed);
        if before > 0 && !probe || before == UNTIL_CHECK_PASSES {
            return false;
        }
        let ejections = self.ejections.load(Ordering::Relaxed);
        let Ejection {
            time_ms,
            time_ms_max,
            ..
        } = self.ejection();
        let until = now_ms() + (u64::from(time_ms) << ejections.min(16)).min(time_ms_max.into());
        let ejected = self
            .ejected_until_ms
            .compare_exchange(before, until, Ordering::Relaxed, Ordering::Relaxed)
            .is_ok();
        if !ejected {
            return false;
        }
        self.ejections
            .store(ejections.saturating_add(1), Ordering::Relaxed);
        count.fetch_add(1, Ordering::Relaxed);
        if before == 0 {
            self.counts.now.fetch_add(1, Ordering::Relaxed);
        }
        before == 0
    }

    /// Ends its ejection, unless it fails its health checks.
    pub(super) fn restore(&self) {
        let end = |until| (until != UNTIL_CHECK_PASSES).then_some(0);
        if let Ok(1..) =
            self.ejected_until_ms
                .fetch_update(Ordering::Relaxed, Ordering::Relaxed, end)
        {
            self.counts.now.fetch_sub(1, Ordering::Relaxed);
            tracing::info!(endpoint = &*self.label, "endpoint is back");
        }
        self.ejections.store(0, Ordering::Relaxed);
        self.unanswered.store(0, Ordering::Relaxed);
    }

    /// Lets the time of its ejection run out.
    #[cfg(test)]
    pub(super) fn expire_ejection(&self) {
        if self.is_ejected_or_probing() {
            self.ejected_until_ms.store(1, Ordering::Relaxed);
            while now_ms() < 1 {
                std::hint::spin_loop();
            }
        }
    }

    /// How long it is passed over from now on.
    #[cfg(test)]
    fn ejected_for(&self) -> Duration {
        let until = self.ejected_until_ms.load(Ordering::Relaxed);
        Duration::from_millis(until.saturating_sub(now_ms()))
    }
}

impl Drop for Endpoint {
    fn drop(&mut self) {
        if *self.ejected_until_ms.get_mut() > 0 {
            self.counts.now.fetch_sub(1, Ordering::Relaxed);
        }
    }
}

/// The clock is read only for endpoints that were ejected.
fn state(ejected_until_ms: u64) -> State {
    match ejected_until_ms {
        0 => State::Healthy,
        until if now_ms() < until => State::Ejected,
        _ => State::Due,
    }
}

/// A hash that is equal on all shards and in all versions: FNV-1a.
pub(crate) fn fingerprint(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0xcbf2_9ce4_8422_2325, |hash, byte| {
        (hash ^ u64::from(*byte)).wrapping_mul(0x100_0000_01b3)
    })
}

/// Milliseconds since this process first asked.
pub(super) fn now_ms() -> u64 {
    static START: LazyLock<Instant> = LazyLock::new(Instant::now);
    u64::try_from(START.elapsed().as_millis()).unwrap_or(u64::MAX)
}

fn millis(time: Duration) -> u64 {
    time.as_millis() as u64
}

/// Counts a request at its endpoint while it lasts.
#[derive(Debug)]
pub(crate) struct InFlight {
    pub(crate) endpoint: Arc<Endpoint>,
    /// It finds out whether an ejected endpoint is back.
    pub(crate) probe: bool,
    is_passive: bool,
}

impl InFlight {
    /// The request does not keep a backend awake that scales to zero.
    #[inline]
    pub(crate) fn set_passive(&mut self) {
        if !std::mem::replace(&mut self.is_passive, true) {
            self.endpoint.passive.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// The head of a response has come, whatever it says.
    pub(crate) fn answered(&self) {
        self.endpoint.answered(self.probe);
    }
}

impl Drop for InFlight {
    fn drop(&mut self) {
        self.endpoint.in_flight.fetch_sub(1, Ordering::Relaxed);
        if self.is_passive {
            self.endpoint.passive.fetch_sub(1, Ordering::Relaxed);
        } else {
            self.endpoint.was_used.store(true, Ordering::Relaxed);
        }
        if self.endpoint.has_queue.load(Ordering::Relaxed) {
            self.endpoint.wake_queue();
        }
    }
}

impl Endpoint {
    #[cold]
    fn wake_queue(&self) {
        if let Some(policy) = self.policy.load().as_ref() {
            policy.freed.notify_waiters();
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    fn endpoint() -> (Arc<Endpoint>, Arc<EjectionCounts>) {
        let counts = Arc::new(EjectionCounts::default());
        let address = EndpointAddress::Ip("127.0.0.1".parse().unwrap());
        let protocol = BackendProtocol::Http1;
        let endpoint = Endpoint::new(
            1,
            address,
            80,
            protocol,
            Share::new(&Arc::default(), &api::TenantId::Namespace("team".into())),
            Arc::clone(&counts),
        );
        (endpoint, counts)
    }

    fn of(counts: &EjectionCounts) -> (u64, u64, u64) {
        let load = |count: &AtomicU64| count.load(Ordering::Relaxed);
        (
            load(&counts.by_connect),
            load(&counts.by_response),
            counts.now(),
        )
    }

    /// Whether it was ejected for this many seconds at some time after `begun`.
    fn ejected_for(endpoint: &Endpoint, seconds: u64, begun: Instant) -> bool {
        let (left, time) = (endpoint.ejected_for(), Duration::from_secs(seconds));
        // The endpoint counts whole milliseconds.
        left <= time && left + begun.elapsed() + Duration::from_millis(1) >= time
    }

    #[test]
    fn the_time_doubles_with_each_probe_that_fails_and_one_that_succeeds_ends_it() {
        let begun = Instant::now();
        let (endpoint, counts) = endpoint();
        endpoint.connect_failed(false);
        assert!(ejected_for(&endpoint, 5, begun));
        // Others that fail with it count once.
        for _ in 0..20 {
            endpoint.connect_failed(false);
        }
        for seconds in [10, 20, 40, 60, 60] {
            assert!(endpoint.is_ejected());
            endpoint.expire_ejection();
            assert!(!endpoint.is_ejected());
            let probe = endpoint.take().unwrap();
            assert!(probe.probe && endpoint.is_ejected());
            endpoint.connect_failed(true);
            assert!(ejected_for(&endpoint, seconds, begun), "{seconds}");
        }
        assert_eq!(of(&counts), (6, 0, 1));
        endpoint.expire_ejection();
        let probe = endpoint.take().unwrap();
        endpoint.connected();
        probe.answered();
        assert_eq!(of(&counts), (6, 0, 0));
        assert!(!endpoint.take().unwrap().probe);
        // From the start again.
        endpoint.connect_failed(false);
        assert!(ejected_for(&endpoint, 5, begun));
        drop(probe);
        drop(endpoint);
        assert_eq!(of(&counts), (7, 0, 0));
    }

    #[test]
    fn one_request_probes_and_the_next_only_when_that_one_is_not_heard_of() {
        let begun = Instant::now();
        let (endpoint, _) = endpoint();
        endpoint.connect_failed(false);
        endpoint.expire_ejection();
        let probes: Vec<_> = (0..8)
            .map(|_| {
                let endpoint = Arc::clone(&endpoint);
                std::thread::spawn(move || endpoint.take().is_some_and(|taken| taken.probe))
            })
            .collect();
        let probes = probes.into_iter().map(|thread| thread.join().unwrap());
        assert_eq!(probes.filter(|probe| *probe).count(), 1);
        assert!(ejected_for(&endpoint, 5, begun));
        endpoint.expire_ejection();
        assert!(endpoint.take().unwrap().probe);
    }

    #[test]
    fn five_requests_in_a_row_without_an_answer_eject_and_only_an_answer_brings_it_back() {
        let begun = Instant::now();
        let (endpoint, counts) = endpoint();
        for _ in 0..3 {
            for _ in 0..4 {
                endpoint.unanswered(false, || true);
            }
            endpoint.take().unwrap().answered();
        }
        for _ in 0..4 {
            endpoint.unanswered(false, || true);
        }
        assert_eq!(of(&counts), (0, 0, 0));
        // Too many of its kind are ejected already.
        endpoint.unanswered(false, || false);
        assert!(!endpoint.is_ejected());
        endpoint.unanswered(false, || true);
        assert!(endpoint.is_ejected());
        assert_eq!(of(&counts), (0, 1, 1));
        endpoint.expire_ejection();
        let probe = endpoint.take().unwrap();
        endpoint.connected();
        assert!(endpoint.is_ejected());
        endpoint.unanswered(true, || false);
        assert!(ejected_for(&endpoint, 10, begun));
        endpoint.expire_ejection();
        endpoint.take().unwrap().answered();
        assert!(!endpoint.is_ejected());
        assert_eq!(of(&counts), (0, 2, 0));
        drop(probe);
    }
}
