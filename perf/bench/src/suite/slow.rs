//! slowhttptest: clients that send or read slowly must not delay others.

use std::net::SocketAddr;
use std::process::{Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, bail};

use crate::backend;
use crate::http::Client;
use crate::one_shard::{HOST, WebGateway};

/// Attacks: name and flag.
const ATTACKS: &[(&str, &str)] = &[
    ("slow headers", "-H"),
    ("slow bodies", "-B"),
    ("overlapping ranges", "-R"),
    ("slow reading", "-X"),
];
const CONNECTIONS: &str = "1000";
const SECONDS: &str = "15";

/// Time between two requests of another client, and the longest wait for a response. A delayed client would wait for a timeout of the
/// shard, which is longer.
const PAUSE: Duration = Duration::from_millis(50);
const RESPONSE_WITHIN: Duration = Duration::from_secs(3);

/// Runs each attack while another client sends requests on new connections.
pub(super) fn run() -> anyhow::Result<()> {
    let backend = backend::start(64 << 10, || ())?;
    let gateway = WebGateway::start("HTTPRoute", &backend, None)?;
    let mut failures = 0;
    for (name, flag) in ATTACKS {
        let mut attack = Command::new("slowhttptest");
        attack
            .args([flag, "-c", CONNECTIONS, "-r", "500", "-l", SECONDS])
            .args(["-i", "5", "-p", "3", "-u"])
            .arg(format!("http://{}/", gateway.http))
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null());
        let mut attack = attack.spawn().context("start slowhttptest")?;
        let (mut requests, mut failed) = (0, 0);
        let ended = loop {
            if let Some(status) = attack.try_wait()? {
                break status;
            }
            requests += 1;
            if let Err(error) = request(gateway.http) {
                failed += 1;
                println!("FAILED  {name}, request {requests}: {error:#}");
            }
            thread::sleep(PAUSE);
        };
        if !ended.success() || requests == 0 {
            bail!("slowhttptest {flag} ended with {ended}");
        }
        println!("{name}: {failed} of {requests} requests of another client failed");
        failures += failed;
    }
    if failures > 0 {
        bail!("{failures} requests failed");
    }
    println!("{} attacks delayed no other client", ATTACKS.len());
    Ok(())
}

fn request(address: SocketAddr) -> anyhow::Result<()> {
    let began = Instant::now();
    let status = Client::open(address)?.status(HOST)?;
    if status != 200 || began.elapsed() > RESPONSE_WITHIN {
        bail!("status {status} after {} ms", began.elapsed().as_millis());
    }
    Ok(())
}
