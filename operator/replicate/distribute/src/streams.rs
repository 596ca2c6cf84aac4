//! Delta streams to the shards that are connected to this replica.
//!
//! Works on every replica: it needs only applied entries, not the leader, and proposes nothing. The answers of the shards are
//! returned as [`Event`]s.
//!
//! New streams and resync requests are answered from the snapshot, but only while this task has processed all entries that
//! the snapshot contains. The next delta then continues without a gap. They also wait for the first complete
//! commit, which sets the epoch ([`Epoch::NONE`]): an earlier state is incomplete, and shards would drop their routes.

mod batch;
mod connect;
mod inbound;
mod lost_history;
mod messages;
mod resync_queue;
mod stream;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use api::{GatewayKey, Revision, ShardId};
use api_snapshot::stage::Stage;
use api_snapshot::{
    Activation, Applied, Epoch, FactKey, GatewayDelta, Level, Op, Origin, RoutingSnapshot, encode,
};
use api_wire::delivery::{self, ToShard};
use parking_lot::RwLock;
use tokio::sync::mpsc::error::TrySendError;

use crate::directory::Directories;
use crate::event::{AppliedEvent, DirectoryUpdate, Event, placements};
use crate::interest::{Change, FactBytes, Interest};
use crate::metrics::Metrics;
pub(crate) use batch::Batch;
pub use lost_history::{EarlyHellos, LostShard};
use resync_queue::ResyncQueue;
use stream::Stream;

/// If the snapshot has newer entries and none of them arrives within this time, they are treated as missed.
const MISSED_AFTER: Duration = Duration::from_secs(2);

/// Messages for each shard.
type Batches = HashMap<ShardId, Batch>;

/// All streams of this replica.
pub(crate) struct Streams {
    snapshot: Arc<RwLock<RoutingSnapshot>>,
    interest: Interest,
    directories: Directories,
    /// What the newest processed entry has changed in `directories`.
    directory_update: DirectoryUpdate,
    /// The newest entry that was processed.
    revision: Revision,
    /// Since when a shard waits for entries that the snapshot contains and this task has not received.
    behind_since: Option<Duration>,
    streams: HashMap<ShardId, Stream>,
    /// Shards whose hello was not answered yet, with its arrival time.
    unanswered: BTreeMap<ShardId, (delivery::Hello, Duration)>,
    /// Those of them that come from a lost history, and whether the leader's pipeline has admitted them.
    lost: BTreeMap<ShardId, bool>,
    /// Bound: the last hello of each shard.
    early_hellos: EarlyHellos,
    /// This replica had all committed entries at this time.
    current_at: Duration,
    leads: bool,
    /// Whether a follower serves shards. It needs a relay to the leader for that.
    serves_as_follower: bool,
    resyncs: ResyncQueue,
    metrics: Arc<Metrics>,
}

impl Streams {
    /// Starts with the committed state.
    pub(crate) fn new(snapshot: Arc<RwLock<RoutingSnapshot>>, metrics: Arc<Metrics>) -> Self {
        let state = snapshot.read().clone();
        Self {
            snapshot,
            interest: Interest::of(&state),
            directories: Directories::of(&state),
            directory_update: DirectoryUpdate::default(),
            revision: state.revision(),
            behind_since: None,
            streams: HashMap::new(),
            unanswered: BTreeMap::new(),
            lost: BTreeMap::new(),
            early_hellos: BTreeMap::new(),
            current_at: Duration::ZERO,
            leads: false,
            serves_as_follower: true,
            resyncs: ResyncQueue::default(),
            metrics,
        }
    }

    /// Sets whether this replica leads. The leader has applied every committed entry.
    pub(crate) fn lead(&mut self, leads: bool) {
        self.leads = leads;
        self.lost.clear();
    }

    /// From now on, only a leader serves shards.
    pub(crate) fn serve_only_as_leader(&mut self) {
        self.serves_as_follower = false;
    }

    fn serves(&self) -> bool {
        self.leads || self.serves_as_follower
    }

    /// All shards of a Gateway, including joining and leaving ones.
    pub(crate) fn shards_of(&self, gateway: &GatewayKey) -> &[ShardId] {
        self.interest.shards_of(gateway)
    }

    /// Number of Gateways on a shard.
    pub(crate) fn gateway_count(&self, shard: ShardId) -> usize {
        self.interest.gateway_count(shard)
    }

    /// Number of facts in all directories.
    pub(crate) fn directory_entries(&self) -> usize {
        self.directories.entry_count()
    }

    /// What the last entry that was passed to [`Streams::applied`] has changed in directories.
    pub(crate) fn directory_update(&self) -> &DirectoryUpdate {
        &self.directory_update
    }

    /// Number of open streams.
    pub(crate) fn len(&self) -> usize {
        self.streams.len()
    }

    /// Whether a session is the current stream of a shard. Messages of a replaced stream must be ignored.
    pub(crate) fn is_open(&self, shard: ShardId, session: u64) -> bool {
        let stream = self.streams.get(&shard);
        stream.is_some_and(|stream| stream.session == session)
    }

    /// Sends the changes of an entry. Cost: O(operations in it) for each affected shard.
    pub(crate) fn applied(&mut self, event: &AppliedEvent, now: Duration) -> Vec<Event> {
        if event.index <= self.revision {
            self.directory_update = DirectoryUpdate::default();
            return Vec::new(); // the snapshot at the start contained it
        }
        self.revision = event.index;
        self.behind_since = None;
        self.directory_update = self.directories.applied(event.index, &event.applied);
        let mut batches = Batches::new();
        match &event.applied {
            Applied::Committed {
                facts,
                gateways,
                origin,
            } => self.committed(event.index, &facts.ops, gateways, origin, &mut batches, now),
            Applied::Activated { gateways } => {
                self.activated(event.index, gateways, &mut batches, now);
            }
            // `answer_waiting` then answers the streams that waited for the history.
            Applied::Begun { .. }
            | Applied::Noted
            | Applied::Invalid { .. }
            | Applied::Rejected { .. } => {}
        }
        self.send_all(batches)
    }

    fn committed(
        &mut self,
        index: Revision,
        facts: &[Op],
        gateways: &[GatewayDelta],
        origin: &Origin,
        batches: &mut Batches,
        now: Duration,
    ) {
        let (mut gained, mut lost) = (Vec::new(), Vec::new());
        for delta in gateways {
            let (added, removed) = self.interest.committed(delta, index);
            gained.extend(added);
            lost.extend(removed);
        }
        for (gateway, placed) in placements(facts) {
            let (added, removed) = self.placed(&gateway, placed.all, batches, now);
            gained.extend(added);
            lost.extend(removed);
        }
        self.send_facts(index, facts, gained, lost, batches);
        for delta in gateways {
            let stage = Stage::of(self.snapshot.read().facts(), &delta.gateway)
                .filter(|stage| index > stage.after && !delta.removed);
            let messages = messages::prepare(index, delta, &origin.traceparent);
            for shard in self.interest.shards_of(&delta.gateway).to_vec() {
                if !self.withholds(shard, delta, batches)
                    && !self.resyncs.contains(shard, Some(&delta.gateway))
                    && !self.resyncs.defer_to_facts(shard, &delta.gateway)
                {
                    let early = stage
                        .filter(|stage| stage.canary == shard)
                        .map(|_| messages::activate(&delta.gateway, index, ""));
                    self.push(shard, messages.iter().cloned().chain(early), batches);
                }
            }
        }
    }

    /// Whether a shard does not get a delta, because it cannot read the Gateway's format level. It drops the Gateway then.
    fn withholds(&mut self, shard: ShardId, delta: &GatewayDelta, batches: &mut Batches) -> bool {
        let Some(stream) = self.streams.get_mut(&shard) else {
            return false;
        };
        if stream.withheld.contains(&delta.gateway) {
            return true;
        }
        let level_max = stream.load.level_max;
        if level_max >= Level::MAX || Level::of_ops(&delta.ops) <= level_max {
            return false;
        }
        stream.withheld.insert(delta.gateway.clone());
        self.push(shard, [messages::drop_gateway(&delta.gateway)], batches);
        true
    }

    /// Processes a new placement: the Gateway's former shards drop it, and new ones receive all its entries. Returns the facts
    /// that shards need now, and those that they no longer need.
    fn placed(
        &mut self,
        gateway: &GatewayKey,
        shards: Vec<ShardId>,
        batches: &mut Batches,
        now: Duration,
    ) -> (Vec<Change>, Vec<Change>) {
        let old = self.interest.shards_of(gateway).to_vec();
        for removed in old.iter().filter(|shard| !shards.contains(shard)) {
            self.resyncs.remove(*removed, gateway);
            self.push(*removed, [messages::drop_gateway(gateway)], batches);
        }
        for added in shards.iter().filter(|shard| !old.contains(shard)) {
            if self.is_answered(*added) {
                self.resyncs.add((*added, Some(gateway.clone())), now);
            }
        }
        self.interest.placed(gateway, shards)
    }

    fn activated(
        &mut self,
        index: Revision,
        gateways: &[Activation],
        batches: &mut Batches,
        now: Duration,
    ) {
        let mut lost = Vec::new();
        for Activation {
            gateway,
            revision,
            traceparent,
            ..
        } in gateways
        {
            let message = messages::activate(gateway, *revision, traceparent);
            for shard in self.interest.shards_of(gateway).to_vec() {
                if let Some(stream) = self.streams.get_mut(&shard) {
                    stream.other_epoch.remove(gateway);
                    if stream.withheld.contains(gateway) {
                        // The revision that needed the higher level may be gone.
                        self.resyncs.add((shard, Some(gateway.clone())), now);
                    }
                }
                if !self.resyncs.contains(shard, Some(gateway)) {
                    self.push(shard, [message.clone()], batches);
                }
            }
            lost.extend(self.interest.activated(gateway, *revision));
        }
        self.send_facts(index, &[], Vec::new(), lost, batches);
    }

    /// Adds a facts message for each shard that needs one of `ops`, that gained or lost a fact, or whose directories
    /// have changed.
    fn send_facts(
        &mut self,
        index: Revision,
        ops: &[Op],
        mut gained: Vec<Change>,
        mut lost: Vec<Change>,
        batches: &mut Batches,
    ) {
        let mut by_shard: HashMap<ShardId, BTreeMap<FactBytes, Option<Vec<u8>>>> = HashMap::new();
        let peers = encode(&FactKey::Peers);
        for (shard, stream) in &self.streams {
            if !stream.has_directory_changes(&self.directories, &self.directory_update) {
                continue;
            }
            by_shard.entry(*shard).or_default();
            if !self.directories.reaches(*shard) {
                lost.push((*shard, peers.clone()));
            } else if !stream.has_directories() {
                gained.push((*shard, peers.clone()));
            }
        }
        let needs = |shard: ShardId, fact: &[u8]| {
            self.interest.needs(shard, fact) || (fact == peers && self.directories.reaches(shard))
        };
        let committed = self.snapshot.read().facts().clone();
        for (shard, fact) in gained {
            if let Some(value) = committed.value(&fact) {
                let facts = by_shard.entry(shard).or_default();
                facts.insert(fact, Some(value.to_vec()));
            }
        }
        for op in ops {
            for shard in self.streams.keys() {
                if needs(*shard, &op.key) {
                    let facts = by_shard.entry(*shard).or_default();
                    facts.insert(op.key.clone(), op.value.clone());
                }
            }
        }
        for (shard, fact) in lost {
            // Another Gateway on the shard can refer to the fact since this entry.
            if !needs(shard, &fact) {
                by_shard.entry(shard).or_default().insert(fact, None);
            }
        }
        for (shard, facts) in by_shard {
            if self.gets_facts(shard)
                && let Some(stream) = self.streams.get_mut(&shard)
            {
                let ops = facts.into_iter().map(|(key, value)| Op { key, value });
                let (directories, update) = (&self.directories, &self.directory_update);
                let batch = stream.facts_delta(index, ops.collect(), directories, update);
                batches.entry(shard).or_default().append(batch);
            }
        }
    }

    /// Whether a shard has been sent the changes of facts up to the newest processed entry.
    fn gets_facts(&self, shard: ShardId) -> bool {
        self.is_answered(shard) && !self.resyncs.contains(shard, None)
    }

    /// Reports that a shard has its current directories, unless it owes an acknowledgement. A new
    /// leader does not know the last change of a directory, and waits for its own first revision.
    fn report_directories(&mut self, shard: ShardId) -> Option<Event> {
        if !self.gets_facts(shard) {
            return None;
        }
        let is_news = self.streams.get_mut(&shard)?.report_current(self.revision);
        is_news.then_some(Event::Directories(shard, self.revision))
    }

    /// Whether the shard's hello was answered. Before that, nothing is sent: the answer will contain the complete state.
    fn is_answered(&self, shard: ShardId) -> bool {
        self.streams.contains_key(&shard) && !self.unanswered.contains_key(&shard)
    }

    fn push(
        &self,
        shard: ShardId,
        messages: impl IntoIterator<Item = ToShard>,
        batches: &mut Batches,
    ) {
        if self.is_answered(shard) {
            batches.entry(shard).or_default().extend(messages);
        }
    }

    /// Whether a hello or a resync request waits for its answer.
    pub(crate) fn has_waiting(&self) -> bool {
        !self.unanswered.is_empty() || !self.resyncs.is_empty()
    }

    /// Answers new streams and resync requests, if all entries that the snapshot contains were processed.
    pub(crate) fn answer_waiting(&mut self, now: Duration) -> Vec<Event> {
        if self.unanswered.is_empty() && !self.resyncs.is_due(now) {
            return Vec::new();
        }
        // An answer can contain a shard's whole table, and Raft's thread would wait for the lock.
        let snapshot = &self.snapshot.read().clone();
        if snapshot.revision() != self.revision {
            let since = *self.behind_since.get_or_insert(now);
            return if now > since + MISSED_AFTER {
                self.restored()
            } else {
                Vec::new()
            };
        }
        let hellos = self.take_answerable_hellos(snapshot, now);
        let mut events = Vec::new();
        for (shard, hello, is_lost) in hellos {
            events.extend(self.answer_hello(snapshot, shard, &hello, is_lost));
        }
        if snapshot.epoch() != Epoch::NONE {
            events.extend(self.answer_resyncs(snapshot, now));
        }
        events
    }

    fn answer_resyncs(&mut self, snapshot: &RoutingSnapshot, now: Duration) -> Vec<Event> {
        // One batch for each shard: a batch for each Gateway would fill the queue of a shard that gets many at once.
        let mut batches = Batches::new();
        for (shard, gateway) in self.resyncs.take(now) {
            let Some(stream) = self.streams.get_mut(&shard) else {
                continue;
            };
            let batch = match gateway {
                Some(gateway) => {
                    let held = stream.take_held(&gateway);
                    let messages = stream.catch_up(snapshot, &gateway, held).messages;
                    messages.into_iter().collect()
                }
                None => stream.all_facts(snapshot, &self.interest, &self.directories),
            };
            batches.entry(shard).or_default().append(batch);
        }
        self.send_all(batches)
    }

    /// Processes a snapshot of another replica that replaced the committed state.
    pub(crate) fn restored(&mut self) -> Vec<Event> {
        let snapshot = self.snapshot.read().clone();
        self.restart(&snapshot)
    }

    /// Closes all streams, because entries were missed: the shards connect again and receive the difference.
    fn restart(&mut self, snapshot: &RoutingSnapshot) -> Vec<Event> {
        let open: BTreeSet<ShardId> = self.streams.keys().copied().collect();
        if !open.is_empty() {
            tracing::warn!(from = %self.revision, to = %snapshot.revision(), streams = open.len(), "entries were missed; all streams start again");
        }
        let mut events = vec![Event::Restarted];
        for shard in open {
            events.extend(self.disconnected(shard));
        }
        self.interest = Interest::of(snapshot);
        self.directories = Directories::of(snapshot);
        self.revision = snapshot.revision();
        self.behind_since = None;
        events
    }

    /// Removes old resync requests, reports the directories of shards, and closes all streams if this replica must not
    /// serve them.
    pub(crate) fn tick(&mut self, now: Duration) -> Vec<Event> {
        self.resyncs.remove_old(now);
        let open: Vec<ShardId> = self.streams.keys().copied().collect();
        let open = open.into_iter();
        if self.serves() {
            open.filter_map(|shard| self.report_directories(shard))
                .collect()
        } else {
            open.flat_map(|shard| self.disconnected(shard)).collect()
        }
    }

    fn send_all(&mut self, batches: Batches) -> Vec<Event> {
        let batches = batches.into_iter();
        batches
            .flat_map(|(shard, batch)| self.send(shard, batch))
            .collect()
    }

    fn send(&mut self, shard: ShardId, batch: Batch) -> Vec<Event> {
        let Some(stream) = self.streams.get(&shard).filter(|_| !batch.is_empty()) else {
            return Vec::new();
        };
        match stream.out.try_send(batch) {
            Ok(()) => return Vec::new(),
            // For example, the shard follows another replica now.
            Err(TrySendError::Closed(_)) => {}
            Err(TrySendError::Full(_)) => {
                self.metrics.lagging.fetch_add(1, Ordering::Relaxed);
                tracing::warn!(%shard, "shard is too slow; its stream is closed, so that it connects again and receives the difference");
            }
        }
        self.disconnected(shard)
    }
}

#[cfg(test)]
mod tests;
