//! Settings of a node.

use std::path::PathBuf;
use std::time::Duration;

use crate::catch_up::CatchUp;

/// Settings of a node.
#[derive(Debug, Clone)]
pub struct Config {
    /// Folder of the log and the snapshots. Only one process can use it at a time.
    pub data_dir: PathBuf,
    /// Raft id of this member, from 1. It belongs to the folder: a member that lost its folder must return with an id
    /// that was never used.
    pub id: u64,
    /// Voters of a new group; every one of them must have the same list. Read only when the folder is empty. Empty for
    /// a node that joins an existing group: it waits until a leader adds it.
    pub initial_voters: Vec<u64>,
    /// Duration of one tick. The election timeout is 10 to 20 ticks.
    pub tick: Duration,
    /// Number of entries after which the node takes a snapshot and compacts the log.
    pub snapshot_after_entries: u64,
    /// Growth of the log on disk after which the node takes a snapshot, even if it has fewer entries.
    pub snapshot_after_bytes: u64,
    /// Maximum number of queued proposals. At the limit, a proposal fails with
    /// [`ProposeError::QueueFull`](crate::ProposeError::QueueFull).
    pub proposals_queue_max: usize,
    /// Maximum size of all proposals without a result. At the limit, a proposal fails with
    /// [`ProposeError::QueueFull`](crate::ProposeError::QueueFull), unless it is the only one.
    pub proposals_bytes_max: usize,
    /// Maximum size of one proposal, at most about 960 MiB. A larger one fails with
    /// [`ProposeError::TooLarge`](crate::ProposeError::TooLarge).
    pub proposal_bytes_max: usize,
    /// Maximum number of queued messages from other members. At the limit, a message is dropped with
    /// [`StepError::QueueFull`](crate::StepError::QueueFull), and raft retransmits it.
    pub messages_queue_max: usize,
    /// Maximum size of these messages. At the limit, a message is dropped, unless it is the only one.
    pub messages_bytes_max: usize,
    /// Number of applied entries that stay in memory, so that slow followers can catch up without a
    /// snapshot. Not used by a single voter.
    pub catch_up_entries_max: u64,
    /// Maximum size of these entries. A leader keeps at most 2 MiB of those that all members have.
    pub catch_up_bytes_max: u64,
}

impl Config {
    /// Returns the defaults for a group with a single voter.
    pub fn single(data_dir: PathBuf) -> Self {
        Self {
            data_dir,
            id: 1,
            initial_voters: vec![1],
            tick: Duration::from_millis(100),
            snapshot_after_entries: 10_000,
            snapshot_after_bytes: 64 * 1024 * 1024,
            proposals_queue_max: 1024,
            proposals_bytes_max: 256 * 1024 * 1024,
            proposal_bytes_max: 256 * 1024 * 1024,
            messages_queue_max: 1024,
            messages_bytes_max: 64 * 1024 * 1024,
            catch_up_entries_max: CatchUp::DEFAULT.entries_max,
            catch_up_bytes_max: CatchUp::DEFAULT.bytes_max,
        }
    }

    /// Returns the defaults for a member of a group.
    pub fn member(data_dir: PathBuf, id: u64, initial_voters: Vec<u64>) -> Self {
        Self {
            id,
            initial_voters,
            ..Self::single(data_dir)
        }
    }
}
