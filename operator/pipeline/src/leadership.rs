//! Following and leading. A follower keeps the planner's objects up to date, so that it catches up quickly when it is elected.

use std::collections::hash_map::RandomState;
use std::hash::BuildHasher;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use api::mutation::Mutation;
use api::{GatewayKey, RouteKey};
use api_snapshot::Epoch;
use operator_objects::Batch;

use crate::backups::RestoreRequest;
use crate::format_0;
use crate::pipeline::Pipeline;
use crate::postponed_causes::PostponedCauses;
use crate::proposer::Cause;
use crate::services::GatewayServices;
use crate::source::Source;

/// How long the start waits for the ShardPool, if the API server is fast.
const POOL_TIMEOUT: Duration = Duration::from_secs(10);
/// Interval at which a new leader checks its watches.
const CATCH_UP_INTERVAL: Duration = Duration::from_millis(10);

impl Pipeline {
    /// Reads all objects without a proposal.
    pub(crate) async fn read_objects(&mut self, source: &mut Source) {
        let batch = source
            .initial(|events| self.planner.versions_mut().load(events))
            .await;
        self.publish_problems(&batch);
        if source.reads_by_name() {
            self.planner
                .versions_mut()
                .environment()
                .enable_reads_by_name();
        }
        self.planner.versions_mut().load(batch.events);
        if source.reads_by_name() {
            // Their names are known only now. Committed listeners whose Secrets take longer stay as they are.
            self.set_time();
            self.planner.versions_mut().translate_all();
            // Ingresses name their Secrets only after the ConfigMap of ingress-nginx is read.
            let rounds = if self.planner.versions().ingresses().has_waiting() {
                2
            } else {
                1
            };
            for _ in 0..rounds {
                let batch = source.read_named(&self.planner, true).await;
                self.follow(batch);
            }
        }
        self.publish_counts();
    }

    /// Waits for the ShardPool. Gateways that are placed without its size would have to move at once.
    pub(crate) async fn read_pool(&mut self) {
        let (Some(services), Some(api)) = (&mut self.services, &self.api) else {
            return;
        };
        let spec = tokio::select! {
            biased;
            spec = services.read_pool() => spec,
            () = api.server.sleep_allowance(POOL_TIMEOUT) => None,
        };
        match spec {
            Some(spec) => self.pool_changed(&spec),
            None => tracing::warn!(
                "no ShardPool found; committed Gateways stay where they are, and a class that names it gets no new ones"
            ),
        }
    }

    /// Applies changes without a proposal.
    pub(crate) fn follow(&mut self, batch: Batch) {
        self.publish_problems(&batch);
        let mut references = self.planner.versions_mut().follow(batch.events);
        self.references.append(&mut references);
        self.publish_counts();
    }

    /// Waits until the objects are at least as new as those of every earlier leader. Raft elects a leader only by its log, so its
    /// watches may have been dead for minutes. Returns false if the term ends first.
    pub(crate) async fn catch_up(&mut self, term: u64, source: &mut Source) -> bool {
        let Some(server) = self.api.as_ref().map(|api| api.server.clone()) else {
            return true;
        };
        let began = std::time::Instant::now();
        server.catch_up(self.state.versions.read().clone());
        while !server.watches_behind().is_empty() && !Mutation::SkipCatchUp.is_active() {
            if self.leadership.borrow().own_term() != Some(term) {
                return false;
            }
            if let Ok(batch) = tokio::time::timeout(CATCH_UP_INTERVAL, source.next(false)).await {
                self.follow(batch);
            }
        }
        let batch = source.refresh_named(&self.planner).await;
        self.follow(batch);
        if let Some(spec) = self.services.as_ref().and_then(GatewayServices::pool) {
            self.pool_changed(&spec);
        }
        tracing::info!(term, took = ?began.elapsed(), "the watches have caught up");
        true
    }

    /// Lets the proposer and all writers work in this term only, or with `None` not at all.
    fn set_term(&mut self, term: Option<u64>) {
        self.proposer.term = term;
        self.metrics.overview.write().term = term;
        let Some(api) = &self.api else { return };
        let node = Arc::clone(&self.proposer.node);
        let client = term.map(|term| {
            api.server.leased(move || {
                if Mutation::IgnoreLease.is_active() {
                    Some(Duration::MAX)
                } else {
                    node.lease(term)
                }
            })
        });
        api.status_writer.lead(client.clone());
        if let Some(services) = &mut self.services {
            services.lead(client);
            if Mutation::DeleteUnknownServices.is_active() {
                services.complete();
            }
        }
    }

    /// Starts to lead: reads the committed state and proposes the difference to the objects. Proposes nothing when there is none.
    pub(crate) async fn start_leading(&mut self, term: u64, backup: Option<RestoreRequest>) {
        tracing::info!(term, "this replica leads");
        self.set_term(Some(term));
        self.proposer.take_needs_resync();
        self.resync(backup).await;
    }

    /// Reads the committed state, and brings it to the objects. A new history begins with `backup`.
    pub(crate) async fn resync(&mut self, backup: Option<RestoreRequest>) {
        self.read_pool_of_folder();
        self.convert_format_0().await;
        let is_new_history = self.state.snapshot.read().epoch() == Epoch::NONE;
        if is_new_history {
            self.admission.awaits_objects = !self.unread.is_empty();
            self.prepare_history(backup).await;
            // A rejected Gateway is adopted too.
            self.planner
                .versions_mut()
                .restore_holds_and_specs(&self.state.snapshot_copy(), &self.unread);
        }
        self.adopt_slices(is_new_history).await;
        self.read_committed_state();
        self.reconcile().await;
        self.publish_all_services();
    }

    /// Another replica leads, or none. It continues what this one started.
    pub(crate) fn stop_leading(&mut self) {
        tracing::info!("this replica follows");
        self.set_term(None);
        self.distributor.lead(false);

        self.proposer.drop_reports();
        self.planner.stop_leading();
        self.status.stop_leading();
        self.publish_outdated();
        self.metrics.overview.write().stop_leading();
        (self.level_policy, self.stuck, self.admission) = Default::default();
        let waiting = self.all_steps();
        self.follow(waiting);
    }

    /// Commits the conversion of data of format 0. Call it before [`Pipeline::read_committed_state`]. If a step fails, the proposer commits
    /// nothing until the next resync.
    async fn convert_format_0(&mut self) {
        let snapshot = Arc::clone(&self.state.snapshot);
        let next_step = || format_0::next_step(&snapshot.read(), format_0::STEP_BYTES);
        while let Some(delta) = next_step() {
            tracing::info!(
                gateways = delta.gateways.len(),
                "converting data of format 0"
            );
            if self
                .proposer
                .commit(delta, Cause::objects(&[]), |_| {})
                .await
                .is_none()
            {
                return;
            }
        }
    }

    /// Reads the committed state, whichever replica committed it, and starts the rollout from it.
    fn read_committed_state(&mut self) {
        self.status.progress.reset();
        if let Some(services) = &mut self.services {
            services.confirmations.clear();
        }
        let committed = self.state.snapshot_copy();
        self.planner.restore(&committed);
        for (gateway, chain) in committed.gateways() {
            let progress = &mut self.status.progress;
            progress.restore(gateway, chain.tip(), chain.active());
        }
        drop(committed);
        self.planner
            .resize_pool(self.started.elapsed(), &self.shard_reports());
        self.proposer.drop_reports();
        self.distributor.lead(true);
    }

    /// Proposes the difference between all objects and the committed state.
    pub(crate) async fn reconcile(&mut self) {
        self.set_time();
        self.references.has_other_changes = true;
        self.postponed_causes = PostponedCauses::default();
        let change = self
            .planner
            .reconcile(&self.state.snapshot_copy(), &self.unread);
        let (gateways, routes) = self.planner.versions().kept().unreadable_objects();
        if (gateways, routes) != (0, 0) {
            tracing::warn!(
                gateways,
                routes,
                "objects cannot be read; their committed versions are served"
            );
        }
        self.commit(change.plan, Cause::internal("initial state"))
            .await;
        if self.proposer.needs_resync() {
            return; // the committed state is read again, and all statuses are rendered then
        }
        self.begin_history().await;
        self.status.remove_deleted(&self.planner, &self.unread);
        let served: Vec<(RouteKey, GatewayKey)> = self
            .planner
            .served_routes()
            .map(|(route, gateway)| (route.clone(), gateway.clone()))
            .collect();
        for (route, gateway) in served {
            for table in self.planner.all_tables_of_route(&gateway, &route) {
                self.status.progress.carried(&route, &table);
            }
        }
        self.evaluate_health().await;
        self.update_statuses(change.statuses);
        self.publish_counts();
        self.publish_external_auth();
        self.metrics.overview.write().has_reconciled = true;
    }

    /// Names the history of revisions after the first complete commit.
    async fn begin_history(&self) {
        let has_begun = self.state.snapshot.read().epoch() != Epoch::NONE;
        if has_begun {
            return;
        }
        // The hasher's keys are random numbers from the system.
        let epoch = RandomState::new().hash_one(SystemTime::now()).max(1);
        self.proposer.begin_history(Epoch(epoch)).await;
        self.remove_recovered_state();
    }
}
