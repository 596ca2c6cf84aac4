//! What the driver's thread tells the handle.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Instant;

use api_telemetry::metrics::{DurationHistogram, Sink, Source};
use api_telemetry::names;
use operator_consensus::Leadership;
use parking_lot::RwLock;
use tokio::sync::watch;

#[derive(Debug, Default)]
pub(crate) struct Published {
    pub(crate) view: RwLock<View>,
    pub(crate) leadership: watch::Sender<Leadership>,
    pub(crate) stopped: watch::Sender<bool>,
    pub(crate) failures: AtomicU64,
    pub(crate) reloads: AtomicU64,
    pub(crate) append_duration: DurationHistogram,
}

#[derive(Debug, Default)]
pub(crate) struct View {
    pub(crate) applied: u64,
    pub(crate) round_at: Option<Instant>,
    /// This replica had all entries at this time.
    pub(crate) current_at: Option<Instant>,
    /// The end of this replica's lease.
    pub(crate) lease_until: Option<Instant>,
    /// The highest format level of each running replica.
    pub(crate) levels: BTreeMap<u64, u32>,
    pub(crate) problem: Option<String>,
}

impl Source for Published {
    fn collect(&self, sink: &mut dyn Sink) {
        sink.counter(names::ETCD_FAILURES, &[], self.failures.load(Relaxed));
        sink.counter(names::ETCD_RELOADS, &[], self.reloads.load(Relaxed));
        sink.histogram(names::ETCD_APPEND, &[], &self.append_duration.value());
    }
}
