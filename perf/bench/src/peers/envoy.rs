//! Envoy's configuration: one route to the backend; default statistics and request ids.

use std::net::SocketAddr;

use serde_json::{Value, json};

use super::{BACKEND, ENVOY};
use crate::certificate::Certificate;

/// What differs between benchmarks.
#[derive(Default)]
pub(crate) struct EnvoyConfig<'a> {
    /// The listener ends TLS with this certificate.
    pub(crate) certificate: Option<&'a Certificate>,
    /// Requests are sent with HTTP/2.
    pub(crate) sends_http2: bool,
    /// Further listeners, each with the HTTP filters that precede the router.
    pub(crate) filtered: &'a [(SocketAddr, Vec<Value>)],
    /// Address of the cluster `issuer`, for these filters.
    pub(crate) issuer: Option<SocketAddr>,
    /// Further clusters with HTTP/2 for these filters: names and addresses.
    pub(crate) grpc_services: &'a [(&'a str, &'a str)],
    /// Secrets for these filters.
    pub(crate) secrets: &'a [Value],
}

impl EnvoyConfig<'_> {
    pub(super) fn render(&self) -> Value {
        let filters = "type.googleapis.com/envoy.extensions.filters";
        let route = json!({"match": {"prefix": "/"}, "route": {"cluster": "c", "timeout": "0s"}});
        let limits =
            json!({"max_connections": 4096, "max_pending_requests": 4096, "max_requests": 4096});
        let mut chain = json!({"filters": [{
            "name": "envoy.filters.network.http_connection_manager",
            "typed_config": {
                "@type": format!("{filters}.network.http_connection_manager.v3.HttpConnectionManager"),
                "stat_prefix": "h",
                "delayed_close_timeout": "0.1s",
                "route_config": {"virtual_hosts": [{"name": "v", "domains": ["*"], "routes": [route]}]},
                "http_filters": [{
                    "name": "envoy.filters.http.router",
                    "typed_config": {"@type": format!("{filters}.http.router.v3.Router")},
                }],
            },
        }]});
        if let Some(certificate) = self.certificate {
            let tls = "type.googleapis.com/envoy.extensions.transport_sockets.tls.v3";
            chain["transport_socket"] = json!({
                "name": "envoy.transport_sockets.tls",
                "typed_config": {
                    "@type": format!("{tls}.DownstreamTlsContext"),
                    "common_tls_context": {
                        "alpn_protocols": ["h2", "http/1.1"],
                        "tls_certificates": [{
                            "certificate_chain": {"filename": certificate.certificate_file()},
                            "private_key": {"filename": certificate.key_file()},
                        }],
                    },
                },
            });
        }
        let mut cluster = json!({
            "name": "c", "type": "STATIC", "connect_timeout": "5s",
            "circuit_breakers": {"thresholds": [limits]},
            "load_assignment": {"cluster_name": "c", "endpoints": [
                {"lb_endpoints": [{"endpoint": {"address": at(BACKEND)}}]},
            ]},
        });
        let options = "envoy.extensions.upstreams.http.v3.HttpProtocolOptions";
        let http2 = json!({options: {
            "@type": format!("type.googleapis.com/{options}"),
            "explicit_http_config": {"http2_protocol_options": {}},
        }});
        if self.sends_http2 {
            cluster["typed_extension_protocol_options"] = http2.clone();
        }
        let mut listeners = Vec::from_iter(self.filtered.iter().map(|(address, filters)| {
            let (address, mut chain) = (address.to_string(), chain.clone());
            let manager = &mut chain["filters"][0]["typed_config"];
            let router = manager["http_filters"][0].take();
            manager["http_filters"] = filters.iter().cloned().chain([router]).collect();
            json!({"name": address, "address": at(&address), "filter_chains": [chain]})
        }));
        // The last one, because the start waits for it.
        listeners.push(json!({"name": "l", "address": at(ENVOY), "filter_chains": [chain]}));
        let mut clusters = vec![cluster];
        clusters.extend(self.issuer.map(|address| {
            json!({"name": "issuer", "load_assignment": {"cluster_name": "issuer", "endpoints": [
                {"lb_endpoints": [{"endpoint": {"address": at(&address.to_string())}}]},
            ]}})
        }));
        clusters.extend(self.grpc_services.iter().map(|(name, address)| {
            json!({"name": name, "typed_extension_protocol_options": http2, "load_assignment": {"cluster_name": name, "endpoints": [
                {"lb_endpoints": [{"endpoint": {"address": at(address)}}]},
            ]}})
        }));
        json!({"static_resources": {"listeners": listeners, "clusters": clusters, "secrets": self.secrets}})
    }
}

fn at(address: &str) -> Value {
    let (host, port) = address.split_once(':').unwrap_or((address, "0"));
    json!({"socket_address": {"address": host, "port_value": port.parse::<u16>().unwrap_or(0)}})
}
