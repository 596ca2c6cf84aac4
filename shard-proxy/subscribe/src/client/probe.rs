//! Finds a better replica than a stale one. The shard keeps its stream meanwhile: without a leader, all replicas are stale.

use std::net::SocketAddr;
use std::time::Duration;

use api_wire::STALE_AFTER;
use api_wire::delivery::delivery_client::DeliveryClient;
use api_wire::delivery::{Heartbeat, ProbeRequest};
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

use super::addresses::Addresses;
use super::connect::connect;
use super::{ClientConfig, tls_to};

/// Time limit of a probe, including its connection.
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);
/// Interval at which a shard with a current replica learns the addresses of the others.
const REFRESH_EVERY: Duration = Duration::from_secs(30);
/// Pauses between searches. The first ones are short, because an election ends soon.
const PAUSE: api::Backoff = api::Backoff::new(Duration::from_millis(100), Duration::from_secs(2));

/// Returns `candidate`, unless it is stale and another replica is better. A new shard must not become ready with an old state.
pub(super) async fn choose(
    config: &ClientConfig,
    addresses: &Addresses,
    candidate: SocketAddr,
) -> SocketAddr {
    let state = probe(config, candidate).await.unwrap_or_default();
    if is_current(state) {
        return candidate;
    }
    find_better(config, addresses, candidate, state)
        .await
        .unwrap_or(candidate)
}

/// Waits until the replica of the stream is stale or silent, and another one is better. `heartbeats` has the last heartbeat, and counts
/// as changed after each message.
pub(super) async fn wait_for_better(
    config: &ClientConfig,
    addresses: &Addresses,
    own: SocketAddr,
    mut heartbeats: watch::Receiver<Option<Heartbeat>>,
) -> SocketAddr {
    let (mut searches, mut refreshed_at) = (0, Instant::now());
    loop {
        let is_silent = timeout(STALE_AFTER, heartbeats.changed()).await.is_err();
        let state = *heartbeats.borrow();
        if !is_silent && state.is_none_or(is_current) {
            searches = 0;
            if refreshed_at.elapsed() >= REFRESH_EVERY {
                refreshed_at = Instant::now();
                let _ = addresses.get().await;
            }
            continue;
        }
        let better = find_better(config, addresses, own, state.unwrap_or_default()).await;
        // It may have recovered during the search.
        let has_recovered = heartbeats.has_changed().unwrap_or_default()
            && heartbeats.borrow().is_none_or(is_current);
        if let Some(better) = better.filter(|_| !has_recovered) {
            return better;
        }
        sleep(PAUSE.delay(searches)).await;
        searches += 1;
    }
}

/// The first other replica that is current, or else the one that is furthest ahead of `state`.
async fn find_better(
    config: &ClientConfig,
    addresses: &Addresses,
    own: SocketAddr,
    mut state: Heartbeat,
) -> Option<SocketAddr> {
    let others = addresses
        .get()
        .await
        .ok()?
        .into_iter()
        .filter(|address| *address != own);
    let mut probes: FuturesUnordered<_> = others
        .map(|address| async move { (address, probe(config, address).await) })
        .collect();
    let mut better = None;
    while let Some((address, other)) = probes.next().await {
        let Some(other) = other else { continue };
        if is_current(other) {
            return Some(address);
        }
        if other.epoch == state.epoch && other.revision > state.revision {
            (better, state) = (Some(address), other);
        }
    }
    better
}

fn is_current(state: Heartbeat) -> bool {
    state
        .age_ms
        .is_some_and(|age| Duration::from_millis(age) < STALE_AFTER)
}

async fn probe(config: &ClientConfig, replica: SocketAddr) -> Option<Heartbeat> {
    if let Some(network) = &config.network {
        return timeout(PROBE_TIMEOUT, network.probe(replica)).await.ok()?;
    }
    // Outside the time limit: a new shard waits for its certificate here.
    let tls = tls_to(config).await.ok()?;
    let probe = async {
        let mut client = DeliveryClient::new(connect(replica, tls).await.ok()?.channel);
        client
            .probe(ProbeRequest {
                shard: config.shard,
            })
            .await
            .ok()
    };
    Some(timeout(PROBE_TIMEOUT, probe).await.ok()??.into_inner())
}
