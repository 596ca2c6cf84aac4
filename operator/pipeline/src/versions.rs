//! Commits the steps of batches, stages and Rollbacks.

use api_snapshot::Origin;
use operator_planner::Change;
use operator_versions::{Clock, Input};

use crate::health::VersionCounts;
use crate::pipeline::{Pipeline, unix_time};
use crate::proposer::Cause;

/// After this many objects, the next steps do not wait for statuses. Those are a third of the work of a large rollback.
const OBJECTS_WITH_STATUS_MAX: usize = 200;

/// A shard counts as stopping this long after its last such report. The next process can report before the leader looks.
const STOPPING_FOR: std::time::Duration = std::time::Duration::from_secs(5);

impl Pipeline {
    /// Call it each second.
    pub(crate) fn check_versions(&mut self) {
        let shards = self.distributor.shards().into_iter();
        let stopping = shards.filter(|view| {
            view.stopping_at
                .is_some_and(|at| at.elapsed() < STOPPING_FOR)
        });
        let reports = self.shard_reports();
        self.plan(Input::Reports {
            reports: &reports,
            stopping: stopping.map(|view| view.shard).collect(),
        });
        let mut counts = VersionCounts {
            stages: self.planner.versions().holds().stage_counts().clone(),
            history_bytes: self.state.snapshot.read().history().bytes(),
            dropped_notes: self.planner.dropped_version_notes(),
            ..VersionCounts::default()
        };
        for (_, reason) in self.planner.records().held() {
            *counts.held.entry(reason).or_default() += 1;
        }
        self.metrics
            .overview
            .write()
            .health
            .get_or_insert_default()
            .versions = counts;
    }

    pub(crate) fn set_clock(&mut self) {
        self.planner.versions_mut().set_clock(Clock {
            now: self.started.elapsed(),
            wall_time: unix_time(),
        });
    }

    pub(crate) async fn advance_versions(&mut self) {
        let mut objects = 0;
        while !self.proposer.needs_resync() {
            let Some(step) = self.plan(Input::Step) else {
                return;
            };
            objects += step.outcome.switched.len();
            self.status.is_deferring = objects > OBJECTS_WITH_STATUS_MAX;
            self.commit_step(step).await;
        }
    }

    pub(crate) async fn commit_step(&mut self, mut change: Change) {
        let step = std::mem::take(&mut change.outcome);
        let (objects, mut notes): (Vec<_>, Vec<_>) = step.switched.into_iter().unzip();
        notes.truncate(Origin::OBJECTS_MAX);
        if let Some(revision) = step.reverted {
            self.change_log.forget(revision);
        }
        let cause = Cause {
            notes: &notes,
            description: step.description,
            is_atomic: true,
            ..Cause::objects(&objects)
        };
        let gateways = change
            .plan
            .delta
            .gateways
            .iter()
            .filter(|delta| !delta.removed)
            .map(|delta| delta.gateway.clone())
            .collect();
        self.status.resolving.clone_from(&step.rollback);
        self.commit_change(change, cause).await;
        (self.status.is_deferring, self.status.resolving) = (false, None);
        if let Some(rollback) = step.rollback.filter(|_| !self.proposer.needs_resync()) {
            self.status
                .rolled_back(&self.planner, rollback.clone(), gateways);
            self.update_statuses([rollback].into());
        }
    }
}
