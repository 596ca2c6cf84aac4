//! Delays between retries of a watch.

use std::hash::{BuildHasher, RandomState};
use std::time::Duration;

use super::WatchError;
use crate::jitter::between;

const DELAYS: api::Backoff = if cfg!(test) {
    api::Backoff::new(Duration::from_millis(1), Duration::from_millis(50))
} else {
    api::Backoff::new(Duration::from_millis(200), Duration::from_secs(5))
};
/// Delays while each attempt costs the API server work that it cannot do. A server that is down
/// loses nothing by an attempt, and should be found soon after its start.
const OVERLOAD_DELAYS: api::Backoff =
    api::Backoff::new(Duration::from_millis(200), Duration::from_secs(30));

/// Exponential back-off with jitter, so that watches do not all return at once to an API server that has restarted.
#[derive(Debug, Default)]
pub(super) struct Backoff {
    failures: u32,
    /// The last failures in a row that were caused by a server in trouble.
    overloads: u32,
    retry_after: Duration,
}

impl Backoff {
    /// Failures since the last success.
    pub(super) fn failures(&self) -> u32 {
        self.failures
    }

    /// Records the error that the next delay follows.
    pub(super) fn note(&mut self, error: &WatchError) {
        self.retry_after = error.retry_after();
        self.overloads = if error.is_overload() || error.code() >= Some(500) {
            self.overloads.saturating_add(1)
        } else {
            0
        };
    }

    /// Counts a failure and returns the delay before the next attempt.
    pub(super) fn next_delay(&mut self) -> Duration {
        let random = RandomState::new().hash_one(self.failures);
        let delay = match self.overloads.checked_sub(1) {
            Some(earlier) => OVERLOAD_DELAYS.delay_with_jitter(earlier, random),
            None => DELAYS.delay_with_jitter(self.failures, random),
        };
        self.failures = self.failures.saturating_add(1);
        let asked = std::mem::take(&mut self.retry_after);
        delay.max(between(asked..asked + asked / 2))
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
        let status = serde_json::json!({"code": 429, "details": {"retryAfterSeconds": 90}});
        let overload = WatchError::Refused(serde_json::from_value(status).expect("a status"));
        backoff.note(&overload);
        assert!((90..=135).contains(&backoff.next_delay().as_secs()));
        for _ in 0..10 {
            backoff.note(&WatchError::Incomplete);
        }
        assert!((15..=30).contains(&backoff.next_delay().as_secs()));
        backoff.note(&WatchError::InvalidVersion(String::new()));
        assert!(backoff.next_delay() <= DELAYS.max);
    }
}
