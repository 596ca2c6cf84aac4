//! Finds the listener for a client that no HTTP rule counts, and counts the client there.

use std::error::Error;
use std::net::{IpAddr, SocketAddr};
use std::time::{Duration, UNIX_EPOCH};

use api::{BackendKey, RouteKey};
use api_snapshot::responses::{Outcome, Sample, UnknownHost};

use super::{Client, Socket, SocketProtocol, Worker};
use crate::base::cause::ConnectionCause;
use crate::base::listener_counts::Ending;
use crate::state::gateway::Gateway;

/// Characters of an error in a sample.
const ERROR_CHARS_MAX: usize = 300;

/// A client's connection, and how far it has got.
#[derive(Clone, Copy)]
pub(crate) struct Arrival<'a> {
    pub(crate) gateway: &'a Gateway,
    socket: &'a Socket,
    pub(crate) peer: SocketAddr,
    /// Empty if it has none, or has not sent it yet.
    pub(crate) server_name: &'a str,
    /// Its TCPRoute, TLSRoute or UDPRoute.
    pub(crate) route: Option<&'a RouteKey>,
    pub(crate) backend: Option<&'a BackendKey>,
}

impl<'a> Arrival<'a> {
    /// Creates the arrival of a client that has sent nothing yet.
    pub(crate) fn new(socket: &'a Socket, peer: SocketAddr) -> Self {
        Self {
            gateway: &socket.gateway,
            socket,
            peer,
            server_name: "",
            route: None,
            backend: None,
        }
    }

    pub(crate) fn with_name(self, server_name: &'a str) -> Self {
        Self {
            server_name,
            ..self
        }
    }

    fn sample(&self, error: Option<&(dyn Error + 'static)>) -> Sample {
        let scheme = match self.socket.protocol {
            SocketProtocol::Udp => "udp",
            _ if self.socket.is_tls() => "tls",
            _ => "tcp",
        };
        Sample {
            at_ms: unix_millis(),
            method: String::new(),
            url: format!(
                "{scheme}://{}:{}",
                self.server_name, self.socket.public_port
            ),
            client: self.peer.ip(),
            latency_ms: 0,
            policy: None,
            error: error.map(|error| sample_text(&error.to_string())),
            alert: error.and_then(received_alert),
        }
    }
}

impl Client {
    pub(crate) fn arrival(&self) -> Arrival<'_> {
        Arrival::new(&self.socket, self.peer)
    }
}

impl Worker {
    /// Counts a connection that the proxy ended or did not serve, for the metrics and for its listener.
    #[cold]
    pub(crate) fn count_failed_connection(
        &self,
        arrival: Arrival<'_>,
        cause: ConnectionCause,
        error: Option<&(dyn Error + 'static)>,
    ) {
        self.stats.connection_failed(cause);
        self.count_connection(arrival, Some(cause), error);
    }

    /// Counts a complete handshake, or an open tunnel. Failures are judged by their share of these.
    #[inline(never)]
    pub(crate) fn count_served_connection(&self, arrival: Arrival<'_>) {
        self.count_connection(arrival, None, None);
    }

    fn count_connection(
        &self,
        arrival: Arrival<'_>,
        cause: Option<ConnectionCause>,
        error: Option<&(dyn Error + 'static)>,
    ) {
        let (table, port) = (arrival.gateway.table.load(), arrival.socket.listener_port);
        let listener = match arrival.socket.protocol {
            SocketProtocol::Udp => table.datagram_listener(port),
            _ => table.listener_for(port, arrival.server_name),
        };
        // Without TLS, no client can name a host.
        let is_unnamed =
            cause.is_some() && arrival.socket.is_tls() && is_unnamed(arrival.server_name);
        let ending = Ending {
            gateway: &arrival.gateway.key,
            listener: listener.map(|listener| &listener.key),
            route: arrival.route,
            backend: arrival.backend,
            unknown_host: is_unnamed.then_some(UnknownHost::Unnamed),
            status: Outcome::CONNECTION,
            flag: cause.map(ConnectionCause::flag),
            is_failure: cause.is_some_and(ConnectionCause::is_failure),
        };
        let mut counters = self.stats.listeners.lock();
        counters.count(ending, Duration::ZERO, || arrival.sample(error));
    }
}

fn received_alert(error: &(dyn Error + 'static)) -> Option<u8> {
    let inner = error.downcast_ref::<std::io::Error>()?.get_ref()?;
    match inner.downcast_ref()? {
        rustls::Error::AlertReceived(alert) => Some((*alert).into()),
        _ => None,
    }
}

/// Shortens the text of an error for a sample.
pub(crate) fn sample_text(error: &str) -> String {
    error.chars().take(ERROR_CHARS_MAX).collect()
}

pub(crate) fn unix_millis() -> u64 {
    UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as u64
}

pub(super) fn is_unnamed(host: &str) -> bool {
    host.is_empty() || host.starts_with('[') || host.parse::<IpAddr>().is_ok()
}
