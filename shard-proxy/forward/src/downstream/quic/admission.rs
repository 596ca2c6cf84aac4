//! Decides about the first packet of a connection.
//!
//! Anyone can forge its source. Such a packet must not use a budget for connections, so the client first gets a Retry (RFC 9000 section 8.1.2) wherever one could
//! apply. Elsewhere, a few handshakes at a time save this round trip.

use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use quinn_proto::{
    ConnectionError, ConnectionHandle, IdleTimeout, Incoming, MtuDiscoveryConfig, TransportConfig,
};

use super::link::{Link, Way};
use super::relay::PACKET_BYTES_MAX;
use super::{QuicPort, RECEIVE_WINDOW_BYTES, STREAM_WINDOW_BYTES, UNI_STREAMS_MAX, canonical};
use crate::base::cause::ConnectionCause;
use crate::base::config::ForwardConfig;
use crate::base::quic_events::QuicEvent;
use crate::protocol::http3::{Congestion, SharedSession};
use crate::state::context::{Arrival, Client, OpenConnection, Phase, Socket, TerminatedTls};
use crate::state::gateway::Gateway;

/// Silence after which a client with a running request counts as gone, in addition to the time for a PING.
const SILENCE_MAX: Duration = Duration::from_secs(60);

/// A connection on its port, from its first packet until this is dropped.
pub(crate) struct Admitted {
    port: Rc<QuicPort>,
    gateway: Arc<Gateway>,
    /// The first packet, until the task of the connection takes it.
    incoming: Option<Box<Incoming>>,
    way: Way,
    is_unproven: bool,
    began_after_stop: bool,
    /// Whether the port of its entry shard had stopped.
    is_late: bool,
}

impl QuicPort {
    /// Starts the task of a new connection, or answers without any state.
    pub(super) fn admit(
        self: &Rc<Self>,
        incoming: Incoming,
        way: Way,
        is_late: bool,
        now: Instant,
    ) {
        let (worker, socket) = (&self.worker, self.socket());
        let mut output = Vec::new();
        if self.refuses_all() {
            let refusal = self.endpoint.borrow_mut().refuse(incoming, &mut output);
            self.send(Some(way), &refusal, &output);
            return;
        }
        if !self.is_admitting() {
            // The client repeats its packet, and another shard gets it when this socket has closed.
            self.count(QuicEvent::Ignored);
            return self.endpoint.borrow_mut().ignore(incoming);
        }
        let is_unproven = !incoming.remote_address_validated();
        if is_unproven && (self.needs_proof(&socket) || !worker.unproven_handshakes.try_add(now)) {
            self.count(QuicEvent::Retry);
            let mut endpoint = self.endpoint.borrow_mut();
            match endpoint.retry(incoming, &mut output) {
                Ok(retry) => drop(self.send(Some(way), &retry, &output)),
                Err(error) => endpoint.ignore(error.into_incoming()),
            }
            return;
        }
        let peer = canonical(incoming.remote_address());
        let admitted = Admitted::new(self, incoming, way, is_late);
        let counted = match socket.tenant().account.take_connection() {
            Ok(()) if worker.pressure.is_high() => Err(ConnectionCause::Memory),
            Ok(()) => OpenConnection::admit(worker, &socket, peer),
            Err(_) => Err(ConnectionCause::OverBudget),
        };
        match counted {
            Ok(open) => {
                let state = open.state();
                let client = Client {
                    worker: Rc::clone(worker),
                    socket,
                    peer,
                    state: Rc::clone(&state),
                    terminated_tls: TerminatedTls::new(),
                };
                let queue = worker.scheduler.queue(&state.tenant());
                let serving = (self.serve)(open, client, admitted);
                let task = tokio::task::spawn_local(queue.schedule(serving));
                state.set_task(task.abort_handle(), None);
            }
            Err(cause) => worker.limit_reached(Arrival::new(&socket, peer), cause),
        }
        worker.open_connections.balance(worker);
    }

    /// The table of a Gateway that has moved gets no more changes, so it must not serve new clients for longer than over TCP.
    fn refuses_all(&self) -> bool {
        let socket = self.socket.borrow();
        let is_in_shard_drain =
            self.worker.phase.get() != Phase::Serving && !socket.gateway.is_removed();
        socket.has_reached(Phase::Closing) && !is_in_shard_drain
    }

    pub(super) fn is_admitting(&self) -> bool {
        !self.refuses_all() && (!self.is_stopped.get() || self.admits_after_stop())
    }

    /// Whether a forged packet could use something up. On a shared Gateway or address, the tenant is not known yet.
    fn needs_proof(&self, socket: &Socket) -> bool {
        let gateway = &socket.gateway;
        let table = gateway.table.load();
        let policy = table.port_policy(socket.listener_port);
        gateway.is_front()
            || gateway.has_guests()
            || gateway.tenant.load().account.limits_connections()
            || policy.is_some_and(|policy| policy.limits.connections_per_client.is_some())
            || self.worker.shares.is_half_full()
            || self.worker.pressure.is_high()
    }
}

impl Admitted {
    fn new(port: &Rc<QuicPort>, incoming: Incoming, way: Way, is_late: bool) -> Self {
        let admitted = Self {
            port: Rc::clone(port),
            gateway: Arc::clone(&port.socket().gateway),
            is_unproven: !incoming.remote_address_validated(),
            incoming: Some(Box::new(incoming)),
            way,
            is_late,
            began_after_stop: port.is_stopped.get(),
        };
        for counter in admitted.counters() {
            counter.fetch_add(1, Relaxed);
        }
        admitted
    }

    fn counters(&self) -> [&AtomicUsize; 3] {
        let QuicPort { group, worker, .. } = &*self.port;
        let by_start = match self.began_after_stop {
            true => &worker.shares.late_quic,
            false => &group.connections_before_stop,
        };
        [&group.connections, &self.gateway.quic_connections, by_start]
    }

    pub(crate) fn port(&self) -> &Rc<QuicPort> {
        &self.port
    }

    pub(super) fn link(&self, shared: &Rc<SharedSession>) -> Rc<Link> {
        Link::new(Rc::clone(shared), self.way, self.is_late)
    }

    /// Begins the handshake. Call it once, within [`super::with_chooser`].
    ///
    /// # Errors
    /// If the first packets are invalid, or the server name is refused.
    pub(crate) fn accept(
        &mut self,
        config: &ForwardConfig,
    ) -> Result<(ConnectionHandle, quinn_proto::Connection), ConnectionError> {
        // Another socket can have displaced the port while the task waited for its turn.
        let incoming = self.incoming.take_if(|_| !self.port.is_closed.get());
        let incoming = incoming.ok_or(ConnectionError::LocallyClosed)?;
        let mut settings = self.port.settings.clone();
        let mut transport = transport(config);
        if self.way.entry.is_some() {
            let mut discovery = MtuDiscoveryConfig::default();
            discovery.upper_bound(PACKET_BYTES_MAX);
            transport.mtu_discovery_config(Some(discovery));
        }
        settings.transport_config(Arc::new(transport));
        let mut output = Vec::new();
        let mut endpoint = self.port.endpoint.borrow_mut();
        let accepted = endpoint.accept(
            *incoming,
            Instant::now(),
            &mut output,
            Some(Arc::new(settings)),
        );
        accepted.map_err(|error| {
            if let Some(response) = error.response {
                self.port.send(Some(self.way), &response, &output);
            }
            error.cause
        })
    }

    /// The handshake has ended, which proves the address.
    pub(crate) fn connected(&self) {
        self.port.count(QuicEvent::Connected);
        if self.is_unproven {
            self.port.worker.unproven_handshakes.remove();
        }
    }
}

impl Drop for Admitted {
    fn drop(&mut self) {
        if let Some(incoming) = self.incoming.take() {
            let mut output = Vec::new();
            let refusal = self
                .port
                .endpoint
                .borrow_mut()
                .refuse(*incoming, &mut output);
            self.port.send(Some(self.way), &refusal, &output);
        }
        for counter in self.counters() {
            counter.fetch_sub(1, Relaxed);
        }
    }
}

fn transport(config: &ForwardConfig) -> TransportConfig {
    // Longer than the shard's own limits, which end a connection with a frame. Otherwise, a client could send a request into the void.
    let idle = config.idle_timeout().max(SILENCE_MAX) + config.ping_timeout;
    let mut transport = TransportConfig::default();
    transport
        .max_concurrent_bidi_streams(config.h2_streams_max.into())
        .max_concurrent_uni_streams(UNI_STREAMS_MAX.into())
        .max_idle_timeout(IdleTimeout::try_from(idle).ok())
        .stream_receive_window(STREAM_WINDOW_BYTES.into())
        .receive_window(RECEIVE_WINDOW_BYTES.into())
        .congestion_controller_factory(Arc::new(Congestion))
        .datagram_receive_buffer_size(None);
    transport
}
