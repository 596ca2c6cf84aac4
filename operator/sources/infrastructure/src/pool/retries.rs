//! The failed writes of the pool's objects. Each has its own back-off.

use std::collections::BTreeMap;
use std::time::Duration;

use api::condition::Reason;
use api::{Backoff, ShardId};
use tokio::time::Instant;

use crate::failures::{FailedWrite, Failures};
use crate::requests::Failure;

/// Delays after failures.
const BACKOFF: Backoff = Backoff::new(Duration::from_millis(500), Duration::from_secs(30));
/// Shortest wait for a retry. One can be due while another rule postpones its write.
const WAIT_MIN: Duration = Duration::from_millis(100);

/// What a write changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Target {
    StatefulSet,
    Service,
    Budget,
    /// The NetworkPolicy with the ranges of target ports.
    Ranges,
    /// The same without rules, after a restriction was refused.
    ClosedRanges,
    PortList,
    Gate(ShardId),
    Zone(ShardId),
    Repair(ShardId),
    Finalizer,
    Status,
}

/// Bound: eight writes for the pool, and three for each shard.
#[derive(Debug, Default)]
pub(super) struct Retries {
    delays: BTreeMap<Target, Delay>,
    failures: Failures<Target>,
}

#[derive(Debug)]
struct Delay {
    /// Identifies what was written.
    fingerprint: String,
    /// Failures in a row.
    count: u32,
    until: Instant,
    /// Whether the write was asked for since [`Retries::forget_unrequested`].
    is_wanted: bool,
}

impl Retries {
    /// Executes a write, unless it has failed with the same `fingerprint` and its delay has not ended.
    /// Returns its result if it has succeeded.
    pub(super) async fn attempt<T>(
        &mut self,
        target: Target,
        fingerprint: &str,
        write: impl Future<Output = Result<T, Failure>>,
    ) -> Option<T> {
        if !self.is_due(target, fingerprint) {
            return None;
        }
        let began = Instant::now();
        let result = write.await;
        self.note(target, fingerprint, began, result)
    }

    /// Returns whether a write can be sent now.
    pub(super) fn is_due(&mut self, target: Target, fingerprint: &str) -> bool {
        let delay = self.delays.get_mut(&target);
        let Some(delay) = delay.filter(|delay| delay.fingerprint == fingerprint) else {
            return true;
        };
        delay.is_wanted = true;
        Instant::now() >= delay.until
    }

    /// Records the result of a write that was due. Returns it if the write has succeeded.
    pub(super) fn note<T>(
        &mut self,
        target: Target,
        fingerprint: &str,
        began: Instant,
        result: Result<T, Failure>,
    ) -> Option<T> {
        let delay = self.delays.get(&target);
        let delay = delay.filter(|delay| delay.fingerprint == fingerprint);
        let count = delay.map_or(0, |delay| delay.count);
        let failure = match result {
            Ok(written) => {
                self.forget(target);
                return Some(written);
            }
            Err(failure) => failure,
        };
        tracing::warn!(
            error = failure.error,
            "cannot update the shards or the status of a ShardPool; retrying"
        );
        let now = Instant::now();
        self.failures
            .record(target, &failure, began.into_std(), now.into_std());
        let delay = Delay {
            fingerprint: fingerprint.to_owned(),
            count: count.saturating_add(1),
            until: now + BACKOFF.delay(count).max(failure.retry_after),
            is_wanted: true,
        };
        self.delays.insert(target, delay);
        None
    }

    pub(super) fn forget(&mut self, target: Target) {
        self.delays.remove(&target);
        self.failures.remove(&target);
    }

    /// Forgets the writes that were not asked for since the last call. The status is written after
    /// this call, and not each time.
    pub(super) fn forget_unrequested(&mut self) {
        self.delays.retain(|target, delay| {
            std::mem::take(&mut delay.is_wanted) || *target == Target::Status
        });
        self.failures
            .retain(|target| self.delays.contains_key(target));
    }

    /// When the next delay ends.
    pub(super) fn next_retry(&self) -> Option<Instant> {
        let next = self.delays.values().map(|delay| delay.until).min()?;
        Some(next.max(Instant::now() + WAIT_MIN))
    }

    pub(super) fn has_failed(&self, target: Target) -> bool {
        self.failures.contains(&target)
    }

    /// Whether the API server has refused a write, so that a retry is unlikely to succeed.
    pub(super) fn is_refused(&self, target: Target) -> bool {
        let problem = self.failures.problem(&target);
        problem.is_some_and(|problem| problem.reason != Reason::WriteFailed)
    }

    /// Whether a write has failed, but too briefly for a report.
    pub(super) fn has_unreported_failure(&self, target: Target) -> bool {
        self.has_failed(target) && self.message(target).is_none()
    }

    /// The message of a reported failure.
    pub(super) fn message(&self, target: Target) -> Option<&str> {
        Some(&self.failures.problem(&target)?.message)
    }

    /// The reported failures, except that of the status.
    pub(super) fn failed(&self) -> impl Iterator<Item = FailedWrite> {
        let problems = self.failures.problems();
        problems
            .filter(|(target, _)| **target != Target::Status)
            .map(|(_, problem)| FailedWrite::new(&problem.message))
    }
}
