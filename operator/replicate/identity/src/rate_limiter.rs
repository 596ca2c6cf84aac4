//! A token bucket.

use parking_lot::Mutex;
use tokio::time::Instant;

/// Admits `burst` events at once, and `per_sec` events per second over time.
pub(crate) struct RateLimiter {
    burst: f64,
    per_sec: f64,
    state: Mutex<State>,
}

struct State {
    available: f64,
    updated: Instant,
}

impl RateLimiter {
    pub(crate) fn new(burst: f64, per_sec: f64) -> Self {
        Self {
            burst,
            per_sec,
            state: Mutex::new(State {
                available: burst,
                updated: Instant::now(),
            }),
        }
    }

    /// Whether an event at `now` is admitted.
    pub(crate) fn admit(&self, now: Instant) -> bool {
        let mut state = self.state.lock();
        // Callers read the clock before they wait for the lock, so `now` can be older than the last update.
        let now = now.max(state.updated);
        let gained = self.per_sec * (now - state.updated).as_secs_f64();
        state.available = self.burst.min(state.available + gained);
        state.updated = now;
        let admitted = state.available >= 1.0;
        if admitted {
            state.available -= 1.0;
        }
        admitted
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn a_burst_is_admitted_and_then_a_constant_rate() {
        let start = Instant::now();
        let limiter = RateLimiter::new(10.0, 2.0);
        let admitted = |seconds: f64| {
            let at = start + Duration::from_secs_f64(seconds);
            (0..100).filter(|_| limiter.admit(at)).count()
        };
        assert_eq!(admitted(1.0), 10);
        assert_eq!(admitted(1.0), 0);
        assert_eq!(admitted(2.0), 2);
        assert_eq!(admitted(1.5), 0, "an earlier time adds nothing");
        assert_eq!(admitted(4.1), 4);
        assert_eq!(admitted(1000.0), 10);
    }
}
