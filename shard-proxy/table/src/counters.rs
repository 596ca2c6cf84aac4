//! The requests of a route. These counters are the only mutable part of a table; they are here so that a request needs no second lookup.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

use api_snapshot::slo::RequestCounts;

/// Requests that have not been collected yet. A new version of a rule keeps the counters, and the rules of a route usually share them.
#[derive(Debug, Default)]
pub struct RouteCounters {
    total: AtomicU64,
    failed: AtomicU64,
    slow: AtomicU64,
    recent: AtomicU64,
}

impl RouteCounters {
    /// Counts a request.
    #[inline]
    pub fn count(&self, has_failed: bool, is_slow: bool) {
        self.total.fetch_add(1, Relaxed);
        if has_failed {
            self.failed.fetch_add(1, Relaxed);
        }
        if is_slow {
            self.slow.fetch_add(1, Relaxed);
        }
    }

    /// The requests since the last call.
    pub fn take(&self) -> RequestCounts {
        let [total, failed, slow] =
            [&self.total, &self.failed, &self.slow].map(|count| count.swap(0, Relaxed));
        self.recent.fetch_add(total, Relaxed);
        RequestCounts {
            total,
            failed,
            slow,
        }
    }

    /// The sum of all requests that [`RouteCounters::take`] has returned since the last call of this function.
    pub fn take_recent(&self) -> u64 {
        self.recent.swap(0, Relaxed)
    }
}
