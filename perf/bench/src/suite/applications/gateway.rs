//! A shard in front of one server, with the settings that a user would choose for it.

use std::fs;
use std::net::{Ipv4Addr, SocketAddr};

use serde_json::json;

use super::server::Server;
use super::way::Way;
use crate::certificate::Certificate;
use crate::manifests::{
    GATEWAY_API_VERSION, ONE_RULE, SHARDWAY_API_VERSION, annotated, gateway_spec, object,
};
use crate::one_shard::{HOST, OneShard};
use crate::suite::network::Network;

const CLEAR_PORT: u16 = 8080;
const HTTPS_PORT: u16 = 8443;

/// Routes in the manifests.
const ROUTES: usize = 2;

/// A shard that ends when this is dropped.
pub(super) struct Gateway(OneShard);

impl Gateway {
    pub(super) fn start(
        server: Server,
        network: &Network,
        certificate: &Certificate,
    ) -> anyhow::Result<Self> {
        let settings = network.settings();
        let address = settings.gateway_address;
        let (gateway, http_routes) = match server {
            Server::Grpcio | Server::GrpcJava => (gateway_and_routes("GRPCRoute", address), 0),
            Server::Postgres => (gateway_and_tcp_route(address), 0),
            _ => (gateway_and_routes("HTTPRoute", address), ROUTES),
        };
        let policy = match server {
            Server::NodeTls | Server::Kestrel => backend_tls(certificate)?,
            Server::SeaweedFs => s3_policy(),
            _ => String::new(),
        };
        let manifests = gateway
            + &service(server, network.reach(server.address(network)))
            + &policy
            + &certificate.secret("suite", "web")?;
        Ok(Self(OneShard::start_with(
            manifests,
            http_routes,
            None,
            settings,
        )?))
    }

    pub(super) fn shard_pid(&self) -> u32 {
        self.0.pid()
    }

    pub(super) fn address(&self, way: Way) -> anyhow::Result<SocketAddr> {
        self.0.address(if way.has_tls() {
            HTTPS_PORT
        } else {
            CLEAR_PORT
        })
    }
}

/// Two HTTPS listeners share a port and a certificate, so a browser uses one connection for both. Each has a route only for its own hosts.
fn gateway_and_routes(kind: &str, address: Option<Ipv4Addr>) -> String {
    let https =
        format!("port: {HTTPS_PORT}, protocol: HTTPS, tls: {{certificateRefs: [{{name: web}}]}}");
    let listeners = format!(
        "[{{name: http, port: {CLEAR_PORT}, protocol: HTTP}}, {{name: https, {https}}}, {{name: other, hostname: other.{HOST}, {https}}}]"
    );
    let gateway = gateway_spec(&listeners, address);
    let routes: [_; ROUTES] = [
        ("web", "name: web", format!("{HOST}, static.{HOST}")),
        ("other", "name: web, sectionName: other", String::new()),
    ];
    let routes = routes.map(|(name, parent, hosts)| {
        let spec =
            format!("{{parentRefs: [{{{parent}}}], hostnames: [{hosts}], rules: {ONE_RULE}}}");
        object(GATEWAY_API_VERSION, kind, "suite", name, &spec)
    });
    object(GATEWAY_API_VERSION, "Gateway", "suite", "web", &gateway) + &routes.concat()
}

fn gateway_and_tcp_route(address: Option<Ipv4Addr>) -> String {
    let gateway = gateway_spec(
        &format!("[{{name: tcp, port: {CLEAR_PORT}, protocol: TCP}}]"),
        address,
    );
    let route = format!("{{parentRefs: [{{name: web}}], rules: {ONE_RULE}}}");
    object(GATEWAY_API_VERSION, "Gateway", "suite", "web", &gateway)
        + &object(GATEWAY_API_VERSION, "TCPRoute", "suite", "web", &route)
}

fn service(server: Server, address: SocketAddr) -> String {
    let annotations = format!("annotations: {{shardway.dev/endpoints: \"{address}\"}}");
    let spec = match server {
        Server::NodeH2c | Server::Nginx | Server::Kestrel => {
            "{ports: [{port: 80, appProtocol: kubernetes.io/h2c}]}"
        }
        _ => "{ports: [{port: 80}]}",
    };
    annotated("v1", "Service", "suite", "b", &annotations, spec)
}

fn backend_tls(certificate: &Certificate) -> anyhow::Result<String> {
    let authority = json!({
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": {"namespace": "suite", "name": "authority"},
        "data": {"ca.crt": fs::read_to_string(certificate.authority_file())?},
    });
    let spec = json!({
        "targetRefs": [{"group": "", "kind": "Service", "name": "b"}],
        "validation": {
            "hostname": HOST,
            "caCertificateRefs": [{"group": "", "kind": "ConfigMap", "name": "authority"}],
        },
    });
    let spec = spec.to_string();
    let policy = object(GATEWAY_API_VERSION, "BackendTLSPolicy", "suite", "b", &spec);
    Ok(format!("{policy}---\n{authority}\n"))
}

/// Keys can contain dot segments, and the signature covers them.
fn s3_policy() -> String {
    let spec = "{targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: web}], \
                paths: {dotSegments: Keep}}";
    object(SHARDWAY_API_VERSION, "ClientPolicy", "suite", "s3", spec)
}
