//! The state of the connections to one peer.

use std::sync::atomic::AtomicBool;

use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use crate::directory::Peer;
use crate::queue::{Queue, Slot};

/// Outgoing messages to one peer, and the state of the connection. A new link replaces it when the peer's address changes.
#[derive(Debug)]
pub(crate) struct Link {
    pub(crate) id: u64,
    pub(crate) peer: Peer,
    pub(crate) messages: Queue,
    pub(crate) snapshot: Slot,
    /// Notified when the peer connects to this replica. The peer is then reachable, so the back-off can end.
    pub(crate) peer_connected: Notify,
    /// Whether messages can be sent now.
    pub(crate) connected: AtomicBool,
    /// Cancelled when the link is removed.
    pub(crate) removed: CancellationToken,
}

impl Link {
    pub(crate) fn new(id: u64, peer: Peer) -> Self {
        Self {
            id,
            peer,
            messages: Queue::default(),
            snapshot: Slot::default(),
            peer_connected: Notify::new(),
            connected: AtomicBool::new(false),
            removed: CancellationToken::new(),
        }
    }
}
