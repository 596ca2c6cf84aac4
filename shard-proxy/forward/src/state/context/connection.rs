//! A connection that carries HTTP, and what its tenant permits it.

use std::cell::{Cell, OnceCell, RefCell};
use std::net::{IpAddr, SocketAddr};
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use api::{GatewayKey, TenantId};
use http::{HeaderValue, Version};
use shard_proxy_table::head::request::Parts;
use shard_proxy_table::head::response;

use super::kept_hops::Passing;
use super::{Client, ConnectionState, Member, Phase, RemoteMember, Socket, TerminatedTls, Worker};
use crate::base::config::ForwardConfig;
use crate::headers::ForwardedHeaders;
use crate::protocol::http1_connection::Http1Connection;
use crate::protocol::streams::Streams;
use crate::state::gateway::Gateway;
use crate::state::tracer::Exporter;
use crate::tenancy::budget::Limit;
use crate::tenancy::guests::Guest;
use crate::tenancy::quota::{Quota, QuotaPart};
use crate::tenancy::scheduler::TenantQueue;
use crate::upstream::Logins;

/// When a tenant gets more shards, its connections end after this time, in which the EndpointSlices change.
const RECONNECT_AFTER: Duration = Duration::from_secs(3);
/// They end at random within this further time, so that their handshakes are spread.
const RECONNECT_WITHIN: Duration = Duration::from_secs(7);

/// The HTTP version of a connection, with its state.
#[derive(Clone)]
pub(crate) enum Protocol {
    Http1(Rc<Http1Connection>),
    /// HTTP/2 or HTTP/3.
    Multiplexed(Rc<Streams>),
}

/// Why a request is refused before it is routed.
#[derive(Clone, Copy)]
pub(crate) enum Refusal {
    Limit(Limit),
    /// The HTTP/2 connection belongs to another tenant of the shared address.
    OtherTenant,
    /// No shard of the member has accepted it.
    NoShard,
}

/// A connection that carries HTTP, as its requests see it.
pub(crate) struct Connection {
    pub(crate) worker: Rc<Worker>,
    pub(crate) gateway: Arc<Gateway>,
    pub(crate) listener_port: u16,
    pub(crate) public_port: u16,
    pub(crate) peer: SocketAddr,
    peer_text: OnceCell<Box<str>>,
    pub(crate) tls: bool,
    /// Whether the host of a request has selected its Gateway, and not the socket or a handshake.
    pub(crate) is_selected_by_host: bool,
    /// Server name of the TLS handshake, lower-case.
    pub(crate) server_name: Option<Box<str>>,
    pub(crate) forwarded: ForwardedHeaders,
    pub(crate) protocol: Protocol,
    pub(crate) socket: Rc<Socket>,
    pub(crate) state: Rc<ConnectionState>,
    pub(crate) terminated_tls: TerminatedTls,
    /// Set if this is the view of a guest.
    pub(crate) guest: Option<Arc<Guest>>,
    /// The settings of the shard, with those of the tenant's budget.
    pub(crate) config: Arc<ForwardConfig>,
    pub(crate) queue: Rc<TenantQueue>,
    /// The first request after this time is the last one.
    retires_at: Cell<Instant>,
    /// The last value of [`crate::tenancy::budget::Account::reconnects`].
    reconnects: Cell<u32>,
    /// On a shared address: why the member's tenant cannot have this connection.
    refusal: Cell<Option<Refusal>>,
    pub(super) views: OnceCell<Box<Views>>,
}

/// The cached [`Connection`] of the last member and of the last guest.
#[derive(Default)]
pub(super) struct Views {
    /// Within TLS, from the first request for another member than that of the server name.
    pub(super) front: OnceCell<Rc<Connection>>,
    /// Only the view of a front has it.
    member: RefCell<Option<Rc<Connection>>>,
    pub(super) guest: RefCell<Option<Rc<Connection>>>,
    passing: OnceCell<Box<Passing>>,
    /// With HTTP/2: the member of the last request, wherever it is served.
    last_member: RefCell<Option<GatewayKey>>,
    /// For [`Refusal::NoShard`]: when the request began to wait for a shard.
    waits_since: Cell<Option<Instant>>,
}

/// A request that is passed on to another shard. Its connection is busy until this is dropped.
pub(crate) struct PassedRequest<'a> {
    state: &'a ConnectionState,
    pub(crate) started: Instant,
}

impl Drop for PassedRequest<'_> {
    fn drop(&mut self) {
        self.state.request_ended(Instant::now());
    }
}

impl Connection {
    /// `tls` is set for connections within TLS, with the server name if the client sent one. `config` is from [`Client::config`].
    pub(crate) fn new(
        client: &Client,
        config: Arc<ForwardConfig>,
        tls: Option<Option<String>>,
        protocol: Protocol,
    ) -> Rc<Self> {
        Rc::new(Self::with_guest(client, config, tls, protocol, None))
    }

    /// A view for the requests whose hosts select the Gateway of `client`.
    pub(super) fn view_by_host(&self, client: &Client, config: Arc<ForwardConfig>) -> Rc<Self> {
        let tls = self.tls.then_some(None);
        Rc::new(Self {
            is_selected_by_host: true,
            retires_at: self.retires_at.clone(),
            ..Self::with_guest(client, config, tls, self.protocol.clone(), None)
        })
    }

    pub(super) fn with_guest(
        client: &Client,
        config: Arc<ForwardConfig>,
        tls: Option<Option<String>>,
        protocol: Protocol,
        guest: Option<Arc<Guest>>,
    ) -> Self {
        let Client { worker, socket, .. } = client;
        let queue = match &guest {
            Some(guest) => worker.scheduler.queue(&guest.tenant),
            None => worker.scheduler.queue(&socket.gateway.tenant.load()),
        };
        let age = config.connection_age_max - worker.random_part(config.connection_age_max / 10);
        Self {
            gateway: Arc::clone(&socket.gateway),
            listener_port: socket.listener_port,
            public_port: socket.public_port,
            peer: client.peer,
            peer_text: OnceCell::new(),
            tls: tls.is_some(),
            is_selected_by_host: false,
            forwarded: ForwardedHeaders {
                client: header_value(client.peer.ip()),
                port: socket.public_port,
                is_https: tls.is_some(),
            },
            server_name: tls.flatten().map(String::into_boxed_str),
            protocol,
            worker: Rc::clone(worker),
            socket: Rc::clone(socket),
            state: Rc::clone(&client.state),
            terminated_tls: client.terminated_tls.clone(),
            guest,
            retires_at: Cell::new(Instant::now() + age),
            reconnects: Cell::new(queue.tenant.account.reconnects.load(Ordering::Relaxed)),
            refusal: Cell::new(None),
            views: OnceCell::new(),
            config,
            queue,
        }
    }

    /// The connection without its protocol.
    pub(crate) fn client(&self) -> Client {
        Client {
            worker: Rc::clone(&self.worker),
            socket: Rc::clone(&self.socket),
            peer: self.peer,
            state: Rc::clone(&self.state),
            terminated_tls: self.terminated_tls.clone(),
        }
    }

    /// The connection as the Gateway of a request sees it. On a shared address, the host of each
    /// request selects the Gateway, unless the server name of a handshake has done so.
    /// `None` if the request must be passed on to another shard, or if one has passed it on.
    #[inline]
    pub(crate) fn for_request(self: &Rc<Self>, parts: &Parts) -> Option<Rc<Self>> {
        let is_routed_by_host = if self.tls {
            self.state.shareable_handshake.get().is_some()
        } else {
            self.gateway.is_front()
        };
        if is_routed_by_host {
            self.for_host(parts)
        } else {
            Some(Rc::clone(self))
        }
    }

    /// A connection of a front as one of its members sees it.
    pub(crate) fn for_member(self: &Rc<Self>, member: Member) -> Rc<Self> {
        self.follow_member(&member.gateway.key);
        let views = self.views.get_or_init(Box::default);
        let mut last = views.member.borrow_mut();
        // Concurrent streams share the task and the socket, so one tenant would pay for the bytes of the other.
        let is_other_tenant = |last: &Rc<Self>| {
            !Arc::ptr_eq(&last.gateway.tenant.load(), &member.gateway.tenant.load())
                || self.state.has_request_tenant.get()
                    && !Arc::ptr_eq(&last.gateway, &member.gateway)
        };
        let is_other_remote = |passing: &Passing| {
            let (remote, own) = (passing.tenant.borrow(), member.gateway.tenant.load());
            remote.as_ref().is_some_and(|remote| remote.id != own.id)
        };
        if self.is_multiplexed()
            && (last.as_ref().is_some_and(is_other_tenant)
                || views.passing.get().is_some_and(|all| is_other_remote(all)))
            && let Err(refusal) = self.admit_second_tenant()
        {
            return self.refusing(refusal);
        }
        if last.as_ref().is_some_and(is_other_tenant) {
            self.mark_mixed();
        }
        last.take_if(|last| !Arc::ptr_eq(&last.gateway, &member.gateway));
        let connection = last.get_or_insert_with(|| {
            let socket = self.socket.for_member(&self.worker, member);
            let (client, admitted) = if self.has_mixed_streams() {
                (
                    Client {
                        socket,
                        ..self.client()
                    },
                    Ok(()),
                )
            } else {
                self.client().transfer_to_member(socket)
            };
            let connection = self.view_by_host(&client, client.config());
            connection
                .refusal
                .set(admitted.err().map(|refused| Refusal::Limit(refused.limit)));
            let front = Rc::downgrade(self);
            connection.socket.member_views.add(&connection, front);
            connection
        });
        Rc::clone(connection)
    }

    /// Lets a connection of HTTP/2 carry the streams of several tenants, as on a Gateway with guests.
    /// Only routing by host needs that: a proxy in front does not repeat a request after a 421.
    fn admit_second_tenant(&self) -> Result<(), Refusal> {
        if self.state.shareable_handshake.get().is_none() {
            return Err(Refusal::OtherTenant);
        }
        if !self.has_mixed_streams() {
            self.mark_mixed();
            if let Some(mixed) = self.state.mixed.get() {
                mixed.leave();
            }
            // These hops run at the cost of the first tenant.
            self.passing().http2.retain(|_, _| false);
        }
        Ok(())
    }

    /// Drops a result of [`Connection::for_member`] if it is the cached one.
    pub(super) fn forget_member(&self, view: &Rc<Self>) {
        if let Some(views) = self.views.get() {
            let mut last = views.member.borrow_mut();
            last.take_if(|last| Rc::ptr_eq(last, view));
        }
    }

    /// Notes the member of a request. The tables of one Gateway have different tenants, and a name can
    /// pass between them. So HTTP/2 does not refuse a request for another of them, but ends after it.
    pub(crate) fn follow_member(&self, member: &GatewayKey) {
        if !self.is_multiplexed() {
            return;
        }
        let views = self.views.get_or_init(Box::default);
        let mut last = views.last_member.borrow_mut();
        if last.as_ref() != Some(member)
            && let Some(before) = last.replace(member.clone())
            && before.whole() == member.whole()
        {
            self.retire();
            views.member.take();
            if let Some(passing) = views.passing.get() {
                passing.tenant.take();
            }
        }
    }

    /// The hops of a connection of a front.
    pub(crate) fn passing(&self) -> &Passing {
        let views = self.views.get_or_init(Box::default);
        views.passing.get_or_init(Box::default)
    }

    /// Gives a connection of a front to the tenant of a request that it passes on.
    pub(crate) fn admit_remote(&self, id: &TenantId) -> Result<(), Refusal> {
        let mut local = self.views.get_or_init(Box::default).member.borrow_mut();
        let mut remote = self.passing().tenant.borrow_mut();
        if self.is_multiplexed() {
            let local_tenant = local.as_ref().map(|view| &view.queue.tenant);
            if local_tenant
                .or(remote.as_ref())
                .is_some_and(|first| first.id != *id)
            {
                self.admit_second_tenant()?;
            }
            // With a local view, other streams are served here, so the budgets of the tenant must
            // still apply.
            if local.is_some() || self.has_mixed_streams() {
                return Ok(());
            }
        }
        // The next request for that member must take the connection back.
        *local = None;
        remote.take_if(|remote| remote.id != *id);
        let tenant = remote.get_or_insert_with(|| self.worker.shares.remote_tenant(id));
        let transferred = self.client().transfer_to_remote(tenant);
        transferred.map_err(|refused| Refusal::Limit(refused.limit))
    }

    /// Makes the request the last one if the connection is old.
    pub(crate) fn begin_passed_request(&self) -> PassedRequest<'_> {
        let (state, started) = (&*self.state, Instant::now());
        if started >= self.retires_at.get() {
            self.retire();
        }
        state.request_begun();
        PassedRequest { state, started }
    }

    /// A view of a connection of a front that refuses its request.
    pub(crate) fn refusing(&self, refusal: Refusal) -> Rc<Self> {
        let refusing = self.view_by_host(&self.client(), Arc::clone(&self.config));
        refusing.refusal.set(Some(refusal));
        refusing
    }

    /// A view that refuses a request which has waited for a shard since `started`, and counts it
    /// for its member.
    pub(crate) fn without_shard(&self, remote: &RemoteMember, started: Instant) -> Rc<Self> {
        let mut client = self.client();
        if let Some(stand_in) = remote.stand_in(&self.worker) {
            // A collector of the front's tenant must not get the requests of a member.
            let mut tracer = self.gateway.tracer();
            tracer.take_if(|tracer| matches!(tracer.exporter, Exporter::Tenant { .. }));
            stand_in.set_tracer(tracer);
            client.socket = self.socket.for_stand_in(stand_in);
        }
        let view = self.view_by_host(&client, Arc::clone(&self.config));
        view.refusal.set(Some(Refusal::NoShard));
        let views = view.views.get_or_init(Box::default);
        views.waits_since.set(Some(started));
        view
    }

    /// The time that [`Connection::without_shard`] has got.
    #[cold]
    pub(crate) fn waits_since(&self) -> Option<Instant> {
        self.views.get()?.waits_since.get()
    }

    /// Checks whether the connection can carry a request, and makes the request its last one if it is old.
    #[inline]
    pub(crate) fn begin_request(&self, now: Instant) -> Result<(), Refusal> {
        let account = &self.queue.tenant.account;
        let reconnects = account.reconnects.load(Ordering::Relaxed);
        if self.reconnects.replace(reconnects) != reconnects {
            let soon = now + RECONNECT_AFTER + self.worker.random_part(RECONNECT_WITHIN);
            self.retires_at.update(|at| at.min(soon));
        }
        if now >= self.retires_at.get() || self.refusal.get().is_some() {
            self.retire();
        }
        self.refusal.get().map_or(Ok(()), Err)
    }

    /// Admits or refuses a request. After `Ok(true)`, it counts as in flight, and [`crate::tenancy::budget::Account::end_request`] must follow.
    #[inline]
    pub(crate) fn admit_request(&self, now: Instant) -> Result<bool, Limit> {
        let account = &self.queue.tenant.account;
        // The budget comes first: what it refuses must not count as demand for more shards.
        let is_counted = account.admit_request(now)?;
        if self.queue.is_overloaded() {
            if is_counted {
                account.end_request();
            }
            return Err(account.refuse(Limit::FairShare));
        }
        Ok(is_counted)
    }

    /// An empty part of a quota, for a namespace of its tenant.
    pub(crate) fn part_of(&self, quota: &Arc<Quota>, namespace: &str) -> QuotaPart {
        quota
            .part(namespace)
            .of_tenant(self.queue.tenant.id.clone())
    }

    /// What stands for the namespace in quotas where the route is not at hand. All namespaces of a guest count as one there.
    pub(crate) fn quota_owner(&self) -> &str {
        self.guest
            .as_ref()
            .map_or(&self.gateway.key.namespace, |guest| &guest.tenant.label)
    }

    /// Makes the client open a new connection, by `Connection: close` or GOAWAY. Requests in progress continue.
    pub(crate) fn retire(&self) {
        self.state.must_end.set(true);
        if let Protocol::Multiplexed(streams) = &self.protocol {
            streams.retire();
        }
    }

    /// Whether the client must open a new connection for its next request.
    pub(crate) fn is_ending(&self) -> bool {
        self.worker.phase.get() != Phase::Serving
            || self.gateway.is_removed()
            // The socket of the front can drain alone, also that of an entry shard.
            || (self.socket.is_member && self.socket.has_reached(Phase::Draining))
            || self.state.must_end.get()
    }

    /// The address of the client for the log. It is formatted once, because that is slow.
    pub(crate) fn peer_text(&self) -> &str {
        self.peer_text
            .get_or_init(|| match (self.peer, self.forwarded.client.to_str()) {
                (SocketAddr::V4(peer), Ok(ip)) => {
                    [ip, ":", itoa::Buffer::new().format(peer.port())]
                        .concat()
                        .into()
                }
                _ => self.peer.to_string().into(),
            })
    }

    /// The HTTP version of a request as its client has sent it. Its head has another one after a conversion, and for HTTP/3.
    pub(crate) fn version(&self, parts: &Parts) -> Version {
        match &self.protocol {
            Protocol::Multiplexed(streams) if streams.are_of_quic => Version::HTTP_3,
            Protocol::Multiplexed(_) => Version::HTTP_2,
            Protocol::Http1(_) if parts.version == Version::HTTP_10 => Version::HTTP_10,
            Protocol::Http1(_) => Version::HTTP_11,
        }
    }

    /// [`Connection::version`] for logs, authorizers and processors.
    pub(crate) fn protocol_name(&self, parts: &Parts) -> &'static str {
        match self.version(parts) {
            Version::HTTP_3 => "HTTP/3",
            Version::HTTP_2 => "HTTP/2",
            Version::HTTP_10 => "HTTP/1.0",
            _ => "HTTP/1.1",
        }
    }

    pub(crate) fn is_multiplexed(&self) -> bool {
        matches!(self.protocol, Protocol::Multiplexed(_))
    }

    /// Forwards an interim response (1xx). Only the task of its request may call this.
    pub(crate) fn forward_interim(&self, head: &response::Parts) {
        match &self.protocol {
            Protocol::Http1(_)
                if head.status != http::StatusCode::CONTINUE
                    && !self.config.sends_hints_to_http1 => {}
            Protocol::Http1(client) => client.queue_interim(head),
            Protocol::Multiplexed(streams) => streams.queue_interim(head),
        }
    }

    /// Where connections with the client's login are kept. A client of HTTP/2 or HTTP/3 has no such place: it can be a proxy for many users.
    pub(crate) fn logins(&self) -> Option<&Logins> {
        (!self.is_multiplexed()).then_some(&self.state.logins)
    }
}

/// `Display` needs a thousand instructions for an IPv4 address.
fn header_value(address: IpAddr) -> HeaderValue {
    let value = match address {
        IpAddr::V4(address) => {
            let mut text = String::with_capacity("255.255.255.255.".len());
            for octet in address.octets() {
                text.push_str(itoa::Buffer::new().format(octet));
                text.push('.');
            }
            text.pop();
            HeaderValue::from_str(&text)
        }
        IpAddr::V6(address) => HeaderValue::from_str(&address.to_string()),
    };
    value.unwrap_or_else(|_| HeaderValue::from_static(""))
}
