//! The interface from Raft to the transport.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use operator_consensus::Outbox;
use tokio::sync::mpsc;

use crate::links::Links;
use crate::metrics::Metrics;
use crate::queue::MESSAGE_BYTES_MAX;

/// Puts Raft's messages into the queues of the peers. Drops them until the transport is started.
pub struct PeerOutbox {
    pub(crate) links: Arc<Links>,
    pub(crate) metrics: Arc<Metrics>,
    /// Receives the ID of a peer without a link when a snapshot for it is dropped.
    pub(crate) snapshots_dropped: mpsc::Sender<u64>,
}

impl PeerOutbox {
    /// Queues a message for a peer. Never blocks: drops and counts the message if the queue is full or the peer is not in the
    /// directory.
    ///
    /// Cost: one lock; the message is not copied.
    pub fn send(&self, to: u64, message: Vec<u8>) {
        let metrics = &self.metrics;
        let queued = self.links.with(to, |link| {
            let bytes = message.len();
            if bytes > MESSAGE_BYTES_MAX {
                tracing::error!(peer = to, bytes, "raft message over the limit dropped");
                Err(&metrics.dropped_large)
            } else if link.messages.push(Bytes::from(message)) {
                Ok(())
            } else {
                Err(&metrics.dropped_full)
            }
        });
        if let Err(dropped) = queued.unwrap_or(Err(&metrics.dropped_unknown)) {
            dropped.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Sends a message that contains a snapshot, on its own connection. [`Inbox::snapshot_sent`](crate::Inbox::snapshot_sent)
    /// reports the result. At most one snapshot waits for each peer; a newer one replaces it.
    ///
    /// Cost: one lock; the message is not copied.
    pub fn send_snapshot(&self, to: u64, message: Vec<u8>) {
        let message = Bytes::from(message);
        let queued = self.links.with(to, |link| link.snapshot.replace(message));
        if queued.is_none() {
            self.metrics.dropped_unknown.fetch_add(1, Ordering::Relaxed);
            // Raft sends one snapshot at a time to each peer, so the channel has room.
            let _ = self.snapshots_dropped.try_send(to);
        }
    }
}

impl Outbox for PeerOutbox {
    fn send(&mut self, to: u64, message: Vec<u8>) {
        PeerOutbox::send(self, to, message);
    }

    fn send_snapshot(&mut self, to: u64, message: Vec<u8>) {
        PeerOutbox::send_snapshot(self, to, message);
    }
}
