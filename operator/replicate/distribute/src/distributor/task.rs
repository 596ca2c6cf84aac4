//! The distributor's task: it owns the streams, the reports of all replicas and, on the leader, the rollout.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use api::{GatewayKey, Revision, ShardId};
use api_snapshot::{Activation, Applied, RoutingSnapshot};
use api_wire::delivery::Heartbeat;
use parking_lot::RwLock;
use tokio::sync::{mpsc, watch};

use super::{Config, Distributor, HEARTBEAT_INTERVAL, Input, Queued};
use crate::event::{AppliedEvent, Event, RolloutReport, placements};
use crate::leader::Leader;
use crate::metrics::Metrics;
use crate::relay::Relay;
use crate::replica_reports::{Replica, ReplicaReports};
use crate::streams::{EarlyHellos, LostShard, Streams};
use crate::view::ShardViews;

/// Interval of deadline checks while something waits for one.
const TICK: Duration = Duration::from_millis(100);
/// At rest, each heartbeat is a tick, which saves a wake-up. This is the longest wait for one.
const TICK_AT_REST: Duration = HEARTBEAT_INTERVAL.saturating_add(TICK);
/// Time after the last change in which the ticks stay frequent.
const SETTLING: Duration = Duration::from_secs(1);
/// Interval at which reports of Gateways that left a shard are removed.
const CLEANUP: Duration = Duration::from_secs(60);
/// The rollout's clock at the start. Greater than 0, so that changes from before the start have a time too.
const CLOCK_START: Duration = Duration::from_secs(86_400);

/// The task.
pub(super) struct Task {
    config: Config,
    started: Instant,
    snapshot: Arc<RwLock<RoutingSnapshot>>,
    streams: Streams,
    shard_states: ReplicaReports,
    /// Set while this replica leads.
    leader: Option<Leader>,
    /// Set while there is a relay to the leader.
    relay: Option<Relay>,
    cleaned_at: Duration,
    ticked_at: Duration,
    /// The last entry, or the last event of a shard other than the load of a running one.
    changed_at: Duration,
    activate: mpsc::Sender<Vec<(GatewayKey, Revision)>>,
    reports: mpsc::Sender<RolloutReport>,
    heartbeat: Arc<RwLock<(Heartbeat, Instant)>>,
    lost_shards: Arc<RwLock<Vec<LostShard>>>,
    early_hellos: Arc<RwLock<EarlyHellos>>,
    views: Arc<ShardViews>,
    metrics: Arc<Metrics>,
}

impl Task {
    pub(super) fn new(
        config: Config,
        snapshot: Arc<RwLock<RoutingSnapshot>>,
        activate: mpsc::Sender<Vec<(GatewayKey, Revision)>>,
        reports: mpsc::Sender<RolloutReport>,
        distributor: &Distributor,
    ) -> Self {
        let metrics = &distributor.metrics;
        Self {
            config,
            started: Instant::now(),
            streams: Streams::new(Arc::clone(&snapshot), Arc::clone(metrics)),
            snapshot,
            shard_states: ReplicaReports::default(),
            leader: None,
            relay: None,
            cleaned_at: CLOCK_START,
            ticked_at: CLOCK_START,
            changed_at: CLOCK_START,
            activate,
            reports,
            heartbeat: Arc::clone(&distributor.heartbeat),
            lost_shards: Arc::clone(&distributor.lost_shards),
            early_hellos: Arc::clone(&distributor.early_hellos),
            views: Arc::clone(&distributor.views),
            metrics: Arc::clone(metrics),
        }
    }

    pub(super) async fn run(
        mut self,
        mut inputs: mpsc::Receiver<Queued>,
        mut leading: watch::Receiver<(bool, u64)>,
    ) {
        loop {
            let interval = if self.is_at_rest() {
                TICK_AT_REST
            } else {
                TICK
            };
            let until_tick = (self.ticked_at + interval).saturating_sub(self.now());
            let activate = self.activate.clone();
            let relay = self.relay.as_ref().filter(|relay| relay.has_events());
            let relay = relay.map(Relay::sender);
            let has_activations = self.leader.as_ref().is_some_and(Leader::has_activations);
            tokio::select! {
                input = inputs.recv() => {
                    let Some((input, _place)) = input else { return };
                    self.input(input).await;
                }
                // This sender is dropped together with the one of the inputs.
                Ok(()) = leading.changed() => {
                    let (leads, _) = *leading.borrow_and_update();
                    self.lead(leads).await;
                }
                permit = activate.reserve(), if has_activations => {
                    let Ok(permit) = permit else { return };
                    if let Some(leader) = &mut self.leader {
                        permit.send(leader.take_activations());
                    }
                    continue;
                }
                () = has_capacity(relay) => {
                    self.relay.take_if(|relay| !relay.flush());
                    continue;
                }
                () = sleep_unless_due(until_tick) => self.tick().await,
            }
            let now = self.now();
            let events = self.streams.answer_waiting(now);
            self.local_events(events).await;
            let streams = self.streams.len() as u64;
            self.metrics.streams.store(streams, Ordering::Relaxed);
            let entries = self.streams.directory_entries() as u64;
            self.metrics
                .directory_entries
                .store(entries, Ordering::Relaxed);
            api_progress::beat();
        }
    }

    fn now(&self) -> Duration {
        CLOCK_START + self.started.elapsed()
    }

    /// Whether no deadline is near.
    fn is_at_rest(&self) -> bool {
        let (now, leader) = (self.now(), self.leader.as_ref());
        now > self.changed_at + SETTLING
            && !self.streams.has_waiting()
            && !leader.is_some_and(|leader| leader.rollout.has_deadlines(now))
    }

    async fn tick(&mut self) {
        let now = self.now();
        self.ticked_at = now;
        let events = self.streams.tick(now);
        self.local_events(events).await;
        *self.lost_shards.write() = self.streams.lost_shards();
        *self.early_hellos.write() = self.streams.early_hellos();
        if now >= self.cleaned_at + CLEANUP {
            self.cleaned_at = now;
            let streams = &self.streams;
            self.shard_states
                .retain(|shard, gateway| streams.shards_of(gateway).contains(&shard));
        }
        match &mut self.leader {
            Some(leader) => leader.tick(now).await,
            None => {
                self.metrics.waiting.store(0, Ordering::Relaxed);
                self.metrics.withdrawn.store(0, Ordering::Relaxed);
                self.metrics.fenced.store(0, Ordering::Relaxed);
            }
        }
    }

    async fn lead(&mut self, leads: bool) {
        self.changed_at = self.now();
        self.streams.lead(leads);
        self.views.set_leads(leads);
        let led = self.leader.take().is_some();
        if !leads {
            if led && let Some(relay) = &mut self.relay {
                relay.restart(self.shard_states.replica_events(Replica::Local));
            }
            return;
        }
        if let Some(relay) = &mut self.relay {
            relay.clear();
        }
        let now = self.now();
        let leader = Leader::new(
            self.config.prepare_deadline,
            Arc::clone(&self.snapshot),
            self.reports.clone(),
            Arc::clone(&self.metrics),
            now,
        );
        let mut leader = leader.await;
        for event in self.shard_states.all_events() {
            leader.event(event, now).await;
        }
        self.leader = Some(leader);
    }

    async fn input(&mut self, input: Input) {
        let now = self.now();
        let events = match input {
            Input::Applied(event) => {
                self.changed_at = now;
                let events = self.streams.applied(&event, now);
                self.applied(&event, now).await;
                events
            }
            Input::Zones(zones) => {
                if let Some(leader) = &mut self.leader {
                    leader.rollout.set_zones(zones);
                }
                Vec::new()
            }
            Input::Heartbeat(age) => {
                *self.heartbeat.write() = (self.streams.send_heartbeat(age, now), Instant::now());
                if self.is_at_rest() {
                    self.tick().await;
                }
                Vec::new()
            }
            Input::Admit(shards) => {
                self.streams.admit(&shards);
                Vec::new()
            }
            Input::ServeOnlyAsLeader => {
                self.streams.serve_only_as_leader();
                Vec::new()
            }
            Input::Restored => self.streams.restored(),
            Input::Connected {
                shard,
                session,
                hello,
                out,
            } => self.streams.connected(shard, session, hello, out, now),
            Input::Message {
                shard,
                session,
                message,
            } if self.streams.is_open(shard, session) => self.streams.message(shard, message, now),
            Input::Disconnected { shard, session } if self.streams.is_open(shard, session) => {
                self.streams.disconnected(shard)
            }
            // The stream was replaced by a newer one of this shard.
            Input::Message { .. } | Input::Disconnected { .. } => Vec::new(),
            Input::RelayStarted(sender) => {
                let state = self.shard_states.replica_events(Replica::Local);
                let mut relay = Relay::new(sender, state);
                if self.leader.is_some() {
                    relay.clear();
                }
                self.relay = Some(relay);
                Vec::new()
            }
            Input::Relayed(replica, event) => {
                self.event(Replica::Remote(replica), event).await;
                Vec::new()
            }
            Input::RelayEnded(replica) => {
                self.event(Replica::Remote(replica), Event::Restarted).await;
                Vec::new()
            }
        };
        self.local_events(events).await;
    }

    /// Passes an entry to the rollout, and then repeats what the shards reported for its revisions: a follower can apply an
    /// entry, and relay the answers of its shards, before this replica applies the entry.
    async fn applied(&mut self, event: &AppliedEvent, now: Duration) {
        let Some(leader) = &mut self.leader else {
            return;
        };
        let directories = self.streams.directory_update();
        leader.applied(event, directories, now).await;
        let mut events = Vec::new();
        let (reports, streams) = (&self.shard_states, &self.streams);
        let mut repeat = |gateway: &GatewayKey, shards: &[ShardId], from: Revision| {
            let shards = shards.iter();
            events.extend(shards.flat_map(|shard| reports.gateway_events(*shard, gateway, from)));
        };
        match &event.applied {
            Applied::Committed {
                facts, gateways, ..
            } => {
                for (gateway, placed) in placements(&facts.ops) {
                    repeat(&gateway, &placed.all, Revision(0));
                }
                for delta in gateways {
                    let shards = streams.shards_of(&delta.gateway);
                    repeat(&delta.gateway, shards, event.index);
                }
            }
            Applied::Activated { gateways } => {
                for Activation {
                    gateway, revision, ..
                } in gateways
                {
                    repeat(gateway, streams.shards_of(gateway), *revision);
                }
            }
            Applied::Begun { .. }
            | Applied::Noted
            | Applied::Invalid { .. }
            | Applied::Rejected { .. } => {}
        }
        for event in events {
            leader.event(event, now).await;
        }
    }

    /// Processes events of this replica's shards, and relays them to the leader.
    async fn local_events(&mut self, events: Vec<Event>) {
        for event in events {
            let has_restarted = event == Event::Restarted;
            let is_relayed = self.relay.is_some() && self.leader.is_none();
            let relayed = is_relayed.then(|| event.clone());
            self.event(Replica::Local, event).await;
            if let (Some(relay), Some(event)) = (&mut self.relay, relayed)
                && !relay.push(event)
            {
                tracing::warn!(
                    "the relay to the leader is too slow; it starts again with the current state"
                );
                self.metrics.relays_lagging.fetch_add(1, Ordering::Relaxed);
                relay.restart(self.shard_states.replica_events(Replica::Local));
            }
            if has_restarted && self.leader.is_some() {
                // The streams missed entries, and so did the rollout.
                self.lead(true).await;
            }
        }
    }

    /// Processes an event of a replica's shards.
    async fn event(&mut self, replica: Replica, event: Event) {
        let now = self.now();
        if !matches!(&event, Event::Load(_, load) if !load.usage.is_stopping) {
            self.changed_at = now;
        }
        for event in self.shard_states.apply(replica, event) {
            let streams = &self.streams;
            self.views
                .update(&event, |shard| streams.gateway_count(shard));
            if let Some(leader) = &mut self.leader {
                leader.event(event, now).await;
            }
        }
    }
}

/// A timer of length 0 waits for the next millisecond, so constant inputs could always overtake it.
async fn sleep_unless_due(time: Duration) {
    if !time.is_zero() {
        tokio::time::sleep(time).await;
    }
}

/// Waits until a relay's channel has capacity or is closed. Waits forever without a relay.
async fn has_capacity(relay: Option<mpsc::Sender<Event>>) {
    match relay {
        Some(relay) => drop(relay.reserve().await),
        None => std::future::pending().await,
    }
}
