//! Metrics of the writes.

use std::sync::atomic::{AtomicU64, Ordering};

use api_telemetry::metrics::{Sink, Source};
use api_telemetry::names;

/// Counts written objects and failed writes.
#[derive(Debug, Default)]
pub(crate) struct Metrics {
    pub(crate) written: AtomicU64,
    pub(crate) deleted: AtomicU64,
    /// Writes that the API server has refused.
    pub(crate) refused: AtomicU64,
    /// Temporary failures.
    pub(crate) failed: AtomicU64,
    /// Current length of the longer work queue.
    pub(crate) waiting: AtomicU64,
    /// Gateways with stale EndpointSlices.
    pub(crate) stale: AtomicU64,
}

impl Source for Metrics {
    fn collect(&self, sink: &mut dyn Sink) {
        for (result, count) in [
            ("written", &self.written),
            ("deleted", &self.deleted),
            ("refused", &self.refused),
            ("failed", &self.failed),
        ] {
            let count = count.load(Ordering::Relaxed);
            sink.counter(names::INFRASTRUCTURE_WRITES, &[("result", result)], count);
        }
        let waiting = self.waiting.load(Ordering::Relaxed);
        sink.gauge(names::INFRASTRUCTURE_WAITING, &[], waiting as f64);
        let stale = self.stale.load(Ordering::Relaxed);
        sink.gauge(names::INFRASTRUCTURE_STALE, &[], stale as f64);
    }
}
