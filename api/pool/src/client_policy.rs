//! The ClientPolicy and its CRD.
#![allow(clippy::duplicated_attributes)] // several columns have the same type

use kube::{CustomResource, KubeSchema};
use serde::{Deserialize, Serialize};

use crate::Size;
use crate::schema::{CIDR, DURATION, HEADER_NAME, ancestors};

/// Each field is merged separately, and as a whole. proxyProtocol, timeouts, limits, headerCase, earlyHints and http3 apply to all listeners of a port.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, CustomResource, KubeSchema)]
#[kube(
    group = "shardway.dev",
    version = "v1alpha1",
    kind = "ClientPolicy",
    plural = "clientpolicies",
    shortname = "cp",
    category = "shardway",
    namespaced,
    status = "PolicyStatus",
    label("gateway.networking.k8s.io/policy", "Inherited"),
    doc = "How listeners treat the connections and requests of clients.",
    printcolumn(
        name = "First target",
        type_ = "string",
        json_path = ".spec.targetRefs[0].name"
    ),
    printcolumn(
        name = "Accepted",
        type_ = "string",
        json_path = ".status.ancestors[0].conditions[?(@.type==\"Accepted\")].reason"
    ),
    printcolumn(
        name = "Programmed",
        type_ = "string",
        json_path = ".status.ancestors[0].conditions[?(@.type==\"Programmed\")].reason"
    ),
    printcolumn(
        name = "Age",
        type_ = "date",
        json_path = ".metadata.creationTimestamp"
    )
)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = ("has(self.disable) || has(self.clientIP) || has(self.proxyProtocol) || has(self.tls) || has(self.clientCertificate) || has(self.timeouts) || has(self.limits) || has(self.paths) || has(self.headerCase) || has(self.headers) || has(self.alpn) || has(self.earlyHints) || has(self.ingressNginx) || has(self.http3)", "set or disable at least one field"))]
pub struct ClientPolicySpec {
    /// Gateways and ListenerSets in this namespace. A policy in the operator's namespace can also target a GatewayClass or a Tenant.
    #[schemars(length(min = 1, max = 16))]
    pub target_refs: Vec<TargetRef>,
    /// Defaults (default): policies on more specific targets win. Overrides: this policy wins over them.
    #[schemars(extend("enum" = ["Defaults", "Overrides"]))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub strategy: Option<String>,
    /// Inherited fields that do not apply to the targets. Those from a policy with the strategy Overrides still apply.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(min = 1, max = 13),
        inner(pattern(
            "^(clientIP|proxyProtocol|tls|clientCertificate|timeouts|limits|paths|headerCase|headers|alpn|earlyHints|ingressNginx|http3)$"
        ))
    )]
    pub disable: Vec<String>,
    /// Where the address of the client comes from. Backends get it in X-Forwarded-For.
    #[serde(rename = "clientIP")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client_ip: Option<ClientIp>,
    /// The PROXY protocol, versions 1 and 2, on TCP ports.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub proxy_protocol: Option<ProxyProtocol>,
    /// Restrictions for new TLS connections.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tls: Option<Tls>,
    /// What backends learn about the certificate of the client.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client_certificate: Option<ClientCertificate>,
    /// Time limits for new connections.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timeouts: Option<Timeouts>,
    /// Limits for new connections.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub limits: Option<Limits>,
    /// Normalisation of paths before matching. The backend gets the result.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub paths: Option<Paths>,
    /// The names of headers in HTTP/1.1. Lower (default): lower case. Preserve: as the client or the backend wrote them, with its reason phrase.
    #[schemars(extend("enum" = ["Lower", "Preserve"]))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub header_case: Option<String>,
    /// Headers that backends get with each request.
    pub headers: Option<Headers>,
    /// The protocols that a TLS handshake can select, the preferred one first. Default: none for a TLS listener. An HTTPS listener uses h2, http/1.1 and http/1.0, or those of them that are in the list; it then serves HTTP/3 only if the list also has h3.
    #[schemars(length(min = 1, max = 8), inner(pattern("^[!-~]{1,64}$")))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub alpn: Option<Vec<String>>,
    /// The clients that get 103 and other interim responses, apart from 100. All (default), or HTTP2: some HTTP/1.1 clients take them for the final response.
    #[schemars(extend("enum" = ["All", "HTTP2"]))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub early_hints: Option<String>,
    /// Backends get the headers of ingress-nginx: X-Scheme, X-Forwarded-Scheme, X-Original-Forwarded-For and X-Original-Forwarded-Host, but not Proxy.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ingress_nginx: Option<IngressNginx>,
    /// HTTPS listeners also serve HTTP/3, on the UDP port with their number. In a cluster, the ShardPool must allow it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub http3: Option<Http3>,
}

/// HTTP/3 over QUIC.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Http3 {
    /// The UDP port in the header Alt-Svc, if clients reach the listener through another port. Default: the port of the listener.
    #[schemars(range(min = 1, max = 65535))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub advertised_port: Option<i32>,
}

/// The request headers of ingress-nginx.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct IngressNginx {
    /// Whether backends get the headers of a client whose names have an underscore. Default: false.
    pub allow_underscores: Option<bool>,
    /// Whether a trusted proxy of clientIP tells only the client IP, and not the scheme, the host and the port. Default: false.
    #[serde(rename = "trustOnlyIP")]
    pub trust_only_ip: Option<bool>,
    /// Whether the X-Request-ID of each client is kept, and not only that of a trusted proxy. Default: false.
    #[serde(rename = "keepRequestID")]
    pub keep_request_id: Option<bool>,
    /// Whether X-Forwarded-For has all received addresses and then that of the connection, in place of the client IP. Any client can choose the received addresses. Default: false. It needs format level 5.
    pub full_forwarded_for: Option<bool>,
    /// Names: backends get ssl-client-verify, ssl-client-subject-dn and ssl-client-issuer-dn. Leaf: also ssl-client-cert. Clients cannot send these headers then. In the mode AllowInsecureFallback, an invalid certificate counts as none.
    #[schemars(extend("enum" = ["Names", "Leaf"]))]
    pub client_certificate: Option<String>,
}

/// Headers that the Gateway adds.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Headers {
    /// Whether backends get X-Real-IP, with the address of the client.
    #[serde(rename = "realIP")]
    pub real_ip: Option<bool>,
    /// Whether backends get X-Request-ID. Its value is random, unless a trusted proxy has sent one.
    #[serde(rename = "requestID")]
    pub request_id: Option<bool>,
}

/// A target of a policy.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = ("self.group == (self.kind == 'Tenant' ? 'shardway.dev' : 'gateway.networking.k8s.io')", "group must be shardway.dev for a Tenant, and gateway.networking.k8s.io for the other kinds"))]
#[x_kube(validation = ("!has(self.sectionName) || self.kind in ['Gateway', 'ListenerSet']", "only Gateways and ListenerSets have sections; remove sectionName"))]
pub struct TargetRef {
    /// API group.
    #[schemars(length(max = 253))]
    pub group: String,
    /// Kind.
    #[schemars(extend("enum" = ["GatewayClass", "Tenant", "Gateway", "ListenerSet"]))]
    pub kind: String,
    /// Name.
    #[schemars(length(min = 1, max = 253))]
    pub name: String,
    /// Name of a listener; default: all.
    #[schemars(length(min = 1, max = 253))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub section_name: Option<String>,
}

/// The source of the client's address. If it has no valid address, that of the connection is used.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = ("self.from != 'Connection' || !(has(self.name) || has(self.trustedHops) || has(self.trustedCIDRs))", "Connection has no other fields"))]
#[x_kube(validation = ("self.from != 'XForwardedFor' || (!has(self.name) && has(self.trustedHops) != has(self.trustedCIDRs))", "XForwardedFor requires either trustedHops or trustedCIDRs, and no name"))]
#[x_kube(validation = ("self.from != 'Header' || (has(self.name) && has(self.trustedCIDRs) && !has(self.trustedHops))", "Header requires name and trustedCIDRs, and no trustedHops"))]
pub struct ClientIp {
    /// Connection, XForwardedFor or Header.
    #[schemars(extend("enum" = ["Connection", "XForwardedFor", "Header"]))]
    pub from: String,
    /// Name of the header.
    #[schemars(pattern(HEADER_NAME))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// Number of proxies in front of the Gateway. Use it only if clients cannot bypass them.
    #[schemars(range(min = 1, max = 16))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trusted_hops: Option<i32>,
    /// Addresses of these proxies.
    #[serde(
        default,
        rename = "trustedCIDRs",
        skip_serializing_if = "Vec::is_empty"
    )]
    #[schemars(length(min = 1, max = 32), inner(pattern(CIDR)))]
    pub trusted_cidrs: Vec<String>,
}

/// The PROXY protocol.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = ("self.mode == 'Disabled' || has(self.trustedCIDRs)", "trustedCIDRs is required; list the addresses of the load balancer"))]
pub struct ProxyProtocol {
    /// Required closes connections without a header from a trusted peer. With Optional, a trusted peer must send its first bytes before the backend does.
    #[schemars(extend("enum" = ["Disabled", "Optional", "Required"]))]
    pub mode: String,
    /// Peers that may send a header.
    #[serde(
        default,
        rename = "trustedCIDRs",
        skip_serializing_if = "Vec::is_empty"
    )]
    #[schemars(length(min = 1, max = 32), inner(pattern(CIDR)))]
    pub trusted_cidrs: Vec<String>,
}

/// Restrictions for TLS handshakes.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Tls {
    /// "1.2" (default) or "1.3".
    #[schemars(extend("enum" = ["1.2", "1.3"]))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub min_version: Option<String>,
    /// "1.2" or "1.3" (default).
    #[schemars(extend("enum" = ["1.2", "1.3"]))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_version: Option<String>,
    /// Names at IANA; default: all. A list without suites of TLS 1.3 does not restrict TLS 1.3.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16), inner(length(max = 64)))]
    pub cipher_suites: Vec<String>,
    /// Groups for the key exchange: X25519MLKEM768, x25519, secp256r1, secp384r1; default: all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16), inner(length(max = 64)))]
    pub groups: Vec<String>,
}

/// The headers of RFC 9440. They require `spec.tls.frontend` of the Gateway in the mode AllowValidOnly.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct ClientCertificate {
    /// Leaf sends Client-Cert; Chain also sends Client-Cert-Chain.
    #[schemars(extend("enum" = ["None", "Leaf", "Chain"]))]
    pub forward: String,
}

/// Time limits, as durations of the Gateway API. Each has a maximum, because tenants share the shards.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Timeouts {
    /// For the PROXY header, and for the TLS handshake; default: 10s, at most 1m.
    #[schemars(pattern(DURATION))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub handshake: Option<String>,
    /// For the head of an HTTP/1.1 request, and for the first request; default: 60s, at most 5m.
    #[schemars(pattern(DURATION))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub header: Option<String>,
    /// Between HTTP requests; default: 60s, at most 1h.
    #[schemars(pattern(DURATION))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub idle: Option<String>,
    /// Age after which the next HTTP request is the last one; default and maximum: 1h.
    #[schemars(pattern(DURATION))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub connection: Option<String>,
}

/// Limits of connections.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Limits {
    /// Size of a request's head; more gets 431. Default: 64Ki, at most 128Ki.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub header_size: Option<Size>,
    /// Header lines of a request; more get 431. Default: 100.
    #[schemars(range(min = 1, max = 256))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub headers: Option<i32>,
    /// Concurrent streams of an HTTP/2 connection; default: 128.
    #[schemars(range(min = 1, max = 1024))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub streams: Option<i32>,
    /// Connections from one IPv4 address or one /64 of IPv6, on each shard; more are closed. Default: 0, no limit.
    #[schemars(range(min = 0, max = 1_000_000))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub connections_per_client: Option<i32>,
}

/// Normalisation of paths.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Paths {
    /// For %2F and %5C. Safe (default): unchanged, but 400 if the decoded path selects another rule. Reject: 400. Keep: unchanged. Decode: a slash.
    #[schemars(extend("enum" = ["Safe", "Reject", "Keep", "Decode"]))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub encoded_slash: Option<String>,
    /// Whether repeated slashes become one. Default: false; they are treated as with Safe.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub merge_slashes: Option<bool>,
    /// For the segments . and .. in the path that the backend gets. Remove (default). Keep: unchanged, but 400 if the path selects another rule with them.
    #[schemars(extend("enum" = ["Remove", "Keep"]))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dot_segments: Option<String>,
}

/// The status of a policy.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct PolicyStatus {
    /// One entry for each target.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(schema_with = "ancestors")]
    pub ancestors: Vec<serde_json::Value>,
}
