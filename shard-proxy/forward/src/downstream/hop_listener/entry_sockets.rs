//! The sockets of entry shards, as the serving shard knows them.
//!
//! A *mirror* stands for such a socket on one worker: it has its ports, its policy and its phase.
//! So all other code treats a hop as a connection of the front, and drains it in the same way.

use std::cell::RefCell;
use std::collections::HashMap;
use std::rc::Rc;
use std::sync::{Arc, Weak};

use api_snapshot::policy_facts::GatewaySecret;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::task::AbortHandle;

use crate::base::config::ForwardConfig;
use crate::downstream::hop::front_without_table;
use crate::downstream::hop::handshake::EntryPort;
use crate::state::context::{Phase, Socket, SocketProtocol, SocketSpec, Worker};

/// The sockets that have a mirror, by their token. All workers share it, because a notice arrives
/// at any of them.
#[derive(Default)]
pub(crate) struct EntrySockets(Mutex<HashMap<u64, Weak<EntrySocket>>>);

struct EntrySocket {
    /// Notices need it for as long as hops are open, also after the front is no longer sharded.
    secret: GatewaySecret,
    phase: watch::Sender<Phase>,
}

impl EntrySockets {
    pub(super) fn secret(&self, token: u64) -> Option<GatewaySecret> {
        Some(self.find(token)?.secret)
    }

    /// Advances all mirrors of a socket to a phase.
    pub(super) fn advance(&self, token: u64, phase: Phase) {
        if phase != Phase::Serving
            && let Some(socket) = self.find(token)
        {
            socket.phase.send_modify(|own| *own = phase.max(*own));
        }
    }

    fn find(&self, token: u64) -> Option<Arc<EntrySocket>> {
        self.0.lock().get(&token)?.upgrade()
    }

    fn add(&self, token: u64, secret: GatewaySecret) -> Arc<EntrySocket> {
        let mut all = self.0.lock();
        let known = all.entry(token).or_default();
        known.upgrade().unwrap_or_else(|| {
            let phase = watch::Sender::new(Phase::Serving);
            let socket = Arc::new(EntrySocket { secret, phase });
            *known = Arc::downgrade(&socket);
            socket
        })
    }
}

/// The mirrors of one worker. Bound: those with hops, and those since the last sweep.
pub(super) struct Mirrors {
    pub(super) all: Arc<EntrySockets>,
    own: RefCell<HashMap<(u64, EntryPort), Mirror>>,
}

struct Mirror {
    socket: Rc<Socket>,
    /// Set if the port has a ClientPolicy.
    config: Option<Arc<ForwardConfig>>,
    following: AbortHandle,
}

impl Mirrors {
    pub(super) fn new(all: Arc<EntrySockets>) -> Self {
        Self {
            all,
            own: RefCell::default(),
        }
    }

    /// Returns the socket and the settings for a hop.
    pub(super) fn mirror(
        &self,
        worker: &Worker,
        token: u64,
        port: &EntryPort,
        secret: GatewaySecret,
    ) -> (Rc<Socket>, Option<Arc<ForwardConfig>>) {
        let mut own = self.own.borrow_mut();
        let mirror = own
            .entry((token, port.clone()))
            .or_insert_with(|| Mirror::new(worker, port, self.all.add(token, secret)));
        (Rc::clone(&mirror.socket), mirror.config.clone())
    }

    /// Forgets the mirrors without hops.
    pub(super) fn sweep(&self) {
        let mut own = self.own.borrow_mut();
        own.retain(|_, mirror| Rc::strong_count(&mirror.socket) > 1);
        let mut all = self.all.0.lock();
        all.retain(|_, socket| socket.strong_count() > 0);
    }
}

impl Mirror {
    fn new(worker: &Worker, port: &EntryPort, entry: Arc<EntrySocket>) -> Self {
        let spec = SocketSpec {
            gateway: front_without_table(worker, port),
            address: port.address,
            listener_port: port.listener_port,
            public_port: port.public_port,
            // The handshake of a hop passes TLS to a member, which has the settings for it.
            protocol: if port.is_tls {
                SocketProtocol::Tcp
            } else {
                SocketProtocol::Http
            },
        };
        let socket = Socket::mirror(spec, port.policy);
        // From now on, it follows the drain of this shard.
        socket.as_front(worker);
        socket.reach(worker.phase.get());
        let weak = Rc::downgrade(&socket);
        let following = tokio::task::spawn_local(async move {
            let mut phases = entry.phase.subscribe();
            phases.mark_changed();
            while phases.changed().await.is_ok()
                && let Some(socket) = weak.upgrade()
            {
                socket.reach(*phases.borrow_and_update());
            }
        });
        let config = port.policy.map(|policy| {
            let mut config = ForwardConfig::clone(&worker.config);
            config.apply(&policy.into());
            Arc::new(config)
        });
        Self {
            socket,
            config,
            following: following.abort_handle(),
        }
    }
}

impl Drop for Mirror {
    fn drop(&mut self) {
        self.following.abort();
    }
}
