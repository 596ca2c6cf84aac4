//! Tells when a client has proven a new IP address (RFC 9000 section 9.3).
//!
//! A client can forge the source of its own packets, so no allowlist may see an address before that
//! proof. quinn validates a new path, but does not report the result. It adds a PATH_CHALLENGE to
//! each packet until the path is valid, so a PING that leaves without one shows the result.

use std::net::SocketAddr;

use quinn_proto::{Connection, ConnectionStats, Transmit};

/// The addresses of one connection's client.
pub(super) struct Migration {
    /// The last address that the client has proven. A new port alone needs no proof here.
    proven: SocketAddr,
    current: SocketAddr,
    /// PATH_RESPONSE frames so far, whether they were right or not.
    responses: u64,
}

impl Migration {
    pub(super) fn new(quic: &Connection) -> Self {
        Self {
            proven: quic.remote_address(),
            current: quic.remote_address(),
            responses: 0,
        }
    }

    /// `None` while the client uses an IP address that it has not proven.
    pub(super) fn proven(&self) -> Option<SocketAddr> {
        (self.proven.ip() == self.current.ip()).then_some(self.proven)
    }

    /// Call it after quinn has got datagrams and timeouts. Returns whether the address has changed.
    pub(super) fn follow(&mut self, quic: &mut Connection) -> bool {
        let before = std::mem::replace(&mut self.current, quic.remote_address());
        if self.proven().is_none() {
            let responses = quic.stats().frame_rx.path_response;
            if std::mem::replace(&mut self.responses, responses) != responses {
                quic.ping();
            }
        }
        before != self.current
    }

    /// Runs `poll`, which takes the next datagrams from quinn, and looks for the proof in them.
    pub(super) fn watch(
        &mut self,
        quic: &mut Connection,
        poll: impl FnOnce(&mut Connection) -> Option<Transmit>,
    ) -> Option<Transmit> {
        if self.proven().is_some() {
            return poll(quic);
        }
        let before = quic.stats();
        let transmit = poll(quic)?;
        if transmit.destination == self.current && has_ping_alone(&before, &quic.stats()) {
            self.proven = self.current;
        }
        Some(transmit)
    }
}

/// A probe of the MTU is a PING that never has a challenge.
fn has_ping_alone(before: &ConnectionStats, after: &ConnectionStats) -> bool {
    after.frame_tx.ping > before.frame_tx.ping
        && after.frame_tx.path_challenge == before.frame_tx.path_challenge
        && after.path.sent_plpmtud_probes == before.path.sent_plpmtud_probes
}
