//! Errors of [`Node`](crate::Node) and its start.

use std::path::PathBuf;

use crate::store::StoreError;

/// Why a message from another member was not accepted. Raft retransmits it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum StepError {
    /// Too many messages are waiting.
    #[error("the queue of raft messages is full")]
    QueueFull,
    /// The bytes cannot be decoded.
    #[error("the bytes are not a raft message")]
    Malformed,
    /// The node has stopped.
    #[error("the raft node has stopped")]
    Stopped,
}

/// Why a proposal failed. After [`ProposeError::LeadershipLost`] and [`ProposeError::Stopped`] it may still be
/// committed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ProposeError {
    /// Another voter is the leader, or there is none.
    #[error("this node is not the raft leader; the leader is {leader:?}")]
    NotLeader {
        /// The leader, if known.
        leader: Option<u64>,
    },
    /// Too many proposals are waiting.
    #[error("the queue of proposals is full")]
    QueueFull,
    /// The proposal exceeds the limit.
    #[error("a proposal of {bytes} bytes exceeds the limit of {max}")]
    TooLarge {
        /// Size of the proposal.
        bytes: usize,
        /// The limit.
        max: usize,
    },
    /// The disk has no space for the log. Nothing was written; the caller can retry.
    #[error("the log cannot grow: {0}; free space in its store")]
    DiskFull(String),
    /// This node accepted the proposal as leader, and lost leadership. The entry may still be committed.
    #[error(
        "this node lost leadership before the entry was committed; check the state of the next leader"
    )]
    LeadershipLost,
    /// The node has stopped. The entry may still be committed.
    #[error("the raft node has stopped")]
    Stopped,
}

/// Why a node cannot start.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StartError {
    /// The log or the snapshots cannot be opened.
    #[error("open raft state in {}", dir.display())]
    Store {
        /// The folder.
        dir: PathBuf,
        /// The cause.
        #[source]
        source: StoreError,
    },
    /// The state machine rejects its snapshot.
    #[error("restore the state at index {index}: {reason}")]
    Restore {
        /// Index of the snapshot.
        index: u64,
        /// The cause.
        reason: String,
    },
    /// Raft rejects its configuration or the recovered state.
    #[error("start raft: {0}")]
    Raft(String),
    /// The operating system cannot start the thread.
    #[error("start the raft thread")]
    Thread(#[source] std::io::Error),
}
