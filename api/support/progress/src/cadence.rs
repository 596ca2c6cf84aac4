//! Periodic timers that expire together. At rest, a wake-up costs more than the work of most loops.

use std::sync::OnceLock;
use std::time::Duration;

use tokio::time::{Instant, Interval, MissedTickBehavior, interval_at, sleep};

/// Only [`runtime`](crate::runtime()) sets it, so that tests and simulations keep exact pauses.
static ORIGIN: OnceLock<Instant> = OnceLock::new();

pub(crate) fn begin() {
    ORIGIN.get_or_init(Instant::now);
}

/// Waits for at most `period`: until the next time at which all loops with this period run.
///
/// Cancel safety: safe.
pub async fn next_period(period: Duration) {
    sleep(period.saturating_sub(elapsed_in(period))).await;
}

/// Ticks at once, and then at the times of [`next_period`]. Missed ticks become one.
pub fn periods(period: Duration) -> Interval {
    let now = Instant::now();
    let mut ticks = interval_at(now.checked_sub(elapsed_in(period)).unwrap_or(now), period);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
    ticks
}

/// The part of the current period that has passed.
fn elapsed_in(period: Duration) -> Duration {
    remainder(
        ORIGIN.get().map(Instant::elapsed).unwrap_or_default(),
        period,
    )
}

fn remainder(time: Duration, period: Duration) -> Duration {
    let nanos = time.as_nanos().checked_rem(period.as_nanos());
    Duration::from_nanos_u128(nanos.unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_short_period_ends_with_each_long_one() {
        let rest = |now, period| {
            let [now, period] = [now, period].map(Duration::from_millis);
            period.saturating_sub(remainder(now, period)).as_millis()
        };
        assert_eq!(
            [rest(4900, 250), rest(4900, 1000), rest(4900, 5000)],
            [100; 3]
        );
        assert_eq!([rest(5000, 250), rest(5001, 1000)], [250, 999]);
    }
}
