//! What is recorded about a request: metrics, the line in the access log, and the span.

use std::net::IpAddr;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::thread::LocalKey;
use std::time::{Duration, Instant};

use api::{BackendKey, ObjectKey};
use api_snapshot::responses::Sample;
use api_telemetry::metrics::DurationHistogram;
use http::{HeaderMap, StatusCode};
use shard_proxy_table::Rule;
use shard_proxy_table::head::request::Parts;
use shard_proxy_table::head::{AsValue, Headers};
use shard_proxy_table::message::content_coding::DeclaredCoding;
use shard_proxy_table::step::{Permit, ResponseHooks};

use crate::base::cause::Cause;
use crate::base::responses::{self, FinishedRequest, RequestTarget};
use crate::base::reuse::{FreeList, Reusable, Reused, ReusedRc};
use crate::base::stats::KnownMethod;
use crate::protocol::grpc;
use crate::protocol::request_body::Progress;
use crate::request::footprint;
use crate::request::log::{Line, TunnelRecord, micros, policy_name, route_name};
use crate::request::processor::AwaitingResponse;
use crate::request::span::{Ended, RequestSpan};
use crate::state::context::{Client, Connection, Protocol, WithoutRule, sample_text, unix_millis};
use crate::tenancy::budget::Limit;
use crate::tenancy::sli::Fault;
use crate::tenancy::throttle::Throttle;
use crate::upstream::BackendHandle;

/// One request in this many counts for the histograms of the added time and of the backend's time.
const TIMED_EVERY: u64 = 16;

/// The record of a request. Dropping it counts, logs and traces the request, so that no exit path can miss it.
pub(crate) struct RequestRecord {
    pub(crate) connection: Rc<Connection>,
    pub(crate) started: Instant,
    /// Set when the response is sent. If it is not, the client left before.
    pub(crate) status: Option<StatusCode>,
    pub(crate) cause: Option<Cause>,
    bytes_sent: u64,
    /// What the head of the response says about its body, until the first bytes were compared.
    declared_coding: Option<DeclaredCoding>,
    /// It becomes the cause only at the end, so that it hides no other one.
    has_wrong_coding: bool,
    /// For the response, if the socket is shared with the streams of other tenants.
    pub(crate) throttle: Throttle,
    /// Whether the request is a gRPC call. If the proxy ends it, `status` is the HTTP status that other requests get, although the client
    /// receives 200 and a status of gRPC.
    pub(crate) is_grpc: bool,
    /// Status of the call, once it is known.
    pub(crate) grpc_status: Option<u8>,
    /// Whether it counts for `requestsInFlight` of its tenant.
    counts_as_in_flight: bool,
    pub(crate) admission: Admission,
    pub(crate) method: KnownMethod,
    pub(crate) rule: Option<Arc<Rule<BackendHandle>>>,
    /// The position in `rule` of the backend for the last attempt.
    pub(crate) backend: Option<u8>,
    pub(crate) target: RequestTarget,
    /// The client IP, if a ClientPolicy takes it from a header.
    pub(crate) forwarded_client: Option<IpAddr>,
    /// The policy that has refused or answered the request.
    pub(crate) policy: Option<Box<ObjectKey>>,
    /// What its flag and its status do not say about an error. Only its sample has this text.
    pub(crate) error: Option<Box<str>>,
    /// Progress of the request's body, until the response begins.
    pub(crate) upload: Option<ReusedRc<Progress>>,
    /// What the steps of the request do with its response.
    pub(crate) hooks: Option<ResponseHooks<BackendHandle>>,
    /// The last processor that waits for the response. Only with `hooks`.
    pub(crate) processors: Option<Box<AwaitingResponse>>,
    /// For the field `concurrency` of a policy.
    pub(crate) permit: Option<Box<Permit>>,
    /// Time from the end of the request to the head of the response.
    latency: Duration,
    /// Whether a timeout is the fault of the client.
    pub(crate) is_timeout_of_client: bool,
    /// `None` for most requests, because each reading of the clock has a cost.
    timing: Option<Timing>,
    pub(crate) span: Option<Box<RequestSpan>>,
    /// Only set if the request is logged or traced.
    pub(crate) line: Option<Box<Line>>,
}

/// What the tenant of a request has decided about it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Admission {
    Open,
    /// The tenant has admitted or refused it.
    Decided,
    /// The tenant has admitted it for one of its rules, and has got its connection.
    ForRule,
}

/// How the time until the head of the response is divided.
struct Timing {
    sent_at: Instant,
    added: Duration,
    /// Set when the response begins.
    backend: Option<Duration>,
    is_in_histograms: bool,
}

thread_local! {
    static RECORDS: FreeList = const { FreeList::new() };
}

impl Reusable for RequestRecord {
    const FREE: &'static LocalKey<FreeList> = &RECORDS;
}

impl responses::RequestDetails for RequestRecord {
    fn tenant_key(&self) -> usize {
        Arc::as_ptr(&self.connection.queue.tenant).addr()
    }

    fn backend(&self) -> Option<&BackendKey> {
        let backends = &self.rule.as_ref()?.backends;
        let backend = backends.get(usize::from(self.backend?))?;
        Some(backend.target.as_ref()?.key())
    }

    fn sample(&self) -> Sample {
        let connection = &self.connection;
        Sample {
            at_ms: unix_millis(),
            method: self.method.label().to_owned(),
            url: self.target.url(connection.tls, connection.public_port),
            client: self.forwarded_client.unwrap_or(connection.peer.ip()),
            latency_ms: self.latency.as_millis().try_into().unwrap_or(u32::MAX),
            policy: self.policy.as_deref().cloned(),
            error: self.error.as_deref().map(sample_text),
            alert: None,
        }
    }
}

impl RequestRecord {
    /// Begins a request. If it gets a span, its header `traceparent` refers to that span afterwards.
    #[inline]
    pub(crate) fn new(
        connection: &Rc<Connection>,
        parts: &mut Parts,
        is_grpc: bool,
    ) -> Reused<Self> {
        let started = Instant::now();
        let span = connection
            .gateway
            .tracer()
            .and_then(|tracer| RequestSpan::start(tracer, connection, parts));
        let is_logged = connection.worker.logs_access();
        // On the heap, because it moves with the response.
        Reused::new(Self {
            started,
            status: None,
            cause: None,
            bytes_sent: 0,
            declared_coding: None,
            has_wrong_coding: false,
            throttle: Throttle::default(),
            is_grpc,
            grpc_status: None,
            counts_as_in_flight: false,
            admission: Admission::Open,
            method: KnownMethod::of(&parts.method),
            rule: None,
            backend: None,
            target: RequestTarget::EMPTY,
            forwarded_client: None,
            policy: None,
            error: None,
            upload: None,
            hooks: None,
            processors: None,
            permit: None,
            latency: Duration::ZERO,
            timing: None,
            is_timeout_of_client: false,
            line: (span.is_some() || is_logged)
                .then(|| Box::new(Line::of(connection, parts, is_logged))),
            span,
            connection: Rc::clone(connection),
        })
    }

    /// Admits the request for the tenant of `connection`.
    #[inline]
    pub(crate) fn admit(&mut self) -> Result<(), Cause> {
        self.admission = Admission::Decided;
        self.counts_as_in_flight = self
            .connection
            .admit_request(self.started)
            .map_err(|limit| self.refused(limit))?;
        Ok(())
    }

    /// Passes the request to the tenant of a view. Another tenant than before must admit it again.
    pub(crate) fn set_view(&mut self, view: Rc<Connection>) {
        if !Arc::ptr_eq(&view.queue.tenant, &self.connection.queue.tenant) {
            if std::mem::take(&mut self.counts_as_in_flight) {
                self.connection.queue.tenant.account.end_request();
            }
            self.admission = Admission::Open;
        }
        self.connection = view;
    }

    /// Counts bytes of the response's body.
    #[inline]
    pub(crate) fn count_sent(&mut self, bytes: usize) {
        self.bytes_sent += bytes as u64;
        self.connection.queue.count_bytes(0, bytes as u64);
        self.throttle.passed(bytes);
    }

    /// Notes a body that does not have its declared coding. Call it before [`Self::count_sent`].
    #[inline]
    pub(crate) fn check_coding(&mut self, data: &[u8]) {
        if let Some(coding) = self.declared_coding {
            self.declared_coding = None;
            // If the first bytes were spliced, this process has not seen them.
            self.has_wrong_coding = self.bytes_sent == 0 && coding.is_refuted_by(data);
        }
    }

    /// The request now waits for its backend.
    #[inline]
    pub(crate) fn sending(&mut self) {
        let is_in_histograms = self.connection.worker.random().is_multiple_of(TIMED_EVERY);
        if is_in_histograms || self.line.is_some() {
            let sent_at = Instant::now();
            let added = sent_at - self.started + self.connection.queue.take_wait();
            self.timing = Some(Timing {
                sent_at,
                added,
                backend: None,
                is_in_histograms,
            });
        }
    }

    /// The head of the response is ready.
    #[inline]
    pub(crate) fn responding(&mut self, status: StatusCode, headers: &Headers) {
        let now = Instant::now();
        self.status = Some(status);
        self.declared_coding = DeclaredCoding::of_response(status, headers);
        self.set_latency(now);
        if let Some(timing) = &mut self.timing {
            let wait = self.connection.queue.take_wait();
            timing.added += wait;
            timing.backend = Some((now - timing.sent_at).saturating_sub(wait));
        }
        if let Some(span) = &mut self.span {
            span.read_headers(headers);
        }
    }

    /// A slow upload does not make a request slow.
    #[inline]
    fn set_latency(&mut self, now: Instant) {
        let Some(upload) = self.upload.take() else {
            self.latency = now - self.started;
            return;
        };
        let uploaded_at = if upload.is_awaited() || upload.failure().is_some() {
            now
        } else {
            upload.last()
        };
        self.latency = now - uploaded_at;
        // A time limit includes the upload. The side that has used most of the time has caused its expiry.
        self.is_timeout_of_client = uploaded_at - self.started > self.latency;
    }

    /// Ends a request that has switched its connection to another protocol. The tunnel writes the line in the log.
    pub(crate) fn into_tunnel(mut self, client: &Client) -> TunnelRecord<'_> {
        let mut logged = self.line.clone().filter(|line| line.is_logged);
        if let Some(line) = &mut logged {
            line.trace = self.span.as_ref().map(|span| span.context);
        }
        if let Some(line) = &mut self.line {
            line.is_logged = false;
        }
        if let Some(guest) = &self.connection.guest {
            let _ = client.state.tunnel_guest.set(Arc::clone(guest));
        }
        TunnelRecord::upgraded(client, self.started, logged)
    }

    #[inline]
    fn count(&self, status: StatusCode, fault: Option<Fault>, is_slow: bool, took: Duration) {
        let Connection {
            gateway,
            worker,
            queue,
            guest,
            tls,
            ..
        } = &*self.connection;

        let route = self.rule.as_ref().map(|rule| &rule.counters);
        if let Some(rule) = &self.rule {
            rule.counters.count(fault.is_some(), is_slow);
            let finished = FinishedRequest {
                status: status.as_u16(),
                grpc_status: self.grpc_status,
                cause: self.cause,
                backend: self.backend,
                is_failure: fault.is_some(),
                latency: self.latency,
            };
            worker.stats.responses.lock().count(rule, self, finished);
        } else {
            self.count_without_rule(status, fault.is_some());
        }
        gateway.count(guest.as_deref(), |traffic| {
            traffic.count_request(worker.index, fault, is_slow);
        });
        queue.count_request();
        if guest.is_some() {
            queue.count_as_guest(fault.is_some(), is_slow);
        }
        // A gRPC call without a route gets 200, and a waiting page can have any status.
        if status == StatusCode::TOO_MANY_REQUESTS || self.cause == Some(Cause::Asleep) {
            route.iter().for_each(|route| route.count_deferred());
        } else if status == StatusCode::NOT_FOUND || self.cause == Some(Cause::NoRoute) {
            route.iter().for_each(|route| route.count_not_found());
            gateway
                .not_found
                .fetch_add(1, std::sync::atomic::Ordering::Relaxed);
        } else if status.is_client_error() {
            route.iter().for_each(|route| route.count_refused());
        }
        if worker.config.deprecated_metrics {
            gateway.count(guest.as_deref(), |traffic| {
                traffic.by_class.count(status, took);
            });
        }

        let (tenant, durations) = (
            queue.tenant.stats.of_worker(worker.index),
            &worker.stats.durations,
        );
        if status.is_client_error() {
            tenant.client_errors.fetch_add(1, Relaxed);
        }
        self.observe(&tenant.latency, self.latency);
        self.observe(durations.of_requests(self.method, *tls, status), took);
        if let Some(Timing {
            added,
            backend: Some(backend),
            is_in_histograms: true,
            ..
        }) = &self.timing
        {
            self.observe(&durations.added, *added);
            self.observe(&durations.backend, *backend);
        }
    }

    #[cold]
    #[inline(never)]
    fn count_without_rule(&self, status: StatusCode, is_failure: bool) {
        let (connection, host) = (&self.connection, self.target.host());
        let request = WithoutRule {
            host,
            status,
            cause: self.cause,
            is_failure,
            latency: self.latency,
        };
        connection.count_without_rule(&request, || {
            let mut sample = responses::RequestDetails::sample(self);
            // The owner of the listener reads the sample, but the request can be meant for a guest or
            // for a member of the shared address.
            if connection.gateway.has_guests() || connection.gateway.is_front() {
                let mut target = RequestTarget::EMPTY;
                target.set(host, "/*");
                sample.url = target.url(connection.tls, connection.public_port);
            }
            sample
        });
    }

    /// Notes the target of a request that is refused before its head is checked, so that the refusal
    /// counts for its listener.
    #[cold]
    #[inline(never)]
    pub(crate) fn note_unchecked_target(&mut self, parts: &Parts) {
        if let Some(authority) = crate::host::authority(parts)
            && let Some(host) = crate::host::matched(authority.as_value())
        {
            self.target.set(&host, parts.uri.path());
        } else if let Some(name) = &self.connection.server_name {
            self.target.set(name, "");
        }
    }

    #[inline]
    fn observe(&self, histogram: &DurationHistogram, value: Duration) {
        histogram.record(value);
        // Exemplars must lead to traces that the platform team has.
        if let Some(span) = &self.span
            && span.is_for_platform()
        {
            histogram.set_exemplar(value, span.context);
        }
    }

    fn log(&self, ended: &Ended<'_>) {
        let line = ended.line;
        // A ClientPolicy can take the client from a header, which has no port.
        let forwarded = (line.peer != self.connection.peer).then(|| line.peer.ip().to_string());
        tracing::info!(
            target: "access",
            message = "request",
            gateway = self.connection.gateway.label,
            peer = forwarded.as_deref().unwrap_or_else(|| self.connection.peer_text()),
            method = line.method.as_str(),
            host = line.host,
            path = line.path,
            route = line.route.as_ref().map(route_name),
            upstream = line.upstream.as_deref(),
            status = ended.status.as_u16(),
            grpc_status = self.grpc_status,
            flag = self.cause.map(Cause::flag),
            tenant = &*self.connection.queue.tenant.label,
            limit = line.limit.map(Limit::label),
            bytes = self.bytes_sent,
            retries = line.retries,
            took_us = micros(ended.took),
            backend_us = ended.backend_time.map(micros),
            fault = ended.fault.map(Fault::label),
            trace_id = self.span.as_ref().map(|span| tracing::field::display(span.context.trace_id)),
            span_id = self.span.as_ref().map(|span| tracing::field::display(span.context.span_id)),
            bytes_received = line.upload.as_ref().map_or(0, |upload| upload.received_bytes()),
            policy = self.policy.as_deref().map(policy_name),
            protocol = line.protocol,
            user = line.user.as_deref(),
            request_id = line.request_id.as_deref(),
            user_agent = line.user_agent.as_deref(),
            headers = line.headers.as_ref().filter(|_| self.knows_credential_headers()).map(tracing::field::display),
        );
    }

    /// An invalid policy does not say which header has its key. On a shared address, a request without a route can be meant for another Gateway.
    fn knows_credential_headers(&self) -> bool {
        let is_shared = self.connection.socket.is_member || self.connection.gateway.is_front();
        // A request can also be refused before it reaches such a policy.
        let may_have_invalid_policy = self.cause.is_some_and(|cause| {
            cause == Cause::PolicyFailed
                || self.connection.gateway.table.load().has_invalid_policy()
        });
        !may_have_invalid_policy
            && (!is_shared || self.rule.is_some() || self.cause == Some(Cause::NoRoute))
    }

    /// Records the limit that has refused the request, and returns the cause for the client.
    pub(crate) fn refused(&mut self, limit: Limit) -> Cause {
        self.admission = Admission::Decided;
        if let Some(line) = &mut self.line {
            line.limit = Some(limit);
        }
        match limit {
            Limit::FairShare => Cause::Overloaded,
            _ => Cause::OverBudget,
        }
    }

    /// Adds the time for which the request has waited for a shard, and returns the cause for the
    /// client.
    #[cold]
    pub(crate) fn found_no_shard(&mut self) -> Cause {
        self.admission = Admission::Decided;
        self.started = self.connection.waits_since().unwrap_or(self.started);
        Cause::NoShard
    }

    /// Whether the response is an error of the proxy itself. Authorizers and processors write their own responses.
    pub(crate) fn is_own_error(&self) -> bool {
        self.cause
            .is_some_and(|cause| !matches!(cause, Cause::Denied | Cause::ProcessorAnswered))
    }

    /// Records the status of a gRPC call.
    pub(crate) fn received_trailers(&mut self, trailers: &HeaderMap) {
        if self.is_grpc {
            self.grpc_status = grpc::status_of_trailers(trailers);
        }
    }
}

impl Drop for RequestRecord {
    fn drop(&mut self) {
        let now = Instant::now();
        let took = now.saturating_duration_since(self.started);
        let status = self.status.unwrap_or_else(|| {
            self.cause = Some(Cause::DownstreamClosed);
            // Otherwise, a backend that hangs would have no bad requests if its clients give up first.
            self.set_latency(now);
            client_left()
        });
        if self.has_wrong_coding && status.is_success() && !self.is_grpc {
            self.cause.get_or_insert(Cause::WrongCoding);
        }
        let connection = &*self.connection;
        if self.cause == Some(Cause::DownstreamClosed) && connection.state.is_cut_off() {
            self.cause = Some(Cause::CutOff);
            connection.state.is_loss_reported.set(true);
        }
        connection.state.request_ended(now);
        if self.counts_as_in_flight {
            connection.queue.tenant.account.end_request();
        }
        if let Protocol::Multiplexed(streams) = &connection.protocol
            && self.cause == Some(Cause::DownstreamClosed)
        {
            streams.reset(took, connection.worker.config.h2_resets_max);
        }
        let is_slow = connection.queue.tenant.stats.is_slow(self.latency);
        let fault = match self.cause {
            Some(Cause::UpstreamTimeout) if self.is_timeout_of_client => None,
            Some(Cause::UpstreamCancelled) if self.is_grpc => None,
            Some(Cause::CallDeadline) if is_slow => Some(Fault::Backend),
            cause => Fault::of(status, self.grpc_status, cause),
        };
        self.count(status, fault, is_slow, took);
        if connection.queue.wants_footprint()
            && let Some(rule) = &self.rule
        {
            let host = self.target.host();
            let footprint = footprint::of_request(connection, host, rule, self.backend);
            connection.queue.set_footprint(footprint);
        }
        connection.worker.stats.request_ended(self.cause);
        let Some(line) = &self.line else { return };
        let ended = Ended {
            line,
            status,
            sent_status: self.status.map(|status| match self.grpc_status {
                Some(_) => StatusCode::OK,
                None => status,
            }),
            fault,
            took,
            grpc_status: self.grpc_status,
            cause: self.cause,
            bytes_sent: self.bytes_sent,
            backend_time: self.timing.as_ref().and_then(|timing| timing.backend),
        };
        if line.is_logged {
            self.log(&ended);
        }
        if let Some(span) = self.span.take() {
            span.end(connection, &ended);
        }
    }
}

/// 499: nginx uses this status if the client left before the response.
fn client_left() -> StatusCode {
    StatusCode::from_u16(499).unwrap_or(StatusCode::BAD_REQUEST)
}
