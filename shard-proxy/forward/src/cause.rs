//! Why the proxy itself answered or ended a request or a connection. Requests use the names of Envoy's response flags.

use std::io;

use http::StatusCode;

macro_rules! causes {
    ($($(#[$doc:meta])* $name:ident = $flag:literal, $status:ident, $text:literal;)*) => {
        /// A cause.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub(crate) enum Cause { $($(#[$doc])* $name),* }

        impl Cause {
            pub(crate) const ALL: &[Self] = &[$(Self::$name),*];

            /// Short code for log and metric.
            pub(crate) fn flag(self) -> &'static str {
                match self { $(Self::$name => $flag),* }
            }

            /// Status that the client gets, when nothing was sent yet.
            pub(crate) fn status(self) -> StatusCode {
                match self { $(Self::$name => StatusCode::$status),* }
            }

            /// What the client reads.
            pub(crate) fn text(self) -> &'static str {
                match self { $(Self::$name => $text),* }
            }
        }
    };
}

causes! {
    /// No listener of the port takes the host.
    NoListener = "NFCF", NOT_FOUND, "no listener for this host\n";
    /// No route takes the request.
    NoRoute = "NR", NOT_FOUND, "no route for this request\n";
    /// A policy does not allow the client's address.
    AddressDenied = "AD", FORBIDDEN, "this client address is not allowed\n";
    /// A preflight request from an origin that the filter CORS does not allow.
    OriginDenied = "OD", FORBIDDEN, "requests from this origin are not allowed\n";
    /// The host belongs to another listener than the server name of the TLS handshake.
    Misdirected = "MDR", MISDIRECTED_REQUEST, "host does not belong to this connection\n";
    /// The tenant has used up a budget.
    OverBudget = "RL", TOO_MANY_REQUESTS, "this gateway has used up its budget\n";
    /// The shard is full, and the tenant needs more than its share.
    Overloaded = "OM", SERVICE_UNAVAILABLE, "this gateway is overloaded\n";
    /// The shard lacks file descriptors or memory for a connection to the endpoint.
    NoResources = "LRE", SERVICE_UNAVAILABLE, "this gateway cannot open another connection\n";
    /// Too many requests wait for a backend at zero.
    WakeOverflow = "WO", SERVICE_UNAVAILABLE, "this backend is starting, and too many requests wait for it\n";
    /// A backend at zero got no endpoint in time.
    WakeTimeout = "WT", GATEWAY_TIMEOUT, "this backend did not start within shardway.dev/wake-timeout of its Service\n";
    /// The request is malformed.
    BadRequest = "DPE", BAD_REQUEST, "malformed request\n";
    /// A backend may read the path as that of another rule.
    AmbiguousPath = "AP", BAD_REQUEST, "the path contains %2F, %5C, ; or //, and another route would take it in decoded form\n";
    /// The request has more header lines than it may.
    HeadTooLarge = "HTL", REQUEST_HEADER_FIELDS_TOO_LARGE, "too many header lines\n";
    /// The client stopped sending the request, within its head or its body.
    ClientTimeout = "SI", REQUEST_TIMEOUT, "request did not arrive in time\n";
    /// The body exceeds the limit of a filter.
    BodyTooLarge = "BTL", PAYLOAD_TOO_LARGE, "the body of the request is too large\n";
    /// A rule compares the body, which is compressed or not UTF-8.
    BodyEncoded = "BE", UNSUPPORTED_MEDIA_TYPE, "the body must be UTF-8 without a content coding\n";
    /// A rule compares the body, which is malformed or ambiguous.
    BodyMalformed = "BM", BAD_REQUEST, "the body or its type is malformed, or has a field twice or in another case\n";
    /// The namespace has used its part of the memory for buffered bodies and calls of authorizers.
    BuffersFull = "BF", SERVICE_UNAVAILABLE, "too many requests wait for their bodies or for an authorizer\n";
    /// The path is too long for a rewrite by a regular expression.
    PathTooLong = "PTL", URI_TOO_LONG, "the path is too long\n";
    /// The authorizer has denied the request. The client gets its response.
    Denied = "UAEX", FORBIDDEN, "the authorizer has denied the request\n";
    /// The authorizer gave no complete and valid response in time.
    AuthorizerFailed = "UAF", SERVICE_UNAVAILABLE, "the authorizer of this request is not available\n";
    /// An attempt failed, and the XBackendTrafficPolicy of the backend permits no retry.
    RetryConstraint = "URX", SERVICE_UNAVAILABLE, "this backend failed, and its retry budget is used up\n";
    /// The request has passed too many shards.
    Loop = "LD", LOOP_DETECTED, "the routes of this request lead back to a gateway\n";
    /// The proxy is not a forward proxy.
    NotServed = "NSV", NOT_IMPLEMENTED, "CONNECT is not served\n";
    /// The client wants to switch to another protocol, for example to WebSocket, but HTTP/2 endpoints cannot.
    NoUpgrade = "NUP", NOT_IMPLEMENTED, "this backend uses HTTP/2, which cannot switch to another protocol\n";
    /// The backendRef does not resolve.
    InvalidBackend = "IB", INTERNAL_SERVER_ERROR, "backend reference does not resolve\n";
    /// A filter that could not be resolved.
    FilterFailed = "FF", INTERNAL_SERVER_ERROR, "a filter of this route or listener cannot be served\n";
    /// No endpoint takes requests.
    NoEndpoint = "UH", SERVICE_UNAVAILABLE, "no endpoint for this backend\n";
    /// Too many connections to the endpoint.
    Overflow = "UO", SERVICE_UNAVAILABLE, "too many connections to this backend\n";
    /// No endpoint could be connected to.
    ConnectFailed = "UF", SERVICE_UNAVAILABLE, "cannot connect to this backend\n";
    /// The certificate of the endpoint does not satisfy the BackendTLSPolicy.
    UpstreamCertificate = "UCV", SERVICE_UNAVAILABLE, "the certificate of this backend has expired, or has another name or authority than its policy requires\n";
    /// The TLS handshake with the endpoint failed for another reason.
    UpstreamTls = "UTH", SERVICE_UNAVAILABLE, "the TLS handshake with this backend failed\n";
    /// Too many names of the backend's namespace are being resolved.
    Resolving = "UDO", SERVICE_UNAVAILABLE, "too many names of this backend's namespace are being resolved\n";
    /// Routes must not reach the address of the endpoint.
    AddressRefused = "UAR", BAD_GATEWAY, "the address of this backend is not allowed\n";
    /// The endpoint ended the connection before its response's head.
    UpstreamClosed = "UC", BAD_GATEWAY, "backend closed the connection\n";
    /// The endpoint's response is malformed.
    UpstreamProtocol = "UPE", BAD_GATEWAY, "backend sent a malformed response\n";
    /// The endpoint did not answer in time.
    UpstreamTimeout = "UT", GATEWAY_TIMEOUT, "backend did not answer in time\n";
    /// The endpoint did not answer within the time that the client of a gRPC call had set.
    CallDeadline = "DE", GATEWAY_TIMEOUT, "the deadline of the client has passed\n";
    /// The endpoint ended the connection within its response's body.
    UpstreamTruncated = "UR", BAD_GATEWAY, "";
    /// The client went away before the end of the response.
    DownstreamClosed = "DC", BAD_REQUEST, "";
}

macro_rules! connection_causes {
    ($($(#[$doc:meta])* $name:ident = $flag:literal;)*) => {
        /// Why the proxy ended a connection or did not serve it.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub(crate) enum ConnectionCause { $($(#[$doc])* $name),* }

        impl ConnectionCause {
            pub(crate) const ALL: &[Self] = &[$(Self::$name),*];

            /// Short name for log and metric.
            pub(crate) fn flag(self) -> &'static str {
                match self { $(Self::$name => $flag),* }
            }
        }
    };
}

connection_causes! {
    /// Too many connections are open.
    Limit = "limit";
    /// The tenant has more than its share of the connections. A new one was refused, or an open one was closed for other
    /// tenants.
    TenantLimit = "tenant_limit";
    /// The tenant has used up a budget for connections.
    OverBudget = "budget";
    /// Too many connections from one client address.
    ClientLimit = "client_limit";
    /// `accept` failed because file descriptors or memory are exhausted. The connection waits; each attempt counts.
    Accept = "accept";
    /// The PROXY header is missing, malformed or late, or the peer may not send one.
    ProxyProtocol = "proxy_protocol";
    /// The TLS handshake failed.
    Tls = "tls";
    /// The TLS handshake did not end in time.
    TlsTimeout = "tls_timeout";
    /// The client left during the TLS handshake, as probes of load balancers do.
    TlsLeft = "tls_left";
    /// No request began in time.
    NoRequest = "no_request";
    /// An HTTP/2 client reset too many requests too soon.
    Resets = "resets";
    /// An HTTP/2 client did not read its responses, or read them too slowly.
    Unread = "unread";
    /// The process used nearly all of its memory, and this connection held more than others.
    Memory = "memory";
    /// No listener of the port takes the server name.
    NoListener = "no_listener";
    /// The listener has no rule for the connection.
    NoRoute = "no_route";
    /// A policy does not allow the client's address.
    AddressDenied = "address_denied";
    /// The backendRef does not resolve, or the rule has no backend with a weight.
    InvalidBackend = "invalid_backend";
    /// The backend has no endpoint that takes connections.
    NoEndpoint = "no_endpoint";
    /// The endpoint has too many connections.
    Overflow = "overflow";
    /// No endpoint could be connected to.
    ConnectFailed = "connect_failed";
    /// Routes must not reach the address of the endpoint.
    AddressRefused = "address_refused";
    /// The client or the endpoint broke the tunnel off.
    TunnelBroken = "tunnel_broken";
    /// No byte passed through the tunnel for too long.
    TunnelIdle = "tunnel_idle";
    /// The shard or the Gateway is shutting down.
    TunnelDrained = "tunnel_drained";
    /// No route leads to the backend of the tunnel any more.
    TunnelRevoked = "tunnel_revoked";
}

impl ConnectionCause {
    /// Whether each occurrence is logged. Clients cause the others all the time, without harm.
    pub(crate) fn is_logged(self) -> bool {
        !matches!(self, Self::TlsLeft | Self::NoRequest)
    }
}

/// A connection that was not served, with the error behind it.
#[derive(Debug)]
pub(crate) struct ConnectionFailure {
    pub(crate) cause: ConnectionCause,
    pub(crate) error: Option<io::Error>,
}

impl From<ConnectionCause> for ConnectionFailure {
    fn from(cause: ConnectionCause) -> Self {
        Self { cause, error: None }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn flags_are_unique() {
        let flags: std::collections::BTreeSet<_> =
            Cause::ALL.iter().map(|cause| cause.flag()).collect();
        assert_eq!(flags.len(), Cause::ALL.len());
        let flags: std::collections::BTreeSet<_> = ConnectionCause::ALL
            .iter()
            .map(|cause| cause.flag())
            .collect();
        assert_eq!(flags.len(), ConnectionCause::ALL.len());
    }
}
