//! What the `appProtocol` of a Service's port says about its protocol.
//!
//! Source: gateway-api v1 `BackendRef`; Kubernetes KEP-3726 for the prefixed names. The others are IANA service names, or the spellings of
//! other gateways: a Service from a chart often cannot be changed.

use api::RouteKind;
use api::condition::Reason;
use api_snapshot::facts::BackendProtocol;
use operator_objects::spec::ServicePort;

use crate::problem::Problem;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Version {
    /// HTTPRoutes use HTTP/1.1, and GRPCRoutes HTTP/2.
    Unstated,
    Http1,
    Http2,
}

/// The version of HTTP, and whether it is within TLS. `None` for other protocols than HTTP.
fn meaning(port: &ServicePort) -> Option<(Version, bool)> {
    let name = port.app_protocol.as_deref().unwrap_or_default();
    Some(match name.to_ascii_lowercase().as_str() {
        // Only in this spelling, which is that of GKE, the name includes TLS.
        _ if name == "HTTP2" => (Version::Http2, true),
        "" | "tcp" | "http" | "http-alt" => (Version::Unstated, false),
        "http/1.1" | "grpc-web" | "kubernetes.io/ws" | "ws" => (Version::Http1, false),
        "kubernetes.io/h2c" | "h2c" | "http2" | "grpc" => (Version::Http2, false),
        "https" | "tls" | "kubernetes.io/wss" | "wss" => (Version::Unstated, true),
        "h2" | "grpcs" => (Version::Http2, true),
        _ => return None,
    })
}

/// The protocol of a port for HTTPRoutes. With a BackendTLSPolicy, it is within TLS.
pub(crate) fn http_version(port: &ServicePort) -> BackendProtocol {
    match meaning(port) {
        Some((Version::Http2, _)) => BackendProtocol::H2c,
        _ => BackendProtocol::Http1,
    }
}

/// Fails if requests of a kind of route cannot be sent in the protocol of a port.
pub(crate) fn check_protocol(
    port: &ServicePort,
    kind: RouteKind,
    has_tls: bool,
) -> Result<(), Problem> {
    let message = match (kind, meaning(port)) {
        // These routes forward any protocol.
        (RouteKind::TlsRoute | RouteKind::TcpRoute | RouteKind::UdpRoute, _) => return Ok(()),
        (_, Some((_, true))) if !has_tls => {
            "its appProtocol requires TLS; create a BackendTLSPolicy for the Service".to_owned()
        }
        (_, None) | (RouteKind::GrpcRoute, Some((Version::Http1, _))) => format!(
            "kind {} does not support appProtocol {}; use http, kubernetes.io/h2c or, for an HTTPRoute, kubernetes.io/ws",
            kind.kind(),
            port.app_protocol.as_deref().unwrap_or_default()
        ),
        _ => return Ok(()),
    };
    Err(Problem::new(Reason::UnsupportedProtocol, message))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_of_other_gateways_have_their_meaning() {
        use BackendProtocol::{H2c, Http1};
        // Whether an HTTPRoute can use it in clear text, with TLS, and whether a GRPCRoute can in clear text.
        for (name, version, expected) in [
            ("http2", H2c, [true, true, true]),
            ("HTTP2", H2c, [false, true, false]),
            ("grpcs", H2c, [false, true, false]),
            ("HTTPS", Http1, [false, true, false]),
            ("TCP", Http1, [true, true, true]),
            ("http-alt", Http1, [true, true, true]),
            ("grpc-web", Http1, [true, true, false]),
            ("mysql", Http1, [false, false, false]),
        ] {
            let port = ServicePort {
                name: String::new(),
                port: 80,
                protocol: "TCP".into(),
                target_port: None,
                app_protocol: Some(name.into()),
            };
            let (http, grpc) = (RouteKind::HttpRoute, RouteKind::GrpcRoute);
            let uses = [(http, false), (http, true), (grpc, false)];
            let found = uses.map(|(kind, has_tls)| check_protocol(&port, kind, has_tls).is_ok());
            assert_eq!((http_version(&port), found), (version, expected), "{name}");
        }
    }
}
