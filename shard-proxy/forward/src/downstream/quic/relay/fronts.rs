//! The sharded fronts of this shard, as QUIC needs them. All workers share this state.

use std::collections::HashMap;
use std::net::UdpSocket;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use api::GatewayKey;
use api_snapshot::policy_facts::GatewaySecret;
use arc_swap::ArcSwap;
use parking_lot::Mutex;
use tokio::sync::SetOnce;

use super::steering::{self, RelaySocket};
use super::wire::Key;
use crate::downstream::hop::handshake::EntryPort;
use crate::downstream::quic::ids::Identity;
use crate::state::gateway::Gateway;

/// Time for which a front stays after its fact has gone. It is longer than the drain of a move.
const LINGER: Duration = Duration::from_secs(15 * 60);

pub(crate) struct Fronts {
    pub(crate) identity: Arc<Identity>,
    /// Bound: the sharded fronts within [`LINGER`].
    pub(super) all: ArcSwap<Vec<Arc<Front>>>,
    /// The socket at the peer address.
    peer_socket: Option<UdpSocket>,
    /// One for each worker, from the first sharded front on.
    pub(super) sockets: SetOnce<Vec<RelaySocket>>,
    /// Ports of serving shards with connections that pass this shard.
    pub(in crate::downstream::quic) serving_ports: AtomicUsize,
    mirrors: Mutex<HashMap<EntryPort, Weak<Gateway>>>,
}

pub(in crate::downstream::quic) struct Front {
    pub(in crate::downstream::quic) gateway: GatewayKey,
    pub(in crate::downstream::quic) secret: GatewaySecret,
    /// When its fact has gone. Connections that were passed on still need the secret.
    pub(in crate::downstream::quic) ended_at: Option<Instant>,
    pub(super) key: Key,
}

impl Fronts {
    pub(crate) fn new(identity: Arc<Identity>, peer_socket: Option<UdpSocket>) -> Arc<Self> {
        Arc::new(Self {
            identity,
            all: ArcSwap::default(),
            peer_socket,
            sockets: SetOnce::new(),
            serving_ports: AtomicUsize::new(0),
            mirrors: Mutex::default(),
        })
    }

    /// Sets or removes the secret of a sharded front. One task calls this.
    pub(crate) fn set(&self, gateway: &GatewayKey, secret: Option<GatewaySecret>) {
        if secret.is_some() && !self.sockets.initialized() {
            self.bind();
        }
        let (secret, ended_at) = match (secret, self.find(gateway)) {
            (Some(secret), _) => (secret, None),
            (None, Some(last)) => (last.secret, last.ended_at.or(Some(Instant::now()))),
            (None, None) => return,
        };
        let front = Arc::new(Front {
            gateway: gateway.clone(),
            secret,
            ended_at,
            key: Key::new(&secret.0),
        });
        self.all.rcu(|all| {
            let others = all.iter().filter(|other| other.gateway != *gateway);
            others.chain([&front]).cloned().collect::<Vec<_>>()
        });
    }

    fn bind(&self) {
        let first = self.peer_socket.as_ref();
        let first = first.ok_or_else(|| std::io::ErrorKind::AddrNotAvailable.into());
        match first.and_then(|first| steering::bind_beside(first, self.identity.workers)) {
            Ok(sockets) => drop(self.sockets.set(sockets)),
            Err(error) => {
                tracing::error!(%error, "no socket for passing HTTP/3 on; this shard serves it only for its own members of the shared address; check --peer-address");
            }
        }
    }

    /// Whether a connection of a client passes this shard. A drain must wait for it.
    pub(crate) fn is_passing_on(&self) -> bool {
        self.serving_ports.load(Relaxed) > 0
    }

    /// `None` also if this shard has no sockets for other shards.
    pub(in crate::downstream::quic) fn find(&self, gateway: &GatewayKey) -> Option<Arc<Front>> {
        self.sockets.get()?;
        let all = self.all.load();
        all.iter().find(|front| front.gateway == *gateway).cloned()
    }

    /// The Gateway that stands for the front of a port. All workers get the same one, because it
    /// counts the connections of each client.
    pub(in crate::downstream::quic) fn mirror(
        &self,
        port: &EntryPort,
        create: impl FnOnce() -> Arc<Gateway>,
    ) -> Arc<Gateway> {
        let mut mirrors = self.mirrors.lock();
        mirrors.retain(|_, gateway| gateway.strong_count() > 0);
        let known = mirrors.entry(port.clone()).or_default();
        known.upgrade().unwrap_or_else(|| {
            let gateway = create();
            *known = Arc::downgrade(&gateway);
            gateway
        })
    }

    /// Forgets the fronts that have ended long ago.
    pub(in crate::downstream::quic) fn sweep(&self, now: Instant) {
        let stays = |front: &&Arc<Front>| front.ended_at.is_none_or(|at| now < at + LINGER);
        if !self.all.load().iter().all(|front| stays(&front)) {
            self.all
                .rcu(|all| all.iter().filter(stays).cloned().collect::<Vec<_>>());
        }
    }
}
