//! Delays between retries of a watch.

use std::hash::{BuildHasher, RandomState};
use std::time::Duration;

const DELAYS: api::Backoff = if cfg!(test) {
    api::Backoff::new(Duration::from_millis(1), Duration::from_millis(50))
} else {
    api::Backoff::new(Duration::from_millis(200), Duration::from_secs(5))
};

/// Exponential back-off with jitter, so that watches do not all return at once to an API server that has restarted.
#[derive(Debug, Default)]
pub(crate) struct Backoff {
    failures: u32,
    retry_after: Duration,
}

impl Backoff {
    /// Failures since the last success.
    pub(crate) fn failures(&self) -> u32 {
        self.failures
    }

    /// Sets the minimum of the next delay, as requested by the API server.
    pub(crate) fn set_retry_after(&mut self, retry_after: Duration) {
        self.retry_after = retry_after;
    }

    /// Counts a failure and returns the delay before the next attempt.
    pub(crate) fn next_delay(&mut self) -> Duration {
        let random = RandomState::new().hash_one(self.failures);
        let delay = DELAYS.delay_with_jitter(self.failures, random);
        self.failures = self.failures.saturating_add(1);
        delay.max(std::mem::take(&mut self.retry_after))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delays_grow_to_a_maximum_and_respect_retry_after() {
        let mut backoff = Backoff::default();
        let mut longest = Duration::ZERO;
        for _ in 0..20 {
            let next = backoff.next_delay();
            assert!(next <= DELAYS.max);
            longest = longest.max(next);
        }
        assert!(longest >= DELAYS.max / 2);
        backoff.set_retry_after(Duration::from_secs(90));
        assert_eq!(backoff.next_delay(), Duration::from_secs(90));
        assert!(backoff.next_delay() <= DELAYS.max);
    }
}
