//! Sends the messages and snapshots of a link.

use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use api_telemetry::Chain;
use api_wire::peer::{RaftMessage, raft_message};
use bytes::Bytes;
use tokio::sync::mpsc;
use tokio::time::Instant;
use tokio_stream::wrappers::ReceiverStream;

use crate::backoff::Backoff;
use crate::call::{ACCEPT_TIMEOUT, CallError, response};
use crate::dial::{Keepalive, dial};
use crate::frames::FrameEncoder;
use crate::link::Link;
use crate::shared::Shared;

/// Messages between the queue and the connection.
const IN_FLIGHT_MAX: usize = 16;
/// Timeout for a whole snapshot.
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(300);
/// Shortest time between two warnings that a peer is not reachable.
const WARN_INTERVAL: Duration = Duration::from_secs(30);

/// Starts one task for messages and one for snapshots. Both end when the link is removed.
pub(crate) fn start(link: Arc<Link>, shared: &Arc<Shared>) {
    let sender = Arc::new(Sender {
        link,
        shared: Arc::clone(shared),
    });
    let messages = Arc::clone(&sender);
    api_telemetry::task::spawn_loop("peer messages", async move {
        let link = &messages.link;
        tokio::select! {
            () = link.removed.cancelled() => {}
            () = messages.send_messages() => {}
        }
        link.connected.store(false, Ordering::Relaxed);
    });
    api_telemetry::task::spawn_loop("peer snapshots", async move {
        sender.send_snapshots().await;
    });
}

struct Sender {
    link: Arc<Link>,
    shared: Arc<Shared>,
}

impl Sender {
    async fn send_messages(&self) {
        let (id, metrics) = (self.link.id, &self.shared.metrics);
        let mut backoff = Backoff::default();
        let mut warned: Option<Instant> = None;
        loop {
            let start = Instant::now();
            let Err(error) = self.exchange().await;
            if self.link.connected.swap(false, Ordering::Relaxed) {
                tracing::info!(peer = id, error = %Chain(&error), "connection to peer lost");
            } else {
                metrics.connects_failed.fetch_add(1, Ordering::Relaxed);
                if warned.is_none_or(|at| at.elapsed() >= WARN_INTERVAL) {
                    warned = Some(start);
                    let address = &self.link.peer.address;
                    tracing::warn!(peer = id, address, error = %Chain(&error), "peer not reachable; trying again");
                }
            }
            // Raft will have newer messages when the peer is reachable again.
            let dropped = self.link.messages.clear() as u64;
            metrics.dropped_down.fetch_add(dropped, Ordering::Relaxed);
            self.shared.inbox.unreachable(id);
            tokio::select! {
                () = tokio::time::sleep(backoff.next(start.elapsed())) => {}
                () = self.link.peer_connected.notified() => {}
            }
        }
    }

    /// Connects and sends messages until the call ends.
    async fn exchange(&self) -> Result<Infallible, CallError> {
        let (link, shared) = (&self.link, &self.shared);
        let mut client = dial(link.id, &link.peer, shared, Keepalive::FAST).await?;
        let (out, receiver) = mpsc::channel(IN_FLIGHT_MAX);
        let message = |message| RaftMessage {
            message: Some(message),
        };
        let hello = raft_message::Message::Hello(shared.hello(link.id));
        // The new channel has room.
        let _ = out.try_send(message(hello));
        let call = client.exchange(ReceiverStream::new(receiver));
        let mut responses = response(ACCEPT_TIMEOUT, call).await?;
        link.connected.store(true, Ordering::Relaxed);
        shared.metrics.connects.fetch_add(1, Ordering::Relaxed);
        tracing::info!(
            peer = link.id,
            address = link.peer.address,
            "connected to peer"
        );
        let forward = async {
            loop {
                let raft = raft_message::Message::Raft(link.messages.pop().await);
                if out.send(message(raft)).await.is_err() {
                    // The call has ended; `responses` returns the reason.
                    std::future::pending::<()>().await;
                }
            }
        };
        tokio::select! {
            ended = responses.message() => {
                ended?;
                Err(CallError::Ended)
            }
            () = forward => Err(CallError::Ended),
        }
    }

    /// Reports each snapshot once, including one that still waits when the link is removed.
    async fn send_snapshots(&self) {
        let (link, shared) = (&self.link, &self.shared);
        loop {
            let message = tokio::select! {
                biased;
                message = link.snapshot.take() => message,
                () = link.removed.cancelled() => return,
            };
            let bytes = message.len();
            let sent = tokio::select! {
                () = link.removed.cancelled() => Err(CallError::Removed),
                sent = self.send_snapshot(message) => sent,
            };
            let count = match &sent {
                Ok(()) => {
                    tracing::info!(peer = link.id, bytes, "snapshot sent");
                    &shared.metrics.snapshots_sent
                }
                Err(error) => {
                    tracing::warn!(peer = link.id, bytes, error = %Chain(error), "snapshot not sent");
                    &shared.metrics.snapshots_not_sent
                }
            };
            count.fetch_add(1, Ordering::Relaxed);
            shared.inbox.snapshot_sent(link.id, sent.is_ok());
        }
    }

    /// Uses its own connection, so that messages do not wait for the snapshot.
    async fn send_snapshot(&self, message: Bytes) -> Result<(), CallError> {
        let (link, shared) = (&self.link, &self.shared);
        let mut client = dial(link.id, &link.peer, shared, Keepalive::SLOW).await?;
        let frames = FrameEncoder::new(shared.hello(link.id), message);
        let call = client.install(tokio_stream::iter(frames));
        response(SNAPSHOT_TIMEOUT, call).await?;
        Ok(())
    }
}
