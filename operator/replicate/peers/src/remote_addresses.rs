//! The addresses from which peers have connected.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use parking_lot::Mutex;

use crate::directory::{Directory, Peer};

/// The last remote IP address of each peer, by Raft ID.
///
/// A pod that restarts gets a new IP address, but DNS returns the old one for some seconds. The new pod connects immediately,
/// so this replica learns its address earlier. The certificate of the peer is verified in any case.
#[derive(Debug, Default)]
pub(crate) struct RemoteAddresses(Mutex<BTreeMap<u64, IpAddr>>);

impl RemoteAddresses {
    /// Stores the address of a peer that has connected. Keeps only entries for peers in the directory.
    pub(crate) fn insert(&self, id: u64, address: IpAddr, directory: &Directory) {
        let peers = directory.peers();
        let mut addresses = self.0.lock();
        addresses.retain(|id, _| peers.contains_key(id));
        if peers.contains_key(&id) {
            addresses.insert(id, address.to_canonical());
        }
    }

    /// Returns the stored address with the port from the directory.
    pub(crate) fn get(&self, id: u64, peer: &Peer) -> Option<SocketAddr> {
        let (_, port) = peer.address.rsplit_once(':')?;
        let address = self.0.lock().get(&id).copied()?;
        Some(SocketAddr::new(address, port.parse().ok()?))
    }

    /// Removes an address at which the peer was not reachable.
    pub(crate) fn remove(&self, id: u64, address: SocketAddr) {
        let mut addresses = self.0.lock();
        if addresses.get(&id) == Some(&address.ip()) {
            addresses.remove(&id);
        }
    }
}
