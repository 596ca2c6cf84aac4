//! Distant clients that download large bodies all the time, so that each shard stops while its sockets have undelivered bytes.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::thread::JoinHandle;
use std::time::Duration;

use anyhow::{Context, anyhow, bail, ensure};
use http_body_util::{BodyExt, Empty};
use perf_cluster::images;
use perf_load::client::{Client, Protocol};
use perf_testing::{Link, Shape};

use crate::cluster::{Installation, wait};

/// The backend and its route, with [`IMAGE`] and [`HOST`].
const MANIFESTS: &str = "perf/tests/fault/downloads.yaml";
const IMAGE: &str = "shardway/echo-backend:dev";
const HOST: &str = "downloads.team-a.test";
const SHAPE: Shape = Shape {
    round_trip: Duration::from_millis(80),
    rate: 20,
    loss: 0,
};
/// For each protocol.
const CLIENTS: usize = 4;
/// With this window, a client sends updates during most responses. An update that reaches a closed socket resets the connection.
const WINDOW: u32 = 128 * 1024;
const SIZES: [usize; 3] = [1000, 100_000, 500_000];
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);

/// Running clients. Each one returns its number of whole bodies, or its first failure.
pub(crate) struct Downloads {
    stop: Arc<AtomicBool>,
    thread: JoinHandle<anyhow::Result<Vec<anyhow::Result<usize>>>>,
}

impl Downloads {
    pub(crate) fn start(installation: &Installation) -> anyhow::Result<Self> {
        let gateway = start_backend(installation)?;
        let stop = Arc::new(AtomicBool::new(false));
        let (cluster, stopped) = (installation.cluster.clone(), Arc::clone(&stop));
        let thread = std::thread::spawn(move || {
            cluster.inside(|| {
                let IpAddr::V4(server) = gateway.ip() else {
                    bail!("the link needs an IPv4 address");
                };
                let address = Link::to_server(SHAPE, server)?.to(gateway.port());
                let protocols = [Protocol::Http1, Protocol::Http2]
                    .repeat(CLIENTS)
                    .into_iter();
                let clients = protocols.map(|protocol| download(address, protocol, &stopped));
                let runtime = tokio::runtime::Builder::new_current_thread()
                    .enable_all()
                    .build()?;
                Ok(runtime.block_on(futures::future::join_all(clients)))
            })
        });
        Ok(Self { stop, thread })
    }

    /// Prints the results. Returns whether each body was whole.
    pub(crate) fn end(self, installation: &Installation) -> anyhow::Result<bool> {
        self.stop.store(true, Relaxed);
        let results = self
            .thread
            .join()
            .map_err(|_| anyhow!("the thread of the downloads panicked"))??;
        kubectl(installation, "delete")?;
        let whole: usize = results.iter().flatten().sum();
        println!(
            "      {whole} whole bodies over a link with {:?}",
            SHAPE.round_trip
        );
        for error in results.iter().filter_map(|result| result.as_ref().err()) {
            println!("      a download failed: {error:#}");
        }
        Ok(results.iter().all(|result| matches!(result, Ok(1..))))
    }
}

/// Returns the address of the Gateway when it serves [`HOST`].
fn start_backend(installation: &Installation) -> anyhow::Result<SocketAddr> {
    let program = std::env::current_exe()?.with_file_name("echo-backend");
    images::load(&installation.cluster, IMAGE, &[program])?;
    kubectl(installation, "apply")?;
    let targets = installation.targets()?;
    let gateway = targets
        .first()
        .context("the quickstart has no Gateway")?
        .address;
    // Each connection reaches only one of the shards.
    wait("responses of the backend for downloads", || {
        Ok((0..10).all(|_| installation.get(HOST, gateway)))
    })?;
    Ok(gateway)
}

fn kubectl(installation: &Installation, verb: &str) -> anyhow::Result<()> {
    let file = installation.package.root.join(MANIFESTS);
    installation
        .cluster
        .kubectl(&[verb, "-f", &file.to_string_lossy()])
        .map(drop)
}

async fn download(
    address: SocketAddr,
    protocol: Protocol,
    stop: &AtomicBool,
) -> anyhow::Result<usize> {
    let mut whole = 0;
    while !stop.load(Relaxed) {
        let mut client = Client::connect(address, protocol, WINDOW).await?;
        while !stop.load(Relaxed) && client.is_ready().await {
            let bytes = SIZES[whole % SIZES.len()];
            let response = async {
                match client
                    .request(HOST, &format!("/bytes/{bytes}"), Empty::new())
                    .await?
                {
                    Some(body) => anyhow::Ok(Some(body.collect().await?.to_bytes())),
                    None => Ok(None),
                }
            };
            let Some(body) = tokio::time::timeout(RESPONSE_TIMEOUT, response).await?? else {
                break;
            };
            ensure!(
                body == vec![0; bytes],
                "{protocol:?}: {} bytes instead of {bytes} zeros",
                body.len()
            );
            whole += 1;
        }
    }
    Ok(whole)
}
