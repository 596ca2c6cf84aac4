//! The links to all peers.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use api_telemetry::metrics::{Sink, Source};
use api_telemetry::names;
use parking_lot::RwLock;

use crate::directory::Peer;
use crate::link::Link;

/// Links by the Raft ID of the peer.
#[derive(Debug, Default)]
pub(crate) struct Links(RwLock<BTreeMap<u64, Arc<Link>>>);

impl Links {
    /// Calls `use_link` with the link to a peer. Returns `None` if there is no link.
    ///
    /// The link cannot be removed during the call. A snapshot that is added during the call is thus sent, or reported as lost
    /// when the link is removed.
    pub(crate) fn with<T>(&self, id: u64, use_link: impl FnOnce(&Link) -> T) -> Option<T> {
        self.0.read().get(&id).map(|link| use_link(link))
    }

    /// Removes the links to peers that are not in `peers` or whose address changed, and adds the missing ones. Returns the new
    /// links. `own` is the ID of this replica.
    pub(crate) fn update(&self, own: u64, peers: &BTreeMap<u64, Peer>) -> Vec<Arc<Link>> {
        let mut links = self.0.write();
        links.retain(|id, link| {
            let unchanged = peers.get(id) == Some(&link.peer);
            if !unchanged {
                link.removed.cancel();
            }
            unchanged
        });
        let mut added = Vec::new();
        for (id, peer) in peers {
            if *id != own && !links.contains_key(id) {
                let link = Arc::new(Link::new(*id, peer.clone()));
                links.insert(*id, Arc::clone(&link));
                added.push(link);
            }
        }
        added
    }
}

impl Source for Links {
    fn collect(&self, sink: &mut dyn Sink) {
        for (id, link) in self.0.read().iter() {
            let id = id.to_string();
            let labels = [("peer", id.as_str())];
            let (messages, bytes) = link.messages.size();
            let connected = f64::from(u8::from(link.connected.load(Ordering::Relaxed)));
            sink.gauge(names::PEER_CONNECTED, &labels, connected);
            sink.gauge(names::PEER_QUEUE_MESSAGES, &labels, messages as f64);
            sink.gauge(names::PEER_QUEUE_BYTES, &labels, bytes as f64);
        }
    }
}
