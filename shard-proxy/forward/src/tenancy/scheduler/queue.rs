//! The state of one tenant on one worker: its credit, its waiting tasks and its counts.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::rc::{Rc, Weak};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::task::Waker;
use std::time::{Duration, Instant};

use api_snapshot::slo::RequestCounts;
use shard_proxy_table::{Footprint, prefetch};

use super::{QUANTUM_NANOS, Scheduler};
use crate::tenancy::shares::Tenant;

/// A tenant is overloaded if all its tasks have waited longer than this for [`OVERLOAD_AFTER`]. It is above the pause of a container that has
/// reached its CPU limit, which all tenants have.
const WAIT_MAX: Duration = Duration::from_millis(100);
const OVERLOAD_AFTER: Duration = Duration::from_millis(500);
/// Most credit that a tenant can save, in quanta.
const CREDIT_QUANTA_MAX: i64 = 2;
/// A footprint is replaced after this many active intervals of the scheduler, because connections and tables change. To collect one costs half of what one use saves.
const FOOTPRINT_USES: u8 = 16;
/// The active intervals of a new queue before its first footprint. The queue of a guest often ends with one short connection.
const FOOTPRINT_DELAY: u8 = 2;

/// One tenant on one worker.
pub(crate) struct TenantQueue {
    pub(crate) tenant: Arc<Tenant>,
    pub(super) scheduler: Rc<Scheduler>,
    /// CPU time that it can use before the next round, nanoseconds.
    credit: Cell<i64>,
    credited_round: Cell<i64>,
    /// Bounded by the tasks of the tenant. That of a dropped task is skipped.
    waiting: RefCell<VecDeque<Weak<Ticket>>>,
    /// Whether a task waits or has its turn. New tasks then go to the end of the queue.
    has_backlog: Cell<bool>,
    slow_since: Cell<Option<Instant>>,
    is_overloaded: Cell<bool>,
    is_active: Cell<bool>,
    /// Time that the running task has waited for its turn.
    wait: Cell<Duration>,
    cpu: Cell<Duration>,
    requests: Cell<u64>,
    received_bytes: Cell<u64>,
    sent_bytes: Cell<u64>,
    as_guest: Cell<RequestCounts>,
    /// Held while one of its computations is on the thread of [`Self::offload`]. Bounded by its connections.
    pub(super) offloading: tokio::sync::Mutex<()>,
    /// The addresses that the next request of this tenant will probably read.
    footprint: RefCell<Footprint>,
    footprint_uses_left: Cell<u8>,
}

/// A task's place in a queue. Dropping it after its turn has come passes the turn on.
pub(super) struct Ticket {
    queue: Rc<TenantQueue>,
    waker: Waker,
    since: Instant,
    pub(super) has_turn: Cell<bool>,
}

impl TenantQueue {
    pub(super) fn new(scheduler: Rc<Scheduler>, tenant: Arc<Tenant>) -> Rc<Self> {
        Rc::new(Self {
            tenant,
            credit: Cell::new(QUANTUM_NANOS),
            credited_round: scheduler.round.clone(),
            scheduler,
            waiting: RefCell::default(),
            has_backlog: Cell::default(),
            slow_since: Cell::default(),
            is_overloaded: Cell::default(),
            is_active: Cell::default(),
            wait: Cell::default(),
            cpu: Cell::default(),
            requests: Cell::default(),
            received_bytes: Cell::default(),
            sent_bytes: Cell::default(),
            as_guest: Cell::default(),
            offloading: tokio::sync::Mutex::default(),
            footprint: RefCell::default(),
            footprint_uses_left: Cell::new(FOOTPRINT_DELAY),
        })
    }

    /// Whether the tenant has needed more than its share for so long that new requests must be refused.
    #[inline]
    pub(crate) fn is_overloaded(&self) -> bool {
        self.is_overloaded.get()
    }

    #[inline]
    pub(crate) fn count_request(self: &Rc<Self>) {
        self.mark_active();
        self.requests.set(self.requests.get() + 1);
    }

    /// Notes that a counted request was on the Gateway of another tenant.
    pub(crate) fn count_as_guest(&self, has_failed: bool, is_slow: bool) {
        let mut counts = self.as_guest.get();
        counts += RequestCounts {
            total: 1,
            failed: has_failed.into(),
            slow: is_slow.into(),
        };
        self.as_guest.set(counts);
    }

    /// Counts bytes from a client and to it.
    #[inline]
    pub(crate) fn count_bytes(&self, received: u64, sent: u64) {
        self.received_bytes.update(|bytes| bytes + received);
        self.sent_bytes.update(|bytes| bytes + sent);
    }

    /// Time that the running task has waited for its turn. Further calls in this turn return 0.
    pub(crate) fn take_wait(&self) -> Duration {
        self.wait.take()
    }

    /// Runs one of several requests of the running task. Each of them has waited for the turn.
    #[inline]
    pub(crate) fn with_own_wait<T>(&self, run: impl FnOnce() -> T) -> T {
        let wait = self.wait.get();
        let result = run();
        self.wait.set(wait);
        result
    }

    pub(super) fn weight(&self) -> u32 {
        self.tenant.account.weight()
    }

    #[inline]
    pub(super) fn mark_active(self: &Rc<Self>) {
        self.mark_active_for(&());
    }

    /// After a pause, this also prefetches the state of a task.
    #[inline]
    pub(super) fn mark_active_for<T>(self: &Rc<Self>, task: &T) {
        if !self.is_active.replace(true) {
            prefetch(task);
            self.prefetch_and_list();
        }
    }

    /// The tenant runs for the first time in this interval, so the CPU's caches may have lost its state. Also lists it as active.
    #[inline(never)]
    fn prefetch_and_list(self: &Rc<Self>) {
        prefetch(&**self);
        prefetch(&*self.tenant);
        self.footprint.borrow().prefetch();
        self.footprint_uses_left
            .set(self.footprint_uses_left.get().saturating_sub(1));
        self.scheduler.active.borrow_mut().push(Rc::clone(self));
        self.scheduler.has_active.notify_one();
    }

    #[inline]
    pub(crate) fn wants_footprint(&self) -> bool {
        self.footprint_uses_left.get() == 0
    }

    pub(crate) fn set_footprint(&self, footprint: Footprint) {
        self.footprint_uses_left.set(FOOTPRINT_USES);
        self.footprint.replace(footprint);
    }

    /// Adds the counts to those of the tenant. Returns the CPU time.
    pub(super) fn publish(&self) -> Duration {
        self.is_active.set(false);
        let (account, cpu) = (&self.tenant.account, self.cpu.take());
        // First, because a report reads it only after one of the other counters has changed.
        if self.as_guest.get().total > 0 {
            *account.as_guest.lock() += self.as_guest.take();
        }
        account.cpu_nanos.fetch_add(cpu.as_nanos() as u64, Relaxed);
        account.requests.fetch_add(self.requests.take(), Relaxed);
        account
            .received_bytes
            .fetch_add(self.received_bytes.take(), Relaxed);
        account
            .sent_bytes
            .fetch_add(self.sent_bytes.take(), Relaxed);
        cpu
    }

    pub(super) fn count_cpu(&self, time: Duration) {
        self.cpu.set(self.cpu.get() + time);
    }

    /// Takes the time of a poll from the credit.
    pub(super) fn charge(&self, time: Duration) {
        self.count_cpu(time);
        self.wait.set(Duration::ZERO);
        self.take_credit(time);
    }

    pub(super) fn take_credit(&self, time: Duration) {
        self.credit.set(self.credit.get() - time.as_nanos() as i64);
    }

    pub(super) fn can_run(&self) -> bool {
        !self.has_backlog.get() && self.has_credit()
    }

    /// Puts a task into the queue, unless it can run now.
    pub(super) fn enter(self: &Rc<Self>, waker: &Waker) -> Option<Rc<Ticket>> {
        if self.can_run() {
            return None;
        }
        let ticket = Rc::new(Ticket {
            queue: Rc::clone(self),
            waker: waker.clone(),
            since: Instant::now(),
            has_turn: Cell::new(false),
        });
        self.waiting.borrow_mut().push_back(Rc::downgrade(&ticket));
        if !self.has_backlog.replace(true) {
            self.advance();
        }
        Some(ticket)
    }

    /// Gives the turn to the next task, or waits for the next round.
    pub(super) fn advance(self: &Rc<Self>) {
        let scheduler = &self.scheduler;
        let mut waiting = self.waiting.borrow_mut();
        if !waiting.is_empty() && !self.has_credit() {
            scheduler.exhausted.borrow_mut().push(Rc::clone(self));
        } else if let Some(next) =
            std::iter::from_fn(|| waiting.pop_front()).find_map(|ticket| ticket.upgrade())
        {
            scheduler.running.set(scheduler.running.get() + 1);
            next.has_turn.set(true);
            next.waker.wake_by_ref();
        } else {
            self.has_backlog.set(false);
            self.slow_since.set(None);
            self.is_overloaded.set(false);
        }
        if scheduler.running.get() == 0 {
            scheduler.round_ended.notify_one();
        }
    }

    /// Adds the credit of the rounds since the last call.
    fn has_credit(&self) -> bool {
        let round = self.scheduler.round.get();
        let rounds = round - self.credited_round.replace(round);
        if rounds > 0 {
            let quantum = QUANTUM_NANOS * i64::from(self.weight())
                / i64::from(self.scheduler.weight_max.get());
            let credit = self
                .credit
                .get()
                .saturating_add(quantum.saturating_mul(rounds));
            self.credit
                .set(credit.min(CREDIT_QUANTA_MAX * QUANTUM_NANOS));
        }
        self.credit.get() > 0
    }
}

impl Drop for TenantQueue {
    fn drop(&mut self) {
        self.scheduler
            .queues
            .borrow_mut()
            .remove(&Arc::as_ptr(&self.tenant));
    }
}

impl Ticket {
    /// Its task runs now.
    pub(super) fn record_wait(&self, now: Instant) {
        let (queue, wait) = (&self.queue, now - self.since);
        queue
            .scheduler
            .longest_wait
            .update(|longest| longest.max(wait));
        queue.wait.set(wait);
        let slow_since = (wait > WAIT_MAX).then(|| queue.slow_since.get().unwrap_or(now));
        queue.slow_since.set(slow_since);
        queue
            .is_overloaded
            .set(slow_since.is_some_and(|since| now - since >= OVERLOAD_AFTER));
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        if self.has_turn.get() {
            self.queue.scheduler.running.update(|running| running - 1);
            self.queue.advance();
        }
    }
}
