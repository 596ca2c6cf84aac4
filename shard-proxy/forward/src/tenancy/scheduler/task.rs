//! Futures whose polls count for a tenant.

use std::cell::{Cell, RefCell};
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use tokio::task::JoinHandle;

use super::SAMPLE_EVERY;
use super::queue::{TenantQueue, Ticket};

/// A longer poll was interrupted by the kernel, for example at the CPU limit of the container. A signature with RSA 4096 takes less.
pub(super) const POLL_MAX: Duration = Duration::from_millis(8);

thread_local! {
    /// The tenant of the future that is being polled.
    pub(super) static CURRENT: RefCell<Option<Rc<TenantQueue>>> = const { RefCell::new(None) };
    /// The tenant that pays for this poll, if the future has left it meanwhile.
    pub(super) static PAYER: Cell<Option<Rc<TenantQueue>>> = const { Cell::new(None) };
}

pin_project_lite::pin_project! {
    /// A future that runs in the turns of a tenant. It must stay in one task, and must not contain another one of this type.
    // In this order, `queue` shares a cache line with the head of its task, which the wake-up has just read.
    #[repr(C)]
    pub(crate) struct Scheduled<F> {
        queue: Option<Rc<TenantQueue>>,
        ticket: Option<Rc<Ticket>>,
        #[pin]
        future: F,
    }
}

impl TenantQueue {
    /// Runs a future in the turns of this tenant.
    pub(crate) fn schedule<F>(self: Rc<Self>, future: F) -> Scheduled<F> {
        Scheduled {
            future,
            queue: Some(self),
            ticket: None,
        }
    }

    /// The current future belongs to this tenant from now on. On a shared address, the tenant is known only after the first bytes.
    pub(crate) fn adopt_current(self: &Rc<Self>) {
        self.mark_active();
        CURRENT.set(Some(Rc::clone(self)));
    }
}

/// Starts a task of the current tenant.
pub(crate) fn spawn<F: Future + 'static>(future: F) -> JoinHandle<F::Output> {
    let queue = CURRENT.with_borrow(Clone::clone);
    tokio::task::spawn_local(Scheduled {
        future,
        queue,
        ticket: None,
    })
}

/// Calls with the current tenant, if there is one.
#[inline]
pub(crate) fn with_current<T>(call: impl FnOnce(&TenantQueue) -> T) -> Option<T> {
    CURRENT.with_borrow(|queue| queue.as_deref().map(call))
}

/// The time for which a client of the current tenant can stall.
pub(crate) fn stall_limit(default: Duration) -> Duration {
    let seconds = with_current(|queue| queue.tenant.account.budget.load().stall_seconds);
    seconds.flatten().map_or(default, Duration::from_secs)
}

/// The current tenant, if tenants take turns.
#[inline]
pub(crate) fn current_if_busy() -> Option<Rc<TenantQueue>> {
    CURRENT.with_borrow(|queue| {
        queue
            .as_ref()
            .filter(|of| of.scheduler.is_busy.get())
            .cloned()
    })
}

impl<F: Future> Future for Scheduled<F> {
    type Output = F::Output;

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<F::Output> {
        let this = self.project();
        let mut timing = Timing::None;
        if let Some(queue) = this.queue {
            queue.mark_active_for(&*this.future);
            if queue.scheduler.is_busy.get() || this.ticket.is_some() {
                timing = Timing::Turn(std::task::ready!(poll_turn(queue, this.ticket, cx)));
                PAYER.take();
            } else if queue.scheduler.takes_sample() {
                timing = Timing::Sample(Instant::now());
                PAYER.take();
            }
        }
        // A swap changes no reference count, and returns the tenant that has adopted the future.
        CURRENT.with_borrow_mut(|current| std::mem::swap(current, this.queue));
        let polled = this.future.poll(cx);
        *this.queue = CURRENT.take();
        match (timing, this.queue) {
            (Timing::Sample(begun), Some(queue)) => {
                PAYER
                    .take()
                    .as_ref()
                    .unwrap_or(queue)
                    .count_cpu(poll_time(begun) * SAMPLE_EVERY);
            }
            (Timing::Turn(begun), Some(queue)) => {
                PAYER
                    .take()
                    .as_ref()
                    .unwrap_or(queue)
                    .charge(poll_time(begun));
                *this.ticket = None;
            }
            _ => {}
        }
        polled
    }
}

/// The time that counts for a poll. The end of a long one is a beat, because the runtime looks at
/// its timers only after dozens of polls.
#[inline]
fn poll_time(begun: Instant) -> Duration {
    let elapsed = begun.elapsed();
    if elapsed <= POLL_MAX {
        return elapsed;
    }
    api_progress::beat();
    POLL_MAX
}

/// Whether a poll is timed, and when it began.
enum Timing {
    None,
    Sample(Instant),
    Turn(Instant),
}

/// Ready with the current time when the task can run.
fn poll_turn(
    queue: &Rc<TenantQueue>,
    ticket: &mut Option<Rc<Ticket>>,
    cx: &Context<'_>,
) -> Poll<Instant> {
    if ticket.is_none() {
        *ticket = queue.enter(cx.waker());
    }
    if ticket.as_ref().is_some_and(|ticket| !ticket.has_turn.get()) {
        return Poll::Pending;
    }
    let now = Instant::now();
    if let Some(ticket) = ticket {
        ticket.record_wait(now);
    }
    Poll::Ready(now)
}
