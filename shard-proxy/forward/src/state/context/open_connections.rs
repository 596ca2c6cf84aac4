//! The open connections of one worker, and which of them end when a tenant exceeds its share.

mod relief;

use std::cell::{Cell, OnceCell, RefCell};
use std::cmp::Reverse;
use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::net::{IpAddr, SocketAddr};
use std::os::fd::RawFd;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use tokio::task::AbortHandle;

use super::seat::{NoSeat, Seat};
use super::{Arrival, Socket, Worker};
use crate::base::cause::ConnectionCause;
use crate::base::config::ForwardConfig;
use crate::protocol::client_certificates::ForwardedChain;
use crate::protocol::http2::HeldBytes;
use crate::protocol::negotiated_tls::NegotiatedTls;
use crate::tenancy::guests::Guest;
use crate::tenancy::scheduler::MixedTask;
use crate::tenancy::shares::Tenant;
use crate::upstream::Logins;

/// Minimum time between two checks whether tenants exceed their shares.
const BALANCE_PAUSE: Duration = Duration::from_millis(100);
/// Minimum time between two log messages of a worker about the same limit.
const LOG_PAUSE: Duration = Duration::from_secs(10);

/// A connection from when it is accepted until this is dropped.
pub(crate) struct OpenConnection {
    worker: Rc<Worker>,
    state: Rc<ConnectionState>,
}

/// The state of a connection that its worker needs to choose the ones to close.
pub(crate) struct ConnectionState {
    /// Its position in [`OpenConnections::all`].
    index: Cell<usize>,
    socket: Rc<Socket>,
    seat: RefCell<Seat>,
    peer: SocketAddr,
    /// Requests in progress; 1 for a tunnel.
    requests: Cell<u32>,
    /// When the last request ended, or when the connection was accepted.
    last_end: Cell<Instant>,
    task: Cell<Option<AbortHandle>>,
    is_cut_off: Cell<bool>,
    /// Whether a request, a tunnel or a delivery reports the bytes that the connection loses.
    pub(crate) is_loss_reported: Cell<bool>,
    /// Its socket, which the task owns.
    descriptor: Cell<Option<RawFd>>,
    /// Whether its port and its listener served HTTP/3 when it began.
    pub(crate) advertises_http3: Cell<bool>,
    /// The handshake of the client, if its listener routes by host.
    pub(crate) shareable_handshake: Cell<Option<NegotiatedTls>>,
    /// With `shareable_handshake`: whether the member of the server name has had a request.
    pub(super) sni_member_had_request: Cell<bool>,
    /// Set if the port has a ClientPolicy.
    pub(crate) port_config: OnceCell<Arc<ForwardConfig>>,
    /// The destination port in its PROXY header.
    pub(crate) proxied_port: Cell<Option<u16>>,
    /// The validated chain of the client, leaf first, if a ClientPolicy forwards it.
    pub(crate) certificates: OnceCell<Box<ForwardedChain>>,
    /// The name in the validated certificate of the client, for authorizers.
    pub(crate) principal: OnceCell<Box<str>>,
    /// HTTP/2 bodies from the client and for it. Their data counts for this connection when memory is short.
    pub(crate) held_bytes: HeldBytes,
    pub(crate) logins: Logins,
    /// Whether the client must open a new connection although the Gateway continues.
    pub(super) must_end: Cell<bool>,
    /// Whether a request has decided about its tenant. Each further request must then do so too.
    pub(super) has_request_tenant: Cell<bool>,
    /// Whether its Gateway had guests when it was accepted.
    pub(super) began_with_guests: bool,
    /// Set from the first request of a second tenant.
    pub(crate) mixed: OnceCell<Box<MixedTask>>,
    /// On a Gateway with guests: the host of its last request for another protocol.
    pub(crate) upgrade_host: Cell<Option<Box<str>>>,
    /// The guest of its tunnel.
    pub(crate) tunnel_guest: OnceCell<Arc<Guest>>,
}

/// All connections of a worker.
pub(crate) struct OpenConnections {
    all: RefCell<Vec<Rc<ConnectionState>>>,
    /// Number of connections of each client network. Bounded by the number of connections.
    clients: RefCell<HashMap<IpAddr, usize>>,
    next_balance: Cell<Instant>,
}

impl Default for OpenConnections {
    fn default() -> Self {
        Self {
            all: RefCell::default(),
            clients: RefCell::default(),
            next_balance: Cell::new(Instant::now() + BALANCE_PAUSE),
        }
    }
}

impl OpenConnection {
    /// Counts a new connection.
    ///
    /// # Errors
    /// If the shard, the tenant or the client already has too many.
    #[inline(always)] // hops use it too, and as a call it costs each direct client
    pub(crate) fn admit(
        worker: &Rc<Worker>,
        socket: &Rc<Socket>,
        peer: SocketAddr,
    ) -> Result<Self, ConnectionCause> {
        let tenant = socket.tenant();
        let open = &worker.open_connections;
        if socket.gateway.is_front() {
            open.make_room_at_fronts(worker, &tenant);
        }
        let seat = Seat::take(&worker.shares, tenant, client_network(peer.ip()))
            .map_err(|refused| refused.cause)?;
        let mut clients = open.clients.borrow_mut();
        let of_client = clients.entry(client_network(peer.ip())).or_default();
        if *of_client >= worker.config.client_connections_max() {
            seat.release(&worker.shares);
            return Err(ConnectionCause::ClientLimit);
        }
        *of_client += 1;
        let mut all = open.all.borrow_mut();
        let state = Rc::new(ConnectionState {
            index: Cell::new(all.len()),
            socket: Rc::clone(socket),
            seat: RefCell::new(seat),
            peer,
            requests: Cell::new(0),
            last_end: Cell::new(Instant::now()),
            task: Cell::default(),
            is_cut_off: Cell::new(false),
            is_loss_reported: Cell::new(false),
            descriptor: Cell::default(),
            advertises_http3: Cell::new(false),
            shareable_handshake: Cell::default(),
            sni_member_had_request: Cell::new(false),
            port_config: OnceCell::new(),
            proxied_port: Cell::default(),
            certificates: OnceCell::new(),
            principal: OnceCell::new(),
            held_bytes: HeldBytes::default(),
            logins: Logins::default(),
            must_end: Cell::new(false),
            has_request_tenant: Cell::new(false),
            mixed: OnceCell::new(),
            began_with_guests: socket.gateway.has_guests(),
            upgrade_host: Cell::default(),
            tunnel_guest: socket.port_guest().map(OnceCell::from).unwrap_or_default(),
        });
        all.push(Rc::clone(&state));
        worker.stats.connections.fetch_add(1, Ordering::Relaxed);
        if all.len() == 1 {
            worker.pressure.wake_guard();
        }
        Ok(Self {
            worker: Rc::clone(worker),
            state,
        })
    }

    pub(crate) fn state(&self) -> Rc<ConnectionState> {
        Rc::clone(&self.state)
    }
}

impl Drop for OpenConnection {
    fn drop(&mut self) {
        let Self { worker, state } = self;
        let open = &worker.open_connections;
        let mut all = open.all.borrow_mut();
        let index = state.index.get();
        all.swap_remove(index);
        if let Some(moved) = all.get(index) {
            moved.index.set(index);
        }
        let client = client_network(state.peer.ip());
        let mut clients = open.clients.borrow_mut();
        if let Entry::Occupied(mut count) = clients.entry(client) {
            *count.get_mut() -= 1;
            if *count.get() == 0 {
                count.remove();
            }
        }
        state.seat.borrow().release(&worker.shares);
        let closed = &worker.stats.connections_closed;
        closed.fetch_add(1, Ordering::Relaxed);
    }
}

impl ConnectionState {
    /// The socket that has accepted it. On a shared address, that is the one of the front.
    pub(crate) fn socket(&self) -> &Rc<Socket> {
        &self.socket
    }

    /// The peer of that socket, also if a PROXY header names another client.
    pub(crate) fn peer(&self) -> SocketAddr {
        self.peer
    }

    pub(crate) fn tenant(&self) -> Arc<Tenant> {
        Arc::clone(&self.seat.borrow().tenant)
    }

    /// Counts it for the tenant of a member of a shared address, or for a guest. `is_new`: it also counts for the tenant's rate.
    pub(crate) fn transfer(
        &self,
        worker: &Worker,
        tenant: &Arc<Tenant>,
        is_new: bool,
    ) -> Result<(), NoSeat> {
        let current = self.tenant();
        if Arc::ptr_eq(&current, tenant) {
            return Ok(());
        }
        if is_new {
            tenant.account.take_connection()?;
        }
        let seat = Seat::take(
            &worker.shares,
            Arc::clone(tenant),
            client_network(self.peer.ip()),
        )?;
        self.seat.replace(seat).release(&worker.shares);
        Ok(())
    }

    /// Sets the task that serves the connection, and its socket. A flow of datagrams has no socket to the client of its own.
    pub(crate) fn set_task(&self, task: AbortHandle, descriptor: Option<RawFd>) {
        self.task.set(Some(task));
        self.descriptor.set(descriptor);
    }

    pub(crate) fn request_begun(&self) {
        self.requests.set(self.requests.get() + 1);
    }

    pub(crate) fn request_ended(&self, now: Instant) {
        self.requests.set(self.requests.get().saturating_sub(1));
        self.last_end.set(now);
    }

    /// Notes that the shard ends the connection for its own reasons, so that unfinished responses count as its fault.
    pub(crate) fn cut_off(&self) {
        self.is_cut_off.set(true);
    }

    /// Cuts it off, and ends its task.
    pub(super) fn abort(&self) {
        self.cut_off();
        self.task.take().inspect(AbortHandle::abort);
    }

    pub(crate) fn is_cut_off(&self) -> bool {
        self.is_cut_off.get()
    }

    fn has_task(&self) -> bool {
        let task = self.task.take();
        let has_task = task.is_some();
        self.task.set(task);
        has_task
    }

    pub(super) fn requests(&self) -> u32 {
        self.requests.get()
    }

    pub(crate) fn is_busy(&self) -> bool {
        self.requests.get() > 0
    }

    fn close(&self, worker: &Worker, cause: ConnectionCause) {
        if let Some(task) = self.task.take() {
            task.abort();
            worker.limit_reached(Arrival::new(&self.socket, self.peer), cause);
        }
    }
}

impl OpenConnections {
    /// Ends all connections, so that their requests are recorded before the process ends.
    pub(crate) fn cut_off_all(&self) {
        for connection in &*self.all.borrow() {
            connection.abort();
        }
    }

    /// Each new connection to a shared address first counts for the tenant `fronts`, so silent connections could lock out all members. When
    /// they reach a quarter of the shard's limit, half of them end: the oldest ones of the largest clients.
    fn make_room_at_fronts(&self, worker: &Worker, fronts: &Arc<Tenant>) {
        let max = worker.shares.max() / 4;
        if fronts.open() <= max {
            return;
        }
        let (all, clients) = (self.all.borrow(), self.clients.borrow());
        let is_unnamed = |one: &&Rc<ConnectionState>| {
            one.has_task() && Arc::ptr_eq(&one.seat.borrow().tenant, fronts)
        };
        let mut unnamed: Vec<_> = all.iter().filter(is_unnamed).collect();
        unnamed.sort_by_cached_key(|one| {
            (
                clients.get(&client_network(one.peer.ip())),
                Reverse(one.last_end.get()),
            )
        });
        for connection in unnamed.iter().skip(max / 2 / worker.config.workers) {
            connection.close(worker, ConnectionCause::TenantLimit);
        }
    }

    /// Closes connections of tenants that exceed their share: idle ones first, then, if hardly any connection is free, those
    /// whose last request ended longest ago. Does nothing if it was called a moment ago.
    pub(crate) fn balance(&self, worker: &Worker) {
        let now = Instant::now();
        if now < self.next_balance.get() {
            return;
        }
        self.next_balance.set(now + BALANCE_PAUSE);
        let Some(level) = worker.shares.level() else {
            return;
        };
        let mut exceeding: HashMap<*const Tenant, Vec<Rc<ConnectionState>>> = HashMap::new();
        for connection in &*self.all.borrow() {
            if connection.tenant().open() > level {
                let tenant = Arc::as_ptr(&connection.tenant());
                let connections = exceeding.entry(tenant).or_default();
                connections.push(Rc::clone(connection));
            }
        }
        for mut connections in exceeding.into_values() {
            let tenant = connections[0].tenant();
            let open = tenant.open().max(1);
            // The part of this worker.
            let closing = connections.len() * open.saturating_sub(level) / open;
            connections.sort_by_key(|one| (one.is_busy(), one.last_end.get()));
            for connection in connections.iter().take(closing) {
                if connection.is_busy() && !worker.shares.is_nearly_full() {
                    break;
                }
                tenant.count_refused();
                connection.close(worker, ConnectionCause::TenantLimit);
            }
        }
    }
}

impl Worker {
    /// Counts a connection that was refused or closed because of a limit. Logs it at most once in [`LOG_PAUSE`] for each cause,
    /// because an attack causes thousands.
    pub(crate) fn limit_reached(&self, arrival: Arrival<'_>, cause: ConnectionCause) {
        self.count_failed_connection(arrival, cause, None);
        if self.limits_logged[cause as usize].permits(LOG_PAUSE) {
            let Arrival { gateway, peer, .. } = arrival;
            let tenant = &gateway.tenant.load().id;
            tracing::warn!(%tenant, gateway = gateway.label, %peer, flag = cause.flag(), "client connection closed because of a limit or a policy");
        }
    }
}

/// The addresses that one client can use: an IPv4 address, or a /64 of IPv6.
pub(crate) fn client_network(address: IpAddr) -> IpAddr {
    match address {
        IpAddr::V4(_) => address,
        IpAddr::V6(address) => IpAddr::V6((address.to_bits() & (u128::MAX << 64)).into()),
    }
}
