//! The Gateways and the routes of the training.

use std::net::SocketAddr;

use anyhow::Context;

use super::client::Client;
use super::mix::HOSTS;
use crate::certificate::Certificate;
use crate::manifests::{
    GATEWAY_API_VERSION, LARGE_BUDGET, catch_all, gateway_spec, object, policy, route, service,
    tenant,
};
use crate::system::{Expected, Settings, System};

pub(super) const GRPC_HOST: &str = "stock.test";
const NAMESPACE: &str = "site";
const HTTP: u16 = 8080;
const HTTPS: u16 = 8443;
/// The port of the small tenants. Each has its own Gateway.
const SMALL_HTTP: u16 = 8081;
const SMALL_TENANTS: usize = 60;
/// The port of the quiet tenants. They have no budget, and take turns, so that each has a pause between its requests.
const QUIET_HTTP: u16 = 8082;
const QUIET_TENANTS: usize = 400;
/// Routes without requests. The shard compiles them, so that this code does not count as unused.
const UNUSED_ROUTES: usize = 2000;

const RULES: &str = "[\
    {matches: [{path: {value: /api}}], backendRefs: [{name: b, port: 80}]}, \
    {matches: [{path: {value: /v2}, headers: [{name: x-canary, value: \"1\"}]}], \
     filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: /api}}}, \
               {type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: x-track, value: canary}]}}], \
     backendRefs: [{name: b, port: 80, weight: 9}, {name: c, port: 80, weight: 1}]}, \
    {matches: [{path: {value: /assets}}], timeouts: {request: 60s}, \
     filters: [{type: ResponseHeaderModifier, responseHeaderModifier: {set: [{name: cache-control, value: immutable}]}}], \
     backendRefs: [{name: c, port: 80}]}, \
    {matches: [{path: {type: Exact, value: /old}}], filters: [{type: RequestRedirect, requestRedirect: {hostname: new.test}}]}, \
    {backendRefs: [{name: b, port: 80}]}]";

/// The client of the site, and one for each other tenant.
pub(super) struct SiteClients {
    pub(super) site: Client,
    pub(super) small_tenants: Vec<Client>,
    pub(super) quiet_tenants: Vec<Client>,
}

/// Serves the site and the other tenants with the backends for HTTP and for gRPC.
pub(super) fn start(
    [web, grpc]: [SocketAddr; 2],
    settings: Settings,
) -> anyhow::Result<(System, SiteClients)> {
    let certificate = Certificate::for_hosts(GRPC_HOST, &HOSTS)?;
    let gateway = format!(
        "{{gatewayClassName: shardway, listeners: [{{name: http, port: {HTTP}, protocol: HTTP}}, \
         {{name: https, port: {HTTPS}, protocol: HTTPS, tls: {{certificateRefs: [{{name: web}}]}}}}]}}"
    );
    let calls = format!(
        "{{parentRefs: [{{name: web}}], hostnames: [{GRPC_HOST}], \
         rules: [{{matches: [{{method: {{service: stock.Stock}}}}], backendRefs: [{{name: stock, port: 80}}]}}]}}"
    );
    let mut manifests = tenant(NAMESPACE, LARGE_BUDGET)
        + &object(GATEWAY_API_VERSION, "Gateway", NAMESPACE, "web", &gateway)
        + &object(GATEWAY_API_VERSION, "GRPCRoute", NAMESPACE, "stock", &calls)
        + &policy("ClientPolicy", NAMESPACE, "web", "http3: {}")
        + &certificate.secret(NAMESPACE, "web")?;
    for (name, endpoint) in [("b", web), ("c", web), ("stock", grpc)] {
        manifests += &service(NAMESPACE, name, &endpoint.to_string());
    }
    let busy = HOSTS.map(|host| host.trim_end_matches(".test").to_owned());
    let unused = (0..UNUSED_ROUTES).map(|number| format!("unused{number}"));
    for name in busy.into_iter().chain(unused) {
        manifests += &route(NAMESPACE, "web", &name, RULES);
    }
    for name in (0..SMALL_TENANTS).map(|number| format!("small{number}")) {
        manifests += &(tenant(&name, LARGE_BUDGET) + &own_gateway(&name, SMALL_HTTP, web));
    }
    for name in (0..QUIET_TENANTS).map(|number| format!("quiet{number}")) {
        manifests += &own_gateway(&name, QUIET_HTTP, web);
    }
    let expected = Expected {
        gateways: 1 + SMALL_TENANTS + QUIET_TENANTS,
        routes: HOSTS.len() + UNUSED_ROUTES + SMALL_TENANTS + QUIET_TENANTS,
    };
    let system = System::with_one_shard_and(manifests, expected, None, settings)?;
    let addresses = Vec::from_iter(system.bindings()?.into_iter().map(|binding| binding.public));
    let address = |port: u16| {
        let found = addresses.iter().find(|address| address.port() == port);
        found.with_context(|| format!("find the Gateway's address with port {port}"))
    };
    let https = *address(HTTPS)?;
    let client = |http: &SocketAddr| Client::new(*http, https, &certificate);
    let clients_of = |port: u16| {
        let own = addresses.iter().filter(|of| of.port() == port);
        own.map(client).collect::<anyhow::Result<_>>()
    };
    let clients = SiteClients {
        site: client(address(HTTP)?)?,
        small_tenants: clients_of(SMALL_HTTP)?,
        quiet_tenants: clients_of(QUIET_HTTP)?,
    };
    Ok((system, clients))
}

fn own_gateway(namespace: &str, port: u16, endpoint: SocketAddr) -> String {
    let endpoint = endpoint.to_string();
    let listeners = format!("[{{name: http, port: {port}, protocol: HTTP}}]");
    let gateway = gateway_spec(&listeners, None);
    object(GATEWAY_API_VERSION, "Gateway", namespace, "web", &gateway)
        + &catch_all(namespace, "web", "all", RULES)
        + &service(namespace, "b", &endpoint)
        + &service(namespace, "c", &endpoint)
}
