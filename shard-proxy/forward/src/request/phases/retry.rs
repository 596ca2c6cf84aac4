//! Decides whether a failed attempt is followed by another one: when, and at which endpoint. [pure]
//!
//! | failure | rule without `retry` | rule with `retry` |
//! |---|---|---|
//! | a shared connection closed before the request was sent | again, not counted | again, not counted |
//! | no connection | other endpoint | again |
//! | the endpoint states that it did not process the request | again | again |
//! | gRPC `UNAVAILABLE` without messages | no | again |
//! | the connection closed without a response | idempotent | idempotent, and a reused connection or code 502 |
//! | no response in time | no | idempotent |
//! | response with a status in `codes`, except 508 | no | again |
//!
//! "Idempotent" refers to the method (RFC 9110 section 9.2.2). So a POST is repeated only if no endpoint has processed it, or if the user lists
//! the status that an endpoint responds with. The exception is `UNAVAILABLE`: a gRPC server can also send it after it has done some work.
//! `send` applies the limits that depend on other requests, such as the backend's budget.
//!
//! Sources: gateway-api v1 `HTTPRouteRule.retry`, `HTTPRouteRetry`; GEP-1731.

use std::time::Duration;

use api_snapshot::config::Retry;
use http::{Method, StatusCode};
use shard_proxy_table::head::response;

/// Retries of a request whose rule has no `retry`.
const DEFAULT_RETRIES_MAX: u8 = 2;
/// Attempts that do not count, for one request.
const UNCOUNTED_MAX: u8 = 2;
/// Attempts after GOAWAY that do not count. A connection can end after few requests, so a request can be too late for several.
const UNCOUNTED_AFTER_GOAWAY_MAX: u8 = 20;
/// Default of `backoff`, as in Envoy. After a response, no wait is shorter: endpoints can respond with errors faster than with anything else.
const DEFAULT_BACKOFF: Duration = Duration::from_millis(25);
/// The wait doubles with each retry, up to this multiple of the first one.
const BACKOFF_FACTOR_MAX: u32 = 10;
/// The longest wait, which `backoff` cannot exceed either.
const BACKOFF_MAX: Duration = Duration::from_millis(Retry::BACKOFF_MS_MAX);

/// How an attempt failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Failure {
    /// The connection closed before the request was sent. `reused`: it had served other requests.
    Unsent { reused: bool },
    /// There is no connection to the endpoint.
    NotConnected,
    /// The endpoint states that it did not process the request.
    Refused,
    /// The endpoint has ended its HTTP/2 connection regularly, before it saw the request.
    GoAway,
    /// A gRPC server responded only that it is not available.
    Unavailable,
    /// The connection closed after the request was sent, without a response.
    Closed { reused: bool },
    /// No response in time.
    TimedOut,
    /// A response with this status, which `codes` contains.
    Status(StatusCode),
}

/// The state of a request after a failure.
#[derive(Debug, Clone, Copy)]
pub(super) struct RequestState {
    /// Whether its method is idempotent.
    pub(super) is_idempotent: bool,
    /// Whether all of it can be sent again.
    pub(super) is_replayable: bool,
    /// Time until it must end, if there is a limit.
    pub(super) remaining: Option<Duration>,
    /// A random number, so that requests that failed together are not repeated together.
    pub(super) random: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Decision {
    /// The failure is the result of the request.
    Stop,
    /// As [`Decision::Stop`], but only because a part of the request's body is not available any more.
    BodyLost,
    Retry(NextAttempt),
}

/// Another attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct NextAttempt {
    /// Whether the endpoint that failed is as good as any other.
    pub(super) same_endpoint: bool,
    pub(super) wait: Duration,
    /// Whether it counts as a retry. Otherwise, the endpoint had no load from the failed attempt.
    pub(super) is_counted: bool,
}

/// The retries of one request.
#[derive(Debug)]
pub(super) struct Retries<'r> {
    rule: Option<&'r Retry>,
    counted: u8,
    uncounted: u8,
}

impl<'r> Retries<'r> {
    /// `rule` is the `retry` of the request's rule.
    pub(super) fn new(rule: Option<&'r Retry>) -> Self {
        Self {
            rule,
            counted: 0,
            uncounted: 0,
        }
    }

    /// Number of attempts after the first one.
    pub(super) fn count(&self) -> u8 {
        self.counted + self.uncounted
    }

    /// Whether endpoints that failed get the request again when no other is left.
    pub(super) fn repeats_endpoints(&self) -> bool {
        self.rule.is_some()
    }

    /// The failure that a response means, if any.
    pub(super) fn failure_of(&self, head: &response::Parts) -> Option<Failure> {
        let rule = self.rule?;
        if is_grpc_unavailable(head) {
            return Some(Failure::Unavailable);
        }
        // The next attempt would run into the same loop.
        if head.status == StatusCode::LOOP_DETECTED {
            return None;
        }
        let is_listed = rule.codes.binary_search(&head.status.as_u16()).is_ok();
        is_listed.then_some(Failure::Status(head.status))
    }

    /// Decides what follows a failure, and counts the attempt that follows.
    pub(super) fn decide(&mut self, failure: Failure, request: RequestState) -> Decision {
        let uncounted_max = match failure {
            Failure::Unsent { reused: true } => UNCOUNTED_MAX,
            Failure::GoAway => UNCOUNTED_AFTER_GOAWAY_MAX,
            _ => 0,
        };
        if self.uncounted < uncounted_max && request.is_replayable {
            self.uncounted += 1;
            return Decision::Retry(NextAttempt {
                same_endpoint: true,
                wait: Duration::ZERO,
                is_counted: false,
            });
        }
        let retries_max = self.rule.map_or(DEFAULT_RETRIES_MAX, |rule| rule.attempts);
        if self.counted >= retries_max || !self.permits(failure, request.is_idempotent) {
            return Decision::Stop;
        }
        let wait = self.wait(failure, request.random);
        if request.remaining.is_some_and(|remaining| remaining <= wait) {
            return Decision::Stop;
        }
        if !request.is_replayable {
            return Decision::BodyLost;
        }
        self.counted += 1;
        Decision::Retry(NextAttempt {
            same_endpoint: match failure {
                Failure::Unsent { .. } | Failure::Refused | Failure::GoAway => true,
                // Endpoints close idle connections all the time.
                Failure::Closed { reused } => reused,
                Failure::NotConnected
                | Failure::Unavailable
                | Failure::TimedOut
                | Failure::Status(_) => false,
            },
            wait,
            is_counted: true,
        })
    }

    fn permits(&self, failure: Failure, is_idempotent: bool) -> bool {
        match failure {
            Failure::Unsent { .. } | Failure::NotConnected | Failure::Refused | Failure::GoAway => {
                true
            }
            Failure::Closed { reused } => {
                let is_listed = |rule: &Retry| rule.codes.contains(&502);
                is_idempotent && (reused || self.rule.is_none_or(is_listed))
            }
            Failure::TimedOut => is_idempotent && self.rule.is_some(),
            Failure::Unavailable | Failure::Status(_) => self.rule.is_some(),
        }
    }

    /// Grows exponentially from the rule's `backoff`, with up to 50% more at random. Never shorter than `backoff` (`HTTPRouteRetry.backoff`
    /// before v1.7).
    fn wait(&self, failure: Failure, random: u64) -> Duration {
        let Some(rule) = self.rule else {
            return Duration::ZERO;
        };
        let first = match rule.backoff_ms {
            Some(backoff) => Duration::from_millis(backoff),
            // Another endpoint probably accepts the connection.
            None if self.counted == 0 && failure == Failure::NotConnected => return Duration::ZERO,
            None => DEFAULT_BACKOFF,
        };
        let first = match failure {
            Failure::Unavailable | Failure::Status(_) => first.max(DEFAULT_BACKOFF),
            _ => first,
        };
        let factor = 1_u32.checked_shl(self.counted.into()).unwrap_or(u32::MAX);
        let wait = (first * factor.min(BACKOFF_FACTOR_MAX)).min(BACKOFF_MAX);
        wait + wait * (random % 512) as u32 / 1024
    }
}

/// RFC 9110 section 9.2.2.
pub(super) fn is_idempotent(method: &Method) -> bool {
    matches!(
        *method,
        Method::GET | Method::HEAD | Method::OPTIONS | Method::PUT | Method::DELETE | Method::TRACE
    )
}

/// Whether a gRPC server is not available (`HTTPRouteRetry`: "gRPC UNAVAILABLE"). A response that consists of headers only has no messages. But
/// the server may have processed a part of the call.
fn is_grpc_unavailable(head: &response::Parts) -> bool {
    let status = head.headers.get("grpc-status");
    status.is_some_and(|status| status == "14")
}

#[cfg(test)]
mod tests;
