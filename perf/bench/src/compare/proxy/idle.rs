//! Memory for idle connections.

use std::fs;

use anyhow::Context;

use crate::http::Client;
use crate::peers::Peer;

const CONNECTIONS: usize = 3_000;

/// Memory of the process for each idle keep-alive connection, KiB. Each connection has served one request.
pub(super) fn memory_kib(proxy: &Peer) -> anyhow::Result<f64> {
    let open = |count: usize| -> anyhow::Result<Vec<Client>> {
        let connections = (0..count).map(|_| {
            let mut client = Client::open(proxy.address.parse()?)?;
            client.status("a.test")?;
            Ok(client)
        });
        connections.collect()
    };
    // The allocator gets memory from the kernel in large steps.
    let before = open(CONNECTIONS / 4)?;
    let anonymous = anonymous_kib(proxy.pid)?;
    let clients = open(CONNECTIONS)?;
    let added = anonymous_kib(proxy.pid)? - anonymous;
    drop((before, clients));
    Ok(added / CONNECTIONS as f64)
}

/// Anonymous memory of a process, KiB. Buffers of the kernel are not included.
fn anonymous_kib(pid: u32) -> anyhow::Result<f64> {
    let text = fs::read_to_string(format!("/proc/{pid}/status"))?;
    let line = text.lines().find_map(|line| line.strip_prefix("RssAnon:"));
    let kib = line.and_then(|rest| rest.split_whitespace().next()?.parse().ok());
    kib.context("read RssAnon")
}
