//! Metrics of a node.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use api_telemetry::metrics::{DurationHistogram, Sink, Source};
use api_telemetry::names;

/// Counters and gauges of one node.
#[derive(Debug, Default)]
pub(crate) struct Metrics {
    pub(crate) commit: DurationHistogram,
    pub(crate) fsync: DurationHistogram,
    /// In microseconds.
    longest_step: AtomicU64,
    pub(crate) applied: AtomicU64,
    pub(crate) log_bytes: AtomicU64,
    /// Proposals and entries refused because a queue or the disk was full.
    pub(crate) refused: AtomicU64,
    pub(crate) snapshot: DurationHistogram,
    pub(crate) snapshots_failed: AtomicU64,
    pub(crate) snapshots_sent: AtomicU64,
    pub(crate) leader_changes: AtomicU64,
    pub(crate) messages_in: AtomicU64,
    pub(crate) messages_out: AtomicU64,
    /// Received while the queue was full.
    pub(crate) messages_dropped: AtomicU64,
}

impl Metrics {
    /// Records a round of the node's thread, during which it sends no heartbeat.
    pub(crate) fn record_step(&self, took: Duration) {
        let micros = u64::try_from(took.as_micros()).unwrap_or(u64::MAX);
        self.longest_step.fetch_max(micros, Ordering::Relaxed);
    }
}

impl Source for Metrics {
    fn collect(&self, sink: &mut dyn Sink) {
        for (desc, histogram) in [
            (names::RAFT_COMMIT_DURATION, &self.commit),
            (names::RAFT_FSYNC_DURATION, &self.fsync),
            (names::RAFT_SNAPSHOT_DURATION, &self.snapshot),
        ] {
            sink.histogram(desc, &[], &histogram.value());
        }
        for (desc, gauge) in [
            (names::RAFT_APPLIED, &self.applied),
            (names::RAFT_LOG_BYTES, &self.log_bytes),
        ] {
            sink.gauge(desc, &[], gauge.load(Ordering::Relaxed) as f64);
        }
        let longest = Duration::from_micros(self.longest_step.load(Ordering::Relaxed));
        sink.gauge(names::RAFT_LONGEST_STEP, &[], longest.as_secs_f64());
        for (desc, counter) in [
            (names::RAFT_PROPOSALS_REFUSED, &self.refused),
            (names::RAFT_SNAPSHOTS_FAILED, &self.snapshots_failed),
            (names::RAFT_SNAPSHOTS_SENT, &self.snapshots_sent),
            (names::RAFT_LEADER_CHANGES, &self.leader_changes),
        ] {
            sink.counter(desc, &[], counter.load(Ordering::Relaxed));
        }
        for (direction, counter) in [
            ("in", &self.messages_in),
            ("out", &self.messages_out),
            ("dropped", &self.messages_dropped),
        ] {
            let labels = [("direction", direction)];
            sink.counter(
                names::RAFT_MESSAGES,
                &labels,
                counter.load(Ordering::Relaxed),
            );
        }
    }
}
