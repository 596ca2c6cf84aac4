//! The task that writes the StatefulSet of the shards, their other objects, and the status of the ShardPool.

use std::time::Duration;

use api::condition::Reason;
use api::{PoolKey, PoolNumber};
use api_pool::{LOAD_BALANCER_DELAY, PoolSize, ShardPool, shards_name};
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Service;
use k8s_openapi::api::networking::v1::NetworkPolicy;
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;
use kube::api::{Patch, PatchParams};
use kube::runtime::watcher;
use kube::{Api, Client, Resource};
use serde_json::json;
use tokio::sync::{mpsc, watch};
use tokio::time::Instant;

use crate::clients::Clients;
use crate::failures::FailedWrite;
use crate::pool::additional::{Additional, FINALIZER, has_finalizer, with_pod_labels};
use crate::pool::events::EventRecorder;
use crate::pool::gates::Gates;
use crate::pool::pods;
use crate::pool::protections::clients_problem;
use crate::pool::retries::{Retries, Target};
use crate::pool::stateful_set::{PodSettings, PoolError, headless_service, stateful_set, template};
use crate::pool::status::{FAILURES_MAX, Facts, PoolSpec, WriteFacts, replicas, status, target};
use crate::pool::update_order::{Newest, Update, UpdateOrder};
use crate::pool::writes::{ProtectionObjects, apply_changed};
use crate::requests::{FIELD_MANAGER, with_timeout};
use crate::shards::{PoolPods, ShardPods};
use crate::store::{ObjectRef, ObjectStore};
use crate::tasks::sleep_until;

/// Minimum interval between two writes of the status, because the number of Gateways can change all the time.
const STATUS_INTERVAL: Duration = Duration::from_secs(1);
/// Longest time for which a new leader keeps the partition of the previous one. It never compares
/// all EndpointSlices while some Gateways cannot be read.
const TAKEOVER_TIME_MAX: Duration = Duration::from_secs(120);
/// Pods that are written at the same time. A webhook can need 10 s for each of them.
const POD_WRITES_MAX: usize = 32;

/// The newest inputs.
#[derive(Default, Clone)]
pub(super) struct Inputs {
    /// Set while this replica leads.
    pub(super) client: Option<Client>,
    /// Number of shards that must not be deleted; `None` while it is unknown.
    pub(super) shards_in_use: Option<u32>,
    pub(super) gateways: Option<u32>,
    pub(super) size: Option<PoolSize>,
    /// The failed writes of other controllers.
    pub(super) failures: Vec<FailedWrite>,
}

/// An event of a watch.
pub(super) enum WatchEvent {
    Pool(Box<watcher::Event<ShardPool>>),
    StatefulSet(Box<watcher::Event<StatefulSet>>),
    Service(Box<watcher::Event<Service>>),
    Budget(Box<watcher::Event<PodDisruptionBudget>>),
    Policy(Box<watcher::Event<NetworkPolicy>>),
    CaughtUp(operator_kubernetes::CaughtUp),
}

pub(super) struct Reconciler {
    recorder: EventRecorder,
    pool: PoolKey,
    /// `None` for the main pool.
    additional: Option<Additional>,
    settings: PodSettings,
    pools: ObjectStore<ShardPool>,
    stateful_sets: ObjectStore<StatefulSet>,
    services: ObjectStore<Service>,
    protections: ProtectionObjects,
    /// The clients for the list of target ports; `None` while this term must not write the list.
    pub(super) clients: watch::Sender<Option<Clients>>,
    spec: watch::Sender<Option<PoolSpec>>,
    /// The messages of the writes that fail now.
    pub(super) failing: watch::Sender<Vec<String>>,
    /// Earliest time of the next write of the status.
    next_status: Instant,
    pods: watch::Receiver<Option<ShardPods>>,
    order: UpdateOrder,
    gates: Gates,
    /// The origin of their times.
    started: Instant,
    retries: Retries,
    /// When this term has first compared the objects.
    leads_since: Option<Instant>,
}

impl Reconciler {
    pub(super) fn new(
        pool: PoolKey,
        additional: Option<Additional>,
        settings: PodSettings,
        recorder: EventRecorder,
        spec: watch::Sender<Option<PoolSpec>>,
        pods: watch::Receiver<Option<ShardPods>>,
    ) -> Self {
        Self {
            recorder,
            pool,
            order: UpdateOrder::new(number_of(additional.as_ref())),
            additional,
            settings,
            pools: ObjectStore::new(vec![None]),
            stateful_sets: ObjectStore::new(vec![None]),
            services: ObjectStore::new(vec![None]),
            protections: ProtectionObjects::new(),
            clients: watch::Sender::default(),
            spec,
            failing: watch::Sender::default(),
            next_status: Instant::now(),
            pods,
            gates: Gates::default(),
            started: Instant::now(),
            retries: Retries::default(),
            leads_since: None,
        }
    }

    pub(super) async fn run(
        mut self,
        mut inputs: watch::Receiver<Inputs>,
        mut events: mpsc::Receiver<WatchEvent>,
    ) {
        let mut wake_at: Option<Instant> = None;
        loop {
            tokio::select! {
                Ok(()) = inputs.changed() => {}
                Ok(()) = self.pods.changed() => {}
                event = events.recv() => {
                    let Some(event) = event else { return };
                    self.on_event(event);
                }
                () = sleep_until(wake_at) => wake_at = None,
            }
            while let Ok(event) = events.try_recv() {
                self.on_event(event);
            }
            self.publish_spec();
            let inputs = inputs.borrow_and_update().clone();
            let Some(client) = &inputs.client else {
                (wake_at, self.gates, self.retries, self.leads_since) = Default::default();
                self.order = UpdateOrder::new(number_of(self.additional.as_ref()));
                self.recorder.forget_failures();
                self.publish_clients(None);
                self.failing.send_replace(Vec::new());
                continue;
            };
            if self.is_synced() {
                wake_at = Box::pin(self.reconcile(client, &inputs)).await;
            }
        }
    }

    fn is_synced(&self) -> bool {
        self.pools.is_synced() && self.stateful_sets.is_synced() && self.services.is_synced()
    }

    fn on_event(&mut self, event: WatchEvent) {
        match event {
            // Dropping the mark records that the earlier events have taken effect.
            WatchEvent::CaughtUp(mark) => {
                self.publish_spec();
                drop(mark);
            }
            WatchEvent::Pool(event) => drop(self.pools.apply(0, *event)),
            WatchEvent::StatefulSet(event) => drop(self.stateful_sets.apply(0, *event)),
            WatchEvent::Service(event) => drop(self.services.apply(0, *event)),
            WatchEvent::Budget(event) => drop(self.protections.budgets.apply(0, *event)),
            WatchEvent::Policy(event) => drop(self.protections.policies.apply(0, *event)),
        }
    }

    fn publish_spec(&self) {
        if !self.pools.is_synced() {
            return;
        }
        let spec = self.pools.get(&self.pool_ref()).map(PoolSpec::of);
        self.spec.send_if_modified(|published| {
            let is_changed = *published != spec;
            *published = spec;
            is_changed
        });
    }

    fn publish_clients(&self, clients: Option<Clients>) {
        self.clients
            .send_if_modified(|published| std::mem::replace(published, clients) != *published);
    }

    fn pool_ref(&self) -> ObjectRef {
        ObjectRef::new(&self.pool.namespace, &self.pool.name)
    }

    /// The StatefulSet and its headless Service have the same name.
    fn shards_ref(&self) -> ObjectRef {
        ObjectRef::new(&self.pool.namespace, &shards_name(&self.pool.name))
    }

    /// Writes the objects that differ; a write that fails stops no other one. Returns the time of
    /// the next call, if one is necessary without a change.
    async fn reconcile(&mut self, client: &Client, inputs: &Inputs) -> Option<Instant> {
        let pool = self.pools.get(&self.pool_ref()).cloned();
        let Some(mut pool) =
            pool.filter(|pool| pool.metadata.deletion_timestamp.is_none() || has_finalizer(pool))
        else {
            self.publish_clients(None);
            self.failing.send_replace(Vec::new());
            return None;
        };
        let number = number_of(self.additional.as_ref());
        let pods = self.pods.borrow_and_update().as_ref()?.of_pool(number);
        if let Some(problem) = self.foreign_stateful_set() {
            self.failing.send_replace(vec![problem]);
            return None;
        }
        let is_in_use = self.is_in_use(&pool, inputs);
        if is_in_use && pool.metadata.deletion_timestamp.is_none() {
            Box::pin(self.write_finalizer(client, &mut pool, true)).await;
        }
        let is_held = is_in_use && has_finalizer(&pool);
        self.leads_since.get_or_insert_with(Instant::now);
        // First, so that a new pod never lacks its budget, and a restriction waits for nothing.
        Box::pin(self.apply_protections(client, &pool, is_held)).await;
        let applied = Box::pin(self.apply_shards(client, &pool, &pods, inputs, is_held)).await;
        let update = applied.as_ref().copied().unwrap_or_default();
        // After the StatefulSet, because an open gate lets Kubernetes replace the next pod. Also if it was refused: drains wait for the gates.
        Box::pin(self.write_pods(client, &pool, &pods, update)).await;
        if applied.is_ok()
            && let Ok(mut service) = headless_service(&pool)
        {
            if let Some(additional) = &self.additional {
                additional.label_and_detach_if_held(&mut service, is_held);
            }
            let owner = (self.pool.name.as_str(), self.additional.as_ref());
            let (store, retries) = (&mut self.services, &mut self.retries);
            Box::pin(apply_changed(
                client,
                owner,
                store,
                retries,
                Target::Service,
                service,
            ))
            .await;
        }
        // Its objects have their owner again, so Kubernetes deletes them with the ShardPool.
        if !is_in_use && applied.is_ok() && self.are_objects_written() && has_finalizer(&pool) {
            Box::pin(self.write_finalizer(client, &mut pool, false)).await;
            if pool.metadata.deletion_timestamp.is_some() && !has_finalizer(&pool) {
                return None;
            }
        }
        self.retries.forget_unrequested();
        let error = applied.err();
        let next_status = Box::pin(self.report(client, &pool, &pods, inputs, update, error)).await;
        let is_waiting =
            self.order.is_waiting() || self.gates.is_waiting() || self.is_taking_over(&pods);
        let next_check = is_waiting.then(|| Instant::now() + STATUS_INTERVAL);
        [next_status, next_check, self.retries.next_retry()]
            .into_iter()
            .flatten()
            .min()
    }

    /// Writes the budget and the NetworkPolicies of an additional pool.
    async fn apply_protections(&mut self, client: &Client, pool: &ShardPool, is_held: bool) {
        let mut has_list = true;
        if let Some(additional) = &self.additional {
            let retries = &mut self.retries;
            Box::pin(
                self.protections
                    .apply(client, pool, additional, retries, is_held),
            )
            .await;
            let name = additional.protections.port_list_of(&self.pool.name);
            let key = name.map(|name| ObjectRef::new(&self.pool.namespace, &name));
            let list = key.and_then(|key| self.protections.policies.get(&key));
            has_list = list.is_some_and(|list| additional.has_created(&list.metadata));
        }
        self.publish_clients(has_list.then(|| Clients::of(&pool.spec.allowed_clients)));
    }

    /// Whether each object of the pool is as it was last desired.
    fn are_objects_written(&self) -> bool {
        // A refused restriction must not keep the pool: the closed policy takes its place.
        let ranges = if self.retries.is_refused(Target::Ranges) {
            Target::ClosedRanges
        } else {
            Target::Ranges
        };
        let targets = [
            Target::StatefulSet,
            Target::Service,
            Target::Budget,
            Target::PortList,
            ranges,
        ];
        !targets
            .iter()
            .any(|target| self.retries.has_failed(*target))
    }

    /// Why this pool writes nothing: its ShardPool is that of another installation in the namespace.
    fn foreign_stateful_set(&self) -> Option<String> {
        let set = self.stateful_sets.get(&self.shards_ref())?;
        let is_foreign = !self.additional.as_ref()?.has_created(&set.metadata);
        is_foreign.then(|| {
            format!(
                "the StatefulSet of ShardPool {} was not created by this installation; let the GatewayClass refer to another ShardPool, or delete the StatefulSet",
                self.pool
            )
        })
    }

    /// Whether an additional pool has Gateways. The main pool gets no finalizer, which would block an
    /// uninstallation, and which an older release would not remove.
    fn is_in_use(&self, pool: &ShardPool, inputs: &Inputs) -> bool {
        let known = inputs.gateways.zip(inputs.shards_in_use);
        self.additional.is_some()
            && known.map_or_else(
                || has_finalizer(pool),
                |(gateways, shards)| gateways > 0 || shards > 0,
            )
    }

    /// Adds or removes the finalizer. After a success, `pool` is the answer.
    async fn write_finalizer(&mut self, client: &Client, pool: &mut ShardPool, is_wanted: bool) {
        if has_finalizer(pool) == is_wanted {
            return;
        }
        let others = pool
            .metadata
            .finalizers
            .iter()
            .flatten()
            .filter(|name| *name != FINALIZER);
        let finalizers: Vec<&str> = others
            .map(String::as_str)
            .chain(is_wanted.then_some(FINALIZER))
            .collect();
        // With the version, so that the finalizers of others are not lost.
        let metadata =
            json!({"resourceVersion": pool.metadata.resource_version, "finalizers": finalizers});
        let (params, patch) = (
            PatchParams::default(),
            Patch::Merge(json!({"metadata": metadata})),
        );
        let api: Api<ShardPool> = Api::namespaced(client.clone(), &self.pool.namespace);
        let write = async {
            let written = with_timeout(api.patch(&self.pool.name, &params, &patch)).await;
            written.map_err(|failure| failure.during("write the finalizer of the ShardPool"))
        };
        if let Some(written) = self.retries.attempt(Target::Finalizer, "", write).await {
            // Otherwise, the store would keep a ShardPool that this write has deleted.
            if is_wanted || written.metadata.deletion_timestamp.is_none() {
                self.pools.update(written.clone());
            } else {
                let key = self.pool_ref();
                self.pools.delete(&key, written.metadata.uid.as_deref());
            }
            *pool = written;
        }
    }

    /// Whether this leader has yet to learn which EndpointSlices are stale.
    fn is_taking_over(&self, pods: &PoolPods) -> bool {
        let is_new = |since: Instant| since.elapsed() < TAKEOVER_TIME_MAX;
        !pods.has_tried_all_slices && self.leads_since.is_some_and(is_new)
    }

    async fn write_pods(
        &mut self,
        client: &Client,
        pool: &ShardPool,
        all: &PoolPods,
        update: Update,
    ) {
        let delay = pool
            .spec
            .load_balancer_delay()
            .unwrap_or(LOAD_BALANCER_DELAY);
        let mut writes = Vec::new();
        for (pod, change) in self.gates.due(all, delay, self.started.elapsed()) {
            let write = pods::change_gate(client, pod, change);
            writes.push((Target::Gate(pod.shard), pod, write.boxed()));
        }
        for (pod, _) in all.pods.values() {
            let write = pods::write_zone(client, pod);
            writes.push((Target::Zone(pod.shard), pod, write.boxed()));
            if update == Update::Repair(pod.shard) && !pod.terminating {
                let write = pods::replace(client, pod);
                writes.push((Target::Repair(pod.shard), pod, write.boxed()));
            }
        }
        writes.retain(|(target, pod, _)| self.retries.is_due(*target, &pod.uid));
        let mut running = FuturesUnordered::new();
        let mut waiting = writes.into_iter();
        loop {
            while running.len() < POD_WRITES_MAX
                && let Some((target, pod, write)) = waiting.next()
            {
                let began = Instant::now();
                running.push(async move { (target, pod, began, write.await) });
            }
            let Some((target, pod, began, result)) = running.next().await else {
                return;
            };
            self.retries.note(target, &pod.uid, began, result);
        }
    }

    /// Writes the status, and an Event for each new failure. Returns the time of the next call if
    /// it is too early.
    async fn report(
        &mut self,
        client: &Client,
        pool: &ShardPool,
        pods: &PoolPods,
        inputs: &Inputs,
        update: Update,
        error: Option<PoolError>,
    ) -> Option<Instant> {
        let of_gateways = pods
            .failures
            .iter()
            .map(|message| FailedWrite::new(message));
        let protections = self
            .additional
            .as_ref()
            .map(|additional| &additional.protections);
        let of_clients =
            clients_problem(pool, protections).map(|message| FailedWrite::new(&message));
        let failed: Vec<FailedWrite> = (of_clients.into_iter())
            .chain(self.retries.failed())
            .chain(of_gateways)
            .chain(inputs.failures.iter().cloned())
            .collect();
        let of_status = self.retries.message(Target::Status).map(FailedWrite::new);
        self.recorder
            .record_failures(client, pool, of_status.iter().chain(&failed));
        let messages = of_status.iter().chain(&failed).take(FAILURES_MAX);
        self.failing
            .send_replace(messages.map(|write| write.message.clone()).collect());
        let own = [Target::StatefulSet, Target::Service];
        // The status must not say that this generation is ready. The retry decides what it says.
        if own
            .iter()
            .any(|target| self.retries.has_unreported_failure(*target))
        {
            return None;
        }
        let now = Instant::now();
        if now < self.next_status {
            return Some(self.next_status);
        }
        let facts = Facts {
            pool,
            update,
            stateful_set: self.stateful_sets.get(&self.shards_ref()),
            gateways: inputs.gateways,
            size: inputs.size.as_ref(),
            error: error.as_ref(),
            writes: WriteFacts {
                of_shards: own.iter().find_map(|target| self.retries.message(*target)),
                failed: &failed,
                stale: pods.stale.as_ref(),
                is_taking_over: self.is_taking_over(pods),
            },
        };
        let status = status(facts, &Time(Timestamp::now()));
        if pool.status.as_ref() == Some(&status) {
            self.retries.forget(Target::Status);
            return None;
        }
        self.next_status = now + STATUS_INTERVAL;
        let api: Api<ShardPool> = Api::namespaced(client.clone(), &self.pool.namespace);
        let patch = Patch::Apply(json!({
            "apiVersion": ShardPool::api_version(&()), "kind": ShardPool::kind(&()),
            "metadata": {"uid": pool.metadata.uid},
            "status": status,
        }));
        let params = PatchParams::apply(FIELD_MANAGER).force();
        let write = async {
            let written = with_timeout(api.patch_status(&self.pool.name, &params, &patch)).await;
            written.map_err(|failure| failure.during("write the status of the ShardPool"))
        };
        if let Some(written) = self.retries.attempt(Target::Status, "", write).await {
            self.pools.update(written);
        }
        None
    }

    /// Writes the StatefulSet. Returns what it permits, or an error in the spec of the ShardPool;
    /// nothing is written then.
    async fn apply_shards(
        &mut self,
        client: &Client,
        pool: &ShardPool,
        pods: &PoolPods,
        inputs: &Inputs,
        is_held: bool,
    ) -> Result<Update, PoolError> {
        let current = self.stateful_sets.get(&self.shards_ref());
        let status = current.and_then(|current| current.status.as_ref());
        let updating = status.filter(|of| of.update_revision != of.current_revision);
        let revision = updating.and_then(|of| of.update_revision.as_deref());
        let strategy = current.and_then(|current| current.spec.as_ref()?.update_strategy.as_ref());
        let partition = strategy.and_then(|strategy| strategy.rolling_update.as_ref()?.partition);
        let current = current.and_then(|current| current.spec.as_ref()?.replicas);
        let reached = pods
            .stale
            .as_ref()
            .and_then(|stale| stale.serving_shards.last());
        let reached = reached.map_or(0, |shard| shard.position() + 1);
        let replicas = replicas(
            target(pool, inputs.size.as_ref(), current),
            inputs.shards_in_use.map(|in_use| in_use.max(reached)),
            current,
        );
        let labelled = with_pod_labels(pool, self.additional.as_ref());
        let (template, now) = (template(&labelled, &self.settings), self.started.elapsed());
        let update = self.order.next(
            pods,
            replicas.unsigned_abs(),
            Newest {
                template: &template.hash,
                revision,
            },
            now,
        );
        // The previous leader may have raised the partition for slices that are still stale.
        let update = update
            .with_partition_at_least(partition.filter(|_| self.is_taking_over(pods)).unwrap_or(0));
        let mut set = stateful_set(pool, &template, replicas, update)?;
        if let Some(additional) = &self.additional {
            additional.set_ordinals(&mut set);
            additional.label_and_detach_if_held(&mut set, is_held);
        }
        let owner = (self.pool.name.as_str(), self.additional.as_ref());
        let (store, retries) = (&mut self.stateful_sets, &mut self.retries);
        let is_written = Box::pin(apply_changed(
            client,
            owner,
            store,
            retries,
            Target::StatefulSet,
            set,
        ))
        .await;
        if self.retries.has_failed(Target::StatefulSet) {
            // Without the strategy `OnDelete`, a repaired pod would get the old template again.
            return Ok(Update::Proceed);
        }
        if is_written && current != Some(replicas) {
            self.record_scaling(client, pool, current, replicas, inputs.size.as_ref());
        }
        Ok(update)
    }

    /// Writes a Kubernetes Event for the ShardPool.
    fn record_scaling(
        &self,
        client: &Client,
        pool: &ShardPool,
        old: Option<i32>,
        new: i32,
        size: Option<&PoolSize>,
    ) {
        let (reason, note) = match old {
            None => (Reason::Created, format!("creating {new} shards")),
            Some(old) if old < new => (
                Reason::ScaledOut,
                format!("scaling from {old} to {new} shards"),
            ),
            Some(old) => (
                Reason::ScaledIn,
                format!("scaling from {old} to {new} shards"),
            ),
        };
        tracing::info!(pool = %self.pool, shards = new, old, "pool scaled");
        let note = match size {
            Some(size) if pool.spec.autoscaling.is_some() => format!("{note}: {}", size.reason),
            _ => note,
        };
        self.recorder.record_scaling(client, pool, reason, note);
    }
}

fn number_of(additional: Option<&Additional>) -> PoolNumber {
    additional.map_or(PoolNumber::MAIN, |additional| additional.number)
}
