//! The order of writes: each object once, tenants in turns, with delays after failures and conflicts.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, RandomState};
use std::time::Duration;

use api::{Backoff, RoundRobin, TenantDirectory};
use tokio::time::Instant;

use crate::store::ObjectRef;

/// Delays after failures and conflicts.
const BACKOFF: Backoff = Backoff::new(Duration::from_millis(200), Duration::from_secs(30));
/// Writes in a row after which we assume that another controller changes the same fields. Each further write is then delayed.
const WRITES_MAX: u32 = 6;
/// Concurrent attempts for one tenant, whose webhook can hold each of them for a minute.
pub(crate) const TENANT_ATTEMPTS_MAX: usize = 16;

/// A queue of objects that may have to be written. Bound: the number of Gateways and existing objects.
#[derive(Debug, Default)]
pub(crate) struct WorkQueue {
    pub(crate) tenants: TenantDirectory,
    waiting: RoundRobin<ObjectRef>,
    /// The objects in `waiting`.
    queued: BTreeSet<ObjectRef>,
    /// Objects that are being written.
    in_progress: BTreeSet<ObjectRef>,
    attempts: BTreeMap<ObjectRef, Attempts>,
    /// Delayed objects, by the time of their next attempt.
    delayed: BTreeSet<(Instant, ObjectRef)>,
}

/// Attempts since the object was last as desired.
#[derive(Debug, Clone, Copy, Default)]
struct Attempts {
    /// Failures in a row.
    failures: u32,
    /// Successful writes.
    writes: u32,
    /// Time of the next attempt, if it is delayed.
    retry_at: Option<Instant>,
}

/// The result of an attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Outcome {
    /// The write succeeded. Further writes may be necessary.
    Written,
    /// The write failed. Contains the minimum delay before the next attempt.
    Failed(Duration),
}

impl WorkQueue {
    /// Adds an object that has changed. Does not end a delay: another controller may change it after each write.
    pub(crate) fn add(&mut self, object: &ObjectRef) {
        // `finish` adds it again.
        if self.in_progress.contains(object) {
            return;
        }
        let attempts = self.attempts.get(object);
        let is_delayed = attempts.is_some_and(|attempts| attempts.retry_at.is_some());
        if !is_delayed && self.queued.insert(object.clone()) {
            self.waiting
                .push(self.tenants.tenant_of(&object.namespace), object.clone());
        }
    }

    /// Forgets the attempts: the object is as desired, or its desired state has changed. Ends a delay.
    pub(crate) fn forget(&mut self, object: &ObjectRef) {
        if let Some(attempts) = self.attempts.remove(object)
            && let Some(retry_at) = attempts.retry_at
        {
            self.delayed.remove(&(retry_at, object.clone()));
        }
    }

    /// Removes and returns the next object.
    pub(crate) fn next(&mut self, now: Instant) -> Option<ObjectRef> {
        while self.next_retry().is_some_and(|retry_at| retry_at <= now) {
            let (_, object) = self.delayed.pop_first()?;
            if let Some(attempts) = self.attempts.get_mut(&object) {
                attempts.retry_at = None;
            }
            self.add(&object);
        }
        let running = self.in_progress.iter();
        let running: Vec<_> = running
            .map(|object| self.tenants.tenant_of(&object.namespace))
            .collect();
        let object = self.waiting.pop_where(|tenant| {
            running.iter().filter(|other| *other == tenant).count() < TENANT_ATTEMPTS_MAX
        })?;
        self.queued.remove(&object);
        Some(object)
    }

    /// Time when the next delay ends.
    pub(crate) fn next_retry(&self) -> Option<Instant> {
        self.delayed.first().map(|(retry_at, _)| *retry_at)
    }

    /// Starts an attempt.
    pub(crate) fn start(&mut self, object: &ObjectRef) {
        self.in_progress.insert(object.clone());
    }

    /// Whether an attempt for the object has started and not ended.
    pub(crate) fn is_in_progress(&self, object: &ObjectRef) -> bool {
        self.in_progress.contains(object)
    }

    /// Number of attempts that have started and not ended.
    pub(crate) fn in_progress(&self) -> usize {
        self.in_progress.len()
    }

    /// Ends an attempt and adds the object again, because further writes may be necessary.
    pub(crate) fn finish(&mut self, object: &ObjectRef, outcome: Outcome, now: Instant) {
        self.in_progress.remove(object);
        let attempts = self.attempts.entry(object.clone()).or_default();
        let delay = match outcome {
            Outcome::Written => {
                attempts.failures = 0;
                attempts.writes = attempts.writes.saturating_add(1);
                let conflicts = attempts.writes.checked_sub(WRITES_MAX);
                conflicts.map(|conflicts| delay(conflicts.saturating_add(2)))
            }
            Outcome::Failed(minimum) => {
                let delay = delay(attempts.failures).max(minimum);
                attempts.failures = attempts.failures.saturating_add(1);
                Some(delay)
            }
        };
        match delay {
            Some(delay) => {
                let retry_at = now + delay;
                attempts.retry_at = Some(retry_at);
                self.delayed.insert((retry_at, object.clone()));
            }
            None => self.add(object),
        }
    }

    /// Returns the number of writes if there were so many that another controller must be changing the same fields.
    pub(crate) fn conflicting_writes(&self, object: &ObjectRef) -> Option<u32> {
        let writes = self.attempts.get(object)?.writes;
        (writes >= WRITES_MAX).then_some(writes)
    }

    /// Number of waiting and delayed objects.
    pub(crate) fn len(&self) -> usize {
        self.queued.len() + self.delayed.len()
    }
}

fn delay(failures: u32) -> Duration {
    BACKOFF.delay_with_jitter(failures, RandomState::new().hash_one(failures))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn object(name: &str) -> ObjectRef {
        ObjectRef::new("a", name)
    }

    #[test]
    fn an_object_is_queued_once_and_again_after_a_write() {
        let (mut queue, now) = (WorkQueue::default(), Instant::now());
        for name in ["x", "y", "x"] {
            queue.add(&object(name));
        }
        assert_eq!(queue.next(now), Some(object("x")));
        queue.start(&object("x"));
        queue.add(&object("x"));
        assert_eq!(queue.next(now), Some(object("y")));
        assert_eq!(queue.next(now), None);
        queue.finish(&object("x"), Outcome::Written, now);
        assert_eq!(queue.next(now), Some(object("x")));
        queue.forget(&object("x"));
        assert_eq!(queue.len(), 0);
    }

    #[test]
    fn a_tenant_whose_writes_hang_gets_no_further_attempt() {
        let (mut queue, now) = (WorkQueue::default(), Instant::now());
        for number in 0..40 {
            queue.add(&object(&number.to_string()));
        }
        while let Some(next) = queue.next(now) {
            queue.start(&next);
        }
        assert_eq!(queue.in_progress(), TENANT_ATTEMPTS_MAX);
        let other = ObjectRef::new("b", "x");
        queue.add(&other);
        assert_eq!(queue.next(now), Some(other));
        queue.finish(&object("0"), Outcome::Written, now);
        assert_eq!(queue.next(now), Some(object("16")));
    }

    #[test]
    fn delays_grow_with_failures_and_changes_do_not_end_them() {
        let (mut queue, mut now) = (WorkQueue::default(), Instant::now());
        let x = object("x");
        queue.add(&x);
        for failures in 0..30 {
            assert_eq!(queue.next(now), Some(x.clone()), "{failures}");
            queue.start(&x);
            queue.finish(&x, Outcome::Failed(Duration::ZERO), now);
            queue.add(&x);
            assert_eq!(queue.next(now), None);
            let retry_at = queue.next_retry();
            assert!(retry_at.is_some_and(|retry_at| retry_at <= now + BACKOFF.max));
            now = retry_at.unwrap_or(now);
        }
        assert_eq!(queue.next(now), Some(x.clone()));
        queue.start(&x);
        queue.finish(&x, Outcome::Failed(Duration::from_secs(90)), now);
        assert_eq!(queue.next_retry(), Some(now + Duration::from_secs(90)));
        queue.forget(&x);
        queue.add(&x);
        assert_eq!(queue.next(now), Some(x));
        assert_eq!(queue.next_retry(), None);
    }

    #[test]
    fn writes_are_delayed_when_another_controller_reverts_them() {
        let (mut queue, now) = (WorkQueue::default(), Instant::now());
        let x = object("x");
        queue.add(&x);
        let mut writes = 0;
        while let Some(next) = queue.next(now) {
            queue.start(&next);
            queue.finish(&next, Outcome::Written, now);
            writes += 1;
            assert!(writes <= WRITES_MAX);
        }
        assert_eq!(writes, WRITES_MAX);
        assert_eq!(queue.conflicting_writes(&x), Some(WRITES_MAX));
        queue.forget(&x);
        assert_eq!(queue.conflicting_writes(&x), None);
    }
}
