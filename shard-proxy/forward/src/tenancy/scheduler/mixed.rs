//! The task of a connection that carries the requests of several tenants, for example from a CDN.
//!
//! It must not wait in the queue of one of them, because that would delay the others. So it runs in a neutral queue, and each request
//! waits for the turns of its own tenant in another task. If the connection's task waited for a turn itself, it could hold another
//! tenant's turn meanwhile, and the round would never end.

use std::cell::RefCell;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};
use std::time::{Duration, Instant};

use tokio::task::JoinHandle;

use super::queue::TenantQueue;
use super::task::{CURRENT, PAYER, POLL_MAX};

/// Credit that a request takes with its turn. Its real cost follows later, so without this, one round would release all waiting requests.
const TURN_COST: Duration = Duration::from_micros(20);

/// The queues of such a task.
pub(crate) struct MixedTask {
    /// The tenant of all requests before the second tenant came.
    pub(crate) first: Rc<TenantQueue>,
    neutral: Rc<TenantQueue>,
    /// The tenant of each stream that was polled since the last transfer of frames.
    polled: RefCell<Vec<Rc<TenantQueue>>>,
}

/// One stream of such a connection.
#[derive(Default)]
pub(crate) struct MixedStream {
    /// `None` until its request has a route.
    pub(crate) tenant: Option<Rc<TenantQueue>>,
    turn: Option<Turn>,
}

/// Ready when a tenant has had a turn.
pub(crate) struct Turn(JoinHandle<()>);

impl MixedTask {
    pub(crate) fn new(first: Rc<TenantQueue>, neutral: Rc<TenantQueue>) -> Self {
        Self {
            first,
            neutral,
            polled: RefCell::default(),
        }
    }

    /// Returns the task to the neutral queue after a request of HTTP/1.1. The tenant of that request pays for the current poll.
    pub(crate) fn end_request(&self) {
        PAYER.set(self.leave());
    }

    /// Returns the task to the neutral queue. The result is the tenant that had adopted it.
    pub(crate) fn leave(&self) -> Option<Rc<TenantQueue>> {
        self.neutral.mark_active();
        CURRENT.replace(Some(Rc::clone(&self.neutral)))
    }

    /// Polls one stream of HTTP/2 at the cost of its tenant, or lets it wait for a turn.
    pub(crate) fn poll_stream(&self, stream: &mut MixedStream, waker: &Waker, poll: impl FnOnce()) {
        if let Some(tenant) = &stream.tenant {
            if let Some(mut turn) = stream.turn.take().or_else(|| tenant.next_turn())
                && Pin::new(&mut turn)
                    .poll(&mut Context::from_waker(waker))
                    .is_pending()
            {
                stream.turn = Some(turn);
                return;
            }
            tenant.adopt_current();
        }
        let begun = Instant::now();
        poll();
        stream.tenant = self
            .leave()
            .filter(|tenant| !Rc::ptr_eq(tenant, &self.neutral));
        if let Some(tenant) = &stream.tenant {
            tenant.pay(begun.elapsed().min(POLL_MAX));
            self.polled.borrow_mut().push(Rc::clone(tenant));
        }
    }

    /// Divides the time for frames and TLS among the streams that have caused them.
    pub(crate) fn transfer_frames<T>(&self, transfer: impl FnOnce() -> T) -> T {
        let begun = Instant::now();
        let result = transfer();
        let polled = self.polled.take();
        if let Some(part) = begun
            .elapsed()
            .min(POLL_MAX)
            .checked_div(polled.len() as u32)
        {
            polled.iter().for_each(|tenant| tenant.pay(part));
        }
        result
    }
}

impl TenantQueue {
    /// `None` if the tenant can run now.
    pub(crate) fn next_turn(self: &Rc<Self>) -> Option<Turn> {
        (self.scheduler.is_busy.get() && !self.can_run()).then(|| {
            let queue = Rc::clone(self);
            Turn(tokio::task::spawn_local(
                Rc::clone(self).schedule(async move { queue.take_credit(TURN_COST) }),
            ))
        })
    }

    fn pay(&self, time: Duration) {
        match self.scheduler.is_busy.get() {
            true => self.charge(time),
            false => self.count_cpu(time),
        }
    }
}

impl Future for Turn {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        Pin::new(&mut self.0).poll(cx).map(drop)
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        self.0.abort();
    }
}
