//! Connects to the addresses of some Gateways from this machine.

use std::io;
use std::time::Duration;

use api::condition::types;
use futures::future::join_all;
use operator_status::defect;
use serde_json::Value;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::facts::Facts;
use super::{Check, Finding, Level};
use crate::objects::{is_true, list, text};

const CHECK: Check = Check("address");
const GATEWAYS_MAX: usize = 10;
const TIMEOUT: Duration = Duration::from_secs(5);
/// A load balancer that is a proxy accepts a connection without a target, and closes it within this time.
const CLOSE_WITHIN: Duration = Duration::from_secs(1);

pub(super) async fn check(facts: &Facts) -> Vec<Finding> {
    let mut gateways = match facts.installation.as_ref().map(|of| &of.gateways) {
        None => return Vec::new(),
        Some(Err(reason)) => return vec![CHECK.skipped(reason)],
        Some(Ok(gateways)) => Vec::from_iter(gateways),
    };
    gateways.sort_by_key(|gateway| is_true(&gateway["status"], types::PROGRAMMED));
    let mut findings = join_all(
        gateways
            .iter()
            .take(GATEWAYS_MAX)
            .map(|gateway| of_gateway(gateway)),
    )
    .await;
    match gateways.len() {
        0 => findings.push(CHECK.skipped("no Gateway has a class of this installation")),
        count if count > GATEWAYS_MAX => {
            findings
                .push(CHECK.skipped(&format!("only {GATEWAYS_MAX} of the Gateways were tried")));
        }
        _ => {}
    }
    findings
}

/// Whether the address of a Gateway answers this machine.
pub(super) async fn answers(gateway: &Value) -> bool {
    of_gateway(gateway).await.level == Level::Ok
}

async fn of_gateway(gateway: &Value) -> Finding {
    let (metadata, status) = (&gateway["metadata"], &gateway["status"]);
    let (namespace, name) = (text(&metadata["namespace"]), text(&metadata["name"]));
    let Some(host) = status["addresses"][0]["value"]
        .as_str()
        .filter(|_| is_true(status, types::PROGRAMMED))
    else {
        let cause = defect(status).unwrap_or_else(|| "it is not programmed yet".into());
        return CHECK.warning(
            format!("Gateway {namespace}/{name} is not served: {cause}"),
            format!("shardway describe gateway/{name} -n {namespace}"),
        );
    };
    let listeners = list(&gateway["spec"]["listeners"]).filter(|of| of["protocol"] != "UDP");
    let Some(listener) = listeners.min_by_key(|of| of["protocol"] != "HTTP") else {
        return CHECK.skipped(&format!(
            "Gateway {namespace}/{name} has only UDP listeners"
        ));
    };
    let port = listener["port"]
        .as_u64()
        .and_then(|port| port.try_into().ok())
        .unwrap_or_default();
    let place = format!("Gateway {namespace}/{name} at {host}, port {port},");
    let result = timeout(TIMEOUT, connect(host, port, listener)).await;
    match result.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into())) {
        Ok(()) => CHECK.ok(format!("{place} answers")),
        Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => CHECK.warning(
            format!("{place} closes the connection without a response"),
            "a new load balancer needs time for its health checks; with allocateNodePorts: false, it must send to pods (on AWS, with the annotation for the target type ip); a listener that needs the PROXY protocol also does this",
        ),
        Err(error) => CHECK.warning(
            format!("{place} does not answer this machine: {error}"),
            "unless the address is private or needs the PROXY protocol, check the targets of its load balancer and the firewall of the nodes",
        ),
    }
}

async fn connect(host: &str, port: u16, listener: &Value) -> io::Result<()> {
    let (mut stream, mut first) = (TcpStream::connect((host, port)).await?, [0]);
    if listener["protocol"] == "HTTP" {
        // The shard answers this itself, so no backend gets a request.
        let name = listener["hostname"]
            .as_str()
            .unwrap_or(host)
            .replace('*', "doctor");
        let name = if name.contains(':') {
            format!("[{name}]")
        } else {
            name
        };
        stream
            .write_all(
                format!("OPTIONS * HTTP/1.1\r\nHost: {name}\r\nConnection: close\r\n\r\n")
                    .as_bytes(),
            )
            .await?;
        return stream.read_exact(&mut first).await.map(drop);
    }
    let read = timeout(CLOSE_WITHIN, stream.read_exact(&mut first)).await;
    read.map_or(Ok(()), |read| read.map(drop))
}
