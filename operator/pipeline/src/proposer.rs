//! Commits plans through Raft, one after the other.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use api::{GatewayKey, ObjectKey, Revision};
use api_snapshot::{Applied, ChangeNote, Command, Delta, Epoch, GatewayDelta, Origin};
use api_telemetry::Chain;
use operator_consensus::{Log, ProposeError};
use operator_distribute::RolloutReport;
use tokio::sync::mpsc;

use crate::overview::Metrics;
use crate::state::Output;

/// Pause before a proposal is repeated that found a full queue. After a full disk it is five times as long.
const RETRY_AFTER: Duration = Duration::from_millis(200);

/// The cause of a plan.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Cause<'a> {
    /// Objects that changed.
    pub(crate) objects: &'a [ObjectKey],
    /// For the first objects.
    pub(crate) notes: &'a [ChangeNote],
    /// Names the cause when no object changed.
    pub(crate) description: &'static str,
    /// When their change was seen.
    pub(crate) seen: Instant,
    /// W3C `traceparent` of the change, or empty.
    pub(crate) traceparent: &'a str,
    /// Whether the plan must be one revision.
    pub(crate) is_atomic: bool,
}

impl<'a> Cause<'a> {
    /// A change of these objects, seen now.
    pub(crate) fn objects(objects: &'a [ObjectKey]) -> Self {
        Self {
            objects,
            notes: &[],
            description: "",
            seen: Instant::now(),
            is_atomic: false,
            traceparent: "",
        }
    }

    /// A decision of the operator itself.
    pub(crate) fn internal(description: &'static str) -> Self {
        Self {
            description,
            ..Self::objects(&[])
        }
    }

    fn origin(self, planned: Origin) -> Origin {
        let seen_at = SystemTime::now().checked_sub(self.seen.elapsed());
        let seen_at = seen_at.and_then(|at| at.duration_since(UNIX_EPOCH).ok());
        let objects = self.objects.iter().take(Origin::OBJECTS_MAX);
        Origin {
            seen_at_us: seen_at.map_or(0, |at| u64::try_from(at.as_micros()).unwrap_or(0)),
            objects: objects.cloned().collect(),
            objects_total: u32::try_from(self.objects.len()).unwrap_or(u32::MAX),
            traceparent: self.traceparent.to_owned(),
            notes: self.notes.to_vec(),
            ..planned
        }
    }
}

/// The capacity that the empty queue of deferred reports keeps.
const DEFERRED_CAPACITY: usize = 64;

/// A committed delta.
#[derive(Debug)]
pub(crate) struct CommittedDelta {
    pub(crate) revision: Revision,
    pub(crate) gateways: Vec<GatewayDelta>,
}

/// Proposes deltas and waits for their commit. Receives the shards' reports, because the distributor must never wait for a
/// pipeline that waits for Raft.
pub(crate) struct Proposer {
    pub(crate) node: Arc<dyn Log<Output>>,
    /// The term for which the pipeline has caught up. Its plans are not proposed in any other.
    pub(crate) term: Option<u64>,
    reports: mpsc::Receiver<RolloutReport>,
    /// Reports that arrived during a proposal.
    deferred: VecDeque<RolloutReport>,
    /// The committed state differs from the planner's copy: rebuild the copy before the next proposal.
    needs_resync: bool,
    metrics: Arc<Metrics>,
}

impl Proposer {
    pub(crate) fn new(
        node: Arc<dyn Log<Output>>,
        reports: mpsc::Receiver<RolloutReport>,
        metrics: Arc<Metrics>,
    ) -> Self {
        Self {
            metrics,
            node,
            reports,
            deferred: VecDeque::new(),
            needs_resync: false,
            term: None,
        }
    }

    /// Whether Raft still leads in [`Proposer::term`].
    pub(crate) fn is_in_term(&self) -> bool {
        self.term.and_then(|term| self.node.lease(term)).is_some()
    }

    /// Commits a delta. Calls `on_wait` with the reason when the proposal must wait, at most once. `None` when the committed
    /// state must be read again; see [`Proposer::take_needs_resync`].
    pub(crate) async fn commit(
        &mut self,
        delta: Delta,
        cause: Cause<'_>,
        on_wait: impl FnMut(String),
    ) -> Option<CommittedDelta> {
        // The planner has assumed a commit that did not happen.
        if self.needs_resync {
            return None;
        }
        self.metrics.overview.write().committing_since = Some(cause.seen);
        let committed = self.commit_with_retries(delta, cause, on_wait).await;
        self.metrics.overview.write().committing_since = None;
        committed
    }

    async fn commit_with_retries(
        &mut self,
        mut delta: Delta,
        cause: Cause<'_>,
        mut on_wait: impl FnMut(String),
    ) -> Option<CommittedDelta> {
        delta.origin = cause.origin(delta.origin);
        let command = Command::Commit(delta).to_bytes();
        let mut has_waited = false;
        loop {
            let error = match self.propose(command.clone()).await {
                Ok((revision, Applied::Committed { gateways, .. })) => {
                    self.metrics.overview.write().faulty_plan = None;
                    return Some(CommittedDelta { revision, gateways });
                }
                Ok((_, applied)) => {
                    tracing::error!(
                        ?applied,
                        "proposal rejected; reading the committed state again"
                    );
                    if let Applied::Invalid { reason } = applied {
                        self.pause_after_faulty_plan(reason).await;
                    }
                    self.needs_resync = true;
                    return None;
                }
                Err(error) => error,
            };
            let pause = match error {
                ProposeError::QueueFull => RETRY_AFTER,
                ProposeError::DiskFull(_) => RETRY_AFTER * 5,
                _ if !self.is_in_term() => {
                    self.needs_resync = true;
                    return None;
                }
                _ => {
                    tracing::error!(error = %Chain(&error), "revision not committed; reading the committed state again");
                    tokio::time::sleep(RETRY_AFTER).await;
                    self.needs_resync = true;
                    return None;
                }
            };
            if !has_waited {
                has_waited = true;
                tracing::error!(error = %Chain(&error), "revision waits; shards serve the last one");
                on_wait(format!("not committed yet: {}", Chain(&error)));
            }
            tokio::time::sleep(pause).await;
        }
    }

    /// Reports a plan that cannot be committed because of a defect. The next plan may be the same, so this pauses.
    pub(crate) async fn pause_after_faulty_plan(&mut self, reason: String) {
        self.metrics.overview.write().faulty_plan = Some(reason);
        self.needs_resync = true;
        tokio::time::sleep(RETRY_AFTER * 5).await;
    }

    /// Commits a command other than a delta. Returns false when the committed state must be read again.
    pub(crate) async fn command(&mut self, command: Command) -> bool {
        match self.propose(command.to_bytes()).await {
            Ok((_, Applied::Noted)) => return true,
            Ok((_, applied)) => tracing::error!(?applied, "command rejected"),
            Err(error) => tracing::error!(error = %Chain(&error), "command not committed"),
        }
        tokio::time::sleep(RETRY_AFTER).await;
        self.needs_resync = true;
        false
    }

    /// Makes the planner read the committed state again, and compare all objects with it.
    pub(crate) fn request_resync(&mut self) {
        self.needs_resync = true;
    }

    async fn propose(&mut self, command: Vec<u8>) -> Result<(Revision, Applied), ProposeError> {
        if !self.is_in_term() {
            return Err(ProposeError::LeadershipLost);
        }
        let mut proposal = std::pin::pin!(self.node.propose(command));
        loop {
            tokio::select! {
                committed = &mut proposal => {
                    let committed = committed?;
                    return Ok((Revision(committed.index), committed.output.applied));
                }
                Some(report) = self.reports.recv() => self.deferred.push_back(report),
            }
        }
    }

    /// Activates revisions that no shard will prepare. After a failure, the caller asks again later.
    pub(crate) async fn activate(&mut self, revisions: Vec<(GatewayKey, Revision)>) {
        if let Err(error) = self.propose(Command::Activate(revisions).to_bytes()).await {
            tracing::warn!(error = %Chain(&error), "cannot propose the activation");
        }
    }

    /// Starts the history of revisions, after the first complete state is committed. Shards get nothing before: a shard that
    /// serves another history would lose all routes to an incomplete state.
    pub(crate) async fn begin_history(&self, epoch: Epoch) {
        let command = Command::Begin(epoch).to_bytes();
        while let Err(error) = self.node.propose(command.clone()).await {
            if !matches!(error, ProposeError::QueueFull | ProposeError::DiskFull(_)) {
                // The next leader starts it.
                return;
            }
            tracing::error!(error = %Chain(&error), "start of the history waits");
            tokio::time::sleep(RETRY_AFTER).await;
        }
    }

    /// Whether the planner must read the committed state again. Resets the flag.
    pub(crate) fn take_needs_resync(&mut self) -> bool {
        std::mem::take(&mut self.needs_resync)
    }

    /// Whether the planner must read the committed state again.
    pub(crate) fn needs_resync(&self) -> bool {
        self.needs_resync
    }

    /// Waits for a report. Cancel safety: safe.
    pub(crate) async fn next_report(&mut self) -> Option<RolloutReport> {
        self.reports.recv().await
    }

    /// Adds the reports that wait to the deferred ones. They are cheap, so they go before outdated statuses.
    pub(crate) fn defer_reports(&mut self) {
        for _ in 0..self.reports.len() {
            self.deferred.extend(self.reports.try_recv().ok());
        }
    }

    /// Takes a report that arrived during a proposal.
    pub(crate) fn take_deferred(&mut self) -> Option<RolloutReport> {
        let report = self.deferred.pop_front();
        if report.is_none() {
            // A new leader has deferred two reports for each Gateway.
            self.deferred.shrink_to(DEFERRED_CAPACITY);
        }
        report
    }

    /// Whether reports arrived during a proposal.
    pub(crate) fn has_deferred(&self) -> bool {
        !self.deferred.is_empty()
    }

    /// Drops all reports: they belong to a rollout that starts again.
    pub(crate) fn drop_reports(&mut self) {
        while self.reports.try_recv().is_ok() {}
        self.deferred.clear();
    }
}
