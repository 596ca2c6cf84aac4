//! The state that the tasks of a worker share: the worker itself, a socket, a client connection.

mod connection;
mod endings;
mod front_sockets;
mod guests;
mod host_routing;
mod kept_hops;
mod member_views;
mod members;
mod open_connections;
mod seat;
mod shard_health;
mod unproven;
mod without_rule;

use std::cell::{Cell, OnceCell};
use std::net::SocketAddr;
use std::ops::Deref;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use api_snapshot::config::{ClientValidation, Http3};
use minicbor::{Decode, Encode};
use shard_proxy_table::Footprint;
use shard_proxy_table::step::Identity;
use tokio::sync::Notify;

use crate::base::cause::ConnectionCause;
use crate::base::config::ForwardConfig;
use crate::base::log_pause::LogPause;
use crate::base::stats::WorkerStats;
use crate::state::authorizer_changes::Changes;
use crate::state::gateway::Gateway;
use crate::state::memory::Pressure;
use crate::state::policy::{PolicyState, VerifiedCache};
use crate::state::tls::{ClientAuth, TlsPort};
use crate::state::tracer::SpanQueue;
use crate::tenancy::quota::Quota;
use crate::tenancy::scheduler::Scheduler;
use crate::tenancy::shares::{Shares, Tenant};
use crate::upstream::Pools;

pub(crate) use self::connection::{Connection, Protocol, Refusal};
pub(crate) use self::endings::{Arrival, sample_text, unix_millis};
use self::front_sockets::{FrontSocket, FrontSockets};
pub(crate) use self::kept_hops::{Hop, HopTarget, Kept, KeptHops, PortPolicy, SharedHop};
use self::member_views::MemberViews;
pub(crate) use self::members::{Member, Members, Owner, RemoteMember, Search};
pub(crate) use self::open_connections::{
    ConnectionState, OpenConnection, OpenConnections, client_network,
};
pub(crate) use self::seat::NoSeat;
use self::shard_health::ShardHealth;
use self::unproven::Unproven;
pub(crate) use self::without_rule::WithoutRule;

/// Requests of a worker that can wait before a retry at the same time.
const RETRY_WAITS_MAX: usize = 1024;
/// Requests of a worker that can wait in the queues of backends.
const QUEUE_WAITS_MAX: usize = 8192;
/// Bytes of all bodies that a worker keeps for retries.
const RETRY_BYTES_MAX: usize = 8 * 1024 * 1024;

/// State that the tasks of a worker share. It stays on the thread of the worker.
pub(crate) struct Worker {
    pub(crate) index: usize,
    pub(crate) config: Arc<ForwardConfig>,
    pub(crate) stats: Arc<WorkerStats>,
    pub(crate) pools: Rc<Pools>,
    pub(crate) phase: Cell<Phase>,
    pub(crate) shares: Arc<Shares>,
    pub(crate) pressure: Pressure,
    pub(crate) scheduler: Rc<Scheduler>,
    pub(crate) members: Arc<Members>,
    pub(crate) front_sockets: FrontSockets,
    pub(crate) shard_health: ShardHealth,
    pub(crate) open_connections: OpenConnections,
    pub(crate) unproven_handshakes: Unproven,
    pub(crate) spans: SpanQueue,
    /// Requests that wait before a retry.
    pub(crate) retry_waits: Arc<Quota>,
    /// Bytes of bodies that are kept for retries.
    pub(crate) retry_bytes: Arc<Quota>,
    /// Memory of the copies for mirrors, bytes.
    pub(crate) mirror_bytes: Arc<Quota>,
    /// Memory of the copies for processors that only observe, bytes.
    pub(crate) observer_bytes: Arc<Quota>,
    /// Memory of calls of authorizers and processors, bytes. Slow uploads cannot use it up.
    pub(crate) authorizer_bytes: Arc<Quota>,
    /// Memory of buffered bodies, and of the streams of processors that wait for a response, bytes.
    pub(crate) buffered_bytes: Arc<Quota>,
    /// Memory for the windows of HTTP/2 streams above their first size, bytes.
    pub(crate) window_bytes: Arc<Quota>,
    /// Memory of compressors, bytes.
    pub(crate) compressor_bytes: Arc<Quota>,
    /// Requests that wait for a place at an endpoint.
    pub(crate) queue_waits: Arc<Quota>,
    pub(crate) policies: Arc<PolicyState>,
    pub(crate) identities: VerifiedCache<Identity>,
    /// What authorizers with `extAuth.cache` have changed in the requests that they allowed.
    pub(crate) decisions: VerifiedCache<Changes>,
    /// When it last logged the failure of an issuer.
    pub(crate) issuer_logged: LogPause,
    /// When it last logged a request that a limit or a processor would have refused, if it did not only observe.
    pub(crate) observed_logged: LogPause,
    /// When it last logged that a limit was reached, by cause.
    pub(crate) limits_logged: [LogPause; ConnectionCause::ALL.len()],
    /// When it last logged the failure of an authorizer.
    pub(crate) authorizer_logged: LogPause,
    /// When it last logged the failure of a processor.
    pub(crate) processor_logged: LogPause,
    /// For the answers of processors that have no effect.
    pub(crate) ignored_logged: LogPause,
    /// When it last logged that no shard of a member answers.
    pub(crate) hop_logged: LogPause,
    seed: Cell<u64>,
}

impl Worker {
    pub(crate) fn new(
        index: usize,
        config: Arc<ForwardConfig>,
        stats: Arc<WorkerStats>,
        shares: Arc<Shares>,
        pressure: Pressure,
        members: Arc<Members>,
        policies: Arc<PolicyState>,
    ) -> Rc<Self> {
        let window_bytes = Quota::new(config.buffered_bytes_max() / 2);
        Rc::new(Self {
            index,
            pools: Pools::new(
                Arc::clone(&config),
                Arc::clone(&stats),
                Arc::clone(&window_bytes),
            ),
            window_bytes,
            authorizer_bytes: Quota::new(config.buffered_bytes_max() / 2),
            buffered_bytes: Quota::new(config.buffered_bytes_max()),
            compressor_bytes: Quota::new(config.buffered_bytes_max()),
            queue_waits: Quota::new(QUEUE_WAITS_MAX),
            policies,
            identities: VerifiedCache::new(),
            decisions: VerifiedCache::new(),
            issuer_logged: LogPause::default(),
            observed_logged: LogPause::default(),
            mirror_bytes: Quota::new(config.mirror_bytes_max()),
            observer_bytes: Quota::new(config.mirror_bytes_max()),
            config,
            stats,
            phase: Cell::new(Phase::Serving),
            shares,
            pressure,
            members,
            front_sockets: FrontSockets::default(),
            shard_health: ShardHealth::default(),
            hop_logged: LogPause::default(),
            scheduler: Rc::default(),
            spans: SpanQueue::new(),
            unproven_handshakes: Unproven::default(),
            open_connections: OpenConnections::default(),
            retry_waits: Quota::new(RETRY_WAITS_MAX),
            retry_bytes: Quota::new(RETRY_BYTES_MAX),
            limits_logged: Default::default(),
            authorizer_logged: LogPause::default(),
            processor_logged: LogPause::default(),
            ignored_logged: LogPause::default(),
            seed: Cell::new(std::hash::BuildHasher::hash_one(
                &std::hash::RandomState::new(),
                index,
            )),
        })
    }

    /// A random number for load balancing (SplitMix64), not for secrets.
    pub(crate) fn random(&self) -> u64 {
        let seed = self.seed.get().wrapping_add(0x9e37_79b9_7f4a_7c15);
        self.seed.set(seed);
        let mut z = seed;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    /// A random time up to `max`.
    pub(crate) fn random_part(&self, max: Duration) -> Duration {
        max / 1024 * (self.random() % 1024) as u32
    }

    pub(crate) fn logs_access(&self) -> bool {
        self.config.access_log && tracing::enabled!(target: "access", tracing::Level::INFO)
    }
}

/// Identifies an opened socket. Its address does not: it can move from one Gateway to another and back.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct SocketId(pub(crate) u64);

/// What happens to the open connections of a Gateway when its sockets close.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CloseMode {
    /// They stay open.
    Keep,
    /// Other shards serve their Gateway: each ends with its next response or by GOAWAY, or after a short time without a
    /// request.
    Drain,
    /// Their Gateway was removed: they end at once.
    Abort,
}

/// What a socket was opened for.
#[derive(Clone)]
pub(crate) struct SocketSpec {
    pub(crate) gateway: Arc<Gateway>,
    pub(crate) address: SocketAddr,
    pub(crate) listener_port: u16,
    pub(crate) public_port: u16,
    pub(crate) protocol: SocketProtocol,
}

/// How the connections of a socket begin; see [`api_snapshot::config::PortProtocol`].
#[derive(Clone)]
pub(crate) enum SocketProtocol {
    Http,
    Tcp,
    Tls(Arc<TlsPort>),
    Udp,
}

/// How far a worker, a socket or a Gateway has been shut down. Shards send the numbers to each other.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
#[cbor(index_only)]
pub(crate) enum Phase {
    #[n(0)]
    Serving,
    /// No new connections; each response ends its connection.
    #[n(1)]
    Draining,
    /// Connections that wait for a request close.
    #[n(2)]
    Closing,
    /// The time of a move is over. Tunnels end at their next pause.
    #[n(3)]
    Overdue,
    /// The Gateway was removed, or moved to other shards a long time ago. Only its own connections reach this phase: tunnels
    /// end at once, running requests after [`ForwardConfig::removed_grace`].
    #[n(4)]
    Removed,
}

/// A socket as its connections see it.
pub(crate) struct Socket {
    spec: SocketSpec,
    /// Shutdown phase of its connections. Each worker has its own, so that connections share no lock between workers.
    phase: CurrentPhase,
    front: OnceCell<Box<FrontSocket>>,
    /// Whether this is the socket of a front as one of its members sees it.
    pub(crate) is_member: bool,
    /// That front. A member also has the sockets of the fronts that it has left.
    pub(crate) front_of_member: Option<api::GatewayKey>,
    /// Empty unless it is the socket of a member that the hosts of requests have selected.
    pub(crate) member_views: MemberViews,
    /// [`Gateway::handovers`] when it was created.
    handovers: u64,
    /// Whether it stands for a socket of another shard, which passes its clients on to this one.
    pub(crate) is_passed: bool,
    /// The policy of that socket, for a second hop. This shard may not have the front's table.
    pub(crate) entry_policy: Option<Box<PortPolicy>>,
}

impl Deref for Socket {
    type Target = SocketSpec;

    fn deref(&self) -> &SocketSpec {
        &self.spec
    }
}

/// Each connection waits for it. The future of a `watch` channel would need twice the memory.
struct CurrentPhase {
    value: Cell<Phase>,
    advanced: Notify,
}

impl Socket {
    pub(crate) fn new(spec: SocketSpec) -> Rc<Self> {
        Rc::new(Self::serving(spec))
    }

    /// Creates a socket that stands for that of an entry shard.
    pub(crate) fn mirror(spec: SocketSpec, policy: Option<PortPolicy>) -> Rc<Self> {
        Rc::new(Self {
            is_passed: true,
            entry_policy: policy.map(Box::new),
            ..Self::serving(spec)
        })
    }

    /// This socket of a front as a [stand-in](crate::state::stand_ins) sees it, for one response.
    fn for_stand_in(&self, gateway: Arc<Gateway>) -> Rc<Self> {
        let spec = SocketSpec {
            gateway,
            ..self.spec.clone()
        };
        Rc::new(Self {
            is_member: true,
            ..Self::serving(spec)
        })
    }

    fn serving(spec: SocketSpec) -> Self {
        Self {
            member_views: MemberViews::default(),
            handovers: spec.gateway.handovers.load(Relaxed),
            spec,
            phase: CurrentPhase {
                value: Cell::new(Phase::Serving),
                advanced: Notify::new(),
            },
            front: OnceCell::new(),
            is_member: false,
            front_of_member: None,
            is_passed: false,
            entry_policy: None,
        }
    }

    /// Whether its clients use TLS. A mirror has no settings for TLS, because its members do.
    pub(crate) fn is_tls(&self) -> bool {
        match self.protocol {
            SocketProtocol::Tls(_) => true,
            SocketProtocol::Tcp => self.is_passed,
            SocketProtocol::Http | SocketProtocol::Udp => false,
        }
    }

    /// Whether its connections are hops on which each request names its member.
    #[inline]
    pub(crate) fn is_hop_with_requests(&self) -> bool {
        self.is_passed && !self.is_member
    }

    #[cfg(test)]
    pub(crate) fn for_test() -> Rc<Self> {
        Self::new(SocketSpec {
            gateway: Gateway::new(api::GatewayKey::new("shop", "edge"), 1),
            address: SocketAddr::from(([127, 0, 0, 1], 0)),
            listener_port: 80,
            public_port: 80,
            protocol: SocketProtocol::Tcp,
        })
    }

    /// Whether a connection satisfies the current validation of clients, which can be newer than the connection.
    pub(crate) fn accepts(
        &self,
        terminated_tls: &TerminatedTls,
        validation: Option<&ClientValidation>,
    ) -> bool {
        match (validation, terminated_tls.get(), &self.protocol) {
            (Some(validation), Some(client_auth), SocketProtocol::Tls(port)) => {
                port.satisfies(validation, client_auth.as_deref())
            }
            _ => true,
        }
    }

    pub(crate) fn add_to_footprint(&self, footprint: &mut Footprint) {
        footprint.add(self);
    }

    /// Waits until the socket has reached this phase or a later one. Cancel safe.
    pub(crate) async fn reaches(&self, phase: Phase) {
        while !self.has_reached(phase) {
            self.phase.advanced.notified().await;
        }
    }

    pub(crate) fn phase(&self) -> Phase {
        self.phase.value.get()
    }

    /// Whether the socket has reached this phase or a later one.
    pub(crate) fn has_reached(&self, phase: Phase) -> bool {
        self.phase.value.get() >= phase
    }

    /// Advances to a phase. Does nothing if the socket is in a later one.
    pub(crate) fn reach(&self, phase: Phase) {
        if !self.has_reached(phase) {
            self.phase.value.set(phase);
            self.phase.advanced.notify_waiters();
            if let Some(front) = self.front.get() {
                front.pass_on(phase);
            }
        }
    }
}

/// An accepted connection, before its protocol is detected.
#[derive(Clone)]
pub(crate) struct Client {
    pub(crate) worker: Rc<Worker>,
    pub(crate) socket: Rc<Socket>,
    pub(crate) peer: SocketAddr,
    pub(crate) state: Rc<ConnectionState>,
    pub(crate) terminated_tls: TerminatedTls,
}

impl Client {
    /// The settings of the shard, with the ClientPolicy that the port had when the connection began.
    pub(crate) fn port_config(&self) -> &Arc<ForwardConfig> {
        self.state.port_config.get().unwrap_or(&self.worker.config)
    }

    /// [`Client::port_config`], with the limits for slow clients that the tenant's budget sets.
    pub(crate) fn config(&self) -> Arc<ForwardConfig> {
        self.config_for(&self.socket.gateway.tenant.load())
    }

    /// Whether the ClientPolicy of the listener for a server name permits HTTP/3.
    pub(crate) fn listener_permits_http3(&self, server_name: &str) -> bool {
        let table = self.socket.gateway.table.load();
        let listener = table.listener_extensions(self.socket.listener_port, server_name);
        let policy = listener.map(|listener| &listener.client_policy);
        policy.is_none_or(|policy| Http3::is_permitted_by(policy.tls.as_ref(), &policy.alpn))
    }

    fn config_for(&self, tenant: &Tenant) -> Arc<ForwardConfig> {
        let mut config = Arc::clone(self.port_config());
        let budget = tenant.account.budget.load();
        if let Some(seconds) = budget.stall_seconds {
            Arc::make_mut(&mut config).client_idle_timeout = Duration::from_secs(seconds);
        }
        if let Some(rate) = budget.min_body_bytes_per_second {
            let config = Arc::make_mut(&mut config);
            config.body_bytes_per_sec_min = u32::try_from(rate).unwrap_or(u32::MAX);
            config.is_body_rate_of_tenant = true;
        }
        config
    }
}

/// Set if the shard terminates the TLS of a connection. Then it contains the validation that the client has passed, if there was one.
pub(crate) type TerminatedTls = OnceCell<Option<Arc<ClientAuth>>>;
