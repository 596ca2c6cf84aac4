//! The access log: one line for each request and each tunnel, target `access`.

use std::error::Error;
use std::net::SocketAddr;
use std::rc::Rc;
use std::sync::Arc;
use std::time::{Duration, Instant};

use api::RouteKey;
use http::{HeaderMap, Method, StatusCode};

use crate::budget::Limit;
use crate::cause::{Cause, ConnectionCause};
use crate::context::{Client, Connection, Protocol, Worker};
use crate::gateway::Gateway;
use crate::grpc;

/// The record of a request. Dropping it writes the log line, so that no exit path can miss it.
pub(crate) struct RequestRecord {
    pub(crate) connection: Rc<Connection>,
    pub(crate) started: Instant,
    /// Set when the response is sent. If it is not, the client left before.
    pub(crate) status: Option<StatusCode>,
    pub(crate) cause: Option<Cause>,
    pub(crate) bytes_sent: u64,
    /// Whether the request is a gRPC call. If the proxy ends it, `status` is the HTTP status that other requests get, although the client
    /// receives 200 and a status of gRPC.
    pub(crate) is_grpc: bool,
    /// Status of the call, once it is known.
    pub(crate) grpc_status: Option<u8>,
    /// Whether it counts for `requestsInFlight` of its tenant.
    pub(crate) counts_as_in_flight: bool,
    /// Only set if requests are logged.
    pub(crate) line: Option<Box<Line>>,
}

/// Fields that only the log needs.
pub(crate) struct Line {
    pub(crate) peer: SocketAddr,
    pub(crate) method: Method,
    pub(crate) host: String,
    pub(crate) path: String,
    pub(crate) route: Option<(RouteKey, u16)>,
    pub(crate) upstream: Option<Arc<str>>,
    pub(crate) retries: u8,
    pub(crate) limit: Option<Limit>,
}

impl RequestRecord {
    /// Records the limit that has refused the request, and returns the cause for the client.
    pub(crate) fn refused(&mut self, limit: Limit) -> Cause {
        if let Some(line) = &mut self.line {
            line.limit = Some(limit);
        }
        match limit {
            Limit::FairShare => Cause::Overloaded,
            _ => Cause::OverBudget,
        }
    }

    /// Records the status of a gRPC call.
    pub(crate) fn received_trailers(&mut self, trailers: &HeaderMap) {
        if self.is_grpc {
            self.grpc_status = grpc::status(trailers);
        }
    }
}

impl Drop for RequestRecord {
    fn drop(&mut self) {
        let now = Instant::now();
        let took = now.saturating_duration_since(self.started);
        self.connection.state.request_ended(now);
        let tenant = &self.connection.queue.tenant;
        if self.counts_as_in_flight {
            tenant.account.end_request();
        }
        let status = self.status.unwrap_or_else(|| {
            self.cause = Some(Cause::DownstreamClosed);
            client_left()
        });
        let Connection {
            gateway, worker, ..
        } = &*self.connection;
        if let Protocol::Http2(streams) = &self.connection.protocol
            && matches!(self.cause, Some(Cause::DownstreamClosed))
        {
            streams.reset(took, worker.config.h2_resets_max);
        }
        gateway.record(worker.index, status, took);
        worker.stats.request_ended(self.cause);
        let Some(line) = self.line.take() else { return };
        tracing::info!(
            target: "access",
            gateway = gateway.label,
            peer = %line.peer,
            method = %line.method,
            host = line.host,
            path = line.path,
            route = line.route.as_ref().map(route_name),
            upstream = line.upstream.as_deref(),
            status = status.as_u16(),
            grpc_status = self.grpc_status,
            flag = self.cause.map(Cause::flag),
            tenant = line.limit.map(|_| tracing::field::display(&tenant.id)),
            limit = line.limit.map(Limit::label),
            bytes = self.bytes_sent,
            retries = line.retries,
            took_us = micros(took),
            "request"
        );
    }
}

/// The record of a tunnel. Dropping it writes the log line and counts the tunnel's failure, if it has one.
pub(crate) struct TunnelRecord<'a> {
    client: &'a Client,
    started: Instant,
    pub(crate) cause: Option<ConnectionCause>,
    bytes_received: u64,
    bytes_sent: u64,
    /// Only set if connections are logged.
    pub(crate) line: Option<Box<TunnelLine>>,
    /// The line of the request that has opened the tunnel. It is logged instead of `line`.
    request: Option<Box<Line>>,
}

/// Fields that only the log needs.
#[derive(Default)]
pub(crate) struct TunnelLine {
    pub(crate) server_name: Option<String>,
    pub(crate) route: Option<(RouteKey, u16)>,
    pub(crate) upstream: Option<Arc<str>>,
}

impl<'a> TunnelRecord<'a> {
    pub(crate) fn new(client: &'a Client) -> Self {
        client.socket.gateway.tunnel_begun(client.worker.index);
        client.state.request_begun();
        Self {
            client,
            started: Instant::now(),
            cause: None,
            bytes_received: 0,
            bytes_sent: 0,
            line: client.worker.logs_access().then(Box::default),
            request: None,
        }
    }

    /// For a request that has switched its connection to another protocol. The request ends now; its line in the log is written when the
    /// tunnel ends, and contains the whole duration.
    pub(crate) fn upgraded(client: &'a Client, mut request: RequestRecord) -> Self {
        let mut record = Self::new(client);
        record.started = request.started;
        record.line = None;
        record.request = request.line.take();
        record
    }

    /// Counts bytes from the client and to it.
    pub(crate) fn passed(&mut self, received: u64, sent: u64) {
        let Client { worker, socket, .. } = self.client;
        socket.gateway.tunnel_passed(worker.index, received, sent);
        self.bytes_received += received;
        self.bytes_sent += sent;
    }
}

impl Drop for TunnelRecord<'_> {
    fn drop(&mut self) {
        self.client.state.request_ended(Instant::now());
        if let Some(cause) = self.cause {
            self.client.worker.stats.connection_failed(cause);
        }
        if let Some(line) = self.request.take() {
            tracing::info!(
                target: "access",
                gateway = self.client.socket.gateway.label,
                peer = %line.peer,
                method = %line.method,
                host = line.host,
                path = line.path,
                route = line.route.as_ref().map(route_name),
                upstream = line.upstream.as_deref(),
                status = StatusCode::SWITCHING_PROTOCOLS.as_u16(),
                flag = self.cause.map(ConnectionCause::flag),
                bytes_received = self.bytes_received,
                bytes = self.bytes_sent,
                retries = line.retries,
                took_us = micros(self.started.elapsed()),
                "request"
            );
        }
        let Some(line) = self.line.take() else { return };
        tracing::info!(
            target: "access",
            gateway = self.client.socket.gateway.label,
            peer = %self.client.peer,
            server_name = line.server_name,
            route = line.route.as_ref().map(route_name),
            upstream = line.upstream.as_deref(),
            flag = self.cause.map(ConnectionCause::flag),
            bytes_received = self.bytes_received,
            bytes = self.bytes_sent,
            took_us = micros(self.started.elapsed()),
            "tunnel"
        );
    }
}

fn route_name((route, rule): &(RouteKey, u16)) -> String {
    format!("{}/{} rules[{rule}]", route.namespace, route.name)
}

fn micros(duration: Duration) -> u64 {
    u64::try_from(duration.as_micros()).unwrap_or(u64::MAX)
}

/// Counts and logs a connection that the proxy ended or did not serve.
pub(crate) fn connection_failed(
    worker: &Worker,
    gateway: &Gateway,
    peer: SocketAddr,
    cause: ConnectionCause,
    error: Option<&(dyn Error + 'static)>,
) {
    worker.stats.connection_failed(cause);
    if !worker.logs_access() || !cause.is_logged() {
        tracing::debug!(gateway = gateway.label, %peer, flag = cause.flag(), error, "connection failed");
        return;
    }
    tracing::info!(target: "access", gateway = gateway.label, %peer, flag = cause.flag(), error, "connection");
}

/// Counts and logs a request that hyper answered itself because its head is malformed.
pub(crate) fn head_refused(connection: &Connection, cause: Cause) {
    let Connection {
        gateway, worker, ..
    } = connection;
    worker.stats.refused(cause);
    gateway.record(worker.index, cause.status(), Duration::ZERO);
    if worker.logs_access() {
        tracing::info!(
            target: "access",
            gateway = gateway.label,
            peer = %connection.peer,
            status = cause.status().as_u16(),
            flag = cause.flag(),
            "request"
        );
    }
}

/// 499: nginx uses this status if the client left before the response.
fn client_left() -> StatusCode {
    StatusCode::from_u16(499).unwrap_or(StatusCode::BAD_REQUEST)
}
