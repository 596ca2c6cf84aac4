//! The task that holds the cluster state, and schedules the writes.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use api::PoolKey;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use kube::Client;
use operator_kubernetes::ApiServer;
use tokio::sync::{mpsc, watch};
use tokio::time::Instant;

use super::publisher::Publisher;
use super::watches::WatchEvent;
use super::write::{WriteResult, read_zone, write_all};
use super::{Inbox, Pending};
use crate::cluster_state::{ClusterState, Written};
use crate::metrics::Metrics;
use crate::observed::ObservedService;
use crate::queue::{Outcome, WorkQueue};
use crate::requests::Failure;
use crate::shards::PoolPods;
use crate::store::ObjectRef;
use crate::tasks::sleep_until;

/// Maximum number of Gateways whose objects are written at the same time.
const WRITES_MAX: usize = 16;
/// Maximum number of watch events between two writes.
const EVENTS_PER_TURN: usize = 512;
/// Maximum number of plans between two yields to other tasks. After a change of leaders, most plans are empty.
const PLANS_PER_TURN: usize = 64;
/// Delay before nodes that could not be read are read again.
const NODE_RETRY: Duration = Duration::from_secs(60);
/// Interval at which the slices are searched for new pods.
const LISTING_INTERVAL: Duration = Duration::from_millis(500);

pub(super) struct Actor {
    api_server: ApiServer,
    pool: PoolKey,
    state: ClusterState,
    queue: WorkQueue,
    /// Set while this replica leads.
    client: Option<Client>,
    /// Whether the zones of the first shards have been looked up.
    has_zones: bool,
    /// Nodes that could not be read.
    failed_nodes: Vec<String>,
    retry_nodes_at: Option<Instant>,
    publisher: Publisher,
    pods: watch::Sender<Option<PoolPods>>,
    metrics: Arc<Metrics>,
}

impl Actor {
    pub(super) fn new(
        api_server: ApiServer,
        pool: PoolKey,
        watches: &[Option<String>],
        pods: watch::Sender<Option<PoolPods>>,
        metrics: Arc<Metrics>,
    ) -> Self {
        Self {
            api_server,
            state: ClusterState::new(pool.clone(), watches),
            pool,
            queue: WorkQueue::default(),
            client: None,
            has_zones: false,
            failed_nodes: Vec::new(),
            retry_nodes_at: None,
            publisher: Publisher::default(),
            pods,
            metrics,
        }
    }

    pub(super) async fn run(
        mut self,
        inbox: Arc<Inbox>,
        mut events: mpsc::Receiver<WatchEvent>,
        observed: mpsc::Sender<ObservedService>,
    ) {
        self.queue.tenants = inbox.tenants.clone();
        let mut writes = FuturesUnordered::new();
        let mut zones = FuturesUnordered::new();
        let mut listings = tokio::time::interval(LISTING_INTERVAL);
        listings.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        loop {
            for node in self.state.start_zone_lookups() {
                zones.push(read_zone(self.api_server.client(), node));
            }
            // Otherwise, a new leader would write all slices without zones, and then again with zones.
            self.has_zones |= self.state.has_shards() && zones.is_empty();
            let mut plans = PLANS_PER_TURN;
            while self.has_zones && writes.len() < WRITES_MAX {
                let Some(write) = self.next_write(&mut plans) else {
                    break;
                };
                writes.push(write);
            }
            let must_yield = plans == 0;
            let waiting = self.queue.len() as u64;
            self.metrics.waiting.store(waiting, Ordering::Relaxed);
            let next = self.publisher.next(&self.state);
            let next_retry = self.queue.next_retry().filter(|_| self.client.is_some());
            tokio::select! {
                () = inbox.changed.notified() => {
                    let pending = std::mem::take(&mut *inbox.pending.lock());
                    self.apply(pending);
                }
                event = events.recv() => {
                    let Some(event) = event else { return };
                    self.on_event(event);
                    // The failure of a node changes many pods; the slices are then written once.
                    for _ in 1..EVENTS_PER_TURN {
                        let Ok(event) = events.try_recv() else { break };
                        self.on_event(event);
                    }
                }
                Some(result) = writes.next() => self.on_written(result),
                Some(result) = zones.next() => self.on_zone(result),
                _ = listings.tick() => self.publish_pods(),
                () = sleep_until(self.retry_nodes_at) => {
                    self.retry_nodes_at = None;
                    for node in self.failed_nodes.drain(..) {
                        self.state.forget_zone(&node);
                    }
                }
                permit = observed.reserve(), if next.is_some() => {
                    if let (Some((service, observed)), Ok(permit)) = (next, permit) {
                        permit.send(observed.clone());
                        self.publisher.published(service, observed);
                    } else {
                        // The receiver was dropped.
                        self.publisher.reset();
                    }
                }
                () = sleep_until(next_retry) => {}
                () = tokio::task::yield_now(), if must_yield => {}
            }
        }
    }

    fn apply(&mut self, pending: Pending) {
        if pending.is_reset {
            self.client = None;
            self.state.reset();
            self.publisher.reset();
        }
        if pending.client.is_some() {
            self.client = pending.client;
            let services = self.state.all();
            self.enqueue(services);
        }
        for (gateway, desired) in pending.desired {
            let service = self.state.set(&gateway, desired);
            // The new state may not have the cause of earlier failures.
            self.queue.forget(&service);
            self.queue.add(&service);
            self.publisher.mark_stale([service]);
        }
        if pending.is_complete {
            let services = self.state.complete();
            self.enqueue(services);
        }
        if self.client.is_none() {
            self.state.forget_deleted();
        }
        if let Some((gateways, reply)) = pending.served_query {
            let _ = reply.send(
                gateways
                    .iter()
                    .map(|(key, uid)| self.state.served(key, uid))
                    .collect(),
            );
        }
        if let Some(reply) = pending.ports_query {
            let _ = reply.send(self.state.listed_ports());
        }
        if let Some((ports, reply)) = pending.query {
            let _ = reply.send(ports.iter().map(|port| self.state.exposure(port)).collect());
        }
    }

    fn on_event(&mut self, event: WatchEvent) {
        let lists = self.state.lists();
        self.apply_event(event);
        if self.state.lists() != lists {
            // Those in the listed namespace were skipped until now.
            let services = self.state.all();
            self.publisher.mark_stale(services.iter().cloned());
            self.enqueue(services);
        }
    }

    fn apply_event(&mut self, event: WatchEvent) {
        let services = match event {
            WatchEvent::Service(watch, event) => self.state.apply_service(watch, *event),
            WatchEvent::Slice(watch, event) => self.state.apply_slice(watch, *event),
            // Dropping the mark records that the earlier events have taken effect.
            WatchEvent::CaughtUp(mark) => return drop(mark),
            WatchEvent::Pod(event) => {
                let services = self.state.apply_pod(*event);
                self.publish_pods();
                return self.enqueue(services);
            }
        };
        self.publisher.mark_stale(services.iter().cloned());
        self.enqueue(services);
    }

    fn on_zone(&mut self, result: Result<(String, Option<String>), String>) {
        match result {
            Ok((node, zone)) => {
                let services = self.state.set_zone(&node, zone);
                self.publish_pods();
                self.enqueue(services);
            }
            Err(node) => {
                self.failed_nodes.push(node);
                let retry_at = Instant::now() + NODE_RETRY;
                self.retry_nodes_at.get_or_insert(retry_at);
            }
        }
    }

    fn publish_pods(&self) {
        let pods = self.state.pool_pods();
        self.pods
            .send_if_modified(|published| std::mem::replace(published, pods) != *published);
    }

    fn enqueue(&mut self, services: Vec<ObjectRef>) {
        for service in services {
            self.queue.add(&service);
        }
    }

    /// Returns the writes for the next Gateway that needs some. Each plan reduces `plans`; returns `None` when it is 0.
    fn next_write(
        &mut self,
        plans: &mut usize,
    ) -> Option<impl Future<Output = WriteResult> + Send + use<>> {
        let client = self.client.as_ref()?;
        while *plans > 0 {
            let service = self.queue.next(Instant::now())?;
            if !self.state.is_listed(&service) {
                continue;
            }
            *plans -= 1;
            let writes = self.state.plan(&service);
            if writes.is_empty() {
                self.queue.forget(&service);
                self.state.finish_deletion(&service);
                continue;
            }
            self.queue.start(&service);
            let departure = self.state.departure(&service);
            let (client, pool) = (client.clone(), self.pool.clone());
            return Some(write_all(client, pool, service, departure, writes));
        }
        None
    }

    fn on_written(&mut self, result: WriteResult) {
        let WriteResult {
            service,
            written,
            failure,
        } = result;
        for written in written {
            let count = match &written {
                Written::Service(_) | Written::Slice(_) => &self.metrics.written,
                Written::DeletedService(..) | Written::DeletedSlice(..) => &self.metrics.deleted,
            };
            count.fetch_add(1, Ordering::Relaxed);
            self.state.apply_written(written);
        }
        let outcome = match &failure {
            None => {
                self.log_conflict(&service);
                Outcome::Written
            }
            Some(failure) => {
                self.log_failure(&service, failure);
                Outcome::Failed(failure.retry_after)
            }
        };
        let problem = failure.and_then(|failure| failure.problem);
        self.state.set_rejection(&service, problem);
        self.queue.finish(&service, outcome, Instant::now());
        self.publisher.mark_stale([service]);
    }

    fn log_failure(&self, service: &ObjectRef, failure: &Failure) {
        let count = match failure.problem {
            Some(_) => &self.metrics.refused,
            None => &self.metrics.failed,
        };
        count.fetch_add(1, Ordering::Relaxed);
        tracing::warn!(
            namespace = service.namespace,
            service = service.name,
            error = failure.error,
            "cannot write the Service or EndpointSlices of a Gateway; retrying"
        );
    }

    fn log_conflict(&self, service: &ObjectRef) {
        if let Some(writes) = self.queue.conflicting_writes(service) {
            tracing::warn!(
                namespace = service.namespace,
                service = service.name,
                writes,
                "another controller keeps changing the Service or EndpointSlices of a Gateway"
            );
        }
    }
}
