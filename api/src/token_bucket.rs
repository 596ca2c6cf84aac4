//! A token bucket: limits a rate over time and allows bursts after a pause. [pure]

use std::time::Duration;

/// A token bucket. Times are relative to any fixed point. A time before the latest one adds no
/// tokens, so a caller may read its clock before it waits for a lock.
#[derive(Debug)]
pub struct TokenBucket {
    tokens_per_sec: f64,
    burst: f64,
    tokens: f64,
    filled_at: Duration,
}

impl TokenBucket {
    /// A full bucket.
    pub fn new(tokens_per_sec: f64, burst: f64, now: Duration) -> Self {
        Self {
            tokens_per_sec,
            burst,
            tokens: burst,
            filled_at: now,
        }
    }

    /// Reserves a token and returns the time until it is available.
    pub fn reserve(&mut self, now: Duration) -> Duration {
        self.refill(now);
        self.tokens -= 1.0;
        if self.tokens >= 0.0 {
            Duration::ZERO
        } else {
            Duration::from_secs_f64(-self.tokens / self.tokens_per_sec)
        }
    }

    /// Whether a token is available.
    pub fn has_token(&mut self, now: Duration) -> bool {
        self.refill(now);
        self.tokens >= 1.0
    }

    /// Takes a token if one is available.
    pub fn try_take(&mut self, now: Duration) -> bool {
        let is_available = self.has_token(now);
        if is_available {
            self.tokens -= 1.0;
        }
        is_available
    }

    /// The part of the burst that is available: 1 if the bucket is full.
    pub fn fraction_available(&mut self, now: Duration) -> f64 {
        self.refill(now);
        self.tokens / self.burst
    }

    fn refill(&mut self, now: Duration) {
        let elapsed = now.saturating_sub(self.filled_at).as_secs_f64();
        self.tokens = (self.tokens + elapsed * self.tokens_per_sec).min(self.burst);
        self.filled_at = self.filled_at.max(now);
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

    #[test]
    fn a_burst_is_admitted_and_then_a_constant_rate() {
        let mut bucket = TokenBucket::new(2.0, 10.0, Duration::ZERO);
        let mut admitted = |seconds: f64| {
            let at = Duration::from_secs_f64(seconds);
            (0..100).filter(|_| bucket.try_take(at)).count()
        };
        assert_eq!(admitted(1.0), 10);
        assert_eq!(admitted(1.0), 0);
        assert_eq!(admitted(2.0), 2);
        assert_eq!(admitted(1.5), 0, "an earlier time adds nothing");
        assert_eq!(admitted(4.1), 4);
        assert_eq!(admitted(1000.0), 10);
    }
}
