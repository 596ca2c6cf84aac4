//! The pause between two attempts to connect.

use std::hash::{BuildHasher, RandomState};
use std::time::Duration;

/// An election takes longer than the longest pause.
const PAUSES: api::Backoff =
    api::Backoff::new(Duration::from_millis(25), Duration::from_millis(800));
/// A connection that lasted longer than this resets the pause.
const RESET_AFTER: Duration = Duration::from_secs(2);

/// Exponential back-off with jitter.
#[derive(Debug, Default)]
pub(crate) struct Backoff {
    failures: u32,
}

impl Backoff {
    /// Returns the pause after a connection or an attempt that lasted `lasted`.
    pub(crate) fn next(&mut self, lasted: Duration) -> Duration {
        if lasted > RESET_AFTER {
            self.failures = 0;
        }
        let random = RandomState::new().hash_one(self.failures);
        let pause = PAUSES.delay_with_jitter(self.failures, random);
        self.failures = self.failures.saturating_add(1);
        pause
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_pause_grows_to_a_limit_and_a_long_connection_resets_it() {
        let mut backoff = Backoff::default();
        let pauses: Vec<Duration> = (0..10).map(|_| backoff.next(Duration::ZERO)).collect();
        assert!(pauses[0] <= PAUSES.min);
        assert!(pauses[9] >= PAUSES.max / 2 && pauses[9] <= PAUSES.max);
        assert!(backoff.next(RESET_AFTER * 2) <= PAUSES.min);
    }
}
