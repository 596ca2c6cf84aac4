//! The begin and the end of a stream.

use std::collections::HashMap;
use std::sync::atomic::Ordering;
use std::time::Duration;

use api::{GatewayKey, Revision, ShardId};
use api_snapshot::{Epoch, RoutingSnapshot, SetHash};
use api_wire::delivery::{self, ToShard};
use api_wire::gateway_key;
use tokio::sync::mpsc;

use super::messages::{self, Held, catch_up};
use super::{Stream, Streams};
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
        out: mpsc::Sender<Vec<ToShard>>,
        now: Duration,
    ) -> Vec<Event> {
        let events = if self.streams.contains_key(&shard) {
            self.disconnected(shard)
        } else {
            Vec::new()
        };
        let stream = Stream::new(session, &hello, out);
        self.streams.insert(shard, stream);
        self.unanswered.insert(shard, (hello, now));
        events
    }

    /// A shard's stream is closed.
    pub(crate) fn disconnected(&mut self, shard: ShardId) -> Vec<Event> {
        self.streams.remove(&shard);
        self.resyncs.disconnected(shard);
        if self.unanswered.remove(&shard).is_some() {
            return Vec::new(); // `Event::Connected` was not sent yet
        }
        tracing::info!(%shard, "shard disconnected");
        vec![Event::Disconnected(shard)]
    }

    /// Sends the state of this replica on all streams, and returns it.
    pub(crate) fn send_heartbeat(&self, age: Option<Duration>) -> delivery::Heartbeat {
        let heartbeat = delivery::Heartbeat {
            epoch: self.snapshot.read().epoch().0,
            revision: self.revision.0,
            age_ms: age.map(|age| age.as_millis() as u64),
        };
        for (shard, stream) in &self.streams {
            // A shard that waits for all facts does not have this revision.
            if self.is_answered(*shard) && !self.resyncs.contains(*shard, None) {
                let _ = stream.out.try_send(vec![messages::heartbeat(heartbeat)]);
            }
        }
        heartbeat
    }

    /// Answers the shards whose hello waits. Shards that are ahead of this replica continue to wait, or are sent away.
    pub(super) fn answer_hellos(
        &mut self,
        snapshot: &RoutingSnapshot,
        now: Duration,
    ) -> Vec<Event> {
        let mut events = Vec::new();
        for (shard, (hello, since)) in std::mem::take(&mut self.unanswered) {
            if is_answerable(&hello, snapshot, self.leads) {
                events.extend(self.answer_hello(snapshot, shard, &hello));
            } else if self.leads || now < since + APPLIED_WITHIN {
                self.unanswered.insert(shard, (hello, since));
            } else {
                tracing::warn!(%shard, applied = %snapshot.revision(), "this replica has applied fewer entries than the shard received; the shard must connect to another replica");
                self.metrics.left_to_others.fetch_add(1, Ordering::Relaxed);
                self.streams.remove(&shard);
            }
        }
        events
    }

    fn answer_hello(
        &mut self,
        snapshot: &RoutingSnapshot,
        shard: ShardId,
        hello: &delivery::Hello,
    ) -> Vec<Event> {
        let Some(stream) = self.streams.get_mut(&shard) else {
            return Vec::new();
        };
        let mut batch = vec![messages::welcome(snapshot.epoch())];
        batch.extend(stream.initial_facts(snapshot, &self.interest, shard, hello));
        let is_same_epoch = hello.epoch == snapshot.epoch().0;
        let mut served: HashMap<GatewayKey, &delivery::ServedGateway> = HashMap::new();
        for gateway in &hello.gateways {
            if let Ok(key) = gateway_key(gateway.gateway.clone()) {
                if is_same_epoch && gateway.revision > snapshot.revision().0 {
                    tracing::warn!(%shard, gateway = %key, revision = gateway.revision, applied = %snapshot.revision(), "shard serves a revision that this replica has not applied");
                }
                served.insert(key, gateway);
            }
        }
        let mut events = vec![Event::Connected(shard)];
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
            let catch_up = catch_up(snapshot, gateway, held);
            batch.extend(catch_up.messages);
            let acknowledged = catch_up.acknowledged;
            events.extend(acknowledged.map(|at| Event::Acknowledged(shard, gateway.clone(), at)));
        }
        // Before the facts and the other Gateways, which may need the ports of the dropped ones.
        batch.splice(1..1, served.keys().map(messages::drop_gateway));
        batch.push(messages::synced(snapshot.revision()));
        tracing::info!(%shard, gateways = placed, messages = batch.len(), version = hello.version, is_same_epoch, "shard connected");
        events.extend(self.send(shard, batch));
        events
    }
}

/// Whether this replica can answer a shard now. A shard that received newer revisions from another replica must not go back
/// to older ones, so a follower first applies them. The leader has applied all entries; it waits only for the history to
/// begin.
fn is_answerable(hello: &delivery::Hello, snapshot: &RoutingSnapshot, leads: bool) -> bool {
    if snapshot.epoch() == Epoch::NONE {
        return false;
    }
    let revisions = hello.gateways.iter().map(|served| served.revision);
    let newest = revisions
        .max()
        .unwrap_or_default()
        .max(hello.facts_revision);
    leads || hello.epoch != snapshot.epoch().0 || newest <= snapshot.revision().0
}
