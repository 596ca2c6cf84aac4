//! Gateways and routes whose responses show which Gateway, and which version of the route, a shard serves. They need no backend.

use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use serde_json::{Value, json};

const TIMEOUT: Duration = Duration::from_secs(10);

/// A Gateway with HTTP listeners from port 80.
pub fn gateway(namespace: &str, name: &str, listeners: u16) -> Value {
    let listeners: Vec<Value> = (80..80 + listeners)
        .map(|port| json!({"name": format!("p{port}"), "port": port, "protocol": "HTTP"}))
        .collect();
    object(
        "Gateway",
        namespace,
        name,
        &json!({"gatewayClassName": "shardway", "listeners": listeners}),
    )
}

/// A route that redirects the path `/NAME` to the host `VERSION.GATEWAY.test`.
pub fn route(namespace: &str, gateway: &str, name: &str, version: u64) -> Value {
    let redirect = json!({"hostname": format!("{version}.{gateway}.test"), "statusCode": 302});
    let rule = json!({
        "matches": [{"path": {"type": "Exact", "value": format!("/{name}")}}],
        "filters": [{"type": "RequestRedirect", "requestRedirect": redirect}],
    });
    object(
        "HTTPRoute",
        namespace,
        name,
        &json!({"parentRefs": [{"name": gateway}], "rules": [rule]}),
    )
}

/// Versions of the route `large` that together fill half a segment of the Raft log and the prepared next one. A full disk has no effect before that.
pub fn large_routes(namespace: &str, gateway: &str) -> impl Iterator<Item = Value> {
    (0..52).map(move |version| {
        let header = |n| json!({"type": "Exact", "name": format!("h{n}"), "value": format!("{version:04000}")});
        let headers: Vec<Value> = (0..16).map(header).collect();
        let mut route = route(namespace, gateway, "large", version);
        let matches = (0..4).map(|n| json!({"path": {"type": "Exact", "value": format!("/{n}")}, "headers": headers}));
        route["spec"]["rules"][0]["matches"] = matches.collect();
        route
    })
}

fn object(kind: &str, namespace: &str, name: &str, spec: &Value) -> Value {
    let metadata = json!({"namespace": namespace, "name": name});
    json!({"apiVersion": "gateway.networking.k8s.io/v1", "kind": kind, "metadata": metadata, "spec": spec})
}

/// The Gateway and the version of a [`route`] at an address; `None` if no such route answers.
///
/// # Errors
/// If the connection fails.
pub fn served(address: SocketAddr, route: &str) -> io::Result<Option<(String, u64)>> {
    let response = get(address, &format!("/{route}"))?;
    Ok(response.split_once("http://").and_then(|(_, host)| {
        let mut labels = host.split('.');
        let version = labels.next()?.parse().ok()?;
        Some((labels.next()?.to_owned(), version))
    }))
}

/// The response to a GET, with its head.
///
/// # Errors
/// If the connection fails.
pub fn get(address: SocketAddr, path: &str) -> io::Result<String> {
    let mut stream = TcpStream::connect_timeout(&address, TIMEOUT)?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    stream.write_all(
        format!("GET {path} HTTP/1.1\r\nHost: marked.test\r\nConnection: close\r\n\r\n").as_bytes(),
    )?;
    let mut response = String::new();
    stream.read_to_string(&mut response)?;
    Ok(response)
}

/// The value of a series at an admin endpoint.
pub fn metric(admin: SocketAddr, series: &str) -> Option<f64> {
    get(admin, "/metrics")
        .ok()?
        .lines()
        .find_map(|line| line.strip_prefix(series)?.strip_prefix(' ')?.parse().ok())
}

/// All pairs of address and port in an EndpointSlice whose endpoint has a condition: `ready` or `serving`.
pub fn endpoints(slice: &Value, condition: &str) -> Vec<SocketAddr> {
    let list = |field: &str| slice[field].as_array().into_iter().flatten();
    let selected = list("endpoints").filter(|endpoint| endpoint["conditions"][condition] == true);
    let pairs = selected.flat_map(|endpoint| {
        list("ports").map(move |port| (&endpoint["addresses"][0], &port["port"]))
    });
    pairs
        .filter_map(|(ip, port)| format!("{}:{port}", ip.as_str()?).parse().ok())
        .collect()
}
