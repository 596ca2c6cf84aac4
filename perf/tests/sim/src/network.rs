//! Who can reach whom, and the messages of Raft.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use operator_consensus::Node;
use operator_distribute::Distributor;
use operator_pipeline::{Output, ReplicatedState};
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::watch;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Host {
    Operator(usize),
    Shard(usize),
    ApiServer,
}

/// What a running operator offers to the other processes.
#[derive(Clone)]
pub(crate) struct Endpoint {
    pub(crate) ordinal: usize,
    pub(crate) cluster_id: String,
    pub(crate) raft_id: u64,
    pub(crate) node: Arc<Node<Output>>,
    pub(crate) state: ReplicatedState,
    pub(crate) distributor: Distributor,
    pub(crate) runtime: Handle,
    /// The relays from one follower must not overlap.
    pub(crate) relay_turns: Arc<[tokio::sync::Mutex<()>; 3]>,
}

pub(crate) struct Packet {
    pub(crate) from: usize,
    pub(crate) to: u64,
    pub(crate) bytes: Vec<u8>,
    pub(crate) is_snapshot: bool,
}

#[derive(Default)]
pub(crate) struct Network {
    cuts: watch::Sender<BTreeSet<(Host, Host)>>,
    pub(crate) endpoints: Mutex<BTreeMap<usize, Arc<Endpoint>>>,
    pub(crate) packets: Mutex<Vec<Packet>>,
}

impl Network {
    /// A cut drops all data without a sign.
    pub(crate) fn cut(&self, a: Host, b: Host) {
        self.cuts.send_modify(|cuts| cuts.extend([(a, b), (b, a)]));
    }

    pub(crate) fn mend(&self, host: Host) {
        self.cuts
            .send_modify(|cuts| cuts.retain(|(a, b)| *a != host && *b != host));
    }

    pub(crate) fn is_cut(&self, a: Host, b: Host) -> bool {
        self.cuts.borrow().contains(&(a, b))
    }

    /// Waits as TCP does. False if the cut outlasts the `patience` of the connection.
    pub(crate) async fn pass(&self, a: Host, b: Host, patience: Duration) -> bool {
        !self.is_cut(a, b)
            || tokio::time::timeout(
                patience,
                self.cuts
                    .subscribe()
                    .wait_for(|cuts| !cuts.contains(&(a, b))),
            )
            .await
            .is_ok()
    }

    pub(crate) fn endpoint(&self, ordinal: usize) -> Option<Arc<Endpoint>> {
        self.endpoints.lock().get(&ordinal).cloned()
    }

    /// The member of the same Raft group with this id.
    pub(crate) fn peer(&self, of: &Endpoint, id: u64) -> Option<Arc<Endpoint>> {
        self.endpoints
            .lock()
            .values()
            .find(|other| other.raft_id == id && other.cluster_id == of.cluster_id)
            .cloned()
    }

    pub(crate) fn deliver(&self, packet: Packet, is_lost: bool) {
        let Some(sender) = self.endpoint(packet.from) else {
            return;
        };
        let receiver = self.peer(&sender, packet.to).filter(|to| {
            !is_lost && !self.is_cut(Host::Operator(packet.from), Host::Operator(to.ordinal))
        });
        let has_arrived = receiver.is_some_and(|to| to.node.step(packet.bytes).is_ok());
        if packet.is_snapshot {
            sender.node.report_snapshot(packet.to, has_arrived);
        }
    }
}

pub(crate) struct Outbox(pub(crate) Arc<Network>, pub(crate) usize);

impl operator_consensus::Outbox for Outbox {
    fn send(&mut self, to: u64, bytes: Vec<u8>) {
        self.0.packets.lock().push(Packet {
            from: self.1,
            to,
            bytes,
            is_snapshot: false,
        });
    }

    fn send_snapshot(&mut self, to: u64, bytes: Vec<u8>) {
        self.0.packets.lock().push(Packet {
            from: self.1,
            to,
            bytes,
            is_snapshot: true,
        });
    }
}
