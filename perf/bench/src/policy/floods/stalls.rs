//! Clients that ask for compressed responses and stop reading them.
//!
//! Both sides use HTTP/2. With HTTP/1.1, the kernel's buffers would take the responses, and the shard would need 20,000 sockets.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::ensure;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use tokio::net::TcpStream;
use tokio::sync::watch;

use super::site::Site;
use crate::manifests::{policy, service_with_ports};
use crate::{peers, proc};

const CONNECTIONS: usize = 100;
const STREAMS: usize = 100;
/// What a client takes of each response.
const WINDOW_BYTES: u32 = 1024;
/// Time between two new connections. A shard that is overloaded would not compress.
const PAUSE: Duration = Duration::from_millis(40);
/// Longest wait for the heads of all responses.
const HEADS_WITHIN: Duration = Duration::from_secs(30);
/// Time after the last head.
const HOLD: Duration = Duration::from_secs(3);

/// What has happened to a request.
#[derive(Default)]
struct Outcome {
    is_answered: bool,
    is_compressed: bool,
    is_open: bool,
}

pub(super) fn flood(response_kib: usize) -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    // Random text, whose compressed form does not fit into the window.
    let mut random = vec![0; response_kib * 1024 * 3 / 4];
    aws_lc_rs::rand::fill(&mut random)?;
    std::fs::write(folder.path().join("text"), STANDARD.encode(random))?;
    let address = proc::free_address()?.to_string();
    let server = format!(
        "server {{ listen {address} http2; root {}; open_file_cache max=1; }}",
        folder.path().display()
    );
    let _backend = peers::nginx(folder.path(), "backend", "1", &address, &server)?;
    let site = Site::start(
        service_with_ports(
            "noisy",
            "b",
            &address,
            "[{port: 80, appProtocol: kubernetes.io/h2c}]",
        ) + &policy("TrafficPolicy", "noisy", "noisy", "compression: {}"),
    )?;
    site.measure(|| {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let outcomes = runtime.block_on(stall_all(site.noisy))?;
        let count = |has: fn(&Outcome) -> bool| outcomes.iter().filter(|outcome| has(outcome)).count();
        let compressed = count(|of| of.is_compressed);
        ensure!(compressed > 0, "the policy is not in effect");
        Ok(format!(
            "{} stalled responses of {response_kib} KiB: {} began with 200, {compressed} compressed, {} still open at the end",
            outcomes.len(), count(|of| of.is_answered), count(|of| of.is_open)
        ))
    })
}

async fn stall_all(address: SocketAddr) -> anyhow::Result<Vec<Outcome>> {
    let (end, has_ended) = watch::channel(());
    let heads = watch::Sender::new(());
    let mut streams = tokio::task::JoinSet::new();
    for _ in 0..CONNECTIONS {
        let (client, connection) = h2::client::Builder::new()
            .initial_window_size(WINDOW_BYTES)
            .initial_connection_window_size(WINDOW_BYTES * STREAMS as u32)
            .handshake(TcpStream::connect(address).await?)
            .await?;
        tokio::spawn(connection);
        for coding in ["zstd", "gzip"].into_iter().cycle().take(STREAMS) {
            let (client, mut has_ended) = (client.clone(), has_ended.clone());
            let lacks_head = heads.subscribe();
            streams.spawn(async move {
                let mut outcome = Outcome::default();
                outcome.is_open = tokio::select! {
                    _ = stall(client, coding, lacks_head, &mut outcome) => false,
                    _ = has_ended.changed() => true,
                };
                outcome
            });
        }
        tokio::time::sleep(PAUSE).await;
    }
    // The outcomes show the heads that are missing.
    let _ = tokio::time::timeout(HEADS_WITHIN, heads.closed()).await;
    tokio::time::sleep(HOLD).await;
    drop(end);
    Ok(streams.join_all().await)
}

/// Returns only if the shard ends the stream.
async fn stall(
    client: h2::client::SendRequest<&'static [u8]>,
    coding: &str,
    lacks_head: watch::Receiver<()>,
    outcome: &mut Outcome,
) -> anyhow::Result<()> {
    let request = ::http::Request::get("http://a.test/text")
        .header("accept-encoding", coding)
        .body(())?;
    let (response, _) = client.ready().await?.send_request(request, true)?;
    let mut response = response.await?;
    drop(lacks_head);
    outcome.is_answered = response.status() == 200;
    outcome.is_compressed = response.headers().contains_key("content-encoding");
    // The data is never released, so the window stays closed.
    while response.body_mut().data().await.transpose()?.is_some() {}
    Ok(())
}
