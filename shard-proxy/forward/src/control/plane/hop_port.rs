//! The TCP port for hops. It is reserved at the start, and listens from the first sharded front on.

use std::io;
use std::net::{SocketAddr, UdpSocket};
use std::sync::Arc;

use api::Transport;
use tokio::sync::oneshot;

use super::sockets::{SocketKey, bind_all};
use crate::base::config::ForwardConfig;
use crate::downstream::hop_listener::{EntrySockets, HopSocket};

/// Attempts to find a port number that is free for both TCP and UDP.
const ATTEMPTS_MAX: usize = 8;

/// The port before it listens.
pub(super) struct HopPort {
    /// One for each worker; empty if they could not be bound.
    bound: Vec<socket2::Socket>,
    /// Empty once the port listens.
    workers: Vec<oneshot::Sender<HopSocket>>,
}

impl HopPort {
    /// Also returns the peer address. If that has no port, it gets the number of this one.
    pub(super) fn reserve(config: &ForwardConfig) -> (Self, SocketAddr) {
        let mut peer_address = config.peer_address;
        let mut bound = Vec::new();
        if peer_address.port() == 0 && config.hop_port.is_none() {
            let mut ports = config.last_peer_port.into_iter().chain([0; ATTEMPTS_MAX]);
            let free = ports.find_map(|port| {
                let socket = UdpSocket::bind((peer_address.ip(), port)).ok()?;
                let free = socket.local_addr().ok()?;
                Some((free, bind(config, free).ok()?))
            });
            if let Some(free) = free {
                (peer_address, bound) = free;
            }
        }
        let workers = Vec::new();
        (Self { bound, workers }, peer_address)
    }

    /// Returns the channel through which the next worker gets its socket.
    pub(super) fn add_worker(&mut self) -> oneshot::Receiver<HopSocket> {
        let (sender, receiver) = oneshot::channel();
        self.workers.push(sender);
        receiver
    }

    /// Makes the workers accept hops. After a failure, the next call tries again.
    pub(super) fn listen(&mut self, config: &ForwardConfig, peer_address: Option<SocketAddr>) {
        if !self.workers.is_empty()
            && let Err(error) = self.try_listen(config, peer_address)
        {
            tracing::error!(%error, "no socket for hops; other shards cannot pass clients of the shared address on to this one; check --peer-address and --hop-port");
        }
    }

    fn try_listen(
        &mut self,
        config: &ForwardConfig,
        peer_address: Option<SocketAddr>,
    ) -> io::Result<()> {
        let peer_address = peer_address.ok_or(io::ErrorKind::AddrNotAvailable)?;
        let mut bound = std::mem::take(&mut self.bound);
        if bound.is_empty() {
            bound = bind(config, peer_address)?;
        }
        for socket in &bound {
            socket.listen(config.backlog)?;
        }
        let entry_sockets = Arc::<EntrySockets>::default();
        for (worker, socket) in self.workers.drain(..).zip(bound) {
            // A worker ends with the process only.
            let _ = worker.send(HopSocket {
                listener: socket.into(),
                peer_address,
                entry_sockets: Arc::clone(&entry_sockets),
            });
        }
        Ok(())
    }
}

fn bind(config: &ForwardConfig, peer_address: SocketAddr) -> io::Result<Vec<socket2::Socket>> {
    if peer_address.ip().is_unspecified() {
        return Err(io::ErrorKind::AddrNotAvailable.into());
    }
    let key = SocketKey {
        address: config.hop_address(peer_address),
        transport: Transport::Tcp,
    };
    bind_all(key, config.workers)
}
