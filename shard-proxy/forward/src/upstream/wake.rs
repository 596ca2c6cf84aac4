//! Holds requests for a backend that is scaled to zero, until it has an endpoint. Their bodies stay with the clients.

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
use crate::cause::Cause;
use crate::quota::Quota;
use crate::scheduler::with_current;

/// Requests that can wait for one backend.
const HELD_MAX: usize = 100;
/// Requests that can wait for all backends. A tenant can use half of what is free.
const HELD_TOTAL_MAX: usize = 1024;
/// Reports that list a backend after its last request. The leader can miss single reports.
const AWAKE_REPORTS: u8 = 4;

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
    pub(super) changed: Notify,
    wakeables: std::sync::Weak<WakeableBackends>,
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
                changed: Notify::new(),
                wakeables: Arc::downgrade(self),
            })
        });
        wakeable.timeout_ms.store(timeout_ms, Relaxed);
        Some(Arc::clone(wakeable))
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

    fn held(&self) -> usize {
        HELD_MAX - self.places.available_permits()
    }
}

impl Backends {
    /// The backends that scale to zero and have had traffic recently. Call it once for each report.
    pub(crate) fn take_awake(&self) -> Vec<BackendKey> {
        let all = self.wakeables.all.lock();
        let awake = all.iter().filter(|(key, wakeable)| {
            let was_used = wakeable
                .awake_reports
                .fetch_update(Relaxed, Relaxed, |left| left.checked_sub(1));
            was_used.is_ok() || self.has_in_flight(key)
        });
        let mut counts: HashMap<&str, usize> = HashMap::new();
        let listed = awake.filter(|(key, _)| {
            let count = counts.entry(&key.namespace).or_default();
            *count += 1;
            *count <= AWAKE_PER_NAMESPACE_MAX
        });
        listed.map(|(key, _)| key.clone()).take(LIST_MAX).collect()
    }
}

impl BackendHandle {
    /// Whether it scales to zero and has no endpoint.
    pub(crate) fn is_asleep(&self) -> bool {
        let endpoints = self.0.endpoints.load();
        endpoints.wakeable.is_some() && endpoints.all.is_empty()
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
        let timeout = Duration::from_millis(wakeable.timeout_ms.load(Relaxed).into());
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
