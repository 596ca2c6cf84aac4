//! Reads and writes what peers send: TCP, certificates, HTTP/1.1, HTTP/2, HTTP/3, gRPC and the bodies
//! of requests. It routes nothing.
//!
//! May use: `base`, `tenancy`.

pub(crate) mod client_certificates;
pub(crate) mod client_verifier;
pub(crate) mod credentials;
pub(crate) mod grpc;
pub(crate) mod http1;
pub(crate) mod http1_connection;
pub(crate) mod http2;
pub(crate) mod http3;
pub(crate) mod negotiated_tls;
pub(crate) mod peer_certificate;
pub(crate) mod pipe;
pub(crate) mod receive;
pub(crate) mod request_body;
pub(crate) mod stream;
pub(crate) mod streams;
pub(crate) mod tcp_socket;
pub(crate) mod tcp_state;
pub(crate) mod ticket_secret;
pub(crate) mod transport;
pub(crate) mod tunnel_stream;
