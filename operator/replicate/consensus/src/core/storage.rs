//! The log in memory, from which raft reads.

use std::cell::{Cell, RefCell};

use prost_raft::Message as _;
use raft::eraftpb::{Entry, HardState, Snapshot};
use raft::{Error, GetEntriesContext, RaftState, Result, Storage, StorageError};

use super::entry::{EntryId, conf_state};
use crate::catch_up::CatchUp;
use crate::members::Members;
use crate::store::{Recovered, SavedSnapshot, Vote};

/// The entries that are not applied, and some applied ones for slow followers. Bounded by [`CatchUp`] and, while a member is behind,
/// by the interval between snapshots.
pub(super) struct MemoryStorage {
    hard_state: HardState,
    /// The members, and the index from which they apply.
    members: (u64, Members),
    /// The last entry before `entries`.
    compacted: EntryId,
    entries: Vec<Entry>,
    /// The highest `index` of [`MemoryStorage::compact`], which does nothing until its `index` rises.
    last_compact_index: u64,
    /// For a follower that needs entries through `compacted`. Set on request; only one follower gets it.
    snapshot: RefCell<Option<Snapshot>>,
    snapshot_requested: Cell<bool>,
}

impl MemoryStorage {
    /// A disk without members belongs to a node that waits until a leader adds it.
    pub(super) fn new(recovered: Recovered) -> Self {
        let members = recovered.newest_members().unwrap_or_default();
        let snapshot = recovered.snapshot.as_ref();
        let covered = snapshot.map_or(EntryId::default(), |snapshot| EntryId {
            index: snapshot.index,
            term: snapshot.term,
        });
        // A crash can separate a leader's snapshot from the hard state that arrived with it. The term of the snapshot
        // has then started, and this node has not voted in it.
        let vote = if recovered.vote.term < covered.term {
            Vote {
                term: covered.term,
                vote: 0,
            }
        } else {
            recovered.vote
        };
        let hard_state = HardState {
            term: vote.term,
            vote: vote.vote,
            commit: recovered.commit.max(covered.index),
        };
        let mut entries = recovered.entries;
        let compacted = match entries.first() {
            // Raft needs the term of the entry before the log. It is known only for an entry that exists.
            Some(first) if first.index <= covered.index => {
                let compacted = EntryId {
                    index: first.index,
                    term: first.term,
                };
                entries.remove(0);
                compacted
            }
            _ => covered,
        };
        Self {
            hard_state,
            members,
            compacted,
            entries,
            last_compact_index: 0,
            snapshot: RefCell::default(),
            snapshot_requested: Cell::new(false),
        }
    }

    /// Returns the members, and the index from which they apply.
    pub(super) fn members(&self) -> &(u64, Members) {
        &self.members
    }

    pub(super) fn set_members(&mut self, index: u64, members: Members) {
        self.members = (index, members);
    }

    /// Returns the last index that is no longer in memory.
    pub(super) fn compacted_index(&self) -> u64 {
        self.compacted.index
    }

    /// Returns the term and the vote of the last hard state.
    pub(super) fn vote(&self) -> Vote {
        Vote {
            term: self.hard_state.term,
            vote: self.hard_state.vote,
        }
    }

    pub(super) fn set_hard_state(&mut self, hard_state: HardState) {
        self.hard_state = hard_state;
    }

    pub(super) fn set_commit(&mut self, commit: u64) {
        self.hard_state.commit = commit;
    }

    /// Appends entries. They replace existing ones from the first index on.
    ///
    /// # Panics
    /// If they leave a gap.
    pub(super) fn append(&mut self, entries: &[Entry]) {
        let Some(first) = entries.first() else { return };
        assert!(
            self.compacted.index < first.index && first.index <= self.last() + 1,
            "raft appended entries from index {} to a log of {}..={}",
            first.index,
            self.compacted.index + 1,
            self.last()
        );
        self.entries.truncate(self.position(first.index));
        self.entries.extend_from_slice(entries);
    }

    /// Replaces the complete log with a snapshot.
    pub(super) fn install_snapshot(&mut self, id: EntryId, members: Members) {
        self.compacted = id;
        self.entries.clear();
        self.members = (id.index, members);
        self.hard_state.commit = self.hard_state.commit.max(id.index);
    }

    /// Discards the entries through `index`, except those in `catch_up`.
    pub(super) fn compact(&mut self, index: u64, catch_up: CatchUp) {
        if index <= self.last_compact_index {
            return;
        }
        self.last_compact_index = index;
        let index = catch_up.discard_through(&self.entries, index);
        if let Ok(term) = self.term(index)
            && index > self.compacted.index
        {
            self.entries.drain(..self.position(index + 1));
            self.compacted = EntryId { index, term };
        }
    }

    /// Returns whether raft requested a snapshot since the last call.
    pub(super) fn take_snapshot_request(&self) -> bool {
        self.snapshot_requested.take()
    }

    /// Sets the snapshot that raft can send to followers, without its state.
    pub(super) fn set_snapshot(&mut self, saved: &SavedSnapshot) {
        let mut snapshot = Snapshot::default();
        let metadata = snapshot.mut_metadata();
        metadata.index = saved.index;
        metadata.term = saved.term;
        metadata.set_conf_state(conf_state(&saved.members));
        self.snapshot.replace(Some(snapshot));
    }

    pub(super) fn clear_snapshot(&mut self) {
        self.snapshot.take();
    }

    fn last(&self) -> u64 {
        self.compacted.index + self.entries.len() as u64
    }

    /// Returns the position in `entries` of an index after `compacted`.
    fn position(&self, index: u64) -> usize {
        (index - self.compacted.index - 1) as usize
    }
}

impl Storage for MemoryStorage {
    fn initial_state(&self) -> Result<RaftState> {
        Ok(RaftState::new(
            self.hard_state.clone(),
            conf_state(&self.members.1),
        ))
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        max_size: impl Into<Option<u64>>,
        _: GetEntriesContext,
    ) -> Result<Vec<Entry>> {
        if low <= self.compacted.index {
            return Err(Error::Store(StorageError::Compacted));
        }
        if high > self.last() + 1 {
            return Err(Error::Store(StorageError::Unavailable));
        }
        let requested = &self.entries[self.position(low)..self.position(high)];
        let bytes_max = max_size.into().unwrap_or(u64::MAX);
        let mut bytes = 0;
        // Raft requires at least one entry, whatever its size.
        let fitting = requested
            .iter()
            .enumerate()
            .take_while(|(position, entry)| {
                bytes += entry.encoded_len() as u64;
                *position == 0 || bytes <= bytes_max
            });
        Ok(fitting.map(|(_, entry)| entry.clone()).collect())
    }

    fn term(&self, index: u64) -> Result<u64> {
        if index == self.compacted.index {
            return Ok(self.compacted.term);
        }
        if index < self.compacted.index {
            return Err(Error::Store(StorageError::Compacted));
        }
        let entry = self.entries.get(self.position(index));
        entry
            .map(|entry| entry.term)
            .ok_or(Error::Store(StorageError::Unavailable))
    }

    fn first_index(&self) -> Result<u64> {
        Ok(self.compacted.index + 1)
    }

    fn last_index(&self) -> Result<u64> {
        Ok(self.last())
    }

    fn snapshot(&self, request_index: u64, _: u64) -> Result<Snapshot> {
        match self.snapshot.take() {
            Some(snapshot) if snapshot.get_metadata().index >= request_index => Ok(snapshot),
            _ => {
                self.snapshot_requested.set(true);
                Err(Error::Store(StorageError::SnapshotTemporarilyUnavailable))
            }
        }
    }
}
