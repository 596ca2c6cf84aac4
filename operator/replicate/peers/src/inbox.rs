//! The interface from the transport to Raft.

use operator_consensus::Node;

/// Receives messages and delivery reports; [`Node`] implements it.
///
/// The methods run on the threads of the async runtime, so they must not block.
pub trait Inbox: Send + Sync + 'static {
    /// Receives a message from the Raft of a peer. Returns false if the message was not accepted: a snapshot is then reported
    /// to its sender as lost, and Raft sends any other message again if it is still needed.
    fn deliver(&self, message: Vec<u8>) -> bool;

    /// Reports that messages to a peer were lost.
    fn unreachable(&self, id: u64);

    /// Reports whether a snapshot arrived. There is one report for each snapshot that was not replaced by a newer one before
    /// it was sent.
    fn snapshot_sent(&self, id: u64, ok: bool);
}

impl<O: Send + Sync + Clone + 'static> Inbox for Node<O> {
    fn deliver(&self, message: Vec<u8>) -> bool {
        let stepped = self.step(message);
        if let Err(error) = &stepped {
            tracing::debug!(%error, "raft message not accepted");
        }
        stepped.is_ok()
    }

    fn unreachable(&self, id: u64) {
        Node::report_unreachable(self, id);
    }

    fn snapshot_sent(&self, id: u64, ok: bool) {
        Node::report_snapshot(self, id, ok);
    }
}
