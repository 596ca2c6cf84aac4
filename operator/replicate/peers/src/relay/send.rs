//! The follower's side of the relay.

use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use api_telemetry::Chain;
use api_wire::peer::{FromFollower, from_follower};
use futures::StreamExt;
use operator_consensus::Leadership;
use operator_distribute::Replicas;
use tokio::sync::watch;
use tokio::time::Instant;
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::sync::CancellationToken;

use super::shards::{RelayConfig, Shards};
use super::wire::{state_to_wire, to_wire};
use crate::backoff::Backoff;
use crate::call::{ACCEPT_TIMEOUT, CallError, response};
use crate::dial::{Keepalive, dial};
use crate::shared::Shared;

/// Interval at which a follower reports its state.
const STATE_INTERVAL: Duration = Duration::from_secs(1);

/// Sends events to the current leader, forever.
pub(crate) async fn send(config: RelayConfig, shared: Arc<Shared>) {
    let RelayConfig {
        shards,
        replicas,
        mut leadership,
    } = config;
    let own = shared.config.id;
    let mut backoff = Backoff::default();
    loop {
        let leader = leadership.borrow_and_update().leader;
        let Some(peer) = leader.filter(|leader| *leader != own) else {
            leader_changed(&mut leadership, leader).await;
            continue;
        };
        let start = Instant::now();
        tokio::select! {
            Err(error) = send_to(peer, &*shards, &replicas, &shared) => {
                tracing::debug!(leader = peer, error = %Chain(&error), "relay to the leader ended");
                shared.metrics.relay_ended.fetch_add(1, Ordering::Relaxed);
            }
            () = leader_changed(&mut leadership, leader) => continue,
        }
        tokio::select! {
            () = tokio::time::sleep(backoff.next(start.elapsed())) => {}
            () = leader_changed(&mut leadership, leader) => {}
        }
    }
}

/// Waits until the leader is not `leader` any more.
async fn leader_changed(leadership: &mut watch::Receiver<Leadership>, leader: Option<u64>) {
    let changed = leadership.wait_for(|now| now.leader != leader).await;
    let raft_stopped = changed.map(drop).is_err();
    if raft_stopped {
        // The process is about to end.
        std::future::pending::<()>().await;
    }
}

/// Sends the current state and then each event, until the call ends.
async fn send_to(
    leader: u64,
    shards: &dyn Shards,
    replicas: &Arc<Replicas>,
    shared: &Arc<Shared>,
) -> Result<Infallible, CallError> {
    let peer = shared.directory.peer(leader);
    let peer = peer.ok_or(CallError::UnknownPeer(leader))?;
    let mut client = dial(leader, &peer, shared, Keepalive::FAST).await?;
    let metrics = &shared.metrics;
    metrics.relay_sent.store(0, Ordering::Relaxed);
    metrics.relay_acknowledged.store(0, Ordering::Relaxed);
    let message = |message| FromFollower {
        message: Some(message),
    };
    let hello = message(from_follower::Message::Hello(shared.hello(leader)));
    let counted = Arc::clone(metrics);
    let events = ReceiverStream::new(shards.events().await).enumerate();
    let events = events.map(move |(index, event)| {
        let sequence = index as u64 + 1;
        counted.relay_sent.store(sequence, Ordering::Relaxed);
        message(from_follower::Message::Event(to_wire(sequence, event)))
    });
    let states = futures::stream::unfold(Arc::clone(replicas), async |replicas| {
        api_progress::next_period(STATE_INTERVAL).await;
        Some((state_to_wire(replicas.own()), replicas))
    });
    let states = states.map(move |state| Some(message(from_follower::Message::State(state))));
    // The call must end with the events.
    let events = events.map(Some).chain(futures::stream::iter([None]));
    let events =
        tokio_stream::StreamExt::map_while(futures::stream::select(events, states), |message| {
            message
        });
    // Without this, the connection would continue to send events after the response is dropped.
    let ended = CancellationToken::new();
    let events = events.take_until(ended.clone().cancelled_owned());
    let _guard = ended.drop_guard();
    let call = client.relay(futures::stream::iter([hello]).chain(events));
    let mut responses = response(ACCEPT_TIMEOUT, call).await?;
    tracing::info!(leader, "relay to the leader started");
    while let Some(response) = responses.message().await? {
        let acknowledged = &metrics.relay_acknowledged;
        acknowledged.store(response.taken, Ordering::Relaxed);
        if response.is_diverged {
            replicas.expel();
        }
    }
    Err(CallError::Ended)
}
