//! One flow: its endpoint, its socket, and when it ends.

use std::cell::{Cell, OnceCell, RefCell};
use std::convert::Infallible;
use std::io;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::{Duration, Instant};

use api_snapshot::SetHash;
use tokio::io::Interest;
use tokio::net::UdpSocket;
use tokio::sync::Notify;

use super::{UdpPort, with_buffer};
use crate::base::cause::ConnectionCause;
use crate::downstream::tunnel::{self, report_connect_error};
use crate::request::log::TunnelRecord;
use crate::state::context::{Client, OpenConnection, Socket};
use crate::upstream::{BackendHandle, KnownEndpoints};

/// The idle limit after a single request to a well-known port that was answered: DNS clients use a new port for each.
const ANSWERED_IDLE_MAX: Duration = Duration::from_secs(5);
/// How long the datagrams of a client are dropped if its flow belongs to an invalid backend.
const DROPPED_FOR: Duration = Duration::from_secs(5);
/// The first port that is not well-known (RFC 6335).
const WELL_KNOWN_PORTS_END: u16 = 1024;
/// Datagrams of a flow that wait until the name of the endpoint is resolved. Further ones are dropped.
const WAITING_MAX: usize = 16;

/// The datagrams between one client and one endpoint.
pub(super) struct Flow {
    /// The address as the socket reports it.
    pub(super) client: SocketAddr,
    upstream: OnceCell<FlowUpstream>,
    waiting: RefCell<Vec<Box<[u8]>>>,
    /// Counts it in the limits of connections until it ends.
    open: Cell<Option<OpenConnection>>,
    ended: Notify,
    last: Cell<Instant>,
    /// Whether the client has sent further datagrams since the flow was examined last.
    used: Cell<bool>,
    received: Cell<u64>,
    received_bytes: Cell<u64>,
    is_answered: Cell<bool>,
    /// Whether a reply said that nothing listens on the port of the endpoint.
    is_refused: Cell<bool>,
    has_ended: Cell<bool>,
}

/// Where the datagrams go.
struct FlowUpstream {
    socket: UdpSocket,
    backend: BackendHandle,
    endpoint: u64,
    /// Hash of the table that last permitted the flow.
    checked_table: Cell<SetHash>,
    known: RefCell<KnownEndpoints>,
}

impl Flow {
    pub(super) fn new(client: SocketAddr, datagram: &[u8], open: OpenConnection) -> Rc<Self> {
        Rc::new(Self {
            client,
            upstream: OnceCell::new(),
            waiting: RefCell::new(vec![datagram.into()]),
            open: Cell::new(Some(open)),
            ended: Notify::new(),
            last: Cell::new(Instant::now()),
            used: Cell::new(false),
            received: Cell::new(1),
            received_bytes: Cell::new(datagram.len() as u64),
            is_answered: Cell::new(false),
            is_refused: Cell::new(false),
            has_ended: Cell::new(false),
        })
    }

    /// Sends a datagram to the endpoint. It is dropped if the kernel does not accept it, as in any network.
    pub(super) fn send(&self, datagram: &[u8]) {
        self.last.set(Instant::now());
        self.used.set(true);
        self.received.set(self.received.get() + 1);
        let bytes = self.received_bytes.get() + datagram.len() as u64;
        self.received_bytes.set(bytes);
        match self.upstream.get() {
            Some(upstream) => {
                if let Err(error) = upstream.socket.try_send(datagram) {
                    let is_refused = error.kind() == io::ErrorKind::ConnectionRefused;
                    self.is_refused.set(self.is_refused.get() || is_refused);
                }
            }
            None => {
                let mut waiting = self.waiting.borrow_mut();
                if waiting.len() < WAITING_MAX {
                    waiting.push(datagram.into());
                }
            }
        }
    }

    /// Whether a route still leads to the endpoint, and the endpoint serves its existing flows. Cost: O(1) if nothing has changed.
    pub(super) fn is_permitted(&self, socket: &Socket) -> bool {
        if self.has_ended() {
            return false;
        }
        let Some(upstream) = self.upstream.get() else {
            return true;
        };
        let table = socket.gateway.table.load();
        if table.hash() != upstream.checked_table.get() {
            let rule = table.datagram_rule(socket.listener_port);
            let mut backends = rule.into_iter().flat_map(|rule| rule.backends());
            let is_own = |of: &BackendHandle| of.key() == upstream.backend.key();
            if !backends.any(|(of, _)| of.is_some_and(is_own)) {
                return false;
            }
            upstream.checked_table.set(table.hash());
        }
        let mut known = upstream.known.borrow_mut();
        upstream.backend.serves_known(upstream.endpoint, &mut known)
    }

    pub(super) fn take_used(&self) -> bool {
        self.used.replace(false)
    }

    /// Whether it can end. `port` is that of the listener.
    pub(super) fn is_idle(&self, port: u16, idle_max: Duration) -> bool {
        let is_single = self.received.get() == 1 && self.is_answered.get();
        let is_single = is_single && port < WELL_KNOWN_PORTS_END;
        let max = if is_single {
            ANSWERED_IDLE_MAX
        } else {
            idle_max
        };
        self.last.get().elapsed() >= max
    }

    pub(super) fn has_ended(&self) -> bool {
        self.has_ended.get()
    }

    /// Ends it. Its task ends a moment later, but the flow no longer counts.
    pub(super) fn end(&self) {
        self.has_ended.set(true);
        self.open.take();
        self.ended.notify_one();
    }
}

/// Ends a flow when its task ends, also if the worker aborts the task because of a limit.
struct EndWithTask<'a>(&'a UdpPort, &'a Rc<Flow>);

impl Drop for EndWithTask<'_> {
    fn drop(&mut self) {
        self.0.end(self.1);
    }
}

/// Opens the socket to an endpoint, and forwards its replies until the flow ends.
pub(super) async fn run(udp_port: Rc<UdpPort>, flow: Rc<Flow>, client: Client) {
    let _end = EndWithTask(&udp_port, &flow);
    let mut record = TunnelRecord::new(&client);
    record.cause = tokio::select! {
        biased;
        () = flow.ended.notified() => None,
        Err(cause) = relay(&udp_port, &flow, &client, &mut record) => Some(cause),
    };
    record.passed(flow.received_bytes.take(), 0);
}

async fn relay(
    udp_port: &UdpPort,
    flow: &Flow,
    client: &Client,
    record: &mut TunnelRecord<'_>,
) -> Result<Infallible, ConnectionCause> {
    let table = client.socket.gateway.table.load_full();
    let port = client.socket.listener_port;
    let listener = table.datagram_listener(port);
    let listener = listener.ok_or(ConnectionCause::NoListener)?;
    let rule = table.datagram_rule(port).ok_or(ConnectionCause::NoRoute)?;
    if let Some(line) = &mut record.line {
        line.route = Some((rule.route.clone(), rule.index));
    }
    let backend = tunnel::pick(client, &table, &listener.key, rule);
    record.routed("", Some(&rule.route), backend.ok());
    if let Err(ConnectionCause::InvalidBackend) = backend {
        // Its share of the flows is dropped. The next datagram of the client would select another backend.
        tokio::time::sleep(DROPPED_FOR).await;
    }
    let backend = backend?;
    let worker = &client.worker;
    let chosen = backend.choose_for(worker.random(), &[], |key| {
        tunnel::address_hash(key, client)
    });
    let in_flight = chosen.ok_or(ConnectionCause::NoEndpoint)?;
    let (endpoint, probe) = (in_flight.endpoint.id, in_flight.probe);
    if let Some(line) = &mut record.line {
        line.upstream = Some(in_flight.endpoint.label.clone());
    }
    let opened = worker.pools.open_datagrams(&in_flight).await;
    let (socket, _permit) =
        opened.map_err(|error| report_connect_error(backend, endpoint, probe, error))?;
    // Before the runtime has polled the socket once, nothing can be sent.
    let _ = socket.writable().await;
    for datagram in flow.waiting.take() {
        let _ = socket.try_send(&datagram);
    }
    let upstream = flow.upstream.get_or_init(|| FlowUpstream {
        socket,
        backend: backend.clone(),
        endpoint,
        checked_table: Cell::new(table.hash()),
        known: RefCell::default(),
    });
    let socket = &upstream.socket;
    loop {
        // An endpoint that always has another datagram must not stop the other tasks of the worker.
        tokio::task::coop::consume_budget().await;
        let ready = socket.ready(Interest::READABLE | Interest::ERROR).await;
        let ready = ready.map_err(|_| ConnectionCause::ConnectFailed)?; // the runtime ends
        if ready.is_error() && is_refused(flow, socket) {
            backend.connect_failed(endpoint, probe);
            return Err(ConnectionCause::ConnectFailed);
        }
        if let Ok(bytes) = forward_reply(udp_port, flow, socket) {
            in_flight.answered();
            record.served();
            record.passed(flow.received_bytes.take(), bytes);
        }
    }
}

/// Whether the endpoint's machine has reported that nothing listens on the port. Other errors, such as a datagram that is too large for the
/// path, concern one datagram.
fn is_refused(flow: &Flow, socket: &UdpSocket) -> bool {
    let error = socket.take_error().ok().flatten();
    // Marks the error as handled.
    let _ = socket.try_io(Interest::ERROR, || {
        io::Result::<()>::Err(io::ErrorKind::WouldBlock.into())
    });
    flow.is_refused.take() || error.is_some_and(|of| of.kind() == io::ErrorKind::ConnectionRefused)
}

/// Forwards one reply. Returns its size.
fn forward_reply(udp_port: &UdpPort, flow: &Flow, socket: &UdpSocket) -> io::Result<u64> {
    with_buffer(|buffer| {
        let length = socket.try_recv(buffer)?;
        flow.last.set(Instant::now());
        flow.is_answered.set(true);
        if !super::admit_datagram(&buffer[..length]) {
            return Ok(0);
        }
        let _ = udp_port.udp.try_send_to(&buffer[..length], flow.client);
        Ok(length as u64)
    })
}
