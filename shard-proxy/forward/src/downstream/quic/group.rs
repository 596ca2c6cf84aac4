//! The sockets of all workers at one address, and the datagrams that they pass to each other.

use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;

use bytes::BytesMut;
use parking_lot::Mutex;
use quinn_proto::EcnCodepoint;
use tokio::sync::Notify;

use super::ids::{Identity, PortIdentity};
use super::link::{Peer, Way};

/// The kernel's buffers of a socket, as far as its limits permit. They grow only with traffic.
pub(super) const SOCKET_BUFFER_BYTES: usize = 4 * 1024 * 1024;
/// Datagrams that wait for another worker. Further ones are dropped, so their sender slows down.
const INBOX_MAX: usize = 512;

/// How a datagram has reached a socket.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Arrival {
    pub(super) client: SocketAddr,
    pub(super) local_ip: Option<IpAddr>,
    pub(super) ecn: Option<EcnCodepoint>,
}

/// The kernel divides the clients among the sockets by their address and port. The group of a
/// mirror has no sockets.
pub(crate) struct SocketGroup {
    pub(super) sockets: Vec<UdpSocket>,
    pub(super) inboxes: Vec<Inbox>,
    pub(super) identity: PortIdentity,
    pub(super) connections: AtomicUsize,
    pub(super) connections_before_stop: AtomicUsize,
}

/// Datagrams for the connections of one worker that have reached the socket of another one.
#[derive(Default)]
pub(super) struct Inbox {
    datagrams: Mutex<Vec<(Arrival, BytesMut)>>,
    pub(super) filled: Notify,
}

impl Arrival {
    pub(super) fn way(self, entry: Option<Peer>) -> Way {
        Way {
            client: self.client,
            local_ip: self.local_ip,
            entry,
        }
    }
}

impl SocketGroup {
    pub(crate) fn new(
        identity: &Arc<Identity>,
        address: SocketAddr,
        sockets: Vec<socket2::Socket>,
    ) -> Arc<Self> {
        for socket in &sockets {
            let _ = socket.set_recv_buffer_size(SOCKET_BUFFER_BYTES);
            let _ = socket.set_send_buffer_size(SOCKET_BUFFER_BYTES);
        }
        Arc::new(Self {
            inboxes: sockets.iter().map(|_| Inbox::default()).collect(),
            sockets: sockets.into_iter().map(UdpSocket::from).collect(),
            identity: PortIdentity::new(identity, address),
            connections: AtomicUsize::new(0),
            connections_before_stop: AtomicUsize::new(0),
        })
    }
}

impl Inbox {
    /// Returns whether there was room.
    pub(super) fn push(&self, arrival: Arrival, datagram: BytesMut) -> bool {
        let mut datagrams = self.datagrams.lock();
        let waiting = datagrams.len();
        if waiting < INBOX_MAX {
            datagrams.push((arrival, datagram));
        }
        drop(datagrams);
        if waiting == 0 {
            self.filled.notify_one();
        }
        waiting < INBOX_MAX
    }

    pub(super) fn take(&self) -> Vec<(Arrival, BytesMut)> {
        std::mem::take(&mut self.datagrams.lock())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_inbox_drops_datagrams_until_its_worker_has_taken_them() {
        let inbox = Inbox::default();
        let arrival = Arrival {
            client: ([127, 0, 0, 1], 1).into(),
            local_ip: None,
            ecn: None,
        };
        for _ in 0..2 {
            let pushed = (0..600).filter(|_| inbox.push(arrival, BytesMut::new()));
            assert_eq!((pushed.count(), inbox.take().len()), (512, 512));
        }
    }
}
