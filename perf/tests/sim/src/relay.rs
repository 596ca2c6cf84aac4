//! Carries the events of a follower's shards to the leader, as the gRPC relay of `operator/replicate/peers` does.

use std::sync::Arc;
use std::time::{Duration, Instant};

use operator_distribute::Event;
use tokio::sync::{mpsc, oneshot};
use tokio::time::sleep;

use crate::network::{Endpoint, Host, Network};
use crate::process::spawn_on;

const PATIENCE: Duration = Duration::from_secs(3);

pub(crate) async fn send(own: Arc<Endpoint>, network: Arc<Network>) {
    let mut leadership = own.node.leadership();
    loop {
        let id = leadership.borrow_and_update().leader;
        let call = async {
            if let Some(leader) = id
                .filter(|id| *id != own.raft_id)
                .and_then(|id| network.peer(&own, id))
            {
                let (call, ended) = oneshot::channel();
                let events = own.distributor.events().await;
                spawn_on(
                    &leader.runtime,
                    receive(
                        Arc::clone(&own),
                        Arc::clone(&leader),
                        Arc::clone(&network),
                        events,
                        call,
                    ),
                );
                let _ = ended.await;
            }
            sleep(Duration::from_secs(1)).await;
        };
        tokio::select! {
            () = call => {}
            _ = leadership.wait_for(|now| now.leader != id) => {}
        }
    }
}

async fn receive(
    follower: Arc<Endpoint>,
    own: Arc<Endpoint>,
    network: Arc<Network>,
    mut events: mpsc::Receiver<Event>,
    mut call: oneshot::Sender<()>,
) {
    let _turn = own.relay_turns[follower.ordinal].lock().await;
    let mut seconds = tokio::time::interval(Duration::from_secs(1));
    loop {
        let event = tokio::select! {
            Some(event) = events.recv() => Some(event),
            _ = seconds.tick() => None,
            () = call.closed() => break,
        };
        if !network
            .pass(
                Host::Operator(follower.ordinal),
                Host::Operator(own.ordinal),
                PATIENCE,
            )
            .await
        {
            break;
        }
        match event {
            Some(event) => {
                own.distributor
                    .relayed(follower.ordinal as u64, event)
                    .await;
            }
            None => {
                own.state.replicas.report(
                    follower.raft_id,
                    follower.state.replicas.own(),
                    Instant::now(),
                );
            }
        }
    }
    own.distributor.relay_ended(follower.ordinal as u64).await;
}
