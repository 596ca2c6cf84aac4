//! Whether this replica leads, the age and the level of its state, and the room on its disk. They are read at each collection,
//! so they stay current while the pipeline waits.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use api_telemetry::metrics::{Sink, Source};
use api_telemetry::names;
use operator_consensus::Log;
use operator_pipeline::{Output, Overview, ReplicatedState};
use parking_lot::RwLock;

use crate::replica::monitor::free_part;

pub(crate) struct ReplicaMetrics {
    pub(crate) node: Arc<dyn Log<Output>>,
    pub(crate) overview: Arc<RwLock<Overview>>,
    pub(crate) started: Instant,
    pub(crate) data: PathBuf,
    pub(crate) state: ReplicatedState,
    pub(crate) divergences: Arc<AtomicU64>,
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
        if let Some(free) = free_part(&self.data) {
            sink.gauge(names::DATA_FREE, &[], free);
        }
        let diverged = self.state.replicas.comparison().diverged.len();
        sink.gauge(names::REPLICAS_DIVERGED, &[], diverged as f64);
        sink.counter(
            names::DIVERGENCES,
            &[],
            self.divergences.load(Ordering::Relaxed),
        );
        sink.counter(
            names::ENTRIES_SKIPPED,
            &[],
            self.state.skipped.load(Ordering::Relaxed),
        );
        sink.gauge(
            names::FORMAT_LEVEL,
            &[],
            self.state.snapshot.read().level().0.into(),
        );
    }
}
