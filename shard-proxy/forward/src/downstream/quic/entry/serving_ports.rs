//! The ports of serving shards whose connections pass one port of an entry shard.
//!
//! The entry shard has no state for a connection, but it must not stop while one needs it. So it
//! remembers who has sent answers, and asks them whether connections remain.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use foldhash::HashMap;

use crate::downstream::quic::group::SocketGroup;
use crate::downstream::quic::ids::Owner;
use crate::downstream::quic::link::Peer;
use crate::downstream::quic::relay::{Fronts, Remaining};
use crate::state::gateway::Gateway;

/// Time between two probes of a serving port.
const PROBE_EVERY: Duration = Duration::from_secs(10);
/// That time in a drain, and after a probe without an answer.
const PROBE_SOON: Duration = Duration::from_millis(200);

/// Bound: the workers of the front's shards, because a probe removes a port without connections.
#[derive(Default)]
pub(super) struct ServingPorts(HashMap<Owner, ServingPort>);

struct ServingPort {
    address: SocketAddr,
    probed_at: Instant,
    /// The time of the first probe since its last datagram.
    silent_since: Option<Instant>,
    hold: Hold,
}

/// Counts as a connection for all that wait for connections: the socket, a move, and a drain.
pub(super) struct Hold {
    group: Arc<SocketGroup>,
    gateway: Arc<Gateway>,
    fronts: Arc<Fronts>,
    is_earlier: bool,
}

impl ServingPorts {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn address(&self, owner: &Owner) -> Option<SocketAddr> {
        Some(self.0.get(owner)?.address)
    }

    /// Notes that a port has a connection.
    pub(super) fn heard(&mut self, peer: Peer, now: Instant, hold: impl FnOnce() -> Hold) {
        let port = self.0.entry(peer.owner).or_insert_with(|| ServingPort {
            address: peer.address,
            probed_at: now,
            silent_since: None,
            hold: hold(),
        });
        port.silent_since = None;
    }

    /// Takes the answer to a probe.
    pub(super) fn answered(&mut self, owner: &Owner, remaining: Remaining) {
        if remaining == Remaining::None {
            self.0.remove(owner);
        } else if let Some(port) = self.0.get_mut(owner) {
            port.silent_since = None;
            port.hold.set_earlier(remaining == Remaining::Earlier);
        }
    }

    /// Forgets the ports that have been silent for `silence_max`. Returns those that need a probe.
    pub(super) fn due(
        &mut self,
        is_draining: bool,
        silence_max: Duration,
        now: Instant,
    ) -> Vec<Peer> {
        let mut due = Vec::new();
        self.0.retain(|owner, port| {
            let is_urgent = is_draining || port.silent_since.is_some();
            if now >= port.probed_at + if is_urgent { PROBE_SOON } else { PROBE_EVERY } {
                port.probed_at = now;
                port.silent_since.get_or_insert(now);
                due.push(Peer {
                    owner: *owner,
                    address: port.address,
                });
            }
            port.silent_since.is_none_or(|at| now < at + silence_max)
        });
        due
    }
}

impl Hold {
    /// `is_earlier`: the connections began before the port of the entry shard had stopped.
    pub(super) fn new(
        group: &Arc<SocketGroup>,
        gateway: &Arc<Gateway>,
        fronts: &Arc<Fronts>,
        is_earlier: bool,
    ) -> Self {
        let mut hold = Self {
            group: Arc::clone(group),
            gateway: Arc::clone(gateway),
            fronts: Arc::clone(fronts),
            is_earlier: false,
        };
        for counter in hold.counters() {
            counter.fetch_add(1, Relaxed);
        }
        hold.set_earlier(is_earlier);
        hold
    }

    fn counters(&self) -> [&AtomicUsize; 3] {
        [
            &self.group.connections,
            &self.gateway.quic_connections,
            &self.fronts.serving_ports,
        ]
    }

    fn set_earlier(&mut self, is_earlier: bool) {
        let counter = &self.group.connections_before_stop;
        counter.fetch_add(is_earlier.into(), Relaxed);
        let was_earlier = std::mem::replace(&mut self.is_earlier, is_earlier);
        counter.fetch_sub(was_earlier.into(), Relaxed);
    }
}

impl Drop for Hold {
    fn drop(&mut self) {
        self.set_earlier(false);
        for counter in self.counters() {
            counter.fetch_sub(1, Relaxed);
        }
    }
}
