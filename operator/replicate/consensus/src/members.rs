//! Members of a Raft group, and changes of them: one member at a time (Raft dissertation, section 4.1).

/// Maximum number of members. At the limit, an addition fails with [`MembershipError::TooMany`].
pub(crate) const MEMBERS_MAX: usize = 16;

/// The members of a group. Both lists are sorted.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Members {
    /// Members that elect the leader and count towards a majority.
    pub voters: Vec<u64>,
    /// Members that receive the log and do not vote.
    pub learners: Vec<u64>,
}

impl Members {
    /// Returns a group without learners.
    pub fn from_voters(mut voters: Vec<u64>) -> Self {
        voters.sort_unstable();
        voters.dedup();
        Self {
            voters,
            learners: Vec::new(),
        }
    }

    /// Returns whether `id` is a voter or a learner.
    pub fn contains(&self, id: u64) -> bool {
        self.voters.contains(&id) || self.learners.contains(&id)
    }

    /// Returns the number of voters and learners.
    pub(crate) fn count(&self) -> usize {
        self.voters.len() + self.learners.len()
    }

    /// Encodes as `voters u32, u64 each | learners u32, u64 each`, little-endian.
    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        for ids in [&self.voters, &self.learners] {
            bytes.extend_from_slice(&(ids.len() as u32).to_le_bytes()); // at most MEMBERS_MAX
            for id in ids {
                bytes.extend_from_slice(&id.to_le_bytes());
            }
        }
        bytes
    }

    /// Decodes the result of [`Members::encode`]. Also returns the remaining bytes.
    pub(crate) fn decode(bytes: &[u8]) -> Option<(Self, &[u8])> {
        let (voters, rest) = decode_ids(bytes)?;
        let (learners, rest) = decode_ids(rest)?;
        Some((Self { voters, learners }, rest))
    }
}

fn decode_ids(bytes: &[u8]) -> Option<(Vec<u64>, &[u8])> {
    let (count, rest) = bytes.split_first_chunk::<4>()?;
    let (ids, rest) = rest.split_at_checked(u32::from_le_bytes(*count) as usize * 8)?;
    let ids = ids.as_chunks::<8>().0.iter();
    Some((ids.map(|id| u64::from_le_bytes(*id)).collect(), rest))
}

/// A change of one member.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MembershipChange {
    /// Adds a learner. Its id must never have been used: a voter that lost its volume has lost its votes, and must
    /// return with another id.
    AddLearner(u64),
    /// Makes a learner a voter. The learner must have caught up with the log.
    Promote(u64),
    /// Removes a member. A leader does not remove itself: it transfers leadership and returns
    /// [`MembershipError::NotLeader`], and the next leader can remove it.
    Remove(u64),
}

/// Why a change of the members failed. After [`MembershipError::LeadershipLost`] and [`MembershipError::Stopped`] it
/// may still be committed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum MembershipError {
    /// Another voter is the leader, or there is none.
    #[error("this node is not the raft leader; the leader is {leader:?}")]
    NotLeader {
        /// The leader, if known.
        leader: Option<u64>,
    },
    /// Another change is not complete, or this node became leader and has not applied all earlier entries. Retry.
    #[error("another change of the raft members is in progress")]
    Busy,
    /// Only a learner can be promoted.
    #[error("node {0} is not a learner; add it first")]
    NotLearner(u64),
    /// The learner is behind. Retry.
    #[error(
        "learner {id} has the log through index {matched} of {last}, or does not respond; wait until it has caught up"
    )]
    NotCaughtUp {
        /// The learner.
        id: u64,
        /// Last index that the learner has acknowledged.
        matched: u64,
        /// Last index of the log.
        last: u64,
    },
    /// Without the member, the active voters would not be a majority.
    #[error(
        "without node {0}, the active voters are not a majority; restart the other voters first"
    )]
    NoQuorum(u64),
    /// The group has the maximum number of members.
    #[error("the group already has {0} members; remove one first")]
    TooMany(usize),
    /// The disk has no space for the log. Nothing was written; the caller can retry.
    #[error("the raft log cannot grow: {0}; free space in the data folder")]
    DiskFull(String),
    /// This node accepted the change as leader, and lost leadership. The change may still be committed.
    #[error(
        "this node lost leadership before the change was committed; check the members that the next leader reports"
    )]
    LeadershipLost,
    /// The node has stopped. The change may still be committed.
    #[error("the raft node has stopped")]
    Stopped,
}
