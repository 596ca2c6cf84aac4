//! The filter ExternalAuth (GEP-1494).

use minicbor::{Decode, Encode};
use serde::Serialize;

use super::BackendTarget;

/// A service that must allow each request.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct ExternalAuth {
    /// The authorizer. If it is invalid, requests get 500.
    #[n(0)]
    pub target: BackendTarget,
    /// How it is called.
    #[n(1)]
    pub protocol: AuthProtocol,
    /// `allowedHeaders`, lower-case. If it is empty, gRPC sends all headers, and HTTP only the mandatory ones.
    #[n(2)]
    pub request_headers: Vec<String>,
    /// Largest body, bytes; a larger one gets 413. With 0, the authorizer gets no body and there is no limit.
    #[n(3)]
    pub body_bytes_max: u32,
    /// Whether an HTTP filter follows Gateway API v1.7.1: the backend gets only the listed headers of
    /// the authorizer, and none of the client's in the place of the others. Needs format level 5.
    #[cbor(n(4), skip_if = "std::ops::Not::not")]
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub copies_only_listed: bool,
}

/// The headers that control a connection or the framing of a message, lower-case. An authorizer
/// must not set them. Source: gateway-api v1.7.1 `HTTPAuthConfig.AllowedResponseHeaders`.
pub const CONTROL_HEADERS: [&str; 15] = [
    ":authority",
    "authority",
    "connection",
    "content-length",
    "expect",
    "host",
    "http2-settings",
    "keep-alive",
    "proxy-authenticate",
    "proxy-authorization",
    "proxy-connection",
    "te",
    "trailer",
    "transfer-encoding",
    "upgrade",
];

/// The protocol of an authorizer.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub enum AuthProtocol {
    /// A request with the same method and path. Only status 200 allows the request.
    #[n(0)]
    Http {
        /// Precedes the path. Empty, or a path in normal form without a final `/`.
        #[n(0)]
        path_prefix: String,
        /// Headers of the response that the backend gets, lower-case. If it is empty, a filter without
        /// [`ExternalAuth::copies_only_listed`] copies all.
        #[n(1)]
        response_headers: Vec<String>,
    },
    /// `envoy.service.auth.v3.Authorization/Check`.
    #[n(1)]
    Grpc,
}
