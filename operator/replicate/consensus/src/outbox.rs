//! Outgoing messages to other members.

/// Sends messages to other members. Raft retransmits lost messages.
pub trait Outbox: Send + 'static {
    /// Sends a message, or drops it if its queue is full. Must not block, because the log waits for it.
    fn send(&mut self, to: u64, message: Vec<u8>);

    /// Sends a message that contains the complete state. The caller must report the result with
    /// [`Node::report_snapshot`](crate::Node::report_snapshot).
    fn send_snapshot(&mut self, to: u64, message: Vec<u8>) {
        self.send(to, message);
    }
}

/// The outbox of a single voter, which has no peers. If the folder belongs to a larger group, the node never wins an
/// election.
pub(crate) struct NoPeers;

impl Outbox for NoPeers {
    fn send(&mut self, to: u64, _: Vec<u8>) {
        tracing::debug!(peer = to, "message dropped: this node has no transport");
    }
}
