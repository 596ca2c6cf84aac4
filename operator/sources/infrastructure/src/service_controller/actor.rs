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
use crate::cluster_state::{ClusterState, Lane, Written};
use crate::metrics::Metrics;
use crate::observed::ObservedService;
use crate::queue::{Outcome, WorkQueue};
use crate::requests::Failure;
use crate::shards::ShardPods;
use crate::store::ObjectRef;
use crate::tasks::sleep_until;

/// Maximum number of Gateways whose objects are written at the same time, in each [`Lane`].
const LANE_ATTEMPTS_MAX: usize = 2 * crate::queue::TENANT_ATTEMPTS_MAX;
/// Maximum number of watch events between two writes.
const EVENTS_PER_TURN: usize = 512;
/// Maximum number of plans of a lane between two yields to other tasks. After a change of leaders, most plans are empty.
const PLANS_PER_TURN: usize = 64;
/// Delay before nodes that could not be read are read again.
const NODE_RETRY: Duration = Duration::from_secs(60);
/// Longest wait of the first writes for the zones of the nodes.
const ZONES_TIME_MAX: Duration = Duration::from_secs(5);
/// Interval at which the slices are searched for new pods, and checked for being stale.
const LISTING_INTERVAL: Duration = Duration::from_millis(500);

pub(super) struct Actor {
    api_server: ApiServer,
    pool: PoolKey,
    state: ClusterState,
    /// One for each [`Lane`].
    queues: [WorkQueue; 2],
    /// Set while this replica leads.
    client: Option<Client>,
    /// Whether the zones of the first shards have been looked up.
    has_zones: bool,
    /// Nodes that could not be read.
    failed_nodes: Vec<String>,
    retry_nodes_at: Option<Instant>,
    publisher: Publisher,
    pods: watch::Sender<Option<ShardPods>>,
    metrics: Arc<Metrics>,
}

impl Actor {
    pub(super) fn new(
        api_server: ApiServer,
        pool: PoolKey,
        watches: &[Option<String>],
        pods: watch::Sender<Option<ShardPods>>,
        metrics: Arc<Metrics>,
    ) -> Self {
        Self {
            api_server,
            state: ClusterState::new(pool.clone(), watches),
            pool,
            queues: Default::default(),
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
        for queue in &mut self.queues {
            queue.tenants = inbox.tenants.clone();
        }
        let mut shards_listed_at = None;
        let mut writes = FuturesUnordered::new();
        let mut zones = FuturesUnordered::new();
        let mut listings = api_progress::periods(LISTING_INTERVAL);
        loop {
            for node in self.state.start_zone_lookups() {
                zones.push(read_zone(self.api_server.client(), node));
            }
            // Otherwise, a new leader would write all slices without zones, and then again with zones.
            if !self.has_zones && self.state.has_shards() {
                let waited = shards_listed_at.get_or_insert_with(Instant::now).elapsed();
                self.has_zones = zones.is_empty() || waited >= ZONES_TIME_MAX;
            }
            let mut must_yield = false;
            for lane in Lane::ALL {
                let mut plans = PLANS_PER_TURN;
                while self.has_zones && self.queue(lane).in_progress() < LANE_ATTEMPTS_MAX {
                    let Some(write) = self.next_write(lane, &mut plans) else {
                        break;
                    };
                    writes.push(write);
                }
                must_yield |= plans == 0;
            }
            let waiting = self.queues.iter().map(WorkQueue::len).max().unwrap_or(0);
            self.metrics
                .waiting
                .store(waiting as u64, Ordering::Relaxed);
            let next = self.publisher.next(&self.state);
            // A lane that cannot start a write would not take the retry, and the loop would spin.
            let can_write = self.client.is_some() && self.has_zones;
            let queues = self.queues.iter();
            let open = queues.filter(|queue| can_write && queue.in_progress() < LANE_ATTEMPTS_MAX);
            let next_retry = open.filter_map(WorkQueue::next_retry).min();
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
                _ = listings.tick() => self.on_tick(),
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
            self.publish_pods();
        }
        if pending.client.is_some() {
            self.client = pending.client;
            let services = self.state.all();
            self.enqueue(services);
        }
        for (gateway, desired) in pending.desired {
            let service = self.state.set(&gateway, desired);
            // The new state may not have the cause of earlier failures.
            for lane in Lane::ALL {
                self.add_at_once(lane, &service);
            }
            self.publisher.mark_changed([service]);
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
            self.publisher.mark_changed(services.iter().cloned());
            self.enqueue(services);
        }
    }

    fn apply_event(&mut self, event: WatchEvent) {
        match event {
            WatchEvent::Service(watch, event) => {
                let services = self.state.apply_service(watch, *event);
                for service in &services {
                    self.add(Lane::Service, service);
                    self.add_at_once(Lane::Slices, service);
                }
                self.publisher.mark_changed(services);
            }
            WatchEvent::Slice(watch, event) => {
                let services = self.state.apply_slice(watch, *event);
                for service in &services {
                    self.add(Lane::Slices, service);
                }
                self.publisher.mark_changed(services);
            }
            // Dropping the mark records that the earlier events have taken effect.
            WatchEvent::CaughtUp(mark) => drop(mark),
            WatchEvent::Pod(event) => {
                let services = self.state.apply_pod(*event);
                self.on_shards_changed(&services);
            }
        }
    }

    fn on_shards_changed(&mut self, services: &[ObjectRef]) {
        self.publish_pods();
        for service in services {
            self.add_at_once(Lane::Slices, service);
        }
    }

    fn on_tick(&mut self) {
        let now = Instant::now().into_std();
        let overdue = self.state.mark_overdue(now);
        self.state.abandon_stale_slices(now);
        self.publisher.mark_changed(overdue);
        let stale = self.state.stale_count() as u64;
        self.metrics.stale.store(stale, Ordering::Relaxed);
        self.publish_pods();
    }

    fn on_zone(&mut self, result: Result<(String, Option<String>), String>) {
        match result {
            Ok((node, zone)) => {
                let services = self.state.set_zone(&node, zone);
                self.on_shards_changed(&services);
            }
            Err(node) => {
                self.failed_nodes.push(node);
                let retry_at = Instant::now() + NODE_RETRY;
                self.retry_nodes_at.get_or_insert(retry_at);
            }
        }
    }

    fn publish_pods(&mut self) {
        let pods = self.state.pool_pods();
        self.pods
            .send_if_modified(|published| std::mem::replace(published, pods) != *published);
    }

    fn queue(&mut self, lane: Lane) -> &mut WorkQueue {
        &mut self.queues[lane as usize]
    }

    fn enqueue(&mut self, services: Vec<ObjectRef>) {
        for service in services {
            for lane in Lane::ALL {
                self.add(lane, &service);
            }
        }
    }

    fn add(&mut self, lane: Lane, service: &ObjectRef) {
        self.queue(lane).add(service);
        if lane == Lane::Slices && self.client.is_some() {
            self.state
                .start_overdue_timer(service, Instant::now().into_std());
        }
    }

    /// Also ends a delay, because an input has changed. That causes no more writes than the same
    /// change would cause without failures.
    fn add_at_once(&mut self, lane: Lane, service: &ObjectRef) {
        self.queue(lane).forget(service);
        self.add(lane, service);
    }

    /// Returns the writes for the next Gateway that needs some. Each plan reduces `plans`; returns `None` when it is 0.
    fn next_write(
        &mut self,
        lane: Lane,
        plans: &mut usize,
    ) -> Option<impl Future<Output = WriteResult> + Send + use<>> {
        let client = self.client.clone()?;
        while *plans > 0 {
            let service = self.queue(lane).next(Instant::now())?;
            if !self.state.is_listed(&service) {
                continue;
            }
            *plans -= 1;
            let writes = self.state.plan(lane, &service);
            if writes.is_empty() {
                self.on_settled(lane, service);
                continue;
            }
            self.queue(lane).start(&service);
            let departure = self.state.departure(&service);
            let pool = self.pool.clone();
            return Some(write_all(client, pool, (lane, service), departure, writes));
        }
        None
    }

    /// The objects of a lane are as desired.
    fn on_settled(&mut self, lane: Lane, service: ObjectRef) {
        self.queue(lane).forget(&service);
        if !self
            .queues
            .iter()
            .any(|queue| queue.is_in_progress(&service))
        {
            self.state.finish_deletion(&service);
        }
        if self.state.clear_failure(lane, &service) {
            self.publisher.mark_changed([service]);
        }
    }

    fn on_written(&mut self, result: WriteResult) {
        let WriteResult {
            lane,
            service,
            began,
            written,
            failure,
            unwritten,
        } = result;
        let has_new_service = lane == Lane::Service && !written.is_empty();
        for written in written {
            let count = match &written {
                Written::Service(..) | Written::Slice(..) => &self.metrics.written,
                Written::DeletedService(..) | Written::DeletedSlice(..) => &self.metrics.deleted,
            };
            count.fetch_add(1, Ordering::Relaxed);
            self.state.apply_written(written);
        }
        let now = Instant::now();
        let outcome = match &failure {
            None => {
                self.log_conflict(lane, &service);
                self.state.clear_failure(lane, &service);
                Outcome::Written
            }
            Some(failure) => {
                self.log_failure(&service, failure);
                // The end of a term cancels its writes.
                if self.client.is_some() {
                    let (began, now) = (began.into_std(), now.into_std());
                    self.state
                        .set_failed(lane, &service, failure, unwritten, began, now);
                }
                Outcome::Failed(failure.retry_after)
            }
        };
        self.queue(lane).finish(&service, outcome, now);
        // An input may have changed during the write.
        self.add(lane, &service);
        if has_new_service {
            self.add_at_once(Lane::Slices, &service);
        }
        self.publisher.mark_changed([service]);
    }

    fn log_failure(&self, service: &ObjectRef, failure: &Failure) {
        let count = match failure.refusal {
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

    fn log_conflict(&self, lane: Lane, service: &ObjectRef) {
        if let Some(writes) = self.queues[lane as usize].conflicting_writes(service) {
            tracing::warn!(
                namespace = service.namespace,
                service = service.name,
                writes,
                "another controller keeps changing the Service or EndpointSlices of a Gateway"
            );
        }
    }
}
