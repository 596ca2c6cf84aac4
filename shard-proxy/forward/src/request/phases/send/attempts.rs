//! What happens between two attempts of a request: limits that depend on other requests, the wait, and the body.

use std::future::{Future, poll_fn};
use std::pin::pin;
use std::sync::atomic::Ordering;
use std::task::Poll;
use std::time::{Duration, Instant};

use api_snapshot::backend_settings::HashKey;
use api_snapshot::config::Retry;
use http::Method;
use shard_proxy_table::Rule;
use shard_proxy_table::head::request::Parts;
use shard_proxy_table::head::{AsValue, Headers};
use shard_proxy_table::step::{cookie, query_parameter};

use crate::base::cause::Cause;
use crate::base::stats::RetryRefusal;
use crate::base::timer::Timer;
use crate::headers::{X_FORWARDED_FOR, is_additional, mark_additional};
use crate::protocol::http1::Length;
use crate::protocol::request_body::{Recording, RequestBody};
use crate::request::phases::limits::Limits;
use crate::request::phases::retry::{Decision, Failure, RequestState, Retries, is_idempotent};
use crate::state::context::Connection;
use crate::upstream::{
    BackendHandle, EndpointBody, EndpointResponse, InFlight, Logins, RetryPermit, Reuse, fail_over,
    fingerprint,
};

/// Largest rest of a failed response that is discarded so that its connection can be used again, bytes.
const DISCARDED_BYTES_MAX: usize = 64 * 1024;

/// Largest body that is copied for `retry`, bytes. A longer one cannot be sent again after an endpoint has received a part.
const RECORDED_BYTES_MAX: usize = 64 * 1024;
/// The start of a body that is copied for an HTTP/2 endpoint: the first window of a stream, and the pieces that wait for it.
const RECORDED_FOR_HTTP2_BYTES_MAX: usize = 192 * 1024;

/// Longest wait for a new endpoint when all others have failed. Kubernetes usually announces one within 500 ms.
const ENDPOINT_WAIT_MAX: Duration = Duration::from_secs(1);
/// Time between two searches for a new endpoint.
const ENDPOINT_WAIT_STEP: Duration = Duration::from_millis(20);

/// Attempts on shared HTTP/2 connections. If an endpoint ends each connection after few requests, a request could be too late on all.
const SHARED_ATTEMPTS_MAX: u8 = 3;

/// The attempts of one request.
pub(super) struct Attempts<'a> {
    connection: &'a Connection,
    rule: &'a Rule<BackendHandle>,
    pub(super) backend: &'a BackendHandle,
    pub(super) retries: Retries<'a>,
    /// Endpoints that failed.
    tried: Vec<u64>,
    /// Whether the next attempt can use a connection that has served other requests.
    may_reuse: bool,
    /// Counts the current attempt in the backend's budget, if it is a retry.
    permit: Option<RetryPermit<'a>>,
    /// Whether the XBackendTrafficPolicy of the backend has refused a retry.
    pub(super) is_constrained: bool,
    is_empty: bool,
    /// Only for rules with `retry`, and for HTTP/2 endpoints.
    recording: Option<Recording>,
}

impl<'a> Attempts<'a> {
    /// `retry` is that of the rule or of its policy. With it, `body` is replaced by one that is also copied.
    pub(super) fn new(
        connection: &'a Connection,
        rule: &'a Rule<BackendHandle>,
        retry: Option<&'a Retry>,
        backend: &'a BackendHandle,
        headers: &Headers,
        body: &mut Option<RequestBody>,
    ) -> Self {
        let worker = &*connection.worker;
        // Otherwise, the retries of several shards would multiply. 0 attempts are a limit, which always applies.
        let retry = retry.filter(|retry| retry.attempts == 0 || !is_additional(headers));
        let is_empty = matches!(body, Some(RequestBody::Empty));
        let is_too_long = retry.is_some()
            && matches!(body.as_ref().map(RequestBody::length), Some(Length::Known(bytes)) if bytes > RECORDED_BYTES_MAX as u64);
        Self {
            connection,
            rule,
            backend,
            retries: Retries::new(retry),
            tried: Vec::new(),
            may_reuse: true,
            permit: None,
            is_constrained: false,
            is_empty,
            recording: match retry {
                Some(retry) if retry.attempts > 0 && !is_empty && !is_too_long => {
                    let memory = worker.retry_bytes.part(&rule.route.namespace);
                    Recording::begin(body, memory, RECORDED_BYTES_MAX)
                }
                _ => None,
            },
        }
    }

    /// Begins to copy a body for an HTTP/2 endpoint. Servers end their connections regularly, and refuse the requests that are on their way.
    pub(super) fn record_for_http2(&mut self, body: &mut Option<RequestBody>) {
        match &self.recording {
            Some(recording) => recording.raise_limit(RECORDED_FOR_HTTP2_BYTES_MAX),
            None if self.is_empty => {}
            None => {
                let memory = self
                    .connection
                    .worker
                    .retry_bytes
                    .part(&self.rule.route.namespace);
                self.recording = Recording::begin(body, memory, RECORDED_FOR_HTTP2_BYTES_MAX);
            }
        }
    }

    /// Continues with another backendRef if the current one has `failover`. The head has passed the filters of that one.
    #[cold]
    pub(super) fn fail_over(&mut self, position: &mut usize) {
        let backends = &self.rule.backends;
        let all = || {
            backends.iter().map(|backend| {
                let target = backend
                    .target
                    .as_ref()
                    .filter(|_| backend.filters.is_empty());
                (target, backend.weight.into())
            })
        };
        if let Some(other) = fail_over(
            &self.rule.route,
            all,
            *position,
            &self.tried,
            self.connection.worker.random(),
        ) && let Some(target) = &backends[other].target
        {
            (*position, self.backend) = (other, target);
        }
    }

    /// The connections that the next attempt can use.
    pub(super) fn reuse(&self, method: &Method) -> Reuse {
        match self.may_reuse {
            false if self.retries.count() >= SHARED_ATTEMPTS_MAX => Reuse::NotEvenShared,
            false => Reuse::Never,
            true if self.is_empty && is_idempotent(method) => Reuse::Any,
            true => Reuse::Safe,
        }
    }

    /// The endpoint at which the client has a login, unless an attempt has failed.
    #[inline]
    pub(super) fn endpoint_with_login(&self, logins: &Logins) -> Option<InFlight> {
        self.tried
            .is_empty()
            .then(|| logins.endpoint(self.backend))?
    }

    /// Chooses the endpoint for the next attempt.
    pub(super) fn choose(&mut self, parts: &Parts) -> Option<InFlight> {
        let Self {
            connection,
            backend,
            ..
        } = *self;
        let choose = |tried: &[u64]| {
            backend.choose_for(connection.worker.random(), tried, |key| {
                hash(key, connection, parts)
            })
        };
        let chosen = choose(&self.tried);
        if chosen.is_some() || self.tried.is_empty() || !self.retries.repeats_endpoints() {
            return chosen;
        }
        self.tried.clear();
        choose(&[])
    }

    /// Waits for an endpoint, if the backend is at its limit, is scaled to zero or is being replaced.
    #[cold]
    pub(super) async fn wait_for_endpoint(
        &mut self,
        limits: &Limits,
        parts: &Parts,
    ) -> Result<Option<InFlight>, Cause> {
        let Self {
            connection,
            backend,
            ..
        } = *self;
        if !backend.is_full(&self.tried) {
            if let Some(chosen) = self.wait_for_replacement(limits, parts).await {
                return Ok(Some(chosen));
            }
            if backend.is_asleep() {
                match self.rule.while_asleep() {
                    Some(filter) if filter.wakes => return Err(backend.wake_without_waiting()),
                    Some(_) => return Err(Cause::Asleep),
                    None => backend.wait_until_awake(limits.remaining()).await?,
                }
            }
        }
        match self.choose(parts) {
            None if backend.is_full(&self.tried) => {
                let place = connection
                    .worker
                    .queue_waits
                    .part(&self.rule.route.namespace);
                let (random, hash) = (connection.worker.random(), |key: &_| {
                    hash(key, connection, parts)
                });
                backend
                    .wait_for_place(place, limits.remaining(), random, &self.tried, hash)
                    .await
                    .map(Some)
            }
            chosen => Ok(chosen),
        }
    }

    /// Waits for an endpoint that has not failed yet. During a rollout, the old pod can refuse connections before the EndpointSlice names
    /// the new one. A backend whose endpoints have been down for longer gets no wait, so that its requests fail at once.
    async fn wait_for_replacement(&mut self, limits: &Limits, parts: &Parts) -> Option<InFlight> {
        if self.tried.is_empty() || !self.backend.has_just_failed(ENDPOINT_WAIT_MAX) {
            return None;
        }
        let mut place = self
            .connection
            .worker
            .retry_waits
            .part(&self.rule.route.namespace);
        if !place.grow(1) {
            self.connection
                .worker
                .stats
                .retry_refused(RetryRefusal::Waits);
            return None;
        }
        let time = limits.remaining().unwrap_or(ENDPOINT_WAIT_MAX);
        let until = Instant::now() + time.min(ENDPOINT_WAIT_MAX);
        while Instant::now() < until && !self.backend.is_asleep() {
            Timer::after(ENDPOINT_WAIT_STEP).await;
            if let Some(chosen) = self.choose(parts) {
                return Some(chosen);
            }
        }
        None
    }

    /// Prepares another attempt after a failure, and waits until it can begin.
    ///
    /// # Errors
    /// If the request must not be sent again. Contains `response`, which is then the result of the request.
    #[cold]
    pub(super) async fn prepare_retry(
        &mut self,
        failure: Failure,
        endpoint: u64,
        parts: &mut Parts,
        limits: &Limits,
        body: &mut Option<RequestBody>,
        response: Option<EndpointResponse>,
    ) -> Result<(), Option<EndpointResponse>> {
        self.permit = None;
        let recording = self.recording.as_ref();
        let request = RequestState {
            is_idempotent: is_idempotent(&parts.method),
            is_replayable: body.is_some()
                || self.is_empty
                || recording.is_some_and(Recording::is_replayable),
            remaining: limits.remaining(),
            random: self.connection.worker.random(),
        };
        let next = match self.retries.decide(failure, request) {
            Decision::Retry(next) => next,
            Decision::Stop => return Err(response),
            Decision::BodyLost => return Err(self.refuse(RetryRefusal::Body, response)),
        };
        if !next.wait.is_zero() {
            let mut place = self
                .connection
                .worker
                .retry_waits
                .part(&self.rule.route.namespace);
            if !place.grow(1) {
                return Err(self.refuse(RetryRefusal::Waits, response));
            }
            if body.is_none()
                && let Some(recording) = recording
            {
                recording.pause();
            }
            Timer::after(next.wait).await;
        }
        // Not before the wait: otherwise, a few requests with long waits would use the whole budget.
        if next.is_counted {
            self.permit = self.backend.retry_permit();
            self.is_constrained = self.permit.is_some() && !self.backend.constraint_permits_retry();
            if self.permit.is_none() || self.is_constrained {
                return Err(self.refuse(RetryRefusal::Budget, response));
            }
        }
        self.connection
            .worker
            .stats
            .retries
            .fetch_add(1, Ordering::Relaxed);
        if next.same_endpoint {
            self.may_reuse = false;
        } else {
            self.tried.push(endpoint);
        }
        // If the endpoint did not receive the whole request, its connection cannot be used again.
        let is_sent = self.is_empty || recording.is_some_and(Recording::is_sent);
        if let Some(response) = response.filter(|_| is_sent) {
            discard_received(response.body).await;
        }
        if body.is_none() {
            mark_additional(&mut parts.headers);
            *body = Some(recording.map_or(RequestBody::Empty, Recording::restart));
        }
        Ok(())
    }

    /// Counts a retry that a limit prevents. The endpoint that failed gets the rest of the request, because its response is the result.
    fn refuse(
        &self,
        cause: RetryRefusal,
        response: Option<EndpointResponse>,
    ) -> Option<EndpointResponse> {
        self.connection.worker.stats.retry_refused(cause);
        if let Some(recording) = &self.recording {
            recording.resume();
        }
        response
    }
}

/// The hash of the value that selects the endpoint; `None` if the request lacks it.
pub(in crate::request::phases) fn hash(
    key: &HashKey,
    connection: &Connection,
    parts: &Parts,
) -> Option<u64> {
    Some(match key {
        HashKey::ClientIp => fingerprint(
            parts
                .headers
                .get(&X_FORWARDED_FOR)
                .unwrap_or(connection.forwarded.client.as_value())
                .as_bytes(),
        ),
        HashKey::Header(name) => {
            fingerprint(parts.headers.get_all_ignoring_case(name).next()?.as_bytes())
        }
        HashKey::Cookie(name) => fingerprint(cookie(&parts.headers, name)?),
        HashKey::Query(name) => fingerprint(query_parameter(parts.uri.query(), name)?.as_bytes()),
        HashKey::Path => fingerprint(parts.uri.path().as_bytes()),
    })
}

/// Discards what has arrived of a response. If this is all, its connection can be used again.
async fn discard_received(body: EndpointBody) {
    let mut discarding = pin!(body.discard(DISCARDED_BYTES_MAX));
    poll_fn(|cx| {
        let _ = discarding.as_mut().poll(cx);
        Poll::Ready(())
    })
    .await;
}
