//! The requests of an HTTP/2 or HTTP/3 connection. They run in its task, and each has its own waker, so that only those with work are polled.
//!
//! A round polls the woken requests between two transfers of frames. A turn is one poll of the task; a long round takes several.

use std::cell::OnceCell;
use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::Pin;
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Wake, Waker};
use std::time::{Duration, Instant};

use crate::base::reuse::ReusedRc;
use crate::protocol::streams::Stream;
use crate::tenancy::scheduler::{self, MixedStream, MixedTask, TenantQueue};

/// On a busy worker, the connection ends its turn after this time, as if each request had a task.
const TURN_MAX: Duration = Duration::from_micros(100);
/// Most requests that are polled in one turn.
const POLLS_MAX: usize = 32;
/// Slots that a connection without requests keeps.
const IDLE_SLOTS_MAX: usize = 16;

/// Bound: the streams of the connection, and those that wait for the end of their request.
pub(in crate::downstream::connection) struct Requests<F> {
    slots: Vec<Slot<F>>,
    free: Vec<usize>,
    /// The slots that are polled before the connection transfers frames again.
    round: VecDeque<usize>,
    woken: Arc<Mutex<Woken>>,
    /// Whether the slots have their tenants.
    is_mixed: bool,
}

struct Slot<F> {
    request: Option<(F, ReusedRc<Stream>)>,
    /// Only used if the connection has several tenants.
    mixed: MixedStream,
    signal: Arc<Signal>,
    waker: Waker,
}

/// Other threads wake requests too, for example after a check of a password.
#[derive(Default)]
struct Woken {
    slots: VecDeque<usize>,
    /// Set while the connection waits.
    connection: Option<Waker>,
}

/// The waker of a slot. A late one of an earlier request costs only a poll.
struct Signal {
    slot: usize,
    is_woken: AtomicBool,
    woken: Arc<Mutex<Woken>>,
}

impl<F: Future<Output = ()> + Unpin> Requests<F> {
    pub(in crate::downstream::connection) fn new() -> Self {
        Self {
            slots: Vec::new(),
            free: Vec::new(),
            round: VecDeque::new(),
            woken: Arc::default(),
            is_mixed: false,
        }
    }

    /// Adds a request to this round. It is dropped when its stream is ended.
    pub(in crate::downstream::connection) fn start(&mut self, future: F, stream: ReusedRc<Stream>) {
        let index = self.free.pop().unwrap_or_else(|| {
            let signal = Arc::new(Signal {
                slot: self.slots.len(),
                is_woken: AtomicBool::new(false),
                woken: Arc::clone(&self.woken),
            });
            self.slots.push(Slot {
                request: None,
                mixed: MixedStream::default(),
                waker: Arc::clone(&signal).into(),
                signal,
            });
            self.slots.len() - 1
        });
        let slot = &mut self.slots[index];
        stream.set_waker(slot.waker.clone());
        slot.request = Some((future, stream));
        self.round.push_back(index);
    }

    /// Whether the last [`Requests::poll`] has ended its turn early. The frames of a round leave in one write, so they wait for the rest.
    pub(in crate::downstream::connection) fn is_in_round(&self) -> bool {
        !self.round.is_empty()
    }

    /// Adds the woken requests to this round.
    pub(in crate::downstream::connection) fn collect_woken(&mut self) {
        let mut woken = lock(&self.woken);
        woken.connection = None;
        // For the usual one or none, `append` costs several times as much.
        while let Some(slot) = woken.slots.pop_front() {
            self.round.push_back(slot);
        }
    }

    /// Polls the requests of this round. Ready if the connection has no request.
    pub(in crate::downstream::connection) fn poll(
        &mut self,
        cx: &Context<'_>,
        mixed: &OnceCell<Box<MixedTask>>,
    ) -> Poll<()> {
        let busy = scheduler::current_if_busy();
        let turn_end = (busy.is_some() && self.round.len() > 1).then(|| Instant::now() + TURN_MAX);
        for _ in 0..POLLS_MAX {
            let Some(index) = self.round.pop_front() else {
                break;
            };
            if let Some(mixed) = mixed.get() {
                self.poll_mixed_slot(index, mixed);
            } else {
                match &busy {
                    Some(queue) => queue.with_own_wait(|| self.poll_slot(index)),
                    None => self.poll_slot(index),
                }
                if let Some(mixed) = mixed.get() {
                    self.become_mixed(index, mixed);
                }
            }
            // A round of costly requests can keep the worker from its timers for seconds.
            api_progress::beat();
            if turn_end.is_some_and(|end| Instant::now() >= end) {
                break;
            }
        }
        let mut woken = lock(&self.woken);
        if self.round.is_empty() && woken.slots.is_empty() {
            woken.connection = Some(cx.waker().clone());
        } else {
            cx.waker().wake_by_ref();
        }
        if self.free.len() < self.slots.len() {
            return Poll::Pending;
        }
        if self.slots.len() > IDLE_SLOTS_MAX {
            self.slots.truncate(IDLE_SLOTS_MAX);
            self.slots.shrink_to_fit();
            self.free = Vec::from_iter(0..IDLE_SLOTS_MAX);
        }
        Poll::Ready(())
    }

    /// The request in this slot has brought a second tenant.
    #[cold]
    fn become_mixed(&mut self, index: usize, mixed: &MixedTask) {
        self.is_mixed = true;
        for earlier in 0..self.slots.len() {
            self.set_tenant(earlier, Some(Rc::clone(&mixed.first)));
        }
        self.set_tenant(index, mixed.leave());
    }

    #[inline(never)]
    fn poll_mixed_slot(&mut self, index: usize, mixed: &MixedTask) {
        // The host of a new request has brought the second tenant, before the request had a slot.
        if !self.is_mixed {
            self.become_mixed(index, mixed);
        }
        let Some(slot) = self.slots.get_mut(index) else {
            return;
        };
        // As in `poll_slot`, which does not run while the stream waits for its turn.
        slot.signal.is_woken.swap(false, Ordering::AcqRel);
        let (mut stream, waker) = (std::mem::take(&mut slot.mixed), slot.waker.clone());
        mixed.poll_stream(&mut stream, &waker, || self.poll_slot(index));
        if self.slots[index].request.is_some() {
            self.slots[index].mixed = stream;
        }
    }

    fn set_tenant(&mut self, index: usize, tenant: Option<Rc<TenantQueue>>) {
        if let Some(slot) = self.slots.get_mut(index) {
            slot.mixed.tenant = tenant.filter(|_| slot.request.is_some());
        }
    }

    fn poll_slot(&mut self, index: usize) {
        let Some(slot) = self.slots.get_mut(index) else {
            return;
        };
        // A swap, so that this thread sees what the waking thread has written.
        slot.signal.is_woken.swap(false, Ordering::AcqRel);
        let Some((future, stream)) = &mut slot.request else {
            return;
        };
        let poll = || Pin::new(future).poll(&mut Context::from_waker(&slot.waker));
        // A panic must not end the other requests. The drop resets the stream.
        if stream.is_ended() || !matches!(catch_unwind(AssertUnwindSafe(poll)), Ok(Poll::Pending)) {
            slot.request = None;
            self.free.push(index);
        }
    }
}

impl Wake for Signal {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        if self.is_woken.swap(true, Ordering::AcqRel) {
            return;
        }
        let connection = {
            let mut woken = lock(&self.woken);
            woken.slots.push_back(self.slot);
            woken.connection.take()
        };
        if let Some(connection) = connection {
            connection.wake();
        }
    }
}

impl<F> Drop for Requests<F> {
    /// A waker can outlive its request, and must not keep the task.
    fn drop(&mut self) {
        lock(&self.woken).connection = None;
    }
}

fn lock(woken: &Mutex<Woken>) -> MutexGuard<'_, Woken> {
    woken.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;
    use crate::protocol::streams::Streams;

    #[test]
    fn a_panic_ends_only_its_own_request() {
        let (streams, answered) = (Streams::new(), Cell::new(0));
        let mut requests = Requests::new();
        for number in 0..3 {
            let answered = &answered;
            let request = Box::pin(async move {
                assert_ne!(number, 1, "the panic of this test");
                answered.set(answered.get() + 1);
            });
            requests.start(request, streams.begin().stream());
        }
        let polled = requests.poll(&Context::from_waker(Waker::noop()), &OnceCell::new());
        assert_eq!((polled, answered.get()), (Poll::Ready(()), 2));
    }
}
