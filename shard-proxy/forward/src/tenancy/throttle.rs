//! Slows one direction of a client's connection down to the bytes per second of the current tenant.

use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::{Duration, Instant};

use tokio::time::Sleep;

use crate::tenancy::budget::Account;
use crate::tenancy::scheduler::with_current;

/// A longer wait is checked again after this time, because the budget may have been raised.
const RECHECK: Duration = Duration::from_secs(1);

/// Each transfer is followed by a pause until the budget has covered it. So the connections of a tenant take turns.
#[derive(Default)]
pub(crate) struct Throttle {
    /// `None` until the first transfer of a tenant with such a budget.
    pause: Option<Box<Pause>>,
}

struct Pause {
    until: Option<Instant>,
    timer: Pin<Box<Sleep>>,
}

impl Throttle {
    /// Ready when the next transfer can begin.
    #[inline]
    pub(crate) fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        match with_current(|queue| queue.tenant.account.byte_rate.is_limited()) {
            Some(true) => self.poll_pause(cx),
            _ => Poll::Ready(()),
        }
    }

    /// Counts the bytes of a transfer.
    #[inline(always)] // without a budget for bytes, it is one comparison
    pub(crate) fn passed(&mut self, bytes: usize) {
        if let Some(pause) = self.pause.as_mut().filter(|_| bytes > 0) {
            Self::charge(pause, bytes);
        }
    }

    #[inline(never)]
    fn charge(pause: &mut Pause, bytes: usize) {
        pause.until = end_of(|account| account.byte_delay(bytes as u64));
    }

    fn poll_pause(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let end_of_debt = || end_of(|account| account.byte_rate.reserve(0, Instant::now()));
        // A new connection waits too. Otherwise, a connection for each request would avoid the budget.
        let pause = self.pause.get_or_insert_with(|| {
            Box::new(Pause {
                until: end_of_debt(),
                timer: Box::pin(tokio::time::sleep(RECHECK)),
            })
        });
        while let Some(until) = pause.until {
            let now = Instant::now();
            pause.until = end_of_debt()
                .map(|end| end.min(until))
                .filter(|until| *until > now);
            if let Some(until) = pause.until {
                pause.timer.as_mut().reset(until.min(now + RECHECK).into());
                ready!(pause.timer.as_mut().poll(cx));
            }
        }
        Poll::Ready(())
    }
}

/// The end of a delay of the current tenant; `None` without a delay.
fn end_of(delay: impl FnOnce(&Account) -> Duration) -> Option<Instant> {
    let delay = with_current(|queue| delay(&queue.tenant.account))?;
    (!delay.is_zero()).then(|| Instant::now() + delay)
}
