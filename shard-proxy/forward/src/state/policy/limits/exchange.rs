//! The thread that sends this shard's counts to the other shards, and charges theirs. It also answers their questions about refreshes. It needs no operator.
//!
//! It has its own thread, because a worker or the control thread can be busy for longer than a peer waits.
//!
//! For a Gateway with parts, the audiences of two shards can differ. So a shard also answers each
//! *caller*: a shard that has sent it a section of that Gateway within the last second. An answer has
//! the inverted id of the Gateway and makes no caller, or else two shards would answer each other
//! forever.

use std::collections::{BTreeMap, HashMap};
use std::io;
use std::net::{SocketAddr, UdpSocket};
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant, UNIX_EPOCH};

use api::ShardId;
use api_progress::{BEAT_INTERVAL, Kind};

use super::audience::Audience;
use super::buckets::Count;
use super::datagram::{self, BYTES_MAX, COUNTS_MAX, Datagram, Head};
use super::{GatewayLimits, Limits, UNSTRETCHED};
use crate::base::policy_events::Event;
use crate::state::policy::refreshes::{Question, Refreshes};

/// Time between two batches of counts.
const SEND_EVERY: Duration = Duration::from_millis(25);
/// Time between two signs of life.
const GREET_EVERY: Duration = Duration::from_millis(250);
/// A peer that sends nothing for this long may admit requests of which this shard does not learn.
const SILENT_AFTER: Duration = Duration::from_secs(1);
const SWEEP_EVERY: Duration = Duration::from_secs(1);
/// Gateways whose keys sign a greeting. A peer can lack a new one.
const GREETING_SECTIONS: usize = 3;
/// Counts of one Gateway in one batch: 160,000 keys each second. Others are lost, so that one Gateway cannot fill the buffers of all.
const BATCH_MAX: usize = 4096;
/// Requested size of the socket's buffer for received datagrams, bytes.
const BUFFER_BYTES: usize = 2 * 1024 * 1024;

struct Exchange {
    own: ShardId,
    peers: BTreeMap<ShardId, Peer>,
    /// By the id of their buckets, as of the last greeting.
    audiences: HashMap<u64, Audience>,
    /// By the id of the buckets, with the time of the last call. Each has an address in `Peers`.
    callers: BTreeMap<(u64, ShardId), Instant>,
    refreshes: Arc<Refreshes>,
    /// It begins with the time, so that it also grows across restarts.
    sequence: u64,
}

struct Peer {
    address: SocketAddr,
    heard_at: Instant,
    sequence: u64,
    unsent: Option<Datagram>,
}

impl Limits {
    /// Starts the thread, which ends with `self`. Returns its socket for the other shards. Without one, each shard applies the whole limit.
    ///
    /// # Errors
    /// If the thread cannot be created.
    pub(crate) fn start_exchange(
        self: &Arc<Self>,
        own: ShardId,
        address: SocketAddr,
        refreshes: Arc<Refreshes>,
    ) -> io::Result<Option<UdpSocket>> {
        let socket = bind(address).inspect_err(|error| {
            tracing::warn!(%address, %error, "no socket for the counts of rate limits; this shard applies each limit alone");
        });
        let bound = socket.ok().and_then(|socket| {
            let socket = self.exchange_socket.get_or_init(|| socket);
            socket.try_clone().ok()
        });
        let exchange = Exchange {
            own,
            peers: BTreeMap::new(),
            audiences: HashMap::new(),
            callers: BTreeMap::new(),
            refreshes,
            sequence: UNIX_EPOCH.elapsed().unwrap_or_default().as_micros() as u64,
        };
        let limits = Arc::downgrade(self);
        api_progress::spawn("limits", Kind::Helper, move || exchange.run(&limits))?;
        Ok(bound)
    }

    /// Ends the long sleep of a shard without limits, with an empty datagram to itself.
    pub(super) fn wake_exchange(&self) {
        if let Some(socket) = self.exchange_socket.get() {
            // After a failure, the sleep ends within a second.
            let _ = socket.local_addr().and_then(|own| socket.send_to(&[], own));
        }
    }
}

fn bind(address: SocketAddr) -> io::Result<UdpSocket> {
    if address.ip().is_unspecified() {
        return Err(io::Error::other(
            "set --peer-address to an address that the other shards can reach",
        ));
    }
    let socket = UdpSocket::bind(address)?;
    // The kernel can grant less.
    let _ = socket2::SockRef::from(&socket).set_recv_buffer_size(BUFFER_BYTES);
    Ok(socket)
}

impl Exchange {
    fn run(mut self, limits: &Weak<Limits>) {
        let (mut greeted_at, mut swept_at) = (Instant::now(), Instant::now());
        while let Some(limits) = limits.upgrade() {
            api_progress::beat();
            let is_idle = limits.by_key.load().is_empty();
            self.receive_until(
                &limits,
                Instant::now() + if is_idle { BEAT_INTERVAL } else { SEND_EVERY },
            );
            if greeted_at.elapsed() >= GREET_EVERY {
                greeted_at = Instant::now();
                self.greet(&limits);
            }
            self.send_counts(&limits);
            if swept_at.elapsed() >= SWEEP_EVERY {
                swept_at = Instant::now();
                limits.sweep();
            }
        }
    }

    fn receive_until(&mut self, limits: &Limits, until: Instant) {
        let mut buffer = [0; BYTES_MAX];
        while let Some(rest) = until.checked_duration_since(Instant::now()) {
            let Some(socket) = limits
                .exchange_socket
                .get()
                .filter(|socket| socket.set_read_timeout(Some(rest)).is_ok())
            else {
                return std::thread::sleep(rest);
            };
            let Ok((length, sender)) = socket.recv_from(&mut buffer) else {
                continue;
            };
            if length == 0 && socket.local_addr().is_ok_and(|own| own == sender) {
                return;
            }
            let accepted = match Question::parse(&buffer[..length]) {
                Some(question) => self.answer(limits, &question, &buffer[..length], sender),
                None => self.receive(limits, &buffer[..length]),
            };
            if accepted.is_none() {
                limits.events.count(Event::CountsRefused);
            }
        }
    }

    fn answer(
        &self,
        limits: &Limits,
        question: &Question,
        bytes: &[u8],
        sender: SocketAddr,
    ) -> Option<()> {
        let key = limits
            .topology
            .lock()
            .by_id
            .get(&question.gateway)?
            .datagram_key;
        // The peer repeats a question whose answer is lost.
        let _ = limits
            .exchange_socket
            .get()?
            .send_to(&self.refreshes.answer(question, bytes, &key)?, sender);
        Some(())
    }

    /// `None` if the datagram is not from a peer or a caller, is repeated, or has no section of a Gateway of this shard.
    fn receive(&mut self, limits: &Limits, bytes: &[u8]) -> Option<()> {
        let (head, sections) =
            datagram::parse(bytes).filter(|(head, _)| head.receiver == self.own)?;
        if !self.peers.contains_key(&head.sender) {
            self.follow_changes(limits);
        }
        // The clock of a restarted peer can be behind.
        let is_new = |peer: &Peer| head.sequence > peer.sequence || peer.is_silent();
        self.peers
            .get(&head.sender)
            .is_none_or(is_new)
            .then_some(())?;
        let mut accepted = None;
        for section in sections {
            let gateway = {
                let by_id = &limits.topology.lock().by_id;
                let gateway = by_id.get(&section.gateway);
                gateway.or_else(|| by_id.get(&!section.gateway)).cloned()
            };
            let Some(gateway) = gateway else { continue };
            let Some(counts) = section.open(&gateway.datagram_key) else {
                continue;
            };
            if section.gateway == gateway.id {
                self.note_caller(limits, gateway.id, head.sender);
            }
            let Some(peer) = self.peers.get_mut(&head.sender) else {
                continue;
            };
            (peer.heard_at, peer.sequence, accepted) = (Instant::now(), head.sequence, Some(()));
            let now = limits.nanos(peer.heard_at);
            for count in counts {
                let charge =
                    gateway.charge(count.cost_nanos, now, gateway.owner_for_other_shards());
                if !gateway
                    .buckets
                    .add(count.bucket, charge, count.requests, &|keys| {
                        limits.grow(&gateway, charge.owner, &gateway.key, None, keys)
                    })
                {
                    limits.events.count(Event::BucketsFull);
                }
            }
        }
        accepted
    }

    /// Makes the sender of an authentic section a caller and a peer, if the Gateway has parts.
    fn note_caller(&mut self, limits: &Limits, id: u64, sender: ShardId) {
        let has_parts = |audience: &Audience| audience.has_parts;
        if sender == self.own || !self.audiences.get(&id).is_some_and(has_parts) {
            return;
        }
        if let Some(address) = limits.topology.lock().addresses.get(&sender) {
            self.peers
                .entry(sender)
                .or_insert_with(|| Peer::new(*address));
            self.callers.insert((id, sender), Instant::now());
        }
    }

    /// Without this, counts from and for a new peer would be lost until the next greeting.
    fn follow_changes(&mut self, limits: &Limits) {
        let has_changed = limits.topology.lock().has_changed;
        if has_changed {
            self.greet(limits);
        }
    }

    /// Follows the facts, finds the silent peers, and sends each peer a sign of life. Cost: O(Gateways with limits * their shards).
    fn greet(&mut self, limits: &Limits) {
        let audiences = limits.audiences();
        let addresses = limits.topology.lock().addresses.clone();
        let mut before = std::mem::take(&mut self.peers);
        // Returns whether the shard is silent. The operator removes the address of a shard that has
        // ended, so the others get its part.
        let mut keep_peer = |shard: ShardId| {
            let address = addresses.get(&shard).filter(|_| shard != self.own)?;
            let peer = self.peers.entry(shard).or_insert_with(|| {
                let known = before
                    .remove(&shard)
                    .filter(|peer| peer.address == *address);
                known.unwrap_or_else(|| Peer::new(*address))
            });
            Some(peer.is_silent())
        };
        for audience in &audiences {
            let (mut serving, mut heard) = (1, 1);
            for shard in &audience.shards {
                if let Some(is_silent) = keep_peer(*shard)
                    && audience.serving.contains(shard)
                {
                    serving += 1;
                    heard += u32::from(!is_silent);
                }
            }
            let stretch = UNSTRETCHED * serving / heard;
            audience.gateway.stretch.store(stretch, Relaxed);
        }
        self.callers.retain(|(_, shard), called_at| {
            called_at.elapsed() < SILENT_AFTER && keep_peer(*shard).is_some()
        });
        let silent = self.peers.values().filter(|peer| peer.is_silent());
        limits.silent_peers.store(silent.count() as u32, Relaxed);
        let signers: Vec<_> = audiences
            .iter()
            .map(|audience| (Arc::clone(&audience.gateway), audience.has_parts))
            .collect();
        let with_id = |audience: Audience| (audience.gateway.id, audience);
        self.audiences = audiences.into_iter().map(with_id).collect();
        let mut sections = BTreeMap::<ShardId, usize>::new();
        for (gateway, has_parts) in signers {
            for (shard, id) in self.receivers(gateway.id) {
                let sections = sections.entry(shard).or_default();
                // A call is for one Gateway, so each Gateway with parts needs its section.
                if has_parts || *sections < GREETING_SECTIONS {
                    *sections += usize::from(!has_parts);
                    self.add(limits, shard, &gateway, id, &[]);
                }
            }
        }
    }

    fn send_counts(&mut self, limits: &Limits) {
        let gateways = std::mem::take(&mut *limits.unsent.lock());
        if !gateways.is_empty() {
            self.follow_changes(limits);
        }
        for gateway in gateways {
            gateway.has_unsent.store(false, Relaxed);
            let mut counts = gateway.buckets.take_unsent();
            if counts.len() > BATCH_MAX {
                // The busiest keys are those that a limit must stop.
                counts.select_nth_unstable_by_key(BATCH_MAX, |count| {
                    std::cmp::Reverse(count.requests)
                });
                counts.truncate(BATCH_MAX);
                limits.events.count(Event::CountsLost);
            }
            for (shard, id) in self.receivers(gateway.id) {
                for counts in counts.chunks(COUNTS_MAX) {
                    self.add(limits, shard, &gateway, id, counts);
                }
            }
        }
        for peer in self.peers.values_mut() {
            peer.flush(limits);
        }
    }

    /// The shards that get the counts of some buckets, each with the id for its sections.
    fn receivers(&self, id: u64) -> Vec<(ShardId, u64)> {
        let Some(Audience { shards, .. }) = self.audiences.get(&id) else {
            return Vec::new();
        };
        let callers = self
            .callers
            .range((id, ShardId(0))..=(id, ShardId(u32::MAX)));
        let callers = callers.map(|((_, shard), _)| *shard);
        let answers = callers.filter(|shard| !shards.contains(shard));
        let audience = shards.iter().map(|shard| (*shard, id));
        audience.chain(answers.map(|shard| (shard, !id))).collect()
    }

    /// Adds a section to the next datagram for a shard, if that is a peer.
    fn add(
        &mut self,
        limits: &Limits,
        receiver: ShardId,
        gateway: &GatewayLimits,
        id: u64,
        counts: &[Count],
    ) {
        let Some(peer) = self.peers.get_mut(&receiver) else {
            return;
        };
        if peer
            .unsent
            .as_ref()
            .is_some_and(|datagram| !datagram.has_room(counts.len()))
        {
            peer.flush(limits);
        }
        let datagram = peer.unsent.get_or_insert_with(|| {
            self.sequence += 1;
            Datagram::new(Head {
                sender: self.own,
                receiver,
                sequence: self.sequence,
            })
        });
        datagram.add(id, &gateway.datagram_key, counts);
    }
}

impl Peer {
    /// A new peer has time for its first datagram.
    fn new(address: SocketAddr) -> Self {
        Self {
            address,
            heard_at: Instant::now(),
            sequence: 0,
            unsent: None,
        }
    }

    fn is_silent(&self) -> bool {
        self.heard_at.elapsed() >= SILENT_AFTER
    }

    fn flush(&mut self, limits: &Limits) {
        if let Some((datagram, socket)) = self.unsent.take().zip(limits.exchange_socket.get())
            && socket.send_to(&datagram.0, self.address).is_err()
        {
            limits.events.count(Event::CountsLost);
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use api::GatewayKey;
    use api_snapshot::policy_facts::GatewaySecret;

    use super::*;

    #[test]
    fn the_first_limit_ends_the_sleep_of_the_exchange() {
        let limits = Limits::new(Arc::default(), Arc::default());
        let socket = bind(([127, 0, 0, 1], 0).into()).unwrap();
        limits.exchange_socket.set(socket).unwrap();
        let mut exchange = Exchange {
            own: ShardId(0),
            peers: BTreeMap::new(),
            audiences: HashMap::new(),
            callers: BTreeMap::new(),
            refreshes: Refreshes::new(Arc::default()),
            sequence: 0,
        };
        limits.set_secret(&GatewayKey::new("a", "b"), Some(GatewaySecret([1; 32])));
        let until = Instant::now() + Duration::from_secs(30);
        exchange.receive_until(&limits, until);
        assert!(Instant::now() < until);
    }

    #[test]
    fn a_repeated_datagram_or_one_for_another_shard_is_not_charged() {
        let (limits, key) = (
            Limits::new(Arc::default(), Arc::default()),
            GatewayKey::new("a", "b"),
        );
        limits.set_secret(&key, Some(GatewaySecret([1; 32])));
        let (gateway, sender) = (limits.of(&key).unwrap(), ShardId(1));
        let peers = [(sender, Peer::new(([127, 0, 0, 1], 1).into()))].into();
        let mut exchange = Exchange {
            own: ShardId(0),
            peers,
            audiences: HashMap::new(),
            callers: BTreeMap::new(),
            refreshes: Refreshes::new(Arc::default()),
            sequence: 0,
        };
        let mut bucket = 0;
        let buckets_after = |(receiver, sequence)| {
            // The peer must not count as silent on a slow machine.
            exchange.peers.get_mut(&sender).unwrap().heard_at += Duration::from_secs(3600);
            bucket += 1;
            let mut datagram = Datagram::new(Head {
                sender,
                receiver: ShardId(receiver),
                sequence,
            });
            datagram.add(
                gateway.id,
                &gateway.datagram_key,
                &[Count {
                    bucket,
                    cost_nanos: 1,
                    requests: 1,
                }],
            );
            exchange.receive(&limits, &datagram.0);
            gateway.buckets.len()
        };
        assert_eq!(
            [(0, 5), (0, 5), (0, 4), (2, 6), (0, 6)].map(buckets_after),
            [1, 1, 1, 1, 2]
        );
    }
}
