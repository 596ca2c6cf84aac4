//! A token bucket: limits a rate over time and allows bursts after a pause. [pure]

use std::time::Duration;

/// A token bucket. Times are relative to any fixed point.
#[derive(Debug)]
pub(crate) struct TokenBucket {
    tokens_per_sec: f64,
    burst: f64,
    tokens: f64,
    filled_at: Duration,
}

impl TokenBucket {
    /// A full bucket.
    pub(crate) fn new(tokens_per_sec: f64, burst: f64, now: Duration) -> Self {
        Self {
            tokens_per_sec,
            burst,
            tokens: burst,
            filled_at: now,
        }
    }

    /// Reserves a token and returns the time until it is available.
    pub(crate) fn reserve(&mut self, now: Duration) -> Duration {
        self.refill(now);
        self.tokens -= 1.0;
        if self.tokens >= 0.0 {
            Duration::ZERO
        } else {
            Duration::from_secs_f64(-self.tokens / self.tokens_per_sec)
        }
    }

    /// Whether a token is available.
    pub(crate) fn has_token(&mut self, now: Duration) -> bool {
        self.refill(now);
        self.tokens >= 1.0
    }

    /// Takes a token if one is available.
    pub(crate) fn try_take(&mut self, now: Duration) -> bool {
        let is_available = self.has_token(now);
        if is_available {
            self.tokens -= 1.0;
        }
        is_available
    }

    /// The part of the burst that is available: 1 if the bucket is full.
    pub(crate) fn level(&mut self, now: Duration) -> f64 {
        self.refill(now);
        self.tokens / self.burst
    }

    fn refill(&mut self, now: Duration) {
        let elapsed = now.saturating_sub(self.filled_at).as_secs_f64();
        self.tokens = (self.tokens + elapsed * self.tokens_per_sec).min(self.burst);
        self.filled_at = now;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_burst_passes_at_once_and_later_tokens_are_delayed() {
        let now = Duration::from_secs(5);
        let mut bucket = TokenBucket::new(100.0, 200.0, now);
        for _ in 0..200 {
            assert_eq!(bucket.reserve(now), Duration::ZERO);
        }
        let delay = bucket.reserve(now);
        assert!(delay > Duration::ZERO && delay <= Duration::from_millis(20));
        assert!(!bucket.try_take(now));
        let later = now + Duration::from_secs(60);
        assert_eq!(bucket.reserve(later), Duration::ZERO);
        assert!(bucket.try_take(later));
    }
}
