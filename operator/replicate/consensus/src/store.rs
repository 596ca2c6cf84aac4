//! The Raft log and its snapshots on disk.
//!
//! ```text
//!   Store (entries, votes, snapshots) --records--> Wal (frames in segments) --> Disk (files)
//!         `--SavedSnapshot--> snapshot files ----------------------------------^
//! ```
//!
//! A log segment (`log-<sequence>`) is filled with zeros when it is created. A sync then flushes only data, and a full
//! disk is detected when a segment is created, never during an append. A snapshot (`snapshot-<index>`) is written to a
//! temporary file, synced and renamed. The store retains two snapshots, and the log from the older one on.
//!
//! **Error policy**
//! - A failed write or sync of the log is permanent ([`StoreError::Failed`]). The kernel may have dropped the dirty
//!   pages, so a retry could report data as durable that is not on disk. The process must exit; the next one reads what
//!   the disk has.
//! - A failure to *create* a segment or a snapshot (disk full) is temporary, because nothing was acknowledged yet.
//!   Proposals are refused; everything else continues. A copy-on-write file system can report a full disk during an
//!   append. That error is permanent.
//! - Each frame is synced before the next one is written, so a crash can lose or tear only the last frame.
//! - The commit index is written with the next frame, never separately. Raft does not need a durable commit index, but
//!   membership changes do: a change is proposed only after the previous one was committed, so a node that has the
//!   second change on disk also has the commit index that covers the first. See `design/0002`, "Members".

mod disk;
mod error;
#[cfg(test)]
pub(crate) mod fake;
mod frame;
mod header;
mod names;
mod record;
mod replay;
mod segment_threads;
mod snapshot;
#[cfg(test)]
mod tests;
mod wal;

use raft::eraftpb::Entry;

pub use self::disk::{Disk, RealDisk};
pub use self::error::StoreError;
pub use self::frame::Batch;
pub use self::header::Identity;
pub(crate) use self::record::Vote;
use self::record::{Record, push_commit, push_entry, push_install, push_members, push_vote};
use self::replay::Replay;
pub(crate) use self::snapshot::{SavedSnapshot, SnapshotWriter};
pub use self::wal::Wal;
use crate::members::Members;
use crate::mutation::{self, Mutation};

/// Decodes the records of a frame, as after a restart. For fuzzing.
pub(crate) fn decode_records(bytes: &[u8]) {
    for (kind, body) in frame::records(bytes).into_iter().flatten() {
        Record::decode(kind, body);
    }
}

/// Size at which a batch is written. Its frame is synced before the next one is written.
const FRAME_BYTES_MAX: u64 = if cfg!(test) {
    16 * 1024
} else {
    4 * 1024 * 1024
};

/// Space that a start needs: for a vote and the first entry of a new term.
const START_BYTES: u64 = 1024;

/// The content of the disk.
#[derive(Debug, Default)]
pub(crate) struct Recovered {
    pub(crate) snapshot: Option<SavedSnapshot>,
    pub(crate) vote: Vote,
    /// Last index that is known to be committed. Later entries may be committed, too.
    pub(crate) commit: u64,
    /// Members after the last membership change, and the index of that change. The members of the snapshot may be
    /// newer.
    pub(crate) members: Option<(u64, Members)>,
    /// Contiguous entries, without a gap after the snapshot. The first ones may be covered by the snapshot.
    pub(crate) entries: Vec<Entry>,
}

impl Recovered {
    /// Returns whether this node was never part of a group.
    pub(crate) fn is_new(&self) -> bool {
        self.snapshot.is_none()
            && self.members.is_none()
            && self.entries.is_empty()
            && self.vote == Vote::default()
    }

    /// Returns the newest members on disk, and the index from which they apply.
    pub(crate) fn newest_members(&self) -> Option<(u64, Members)> {
        let snapshot = self.snapshot.as_ref();
        let of_snapshot = snapshot.map(|saved| (saved.index, saved.members.clone()));
        of_snapshot
            .into_iter()
            .chain(self.members.clone())
            .max_by_key(|(index, _)| *index)
    }
}

/// The log of raft entries and its snapshots. It has a single writer.
pub(crate) struct Store {
    wal: Wal,
    vote: Vote,
    members: Option<(u64, Members)>,
    commit: u64,
    /// Last commit index that was written to the log.
    written_commit: u64,
}

impl Store {
    /// Reads the disk and opens the log for appending. Discards a torn last frame.
    pub(crate) fn open(
        mut disk: Box<dyn Disk>,
        node: u64,
    ) -> Result<(Self, Recovered), StoreError> {
        names::remove_temporary(disk.as_mut())?;
        let snapshots = names::list_numbers(disk.as_ref(), names::SNAPSHOT)?;
        if names::list_numbers(disk.as_ref(), names::LOG)?.is_empty() && !snapshots.is_empty() {
            return Err(StoreError::NoSnapshot {
                first: 0,
                last: 0,
                unreadable: " (there are snapshots, but no log)".to_owned(),
            });
        }
        let mut replay = Replay::default();
        let wal = Wal::open(disk, node, |kind, bytes| {
            replay.push(Record::decode(kind, bytes)?)
        })?;
        let mut store = Self {
            wal,
            vote: replay.vote,
            members: replay.members.clone(),
            commit: replay.commit,
            written_commit: replay.commit,
        };
        store.update_preamble();
        store.wal.ensure_space(START_BYTES)?;
        let identity = store.wal.identity();
        let (snapshot, unreadable) = snapshot::read_newest(store.wal.disk(), identity)?;
        let newest = snapshots.last().copied().unwrap_or(0);
        let (snapshot, entries) = replay.finish(snapshot, newest, unreadable)?;
        let last = entries.last().map_or(0, |entry| entry.index);
        let covered = snapshot.as_ref().map_or(0, |snapshot| snapshot.index);
        let recovered = Recovered {
            vote: store.vote,
            // The log can contain a commit index beyond its last entry if that entry was torn.
            commit: store.commit.min(last).max(covered),
            members: store.members.clone(),
            snapshot,
            entries,
        };
        Ok((store, recovered))
    }

    /// Reserves space for `bytes` more; see [`Wal::reserve`].
    pub(crate) fn reserve(&mut self, bytes: u64) -> Result<(), StoreError> {
        self.wal.reserve(bytes)
    }

    /// Releases the unused reservations.
    pub(crate) fn release(&mut self) {
        self.wal.release();
    }

    /// Returns the space to reserve for an entry with `data_bytes` bytes of data.
    pub(crate) const fn entry_bytes(data_bytes: usize) -> u64 {
        // The index, term, type and lengths take less than 64 bytes in protobuf.
        (Batch::record_bytes(data_bytes) + 64) as u64
    }

    /// Appends a vote and entries. They are durable after [`Store::sync`]. An entry whose index already exists replaces
    /// that entry and all later ones.
    pub(crate) fn append(
        &mut self,
        entries: &[Entry],
        vote: Option<Vote>,
    ) -> Result<(), StoreError> {
        let mut batch = Batch::default();
        // The vote is written first: an entry on disk implies the term in which it was accepted.
        if let Some(vote) = vote.filter(|vote| *vote != self.vote) {
            self.vote = vote;
            self.update_preamble();
            push_vote(&mut batch, vote);
        }
        if self.commit > self.written_commit && (!batch.is_empty() || !entries.is_empty()) {
            self.written_commit = self.commit;
            push_commit(&mut batch, self.commit);
        }
        let mut last_index = 0;
        for entry in entries {
            push_entry(&mut batch, entry);
            last_index = entry.index;
            if batch.bytes() >= FRAME_BYTES_MAX {
                self.wal.append(std::mem::take(&mut batch), last_index)?;
            }
        }
        if !batch.is_empty() {
            self.wal.append(batch, last_index)?;
        }
        Ok(())
    }

    /// Records that entries through `index` are committed. The next frame contains this index.
    pub(crate) fn set_commit(&mut self, index: u64) {
        self.commit = self.commit.max(index);
    }

    /// Appends the members after the membership change at `index`. They are durable after [`Store::sync`].
    pub(crate) fn append_members(
        &mut self,
        index: u64,
        members: &Members,
    ) -> Result<(), StoreError> {
        self.members = Some((index, members.clone()));
        self.update_preamble();
        let mut batch = Batch::default();
        push_members(&mut batch, index, members);
        self.wal.append(batch, 0)
    }

    /// Makes all appended data durable. Does nothing if it already is.
    pub(crate) fn sync(&mut self) -> Result<(), StoreError> {
        self.wal.sync()
    }

    /// Saves a snapshot of applied entries, and removes the log segments that the previous snapshot covers. The
    /// previous snapshot remains usable if the new one gets damaged. An error leaves the log unchanged.
    pub(crate) fn save_snapshot(&mut self, snapshot: &SavedSnapshot) -> Result<(), StoreError> {
        self.wal.free_unused_space();
        let identity = self.wal.identity();
        let position = (snapshot.index, snapshot.term, &snapshot.members);
        snapshot::save(self.wal.disk(), identity, position, |file| {
            file.write_all(&snapshot.state)
        })?;
        self.remove_covered_log()
    }

    /// `None` if the disk is simulated.
    pub(crate) fn snapshot_writer(&mut self) -> Option<SnapshotWriter> {
        Some(SnapshotWriter {
            identity: self.wal.identity(),
            disk: self.wal.disk().for_thread()?,
        })
    }

    /// Whether other threads may work for this store. A simulation has none.
    pub(crate) fn has_threads(&mut self) -> bool {
        self.snapshot_writer().is_some()
    }

    /// Removes the log segments that the previous snapshot covers.
    pub(crate) fn remove_covered_log(&mut self) -> Result<(), StoreError> {
        let indices = names::list_numbers(self.wal.disk(), names::SNAPSHOT)?;
        let previous = indices.iter().rev().nth(1).copied().unwrap_or(0);
        self.wal.remove_through(previous)
    }

    /// Removes the older snapshot, and the log that only it needs, because the disk is full. Does nothing if the newest snapshot is
    /// damaged.
    pub(crate) fn make_room(&mut self) -> Result<(), StoreError> {
        let identity = self.wal.identity();
        let indices = names::list_numbers(self.wal.disk(), names::SNAPSHOT)?;
        let Some((newest, older @ [_, ..])) = indices.split_last() else {
            return Ok(());
        };
        let (readable, _) = snapshot::read_newest(self.wal.disk(), identity)?;
        if readable.is_none_or(|snapshot| snapshot.index != *newest) {
            return Ok(());
        }
        for index in older {
            let name = names::SNAPSHOT.file_name(*index);
            let removed = self.wal.disk().remove(&name);
            removed.map_err(StoreError::io(format!("remove {name}")))?;
        }
        self.wal.remove_through(*newest)?;
        self.wal.free_unused_space();
        Ok(())
    }

    /// Saves a snapshot from the leader. The log restarts after it. Both are durable when this function returns.
    pub(crate) fn install_snapshot(&mut self, snapshot: &SavedSnapshot) -> Result<(), StoreError> {
        if !mutation::on(Mutation::InstallUnannounced) {
            let mut batch = Batch::default();
            push_install(&mut batch, snapshot.index);
            self.wal.append(batch, snapshot.index)?;
            self.wal.sync()?;
        }
        self.save_snapshot(snapshot)
    }

    /// Returns the size of all log segments.
    pub(crate) fn log_bytes(&self) -> u64 {
        self.wal.bytes()
    }

    /// Each new segment starts with the current vote and members, so that the store can remove older segments.
    fn update_preamble(&mut self) {
        let mut batch = Batch::default();
        push_vote(&mut batch, self.vote);
        if let Some((index, members)) = &self.members {
            push_members(&mut batch, *index, members);
        }
        self.wal.set_preamble(batch);
    }
}
