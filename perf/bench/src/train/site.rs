//! The Gateway and the routes of the training.

use std::net::SocketAddr;

use anyhow::Context;

use super::client::Client;
use super::mix::HOSTS;
use crate::certificate::Certificate;
use crate::manifests::{GATEWAY_API_VERSION, LARGE_BUDGET, object, route, service, tenant};
use crate::system::{Expected, Settings, System};

pub(super) const GRPC_HOST: &str = "stock.test";
const NAMESPACE: &str = "site";
const HTTP: u16 = 8080;
const HTTPS: u16 = 8443;
/// Routes without requests. The shard compiles them, so that this code does not count as unused.
const QUIET_ROUTES: usize = 2000;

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

/// Serves the site with the backends for HTTP and for gRPC.
pub(super) fn start(
    [web, grpc]: [SocketAddr; 2],
    settings: Settings,
) -> anyhow::Result<(System, Client)> {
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
        + &certificate.secret(NAMESPACE, "web")?;
    for (name, endpoint) in [("b", web), ("c", web), ("stock", grpc)] {
        manifests += &service(NAMESPACE, name, &endpoint.to_string());
    }
    let busy = HOSTS.map(|host| host.trim_end_matches(".test").to_owned());
    let quiet = (0..QUIET_ROUTES).map(|number| format!("quiet{number}"));
    for name in busy.into_iter().chain(quiet) {
        manifests += &route(NAMESPACE, "web", &name, RULES);
    }
    let expected = Expected {
        gateways: 1,
        routes: HOSTS.len() + QUIET_ROUTES,
    };
    let system = System::with_one_shard_and(manifests, expected, None, settings)?;
    let addresses = Vec::from_iter(system.bindings()?.into_iter().map(|binding| binding.public));
    let address = |port: u16| {
        let found = addresses.iter().find(|address| address.port() == port);
        found.with_context(|| format!("find the Gateway's address with port {port}"))
    };
    let client = Client::new(*address(HTTP)?, *address(HTTPS)?, &certificate)?;
    Ok((system, client))
}
