//! A rate with a burst of one second: the generic cell rate algorithm (ITU-T I.371).

use std::sync::LazyLock;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

/// Times are nanoseconds since this instant, so that they fit into an atomic.
static EPOCH: LazyLock<Instant> = LazyLock::new(Instant::now);

/// A rate that all workers share. It needs no timer and no lock.
#[derive(Debug, Default)]
pub(crate) struct Rate {
    /// The bits of an `f64`; 0 without a limit.
    nanos_per_unit: AtomicU64,
    /// How far `used_until` can be in the future.
    burst_nanos: AtomicU64,
    /// The time at which all units so far would have been used at exactly this rate.
    used_until: AtomicU64,
    /// Units that were requested, including refused ones.
    demand: AtomicU64,
}

impl Rate {
    /// Sets the rate to a share of `per_sec`. The burst is that of the whole rate, because all requests can arrive on one connection.
    pub(super) fn set(&self, per_sec: Option<f64>, share: f64) {
        let now = EPOCH.elapsed().as_nanos() as u64;
        let burst = 1e9 / share;
        let burst_before = self.burst_nanos.swap(burst as u64, Relaxed).max(1);
        // The same part of the burst stays used.
        let scaled =
            |ahead: u64| now.saturating_add((ahead as f64 * burst / burst_before as f64) as u64);
        self.used_until.update(Relaxed, Relaxed, |until| {
            until.checked_sub(now).map_or(until, scaled)
        });
        self.nanos_per_unit.store(
            per_sec.map_or(0, |per_sec| (burst / per_sec).to_bits()),
            Relaxed,
        );
    }

    /// Forgets the units so far, so that a higher budget takes effect at once.
    pub(super) fn reset(&self) {
        self.used_until.store(0, Relaxed);
    }

    pub(super) fn has_demand(&self) -> bool {
        self.demand.load(Relaxed) != 0
    }

    pub(super) fn take_demand(&self) -> u64 {
        self.demand.swap(0, Relaxed)
    }

    #[inline]
    pub(crate) fn is_limited(&self) -> bool {
        self.nanos_per_unit.load(Relaxed) != 0
    }

    /// Takes units, unless the burst is used up.
    pub(super) fn try_take(&self, units: u64, now: Instant) -> bool {
        let (cost, now) = (self.cost(units), nanos(now));
        let take = |until: u64| {
            (until < now + self.burst_nanos.load(Relaxed))
                .then(|| until.max(now).saturating_add(cost))
        };
        self.used_until.fetch_update(Relaxed, Relaxed, take).is_ok()
    }

    /// Takes units in any case. Returns how long the caller must wait to keep the rate.
    pub(crate) fn reserve(&self, units: u64, now: Instant) -> Duration {
        let (cost, now) = (self.cost(units), nanos(now));
        let after = |until: u64| until.max(now).saturating_add(cost);
        let before = self.used_until.update(Relaxed, Relaxed, after);
        Duration::from_nanos(after(before).saturating_sub(now + self.burst_nanos.load(Relaxed)))
    }

    fn cost(&self, units: u64) -> u64 {
        self.demand.fetch_add(units, Relaxed);
        (f64::from_bits(self.nanos_per_unit.load(Relaxed)) * units as f64) as u64
    }
}

fn nanos(time: Instant) -> u64 {
    time.saturating_duration_since(*EPOCH).as_nanos() as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_admits_the_rate_and_one_burst() {
        // Offered per second, and admitted in 10 s at a rate of 100.
        for (offered, expected) in [(50, 500), (100, 1000), (2000, 1100)] {
            let rate = Rate::default();
            rate.set(Some(100.0), 1.0);
            let times = (0..10 * offered)
                .map(|number| *EPOCH + Duration::from_secs(number) / offered as u32);
            assert_eq!(times.filter(|now| rate.try_take(1, *now)).count(), expected);
            assert_eq!(rate.take_demand(), 10 * offered);
        }
    }

    #[test]
    fn a_reservation_waits_for_those_before_it() {
        let rate = Rate::default();
        rate.set(Some(1000.0), 1.0);
        let waits = [1000, 500, 500].map(|units| rate.reserve(units, *EPOCH).as_millis());
        assert_eq!(waits, [0, 500, 1000]);
        rate.reset();
        assert_eq!(rate.reserve(1, *EPOCH), Duration::ZERO);
    }

    #[test]
    fn one_shard_permits_the_whole_burst_and_a_new_share_adds_none() {
        let rate = Rate::default();
        rate.set(Some(50.0), 0.25);
        let now = Instant::now();
        let taken = |at| (0..100).filter(|_| rate.try_take(1, at)).count();
        assert_eq!(taken(now), 50);
        rate.set(Some(50.0), 1.0);
        assert_eq!(taken(now - Duration::from_millis(1)), 0);
        assert_eq!(taken(Instant::now() + Duration::from_secs(1)), 50);
    }
}
