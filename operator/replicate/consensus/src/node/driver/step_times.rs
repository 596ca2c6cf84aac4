//! Where a step of Raft's thread has spent its time.

use std::time::Duration;

/// A longer step is logged. It equals the default tick.
const SLOW_STEP: Duration = Duration::from_millis(100);

/// The parts of the current step that grow with the load.
#[derive(Debug, Default)]
pub(super) struct StepTimes {
    /// Writing and syncing entries.
    pub(super) writing: Duration,
    /// In the state machine and the observer.
    pub(super) applying: Duration,
    pub(super) applied_bytes: usize,
}

impl StepTimes {
    /// The parts in this debug line distinguish a slow disk from a lack of CPU.
    pub(super) fn log_if_slow(&self, took: Duration) {
        if took > SLOW_STEP {
            tracing::debug!(?took, writing = ?self.writing, applying = ?self.applying, applied_bytes = self.applied_bytes, "slow step of raft's thread");
        }
    }
}
