//! Whether this replica leads, the age of its state, and the room on its disk. They are read at each collection,
//! so they stay current while the pipeline waits.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Instant;

use api_telemetry::metrics::{Sink, Source};
use api_telemetry::names;
use operator_consensus::Node;
use operator_pipeline::{Output, Overview};
use parking_lot::RwLock;

pub(crate) struct ReplicaMetrics {
    pub(crate) node: Arc<Node<Output>>,
    pub(crate) overview: Arc<RwLock<Overview>>,
    pub(crate) started: Instant,
    pub(crate) data: PathBuf,
}

impl Source for ReplicaMetrics {
    fn collect(&self, sink: &mut dyn Sink) {
        let lease = self
            .overview
            .read()
            .term
            .and_then(|term| self.node.lease(term));
        sink.gauge(
            names::LEADER,
            &[],
            lease.is_some_and(|rest| !rest.is_zero()).into(),
        );
        let age = self
            .node
            .state_age()
            .unwrap_or_else(|| self.started.elapsed());
        sink.gauge(names::STATE_AGE, &[], age.as_secs_f64());
        if let Ok(volume) = rustix::fs::statvfs(&self.data) {
            // As in `df`, without the blocks that are reserved for root.
            let usable = volume.f_blocks.saturating_sub(volume.f_bfree) + volume.f_bavail;
            sink.gauge(
                names::DATA_FREE,
                &[],
                volume.f_bavail as f64 / usable.max(1) as f64,
            );
        }
    }
}
