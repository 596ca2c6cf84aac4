//! Commits plans, and follows their revisions.

use std::collections::BTreeSet;

use api::{GatewayKey, ObjectKey, Revision};
use operator_planner::Plan;

use crate::pipeline::Pipeline;
use crate::proposer::Cause;
use crate::status::{View, objects_of_gateway};

/// Size of the changes that one revision commits. Raft's thread applies them in one step, during which it sends no heartbeat.
const COMMIT_BYTES_MAX: usize = 512 * 1024;
/// The same for a batch, a stage or a Rollback. A new leader between two parts would find only some of its objects.
const ATOMIC_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Size up to which the changes of one Gateway are in one revision. Raft accepts 256 MiB.
const GATEWAY_BYTES_MAX: usize = 192 * 1024 * 1024;

impl Pipeline {
    /// Commits a plan and waits for it, because the next plan is made against it. Returns the revision. `None` when the plan is
    /// empty, or when the committed state must be read again.
    pub(crate) async fn commit(&mut self, mut plan: Plan, cause: Cause<'_>) -> Option<Revision> {
        self.add_ports_and_versions(&mut plan);
        let (needed, active) = (plan.delta.level(), self.state.snapshot.read().level());
        if needed > active {
            self.proposer
                .pause_after_faulty_plan(format!(
                    "it needs format level {needed}, and the state has {active}"
                ))
                .await;
            return None;
        }
        let mut revision = None;
        // A large change is committed in parts.
        let parts = if plan.delta.is_empty() {
            Vec::new()
        } else if cause.is_atomic && api_snapshot::encoded_len(&plan.delta) <= ATOMIC_BYTES_MAX {
            vec![plan.delta]
        } else {
            plan.delta
                .split(COMMIT_BYTES_MAX, GATEWAY_BYTES_MAX, active)
        };
        let mut gateways = parts.iter().flat_map(|part| &part.gateways);
        let mut seen = BTreeSet::new();
        let has_split_gateway = gateways.any(|delta| !seen.insert(&delta.gateway));
        // Users need not see a part that no shard gets, or one that only precedes the parts of Gateways.
        let has_gateways = parts.iter().any(|part| !part.gateways.is_empty());
        for mut delta in parts {
            let is_shown = delta.concerns_shards()
                && (!has_gateways || !delta.gateways.is_empty())
                && (!cause.is_atomic || crate::history::is_listed(&delta, false));
            // The base and the hash of a Gateway's delta that was not split are correct.
            if has_split_gateway {
                self.state.snapshot_copy().rebase(&mut delta, revision);
            }
            let view = View {
                planner: &self.planner,
                services: self.services.as_ref(),
                unread: &self.unread,
            };
            let status = &mut self.status;
            let overview = &self.metrics.overview;
            let on_wait = |reason: String| {
                overview.write().commit_wait_reason = Some(reason.clone());
                status.wait(view, cause.objects, reason);
            };
            let committed = self.proposer.commit(delta, cause, on_wait).await;
            overview.write().commit_wait_reason = None;
            let Some(committed) = committed else {
                self.status.abort_wait();
                return None;
            };
            self.status.end_wait(view);
            self.status
                .committed(view, committed.revision, &committed.gateways);
            let gateways = committed.gateways.into_iter().map(|delta| delta.gateway);
            let (gateways, progress) = (gateways.collect(), &mut self.status.progress);
            if is_shown {
                self.change_log
                    .committed(committed.revision, cause, gateways, progress);
            }
            revision = Some(committed.revision);
        }
        let committed = self.state.snapshot_copy();
        self.planner.schedule_removal(&committed, plan.unreferenced);
        revision
    }

    /// Adds what must be committed together with a plan: the ports that it retires, and the versions that it reflects.
    fn add_ports_and_versions(&mut self, plan: &mut Plan) {
        self.planner
            .add_retired_ports(&self.state.snapshot_copy(), plan);
        if !plan.delta.is_empty() {
            plan.delta.origin.live = std::mem::take(&mut self.change_log.live);
        }
        if let Some(api) = self.api.as_ref().filter(|_| !plan.delta.is_empty()) {
            plan.delta.origin.versions = api.server.versions_to_commit(&self.state.versions.read());
        }
    }

    /// Plans Gateways again and commits the result.
    pub(crate) async fn replan(&mut self, gateways: Vec<GatewayKey>) {
        let plan = self.planner.replan(&self.state.snapshot_copy(), &gateways);
        let objects = gateways.iter();
        let objects = objects.flat_map(|gateway| objects_of_gateway(&self.planner, gateway));
        let objects: Vec<ObjectKey> = objects.collect();
        self.mark_services_outdated(gateways);
        self.commit(plan, Cause::objects(&objects)).await;
        if !self.proposer.needs_resync() {
            self.update_statuses(objects.into_iter().collect());
        }
    }

    /// Commits a plan of facts that users need not see in the change log. Returns false if the committed state must be read again.
    pub(crate) async fn commit_quietly(&mut self, mut plan: Plan) -> bool {
        self.add_ports_and_versions(&mut plan);
        plan.delta.is_empty()
            || self
                .proposer
                .commit(plan.delta, Cause::objects(&[]), |_| {})
                .await
                .is_some()
    }
}
