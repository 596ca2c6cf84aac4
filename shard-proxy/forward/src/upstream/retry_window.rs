//! The `retryConstraint` of an XBackendTrafficPolicy (GEP-3388). All workers of a shard share the counts. [pure]

use std::time::Instant;

use api_snapshot::facts::RetryConstraint;
use parking_lot::Mutex;

/// A window moves in steps of this part of its length.
const BUCKETS: u64 = 10;

/// The recent attempts and retries of a backend.
#[derive(Debug)]
pub(super) struct RetryWindow {
    pub(super) constraint: RetryConstraint,
    began: Instant,
    counts: Mutex<Counts>,
}

#[derive(Debug, Default)]
struct Counts {
    /// Including retries.
    attempts: SlidingCount,
    retries: SlidingCount,
    /// The same retries, in the interval of the minimum rate.
    recent_retries: SlidingCount,
}

impl RetryWindow {
    pub(super) fn new(constraint: RetryConstraint, now: Instant) -> Self {
        Self {
            constraint,
            began: now,
            counts: Mutex::default(),
        }
    }

    pub(super) fn count_attempt(&self, now: Instant) {
        self.counts
            .lock()
            .attempts
            .add(self.step(now, self.constraint.interval_ms));
    }

    /// Counts a retry if it is within the share or within the minimum rate.
    pub(super) fn take_retry(&self, now: Instant) -> bool {
        let RetryConstraint {
            percent,
            interval_ms,
            min_retries,
            min_interval_ms,
        } = self.constraint;
        let (step, recent_step) = (self.step(now, interval_ms), self.step(now, min_interval_ms));
        let mut counts = self.counts.lock();
        let is_permitted = counts.recent_retries.sum(recent_step) < min_retries.into()
            || (counts.retries.sum(step) + 1) * 100
                <= (counts.attempts.sum(step) + 1) * u64::from(percent);
        if is_permitted {
            counts.retries.add(step);
            counts.recent_retries.add(recent_step);
        }
        is_permitted
    }

    fn step(&self, now: Instant, interval_ms: u64) -> u64 {
        (now - self.began).as_millis() as u64 * BUCKETS / interval_ms.max(1)
    }
}

/// A ring of steps with their counts.
#[derive(Debug, Default)]
struct SlidingCount([(u64, u64); BUCKETS as usize]);

impl SlidingCount {
    fn add(&mut self, step: u64) {
        let (counted_step, count) = &mut self.0[(step % BUCKETS) as usize];
        if *counted_step < step {
            (*counted_step, *count) = (step, 0);
        }
        *count += 1;
    }

    fn sum(&self, step: u64) -> u64 {
        self.0
            .iter()
            .filter(|(counted_step, _)| counted_step + BUCKETS > step)
            .map(|(_, count)| count)
            .sum()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn retries_are_a_share_of_recent_attempts_or_within_the_minimum_rate() {
        let began = Instant::now();
        let window = RetryWindow::new(
            RetryConstraint {
                percent: 20,
                interval_ms: 10_000,
                min_retries: 3,
                min_interval_ms: 1000,
            },
            began,
        );
        let retries_after = |seconds, requests| {
            let now = began + Duration::from_secs(seconds);
            (0..requests).for_each(|_| window.count_attempt(now));
            (0..1000)
                .take_while(|_| window.take_retry(now))
                .inspect(|_| window.count_attempt(now))
                .count()
        };
        assert_eq!(retries_after(0, 800), 200);
        assert_eq!(retries_after(1, 1), 3);
        assert_eq!(retries_after(1, 1), 0);
        (0..800).for_each(|_| window.count_attempt(began + Duration::from_secs(2)));
        assert_eq!(retries_after(12, 40), 10, "old requests do not count");
    }
}
