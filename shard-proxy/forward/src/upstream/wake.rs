//! Holds requests for a backend that is scaled to zero, until it has an endpoint. Their bodies stay with the clients.
//! A request that gets a waiting page is not held, but starts the backend in the same way.

use std::collections::HashMap;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicU8, AtomicU32};
use std::time::{Duration, Instant};

use api::BackendKey;
use api_snapshot::usage::{AWAKE_PER_NAMESPACE_MAX, LIST_MAX};
use api_telemetry::metrics::DurationHistogram;
use parking_lot::Mutex;
use tokio::sync::{Notify, Semaphore};

use super::{BackendHandle, Backends};
use crate::base::cause::Cause;
use crate::tenancy::quota::Quota;
use crate::tenancy::scheduler::with_current;

/// Requests that can wait for one backend.
const HELD_MAX: usize = 100;
/// Requests that can wait for all backends. A tenant can use half of what is free.
const HELD_TOTAL_MAX: usize = 1024;
/// Reports that list a backend after its last request. The leader can miss single reports.
const AWAKE_REPORTS: u8 = 4;
/// Time after the timeout of the last waiting page in which a request still belongs to the same start.
const SAME_START: Duration = Duration::from_secs(60);

/// The backends that scale to zero.
#[derive(Debug)]
pub(crate) struct WakeableBackends {
    all: Mutex<HashMap<BackendKey, Arc<WakeableBackend>>>,
    total_places: Arc<Quota>,
    /// The first request for a backend has begun to wait.
    pub(crate) waking: Notify,
    pub(crate) waits: DurationHistogram,
}

/// A backend that scales to zero. Its variants share this.
#[derive(Debug)]
pub(super) struct WakeableBackend {
    timeout_ms: AtomicU32,
    places: Semaphore,
    /// Number of reports that must still list it as awake.
    awake_reports: AtomicU8,
    pages: Mutex<Option<WaitingPages>>,
    changed: Notify,
    wakeables: std::sync::Weak<WakeableBackends>,
}

/// The first and the last request for a waiting page during one start of a backend.
#[derive(Debug, Clone, Copy)]
struct WaitingPages {
    first: Instant,
    last: Instant,
}

impl WakeableBackends {
    pub(super) fn new() -> Arc<Self> {
        Arc::new(Self {
            all: Mutex::default(),
            total_places: Quota::new(HELD_TOTAL_MAX),
            waking: Notify::new(),
            waits: DurationHistogram::default(),
        })
    }

    /// Sets whether a backend scales to zero, and how long requests wait for it.
    pub(super) fn set(
        self: &Arc<Self>,
        key: &BackendKey,
        timeout_ms: Option<u32>,
    ) -> Option<Arc<WakeableBackend>> {
        let mut all = self.all.lock();
        let Some(timeout_ms) = timeout_ms else {
            all.remove(key);
            return None;
        };
        let wakeable = all.entry(key.clone()).or_insert_with(|| {
            Arc::new(WakeableBackend {
                timeout_ms: AtomicU32::default(),
                places: Semaphore::new(HELD_MAX),
                awake_reports: AtomicU8::default(),
                pages: Mutex::default(),
                changed: Notify::new(),
                wakeables: Arc::downgrade(self),
            })
        });
        wakeable.timeout_ms.store(timeout_ms, Relaxed);
        Some(Arc::clone(wakeable))
    }

    /// The backends that the operator must start.
    pub(crate) fn wanted(&self) -> Vec<BackendKey> {
        let (all, now) = (self.all.lock(), Instant::now());
        let held = all.iter().filter(|(_, wakeable)| wakeable.held() > 0);
        let with_page = all
            .iter()
            .filter(|(_, wakeable)| wakeable.held() == 0 && wakeable.has_recent_page(now));
        let with_page = bounded(with_page.map(|(key, _)| key));
        held.map(|(key, _)| key.clone())
            .chain(with_page)
            .take(LIST_MAX)
            .collect()
    }

    /// The backends for which requests wait, with their number.
    pub(crate) fn held(&self) -> Vec<(BackendKey, usize)> {
        let all = self.all.lock();
        let held = all.iter().filter(|(_, wakeable)| wakeable.held() > 0);
        held.map(|(key, wakeable)| (key.clone(), wakeable.held()))
            .collect()
    }
}

impl WakeableBackend {
    pub(super) fn mark_used(&self) {
        self.awake_reports.store(AWAKE_REPORTS, Relaxed);
    }

    /// `has_run` is whether the backend had an endpoint before the change or has one now.
    pub(super) fn endpoints_changed(&self, has_run: bool) {
        if has_run {
            *self.pages.lock() = None;
        }
        self.changed.notify_waiters();
    }

    /// A waiting page asks for the start as long as a held request would.
    fn has_recent_page(&self, now: Instant) -> bool {
        self.pages
            .lock()
            .is_some_and(|pages| now < pages.last + self.timeout())
    }

    /// Records a request for a waiting page. A backend that never starts must not hide behind the page, so the timeout applies.
    fn record_page(&self, now: Instant) -> Cause {
        let (mut pages, timeout) = (self.pages.lock(), self.timeout());
        let current = pages.filter(|pages| now < pages.last + timeout + SAME_START);
        let first = current.map_or(now, |pages| pages.first);
        *pages = Some(WaitingPages { first, last: now });
        if now < first + timeout {
            Cause::Asleep
        } else {
            Cause::WakeTimeout
        }
    }

    fn timeout(&self) -> Duration {
        Duration::from_millis(self.timeout_ms.load(Relaxed).into())
    }

    fn held(&self) -> usize {
        HELD_MAX - self.places.available_permits()
    }
}

impl Backends {
    /// The backends that scale to zero and have had traffic recently. Call it once for each report.
    pub(crate) fn take_awake(&self) -> Vec<BackendKey> {
        let all = self.wakeables.all.lock();
        let awake = all.iter().filter(|(key, wakeable)| {
            let plain = self.cells.lock().get(key).cloned();
            for backend in plain.into_iter().chain(self.variants_of(key)) {
                backend.0.endpoints.load().report_use();
            }
            let reports = &wakeable.awake_reports;
            reports
                .fetch_update(Relaxed, Relaxed, |left| left.checked_sub(1))
                .is_ok()
        });
        bounded(awake.map(|(key, _)| key))
    }
}

/// A list for a report. One namespace cannot fill it.
fn bounded<'k>(backends: impl Iterator<Item = &'k BackendKey>) -> Vec<BackendKey> {
    let mut counts: HashMap<&str, usize> = HashMap::new();
    let listed = backends.filter(|key| {
        let count = counts.entry(&key.namespace).or_default();
        *count += 1;
        *count <= AWAKE_PER_NAMESPACE_MAX
    });
    listed.take(LIST_MAX).cloned().collect()
}

impl BackendHandle {
    /// Whether it scales to zero and has no endpoint.
    pub(crate) fn is_asleep(&self) -> bool {
        let endpoints = self.0.endpoints.load();
        endpoints.wakeable.is_some() && endpoints.all.is_empty()
    }

    /// Asks for the start of a backend that is asleep, and returns why the request ends now.
    pub(crate) fn wake_without_waiting(&self) -> Cause {
        let (endpoints, now) = (self.0.endpoints.load(), Instant::now());
        let Some(wakeable) = &endpoints.wakeable else {
            return Cause::NoEndpoint;
        };
        let is_first = !wakeable.has_recent_page(now);
        let cause = wakeable.record_page(now);
        if is_first && let Some(wakeables) = wakeable.wakeables.upgrade() {
            wakeables.waking.notify_one();
        }
        cause
    }

    /// Waits while it is asleep. `remaining` is the time until the timeout of the rule. Cancel safe.
    ///
    /// # Errors
    /// If too many requests wait, or no endpoint appears in time.
    pub(crate) async fn wait_until_awake(&self, remaining: Option<Duration>) -> Result<(), Cause> {
        let wakeable = self
            .0
            .endpoints
            .load()
            .wakeable
            .clone()
            .ok_or(Cause::NoEndpoint)?;
        let wakeables = wakeable.wakeables.upgrade().ok_or(Cause::NoEndpoint)?;
        wakeable.mark_used();
        let (is_first, begun) = (wakeable.held() == 0, Instant::now());
        let _place = wakeable
            .places
            .try_acquire()
            .map_err(|_| Cause::WakeOverflow)?;
        let tenant = with_current(|queue| queue.tenant.id.to_string());
        let mut part = wakeables.total_places.part(&tenant.unwrap_or_default());
        if !part.grow(1) {
            return Err(Cause::WakeOverflow);
        }
        if is_first {
            wakeables.waking.notify_one();
        }
        let timeout = wakeable.timeout();
        let (timeout, cause) = match remaining {
            Some(remaining) if remaining < timeout => (remaining, Cause::UpstreamTimeout),
            _ => (timeout, Cause::WakeTimeout),
        };
        loop {
            // Before the check, so that no change is missed.
            let changed = pin!(wakeable.changed.notified());
            if !self.is_asleep() {
                wakeables.waits.record(begun.elapsed());
                return Ok(());
            }
            tokio::time::timeout_at((begun + timeout).into(), changed)
                .await
                .map_err(|_| cause)?;
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    #[test]
    fn the_timeout_of_waiting_pages_begins_again_with_each_start() {
        let key = BackendKey::new("a", "app", 80);
        let backend = WakeableBackends::new().set(&key, Some(30_000)).unwrap();
        let begun = Instant::now();
        let at = |second| begun + Duration::from_secs(second);
        let flag = |second| backend.record_page(at(second)).flag();
        assert_eq!(
            [0, 29, 30, 119, 209].map(flag),
            ["WA", "WA", "WT", "WT", "WA"]
        );
        assert!(backend.has_recent_page(at(238)) && !backend.has_recent_page(at(239)));
        backend.endpoints_changed(false);
        assert_eq!(flag(240), "WT");
        backend.endpoints_changed(true);
        assert_eq!(flag(241), "WA");
    }

    #[test]
    fn the_waiting_pages_of_one_namespace_leave_room_in_the_report() {
        let all = WakeableBackends::new();
        let other = BackendKey::new("b", "app", 80);
        let many = (0..LIST_MAX).map(|port| BackendKey::new("a", "app", port as u16));
        for key in many.chain([other.clone()]) {
            all.set(&key, Some(600_000))
                .unwrap()
                .record_page(Instant::now());
        }
        assert_eq!(all.wanted().len(), AWAKE_PER_NAMESPACE_MAX + 1);
        assert!(all.wanted().contains(&other));
    }
}
