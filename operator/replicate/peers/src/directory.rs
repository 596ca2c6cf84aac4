//! The addresses of all replicas.

use std::collections::BTreeMap;
use std::sync::Arc;

use tokio::sync::watch;

/// How to reach a replica.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Peer {
    /// The ordinal of its pod. Its certificate must contain it.
    pub ordinal: u64,
    /// `host:port`. A host name is resolved for each connection.
    pub address: String,
}

/// Replicas by Raft ID. Clones share the content.
#[derive(Debug, Clone)]
pub struct Directory {
    peers: watch::Sender<Arc<BTreeMap<u64, Peer>>>,
}

impl Directory {
    /// Creates a directory. It can contain this replica; the transport ignores that entry.
    pub fn new(peers: BTreeMap<u64, Peer>) -> Self {
        Self {
            peers: watch::Sender::new(Arc::new(peers)),
        }
    }

    /// Replaces all entries. Connections to peers that were removed or whose address changed are closed.
    pub fn replace(&self, peers: BTreeMap<u64, Peer>) {
        self.peers.send_if_modified(|current| {
            let changed = **current != peers;
            if changed {
                *current = Arc::new(peers);
            }
            changed
        });
    }

    /// Returns the entry of a Raft ID.
    pub fn peer(&self, id: u64) -> Option<Peer> {
        self.peers.borrow().get(&id).cloned()
    }

    /// Returns all entries.
    pub fn peers(&self) -> Arc<BTreeMap<u64, Peer>> {
        Arc::clone(&self.peers.borrow())
    }

    pub(crate) fn subscribe(&self) -> watch::Receiver<Arc<BTreeMap<u64, Peer>>> {
        self.peers.subscribe()
    }
}
