//! Limits the QUIC handshakes that can have a forged source. [pure]

use std::cell::Cell;
use std::time::{Duration, Instant};

/// Handshakes of a worker that can begin without a Retry, and not end, in each [`UNPROVEN_PERIOD`].
const UNPROVEN_MAX: u32 = 64;
const UNPROVEN_PERIOD: Duration = Duration::from_secs(10);

/// The handshakes of a worker whose clients have not proven their addresses. A failed one counts until its period ends.
#[derive(Default)]
pub(crate) struct Unproven {
    count: Cell<u32>,
    since: Cell<Option<Instant>>,
}

impl Unproven {
    pub(crate) fn try_add(&self, now: Instant) -> bool {
        if self
            .since
            .get()
            .is_none_or(|since| now >= since + UNPROVEN_PERIOD)
        {
            self.since.set(Some(now));
            self.count.set(0);
        }
        let has_room = self.count.get() < UNPROVEN_MAX;
        self.count.update(|count| count + u32::from(has_room));
        has_room
    }

    /// A handshake has ended, which proves the address of its client.
    pub(crate) fn remove(&self) {
        self.count.update(|count| count.saturating_sub(1));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn handshakes_that_never_end_count_until_the_end_of_their_period() {
        let (unproven, start) = (Unproven::default(), Instant::now());
        let admitted = |at| (0..1000).filter(|_| unproven.try_add(start + at)).count();
        assert_eq!(
            [0, 9, 10].map(Duration::from_secs).map(admitted),
            [64, 0, 64]
        );
    }
}
