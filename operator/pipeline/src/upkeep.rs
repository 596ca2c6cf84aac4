//! What the leader does without a change of an object: unused facts, moves to other shards, excluded ports, expired certificates.

use std::collections::BTreeSet;

use operator_planner::{Plan, removals_without_shards};
use operator_versions::Input;

use crate::pipeline::Pipeline;
use crate::ports::probe;
use crate::proposer::Cause;

impl Pipeline {
    /// Removes facts that no active entry uses, and gives their addresses and ports to Gateways that wait for one.
    pub(crate) async fn remove_unused_facts(&mut self) {
        loop {
            // `while let` would keep the copy during the commit, and Raft would have to clone what it changes.
            let plan = self
                .planner
                .remove_unused_facts(&self.state.snapshot_copy());
            let Some(mut plan) = plan else { break };
            self.planner
                .free_before_removal(std::mem::take(&mut plan.unreferenced));
            if !self.commit_quietly(plan).await {
                return;
            }
        }
        let gateways = self.planner.take_placeable();
        if !gateways.is_empty() {
            self.replan(gateways).await;
        }
    }

    /// Releases the retired target ports that are no longer in use.
    pub(crate) async fn release_ports(&mut self) {
        let ports: Vec<_> = self.planner.allocator().retired_ports().collect();
        let Some(services) = self.services.as_ref().filter(|_| !ports.is_empty()) else {
            return;
        };
        let exposure = services.service_controller.exposure(ports.clone()).await;
        let revision = self.state.snapshot.read().revision();
        self.planner.release_ports(
            ports.into_iter().zip(exposure),
            &self.shard_reports(),
            revision,
            self.started.elapsed(),
        );
        // The commit adds the releases to this empty plan.
        self.commit_quietly(Plan::default()).await;
    }

    /// Continues the moves to other pools that wait for their Services. Call it each second.
    pub(crate) fn follow_services(&mut self) {
        if let Some(services) = &mut self.services {
            let written = |gateway: &_| services.written_pool(gateway);
            let waiting = self.planner.follow_services(written);
            // The wait can begin without a report about the Gateway, when its last member has moved.
            services.mark_outdated(waiting);
        }
    }

    /// Commits the steps of moves that are due.
    pub(crate) async fn move_gateways(&mut self) {
        let switched = self.planner.end_overlaps(self.started.elapsed());
        self.mark_services_outdated(switched);
        loop {
            let now = self.started.elapsed();
            let next = self.planner.next_moves(&self.state.snapshot_copy(), now);
            let Some((plan, steps)) = next else { return };
            let revision = self.commit(plan, Cause::internal("gateways moved")).await;
            if self.proposer.needs_resync() {
                return;
            }
            let at = revision.unwrap_or_else(|| self.state.snapshot.read().revision());
            self.planner.moved(&steps, at);
            for step in &steps {
                let placement = &step.placement;
                tracing::info!(gateway = %step.gateway, revision = %at, shards = ?placement.shards, joining = ?placement.joining, leaving = ?placement.leaving, "gateway moves");
                for (port, binding) in &step.bindings {
                    tracing::warn!(gateway = %step.gateway, %port, target_port = binding.target_port, "target port is in use on the new shards; clients are refused until the endpoints have another one");
                }
            }
            self.mark_services_outdated(steps.into_iter().map(|step| step.gateway));
            // Before clients reach the shards that join, the pool must keep them.
            if let Some(services) = &self.services {
                services.publish_usage(&self.planner);
            }
            self.report_ended_pool_moves();
        }
    }

    fn report_ended_pool_moves(&mut self) {
        let ended = self.status.pool_moves.take_ended(&self.planner);
        if !ended.is_empty() {
            let objects = ended
                .iter()
                .flat_map(|gateway| self.statuses_affected_by(gateway));
            self.update_statuses(objects.collect());
        }
    }

    /// Finds the changes that do not arrive, repairs shards from a lost history, and changes the format level. Call it each second.
    pub(crate) async fn check_delivery(&mut self) {
        let mut stuck = self.stuck.check(
            self.status.progress.gateways(),
            |gateway| self.planner.versions().holds().is_on_trial(gateway),
            self.started.elapsed(),
        );
        self.report_ended_pool_moves();
        let now = self.started.elapsed();
        stuck
            .problems
            .extend(self.status.pool_moves.problems(&self.planner, now));
        stuck.stalled_moves = self.status.pool_moves.stalled(now);
        self.metrics.overview.write().stuck = stuck;
        self.publish_external_auth();
        self.admit_lost_shards().await;
        if !self.proposer.needs_resync() {
            self.check_level().await;
        }
    }

    /// Translates the refused objects that may fit now, and the Gateways that cannot get to their pool.
    /// Call it each second.
    pub(crate) async fn translate_pending(&mut self) {
        let translation = self.planner.translation();
        let cause = if translation.may_admit_refused() {
            "the room of a tenant changed"
        } else if translation.has_served_overrides() {
            "a Gateway cannot get to its pool"
        } else {
            return;
        };
        if !self.proposer.needs_resync() {
            let change = self.plan(Input::events(Vec::new())).unwrap_or_default();
            self.commit_change(change, Cause::internal(cause)).await;
        }
    }

    /// Completes the removal of the Gateways that have no running shard.
    async fn complete_removals(&mut self) {
        let Some(services) = &self.services else {
            return;
        };
        let views = self.distributor.shards().into_iter();
        let connected: BTreeSet<_> = views
            .filter_map(|view| view.connected.then_some(view.shard))
            .collect();
        let pods = services.service_controller.pods();
        let removals = pods.borrow().as_ref().map(|pods| {
            let may_serve = |shard| connected.contains(&shard) || pods.is_running(shard);
            removals_without_shards(&self.state.snapshot_copy(), may_serve)
        });
        if let Some(removals) = removals.filter(|removals| !removals.is_empty()) {
            self.proposer.activate(removals).await;
        }
    }

    /// Retries excluded ports, checks certificates for expiry, and updates counts.
    pub(crate) async fn tick(&mut self) {
        self.complete_removals().await;
        self.planner.measure_tables();
        if let Some(services) = &self.services {
            services.publish_usage(&self.planner);
            services.publish_classes(&self.planner);
            services.publish_ports(&self.planner);
            // Endpoints that were written before the move began to wait for them.
            let now = self.started.elapsed();
            for gateway in self.planner.waiting_for_endpoints() {
                if let Some(shards) = services.written_shards(&gateway) {
                    self.planner.endpoints_written(&gateway, shards, now);
                }
            }
        }
        let mut gateways = BTreeSet::new();
        for (gateway, port, binding) in self.planner.ports_to_retry(self.started.elapsed()) {
            if probe(&binding, port.transport).is_ok() {
                self.planner.retry_port(&gateway, port);
                gateways.insert(gateway);
            }
        }
        if !gateways.is_empty() {
            self.replan(gateways.into_iter().collect()).await;
        }
        self.set_time();
        let change = self.plan(Input::events(Vec::new())).unwrap_or_default();
        self.commit_change(change, Cause::internal("certificates expired"))
            .await;
        self.evaluate_health().await;
        let size_warnings = self.planner.translation().size_warnings();
        self.metrics.overview.write().size_warnings = size_warnings;
        // Their counts change too often for a write after each change.
        self.status.check_tenants(&self.planner);
        let objects = self.status.changed_tenants(&self.planner);
        self.update_statuses(objects);
        self.publish_counts();
    }
}
