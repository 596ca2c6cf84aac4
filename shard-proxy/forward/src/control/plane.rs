//! The control side of the data plane. The shard's control task calls it.

mod hop_port;
mod listener_counts;
mod meters;
mod parts;
mod prepare;
mod routes;
mod sockets;
mod stages;
mod tenant_usage;
mod tenants;
mod usage;

use std::collections::{HashMap, VecDeque};
use std::io;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use api::{BackendKey, CertificateKey, GatewayKey, PortKey, RouteKind, TrustBundleKey};
use api_snapshot::config::{BackendTls, Tracing};
use api_snapshot::facts::{Backend, Certificate, TrustBundle};
use api_snapshot::{Fact, FactKey};
use api_telemetry::metrics::Source;
use parking_lot::Mutex;
use tokio::sync::{mpsc, oneshot};

use crate::GatewayTable;
use crate::base::config::ForwardConfig;
use crate::base::stats::WorkerStats;
use crate::control::worker::{self, Command};
use crate::downstream::listening::longest_drain;
use crate::downstream::quic::{Fronts, Identity};
use crate::protocol::credentials::Credentials;
use crate::state::context::{CloseMode, Members, Phase, Worker};
use crate::state::gateway::Gateway;
use crate::state::memory::Pressure;
use crate::state::metrics::{Load, PlaneMetrics};
use crate::state::policy::PolicyState;
use crate::state::tls::TlsPort;
use crate::state::tracer::{Exporter, Tracer};
use crate::tenancy::shares::Shares;
use crate::upstream::{BackendHandle, Backends};

use self::hop_port::HopPort;
use self::prepare::PendingGateways;
pub use self::prepare::{PrepareError, PreparedGateway};
use self::sockets::Sockets;

/// Limit of commands that wait for a worker.
const COMMANDS_MAX: usize = 4096;
/// Maximum time for idle connections during a drain.
const DRAIN_IDLE_MAX: Duration = Duration::from_secs(2);
/// Time for the log lines of the connections that the end of a drain closes.
const CUT_OFF_MAX: Duration = Duration::from_millis(500);

/// The data plane of one shard. One control task calls it; requests run on its workers.
pub struct DataPlane {
    config: Arc<ForwardConfig>,
    backends: Arc<Backends>,
    policies: Arc<PolicyState>,
    peer_address: Option<SocketAddr>,
    hop_port: Mutex<HopPort>,
    credentials: Arc<Credentials>,
    gateways: Arc<Mutex<HashMap<GatewayKey, Arc<Gateway>>>>,
    pending: PendingGateways,
    /// Gateways that have moved to other shards, oldest first. Their connections hold them. Bound: the moves within the longest drain.
    moved_gateways: Mutex<VecDeque<(Instant, Weak<Gateway>)>>,
    /// Gateways whose move has begun. Each report removes those whose move has ended.
    leaving_gateways: Mutex<HashMap<GatewayKey, Weak<Gateway>>>,
    sockets: Mutex<Sockets>,
    quic: Arc<Fronts>,
    workers: Vec<mpsc::Sender<Command>>,
    draining: AtomicBool,
    shares: Arc<Shares>,
    metrics: Arc<PlaneMetrics>,
    members: Arc<Members>,
    tenants: Mutex<tenants::Tenants>,
    stages: Mutex<stages::Baselines>,
    meter: Mutex<usage::ReportState>,
    default_tracer: Option<Arc<Tracer>>,
}

/// A certificate cannot be used. The previous one stays in use.
#[derive(Debug, thiserror::Error)]
#[error("certificate {key}: {reason}")]
pub struct CertificateError {
    key: CertificateKey,
    reason: String,
}

impl DataPlane {
    /// Starts the workers.
    ///
    /// # Errors
    /// If a thread or its runtime cannot be created.
    pub fn start(config: ForwardConfig) -> io::Result<Self> {
        let config = Arc::new(ForwardConfig {
            workers: config.workers.max(1),
            ..config
        });
        let stats: Vec<Arc<WorkerStats>> = (0..config.workers).map(|_| Arc::default()).collect();
        let shares = Shares::new(config.connections_max);
        let gateways = Arc::new(Mutex::new(HashMap::new()));
        let credentials = Credentials::new(rustls::crypto::aws_lc_rs::default_provider());
        let backends = Arc::new(Backends::new(&config, Arc::clone(&credentials)));
        let policies = PolicyState::new(&config, Arc::clone(&backends), Arc::clone(&gateways));
        let (mut hop_port, peer_address) = HopPort::reserve(&config);
        let peer_socket = policies.limits.start_exchange(
            config.shard,
            peer_address,
            Arc::clone(&policies.refreshes),
        )?;
        let peer_address = peer_socket
            .as_ref()
            .and_then(|socket| socket.local_addr().ok());
        let quic = Fronts::new(Identity::new(config.shard, config.workers)?, peer_socket);
        let members = Arc::<Members>::default();
        let metrics = Arc::new(PlaneMetrics {
            workers: stats,
            gateways: Arc::clone(&gateways),
            stand_ins: Arc::clone(&members.stand_ins),
            sockets_waiting: AtomicU64::new(0),
            is_by_class: config.deprecated_metrics,
            routes_ranked_at: Mutex::new(Instant::now()),
            ejections: Arc::clone(backends.ejections()),
            shares: Arc::clone(&shares),
            wakeables: Arc::clone(&backends.wakeables),
            credentials: Arc::clone(&credentials),
            policies: Arc::clone(&policies),
        });
        let pressure = Pressure::measure(config.memory, Arc::clone(&metrics))?;
        let mut workers = Vec::new();
        for (index, (stats, pressure)) in metrics.workers.iter().zip(pressure).enumerate() {
            let (commands, receiver) = mpsc::channel(COMMANDS_MAX);
            // The thread ends when its sender is dropped, so it needs no join.
            let (config, shares) = (Arc::clone(&config), Arc::clone(&shares));
            let (stats, members, policies) = (
                Arc::clone(stats),
                Arc::clone(&members),
                Arc::clone(&policies),
            );
            let create =
                move || Worker::new(index, config, stats, shares, pressure, members, policies);
            worker::start(index, create, Arc::clone(&quic), receiver)?;
            // The channel is empty, so it has room.
            let _ = commands.try_send(Command::ServeHops(hop_port.add_worker()));
            workers.push(commands);
        }
        Ok(Self {
            credentials,
            metrics,
            shares,
            backends,
            policies,
            peer_address,
            hop_port: Mutex::new(hop_port),
            gateways,
            pending: PendingGateways::default(),
            moved_gateways: Mutex::default(),
            leaving_gateways: Mutex::default(),
            sockets: Mutex::new(Sockets::new(Arc::clone(&quic.identity))),
            quic,
            tenants: Mutex::default(),
            stages: Mutex::default(),
            meter: Mutex::default(),
            default_tracer: config.tracing.clone().map(|(collector, sampling)| {
                Arc::new(Tracer {
                    settings: Tracing {
                        sampling,
                        ..Tracing::default()
                    },
                    exporter: Exporter::Platform(collector),
                })
            }),
            members,
            workers,
            draining: AtomicBool::new(false),
            config,
        })
    }

    /// The cell of a backend for routes of a kind, and for connections with these TLS settings. It has no endpoints until
    /// [`DataPlane::set_backend`].
    pub fn backend_handle(
        &self,
        key: &BackendKey,
        kind: RouteKind,
        tls: Option<&BackendTls>,
    ) -> BackendHandle {
        self.backends.handle(key, kind, tls)
    }

    /// Replaces the endpoints of a backend for all later requests.
    pub fn set_backend(&self, key: &BackendKey, backend: &Backend) {
        self.backends.set(key, backend);
    }

    /// Sets or removes a fact that policies or sharded fronts use, for all later requests. Other facts are ignored.
    pub fn set_policy_fact(&self, key: &FactKey, fact: Option<Fact>) {
        if let (FactKey::Placement(key), Some(Fact::Placement(placement))) = (key, &fact)
            && let Some(gateway) = self.gateways.lock().get(key)
        {
            gateway.set_leaving(placement.leaving.contains(&self.config.shard));
            if gateway.is_leaving() {
                self.leaving_gateways
                    .lock()
                    .insert(key.clone(), Arc::downgrade(gateway));
            }
        }
        self.members.set_fact(key, fact.as_ref());
        if let FactKey::ShardedFront(front) = key {
            let directory = self.members.directory(front);
            self.quic
                .set(front, directory.and_then(|directory| directory.secret));
        }
        if let Some(Fact::ShardedFront(_)) = fact {
            self.hop_port.lock().listen(&self.config, self.peer_address);
        }
        match key {
            FactKey::Stage(gateway) => self.set_stage(gateway, fact.as_ref()),
            _ => self.policies.set_fact(key, fact),
        }
    }

    /// Sets and removes members and names of sharded fronts. All names change in one step.
    pub fn change_directories(&self, changes: impl Iterator<Item = (FactKey, Option<Fact>)>) {
        let mut former_holders = Vec::new();
        self.members.set_facts(changes.inspect(|(key, fact)| {
            former_holders.extend(self.former_holder(key, fact.as_ref()));
        }));
        for gateway in former_holders {
            gateway.handovers.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// The address at which this shard receives the counts of rate limits, and hops.
    pub fn peer_address(&self) -> Option<SocketAddr> {
        self.peer_address
    }

    /// Sets a secret that only this shard has, and that it has again after a restart. It can then
    /// tell the HTTP/3 clients of its predecessor that their connections have ended. Call it before
    /// the first activation.
    pub fn set_stored_secret(&self, secret: [u8; 32]) {
        self.quic.identity.set_secret(secret);
    }

    /// Sets the zone of a shard that was started without one.
    pub fn set_zone(&self, zone: &str) {
        self.backends.set_zone(zone);
    }

    /// Removes a backend.
    pub fn remove_backend(&self, key: &BackendKey) {
        self.backends.remove(key);
    }

    /// Replaces or removes (`None`) certificates for all later handshakes. Returns an error for each that cannot be used; the
    /// previous one then stays. Cost: O(changes).
    pub fn change_certificates<'a>(
        &self,
        changes: impl IntoIterator<Item = (&'a CertificateKey, Option<&'a Certificate>)>,
    ) -> Vec<CertificateError> {
        let mut errors = Vec::new();
        let mut parsed_all = Vec::new();
        for (key, certificate) in changes {
            let parsed = certificate.map(|certificate| self.credentials.prepare(key, certificate));
            match parsed.transpose() {
                Ok(certificate) => parsed_all.push((key, certificate)),
                Err(reason) => errors.push(CertificateError {
                    key: key.clone(),
                    reason,
                }),
            }
        }
        self.credentials.change_certificates(&parsed_all);
        errors
    }

    /// Replaces or removes (`None`) trusted certificate authorities for all later handshakes. Connections to endpoints that were verified
    /// with other ones get no further requests.
    pub fn change_authorities<'a>(
        &self,
        changes: impl IntoIterator<Item = (&'a TrustBundleKey, Option<&'a TrustBundle>)>,
    ) {
        let changes: Vec<_> = changes.into_iter().collect();
        self.credentials.change_authorities(&changes);
    }

    /// Stops serving a Gateway that was removed: its sockets close, and new requests get 404. Idle connections and tunnels end
    /// at once, running requests after [`ForwardConfig::removed_grace`] at the latest.
    ///
    /// A part leaves instead: it is removed only if it is empty, or if its Gateway serves its names.
    pub async fn remove(&self, key: &GatewayKey) {
        if key.is_part() {
            return self.leave(key).await;
        }
        let gateway = self.gateways.lock().remove(key);
        if let Some(gateway) = gateway {
            // Before the table: tunnels must see that the Gateway was removed, not only their route.
            gateway.set_removed(true);
            gateway
                .table
                .store(Arc::new(GatewayTable::empty(key.clone())));
        }
        self.set_membership(key, None);
        self.sockets.lock().forget(key);
        self.settle(std::slice::from_ref(key), CloseMode::Abort)
            .await;
    }

    /// Stops serving a Gateway that other shards serve: its sockets close, and open connections continue with the current
    /// table. HTTP/1.1 connections end with their next response, the others by GOAWAY. After 5 s, connections without a
    /// request are closed, and tunnels end at their next pause. After 10 more minutes, the rest ends as in
    /// [`DataPlane::remove`].
    pub async fn leave(&self, key: &GatewayKey) {
        if let Some(gateway) = self.gateways.lock().remove(key) {
            gateway.set_removed(true);
            let left = (Instant::now(), Arc::downgrade(&gateway));
            self.moved_gateways.lock().push_back(left);
        }
        self.set_membership(key, None);
        self.sockets.lock().forget(key);
        self.settle(std::slice::from_ref(key), CloseMode::Drain)
            .await;
    }

    /// The time of the earliest [`DataPlane::leave`] whose Gateway still has connections.
    pub fn draining_since(&self) -> Option<Instant> {
        let longest = longest_drain(&self.config) + self.config.removed_grace;
        let mut left = self.moved_gateways.lock();
        left.retain(|(at, gateway)| gateway.strong_count() > 0 && at.elapsed() < longest);
        left.front().map(|(at, _)| *at)
    }

    /// Closes and opens sockets as the active tables require. First, all workers close the sockets that `keys` no longer
    /// need, and end the connections of `keys` as `mode` requires. Then new sockets open, including those of other Gateways
    /// that waited for a free address.
    async fn settle(&self, keys: &[GatewayKey], mode: CloseMode) {
        let closing: Vec<_> = {
            let mut sockets = self.sockets.lock();
            keys.iter().flat_map(|key| sockets.closing(key)).collect()
        };
        if !closing.is_empty() || mode != CloseMode::Keep {
            self.command(|done| Command::Close {
                ids: closing.clone(),
                gateways: keys.to_vec(),
                mode,
                done,
            })
            .await;
        }
        if self.draining.load(Ordering::Relaxed) {
            return; // no worker would accept
        }
        let opening = {
            let mut sockets = self.sockets.lock();
            let opening = sockets.opening(
                keys,
                self.workers.len(),
                self.config.backlog,
                &|gateway, port| self.tls(gateway, port),
            );
            let waiting = sockets.waiting();
            let metric = &self.metrics.sockets_waiting;
            metric.store(waiting, Ordering::Relaxed);
            opening
        };
        for open in opening {
            for (worker, socket) in self.workers.iter().zip(open.sockets) {
                let command = Command::Open {
                    id: open.id,
                    socket,
                    spec: open.spec.clone(),
                };
                // A worker ends with the process only.
                let _ = worker.send(command).await;
            }
        }
    }

    /// Sends a command to all workers and waits until each has executed it.
    async fn command(&self, command: impl Fn(oneshot::Sender<()>) -> Command) {
        let mut doing = Vec::with_capacity(self.workers.len());
        for worker in &self.workers {
            let (done, is_done) = oneshot::channel();
            if worker.send(command(done)).await.is_ok() {
                doing.push(is_done);
            }
        }
        for is_done in doing {
            let _ = is_done.await; // a worker that ended has no sockets
        }
    }

    fn tls(&self, gateway: &Arc<Gateway>, port: u16) -> Result<Arc<TlsPort>, rustls::Error> {
        TlsPort::new(Arc::clone(gateway), port, Arc::clone(&self.credentials))
    }

    /// The table that serves a Gateway.
    pub fn table(&self, key: &GatewayKey) -> Option<GatewayTable> {
        self.gateways
            .lock()
            .get(key)
            .map(|gateway| GatewayTable::clone(&gateway.table.load()))
    }

    /// Open sockets of all Gateways, for `/dump`.
    pub fn sockets(&self) -> Vec<(GatewayKey, SocketAddr, PortKey)> {
        self.sockets.lock().list()
    }

    /// The current load.
    pub fn load(&self) -> Load {
        self.metrics.load()
    }

    /// All metrics of the data plane.
    pub fn metrics(&self) -> Arc<dyn Source> {
        Arc::clone(&self.metrics) as Arc<dyn Source>
    }

    /// Ends all connections. Sockets close first, after the connections that wait in them were accepted; processes that share
    /// their addresses get the new ones. HTTP/1.1 connections end with `Connection: close` on their next response, HTTP/2
    /// ones by GOAWAY. After a quarter of `deadline`, at most 2 s, connections without a request are closed, but not within
    /// 1 s of being accepted: earlier, a request may be on its way. Tunnels have the whole time, because silence
    /// can be the wait for an answer. Returns whether all connections ended in time; the others are closed.
    ///
    /// The caller must first wait until load balancers send no more connections.
    pub async fn drain(&self, deadline: Duration) -> bool {
        let begun = Instant::now();
        self.draining.store(true, Ordering::Relaxed);
        self.phase(Phase::Draining).await;
        let close_idle = (deadline / 4).min(DRAIN_IDLE_MAX);
        let mut closing = false;
        let mut poll = tokio::time::interval(Duration::from_millis(10));
        while self.load().connections > 0 || self.quic.is_passing_on() {
            if begun.elapsed() >= deadline {
                self.command(|done| Command::CutOff { done }).await;
                while self.load().connections > 0 && begun.elapsed() < deadline + CUT_OFF_MAX {
                    poll.tick().await;
                }
                return false;
            }
            if !closing && begun.elapsed() >= close_idle {
                closing = true;
                self.phase(Phase::Closing).await;
            }
            poll.tick().await;
        }
        true
    }

    /// Waits until the spans of all requests that have ended are exported, or lost. Call it after the drain. Cancel safe.
    pub async fn flush_spans(&self) {
        self.command(|done| Command::FlushSpans { done }).await;
    }

    async fn phase(&self, phase: Phase) {
        self.command(|done| Command::Phase { phase, done }).await;
    }
}
