//! What a node reports about itself and its group.

use std::time::Duration;

/// The current leader, as seen by this node.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Leadership {
    /// Current term.
    pub term: u64,
    /// The leader, if known.
    pub leader: Option<u64>,
    /// This node is the leader and has applied every entry that an earlier leader acknowledged.
    pub leads: bool,
}

impl Leadership {
    /// The term, if this node leads.
    pub fn own_term(&self) -> Option<u64> {
        self.leads.then_some(self.term)
    }
}

/// State of a node.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Status {
    /// `leader`, `follower`, `candidate`, `learner`, `non-member` (not added yet, or removed) or `stopped`.
    pub role: &'static str,
    /// Current term.
    pub term: u64,
    /// The leader, if known.
    pub leader: Option<u64>,
    /// Last committed index.
    pub commit: u64,
    /// Last index in the log.
    pub last: u64,
    /// Last applied index.
    pub applied: u64,
    /// Size of the log segments on disk.
    pub log_bytes: u64,
    /// Voters, then learners.
    pub members: Vec<MemberStatus>,
}

/// State of a member.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MemberStatus {
    /// Raft id.
    pub id: u64,
    /// True for a voter, false for a learner.
    pub voter: bool,
    /// Last index that the member has acknowledged. Only a leader knows it.
    pub matched: Option<u64>,
    /// Whether the leader received a message from the member within the election timeout. Only a leader knows it.
    pub active: Option<bool>,
}

/// The times of a node, since the start of its thread.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Times {
    /// The start of the last round.
    pub(crate) round_at: Duration,
    /// The node has applied all entries that were committed before this time. `None` before it has heard from a leader.
    pub(crate) current_at: Option<Duration>,
    /// The end of the lease.
    pub(crate) lease_until: Duration,
}
