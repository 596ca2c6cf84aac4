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
/// Time for a stale replica to report that it is current, after another one has. Replicas send a
/// heartbeat every 500 ms, each at its own time, so they report the end of an election one by one.
const RECOVERY_MAX: Duration = Duration::from_millis(750);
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
        let wait = if is_silent {
            Duration::ZERO
        } else {
            RECOVERY_MAX
        };
        // A shard that changes its replica misses the running rollouts.
        if let Some(better) = better
            && timeout(wait, recovery(&mut heartbeats)).await.is_err()
        {
            return better;
        }
        sleep(PAUSE.delay(searches)).await;
        searches += 1;
    }
}

/// Waits for a further message from a current replica, or for the end of the client.
async fn recovery(heartbeats: &mut watch::Receiver<Option<Heartbeat>>) {
    while heartbeats.changed().await.is_ok() && !heartbeats.borrow().is_none_or(is_current) {}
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

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use api_wire::delivery::{FromShard, ToShard};
    use futures::FutureExt;
    use futures::future::BoxFuture;
    use tokio::sync::mpsc;

    use super::*;
    use crate::client::Network;

    const OWN: ([u8; 4], u16) = ([127, 0, 0, 1], 1);
    const OTHER: ([u8; 4], u16) = ([127, 0, 0, 1], 2);

    fn heartbeat(age_ms: u64) -> Heartbeat {
        Heartbeat {
            age_ms: Some(age_ms),
            ..Heartbeat::default()
        }
    }

    #[derive(Debug)]
    struct CurrentReplicas;

    impl Network for CurrentReplicas {
        fn probe(&self, _: SocketAddr) -> BoxFuture<'_, Option<Heartbeat>> {
            std::future::ready(Some(heartbeat(0))).boxed()
        }

        fn subscribe(
            &self,
            _: SocketAddr,
            _: mpsc::Receiver<FromShard>,
        ) -> Option<mpsc::Receiver<ToShard>> {
            None
        }
    }

    /// The replica to which a shard moves while its own sends these ages, one every 500 ms.
    async fn move_during(ages_ms: &[u64]) -> Option<SocketAddr> {
        let operators =
            Vec::from([OWN, OTHER].map(|address| SocketAddr::from(address).to_string()));
        let addresses = Addresses::new(operators.clone());
        let config = ClientConfig {
            shard: 0,
            operators,
            admin: OWN.into(),
            tls: None,
            network: Some(Arc::new(CurrentReplicas)),
        };
        let (sender, heartbeats) = watch::channel(None);
        let send = async {
            for age_ms in ages_ms {
                sender.send_replace(Some(heartbeat(*age_ms)));
                sleep(Duration::from_millis(500)).await;
            }
        };
        tokio::select! {
            better = wait_for_better(&config, &addresses, OWN.into(), heartbeats) => Some(better),
            () = send => None,
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_shard_stays_if_its_replica_reports_the_end_of_an_election_last() {
        assert_eq!(move_during(&[1600, 2100, 50, 50, 50]).await, None);
    }

    #[tokio::test(start_paused = true)]
    async fn a_shard_leaves_a_replica_that_stays_stale() {
        let better = move_during(&[1600, 2100, 2600, 3100]).await;
        assert_eq!(better, Some(OTHER.into()));
    }
}
