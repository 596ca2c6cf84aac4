//! Handle to the task that runs the delta streams and, on the leader, the rollout.

mod task;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use api::{GatewayKey, Revision, ShardId};
use api_snapshot::RoutingSnapshot;
use api_telemetry::metrics::{Sink, Source};
use api_wire::delivery::{self, FromShard};
use parking_lot::RwLock;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, watch};

use crate::event::{AppliedEvent, Event, RolloutReport};
use crate::metrics::Metrics;
use crate::streams::{Batch, EarlyHellos, LostShard};
use crate::view::{ShardView, ShardViews};
use task::Task;

/// Inputs that wait for the task. If the queue is full, the sender waits, including Raft's thread.
const INPUTS_MAX: usize = 2048;
/// Of these, the inputs from shards and relays. Thousands of answers to a rollout must not make Raft's thread wait.
const FROM_SHARDS_MAX: usize = 1024;
/// Events in the channel to a relay.
const EVENTS_MAX: usize = 1024;

/// Interval of heartbeats to shards.
const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(500);

/// Settings.
#[derive(Debug, Clone)]
pub struct Config {
    /// Time for a shard to prepare a revision before the rollout continues without it.
    pub prepare_deadline: Duration,
}

pub(crate) enum Input {
    Applied(AppliedEvent),
    /// A snapshot of another replica replaced the committed state.
    Restored,
    Connected {
        shard: ShardId,
        session: u64,
        hello: delivery::Hello,
        out: mpsc::Sender<Batch>,
    },
    Message {
        shard: ShardId,
        session: u64,
        message: FromShard,
    },
    Disconnected {
        shard: ShardId,
        session: u64,
    },
    /// A relay to the leader starts; it sends the events from this channel.
    RelayStarted(mpsc::Sender<Event>),
    /// The age of the state after the earlier entries.
    Heartbeat(Option<Duration>),
    Zones(BTreeMap<ShardId, String>),
    Admit(Vec<ShardId>),
    ServeOnlyAsLeader,
    /// An event from a follower.
    Relayed(u64, Event),
    /// The relay from a follower ended.
    RelayEnded(u64),
}

/// An input in the queue, with its place among [`FROM_SHARDS_MAX`].
type Queued = (Input, Option<OwnedSemaphorePermit>);

/// Handle to the distributor.
#[derive(Clone)]
pub struct Distributor {
    inputs: mpsc::Sender<Queued>,
    from_shards: Arc<Semaphore>,
    /// Whether this replica leads, and the number of calls of [`Distributor::lead`].
    leads: Arc<watch::Sender<(bool, u64)>>,
    /// The last heartbeat that the task has sent, and when.
    heartbeat: Arc<RwLock<(delivery::Heartbeat, Instant)>>,
    lost_shards: Arc<RwLock<Vec<LostShard>>>,
    early_hellos: Arc<RwLock<EarlyHellos>>,
    views: Arc<ShardViews>,
    metrics: Arc<Metrics>,
}

/// Starts the distributor as a follower.
///
/// It sends activations to `activate`, and merges them while the receiver is busy. It waits for capacity in `reports`, so
/// the receiver of reports must not wait for Raft.
///
/// The caller must pass every entry that is applied to `snapshot` from now on to [`Distributor::applied`], in order.
pub fn start(
    config: Config,
    snapshot: Arc<RwLock<RoutingSnapshot>>,
    activate: mpsc::Sender<Vec<(GatewayKey, Revision)>>,
    reports: mpsc::Sender<RolloutReport>,
) -> Distributor {
    let (inputs, receiver) = mpsc::channel(INPUTS_MAX);
    let (leads, leading) = watch::channel((false, 0));
    let distributor = Distributor {
        inputs,
        from_shards: Arc::new(Semaphore::new(FROM_SHARDS_MAX)),
        leads: Arc::new(leads),
        heartbeat: Arc::new(RwLock::new((
            delivery::Heartbeat::default(),
            Instant::now(),
        ))),
        lost_shards: Arc::default(),
        early_hellos: Arc::default(),
        views: Arc::default(),
        metrics: Arc::default(),
    };
    let task = Task::new(config, snapshot, activate, reports, &distributor);
    api_telemetry::task::spawn_loop("distributor", task.run(receiver, leading));
    distributor
}

impl Distributor {
    /// Passes an applied entry, in order. Blocks while the distributor is busy; called on Raft's thread.
    pub fn applied(&self, event: AppliedEvent) {
        // The distributor runs until the process ends.
        let _ = self.inputs.blocking_send((Input::Applied(event), None));
    }

    /// Reports that a snapshot of another replica replaced the committed state: all streams start again. Must be in order with
    /// [`Distributor::applied`], and blocks in the same way.
    pub fn restored(&self) {
        let _ = self.inputs.blocking_send((Input::Restored, None));
    }

    /// Tells the leader the zones of the shards. Call it regularly: a busy distributor ignores the call.
    pub fn set_zones(&self, zones: BTreeMap<ShardId, String>) {
        let _ = self.inputs.try_send((Input::Zones(zones), None));
    }

    /// Before the history has begun: the Gateways of the shards that have connected to this replica.
    pub fn early_hellos(&self) -> EarlyHellos {
        self.early_hellos.read().clone()
    }

    /// On the leader: the shards from a lost history that wait for [`Distributor::admit`].
    pub fn lost_shards(&self) -> Vec<LostShard> {
        self.lost_shards.read().clone()
    }

    /// Replaces the tables of these shards. The committed state must reflect all objects. A busy distributor ignores the call, and lists
    /// the shards again.
    pub fn admit(&self, shards: Vec<ShardId>) {
        let _ = self.inputs.try_send((Input::Admit(shards), None));
    }

    /// Sends all shards to the leader, because this replica has no relay.
    pub async fn serve_only_as_leader(&self) {
        self.input(Input::ServeOnlyAsLeader).await;
    }

    /// Starts or stops leading. A leader starts with the committed state and the reported state of all shards; a repeated call
    /// starts it again. Never blocks.
    ///
    /// Reports from before the call can still arrive. The caller must discard them before it calls this.
    pub fn lead(&self, leads: bool) {
        self.leads
            .send_modify(|(current, times)| (*current, *times) = (leads, *times + 1));
    }

    /// Events of this replica's shards, for the leader. They begin with [`Event::Restarted`] and the current state. The
    /// receiver gets nothing while this replica leads. When that ends, or when too many events wait, they begin again.
    /// There is one receiver: each call closes the previous one.
    pub async fn events(&self) -> mpsc::Receiver<Event> {
        let (sender, receiver) = mpsc::channel(EVENTS_MAX);
        self.input(Input::RelayStarted(sender)).await;
        receiver
    }

    /// Passes an event of a follower's shards, in order. Used while this replica leads, and stored for when it does. Waits
    /// while the distributor is busy.
    pub async fn relayed(&self, replica: u64, event: Event) {
        self.input(Input::Relayed(replica, event)).await;
    }

    /// Discards the state of a replica's shards, because its relay ended.
    pub async fn relay_ended(&self, replica: u64) {
        self.input(Input::RelayEnded(replica)).await;
    }

    /// Sends the age of this replica's state to its shards, as long as the process runs. `state_age` returns `None` if it is unknown.
    pub async fn send_heartbeats(self, state_age: impl Fn() -> Option<Duration>) {
        while self.input(Input::Heartbeat(state_age())).await {
            api_progress::next_period(HEARTBEAT_INTERVAL).await;
        }
    }

    /// The state that a new stream would get. Its age also grows if the task hangs.
    pub fn probe(&self) -> delivery::Heartbeat {
        let (heartbeat, at) = *self.heartbeat.read();
        delivery::Heartbeat {
            age_ms: heartbeat
                .age_ms
                .map(|age| age + at.elapsed().as_millis() as u64),
            ..heartbeat
        }
    }

    /// Returns false if the distributor has ended.
    pub(crate) async fn input(&self, input: Input) -> bool {
        let place = Arc::clone(&self.from_shards).acquire_owned().await;
        self.inputs.send((input, place.ok())).await.is_ok()
    }

    /// All shards that were connected since the start, in ascending order. Only the leader sees the shards of all replicas.
    pub fn shards(&self) -> Vec<ShardView> {
        self.views.list()
    }

    /// Waits until a shard reports that it holds requests for a backend at zero. Cancel safety: safe.
    pub async fn waking(&self) {
        self.views.waking.notified().await;
    }

    /// Counters of rejected connections.
    pub(crate) fn refusals(&self) -> Arc<operator_identity::HandshakeFailures> {
        Arc::clone(&self.metrics.refusals)
    }

    /// Metrics of the distributor and, on the leader, of all shards.
    pub fn metrics(&self) -> Arc<dyn Source> {
        Arc::new(AllMetrics {
            metrics: Arc::clone(&self.metrics),
            views: Arc::clone(&self.views),
        })
    }
}

struct AllMetrics {
    metrics: Arc<Metrics>,
    views: Arc<ShardViews>,
}

impl Source for AllMetrics {
    fn collect(&self, sink: &mut dyn Sink) {
        self.metrics.collect(sink);
        self.views.collect(sink);
    }
}

#[cfg(test)]
mod tests;
