//! The leader's side of the relay.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use api_wire::peer::{FromFollower, FromLeader, from_follower};
use operator_consensus::Leadership;
use operator_distribute::Replicas;
use parking_lot::Mutex;
use tokio::sync::{mpsc, watch};
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::sync::CancellationToken;
use tonic::{Status, Streaming};

use super::shards::{RelayConfig, Shards};
use super::wire::{from_wire, state_from_wire};
use crate::metrics::Metrics;
use crate::shared::Shared;

/// Timeout for an older call of the same replica to end.
const REPLACE_TIMEOUT: Duration = Duration::from_secs(5);
/// Acknowledgements that wait. One is enough, because each covers all earlier events.
const ACKNOWLEDGEMENTS_MAX: usize = 1;

/// Receives the events of followers while this replica leads.
pub(crate) struct RelayReceiver {
    own: u64,
    shards: Arc<dyn Shards>,
    replicas: Arc<Replicas>,
    leadership: watch::Receiver<Leadership>,
    metrics: Arc<Metrics>,
    /// The current call of each replica, by ordinal.
    calls: Mutex<BTreeMap<u64, Call>>,
}

#[derive(Clone, Default)]
struct Call {
    /// Cancelled when a newer call replaces this one.
    replaced: CancellationToken,
    /// Cancelled when the end of this call was reported to [`Shards`].
    ended: CancellationToken,
}

type Responses = mpsc::Sender<Result<FromLeader, Status>>;

impl RelayReceiver {
    pub(crate) fn new(config: &RelayConfig, shared: &Shared) -> Self {
        Self {
            own: shared.config.id,
            shards: Arc::clone(&config.shards),
            replicas: Arc::clone(&config.replicas),
            leadership: config.leadership.clone(),
            metrics: Arc::clone(&shared.metrics),
            calls: Mutex::default(),
        }
    }

    /// Starts to receive the events of the replica with this ordinal and Raft ID. First ends an older call of this replica; otherwise the end of the older call
    /// could disconnect shards that the new call has reported.
    pub(crate) async fn accept(
        self: &Arc<Self>,
        replica: u64,
        id: u64,
        messages: Streaming<FromFollower>,
    ) -> Result<ReceiverStream<Result<FromLeader, Status>>, Status> {
        if self.leadership.borrow().leader != Some(self.own) {
            return Err(Status::failed_precondition("this replica does not lead"));
        }
        let call = Call::default();
        let older = self.calls.lock().insert(replica, call.clone());
        if let Some(older) = older {
            older.replaced.cancel();
            let ended = tokio::time::timeout(REPLACE_TIMEOUT, older.ended.cancelled()).await;
            if ended.is_err() {
                call.replaced.cancel();
                self.end_after(older, call);
                return Err(Status::unavailable("an older call has not ended yet"));
            }
        }
        let (responses, receiver) = mpsc::channel(ACKNOWLEDGEMENTS_MAX);
        let relay = Arc::clone(self);
        api_telemetry::task::spawn("relay of a follower", async move {
            relay.serve(replica, id, call, messages, responses).await;
        });
        tracing::info!(replica, "relay of a follower started");
        Ok(ReceiverStream::new(receiver))
    }

    async fn serve(
        &self,
        replica: u64,
        id: u64,
        call: Call,
        messages: Streaming<FromFollower>,
        responses: Responses,
    ) {
        let result = tokio::select! {
            () = call.replaced.cancelled() => Err(Status::aborted("a newer call replaced this one")),
            () = self.leadership_lost() => Err(Status::failed_precondition("this replica does not lead any more")),
            result = self.receive(replica, id, messages, &responses) => result,
        };
        self.shards.relay_ended(replica).await;
        self.end(&call);
        let error = result.as_ref().err().map(Status::message);
        tracing::info!(replica, error, "relay of a follower ended");
        if let Err(error) = result {
            // If the channel is full, the follower sees the end of the call without a reason.
            let _ = responses.try_send(Err(error));
        }
    }

    /// Ends `call`, which was never served, after `older`. The next call of the replica waits for `call` and thus for both.
    fn end_after(self: &Arc<Self>, older: Call, call: Call) {
        let relay = Arc::clone(self);
        api_telemetry::task::spawn("older relay", async move {
            older.ended.cancelled().await;
            relay.end(&call);
        });
    }

    fn end(&self, call: &Call) {
        call.ended.cancel();
        let mut calls = self.calls.lock();
        calls.retain(|_, call| !call.ended.is_cancelled());
    }

    async fn leadership_lost(&self) {
        let mut leadership = self.leadership.clone();
        // An error means that Raft has stopped, so this replica does not lead.
        let _ = leadership
            .wait_for(|now| now.leader != Some(self.own))
            .await;
    }

    /// Passes the events on and acknowledges them, until the follower ends the call.
    async fn receive(
        &self,
        replica: u64,
        id: u64,
        mut messages: Streaming<FromFollower>,
        responses: &Responses,
    ) -> Result<(), Status> {
        let (mut received, mut acknowledged) = (0, 0);
        loop {
            let message = tokio::select! {
                message = messages.message() => message?,
                permit = responses.reserve(), if acknowledged < received => {
                    let Ok(permit) = permit else { return Ok(()) };
                    permit.send(Ok(FromLeader { taken: received, is_diverged: false }));
                    acknowledged = received;
                    continue;
                }
            };
            let event = match message.map(|message| message.message) {
                None => return Ok(()),
                Some(Some(from_follower::Message::Event(event))) => event,
                Some(Some(from_follower::Message::State(state))) => {
                    if self
                        .replicas
                        .report(id, state_from_wire(&state), Instant::now())
                    {
                        // If the channel is full, the next report repeats it.
                        let _ = responses.try_send(Ok(FromLeader {
                            taken: acknowledged,
                            is_diverged: true,
                        }));
                    }
                    continue;
                }
                Some(_) => continue,
            };
            if event.sequence != received + 1 {
                return Err(Status::data_loss(format!(
                    "expected event {}, received event {}",
                    received + 1,
                    event.sequence
                )));
            }
            received = event.sequence;
            match event.event.and_then(from_wire) {
                Some(event) => self.shards.relayed(replica, event).await,
                None => tracing::warn!(replica, "invalid event of a follower ignored"),
            }
            let count = &self.metrics.relay_received;
            count.fetch_add(1, Ordering::Relaxed);
        }
    }
}
