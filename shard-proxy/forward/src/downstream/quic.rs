//! The UDP sockets for HTTP/3. The task of a port only passes each datagram to its connection, which runs in the turns of its tenant.
//!
//! ```text
//!   socket --> QuicPort --+--> a known connection ID ----> the queue of that connection
//!                         +--> the ID of another worker -> that worker's QuicPort
//!                         +--> the ID of an ended one ---> a stateless reset
//!                         '--> a first packet -----------> Retry, or the task of a new connection
//! ```
//!
//! **Invariants**
//! - The kernel divides the clients among the sockets of an address by their number. So the sockets of all workers open and close together.
//! - Connections share their socket, so a stopped port stays open until they have ended.
//! - A connection stays with its worker. Its IDs name that worker, and only it sends a stateless
//!   reset for them while the process runs.

mod admission;
mod driver;
mod group;
mod ids;
mod migration;
mod tls;

use std::cell::{Cell, OnceCell, RefCell};
use std::collections::VecDeque;
use std::io::{self, IoSliceMut};
use std::net::{SocketAddr, UdpSocket};
use std::os::fd::{AsRawFd, RawFd};
use std::pin::Pin;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use api::TenantId;
use bytes::BytesMut;
use foldhash::HashMap;
use quinn_proto::{
    ConnectionEvent, ConnectionHandle, DatagramEvent, EcnCodepoint, Endpoint, EndpointEvent,
    ServerConfig, Transmit,
};
use quinn_udp::{RecvMeta, UdpSocketState};
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;
use tokio::sync::Notify;

pub(crate) use self::admission::Admitted;
pub(crate) use self::driver::Driver;
use self::group::Arrival;
pub(crate) use self::group::SocketGroup;
pub(crate) use self::ids::Identity;
use self::ids::Route;
pub(crate) use self::tls::{Chooser, Refusal, with_chooser};
use crate::base::quic_events::QuicEvent;
use crate::protocol::http3::{Code, SharedSession};
use crate::state::context::{Client, OpenConnection, Phase, Socket, SocketSpec, Worker};
use crate::tenancy::shares::{MIXED_TENANT, Tenant};

/// What a client can send on one connection before the shard has forwarded it. The 128 streams of HTTP/2 start with as much.
const RECEIVE_WINDOW_BYTES: u32 = 32 * 1024 * 1024;
/// The window of one upload. With a round trip of 80 ms, it permits 100 Mbit/s.
const STREAM_WINDOW_BYTES: u32 = 1024 * 1024;
/// The three unidirectional streams that HTTP/3 needs, and some that clients open to keep servers tolerant.
const UNI_STREAMS_MAX: u32 = 8;

/// quinn announces a smaller limit, but does not enforce it.
const DATAGRAM_BYTES_MAX: usize = 1500;
/// QUIC version 1.
const VERSION: u32 = 1;
/// Messages that one system call receives. The kernel can merge datagrams of one client into a message of 64 KiB.
const BATCH: usize = 8;
const MESSAGE_BYTES_MAX: usize = 64 * 1024;
/// Datagrams that one system call sends. Together they must stay below 64 KiB.
const SEGMENTS_MAX: usize = 32;
/// Further packets of a connection that wait until its task has taken the first one, bytes.
const EARLY_BYTES_MAX: u64 = 16 * 1024;
/// Time between two checks whether a stopped port can close.
const CLOSE_CHECK: Duration = Duration::from_millis(50);
/// Time in which the shard does not answer packets of a closed connection. Short, because a client that has missed the close needs the stateless reset.
const CLOSING_PERIOD: Duration = Duration::from_millis(250);
/// With more connections in their closing period, that of the oldest ends early.
const CLOSING_MAX: usize = 64;

thread_local! {
    static INPUT: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
}

/// Returns the task of a new connection. The worker passes `connection::serve_quic`.
pub(crate) type Serve = fn(OpenConnection, Client, Admitted) -> Pin<Box<dyn Future<Output = ()>>>;

/// Keeps the descriptor open while it is polled.
struct OwnSocket(Arc<SocketGroup>, usize);

impl AsRawFd for OwnSocket {
    fn as_raw_fd(&self) -> RawFd {
        self.0.sockets[self.1].as_raw_fd()
    }
}

/// The socket of one worker, with its connections.
pub(crate) struct QuicPort {
    worker: Rc<Worker>,
    serve: Serve,
    /// The Gateway, the listener port and the phase of the shutdown that new connections get.
    socket: RefCell<Rc<Socket>>,
    group: Arc<SocketGroup>,
    readiness: AsyncFd<OwnSocket>,
    udp: UdpSocketState,
    endpoint: RefCell<Endpoint>,
    settings: ServerConfig,
    connections: RefCell<HashMap<ConnectionHandle, Rc<SharedSession>>>,
    /// Connections that the shard has just closed, oldest first. Their packets get no answer until that time.
    closing: RefCell<VecDeque<(Instant, ConnectionHandle)>>,
    is_stopped: Cell<bool>,
    /// Whether it receives no more: its connections have ended, or another socket needs the address.
    is_closed: Cell<bool>,
    changed: Notify,
    neutral_tenant: OnceCell<Arc<Tenant>>,
}

impl QuicPort {
    /// Serves the worker's socket of a group until the port is stopped and its connections have ended.
    #[expect(
        deprecated,
        reason = "its replacement is unsafe; it is sound for a type that owns its descriptor"
    )]
    pub(crate) fn start(
        worker: &Rc<Worker>,
        group: Arc<SocketGroup>,
        spec: SocketSpec,
        serve: Serve,
    ) -> io::Result<Rc<Self>> {
        let tls = tls::ByServerName::new().ok_or(io::ErrorKind::Unsupported)?;
        let mut settings = ServerConfig::new(tls, group.ids.token_key());
        settings.incoming_buffer_size(EARLY_BYTES_MAX);
        let mut config = group.ids.endpoint_config(worker.index)?;
        // Some firewalls recognize QUIC by the bit that greasing changes.
        config
            .supported_versions(vec![VERSION])
            .grease_quic_bit(false);
        let udp = UdpSocketState::new((&group.sockets[worker.index]).into())?;
        let endpoint = Endpoint::new(
            Arc::new(config),
            Some(Arc::new(settings.clone())),
            !udp.may_fragment(),
            None,
        );
        let port = Rc::new(Self {
            worker: Rc::clone(worker),
            serve,
            socket: RefCell::new(Socket::new(spec)),
            readiness: AsyncFd::with_interest(
                OwnSocket(Arc::clone(&group), worker.index),
                Interest::READABLE,
            )?,
            group,
            udp,
            endpoint: RefCell::new(endpoint),
            settings,
            connections: RefCell::default(),
            closing: RefCell::default(),
            is_stopped: Cell::new(false),
            is_closed: Cell::new(false),
            changed: Notify::new(),
            neutral_tenant: OnceCell::new(),
        });
        tokio::task::spawn_local(Rc::clone(&port).receive());
        Ok(port)
    }

    pub(crate) fn socket(&self) -> Rc<Socket> {
        Rc::clone(&self.socket.borrow())
    }

    /// The socket closes when its connections have ended.
    pub(crate) fn stop(&self) {
        self.is_stopped.set(true);
        self.changed.notify_one();
    }

    /// Takes new connections again, if this port still serves that group. Its earlier connections continue to drain.
    pub(crate) fn resume(&self, group: &Arc<SocketGroup>, spec: &SocketSpec) -> bool {
        let is_open = Arc::ptr_eq(group, &self.group) && !self.is_closed.get();
        if is_open {
            self.socket.replace(Socket::new(spec.clone()));
            self.is_stopped.set(false);
        }
        is_open
    }

    /// Ends all connections at once. Otherwise, the kernel would give this port some of the packets for another socket.
    pub(crate) fn displace(&self) {
        self.is_closed.set(true);
        self.changed.notify_one();
        for shared in self.connections.borrow().values() {
            shared.close(Code::NO_ERROR);
        }
    }

    /// Lets the connections see that their Gateway is leaving this shard.
    pub(crate) fn sweep(&self) {
        if self.socket.borrow().gateway.is_leaving() {
            self.connections
                .borrow()
                .values()
                .for_each(|shared| shared.wake_driver());
        }
    }

    /// Whether a stopped port still admits connections. It does while connections from before the stop remain, because a client that reconnects
    /// from the same UDP port reaches this shard again. Later connections do not extend this time, or a busy client would keep the pod forever.
    fn admits_after_stop(&self) -> bool {
        let is_draining = self.worker.phase.get() != Phase::Serving;
        !self.socket.borrow().has_reached(Phase::Removed)
            && (self.group.connections_before_stop.load(Relaxed) > 0
                || is_draining && self.worker.shares.has_earlier_connections())
    }

    async fn receive(self: Rc<Self>) {
        while !self.is_closed.get() {
            if self.is_stopped.get()
                && !self.admits_after_stop()
                && self.group.connections.load(Relaxed) == 0
            {
                break;
            }
            let check = async {
                match self.is_stopped.get() {
                    true => tokio::time::sleep(CLOSE_CHECK).await,
                    false => self.changed.notified().await,
                }
            };
            // Unlike `readable`, this uses the task's budget, so a flood cannot keep the worker.
            let readable = std::future::poll_fn(|cx| self.readiness.poll_read_ready(cx));
            let readiness = tokio::select! {
                biased;
                readiness = readable => match readiness {
                    Ok(readiness) => Some(readiness),
                    Err(_) => break, // the runtime ends
                },
                () = self.group.inboxes[self.worker.index].filled.notified() => None,
                () = check => continue,
            };
            let queue = self.worker.scheduler.queue(&self.dispatching_tenant());
            let has_more = queue.schedule(async { self.receive_batch() }).await;
            match readiness {
                Some(mut readiness) if !has_more => readiness.clear_ready(),
                // The connections run before their queues overflow.
                _ => tokio::task::yield_now().await,
            }
        }
        self.is_closed.set(true);
    }

    /// The tenant whose CPU share pays for the dispatch. The backlog of a Gateway's own tenant must not hold up the packets of its guests.
    fn dispatching_tenant(&self) -> Arc<Tenant> {
        let gateway = &self.socket.borrow().gateway;
        let neutral = || {
            self.worker
                .shares
                .tenant(&TenantId::Tenant(MIXED_TENANT.into()))
        };
        match gateway.has_guests() {
            true => Arc::clone(self.neutral_tenant.get_or_init(neutral)),
            false => gateway.tenant.load_full(),
        }
    }

    /// Returns whether the socket may have more messages.
    fn receive_batch(self: &Rc<Self>) -> bool {
        let now = Instant::now();
        self.end_closing_periods(now);
        for (arrival, datagram) in self.group.inboxes[self.worker.index].take() {
            self.deliver(arrival, datagram, now);
        }
        INPUT.with_borrow_mut(|input| {
            input.resize(BATCH * MESSAGE_BYTES_MAX, 0);
            let mut buffers = input.chunks_mut(MESSAGE_BYTES_MAX);
            let mut buffers: [_; BATCH] =
                std::array::from_fn(|_| IoSliceMut::new(buffers.next().unwrap_or_default()));
            let mut messages = [RecvMeta::default(); BATCH];
            let count = match self
                .udp
                .recv(self.udp_socket().into(), &mut buffers, &mut messages)
            {
                Ok(count) => count,
                Err(error) => return error.kind() != io::ErrorKind::WouldBlock,
            };
            let now = Instant::now();
            for (message, buffer) in messages.iter().zip(&buffers).take(count) {
                for datagram in buffer[..message.len].chunks(message.stride.max(1)) {
                    self.dispatch(message, datagram, now);
                }
            }
            count == BATCH
        })
    }

    fn dispatch(self: &Rc<Self>, message: &RecvMeta, datagram: &[u8], now: Instant) {
        // A reply to port 0 fails with the error by which quinn-udp concludes that the kernel cannot send batches.
        if message.addr.port() == 0 || datagram.len() > DATAGRAM_BYTES_MAX {
            return;
        }
        let arrival = Arrival {
            client: message.addr,
            local_ip: message.dst_ip,
            ecn: message
                .ecn
                .and_then(|ecn| EcnCodepoint::from_bits(ecn as u8)),
        };
        match self.group.ids.route(self.worker.index, datagram) {
            Route::Here | Route::Unknown => self.deliver(arrival, datagram.into(), now),
            Route::Worker(worker) if self.group.inboxes[worker].push(arrival, datagram.into()) => {
                self.count(QuicEvent::OtherWorker);
            }
            Route::Worker(_) => self.count(QuicEvent::QueueFull),
        }
    }

    /// Passes a datagram to the endpoint of this worker.
    fn deliver(self: &Rc<Self>, arrival: Arrival, datagram: BytesMut, now: Instant) {
        let (bytes, mut output) = (datagram.len(), Vec::new());
        let has_long_header = ids::has_long_header(&datagram);
        let event = self.endpoint.borrow_mut().handle(
            now,
            arrival.client,
            arrival.local_ip,
            arrival.ecn,
            datagram,
            &mut output,
        );
        match event {
            Some(DatagramEvent::ConnectionEvent(handle, event)) => {
                let connections = self.connections.borrow();
                if connections
                    .get(&handle)
                    .is_some_and(|shared| !shared.queue_datagram(event, bytes))
                {
                    self.count(QuicEvent::QueueFull);
                }
            }
            Some(DatagramEvent::NewConnection(incoming)) => self.admit(incoming, now),
            Some(DatagramEvent::Response(response)) => {
                if !has_long_header {
                    self.count(QuicEvent::StatelessReset);
                }
                self.send(&response, &output);
            }
            None => {}
        }
    }

    fn add(&self, handle: ConnectionHandle, shared: Rc<SharedSession>) {
        self.connections.borrow_mut().insert(handle, shared);
    }

    /// Issues or retires the IDs of a connection, or forgets it.
    fn handle_event(
        &self,
        handle: ConnectionHandle,
        event: EndpointEvent,
    ) -> Option<ConnectionEvent> {
        if event.is_drained() {
            self.connections.borrow_mut().remove(&handle);
        }
        self.endpoint.borrow_mut().handle_event(handle, event)
    }

    /// RFC 9000 section 10.2. A stateless reset right after the close would hide its code from the client.
    fn begin_closing_period(&self, handle: ConnectionHandle) {
        let now = Instant::now();
        self.connections.borrow_mut().remove(&handle);
        self.closing
            .borrow_mut()
            .push_back((now + CLOSING_PERIOD, handle));
        self.end_closing_periods(now);
    }

    fn end_closing_periods(&self, now: Instant) {
        let mut closing = self.closing.borrow_mut();
        while let Some(&(end, handle)) = closing.front()
            && (end <= now || closing.len() > CLOSING_MAX)
        {
            closing.pop_front();
            self.handle_event(handle, EndpointEvent::drained());
        }
    }

    fn segments_max(&self) -> usize {
        self.udp.max_gso_segments().min(SEGMENTS_MAX)
    }

    /// Returns false if the buffer of the socket is full. Any other failure is a lost packet, which QUIC repairs.
    fn send(&self, transmit: &Transmit, output: &[u8]) -> bool {
        let transmit = quinn_udp::Transmit {
            destination: transmit.destination,
            ecn: transmit
                .ecn
                .and_then(|ecn| quinn_udp::EcnCodepoint::from_bits(ecn as u8)),
            contents: &output[..transmit.size],
            segment_size: transmit.segment_size,
            src_ip: transmit.src_ip,
        };
        let sent = self.udp.try_send(self.udp_socket().into(), &transmit);
        let is_blocked = sent.is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock);
        if is_blocked {
            self.count(QuicEvent::SendBlocked);
        }
        !is_blocked
    }

    fn udp_socket(&self) -> &UdpSocket {
        &self.group.sockets[self.worker.index]
    }

    fn count(&self, event: QuicEvent) {
        self.worker.stats.quic_events[event as usize].fetch_add(1, Relaxed);
    }
}

/// A socket on `::` reports IPv4 clients with mapped addresses.
fn canonical(address: SocketAddr) -> SocketAddr {
    SocketAddr::new(address.ip().to_canonical(), address.port())
}
