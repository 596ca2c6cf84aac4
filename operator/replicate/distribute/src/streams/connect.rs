//! The begin and the end of a stream.

use std::collections::HashMap;
use std::sync::atomic::Ordering;
use std::time::Duration;

use api::{GatewayKey, Revision, ShardId};
use api_snapshot::{Epoch, RoutingSnapshot, SetHash};
use api_wire::delivery;
use api_wire::gateway_key;
use tokio::sync::mpsc;

use super::lost_history::Relation;
use super::messages::{self, Held};
use super::{Batch, Stream, Streams};
use crate::event::Event;

/// How long a shard waits on a follower that has applied fewer entries than the shard received. Then the stream is closed,
/// and the shard connects to another replica.
pub(super) const APPLIED_WITHIN: Duration = Duration::from_secs(3);

impl Streams {
    /// A shard's stream is open. [`Streams::answer_waiting`] answers its hello.
    pub(crate) fn connected(
        &mut self,
        shard: ShardId,
        session: u64,
        hello: delivery::Hello,
        out: mpsc::Sender<Batch>,
        now: Duration,
    ) -> Vec<Event> {
        let events = if self.streams.contains_key(&shard) {
            self.disconnected(shard)
        } else {
            Vec::new()
        };
        let stream = Stream::new(shard, session, &hello, out);
        self.streams.insert(shard, stream);
        self.note_early_hello(shard, &hello);
        self.unanswered.insert(shard, (hello, now));
        events
    }

    /// A shard's stream is closed.
    pub(crate) fn disconnected(&mut self, shard: ShardId) -> Vec<Event> {
        self.streams.remove(&shard);
        self.resyncs.disconnected(shard);
        self.lost.remove(&shard);
        if self.unanswered.remove(&shard).is_some() {
            return Vec::new(); // `Event::Connected` was not sent yet
        }
        tracing::info!(%shard, "shard disconnected");
        vec![Event::Disconnected(shard)]
    }

    /// Sends the state of this replica on all streams, and returns it.
    pub(crate) fn send_heartbeat(
        &mut self,
        age: Option<Duration>,
        now: Duration,
    ) -> delivery::Heartbeat {
        if let Some(age) = age {
            self.current_at = now.saturating_sub(age);
        }
        // Without an age, shards choose another replica.
        let age = age.filter(|_| self.serves());
        let heartbeat = delivery::Heartbeat {
            epoch: self.snapshot.read().epoch().0,
            revision: self.revision.0,
            age_ms: age.map(|age| age.as_millis() as u64),
        };
        for (shard, stream) in &self.streams {
            // A shard that waits for all facts does not have this revision.
            if self.gets_facts(*shard) {
                let batch = [messages::heartbeat(heartbeat)].into_iter().collect();
                let _ = stream.out.try_send(batch);
            }
        }
        heartbeat
    }

    /// The hellos to answer now, and whether each has a lost history. Shards that are ahead of this replica continue to wait, or are sent away.
    pub(super) fn take_answerable_hellos(
        &mut self,
        snapshot: &RoutingSnapshot,
        now: Duration,
    ) -> Vec<(ShardId, delivery::Hello, bool)> {
        let mut answerable = Vec::new();
        for (shard, (hello, since)) in std::mem::take(&mut self.unanswered) {
            let has_begun = snapshot.epoch() != Epoch::NONE;
            let relation = match self.lost.contains_key(&shard) {
                true => Relation::Lost,
                false => self.relation(&hello, since, snapshot),
            };
            let is_lost = has_begun && relation == Relation::Lost;
            let is_answerable = match is_lost {
                true => self.leads && *self.lost.entry(shard).or_default(),
                false => has_begun && relation == Relation::Known && self.serves(),
            };
            if is_answerable {
                self.lost.remove(&shard);
                answerable.push((shard, hello, is_lost));
            } else if self.leads || !is_lost && now < since + APPLIED_WITHIN {
                self.unanswered.insert(shard, (hello, since));
            } else {
                tracing::warn!(%shard, applied = %snapshot.revision(), is_lost, "this replica does not have the shard's revisions; the shard must connect to another replica");
                self.metrics.left_to_others.fetch_add(1, Ordering::Relaxed);
                self.streams.remove(&shard);
            }
        }
        answerable
    }

    pub(super) fn answer_hello(
        &mut self,
        snapshot: &RoutingSnapshot,
        shard: ShardId,
        hello: &delivery::Hello,
        is_lost: bool,
    ) -> Vec<Event> {
        let Some(stream) = self.streams.get_mut(&shard) else {
            return Vec::new();
        };
        let mut batch = stream.initial_facts(snapshot, &self.interest, &self.directories, hello);
        let mut welcome = vec![messages::welcome(snapshot.epoch())];
        let is_same_epoch = hello.epoch == snapshot.epoch().0 && !is_lost;
        if is_lost && hello.epoch == snapshot.epoch().0 {
            // A shard never goes back within an epoch. After a change of the epoch, it treats each revision as newer.
            welcome.insert(0, messages::welcome(Epoch::NONE));
            batch = stream.all_facts(snapshot, &self.interest, &self.directories);
        }
        if is_lost {
            tracing::warn!(%shard, "shard serves a lost history; it gets all its Gateways again");
            self.metrics.repaired.fetch_add(1, Ordering::Relaxed);
        }
        let keys = hello
            .gateways
            .iter()
            .map(|served| gateway_key(served.gateway.clone()));
        let served = keys
            .zip(&hello.gateways)
            .filter_map(|(key, served)| Some((key.ok()?, served)));
        let mut served: HashMap<GatewayKey, &delivery::ServedGateway> = served.collect();
        let mut events = vec![Event::Connected(shard)];
        if stream.report_current(self.revision) {
            events.push(Event::Directories(shard, self.revision));
        }
        // From a report that came before this answer. No other shard can pass connections on to
        // this one until its address is committed.
        if stream.load.usage.peer_address.is_some() {
            events.push(Event::Load(shard, stream.load.clone()));
        }
        let mut placed = 0;
        for gateway in self.interest.gateways_of(shard) {
            placed += 1;
            let held = match served.remove(gateway) {
                None => Held::Nothing,
                // A shard reports revision 0 for a table of another epoch.
                Some(served) if is_same_epoch && served.revision > 0 => {
                    let hash = SetHash::from_bytes(&served.hash);
                    Held::Revision(Revision(served.revision), hash)
                }
                Some(_) => {
                    stream.other_epoch.insert(gateway.clone());
                    Held::OtherEpoch
                }
            };
            let catch_up = stream.catch_up(snapshot, gateway, held);
            batch.extend(catch_up.messages);
            let acknowledged = catch_up.acknowledged;
            events.extend(acknowledged.map(|at| Event::Acknowledged(shard, gateway.clone(), at)));
        }
        // Before the facts and the other Gateways, which may need the ports of the dropped ones.
        let drops = served.keys().map(messages::drop_gateway);
        let mut answer: Batch = welcome.into_iter().chain(drops).collect();
        answer.append(batch);
        answer.extend([messages::synced(snapshot.revision())]);
        tracing::info!(%shard, gateways = placed, messages = answer.len(), version = hello.version, is_same_epoch, "shard connected");
        events.extend(self.send(shard, answer));
        events
    }
}
