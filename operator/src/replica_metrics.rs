//! Whether this replica leads, and the room on its disk. They are read at each collection, so they stay current while the pipeline waits.

use std::path::PathBuf;

use api_telemetry::metrics::{Sink, Source};
use api_telemetry::names;
use operator_consensus::Leadership;
use tokio::sync::watch;

pub(crate) struct ReplicaMetrics {
    pub(crate) leadership: watch::Receiver<Leadership>,
    pub(crate) data: PathBuf,
}

impl Source for ReplicaMetrics {
    fn collect(&self, sink: &mut dyn Sink) {
        sink.gauge(names::LEADER, &[], self.leadership.borrow().leads.into());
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
