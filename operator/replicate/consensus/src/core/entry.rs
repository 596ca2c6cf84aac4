//! Conversions between the types of the `raft` crate and ours.

use prost_raft::Message as _;
use raft::eraftpb::{ConfChange, ConfChangeType, ConfState, Entry, EntryType};

use crate::members::{Members, MembershipChange};

/// Identifies an entry. The index is not sufficient, because another leader can replace an entry that is not committed.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct EntryId {
    pub(crate) index: u64,
    pub(crate) term: u64,
}

/// A committed entry.
#[derive(Debug)]
pub(crate) struct CommittedEntry {
    pub(crate) id: EntryId,
    pub(crate) payload: Payload,
}

/// Content of a committed entry.
#[derive(Debug)]
pub(crate) enum Payload {
    /// A proposal or a part of it, in the format of `chunk`. Empty for a barrier and for the first entry of a leader.
    Data(Vec<u8>),
    /// The caller must pass it to [`Core::apply_change`](super::Core::apply_change).
    Change(MembershipChange),
}

impl CommittedEntry {
    pub(super) fn from_raft(entries: Vec<Entry>) -> Vec<Self> {
        let convert = |entry: Entry| Self {
            id: EntryId {
                index: entry.index,
                term: entry.term,
            },
            payload: match entry.get_entry_type() {
                EntryType::EntryNormal => Payload::Data(entry.data),
                EntryType::EntryConfChange | EntryType::EntryConfChangeV2 => {
                    Payload::Change(decode_change(&entry))
                }
            },
        };
        entries.into_iter().map(convert).collect()
    }
}

/// # Panics
/// If the change has an unknown format: ignoring it would let replicas diverge.
fn decode_change(entry: &Entry) -> MembershipChange {
    let change = (entry.get_entry_type() == EntryType::EntryConfChange)
        .then(|| ConfChange::decode(&entry.data[..]).ok())
        .flatten();
    let change = change.unwrap_or_else(|| {
        panic!(
            "raft entry {} has an unknown kind of membership change; run the version that wrote it",
            entry.index
        )
    });
    match change.get_change_type() {
        ConfChangeType::AddNode => MembershipChange::Promote(change.node_id),
        ConfChangeType::RemoveNode => MembershipChange::Remove(change.node_id),
        ConfChangeType::AddLearnerNode => MembershipChange::AddLearner(change.node_id),
    }
}

pub(super) fn conf_change(change: MembershipChange) -> ConfChange {
    let (kind, id) = match change {
        MembershipChange::AddLearner(id) => (ConfChangeType::AddLearnerNode, id),
        MembershipChange::Promote(id) => (ConfChangeType::AddNode, id),
        MembershipChange::Remove(id) => (ConfChangeType::RemoveNode, id),
    };
    let mut entry = ConfChange {
        node_id: id,
        ..ConfChange::default()
    };
    entry.set_change_type(kind);
    entry
}

pub(super) fn members_of(state: &ConfState) -> Members {
    let mut members = Members {
        voters: state.voters.clone(),
        learners: state.learners.clone(),
    };
    members.voters.sort_unstable();
    members.learners.sort_unstable();
    members
}

pub(super) fn conf_state(members: &Members) -> ConfState {
    ConfState {
        voters: members.voters.clone(),
        learners: members.learners.clone(),
        ..ConfState::default()
    }
}
