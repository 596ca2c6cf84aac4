//! Limits how often a warning is logged, because a peer can cause one for each request.

use std::cell::Cell;
use std::time::{Duration, Instant};

/// The time of the last warning of one kind.
#[derive(Debug, Default)]
pub(crate) struct LogPause(Cell<Option<Instant>>);

impl LogPause {
    /// Whether the last warning is at least `pause` old. If so, the caller logs one, and the next pause begins.
    pub(crate) fn permits(&self, pause: Duration) -> bool {
        let is_over = self.0.get().is_none_or(|at| at.elapsed() >= pause);
        if is_over {
            self.0.set(Some(Instant::now()));
        }
        is_over
    }
}
