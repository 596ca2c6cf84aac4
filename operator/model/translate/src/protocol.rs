//! The properties of a listener that depend on its protocol.

use api::{Kind, RouteKind, Transport};
use api_snapshot::config::{ListenerProtocol, TlsMode};
use operator_objects::spec::{Listener, Protocol};

/// The protocol as shards implement it; `None` if it is not supported yet.
pub(crate) fn listener_protocol(listener: &Listener) -> Option<ListenerProtocol> {
    match &listener.protocol {
        Protocol::Http => Some(ListenerProtocol::Http),
        Protocol::Https => Some(ListenerProtocol::Https),
        Protocol::Tls => Some(ListenerProtocol::Tls(match &listener.tls {
            Some(tls) if tls.mode == "Passthrough" => TlsMode::Passthrough,
            _ => TlsMode::Terminate,
        })),
        Protocol::Tcp => Some(ListenerProtocol::Tcp),
        Protocol::Udp => Some(ListenerProtocol::Udp),
        Protocol::Other(_) => None,
    }
}

/// The supported kinds of routes that can attach to a listener.
///
/// Source: gateway-api v1 `AllowedRoutes.kinds`.
pub(crate) fn route_kinds(protocol: &Protocol) -> &'static [Kind] {
    match protocol {
        Protocol::Http | Protocol::Https => &[Kind::HttpRoute, Kind::GrpcRoute],
        Protocol::Tls => &[Kind::TlsRoute],
        Protocol::Tcp => &[Kind::TcpRoute],
        Protocol::Udp => &[Kind::UdpRoute],
        Protocol::Other(_) => &[],
    }
}

/// The transport protocol in which a kind of route forwards.
pub(crate) fn transport(kind: RouteKind) -> Transport {
    match kind {
        RouteKind::UdpRoute => Transport::Udp,
        RouteKind::HttpRoute | RouteKind::GrpcRoute | RouteKind::TlsRoute | RouteKind::TcpRoute => {
            Transport::Tcp
        }
    }
}

/// The protocols of the listeners to which a kind of route can attach, for messages. The inverse of [`route_kinds`].
pub(crate) fn listener_protocol_names(kind: RouteKind) -> &'static str {
    match kind {
        RouteKind::HttpRoute | RouteKind::GrpcRoute => "HTTP or HTTPS",
        RouteKind::TlsRoute => "TLS",
        RouteKind::TcpRoute => "TCP",
        RouteKind::UdpRoute => "UDP",
    }
}
