//! Why the proxy itself answered or ended a request. Where Envoy has a response flag for a cause, the flag is the same.

use http::StatusCode;

macro_rules! causes {
    ($($(#[$doc:meta])* $name:ident = $flag:literal, $status:ident, $text:literal;)*) => {
        /// A cause.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum Cause { $($(#[$doc])* $name),* }

        impl Cause {
            /// All causes, in the order of their numbers.
            pub const ALL: &[Self] = &[$(Self::$name),*];

            /// Short code for log and metric.
            #[inline]
            pub fn flag(self) -> &'static str {
                match self { $(Self::$name => $flag),* }
            }

            /// Status that the client gets, when nothing was sent yet.
            #[inline]
            pub fn status(self) -> StatusCode {
                match self { $(Self::$name => StatusCode::$status),* }
            }

            /// What the client reads.
            #[inline]
            pub fn text(self) -> &'static str {
                match self { $(Self::$name => $text),* }
            }
        }
    };
}

causes! {
    /// No listener of the port takes the host.
    NoListener = "NFCF", NOT_FOUND, "no listener for this host\n";
    /// The listener for the host cannot be served, and keeps the host from wider ones.
    ListenerClosed = "LC", SERVICE_UNAVAILABLE, "the listener for this host cannot be served\n";
    /// No route takes the request.
    NoRoute = "NR", NOT_FOUND, "no route for this request\n";
    /// A policy does not allow the client's address.
    AddressDenied = "AD", FORBIDDEN, "this client address is not allowed\n";
    /// The request has no valid password, key, token or session.
    Unauthenticated = "UAU", UNAUTHORIZED, "this request needs valid credentials\n";
    /// The field `authorization` of a SecurityPolicy denies the request.
    Forbidden = "AZ", FORBIDDEN, "this request is not allowed\n";
    /// A page of another origin has caused a request that can change something.
    CrossSite = "CSRF", FORBIDDEN, "requests that another site has caused are not allowed\n";
    /// A browser without a session is sent to the login.
    LoginRequired = "LR", FOUND, "please log in\n";
    /// A browser has returned from the issuer, but its login cannot be completed.
    LoginFailed = "LF", BAD_REQUEST, "the login failed; allow cookies for this site, and open the page again\n";
    /// The claims that the policies use do not fit into a cookie.
    SessionTooLarge = "STL", BAD_GATEWAY, "the claims or tokens of this user do not fit into cookies; claimHeaders must not name a long list, and forwardAccessToken needs a smaller token\n";
    /// The issuer has not supplied its keys or its discovery document, or has not redeemed the code of a login.
    IssuerFailed = "IF", SERVICE_UNAVAILABLE, "the issuer is not available, or has refused this gateway; the log of the shard has the reason\n";
    /// Too many passwords of the tenant wait for their check.
    PasswordsBusy = "PB", TOO_MANY_REQUESTS, "too many passwords wait for their check\n";
    /// A rate limit of a TrafficPolicy refuses the request.
    RateLimited = "RLP", TOO_MANY_REQUESTS, "too many requests\n";
    /// A SecurityPolicy is invalid, or an object that it needs is missing.
    PolicyFailed = "PF", INTERNAL_SERVER_ERROR, "a policy of this route cannot be served; see its status\n";
    /// All endpoints have as many requests as the BackendPolicy permits, and the request found no place in time.
    EndpointsBusy = "UQ", SERVICE_UNAVAILABLE, "this backend is at limits.requests of its BackendPolicy\n";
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
    /// No shard of a member of a sharded address has accepted the request.
    NoShard = "NSH", SERVICE_UNAVAILABLE, "no shard of this gateway answers\n";
    /// Too many requests wait for a backend at zero.
    WakeOverflow = "WO", SERVICE_UNAVAILABLE, "this backend is starting, and too many requests wait for it\n";
    /// A backend at zero got no endpoint in time.
    WakeTimeout = "WT", GATEWAY_TIMEOUT, "this backend did not start within shardway.dev/wake-timeout of its Service\n";
    /// The backend is at zero, and the rule has `whileAsleep`. The client gets the response of that filter.
    Asleep = "WA", SERVICE_UNAVAILABLE, "this backend is scaled to zero\n";
    /// The request is malformed.
    BadRequest = "DPE", BAD_REQUEST, "malformed request\n";
    /// The path or the query has characters that servers read in different ways.
    InvalidPath = "IP", BAD_REQUEST, "the path or query contains %00, an incomplete escape or an unescaped special character, or is too long\n";
    /// The ClientPolicy of the listener rejects encoded slashes.
    EncodedSlash = "ES", BAD_REQUEST, "the path contains an encoded slash (%2F or %5C), which the ClientPolicy of this listener rejects\n";
    /// A backend may read the path as that of another rule.
    AmbiguousPath = "AP", BAD_REQUEST, "the path contains %2F, a backslash, ;, // or a dot segment, and another route or none would take it as some backends read it\n";
    /// The head of the request has too many bytes or lines.
    HeadTooLarge = "HTL", REQUEST_HEADER_FIELDS_TOO_LARGE, "the URL and the headers are too large, or there are too many header lines\n";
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
    /// A processor has answered the request itself. The client gets its response.
    ProcessorAnswered = "PR", FORBIDDEN, "a processor has answered the request\n";
    /// A processor gave no valid answer in time.
    ProcessorFailed = "PRF", SERVICE_UNAVAILABLE, "a processor of this request has failed; the log of the shard has the reason\n";
    /// An attempt failed, and the XBackendTrafficPolicy of the backend permits no retry.
    RetryConstraint = "URX", SERVICE_UNAVAILABLE, "this backend failed, and its retry budget is used up\n";
    /// The request has passed too many shards.
    Loop = "LD", LOOP_DETECTED, "the routes of this request lead back to a gateway\n";
    /// The method is TRACE, and the ClientPolicy of the listener has `ingressNginx`.
    TraceRefused = "TR", METHOD_NOT_ALLOWED, "TRACE is not allowed\n";
    /// The proxy is not a forward proxy.
    NotServed = "NSV", NOT_IMPLEMENTED, "CONNECT is not served\n";
    /// The client wants to switch to another protocol, for example to WebSocket, but HTTP/2 endpoints cannot.
    NoUpgrade = "NUP", NOT_IMPLEMENTED, "this backend uses HTTP/2, which cannot switch to another protocol\n";
    /// The backendRef does not resolve.
    InvalidBackend = "IB", INTERNAL_SERVER_ERROR, "backend reference does not resolve\n";
    /// The rule has no backendRef, or all have the weight 0.
    NoBackend = "NB", INTERNAL_SERVER_ERROR, "this rule has no backend with a weight above 0\n";
    /// A filter that could not be resolved.
    FilterFailed = "FF", INTERNAL_SERVER_ERROR, "a filter of this route or listener cannot be served\n";
    /// No endpoint takes requests.
    NoEndpoint = "UH", SERVICE_UNAVAILABLE, "no endpoint for this backend\n";
    /// Too many connections to the endpoint.
    Overflow = "UO", SERVICE_UNAVAILABLE, "too many connections to this backend; see limits.connections of BackendPolicy\n";
    /// No endpoint could be connected to.
    ConnectFailed = "UF", SERVICE_UNAVAILABLE, "cannot connect to this backend\n";
    /// The certificate of the endpoint does not satisfy the BackendTLSPolicy.
    UpstreamCertificate = "UCV", SERVICE_UNAVAILABLE, "the certificate of this backend is not accepted; the log of the shard has the reason\n";
    /// The TLS handshake with the endpoint failed for another reason.
    UpstreamTls = "UTH", SERVICE_UNAVAILABLE, "the TLS handshake with this backend failed\n";
    /// Too many names of the backend's namespace are being resolved.
    Resolving = "UDO", SERVICE_UNAVAILABLE, "too many names of this backend's namespace are being resolved\n";
    /// Routes must not reach the address of the endpoint.
    AddressRefused = "UAR", BAD_GATEWAY, "the address of this backend is not allowed\n";
    /// The endpoint ended the connection before its response's head.
    UpstreamClosed = "UC", BAD_GATEWAY, "backend closed the connection\n";
    /// The endpoint reset the HTTP/2 stream with CANCEL.
    UpstreamCancelled = "URC", BAD_GATEWAY, "backend cancelled the request\n";
    /// The endpoint reset the HTTP/2 stream with ENHANCE_YOUR_CALM.
    UpstreamOverloaded = "URO", BAD_GATEWAY, "backend refused the request because of its load\n";
    /// The endpoint reset the HTTP/2 stream with another code.
    UpstreamReset = "URS", BAD_GATEWAY, "backend reset the request\n";
    /// The endpoint's response is malformed.
    UpstreamProtocol = "UPE", BAD_GATEWAY, "backend sent a malformed response\n";
    /// The endpoint did not answer in time.
    UpstreamTimeout = "UT", GATEWAY_TIMEOUT, "backend did not answer in time\n";
    /// The endpoint did not answer within the time that the client of a gRPC call had set.
    CallDeadline = "DE", GATEWAY_TIMEOUT, "the deadline of the client has passed\n";
    /// The endpoint ended the connection within its response's body.
    UpstreamTruncated = "UR", BAD_GATEWAY, "";
    /// The body does not have the coding that `Content-Encoding` declares. The client gets it unchanged.
    WrongCoding = "WCE", BAD_GATEWAY, "";
    /// The shard closed its HTTP/2 connection to the endpoint at one of its own limits.
    UpstreamLimit = "UHL", BAD_GATEWAY, "this gateway closed its HTTP/2 connection to the backend because of a limit\n";
    /// The shard closed the client's connection: at the end of a drain or a move, or for lack of memory.
    CutOff = "CO", SERVICE_UNAVAILABLE, "";
    /// The client went away before the end of the response.
    DownstreamClosed = "DC", BAD_REQUEST, "";
}
