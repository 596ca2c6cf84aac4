//! Counts truncated responses while connections reach their age, Gateways move and processes stop.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
use std::sync::{Arc, mpsc};
use std::time::{Duration, Instant};

use anyhow::ensure;
use http_body_util::BodyExt;
use hyper::body::Incoming;
use perf_load::client::{Client, Protocol};
use perf_testing::Link;
use tokio::runtime::Runtime;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::backend::{Backend, Pattern};
use super::proxy::{Kind, NEAR, port};
use crate::verdict;

/// For each protocol. Together they fill the link.
const CLIENTS: usize = 12;
/// A client with this window sends updates during most responses. An update that reaches a closed socket resets the connection.
const WINDOW: u32 = 256 * 1024;
const CONNECTION_AGE: Duration = Duration::from_secs(3);
const DISTURB_EVERY: Duration = Duration::from_secs(5);
const BYTES_MIN: f64 = 1e3;
const BYTES_MAX: f64 = 5e6;
const WAIT_MAX: Duration = Duration::from_secs(90);
/// A client sends a request again if it gets no head, as a browser does with a GET.
const ATTEMPTS_MAX: usize = 5;

#[derive(Default)]
struct Counts {
    begun: AtomicU32,
    connections: AtomicU32,
    /// Requests that the proxy has not processed, and the client knows that.
    refused: AtomicU32,
    /// Other requests without a head. A client could not repeat a POST.
    lost: AtomicU32,
    truncated: AtomicU32,
}

pub(super) fn measure(
    runtime: &Runtime,
    link: &Link,
    backend: &Backend,
    responses: u32,
) -> anyhow::Result<()> {
    println!("link: responses of 1 kB to 5 MB with 1% loss; half of the clients use HTTP/2");
    for kind in Kind::ALL {
        let total = match kind {
            Kind::Shardway => responses,
            Kind::Haproxy | Kind::Nginx => responses / 10,
        };
        let mut proxy = kind.start(link, backend.port, CONNECTION_AGE)?;
        let (counts, begun) = (Arc::new(Counts::default()), Instant::now());
        let (done, is_done) = mpsc::channel::<()>();
        let mut clients = JoinSet::new();
        for protocol in [Protocol::Http1, Protocol::Http2].repeat(CLIENTS) {
            let (address, counts) = (link.to(port(protocol)), Arc::clone(&counts));
            let done = done.clone();
            clients.spawn_on(
                async move {
                    let _done = done;
                    let result = download(address, protocol, &counts, total).await;
                    // One failed client ends the others too.
                    result.inspect_err(|_| counts.begun.store(total, Relaxed))
                },
                runtime.handle(),
            );
        }
        drop(done);
        let mut turns = 0;
        while is_done.recv_timeout(DISTURB_EVERY) == Err(mpsc::RecvTimeoutError::Timeout) {
            proxy.disturb(turns)?;
            turns += 1;
        }
        let results = runtime.block_on(clients.join_all());
        results.into_iter().collect::<anyhow::Result<()>>()?;
        let truncated = counts.truncated.load(Relaxed);
        println!(
            "  {}: {truncated} of {total} truncated in {:.0?}; {turns} moves or restarts, {} connections, {} requests refused by GOAWAY or not sent, {} lost",
            kind.name(),
            begun.elapsed(),
            counts.connections.load(Relaxed),
            counts.refused.load(Relaxed),
            counts.lost.load(Relaxed)
        );
        if kind == Kind::Shardway {
            verdict("truncated responses", truncated.into(), 0.0);
        }
    }
    Ok(())
}

/// The sizes are spread evenly over the orders of magnitude, and are the same in each run.
fn bytes_of(number: u32) -> usize {
    let part = (f64::from(number) * std::f64::consts::FRAC_1_PI).fract();
    (BYTES_MIN * (BYTES_MAX / BYTES_MIN).powf(part)) as usize
}

async fn download(
    address: SocketAddr,
    protocol: Protocol,
    counts: &Counts,
    total: u32,
) -> anyhow::Result<()> {
    let mut connection: Option<Client<Pattern>> = None;
    while let number = counts.begun.fetch_add(1, Relaxed)
        && number < total
    {
        let (bytes, mut attempts) = (bytes_of(number), 0);
        let path = format!("/{bytes}");
        let body = loop {
            let head = async {
                if let Some(client) = &mut connection
                    && client.is_ready().await
                {
                    return client.request(NEAR, &path, Pattern(0)).await;
                }
                counts.connections.fetch_add(1, Relaxed);
                let client = Client::connect(address, protocol, WINDOW).await?;
                connection
                    .insert(client)
                    .request(NEAR, &path, Pattern(0))
                    .await
            };
            match timeout(WAIT_MAX, head).await? {
                Ok(Some(body)) => break body,
                Ok(None) => _ = counts.refused.fetch_add(1, Relaxed),
                Err(error) => {
                    if counts.lost.fetch_add(1, Relaxed) < 5 {
                        println!("    {protocol:?}, no head: {error:#}");
                    }
                }
            }
            ensure!(
                attempts < ATTEMPTS_MAX,
                "{protocol:?}: response {number} has no head"
            );
            (connection, attempts) = (None, attempts + 1);
        };
        let result = timeout(WAIT_MAX, verify(body, bytes)).await;
        if let Err(error) = result.unwrap_or_else(|late| Err(late.into())) {
            if counts.truncated.fetch_add(1, Relaxed) < 5 {
                println!("    {protocol:?}, {bytes} bytes: {error:#}");
            }
            connection = None;
        }
    }
    Ok(())
}

async fn verify(mut body: Incoming, bytes: usize) -> anyhow::Result<()> {
    let mut offset = 0;
    while let Some(frame) = body.frame().await {
        let data = frame?.into_data().unwrap_or_default();
        ensure!(Pattern::matches(offset, &data), "wrong bytes at {offset}");
        offset += data.len();
    }
    ensure!(offset == bytes, "it ends after {offset} bytes");
    Ok(())
}
