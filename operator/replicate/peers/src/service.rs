//! The gRPC service for peers.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use api_wire::peer::peer_server::Peer;
use api_wire::peer::{
    Ended, FromFollower, FromLeader, Hello, Installed, RaftMessage, SnapshotPart, from_follower,
    raft_message, snapshot_part,
};
use futures::Stream;
use operator_identity::{ConnectionInfo, Remote};
use tokio::sync::{Semaphore, mpsc};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status, Streaming};

use crate::admission;
use crate::frames::{FrameDecoder, FrameError};
use crate::relay::RelayReceiver;
use crate::shared::Shared;

/// Timeout for the first message of a call.
const HELLO_TIMEOUT: Duration = Duration::from_secs(5);
/// Timeout for the next frame of a snapshot.
const FRAME_TIMEOUT: Duration = Duration::from_secs(15);
/// Snapshots that are received at the same time: an interrupted one of a former leader, and the current one.
const SNAPSHOTS_MAX: usize = 2;

/// Serves calls of peers.
pub(crate) struct Service {
    shared: Arc<Shared>,
    relay: Option<Arc<RelayReceiver>>,
    snapshots: Semaphore,
}

type Responses<T> = Pin<Box<dyn Stream<Item = Result<T, Status>> + Send>>;

#[tonic::async_trait]
impl Peer for Service {
    type ExchangeStream = Responses<Ended>;
    type RelayStream = Responses<FromLeader>;

    async fn exchange(
        &self,
        request: Request<Streaming<RaftMessage>>,
    ) -> Result<Response<Self::ExchangeStream>, Status> {
        let ConnectionInfo { remote, address } = ConnectionInfo::of(&request);
        let mut messages = request.into_inner();
        let hello = match next(&mut messages, HELLO_TIMEOUT).await?.message {
            Some(raft_message::Message::Hello(hello)) => Some(hello),
            _ => None,
        };
        let from = self.admit(remote, hello)?;
        let shared = Arc::clone(&self.shared);
        if let Some(address) = address {
            let addresses = &shared.remote_addresses;
            addresses.insert(from, address, &shared.directory);
        }
        shared
            .links
            .with(from, |link| link.peer_connected.notify_waiters());
        // The response stream stays open and empty until the call ends.
        let (open, responses) = mpsc::channel(1);
        api_telemetry::task::spawn("messages from peer", async move {
            // An error of the connection also ends the call.
            while let Ok(Some(message)) = messages.message().await {
                if let Some(raft_message::Message::Raft(raft)) = message.message {
                    shared.inbox.deliver(raft.into());
                }
            }
            drop(open);
        });
        Ok(Response::new(Box::pin(ReceiverStream::new(responses))))
    }

    async fn install(
        &self,
        request: Request<Streaming<SnapshotPart>>,
    ) -> Result<Response<Installed>, Status> {
        let remote = ConnectionInfo::of(&request).remote;
        let mut parts = request.into_inner();
        let received = self.receive_snapshot(remote, &mut parts).await;
        let metrics = &self.shared.metrics;
        match received {
            Ok((from, bytes)) => {
                metrics.snapshots_received.fetch_add(1, Ordering::Relaxed);
                tracing::info!(peer = from, bytes, "snapshot received");
                Ok(Response::new(Installed {}))
            }
            Err(status) => {
                let count = &metrics.snapshots_not_received;
                count.fetch_add(1, Ordering::Relaxed);
                tracing::warn!(?remote, error = status.message(), "snapshot not received");
                Err(status)
            }
        }
    }

    async fn relay(
        &self,
        request: Request<Streaming<FromFollower>>,
    ) -> Result<Response<Self::RelayStream>, Status> {
        let remote = ConnectionInfo::of(&request).remote;
        let mut messages = request.into_inner();
        let hello = match next(&mut messages, HELLO_TIMEOUT).await?.message {
            Some(from_follower::Message::Hello(hello)) => Some(hello),
            _ => None,
        };
        let ordinal = hello.as_ref().map_or(0, |hello| hello.ordinal);
        let id = self.admit(remote, hello)?;
        let Some(relay) = &self.relay else {
            return Err(Status::unimplemented("this replica has no shards"));
        };
        let responses = relay.accept(ordinal, id, messages).await?;
        Ok(Response::new(Box::pin(responses)))
    }
}

impl Service {
    /// Without `relay`, calls of followers to relay events are rejected.
    pub(crate) fn new(shared: Arc<Shared>, relay: Option<RelayReceiver>) -> Self {
        Self {
            shared,
            relay: relay.map(Arc::new),
            snapshots: Semaphore::new(SNAPSHOTS_MAX),
        }
    }

    fn admit(&self, remote: Remote, hello: Option<Hello>) -> Result<u64, Status> {
        admission::admit(remote, hello, &self.shared).inspect_err(|status| {
            self.shared.metrics.rejected.fetch_add(1, Ordering::Relaxed);
            tracing::debug!(?remote, error = status.message(), "call of peer rejected");
        })
    }

    /// Receives a snapshot and delivers it to Raft. Returns the Raft ID of the peer and the size in bytes.
    async fn receive_snapshot(
        &self,
        remote: Remote,
        parts: &mut Streaming<SnapshotPart>,
    ) -> Result<(u64, usize), Status> {
        let Some(snapshot_part::Part::Head(head)) = next(parts, HELLO_TIMEOUT).await?.part else {
            return Err(Status::invalid_argument("the first part must be the head"));
        };
        let from = self.admit(remote, head.hello)?;
        let Ok(_permit) = self.snapshots.try_acquire() else {
            return Err(Status::resource_exhausted(
                "too many snapshots are being received",
            ));
        };
        let bytes_max = self.shared.config.snapshot_bytes_max;
        let mut decoder = FrameDecoder::new(head.bytes, bytes_max).map_err(data_loss)?;
        let message = loop {
            match next(parts, FRAME_TIMEOUT).await?.part {
                Some(snapshot_part::Part::Frame(frame)) => {
                    decoder.append(&frame).map_err(data_loss)?;
                }
                Some(snapshot_part::Part::End(end)) => {
                    break decoder.finish(&end).map_err(data_loss)?;
                }
                _ => return Err(Status::invalid_argument("expected a frame or the end")),
            }
        };
        let bytes = message.len();
        if !self.shared.inbox.deliver(message) {
            return Err(Status::unavailable("raft did not accept the snapshot"));
        }
        Ok((from, bytes))
    }
}

/// Waits for the next message of a call.
async fn next<T>(messages: &mut Streaming<T>, timeout: Duration) -> Result<T, Status> {
    let message = tokio::time::timeout(timeout, messages.message()).await;
    let message =
        message.map_err(|_| Status::deadline_exceeded(format!("no message within {timeout:?}")))?;
    message?.ok_or_else(|| Status::aborted("the call ended before its last message"))
}

fn data_loss(error: FrameError) -> Status {
    Status::data_loss(error.to_string())
}
