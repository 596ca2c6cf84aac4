//! Time limits of a request.

use std::future::{Future, poll_fn};
use std::pin::Pin;
use std::task::Poll;
use std::time::{Duration, Instant};

use api_snapshot::config::Timeouts;

use crate::base::cause::Cause;
use crate::base::config::ForwardConfig;
use crate::base::reuse::ReusedRc;
use crate::base::timer::Timer;
use crate::protocol::request_body::Progress;
use crate::request::response_body::BodyLimits;
use crate::upstream::PATIENCE_MIN;

/// An attempt that took too long.
pub(super) struct Expired {
    pub(super) cause: Cause,
    /// Whether there was no progress for [`PATIENCE_MIN`].
    pub(super) is_silent: bool,
}

/// Time limits of one request.
pub(super) struct Limits {
    pub(super) upload: Option<ReusedRc<Progress>>,
    /// End of the request's own limit (gateway-api v1 `HTTPRouteTimeouts.request`).
    deadline: Option<Instant>,
    /// For one attempt, to the end of its response (`backendRequest`).
    attempt: Option<Duration>,
    /// Time without a byte from the endpoint. It does not apply if the rule sets a limit, even 0 (no limit).
    idle: Option<Duration>,
    /// Time after which the limits are checked again if none is set.
    client_idle: Duration,
    /// Whether `deadline` was set by the client of a gRPC call. The endpoint is then not at fault.
    is_client_deadline: bool,
    /// Whether `idle` applies to both sides together, as in a tunnel.
    has_shared_idle_limit: bool,
}

impl Limits {
    pub(super) fn new(
        timeouts: &Timeouts,
        started: Instant,
        upload: Option<ReusedRc<Progress>>,
        config: &ForwardConfig,
    ) -> Self {
        let set = |ms: Option<u64>| ms.filter(|ms| *ms > 0).map(Duration::from_millis);
        let own = timeouts.request_ms.is_some() || timeouts.backend_request_ms.is_some();
        // The owner of such a rule decides how long a request takes, for example for a body that is a channel with rare messages.
        if let Some(upload) = upload
            .as_ref()
            .filter(|_| own && !config.is_body_rate_of_tenant)
        {
            upload.lift_minimum_rate();
        }
        Self {
            upload,
            deadline: set(timeouts.request_ms).map(|limit| started + limit),
            attempt: set(timeouts.backend_request_ms),
            idle: (!own).then_some(config.upstream_idle_timeout),
            client_idle: config.client_idle_timeout,
            is_client_deadline: false,
            has_shared_idle_limit: false,
        }
    }

    /// Applies the deadline of a gRPC client, if it is earlier than that of the rule. `stream_idle` replaces the idle limits of both sides:
    /// streams can be silent for hours, and HTTP/2 detects when a peer has disappeared.
    #[cold]
    pub(super) fn apply_grpc(
        &mut self,
        timeout: Option<Duration>,
        started: Instant,
        stream_idle: Option<Duration>,
    ) {
        if let Some(deadline) = timeout.and_then(|timeout| started.checked_add(timeout))
            && self.deadline.is_none_or(|own| deadline < own)
        {
            self.deadline = Some(deadline);
            self.is_client_deadline = true;
        }
        if stream_idle.is_some() {
            self.idle = stream_idle;
            self.has_shared_idle_limit = true;
        }
    }

    /// Applies `timeouts.idle` of a policy, also beside the other limits. 0 lifts the limit.
    #[cold]
    pub(super) fn set_idle(&mut self, ms: u64) {
        self.idle = (ms > 0).then(|| Duration::from_millis(ms));
    }

    /// End of an attempt that begins now.
    pub(super) fn attempt(&self) -> Option<Instant> {
        match (self.attempt, self.deadline) {
            (Some(limit), Some(request)) => Some(request.min(Instant::now() + limit)),
            (Some(limit), None) => Some(Instant::now() + limit),
            (None, request) => request,
        }
    }

    /// Time until the request's own limit, if there is one.
    pub(super) fn remaining(&self) -> Option<Duration> {
        let deadline = self.deadline?;
        Some(deadline.saturating_duration_since(Instant::now()))
    }

    /// Whether the endpoint waits for the client.
    pub(super) fn waits_for_client(&self) -> bool {
        self.upload.as_deref().is_some_and(Progress::is_awaited)
    }

    /// The limits for the response's body, for an attempt that ends at `until`.
    pub(super) fn of_body(self, until: Option<Instant>) -> BodyLimits {
        BodyLimits {
            upload: self.upload,
            idle: self.idle,
            until,
        }
    }

    /// Runs one attempt up to the response's head. It ends at `hard` at the latest. Without any progress, it ends after the idle
    /// limit of the side that causes the wait: the client or the endpoint. `is_http2` describes the endpoint: then the
    /// body has no minimum rate.
    pub(super) async fn apply<F: Future>(
        &self,
        hard: Option<Instant>,
        is_http2: bool,
        mut attempt: Pin<&mut F>,
    ) -> Result<F::Output, Expired> {
        let begun = Instant::now();
        loop {
            let idle = self.idle_limit(begun, is_http2).map(|(until, _)| until);
            let until = match (idle, hard) {
                (Some(idle), Some(hard)) => Some(idle.min(hard)),
                (idle, hard) => idle.or(hard),
            };
            // Without any limit, check again from time to time: the client may start to cause the wait.
            let mut until = until.unwrap_or_else(|| Instant::now() + self.client_idle);
            // The client can also reach its limit before the longer one of the endpoint ends.
            if self.upload.is_some() && self.idle.is_some_and(|idle| idle > self.client_idle) {
                until = until.min(Instant::now() + self.client_idle);
            }
            let mut timer = Timer::new(until, until.saturating_duration_since(begun));
            let done = poll_fn(|cx| match attempt.as_mut().poll(cx) {
                Poll::Ready(done) => Poll::Ready(Some(done)),
                Poll::Pending => Pin::new(&mut timer).poll(cx).map(|()| None),
            });
            if let Some(done) = done.await {
                return Ok(done);
            }
            if hard.is_some_and(|hard| hard <= until) {
                let is_client_deadline = self.is_client_deadline && hard == self.deadline;
                return Err(self.expired(
                    begun,
                    match is_client_deadline {
                        true => Cause::CallDeadline,
                        false => Cause::UpstreamTimeout,
                    },
                ));
            }
            // If there was progress, or the other side causes the wait now, the limit is later.
            if let Some((until, cause)) = self.idle_limit(begun, is_http2)
                && until <= Instant::now()
            {
                return Err(self.expired(begun, cause));
            }
        }
    }

    /// The end of an attempt that began at `begun`.
    fn expired(&self, begun: Instant, cause: Cause) -> Expired {
        let upload = self.upload.as_deref();
        let moved = upload.map_or(begun, Progress::last).max(begun);
        Expired {
            cause,
            is_silent: moved.elapsed() >= PATIENCE_MIN,
        }
    }

    /// When an attempt that began at `begun` ends if nothing changes, and the side that causes the wait.
    fn idle_limit(&self, begun: Instant, is_http2: bool) -> Option<(Instant, Cause)> {
        match self.upload.as_deref() {
            Some(upload) if upload.is_awaited() && !self.has_shared_idle_limit => {
                Some((upload.client_limit(is_http2), Cause::ClientTimeout))
            }
            upload => {
                let moved = upload.map_or(begun, Progress::last).max(begun);
                self.idle
                    .map(|limit| (moved + limit, Cause::UpstreamTimeout))
            }
        }
    }
}
