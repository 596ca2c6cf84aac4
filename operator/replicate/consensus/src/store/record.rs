//! The records of the log: a type byte and a body. Numbers are little-endian `u64`.

use prost_raft::Message as _;
use raft::eraftpb::Entry;

use super::frame::Batch;
use crate::members::Members;

/// A raft entry in protobuf.
const ENTRY: u8 = 1;
/// `term | vote`.
const VOTE: u8 = 2;
/// `index`.
const INSTALL: u8 = 3;
/// `index`.
const COMMIT: u8 = 4;
/// `index`, then [`Members::encode`].
const MEMBERS: u8 = 5;

/// The persistent state of a voter (Raft paper, figure 2): its term, and the candidate that got its vote (0: none).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Vote {
    pub(crate) term: u64,
    pub(crate) vote: u64,
}

/// A decoded record.
#[derive(Debug)]
pub(super) enum Record {
    Entry(Entry),
    Vote(Vote),
    /// The log restarts after the snapshot with this index, if that snapshot exists.
    Install(u64),
    /// Last index that is known to be committed.
    Commit(u64),
    /// Members after the membership change at the index.
    Members(u64, Members),
}

impl Record {
    /// Returns `None` if the type is unknown or the body is malformed.
    pub(super) fn decode(kind: u8, bytes: &[u8]) -> Option<Self> {
        if kind == ENTRY {
            return Some(Self::Entry(Entry::decode(bytes).ok()?));
        }
        let (first, rest) = bytes.split_first_chunk::<8>()?;
        let first = u64::from_le_bytes(*first);
        match kind {
            VOTE => Some(Self::Vote(Vote {
                term: first,
                vote: u64::from_le_bytes(*rest.first_chunk::<8>()?),
            })),
            INSTALL => Some(Self::Install(first)),
            COMMIT => Some(Self::Commit(first)),
            MEMBERS => Some(Self::Members(first, Members::decode(rest)?.0)),
            _ => None,
        }
    }
}

pub(super) fn push_entry(batch: &mut Batch, entry: &Entry) {
    batch.push(ENTRY, &entry.encode_to_vec());
}

pub(super) fn push_vote(batch: &mut Batch, vote: Vote) {
    let bytes = [vote.term.to_le_bytes(), vote.vote.to_le_bytes()];
    batch.push(VOTE, bytes.as_flattened());
}

pub(super) fn push_install(batch: &mut Batch, index: u64) {
    batch.push(INSTALL, &index.to_le_bytes());
}

pub(super) fn push_commit(batch: &mut Batch, index: u64) {
    batch.push(COMMIT, &index.to_le_bytes());
}

pub(super) fn push_members(batch: &mut Batch, index: u64, members: &Members) {
    let mut bytes = index.to_le_bytes().to_vec();
    bytes.extend_from_slice(&members.encode());
    batch.push(MEMBERS, &bytes);
}
