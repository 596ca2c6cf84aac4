//! A port takes what entry shards pass on: in a mirror all datagrams, and in a port with a socket
//! those of a client that has moved to another entry shard.

use std::rc::Rc;
use std::time::Instant;

use super::QuicPort;
use super::group::Arrival;
use super::ids::Owner;
use super::link::Peer;
use super::relay::{Purpose, Remaining};

impl QuicPort {
    pub(super) fn receive_passed(
        self: &Rc<Self>,
        entry: Peer,
        purpose: Purpose,
        arrival: Arrival,
        datagram: &[u8],
        now: Instant,
    ) {
        self.end_closing_periods(now);
        let Some(incoming) = self.deliver(arrival, Some(entry), datagram.into(), now) else {
            return;
        };
        let way = arrival.way(Some(entry));
        match purpose {
            Purpose::First => self.admit(incoming, way, false, now),
            Purpose::LateFirst => self.admit(incoming, way, true, now),
            Purpose::Packet | Purpose::Reply => self.endpoint.borrow_mut().ignore(incoming),
        }
    }

    /// Looks for the connections that pass a port of an entry shard, and ends them if that drains.
    pub(super) fn answer_probe(&self, entry: Owner, is_draining: bool) -> Remaining {
        let mut remaining = Remaining::None;
        for link in self.connections.borrow().values() {
            if link.entry() != Some(entry) {
                continue;
            }
            remaining = remaining.max(if link.is_late {
                Remaining::Late
            } else {
                Remaining::Earlier
            });
            if is_draining && !link.must_end.replace(true) {
                link.shared.wake_driver();
            }
        }
        remaining
    }
}
