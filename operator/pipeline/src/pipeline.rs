//! The pipeline's task.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant, UNIX_EPOCH};

use api::{GatewayKey, Kind, ObjectKey, ShardId, TenantDirectory};
use api_pool::Sizing;
use api_snapshot::Level;
use api_telemetry::metrics::Source as MetricSource;
use operator_consensus::{Leadership, Log};
use operator_distribute::{Distributor, RolloutReport};
use operator_kubernetes::{ApiServer, StatusWriter};
use operator_objects::{Batch, Unread};
use operator_planner::{Change, Intake, Planner};
use operator_status::Statuses;
use operator_versions::{FollowUp, Input, Outcome, References};
use operator_views::{Inspection, Inspections, Objects};
use parking_lot::RwLock;
use tokio::sync::{mpsc, watch};
use tracing::Instrument;

use crate::backups::Backups;
use crate::change_log::ChangeLog;
use crate::change_notes;
use crate::episode_steps::EpisodeSteps;
use crate::level_policy::LevelPolicy;
use crate::overview::{Metrics, Overview};
use crate::postponed_causes::PostponedCauses;
use crate::proposer::{Cause, Proposer};
use crate::services::{GatewayServices, next_event};
use crate::source::Source;
use crate::state::{Output, ReplicatedState};
use crate::status::{Pace, StatusProjector, View, routes_without_endpoints};
use crate::stuck::StuckTimers;

/// Interval at which excluded ports are tried again and certificates are checked for expiry.
const TICK: Duration = Duration::from_secs(5);
/// Pause between two steps of outdated statuses during a large rollout. They are still rendered faster than the API server gets them.
const STATUS_PAUSE: Duration = Duration::from_millis(250);

/// Dependencies of a pipeline.
pub struct Parts {
    /// The desired state.
    pub planner: Planner,
    /// The replicated log.
    pub node: Arc<dyn Log<Output>>,
    /// The committed state.
    pub state: ReplicatedState,
    /// Distributes committed revisions.
    pub distributor: Distributor,
    /// The distributor's reports.
    pub reports: mpsc::Receiver<RolloutReport>,
    /// The current statuses. On a leader, the pipeline is their only writer.
    pub statuses: Arc<RwLock<Statuses>>,
    /// Services and the ShardPool, in a cluster.
    pub services: Option<GatewayServices>,
    /// Set if the objects come from an API server.
    pub api: Option<ApiAccess>,
    /// Backups to restore.
    pub backups: Backups,
    /// What the views of the admin API want to read.
    pub inspections: Inspections,
}

/// What a leader needs for an API server.
pub struct ApiAccess {
    /// The watches of the source and of the Services use it.
    pub server: ApiServer,
    /// The pipeline gives it the client of each term.
    pub status_writer: StatusWriter,
}

/// The progress with the shards from a lost history that wait.
#[derive(Debug, Default)]
pub(crate) struct Admission {
    /// When the first one began to wait.
    pub(crate) since: Option<Duration>,
    /// The shards whose addresses are adopted.
    pub(crate) adopted: Vec<ShardId>,
    /// Whether objects have been unread since this leader began a new history. Their Gateways may still need adoption.
    pub(crate) awaits_objects: bool,
}

/// From events to active revisions and statuses. One task owns it.
pub struct Pipeline {
    pub(crate) planner: Planner,
    pub(crate) proposer: Proposer,
    /// Changes that wait for their turn. Empty on a follower.
    pub(crate) intake: Intake,
    /// Objects in `intake` that a folder has reported as new.
    pub(crate) waiting_added: BTreeSet<ObjectKey>,
    pub(crate) postponed_causes: PostponedCauses,
    pub(crate) tenants: TenantDirectory,
    /// The pool according to the flags, without a cluster.
    pub(crate) sizing_of_flags: Option<Sizing>,
    pub(crate) status: StatusProjector,
    pub(crate) services: Option<GatewayServices>,
    pub(crate) state: ReplicatedState,
    pub(crate) distributor: Distributor,
    pub(crate) leadership: watch::Receiver<Leadership>,
    pub(crate) api: Option<ApiAccess>,
    pub(crate) change_log: ChangeLog,
    pub(crate) metrics: Arc<Metrics>,
    /// Objects that may exist, but have not been read.
    pub(crate) unread: Unread,
    /// The Secrets and ConfigMaps that the source has not been told about.
    pub(crate) references: References,
    pub(crate) backups: Backups,
    /// A user's backup for a new history, if its commit has failed. The next attempt must not begin without it.
    pub(crate) interrupted_backup: Option<api_snapshot::backup::Backup>,
    inspections: Inspections,
    pub(crate) episode_steps: EpisodeSteps,
    /// `formatLevel` of the ShardPool.
    pub(crate) wanted_level: Option<Level>,
    pub(crate) level_policy: LevelPolicy,
    pub(crate) stuck: StuckTimers,
    pub(crate) admission: Admission,
    /// The planner's times are measured from here.
    pub(crate) started: Instant,
}

impl Pipeline {
    /// Creates a pipeline in the follower role.
    pub fn new(parts: Parts) -> Self {
        let Parts {
            planner,
            node,
            state,
            api,
            distributor,
            reports,
            statuses,
            services,
            backups,
            inspections,
        } = parts;
        let metrics = Arc::<Metrics>::default();
        Self {
            intake: Intake::default(),
            waiting_added: BTreeSet::new(),
            postponed_causes: PostponedCauses::default(),
            leadership: node.leadership(),
            tenants: services
                .as_ref()
                .map(GatewayServices::tenants)
                .unwrap_or_default(),
            sizing_of_flags: planner.main_sizing().cloned(),
            planner,
            proposer: Proposer::new(node, reports, Arc::clone(&metrics)),
            status: StatusProjector::new(statuses),
            services,
            state,
            distributor,
            api,
            change_log: ChangeLog::default(),
            metrics,
            unread: Unread::default(),
            references: References::default(),
            backups,
            inspections,
            episode_steps: EpisodeSteps::default(),
            interrupted_backup: None,
            wanted_level: None,
            level_policy: LevelPolicy::default(),
            stuck: StuckTimers::default(),
            admission: Admission::default(),
            started: Instant::now(),
        }
    }

    pub(crate) fn leads(&self) -> bool {
        self.proposer.term.is_some()
    }

    /// Problems and counts.
    pub fn overview(&self) -> Arc<RwLock<Overview>> {
        Arc::clone(&self.metrics.overview)
    }

    /// Metrics of the pipeline.
    pub fn metrics(&self) -> Arc<dyn MetricSource> {
        Arc::clone(&self.metrics) as _
    }

    /// Reads all objects, then follows their changes. While this replica leads, brings the committed state to them.
    pub async fn run(mut self, mut source: Source) {
        self.read_objects(&mut source).await;
        self.read_pool().await;
        self.metrics.overview.write().has_read_objects = true;
        let mut ticks = api_progress::periods(TICK);
        let mut seconds = api_progress::periods(Duration::from_secs(1));
        // The autoscaler counts its samples, so two must not read the same reports.
        seconds.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        let mut status_steps = tokio::time::interval(STATUS_PAUSE);
        status_steps.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        let mut pace = Pace::default();
        loop {
            let term = self.leadership.borrow_and_update().own_term();
            // In another term, a different leader may have committed entries in between.
            if term != self.proposer.term {
                if self.leads() {
                    self.stop_leading();
                }
                if let Some(term) = term
                    && self.catch_up(term, &mut source).await
                    && let Ok(backup) = self.first_backup(term, &mut source).await
                {
                    self.start_leading(term, backup).await;
                }
                continue;
            }
            let leads = self.leads();
            if leads {
                self.continue_large_changes().await;
                self.settle().await;
                self.read_references(&mut source).await;
            }
            let has_outdated = !self.status.outdated().is_empty();
            let has_work = !self.intake.is_empty() || leads && self.has_large_changes();
            let should_throttle =
                pace.should_throttle(self.status.progress.waiting_items(), self.started.elapsed());
            tokio::select! {
                // The sender lives as long as the process.
                Ok(()) = self.leadership.changed() => {}
                batch = source.next_unless(leads, has_work) => self.receive(batch, &mut source).await,
                () = self.distributor.waking(), if leads => self.wake_workloads(),
                _ = seconds.tick(), if leads => {
                    self.follow_services();
                    self.scale().await;
                    self.release_ports().await;
                    self.advance_former_addresses().await;
                    self.check_versions();
                    self.check_delivery().await;
                    self.translate_pending().await;
                    self.save_version_notes().await;
                    self.save_episodes().await;
                }
                Some(report) = self.proposer.next_report() => {
                    if leads {
                        self.report(report).await;
                        self.proposer.defer_reports();
                    }
                }
                () = tokio::task::yield_now(), if has_outdated && !should_throttle => self.render_outdated(),
                _ = status_steps.tick(), if has_outdated => self.render_outdated(),
                () = tokio::task::yield_now(), if self.status.has_unchecked_tenants() => {
                    let tenants = self.status.changed_tenants(&self.planner);
                    self.update_statuses(tenants);
                }
                event = next_event(&mut self.services) => self.cluster_event(event),
                Some(request) = self.backups.requests.recv() => self.restore(request).await,
                Some(inspection) = self.inspections.next() => self.inspect(inspection, &source),
                _ = ticks.tick() => {
                    self.planner.versions_mut().maintain(&self.state.snapshot_copy(), leads);
                    self.remove_recovered_state();
                    if leads {
                        self.tick().await;
                    }
                }
            }
            api_progress::beat();
        }
    }

    fn inspect(&self, inspection: Inspection, source: &Source) {
        inspection.run(&Objects {
            planner: &self.planner,
            statuses: &self.status.statuses.read(),
            snapshot: &self.state.snapshot_copy(),
            has_planned: &|key, version| self.has_planned(source, key, version),
            propagated: &|gateway| {
                let progress = self.status.progress.gateway(gateway)?;
                Some((progress.propagated, progress.shards.clone(), progress.took))
            },
        });
    }

    /// Between two steps, a leader has committed each change that does not wait in the intake.
    fn has_planned(&self, source: &Source, key: &ObjectKey, version: &str) -> bool {
        // The intake has the changes of a folder by their namespace.
        let queues = [
            self.tenants.tenant_of(&key.namespace),
            api::TenantId::Namespace(key.namespace.to_string()),
        ];
        self.leads()
            && !self.proposer.needs_resync()
            && source.has_read(key, version)
            && !queues
                .iter()
                .any(|tenant| self.intake.has_changes_of(tenant))
    }

    /// Processes new changes, or with `None` only those that wait.
    async fn receive(&mut self, batch: Option<Batch>, source: &mut Source) {
        match batch {
            Some(batch) if !self.leads() => self.follow(batch),
            Some(batch) if self.admission.awaits_objects && batch.unread != self.unread => {
                self.adopt_late(batch);
            }
            batch if matches!(source, Source::Dir(_)) => {
                let step = self.next_step_of_folder(batch);
                self.apply(step).await;
            }
            batch => {
                let step = self.next_step(batch);
                self.apply(step).await;
            }
        }
        self.read_references(source).await;
    }

    /// Makes the source read the Secrets and ConfigMaps that the translation refers to.
    async fn read_references(&mut self, source: &mut Source) {
        let References {
            added,
            has_other_changes,
        } = std::mem::take(&mut self.references);
        if has_other_changes && source.reads_by_name() {
            source.read_named(&self.planner, false).await;
        } else if let Source::Kube(source, _) = source
            && !added.is_empty()
        {
            source.add_named(&added);
        }
    }

    /// Processes deferred reports, unused facts, moves and Services until none is pending.
    async fn settle(&mut self) {
        while self.proposer.is_in_term() {
            while let Some(report) = self.proposer.take_deferred() {
                self.report(report).await;
            }
            self.remove_unused_facts().await;
            if self.proposer.is_in_term() && self.proposer.take_needs_resync() {
                self.resync(None).await;
            }
            self.advance_versions().await;
            self.move_gateways().await;
            self.publish_services();
            self.resume_statuses();
            // Reports arrive during a commit, and a move may wait for them.
            if !self.proposer.has_deferred() {
                break;
            }
        }
    }

    /// Plans and commits the effects of changed objects.
    async fn apply(&mut self, batch: Batch) {
        let had_unread_slices = self.unread.has_any(Kind::EndpointSlice);
        let unread_has_changed = self.publish_problems(&batch);
        if batch.events.is_empty() && !unread_has_changed {
            return;
        }
        let span = tracing::info_span!("change", objects = batch.changed.len());
        let traceparent = api_telemetry::trace::traceparent(&span);
        let change = self.change(batch, unread_has_changed, &traceparent);
        match change.instrument(span).await {
            FollowUp::None => {}
            FollowUp::Replan(gateways) => self.replan(gateways.into_iter().collect()).await,
            FollowUp::Reconcile => {
                self.reconcile().await;
                self.publish_all_services();
            }
        }
        if unread_has_changed && had_unread_slices && !self.proposer.needs_resync() {
            self.update_statuses(routes_without_endpoints(&self.planner));
        }
    }

    /// Plans an input against the committed state, and notes the objects that the source must read.
    pub(crate) fn plan(&mut self, input: Input<'_>) -> Option<Change> {
        self.set_clock();
        let mut change = self.planner.apply(&self.state.snapshot_copy(), input)?;
        self.references.append(&mut change.outcome.references);
        Some(change)
    }

    /// Plans the changed objects, commits the plan and updates statuses.
    async fn change(
        &mut self,
        mut batch: Batch,
        unread_has_changed: bool,
        traceparent: &str,
    ) -> FollowUp {
        let (mut all_notes, seen) = (
            change_notes::of(&batch, unix_time()),
            Cause::objects(&[]).seen,
        );
        let before = self.planner.translation().large_changes().next_back();
        let input = Input::Events {
            events: batch.events,
            unread_has_changed,
        };
        let mut change = self.plan(input).unwrap_or_default();
        let newest = self.planner.translation().large_changes().next_back();
        let begun = newest.filter(|_| newest > before);
        let Outcome {
            mut held,
            switched,
            follow_up,
            ..
        } = std::mem::take(&mut change.outcome);
        batch.changed.retain(|object| !held.contains(object));
        for (object, note) in switched {
            batch.changed.push(object.clone());
            all_notes.insert(object, note);
        }
        let mut notes = change_notes::first(&batch.changed, &all_notes);
        let changes_pool = batch.changed.iter().any(is_pool);
        self.postponed_causes.postpone(
            self.planner.translation(),
            begun,
            &mut batch.changed,
            &mut notes,
            seen,
        );
        let cause = Cause {
            traceparent,
            notes: &notes,
            seen,
            ..Cause::objects(&batch.changed)
        };
        self.metrics.plan_duration.record(cause.seen.elapsed());
        change.statuses.append(&mut held);
        if changes_pool {
            self.raise_level_for_authorizers().await;
        }
        self.commit_change(change, cause).await;
        follow_up
    }

    pub(crate) async fn commit_change(&mut self, change: Change, cause: Cause<'_>) {
        let named = self
            .postponed_causes
            .resume(self.planner.translation(), cause);
        let cause = named
            .as_ref()
            .map_or(cause, |named| named.instead_of(cause));

        self.mark_services_outdated(change.gateways);
        self.commit(change.plan, cause).await;
        if self.proposer.needs_resync() {
            return; // the resync renders all statuses, with the revision that is really committed
        }
        let objects = cause.objects.iter().cloned();
        self.update_statuses(change.statuses.into_iter().chain(objects).collect());
        self.publish_counts();
    }

    pub(crate) fn set_time(&mut self) {
        self.planner
            .versions_mut()
            .environment()
            .set_time(unix_time());
        self.set_clock();
    }

    /// Renders the statuses that have waited for a large change.
    fn resume_statuses(&mut self) {
        let objects = self.status.take_resumed(self.planner.translation());
        if !objects.is_empty() {
            self.update_statuses(objects);
        }
    }

    pub(crate) fn update_statuses(&mut self, objects: BTreeSet<ObjectKey>) {
        let view = View {
            planner: &self.planner,
            services: self.services.as_ref(),
            unread: &self.unread,
        };
        self.status.update(view, objects);
        self.publish_outdated();
    }

    /// See [`StatusProjector::affected_by`].
    pub(crate) fn statuses_affected_by(&self, gateway: &GatewayKey) -> Vec<ObjectKey> {
        let view = View {
            planner: &self.planner,
            services: self.services.as_ref(),
            unread: &self.unread,
        };
        self.status.affected_by(view, gateway)
    }

    fn render_outdated(&mut self) {
        self.status.catch_up(View {
            planner: &self.planner,
            services: self.services.as_ref(),
            unread: &self.unread,
        });
        self.publish_outdated();
    }

    /// Clients read the statuses only while this number is 0.
    pub(crate) fn publish_outdated(&self) {
        self.metrics.overview.write().outdated_statuses = self.status.outdated().len();
    }

    /// Publishes the problems of a batch. Returns whether other objects are unread than before.
    pub(crate) fn publish_problems(&mut self, batch: &Batch) -> bool {
        let unread_changed = self.unread != batch.unread;
        self.unread.clone_from(&batch.unread);
        self.planner.set_in_broken_files(&batch.unread);
        let mut overview = self.metrics.overview.write();
        if overview.problems == batch.problems {
            return unread_changed;
        }
        let known: BTreeSet<_> = overview.problems.iter().collect();
        for problem in &batch.problems {
            if problem.is_error && !known.contains(problem) {
                tracing::warn!(%problem, "manifest has a mistake");
            }
        }
        overview.problems.clone_from(&batch.problems);
        unread_changed
    }

    pub(crate) fn publish_counts(&self) {
        let index = self.planner.index();
        let mut overview = self.metrics.overview.write();
        overview.waiting_changes = self.waiting_changes();
        overview.gateways = index.gateways().len();
        overview.routes.clone_from(index.route_counts());
        overview.rejected = index.rejections().len();
        overview.refused_routes = self.planner.translation().refused_routes();
        overview.moving = self.planner.moving();
        overview.omitted_specs = self.planner.versions().omitted_specs();
        let translation = self.planner.translation();
        overview.gateways_at_secrets_limit = translation.gateways_at_secrets_limit();
        overview.namespaces_at_policies_limit = translation.namespaces_at_policies_limit();
        let limited = translation.namespaces_at_endpoints_limit();
        overview.namespaces_at_endpoints_limit = limited.cloned().collect();
    }
}

fn is_pool(object: &ObjectKey) -> bool {
    Kind::of(object) == Some(Kind::ShardPool)
}

pub(crate) fn unix_time() -> api::Timestamp {
    api::Timestamp(
        UNIX_EPOCH
            .elapsed()
            .unwrap_or_default()
            .as_secs()
            .cast_signed(),
    )
}
