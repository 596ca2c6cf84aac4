//! Passes connections and requests to the guests of a Gateway, each as early as its tenant is known.
//!
//! | traffic | known at | tenant of |
//! |---|---|---|
//! | TCP, UDP | the accept | the route of the port |
//! | TLS | the ClientHello | the TLSRoute, or else the listener |
//! | HTTP | the match | the route, or else the listener |
//!
//! A *view* is a [`Connection`] with the queue and the limits of one tenant. All views of a socket share its state.

use std::rc::{Rc, Weak};
use std::sync::Arc;

use api::TenantId;

use super::seat::NoSeat;
use super::{Client, Connection, Protocol, Socket, SocketProtocol};
use crate::state::tls::TlsAction;
use crate::tenancy::budget::Limit;
use crate::tenancy::guests::Guest;
use crate::tenancy::scheduler::MixedTask;
use crate::tenancy::shares::{MIXED_TENANT, Tenant};

impl Socket {
    /// The tenant of its new connections.
    pub(crate) fn tenant(&self) -> Arc<Tenant> {
        self.port_guest().map_or_else(
            || self.gateway.tenant.load_full(),
            |guest| Arc::clone(&guest.tenant),
        )
    }

    /// The guest whose route gets all traffic of the port.
    #[inline(always)] // most Gateways have no guests
    pub(super) fn port_guest(&self) -> Option<Arc<Guest>> {
        self.gateway.has_guests().then(|| self.find_port_guest())?
    }

    #[inline(never)]
    fn find_port_guest(&self) -> Option<Arc<Guest>> {
        let table = self.gateway.table.load();
        let rule = match self.protocol {
            SocketProtocol::Tcp => {
                table.stream_rule(&self.gateway.tcp_listener(self.listener_port)?, "")
            }
            SocketProtocol::Udp => table.datagram_rule(self.listener_port),
            SocketProtocol::Http | SocketProtocol::Tls(_) => None,
        };
        self.gateway.guest(&rule?.route.namespace)
    }
}

impl Client {
    /// Counts a TLS connection for the guest that has its server name, before the handshake.
    pub(crate) fn transfer_to_guest(
        &self,
        server_name: &str,
        action: &TlsAction,
    ) -> Result<(), NoSeat> {
        let Some(guest) = self.guest_of(server_name, action) else {
            return Ok(());
        };
        self.worker.scheduler.queue(&guest.tenant).adopt_current();
        self.state.transfer(&self.worker, &guest.tenant, true)?;
        if !matches!(action, TlsAction::Http(..)) {
            let _ = self.state.tunnel_guest.set(guest);
        }
        Ok(())
    }

    fn guest_of(&self, server_name: &str, action: &TlsAction) -> Option<Arc<Guest>> {
        let gateway = &self.socket.gateway;
        let table = gateway.has_guests().then(|| gateway.table.load())?;
        let listener = &table
            .listener_for(self.socket.listener_port, server_name)?
            .key;
        let rule = match action {
            TlsAction::Http(..) => None,
            TlsAction::Tunnel(..) | TlsAction::Passthrough(_) => {
                table.stream_rule(listener, server_name)
            }
        };
        gateway.guest(rule.map_or(table.namespace_of(listener), |rule| &rule.route.namespace))
    }
}

impl Connection {
    /// Whether the tenant of a request is known only after its match.
    #[inline]
    pub(crate) fn has_tenant_by_route(&self) -> bool {
        self.gateway.has_guests() || self.state.has_request_tenant.get()
    }

    /// The connection as the tenant of a namespace sees it.
    pub(crate) fn view_for_namespace(self: &Rc<Self>, namespace: &str) -> Rc<Self> {
        let Some(guest) = self.gateway.guest(namespace) else {
            return Rc::clone(self);
        };
        let mut last = self.views.get_or_init(Box::default).guest.borrow_mut();
        last.take_if(|last| {
            last.guest
                .as_ref()
                .is_none_or(|of| !Arc::ptr_eq(of, &guest))
        });
        Rc::clone(last.get_or_insert_with(|| {
            let client = self.client();
            let tls = self
                .tls
                .then(|| self.server_name.as_deref().map(str::to_owned));
            let mut view = Self::with_guest(
                &client,
                client.config_for(&guest.tenant),
                tls,
                self.protocol.clone(),
                Some(guest),
            );
            view.is_selected_by_host = self.is_selected_by_host;
            let view = Rc::new(view);
            if self.is_selected_by_host {
                self.socket.member_views.add(&view, Weak::new());
            }
            view
        }))
    }

    /// Gives the connection and its task to the tenant of this view, for a request to one of its routes.
    ///
    /// # Errors
    /// If the tenant cannot have another connection.
    pub(crate) fn assign_to_tenant(&self) -> Result<(), Limit> {
        let (state, tenant) = (&self.state, &self.queue.tenant);
        let is_new = !state.has_request_tenant.get();
        let had_other_tenant = !Arc::ptr_eq(&state.tenant(), tenant);
        if had_other_tenant && (!is_new || self.has_stream_without_tenant()) {
            self.mark_mixed();
        }
        // Charges the start of the body. It has come with the head, before the socket had the byte rate of this tenant.
        if let Protocol::Http1(client) = &self.protocol
            && (had_other_tenant || state.mixed.get().is_some())
        {
            tenant.account.byte_delay(client.buffered_bytes() as u64);
        }
        self.queue.adopt_current();
        if self.has_mixed_streams() {
            return Ok(());
        }
        if let Err(refused) = state.transfer(&self.worker, tenant, is_new) {
            self.retire();
            return Err(refused.limit);
        }
        state.has_request_tenant.set(true);
        if let (true, Protocol::Multiplexed(streams)) = (is_new, &self.protocol) {
            streams.limit_changed();
        }
        Ok(())
    }

    /// Whether another request is in progress that began before the Gateway had guests.
    fn has_stream_without_tenant(&self) -> bool {
        self.state.requests() > 1 && !self.state.began_with_guests
    }

    /// Whether requests of several tenants can use the socket at the same time. Their bodies must then keep to the byte rates, not the socket.
    #[inline]
    pub(crate) fn has_mixed_streams(&self) -> bool {
        self.streams()
            .is_some_and(|streams| streams.are_mixed.get())
    }

    /// Whether bodies keep to the byte rates instead of the socket. A pause of a QUIC connection would also delay its acknowledgements.
    #[inline]
    pub(crate) fn throttles_bodies(&self) -> bool {
        self.streams()
            .is_some_and(|streams| streams.are_mixed.get() | streams.are_of_quic)
    }

    /// `None` for HTTP/1.1.
    #[inline]
    pub(crate) fn streams(&self) -> Option<&Rc<crate::protocol::streams::Streams>> {
        match &self.protocol {
            Protocol::Http1(_) => None,
            Protocol::Multiplexed(streams) => Some(streams),
        }
    }

    /// Notes that the connection gets a second tenant.
    pub(super) fn mark_mixed(&self) {
        let Self { worker, state, .. } = self;
        state.has_request_tenant.set(true);
        state.mixed.get_or_init(|| {
            let neutral = worker.shares.tenant(&TenantId::Tenant(MIXED_TENANT.into()));
            let first = worker.scheduler.queue(&state.tenant());
            if let Some(streams) = self.streams() {
                streams.are_mixed.set(true);
                // On a full shard, it keeps the place that it has.
                let _ = state.transfer(worker, &neutral, false);
            }
            Box::new(MixedTask::new(first, worker.scheduler.queue(&neutral)))
        });
    }
}
