//! The access log: one line for each request and each tunnel, target `access`.

mod line;

use std::borrow::Borrow;
use std::error::Error;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use api::{BackendKey, ObjectKey, RouteKey};
use api_snapshot::responses::Sample;
use http::StatusCode;

pub(crate) use self::line::{Line, X_REQUEST_ID};
use crate::base::cause::{Cause, ConnectionCause};
use crate::base::responses::RequestTarget;
use crate::base::stats::KnownMethod;
use crate::state::context::{
    Arrival, Client, Connection, RemoteMember, WithoutRule, Worker, unix_millis,
};
use crate::state::gateway::Gateway;
use crate::tenancy::sli::Fault;
use crate::upstream::BackendHandle;

/// An endpoint that closes a connection later has not refused it. Servers of one-way protocols, such
/// as syslog, close idle connections without ever sending a byte.
const REFUSAL_WITHIN: Duration = Duration::from_secs(5);

/// The record of a tunnel. Dropping it writes the log line and counts the tunnel's failure, if it has one.
pub(crate) struct TunnelRecord<'a> {
    client: &'a Client,
    started: Instant,
    pub(crate) cause: Option<ConnectionCause>,
    /// Whether the protocol of the client is known to need an answer.
    pub(crate) needs_answer: bool,
    bytes_received: u64,
    bytes_sent: u64,
    /// Only set if connections are logged.
    pub(crate) line: Option<Box<TunnelLine>>,
    /// The line of the request that has opened the tunnel. It is logged instead of `line`.
    request: Option<Box<Line>>,
    /// `None` for the tunnel of a request, which its HTTP rule has counted.
    destination: Option<Box<Destination>>,
}

/// Where a connection or a flow of datagrams is routed.
struct Destination {
    server_name: String,
    route: Option<RouteKey>,
    backend: Option<BackendKey>,
    is_counted: bool,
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
        let guest = client.state.tunnel_guest.get().map(AsRef::as_ref);
        client
            .socket
            .gateway
            .count(guest, |traffic| traffic.tunnel_begun(client.worker.index));
        client.state.request_begun();
        Self {
            client,
            started: Instant::now(),
            cause: None,
            needs_answer: false,
            bytes_received: 0,
            bytes_sent: 0,
            line: client.worker.logs_access().then(Box::default),
            request: None,
            destination: None,
        }
    }

    /// For a request that has switched its connection to another protocol. The request ends now; its line in the log is written when the
    /// tunnel ends, and contains the whole duration.
    pub(crate) fn upgraded(
        client: &'a Client,
        started: Instant,
        request: Option<Box<Line>>,
    ) -> Self {
        let mut record = Self::new(client);
        record.started = started;
        record.line = None;
        record.request = request;
        record
    }

    /// Notes the result of the routing, so that the route counts the tunnel.
    pub(crate) fn routed(
        &mut self,
        server_name: &str,
        route: Option<&RouteKey>,
        backend: Option<&BackendHandle>,
    ) {
        self.destination = Some(Box::new(Destination {
            server_name: server_name.to_owned(),
            route: route.cloned(),
            backend: backend.map(|backend| backend.key().clone()),
            is_counted: false,
        }));
    }

    /// Counts the tunnel as served, once. It can last for days, so its end would be too late.
    pub(crate) fn served(&mut self) {
        if let Some(destination) = &mut self.destination
            && !std::mem::replace(&mut destination.is_counted, true)
        {
            self.client.worker.count_served_connection(self.arrival());
        }
    }

    /// Notes how the copying has ended. An endpoint that takes a connection only to close it has
    /// served nothing, although the connection ends regularly.
    pub(crate) fn ended(
        &mut self,
        result: Result<(), ConnectionCause>,
        has_endpoint_ended_first: bool,
    ) {
        let is_refused = has_endpoint_ended_first && self.started.elapsed() < REFUSAL_WITHIN;
        let is_unanswered =
            self.bytes_sent == 0 && self.destination.is_some() && (is_refused || self.needs_answer);
        self.cause = match result {
            Ok(()) | Err(ConnectionCause::TunnelBroken) if is_unanswered => {
                Some(ConnectionCause::Unanswered)
            }
            _ => result.err(),
        };
    }

    fn arrival(&self) -> Arrival<'_> {
        let mut arrival = self.client.arrival();
        if let Some(destination) = &self.destination {
            arrival.server_name = &destination.server_name;
            arrival.route = destination.route.as_ref();
            arrival.backend = destination.backend.as_ref();
        }
        arrival
    }

    /// Counts bytes from the client and to it.
    pub(crate) fn passed(&mut self, received: u64, sent: u64) {
        let Client {
            worker,
            socket,
            state,
            ..
        } = self.client;
        let guest = state.tunnel_guest.get().map(AsRef::as_ref);
        socket.gateway.count(guest, |traffic| {
            traffic.tunnel_passed(worker.index, received, sent);
        });
        crate::tenancy::scheduler::with_current(|queue| queue.count_bytes(received, sent));
        self.bytes_received += received;
        self.bytes_sent += sent;
    }
}

impl Drop for TunnelRecord<'_> {
    fn drop(&mut self) {
        self.client.state.request_ended(Instant::now());
        if self.client.state.is_cut_off() {
            self.cause.get_or_insert(ConnectionCause::TunnelDrained);
        }
        let worker = &self.client.worker;
        match self.cause {
            Some(cause) => worker.count_failed_connection(self.arrival(), cause, None),
            // A flow of datagrams needs no reply.
            None => self.served(),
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
                tenant = &*self.client.state.tenant().label,
                trace_id = line.trace.map(|trace| tracing::field::display(trace.trace_id)),
                span_id = line.trace.map(|trace| tracing::field::display(trace.span_id)),
                protocol = line.protocol,
                user = line.user.as_deref(),
                request_id = line.request_id.as_deref(),
                user_agent = line.user_agent.as_deref(),
                headers = line.headers.as_ref().map(tracing::field::display),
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
            tenant = &*self.client.state.tenant().label,
            "tunnel"
        );
    }
}

pub(crate) fn route_name((route, rule): &(impl Borrow<RouteKey>, u16)) -> String {
    let route = route.borrow();
    if let Some(ingress) = api::ingress::source_name(&route.name) {
        return ["Ingress/", &route.namespace, "/", ingress].concat();
    }
    // `concat` and `format!` need more instructions, and each logged request calls this.
    let bytes = route.namespace.len() + route.name.len() + "/ rules[65535]".len();
    let mut name = String::with_capacity(bytes);
    name.push_str(&route.namespace);
    name.push('/');
    name.push_str(&route.name);
    name.push_str(" rules[");
    name.push_str(itoa::Buffer::new().format(*rule));
    name.push(']');
    name
}

pub(crate) fn policy_name(policy: &ObjectKey) -> String {
    match api::ingress::source_name(&policy.name) {
        Some(ingress) => format!("Ingress/{}/{ingress}", policy.namespace),
        None => format!("{}/{}/{}", policy.kind, policy.namespace, policy.name),
    }
}

pub(crate) fn micros(duration: Duration) -> u64 {
    u64::try_from(duration.as_micros()).unwrap_or(u64::MAX)
}

/// Counts and logs a connection that the proxy ended or did not serve.
pub(crate) fn connection_failed(
    worker: &Worker,
    arrival: Arrival<'_>,
    cause: ConnectionCause,
    error: Option<&(dyn Error + 'static)>,
) {
    worker.count_failed_connection(arrival, cause, error);
    let Arrival { gateway, peer, .. } = arrival;
    if !worker.logs_access() || !cause.is_logged() {
        tracing::debug!(gateway = gateway.label, %peer, flag = cause.flag(), error, "connection failed");
        return;
    }
    tracing::info!(target: "access", gateway = gateway.label, %peer, flag = cause.flag(), error, "connection");
}

/// Counts a TLS or QUIC connection that no shard of its member has accepted as one failed request.
/// Its requests never arrive, so the error budget would miss the outage otherwise.
pub(crate) fn count_without_shard(
    worker: &Worker,
    front: &Arc<Gateway>,
    remote: &RemoteMember,
    waited: Duration,
) {
    let gateway = remote.stand_in(worker).unwrap_or_else(|| Arc::clone(front));
    let tenant = gateway.tenant.load_full();
    let (traffic, is_slow) = (&gateway.own, tenant.stats.is_slow(waited));
    traffic.count_request(worker.index, Some(Fault::Platform), is_slow);
    if worker.config.deprecated_metrics {
        traffic.by_class.count(Cause::NoShard.status(), waited);
    }
    worker.scheduler.queue(&tenant).count_request();
}

/// Counts the failure of such a connection, and logs it with its member.
pub(crate) fn connection_without_shard(
    client: &Client,
    remote: &RemoteMember,
    server_name: &str,
    waited: Option<Duration>,
) {
    let cause = ConnectionCause::NoShard;
    let (worker, stand_in) = (&client.worker, remote.stand_in(&client.worker));
    let mut arrival = client.arrival().with_name(server_name);
    arrival.gateway = stand_in.as_deref().unwrap_or(arrival.gateway);
    worker.count_failed_connection(arrival, cause, None);
    if worker.logs_access() {
        tracing::info!(
            target: "access",
            gateway = %remote.member.key.whole(),
            peer = %client.peer,
            server_name,
            flag = cause.flag(),
            took_us = waited.map(micros),
            tenant = remote.tenant().map(tracing::field::display),
            "connection"
        );
    }
}

/// Counts and logs a request whose head the parser has refused.
pub(crate) fn head_refused(connection: &Connection, host: Option<&str>, cause: Cause) {
    let Connection {
        gateway, worker, ..
    } = connection;
    worker.stats.refused(cause);
    let request = WithoutRule {
        host: host
            .or(connection.server_name.as_deref())
            .unwrap_or_default(),
        status: cause.status(),
        cause: Some(cause),
        is_failure: false,
        latency: Duration::ZERO,
    };
    connection.count_without_rule(&request, || {
        let mut target = RequestTarget::EMPTY;
        target.set(request.host, "");
        Sample {
            at_ms: unix_millis(),
            method: KnownMethod::OTHER.label().to_owned(),
            url: target.url(connection.tls, connection.public_port),
            client: connection.peer.ip(),
            latency_ms: 0,
            policy: None,
            error: None,
            alert: None,
        }
    });
    gateway.own.count_request(worker.index, None, false);
    connection.queue.count_request();
    connection
        .queue
        .tenant
        .stats
        .of_worker(worker.index)
        .client_errors
        .fetch_add(1, Relaxed);
    worker
        .stats
        .durations
        .of_requests(KnownMethod::OTHER, connection.tls, cause.status())
        .record(Duration::ZERO);
    if worker.logs_access() {
        tracing::info!(
            target: "access",
            gateway = gateway.label,
            peer = %connection.peer,
            status = cause.status().as_u16(),
            flag = cause.flag(),
            tenant = &*connection.queue.tenant.label,
            "request"
        );
    }
}
