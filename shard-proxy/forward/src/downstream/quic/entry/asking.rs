//! Finds a shard that serves the name of a handshake, before any packet is passed on.

use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Instant;

use api::ShardId;

use super::handshakes::{Asking, Handshake, Stage};
use crate::base::hop_events::HopEvent;
use crate::downstream::hop::handshake::{Answer, PassedClient, REFERRED_MAX};
use crate::downstream::hop::{ATTEMPTS_MAX, CATCH_UP_MAX, NEXT_AFTER, entry_port};
use crate::downstream::quic::QuicPort;
use crate::downstream::quic::ids::Owner;
use crate::downstream::quic::link::Peer;
use crate::downstream::quic::relay::{Control, HandshakeKey};
use crate::request::log::count_without_shard;
use crate::state::context::{self, RemoteMember};

impl QuicPort {
    pub(super) fn begin_asking(
        self: &Rc<Self>,
        key: HandshakeKey,
        mut handshake: Handshake,
        name: String,
        now: Instant,
    ) {
        handshake.stage = Stage::Asking(Box::new(Asking {
            name,
            since: now,
            next_at: now,
            asked: Vec::new(),
            silent: Vec::new(),
            referred: Vec::new(),
            draining: Vec::new(),
            last_resorts: Vec::new(),
        }));
        self.ask_next(key, handshake, now);
    }

    /// Asks one more shard, or gives up. A handshake in another stage is dropped.
    pub(super) fn ask_next(
        self: &Rc<Self>,
        key: HandshakeKey,
        mut handshake: Handshake,
        now: Instant,
    ) {
        let Stage::Asking(asking) = &mut handshake.stage else {
            return;
        };
        let (worker, socket) = (&self.worker, self.socket());
        let found = worker.members.find(&socket, &asking.name);
        let Some(context::Owner::Remote(remote)) = found else {
            return self.end_here(handshake, now);
        };
        // The port is draining then, and the peer would be the load balancer. This shard refuses it.
        let table = socket.gateway.table.load_full();
        let policy = table.port_policy(socket.listener_port);
        if policy.is_some_and(|policy| policy.proxy_protocol.is_some()) {
            return self.end_here(handshake, now);
        }
        if let Some(slow) = asking.silent.last().filter(|_| now >= asking.next_at) {
            worker.stats.hop_event(HopEvent::Slow);
            worker.shard_health.avoid(*slow, now);
        }
        asking.next_at = now + NEXT_AFTER;
        handshake.tenant = remote.tenant();
        let patience = if asking.silent.is_empty() {
            CATCH_UP_MAX
        } else {
            worker.config.connect_timeout
        };
        let Some((shard, address, is_last_resort)) = self.next_shard(asking, &remote, now) else {
            if now >= asking.since + patience {
                // Only here is the fault certain: a client can cause the other refusals.
                count_without_shard(worker, &socket.gateway, &remote, now - asking.since);
                return self.end_here(handshake, now);
            }
            asking.asked.clear();
            return self.keep(key, handshake);
        };
        asking.silent.retain(|earlier| *earlier != shard);
        asking.silent.push(shard);
        asking.last_resorts.retain(|earlier| *earlier != shard);
        asking.last_resorts.extend(is_last_resort.then_some(shard));
        let passed = PassedClient {
            port: entry_port(&socket, || None),
            member: remote.member.key.clone(),
            host: asking.name.clone(),
            peer: key.client,
            proxied: None,
            is_last_resort,
            decrypted: None,
        };
        // The ID is random, and selects the same worker for a repeated question.
        let owner = Owner {
            shard,
            start: 0,
            worker: key.id.first_chunk().map_or(0, |id| u16::from_be_bytes(*id)),
            port: 0,
        };
        let question = Control::Ask(key.clone(), Box::new(passed));
        self.with_envelope(Peer { owner, address }, |envelope| {
            self.relay.send_control(envelope, question);
        });
        self.keep(key, handshake);
    }

    /// A round has the shards in the directory, those that they refer to, and last those that drain.
    fn next_shard(
        &self,
        asking: &mut Asking,
        remote: &RemoteMember,
        now: Instant,
    ) -> Option<(ShardId, SocketAddr, bool)> {
        let (worker, directory) = (&self.worker, &remote.directory);
        let location = remote.member.location.load();
        let listed = location.iter().flat_map(|location| &location.shards);
        let is_untried = |shard: &ShardId| {
            *shard != worker.config.shard
                && !asking.asked.contains(shard)
                && directory.address(*shard).is_some()
        };
        let all = listed.chain(&asking.referred).copied();
        let mut untried: Vec<_> = all.filter(is_untried).collect();
        let health = &worker.shard_health;
        health.sort(&mut untried, now, || worker.random());
        let (shard, is_last_resort) = match untried.first() {
            Some(shard) if asking.asked.len() < ATTEMPTS_MAX => {
                asking.asked.push(*shard);
                (*shard, false)
            }
            _ => (asking.draining.pop()?, true),
        };
        Some((shard, directory.address(shard)?, is_last_resort))
    }

    pub(in crate::downstream::quic) fn take_answer(
        self: &Rc<Self>,
        sender: Peer,
        key: HandshakeKey,
        answer: Answer,
        now: Instant,
    ) {
        let known = self.entry.borrow_mut().handshakes.take(&key);
        let Some(mut handshake) = known else { return };
        let (worker, shard) = (&self.worker, sender.owner.shard);
        let asking = match &mut handshake.stage {
            Stage::Asking(asking) if asking.silent.contains(&shard) => asking,
            Stage::Reading(_) | Stage::Asking(_) | Stage::Passed(_) => {
                return self.keep(key, handshake);
            }
        };
        asking.silent.retain(|other| *other != shard);
        let is_last_resort = asking.last_resorts.contains(&shard);
        let event = match answer {
            Answer::Accepted { zone, .. } => {
                if !is_last_resort {
                    let zones = zone.zip(worker.policies.backends.zone());
                    let is_far = zones.is_some_and(|(its, own)| its != own);
                    worker.shard_health.accepted(shard, is_far);
                }
                worker.stats.hop_event(HopEvent::ConnectionPassed);
                self.heard_from(sender, now);
                if let Some(tenant) = &handshake.tenant {
                    self.lanes.assign(key.client, tenant);
                }
                for datagram in std::mem::take(&mut handshake.datagrams) {
                    self.send_first(sender, handshake.arrival, &datagram);
                }
                handshake.stage = Stage::Passed(sender);
                return self.keep(key, handshake);
            }
            Answer::NotHere(referred) => {
                asking.referred.extend(referred);
                asking.referred.sort_unstable();
                asking.referred.dedup();
                asking.referred.truncate(REFERRED_MAX);
                HopEvent::NotHere
            }
            Answer::Draining => {
                worker.shard_health.avoid(shard, now);
                asking.draining.extend((!is_last_resort).then_some(shard));
                HopEvent::Draining
            }
            Answer::Full => HopEvent::Full,
            Answer::Noted => HopEvent::Unauthentic,
        };
        worker.stats.hop_event(event);
        self.ask_next(key, handshake, now);
    }
}
