//! Bounds the log, on disk and in memory. A snapshot is saved when the log has grown, and installed when the leader sends one.

use std::io::ErrorKind;
use std::sync::atomic::Ordering;
use std::time::Instant;

use api_telemetry::Chain;

use super::Driver;
use crate::background::Background;
use crate::catch_up::CatchUp;
use crate::core::EntryId;
use crate::mutation::{self, Mutation};
use crate::state_machine::{Observed, StateMachine};
use crate::store::{SavedSnapshot, StoreError};

/// Pause between snapshots that are not due to the growth of the log.
const URGENT_RETRY_TICKS: u64 = 100;

/// A snapshot that another thread writes.
pub(super) struct Saving {
    index: u64,
    started: Instant,
    /// Its result is the size of the state, bytes.
    thread: Background<Result<u64, StoreError>>,
}

impl<S: StateMachine, F: FnMut(Observed<S::Output>)> Driver<S, F> {
    /// Saves a snapshot and compacts the log on disk if it has grown enough, if the state machine asks for it, or if the disk is full. After an
    /// error, that log keeps all entries.
    ///
    /// Proposals wait only in the last two cases: the state must not change meanwhile, or no proposal fits.
    pub(super) fn compact_if_due(&mut self) {
        match &self.saving {
            Some(saving) if !saving.thread.is_finished() => return,
            _ => self.finish_saving(),
        }
        let index = self.snapshot_id().index;
        let entries = index - self.snapshot_index;
        let log_bytes = self.store.log_bytes();
        let growth = log_bytes.saturating_sub(self.log_bytes_at_snapshot);
        let is_due = entries >= self.config.snapshot_after_entries
            || (entries > 0 && growth >= self.config.snapshot_after_bytes);
        let is_full = std::mem::take(&mut self.is_disk_full);
        let must_wait = is_full || self.state.read().needs_snapshot();
        let is_urgent = must_wait && entries > 0 && self.ticks >= self.urgent_snapshot_at;
        if !is_due && !is_urgent {
            return;
        }
        if !must_wait && self.start_saving() {
            return;
        }
        let started = Instant::now();
        let saved = self.save_with_room(is_full);
        if saved.is_ok() || is_due {
            self.snapshot_index = index;
        }
        if saved.is_err() || is_full {
            self.urgent_snapshot_at = self.ticks + URGENT_RETRY_TICKS;
        }
        if saved.is_ok() {
            self.state.write().snapshot_saved();
        }
        self.record_saving(index, started, saved);
    }

    /// Returns false if no other thread can write the snapshot.
    fn start_saving(&mut self) -> bool {
        let Some(writer) = self.store.snapshot_writer() else {
            return false;
        };
        let snapshot = self.snapshot_with(self.state.read().freeze());
        let index = snapshot.index;
        let thread = Background::start(move || writer.save(snapshot));
        self.saving = thread.ok().map(|thread| Saving {
            index,
            started: Instant::now(),
            thread,
        });
        self.saving.is_some()
    }

    /// Waits for the snapshot that another thread writes, if any, and compacts the log on disk.
    fn finish_saving(&mut self) {
        let Some(saving) = self.saving.take() else {
            return;
        };
        let saved = saving.thread.wait();
        let saved = saved.unwrap_or_else(|error| Err(StoreError::io("write a snapshot")(error)));
        if saved.as_ref().is_err_and(is_storage_full) {
            // The snapshot is still due, and the next attempt makes room.
            self.is_disk_full = true;
            return;
        }
        self.snapshot_index = saving.index;
        let saved = saved.and_then(|bytes| self.store.remove_covered_log().map(|()| bytes));
        self.record_saving(saving.index, saving.started, saved);
    }

    /// Frees applied entries in memory, except the newest ones. A leader also keeps those that a member lacks, back to its last attempt
    /// to save a snapshot. A member that installs a snapshot during a burst of changes would otherwise need the next one at once.
    pub(super) fn free_entries(&mut self) {
        let catch_up = if self.core.members().count() > 1 {
            CatchUp {
                entries_max: self.config.catch_up_entries_max,
                bytes_max: self.config.catch_up_bytes_max,
            }
        } else {
            CatchUp::NONE
        };
        let applied = self.snapshot_id().index;
        // Only a leader knows what the others have.
        let on_all_members = self.core.min_matched_index();
        let (index, catch_up) = match on_all_members.map(|index| index.min(applied)) {
            None => (applied, catch_up),
            // A member is behind the snapshot.
            Some(index) if index < self.snapshot_index => (self.snapshot_index, catch_up),
            Some(index) => (index, catch_up.for_entries_on_all_members()),
        };
        self.core.compact(index, catch_up);
    }

    fn record_saving(&mut self, index: u64, started: Instant, saved: Result<u64, StoreError>) {
        match saved {
            Ok(bytes) => {
                self.metrics.snapshot.record(started.elapsed());
                tracing::info!(index, bytes, took = ?started.elapsed(), "raft snapshot saved");
            }
            Err(error) => {
                self.metrics
                    .snapshots_failed
                    .fetch_add(1, Ordering::Relaxed);
                tracing::error!(error = %Chain(&error), "raft snapshot not saved; the log continues to grow");
            }
        }
        self.log_bytes_at_snapshot = self.store.log_bytes();
    }

    /// On a full disk, the fallback to the older snapshot is worth less than a log that can grow. Returns the size of the state.
    fn save_with_room(&mut self, is_full: bool) -> Result<u64, StoreError> {
        let snapshot = self.snapshot_with(self.state.read().snapshot());
        match self.store.save_snapshot(&snapshot) {
            Ok(()) if is_full => self.store.make_room(),
            Err(error) if is_storage_full(&error) => {
                self.store.make_room()?;
                self.store.save_snapshot(&snapshot)
            }
            saved => saved,
        }?;
        Ok(snapshot.state.len() as u64)
    }

    /// Adds to the current `state` the index of the last entry that left no proposal incomplete. All later entries
    /// are chunks, so they have not changed the state or the members, and a node that starts from the snapshot gets
    /// them from the log. Waiting until the proposal is complete could block forever: its commit may need the follower
    /// that needs the snapshot.
    pub(super) fn snapshot_with<T>(&self, state: T) -> SavedSnapshot<T> {
        let EntryId { index, term } = self.snapshot_id();
        SavedSnapshot {
            index,
            term,
            members: self.core.members().clone(),
            state,
        }
    }

    fn snapshot_id(&self) -> EntryId {
        if mutation::on(Mutation::SnapshotInside) {
            return self.applied;
        }
        self.last_complete
    }

    /// Replaces the state and the log with a snapshot from the leader.
    ///
    /// # Panics
    /// If the state machine rejects the snapshot: this version cannot follow the version of the leader.
    pub(super) fn install_snapshot(&mut self, snapshot: &SavedSnapshot) -> Result<(), StoreError> {
        self.finish_saving();
        let index = snapshot.index;
        // Before it is stored: the folder must stay usable for this version.
        if let Err(reason) = self.state.write().restore(&snapshot.state) {
            panic!("restore the leader's snapshot at index {index}: {reason}");
        }
        self.store.install_snapshot(snapshot)?;
        self.assembly.clear();
        self.applied = EntryId {
            index,
            term: snapshot.term,
        };
        self.last_complete = self.applied;
        self.snapshot_index = index;
        self.metrics.applied.store(index, Ordering::Relaxed);
        tracing::info!(index, members = ?snapshot.members, "state replaced by a snapshot from the leader");
        (self.observer)(Observed::Restored { index });
        Ok(())
    }
}

fn is_storage_full(error: &StoreError) -> bool {
    matches!(error, StoreError::Io { source, .. } if source.kind() == ErrorKind::StorageFull)
}
