//! What each outcome of a request or a connection means for the owner of its route or listener. [pure]

mod connections;

use api_admin::Runbook;
use api_snapshot::responses::{Outcome, UnknownHost};
use shard_proxy_table::message::Cause;

/// The part of the requests from which a failure or a rate limit is a problem.
pub(crate) const FAILURE_RATIO_MIN: f64 = 0.05;
/// The same for other refusals. Scanners and mistyped passwords cause some all the time.
pub(crate) const REFUSAL_RATIO_MIN: f64 = 0.5;
/// Fewer errors in a minute are no problem, so that one request of a scanner does not mark a quiet route.
pub(crate) const ERRORS_MIN: u64 = 3;

/// The meaning of an outcome that is not a plain success.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Advice {
    pub(crate) cause: &'static str,
    /// Empty if nothing is wrong, or nothing is known.
    pub(crate) fix: &'static str,
    /// `None` if it is never a problem.
    pub(crate) threshold: Option<Threshold>,
    pub(crate) kind: ErrorKind,
}

/// From how many clients in a minute an outcome is a problem.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Threshold {
    pub(crate) ratio: f64,
    pub(crate) count: u64,
    /// Whether a healthy object can reach it too.
    pub(crate) is_warning: bool,
}

/// Whom an error concerns.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ErrorKind {
    /// Nothing serves the host or the path, so no route is affected.
    Unrouted,
    /// A TLS handshake, for whichever route it was meant.
    Handshake,
    /// A limit or a setting that refuses the clients of all routes alike.
    Admission,
    /// The same for the routes of one port.
    PortAdmission,
    /// Only the platform team can remove its cause.
    Platform(Runbook),
    /// A response that no client can use. A filter can have caused that as well as the backend.
    Content,
    Other,
}

impl ErrorKind {
    /// Whether an error of a listener is also one of its routes. A failed login, for example, is not.
    pub(crate) fn blocks_routes(self) -> bool {
        match self {
            Self::Handshake | Self::Admission | Self::PortAdmission | Self::Platform(_) => true,
            Self::Unrouted | Self::Content | Self::Other => false,
        }
    }
}

impl Threshold {
    const FAILURE: Self = Self {
        ratio: FAILURE_RATIO_MIN,
        count: ERRORS_MIN,
        is_warning: false,
    };
    const REFUSAL: Self = Self {
        ratio: REFUSAL_RATIO_MIN,
        ..Self::FAILURE
    };
    /// Stale DNS records send such clients too.
    const UNKNOWN_HOST: Self = Self {
        is_warning: true,
        ..Self::FAILURE
    };
    /// A backend refuses some requests by design, but hardly all.
    const BACKEND_REFUSAL: Self = Self {
        ratio: 0.95,
        count: 10,
        is_warning: true,
    };
}

/// `None` for a success.
pub(crate) fn of(outcome: &Outcome) -> Option<Advice> {
    let Some(flag) = outcome.flag.as_deref() else {
        return without_flag(outcome);
    };
    let known = if outcome.is_connection() {
        connections::of(flag, outcome)
    } else {
        let cause = Cause::ALL.iter().find(|cause| cause.flag() == flag);
        cause.map(|cause| of_request(*cause, outcome))
    };
    // A newer shard has further flags.
    Some(known.unwrap_or(Advice {
        cause: "the shard has answered",
        fix: "look the flag up in the manual",
        threshold: by_severity(outcome),
        kind: ErrorKind::Other,
    }))
}

fn by_severity(outcome: &Outcome) -> Option<Threshold> {
    if outcome.is_failure {
        Some(Threshold::FAILURE)
    } else {
        outcome.is_error().then_some(Threshold::REFUSAL)
    }
}

fn without_flag(outcome: &Outcome) -> Option<Advice> {
    let failure = outcome.is_failure.then_some(Threshold::FAILURE);
    let (cause, fix, threshold) = if !outcome.is_error() {
        return None;
    } else if outcome.backend.is_none() {
        let fix = "check the filters of the rule";
        ("a filter of the route has answered", fix, failure)
    } else if outcome.is_failure {
        let fix = "read the log of the backend. If a change has caused this, undo it";
        (
            "the backend itself has answered with an error",
            fix,
            failure,
        )
    } else {
        (
            "the backend itself has refused the request",
            "explain the request to see the host and the path that the backend gets, and read the log of the backend",
            Some(Threshold::BACKEND_REFUSAL),
        )
    };
    Some(Advice {
        cause,
        fix,
        threshold,
        kind: ErrorKind::Other,
    })
}

fn of_request(cause: Cause, outcome: &Outcome) -> Advice {
    if outcome.unknown_host == Some(UnknownHost::Unrouted) {
        return Advice {
            cause: "no route has this host",
            fix: "check hostnames and parentRefs of the route for this host. If you no longer serve the host, delete its DNS record",
            threshold: Some(Threshold::FAILURE),
            kind: ErrorKind::Unrouted,
        };
    }
    let (text, fix) = of_cause(cause);
    let threshold = match cause {
        _ if outcome.is_failure => Some(Threshold::FAILURE),
        Cause::RateLimited | Cause::OverBudget => Some(Threshold::FAILURE),
        // Only scanners for open proxies send it.
        Cause::NotServed => None,
        _ if fix.is_empty() || outcome.unknown_host == Some(UnknownHost::Unnamed) => None,
        Cause::NoListener => Some(Threshold::UNKNOWN_HOST),
        _ => by_severity(outcome),
    };
    let kind = match cause {
        Cause::NoListener | Cause::NoRoute => ErrorKind::Unrouted,
        Cause::Overloaded | Cause::NoResources | Cause::CutOff => {
            ErrorKind::Platform(Runbook::PoolSaturated)
        }
        Cause::OverBudget | Cause::ListenerClosed => ErrorKind::Admission,
        Cause::NoShard => ErrorKind::Platform(Runbook::ShardMissing),
        Cause::WrongCoding => ErrorKind::Content,
        _ => ErrorKind::Other,
    };
    Advice {
        cause: text,
        fix,
        threshold,
        kind,
    }
}

#[allow(clippy::too_many_lines)] // a table
fn of_cause(cause: Cause) -> (&'static str, &'static str) {
    match cause {
        Cause::NoListener => (
            "no listener has this host",
            "check the hostname of the listeners, and the Host header",
        ),
        Cause::ListenerClosed => (
            "the listener for this host cannot be served",
            "correct the problem in the status of the Gateway",
        ),
        Cause::NoRoute => (
            "no rule matches",
            "explain the request to see similar rules",
        ),
        Cause::AddressDenied => (
            "an IP allowlist or denylist refuses the client IP",
            "add the client IP to clientIPs.allow, or remove it from clientIPs.deny. If it is the address of your load balancer, set clientIP in a ClientPolicy",
        ),
        Cause::Unauthenticated => (
            "the request has no valid password, API key, token or session",
            "send valid credentials. For a token, the response header WWW-Authenticate has the reason",
        ),
        Cause::Forbidden => (
            "an authorization rule denies the request",
            "check the rules of authorization against the claims of the user",
        ),
        Cause::CrossSite => (
            "the CSRF protection refuses a request from another site",
            "add the origin to csrf.trustedOrigins",
        ),
        Cause::LoginRequired => (
            "a browser without a session is sent to the identity provider",
            "",
        ),
        Cause::LoginFailed => (
            "a browser has returned from the identity provider without its cookie, or too late",
            "allow cookies for this site, and open the page again",
        ),
        Cause::SessionTooLarge => (
            "the claims or tokens of a user do not fit into cookies",
            "remove long lists from oidc.claimHeaders, or turn off forwardAccessToken",
        ),
        Cause::IssuerFailed => (
            "the identity provider is not available, or has refused the gateway",
            "check the issuer, the client ID and the client secret of the SecurityPolicy",
        ),
        Cause::PasswordsBusy => (
            "too many unknown passwords wait for their check",
            "add a rate limit by ClientIP, or use a cheaper hash",
        ),
        Cause::RateLimited => (
            "a rate limit refuses the request",
            "raise the rate in rateLimits, or let clients wait for Retry-After",
        ),
        Cause::PolicyFailed => (
            "a policy is invalid, or lacks an object that it needs",
            "correct the problem in the status of the policy",
        ),
        Cause::EndpointsBusy => (
            "the circuit breaker is open, because all endpoints are at their limit of requests",
            "add pods, or raise limits.requests of the BackendPolicy",
        ),
        Cause::OriginDenied => (
            "CORS does not allow the origin",
            "add the origin to allowOrigins",
        ),
        Cause::Misdirected => (
            "the host belongs to another listener than the TLS connection",
            "let the client open a connection for this host",
        ),
        Cause::OverBudget => (
            "a rate limit of the tenant refuses the request",
            "ask the platform team to raise the budget in the Tenant",
        ),
        Cause::Overloaded => (
            "the shard is full, and the tenant needs more than its share",
            "ask the platform team for more shards or a higher weight",
        ),
        Cause::NoResources => (
            "the shard lacks file descriptors or memory for another connection",
            "ask the platform team to raise the limits of the shards",
        ),
        Cause::NoShard => (
            "none of the shards that serve this host answers",
            "ask the platform team to check these shards, and the network between all shards",
        ),
        Cause::WakeOverflow => (
            "too many requests wait for a backend that is scaled to zero",
            "keep one replica",
        ),
        Cause::WakeTimeout => (
            "a backend that is scaled to zero has not started in time",
            "read the Events of its Deployment, or raise shardway.dev/wake-timeout",
        ),
        Cause::Asleep => (
            "the backend is scaled to zero, and whileAsleep has answered",
            "",
        ),
        Cause::BadRequest => (
            "the request is malformed",
            "check its Host header and its header lines. If the client sends TLS or a PROXY header, use a listener that expects it",
        ),
        Cause::InvalidPath => (
            "the path or the query has %00, an incomplete escape or an unescaped special character",
            "let the client encode its URLs",
        ),
        Cause::BodyMalformed => (
            "a rule compares the request body, which is malformed or ambiguous",
            "send a body that is valid for its Content-Type, with each field once",
        ),
        Cause::EncodedSlash => (
            "the path has an encoded slash, which the ClientPolicy rejects",
            "correct the client, or change paths.encodedSlash of the ClientPolicy",
        ),
        Cause::AmbiguousPath => (
            "backends could read the path in different ways, for example because of %2F",
            "correct the client, or set paths in a ClientPolicy",
        ),
        Cause::HeadTooLarge => (
            "the URL and the request headers are too large",
            "let the clients send fewer or smaller cookies, or raise limits in a ClientPolicy",
        ),
        Cause::ClientTimeout => (
            "the client has sent its request too slowly",
            "raise the timeouts of the rule or of the ClientPolicy",
        ),
        Cause::BodyTooLarge => (
            "the request body is too large",
            "raise maxSize of the filter or of the TrafficPolicy",
        ),
        Cause::BodyEncoded => (
            "a rule compares the request body, which is compressed or not UTF-8",
            "send the body without a content coding",
        ),
        Cause::BuffersFull => (
            "the buffers of the namespace for bodies and authorizers are full",
            "lower maxSize of its filters",
        ),
        Cause::PathTooLong => (
            "the path is too long for a rewrite by a regular expression",
            "use the filter URLRewrite",
        ),
        Cause::Denied => (
            "the external authorizer has denied the request",
            "read the log of the authorizer",
        ),
        Cause::AuthorizerFailed => (
            "the external authorizer is unreachable or slow, or its response is invalid",
            "check the pods and the log of the authorizer",
        ),
        Cause::ProcessorAnswered => (
            "an external processor, such as a firewall, has answered the request",
            "read the log of the processor",
        ),
        Cause::ProcessorFailed => (
            "an external processor is unreachable or slow, or its answer is invalid",
            "check the pods and the log of the processor, and its timeout in the SecurityPolicy",
        ),
        Cause::RetryConstraint => (
            "an attempt has failed, and the retry budget is used up",
            "repair the backend, or raise retryConstraint",
        ),
        Cause::Loop => (
            "the routes lead back to a Gateway",
            "remove the loop from the backendRefs",
        ),
        Cause::TraceRefused => (
            "the method is TRACE, which Ingresses refuse as nginx does",
            "",
        ),
        Cause::NotServed => ("the method is CONNECT", "use a TCPRoute"),
        Cause::NoUpgrade => (
            "the client asks for a WebSocket or another upgrade, but the backend uses HTTP/2",
            "use a port that also speaks HTTP/1.1",
        ),
        Cause::InvalidBackend => (
            "a backendRef does not resolve",
            "correct the reference that the status of the route names",
        ),
        Cause::NoBackend => (
            "the rule has no backend with a weight above 0",
            "add a backendRef or a weight",
        ),
        Cause::FilterFailed => (
            "a filter cannot run",
            "correct the field that the status of the route names",
        ),
        Cause::NoEndpoint => (
            "the Service has no endpoint that is ready",
            "check the selector of the Service, and that its pods are ready",
        ),
        Cause::Overflow => (
            "the circuit breaker is open, because the endpoints have too many connections",
            "add pods, or raise limits.connections of the BackendPolicy",
        ),
        Cause::ConnectFailed => (
            "the connection to the backend is refused or times out",
            "check that the backend listens on the targetPort of the Service, and that no NetworkPolicy or firewall blocks the shards",
        ),
        Cause::UpstreamCertificate => (
            "the certificate of the backend does not pass its BackendTLSPolicy",
            "check the hostname and the CA in the BackendTLSPolicy, and the expiry of the certificate",
        ),
        Cause::UpstreamTls => (
            "the TLS handshake with the backend has failed",
            "check that this port speaks TLS, or remove the BackendTLSPolicy of its Service",
        ),
        Cause::Resolving => (
            "too many DNS names of the namespace are being resolved",
            "check the DNS server of its ExternalName Services",
        ),
        Cause::AddressRefused => (
            "routes must not reach the address of the backend",
            "use an address that the platform team permits",
        ),
        Cause::UpstreamClosed => (
            "the backend has closed the connection before its response",
            "read the log of the backend, which probably crashes. If it has begun to expect TLS instead, add a BackendTLSPolicy",
        ),
        Cause::UpstreamCancelled => (
            "the backend has cancelled the HTTP/2 stream",
            "read the log of the backend, and check its own timeouts",
        ),
        Cause::UpstreamOverloaded => (
            "the backend has refused the HTTP/2 stream, because it is overloaded",
            "add pods, or raise the limits of the backend's server",
        ),
        Cause::UpstreamReset => (
            "the backend has reset the HTTP/2 stream",
            "read the log of the backend",
        ),
        Cause::UpstreamProtocol => (
            "the response of the backend is malformed or has too large headers",
            "make large response headers, such as cookies, smaller, or correct the response. If the Service has changed, check its targetPort and the protocol of the port",
        ),
        Cause::UpstreamTimeout => (
            "the backend has not answered within the timeout",
            "find out why the backend is slow, or raise the timeouts of the rule or of the TrafficPolicy",
        ),
        Cause::CallDeadline => (
            "the deadline of the gRPC client has passed",
            "find out why the backend is slow, or raise the deadline in the client",
        ),
        Cause::UpstreamTruncated => (
            "the backend has closed the connection within its response",
            "read the log of the backend",
        ),
        Cause::WrongCoding => (
            "the header Content-Encoding names a compression that the body does not have, so clients cannot read it",
            "remove Content-Encoding from the filter or the policy that sets it, or correct the backend. To compress responses, use compression in a TrafficPolicy",
        ),
        Cause::UpstreamLimit => (
            "a response has reached a limit of the HTTP/2 connection to the backend",
            "check the backend for very large response headers. The platform team finds the name of the limit in the log of the shard",
        ),
        Cause::CutOff => (
            "the shard has closed the connection at the end of a drain, or for lack of memory",
            "ask the platform team for a longer drain or more memory",
        ),
        Cause::DownstreamClosed => (
            "the client has left before the end of the response",
            "if the latency is high, find out why the backend is slow",
        ),
    }
}
