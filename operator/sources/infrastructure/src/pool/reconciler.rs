//! The task that writes the StatefulSet of the shards, its headless Service, and the status of the ShardPool.

use std::fmt::Debug;
use std::time::Duration;

use api::condition::Reason;
use api::{Backoff, PoolKey};
use api_pool::{LOAD_BALANCER_DELAY, PoolSize, ShardPool, shards_name};
use api_telemetry::Chain;
use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Service;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{ObjectMeta, Time};
use k8s_openapi::jiff::Timestamp;
use k8s_openapi::serde::de::DeserializeOwned;
use kube::api::{Patch, PatchParams};
use kube::runtime::events::{Event, EventType, Recorder, Reporter};
use kube::runtime::watcher;
use kube::{Api, Client, Resource};
use serde::Serialize;
use serde_json::json;
use tokio::sync::{mpsc, watch};
use tokio::time::Instant;

use crate::difference::differs;
use crate::labels::POOL;
use crate::pool::gates::Gates;
use crate::pool::pods;
use crate::pool::stateful_set::{PodSettings, PoolError, headless_service, stateful_set, template};
use crate::pool::status::{Facts, PoolSpec, replicas, status, target};
use crate::pool::update_order::{Newest, Update, UpdateOrder};
use crate::requests::{FIELD_MANAGER, Failure, apply, with_timeout};
use crate::shards::PoolPods;
use crate::store::{ObjectRef, ObjectStore};
use crate::tasks::sleep_until;

/// Minimum interval between two writes of the status, because the number of Gateways can change all the time.
const STATUS_INTERVAL: Duration = Duration::from_secs(1);
/// Delay after a failed write to a pod. Changes end it, because the StatefulSet must follow them.
const POD_RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// Delays after failures.
const BACKOFF: Backoff = Backoff::new(Duration::from_millis(500), Duration::from_secs(30));

/// The newest inputs.
#[derive(Default, Clone)]
pub(super) struct Inputs {
    /// Set while this replica leads.
    pub(super) client: Option<Client>,
    /// Number of shards that must not be deleted; `None` while it is unknown.
    pub(super) shards_in_use: Option<u32>,
    pub(super) gateways: Option<u32>,
    pub(super) size: Option<PoolSize>,
}

/// An event of a watch.
pub(super) enum WatchEvent {
    Pool(Box<watcher::Event<ShardPool>>),
    StatefulSet(Box<watcher::Event<StatefulSet>>),
    Service(Box<watcher::Event<Service>>),
    CaughtUp(operator_kubernetes::CaughtUp),
}

pub(super) struct Reconciler {
    reporter: Reporter,
    pool: PoolKey,
    settings: PodSettings,
    pools: ObjectStore<ShardPool>,
    stateful_sets: ObjectStore<StatefulSet>,
    services: ObjectStore<Service>,
    spec: watch::Sender<Option<PoolSpec>>,
    /// Earliest time of the next write of the status.
    next_status: Instant,
    pods: watch::Receiver<Option<PoolPods>>,
    order: UpdateOrder,
    gates: Gates,
    /// The origin of their times.
    started: Instant,
}

impl Reconciler {
    pub(super) fn new(
        pool: PoolKey,
        settings: PodSettings,
        replica: &str,
        spec: watch::Sender<Option<PoolSpec>>,
        pods: watch::Receiver<Option<PoolPods>>,
    ) -> Self {
        let reporter = Reporter {
            controller: api::CONTROLLER_NAME.into(),
            instance: Some(replica.to_owned()),
        };
        Self {
            reporter,
            pool,
            settings,
            pools: ObjectStore::new(vec![None]),
            stateful_sets: ObjectStore::new(vec![None]),
            services: ObjectStore::new(vec![None]),
            spec,
            next_status: Instant::now(),
            pods,
            order: UpdateOrder::default(),
            gates: Gates::default(),
            started: Instant::now(),
        }
    }

    pub(super) async fn run(
        mut self,
        mut inputs: watch::Receiver<Inputs>,
        mut events: mpsc::Receiver<WatchEvent>,
    ) {
        let mut failures = 0;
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
            // Changes do not end the delay after a failure, so that they cause no additional load on a failing API server.
            let is_delayed = failures > 0 && wake_at.is_some();
            let Some(client) = &inputs.client else {
                (failures, wake_at, self.order, self.gates) = Default::default();
                continue;
            };
            if is_delayed || !self.is_synced() {
                continue;
            }
            match Box::pin(self.reconcile(client, &inputs)).await {
                Ok(next) => (failures, wake_at) = (0, next),
                Err(failure) => {
                    let delay = BACKOFF.delay(failures).max(failure.retry_after);
                    wake_at = Some(Instant::now() + delay);
                    failures += 1;
                    tracing::warn!(pool = %self.pool, error = failure.error, "cannot update the shards or the status of a ShardPool; retrying");
                }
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

    fn pool_ref(&self) -> ObjectRef {
        ObjectRef::new(&self.pool.namespace, &self.pool.name)
    }

    /// The StatefulSet and its headless Service have the same name.
    fn shards_ref(&self) -> ObjectRef {
        ObjectRef::new(&self.pool.namespace, &shards_name(&self.pool.name))
    }

    /// Writes the objects that differ. Returns the time of the next call, if one is necessary without a change.
    async fn reconcile(
        &mut self,
        client: &Client,
        inputs: &Inputs,
    ) -> Result<Option<Instant>, Failure> {
        let Some(pool) = self.pools.get(&self.pool_ref()).cloned() else {
            return Ok(None);
        };
        if pool.metadata.deletion_timestamp.is_some() {
            return Ok(None);
        }
        let Some(pods) = self.pods.borrow_and_update().clone() else {
            return Ok(None);
        };
        let applied = Box::pin(self.apply_shards(client, &pool, &pods, inputs)).await;
        let update = match &applied {
            Ok(Ok(update)) => *update,
            _ => Update::Proceed,
        };
        // After the StatefulSet, because an open gate lets Kubernetes replace the next pod. Also if it was refused: drains wait for the gates.
        let are_pods_written = Box::pin(self.write_pods(client, &pool, &pods, update)).await;
        let next =
            Box::pin(self.write_status(client, &pool, inputs, update, applied?.err())).await?;
        let pause = match are_pods_written {
            true => (self.order.is_waiting() || self.gates.is_waiting()).then_some(STATUS_INTERVAL),
            false => Some(POD_RETRY_INTERVAL),
        };
        Ok(next.or(pause.map(|pause| Instant::now() + pause)))
    }

    /// Returns whether all writes have succeeded. A failure for one pod does not delay the others.
    async fn write_pods(
        &mut self,
        client: &Client,
        pool: &ShardPool,
        all: &PoolPods,
        update: Update,
    ) -> bool {
        let delay = pool
            .spec
            .load_balancer_delay()
            .unwrap_or(LOAD_BALANCER_DELAY);
        let mut results = Vec::new();
        for (pod, change) in self.gates.due(all, delay, self.started.elapsed()) {
            results.push(pods::change_gate(client, pod, change).await);
        }
        for (pod, _) in all.0.values() {
            results.push(pods::write_zone(client, pod).await);
            if update == Update::Repair(pod.shard) && !pod.terminating {
                results.push(pods::replace(client, pod).await);
            }
        }
        let Some(failure) = results.into_iter().find_map(Result::err) else {
            return true;
        };
        tracing::warn!(pool = %self.pool, error = failure.error, "cannot update the pod of a shard; retrying");
        false
    }

    /// Returns the time of the next call if it is too early.
    async fn write_status(
        &mut self,
        client: &Client,
        pool: &ShardPool,
        inputs: &Inputs,
        update: Update,
        error: Option<PoolError>,
    ) -> Result<Option<Instant>, Failure> {
        let now = Instant::now();
        if now < self.next_status {
            return Ok(Some(self.next_status));
        }
        let facts = Facts {
            pool,
            update,
            stateful_set: self.stateful_sets.get(&self.shards_ref()),
            gateways: inputs.gateways,
            size: inputs.size.as_ref(),
            error: error.as_ref(),
        };
        let status = status(facts, &Time(Timestamp::now()));
        if pool.status.as_ref() != Some(&status) {
            self.next_status = now + STATUS_INTERVAL;
            let api: Api<ShardPool> = Api::namespaced(client.clone(), &self.pool.namespace);
            let patch = Patch::Apply(json!({
                "apiVersion": ShardPool::api_version(&()), "kind": ShardPool::kind(&()),
                "metadata": {"uid": pool.metadata.uid},
                "status": status,
            }));
            let params = PatchParams::apply(FIELD_MANAGER).force();
            let request = api.patch_status(&self.pool.name, &params, &patch);
            self.pools.update(with_timeout(request).await?);
        }
        Ok(None)
    }

    /// Writes the StatefulSet and the headless Service. Returns what the StatefulSet permits, or an error in the spec of the ShardPool;
    /// nothing is written then.
    async fn apply_shards(
        &mut self,
        client: &Client,
        pool: &ShardPool,
        pods: &PoolPods,
        inputs: &Inputs,
    ) -> Result<Result<Update, PoolError>, Failure> {
        let current = self.stateful_sets.get(&self.shards_ref());
        let status = current.and_then(|current| current.status.as_ref());
        let updating = status.filter(|of| of.update_revision != of.current_revision);
        let revision = updating.and_then(|of| of.update_revision.as_deref());
        let current = current.and_then(|current| current.spec.as_ref()?.replicas);
        let replicas = replicas(
            target(pool, inputs.size.as_ref(), current),
            inputs.shards_in_use,
            current,
        );
        let (template, now) = (template(pool, &self.settings), self.started.elapsed());
        let update = self.order.next(
            pods,
            replicas.unsigned_abs(),
            Newest {
                template: &template.hash,
                revision,
            },
            now,
        );
        let set = stateful_set(pool, &template, replicas, update);
        let desired = headless_service(pool).and_then(|service| Ok((service, set?)));
        let (service, stateful_set) = match desired {
            Ok(desired) => desired,
            Err(error) => return Ok(Err(error)),
        };
        let name = &self.pool.name;
        apply_changed(client, name, &mut self.services, service).await?;
        let is_written = apply_changed(client, name, &mut self.stateful_sets, stateful_set).await?;
        if is_written && current != Some(replicas) {
            self.record_scaling(client, pool, current, replicas, inputs.size.as_ref())
                .await;
        }
        Ok(Ok(update))
    }

    /// Writes a Kubernetes Event for the ShardPool.
    async fn record_scaling(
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
        let event = Event {
            type_: EventType::Normal,
            reason: reason.to_string(),
            note: Some(match size {
                Some(size) if pool.spec.autoscaling.is_some() => format!("{note}: {}", size.reason),
                _ => note,
            }),
            action: "Scale".into(),
            secondary: None,
        };
        let pool = pool.object_ref(&());
        if let Err(error) = Recorder::new(client.clone(), self.reporter.clone())
            .publish(&event, &pool)
            .await
        {
            tracing::debug!(error = %Chain(&error), "cannot write a Kubernetes Event");
        }
    }
}

/// Applies an object if it differs from the existing one. Returns whether it did.
async fn apply_changed<K>(
    client: &Client,
    pool: &str,
    store: &mut ObjectStore<K>,
    desired: K,
) -> Result<bool, Failure>
where
    K: Resource<DynamicType = (), Scope = NamespaceResourceScope>
        + Clone
        + DeserializeOwned
        + Serialize
        + Debug,
{
    let current = store.get(&ObjectRef::of(desired.meta()));
    if current.is_some_and(|current| !differs(current, &desired)) {
        return Ok(false);
    }
    let is_managed = |meta: &ObjectMeta| is_managed(meta, pool);
    let uid = current
        .map(Resource::meta)
        .filter(|meta| is_managed(meta))
        .and_then(|meta| meta.uid.clone());
    store.update(apply(client, is_managed, desired, uid).await?);
    Ok(true)
}

/// Whether an object was created for the ShardPool.
fn is_managed(meta: &ObjectMeta, pool: &str) -> bool {
    let labels = meta.labels.as_ref();
    let is_labelled = labels.is_some_and(|of| of.get(POOL).is_some_and(|name| name == pool));
    let mut owners = meta.owner_references.iter().flatten();
    is_labelled && owners.any(|of| of.kind == api::Kind::ShardPool.name() && of.name == pool)
}
