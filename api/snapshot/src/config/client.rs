//! The fields of ClientPolicies. The operator merges them for each listener.

use api::ObjectKey;
use minicbor::{Decode, Encode};
use serde::Serialize;

use super::AddressRange;

/// A field in effect.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct ClientSetting {
    /// The policy that sets it, for `shardway explain`.
    #[n(0)]
    pub policy: ObjectKey,
    /// Its value.
    #[n(1)]
    pub field: ClientField,
}

/// One field of a ClientPolicy. A shard rejects a variant that it does not know.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub enum ClientField {
    /// `clientIP`.
    #[n(0)]
    ClientIp(#[n(0)] ClientIp),
    /// `proxyProtocol`; `None` in the mode Disabled.
    #[n(1)]
    ProxyProtocol(#[n(0)] Option<ProxyProtocol>),
    /// `tls`.
    #[n(2)]
    Tls(#[n(0)] TlsParameters),
    /// `clientCertificate`.
    #[n(3)]
    ClientCertificate(#[n(0)] ForwardedCertificates),
    /// `timeouts`.
    #[n(4)]
    Timeouts(#[n(0)] ClientTimeouts),
    /// `limits`.
    #[n(5)]
    Limits(#[n(0)] ClientLimits),
    /// `paths`.
    #[n(6)]
    Paths(#[n(0)] PathHandling),
    /// `headerCase`.
    #[n(7)]
    HeaderCase(#[n(0)] HeaderCase),
    /// `headers`.
    #[n(8)]
    Headers(#[n(0)] AddedHeaders),
    /// `alpn`, the preferred protocol first.
    #[n(9)]
    Alpn(#[n(0)] Vec<String>),
    /// `earlyHints`.
    #[n(10)]
    EarlyHints(#[n(0)] EarlyHints),
    /// `ingressNginx`.
    #[n(11)]
    IngressNginx(#[n(0)] NginxHeaders),
    /// `http3`.
    #[n(12)]
    Http3(#[n(0)] Http3),
}

/// The port also serves HTTP/3, over UDP.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct Http3 {
    /// The port in `Alt-Svc`; `None` for the public port of the Gateway.
    #[n(0)]
    pub advertised_port: Option<u16>,
    /// Time after the activation until responses get `Alt-Svc`, seconds. In this time, the other shards and the load balancer open the port.
    #[n(1)]
    pub delay_secs: u16,
}

impl Http3 {
    /// Whether `tls` and `alpn` of a listener permit HTTP/3. QUIC needs TLS 1.3 (RFC 9001 section 4.2).
    pub fn is_permitted_by(tls: Option<&TlsParameters>, alpn: &[String]) -> bool {
        let lists = |names: &[&str]| alpn.iter().any(|name| names.contains(&name.as_str()));
        tls.is_none_or(|tls| tls.allows_tls13)
            && (lists(&["h3"]) || !lists(&["h2", "http/1.1", "http/1.0"]))
    }
}

/// Backends get the request headers of ingress-nginx.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct NginxHeaders {
    /// Whether names with an underscore pass.
    #[n(0)]
    pub allows_underscores: bool,
    /// Whether a trusted proxy tells only the address of the client.
    #[n(1)]
    pub trusts_only_address: bool,
    /// What the headers `ssl-client-*` contain. `None` leaves those of the client.
    #[n(2)]
    pub certificate: Option<CertificateDetail>,
    /// Whether each client can choose `X-Request-ID`.
    #[cbor(n(3), default)]
    pub keeps_request_id: bool,
    /// Whether `X-Forwarded-For` keeps the received addresses. Never `Some(false)`: `None` keeps
    /// the bytes of level 4.
    #[n(4)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub has_full_forwarded_for: Option<bool>,
}

/// What backends learn about a validated certificate.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub enum CertificateDetail {
    /// Its subject and its issuer.
    #[n(0)]
    Names,
    /// Also the certificate.
    #[n(1)]
    Leaf,
}

/// The clients that get interim responses other than `100 Continue`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub enum EarlyHints {
    /// Those of HTTP/1.1 and HTTP/2.
    #[n(0)]
    #[default]
    All,
    /// Some clients of HTTP/1.1 take them for the final response.
    #[n(1)]
    Http2,
}

/// Headers that the shard adds to each request.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct AddedHeaders {
    /// `X-Real-IP`, with the address of the client.
    #[n(0)]
    pub real_ip: bool,
    /// `X-Request-ID`, with a random value, unless a trusted proxy has sent one.
    #[n(1)]
    pub request_id: bool,
}

/// Where the address of a request's client comes from.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub enum ClientIp {
    /// The connection, or its PROXY header.
    #[n(0)]
    #[default]
    Connection,
    /// The entry of `X-Forwarded-For` at this position from the right; 1 is the last one.
    #[n(1)]
    TrustedHops(#[n(0)] u8),
    /// The last address outside these ranges, in `X-Forwarded-For` followed by the peer.
    #[n(2)]
    TrustedProxies(#[n(0)] Vec<AddressRange>),
    /// The header with this lower-case name, if the peer is in these ranges.
    #[n(3)]
    Header(#[n(0)] String, #[n(1)] Vec<AddressRange>),
}

/// Connections begin with a header of the PROXY protocol.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct ProxyProtocol {
    /// Whether connections without a trusted header are closed.
    #[n(0)]
    pub is_required: bool,
    /// The peers that may send it.
    #[n(1)]
    pub trusted: Vec<AddressRange>,
}

/// Restrictions of the TLS handshake.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct TlsParameters {
    /// Whether TLS 1.2 is allowed.
    #[n(0)]
    pub allows_tls12: bool,
    /// Whether TLS 1.3 is allowed.
    #[n(1)]
    pub allows_tls13: bool,
    /// Allowed cipher suites, by their numbers at IANA.
    #[n(2)]
    pub cipher_suites: Vec<u16>,
    /// Allowed groups for the key exchange, by their numbers at IANA.
    #[n(3)]
    pub groups: Vec<u16>,
}

/// Which validated certificates of the client the backend gets (RFC 9440).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub enum ForwardedCertificates {
    /// None.
    #[n(0)]
    #[default]
    None,
    /// `Client-Cert`.
    #[n(1)]
    Leaf,
    /// Also `Client-Cert-Chain`.
    #[n(2)]
    Chain,
}

/// Time limits of connections, milliseconds; `None` for the default of the shard.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct ClientTimeouts {
    /// For the PROXY header, and for the TLS handshake.
    #[n(0)]
    pub handshake_ms: Option<u64>,
    /// For the head of a request.
    #[n(1)]
    pub header_ms: Option<u64>,
    /// Between requests.
    #[n(2)]
    pub idle_ms: Option<u64>,
    /// Age after which the next request is the last one.
    #[n(3)]
    pub connection_ms: Option<u64>,
}

/// Limits of connections; `None` for the default of the shard.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct ClientLimits {
    /// Size of a request's head.
    #[n(0)]
    pub head_bytes: Option<u32>,
    /// Header lines of a request.
    #[n(1)]
    pub headers: Option<u32>,
    /// Concurrent streams of HTTP/2.
    #[n(2)]
    pub streams: Option<u32>,
    /// Connections of one client to the port, on each shard.
    #[n(3)]
    pub connections_per_client: Option<u32>,
}

/// Changes of the path in addition to [`api::path::normalise_request`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct PathHandling {
    /// For `%2F` and `%5C`.
    #[n(0)]
    pub encoded_slash: EncodedSlash,
    /// Whether `//` becomes `/`.
    #[n(1)]
    pub merges_slashes: bool,
    /// For `.` and `..`; `None` if the policy does not say.
    #[n(2)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dot_segments: Option<DotSegments>,
}

/// What the backend gets of the segments `.` and `..`. Rules always match the path without them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub enum DotSegments {
    /// Nothing.
    #[n(0)]
    Remove,
    /// All, if each way to read the path selects the same rule.
    #[n(1)]
    Keep,
}

/// How the names of headers are written in HTTP/1.1.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub enum HeaderCase {
    /// In lower case.
    #[n(0)]
    #[default]
    Lower,
    /// As their sender wrote them.
    #[n(1)]
    Preserve,
}

/// What happens to a path with `%2F` or `%5C`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub enum EncodedSlash {
    /// It passes unchanged if the decoded path selects the same rule.
    #[n(0)]
    #[default]
    Safe,
    /// It gets 400.
    #[n(1)]
    Reject,
    /// It passes unchanged.
    #[n(2)]
    Keep,
    /// Both become `/` before matching.
    #[n(3)]
    Decode,
}
