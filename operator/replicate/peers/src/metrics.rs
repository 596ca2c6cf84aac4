//! Counters of the transport.

use std::sync::atomic::{AtomicU64, Ordering};

use api_telemetry::metrics::{Sink, Source};
use api_telemetry::names;

/// Counters of one transport.
#[derive(Debug, Default)]
pub(crate) struct Metrics {
    /// Messages dropped because the queue was full.
    pub(crate) dropped_full: AtomicU64,
    /// Messages dropped because the peer was not reachable.
    pub(crate) dropped_down: AtomicU64,
    /// Messages dropped because the peer is not in the directory.
    pub(crate) dropped_unknown: AtomicU64,
    /// Messages dropped because they were too large.
    pub(crate) dropped_large: AtomicU64,
    pub(crate) connects: AtomicU64,
    pub(crate) connects_failed: AtomicU64,
    /// Rejected connections and calls of peers.
    pub(crate) rejected: AtomicU64,
    pub(crate) snapshots_sent: AtomicU64,
    pub(crate) snapshots_not_sent: AtomicU64,
    pub(crate) snapshots_received: AtomicU64,
    pub(crate) snapshots_not_received: AtomicU64,
    /// Events sent in the current call to the leader.
    pub(crate) relay_sent: AtomicU64,
    /// Events of this call that the leader has acknowledged.
    pub(crate) relay_acknowledged: AtomicU64,
    /// Calls to the leader that ended.
    pub(crate) relay_ended: AtomicU64,
    /// Events received from followers.
    pub(crate) relay_received: AtomicU64,
}

impl Source for Metrics {
    fn collect(&self, sink: &mut dyn Sink) {
        let get = |count: &AtomicU64| count.load(Ordering::Relaxed);
        for (cause, count) in [
            ("full", &self.dropped_full),
            ("down", &self.dropped_down),
            ("unknown", &self.dropped_unknown),
            ("large", &self.dropped_large),
        ] {
            let labels = [("cause", cause)];
            sink.counter(names::PEER_MESSAGES_DROPPED, &labels, get(count));
        }
        for (desc, outcome, count) in [
            (names::PEER_CONNECTS, "opened", &self.connects),
            (names::PEER_CONNECTS, "failed", &self.connects_failed),
            (names::PEER_SNAPSHOTS, "sent", &self.snapshots_sent),
            (names::PEER_SNAPSHOTS, "not_sent", &self.snapshots_not_sent),
            (names::PEER_SNAPSHOTS, "received", &self.snapshots_received),
            (
                names::PEER_SNAPSHOTS,
                "not_received",
                &self.snapshots_not_received,
            ),
        ] {
            sink.counter(desc, &[("outcome", outcome)], get(count));
        }
        for (desc, count) in [
            (names::PEER_REFUSED, &self.rejected),
            (names::RELAY_ENDS, &self.relay_ended),
            (names::RELAY_RECEIVED, &self.relay_received),
        ] {
            sink.counter(desc, &[], get(count));
        }
        let waiting = get(&self.relay_sent).saturating_sub(get(&self.relay_acknowledged));
        sink.gauge(names::RELAY_WAITING, &[], waiting as f64);
    }
}
