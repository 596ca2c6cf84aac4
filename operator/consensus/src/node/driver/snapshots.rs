//! Snapshots: taken when the log has grown, sent to slow followers, and installed by them.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::sync::atomic::Ordering;
use std::time::Instant;

use api_telemetry::Chain;

use super::Driver;
use crate::catch_up::CatchUp;
use crate::core::EntryId;
use crate::mutation::{self, Mutation};
use crate::state_machine::{Observed, StateMachine};
use crate::store::{SavedSnapshot, StoreError};

/// Time after which a snapshot without a report is treated as lost: 30 s with the default tick.
const REPORT_TICKS_MAX: u64 = 300;
/// Time for which a requested snapshot stays in memory. The follower repeats its request with each heartbeat.
const REQUESTED_TICKS_MAX: u64 = 10;

/// Pause between snapshots that are not due to the growth of the log.
const URGENT_RETRY_TICKS: u64 = 100;

/// Snapshots for followers.
#[derive(Debug, Default)]
pub(super) struct SnapshotTransfers {
    /// Followers to which a snapshot was sent, and the tick at that time.
    sent: BTreeMap<u64, u64>,
    /// Tick at which the snapshot in memory was created, if there is one.
    in_memory: Option<u64>,
}

impl<S: StateMachine, F: FnMut(Observed<S::Output>)> Driver<S, F> {
    /// Saves a snapshot and compacts the log if it has grown enough, if the state machine asks for it, or if the disk is full. After an
    /// error, the log keeps all entries.
    pub(super) fn compact_if_due(&mut self) {
        let index = self.snapshot_id().index;
        let entries = index - self.snapshot_index;
        let log_bytes = self.store.log_bytes();
        let growth = log_bytes.saturating_sub(self.log_bytes_at_snapshot);
        let is_due = entries >= self.config.snapshot_after_entries
            || (entries > 0 && growth >= self.config.snapshot_after_bytes);
        let is_full = std::mem::take(&mut self.is_disk_full);
        let is_urgent = entries > 0
            && self.ticks >= self.urgent_snapshot_at
            && (is_full || self.state.read().needs_snapshot());
        if !is_due && !is_urgent {
            return;
        }
        let started = Instant::now();
        let snapshot = self.create_snapshot();
        let saved = self.save_with_room(&snapshot, is_full);
        if saved.is_ok() || is_due {
            self.snapshot_index = index;
        }
        if saved.is_err() || is_full {
            self.urgent_snapshot_at = self.ticks + URGENT_RETRY_TICKS;
        }
        match saved {
            Ok(()) => {
                self.state.write().snapshot_saved();
                let catch_up = if snapshot.members.count() > 1 {
                    CatchUp {
                        entries_max: self.config.catch_up_entries_max,
                        bytes_max: self.config.catch_up_bytes_max,
                    }
                } else {
                    CatchUp::NONE
                };
                self.core.compact(index, catch_up);
                self.metrics.snapshot.record(started.elapsed());
                let bytes = snapshot.state.len();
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

    /// On a full disk, the fallback to the older snapshot is worth less than a log that can grow.
    fn save_with_room(
        &mut self,
        snapshot: &SavedSnapshot,
        is_full: bool,
    ) -> Result<(), StoreError> {
        match self.store.save_snapshot(snapshot) {
            Ok(()) if is_full => self.store.make_room(),
            Err(StoreError::Io { source, .. }) if source.kind() == ErrorKind::StorageFull => {
                self.store.make_room()?;
                self.store.save_snapshot(snapshot)
            }
            saved => saved,
        }
    }

    /// Returns the current state, with the index of the last entry that left no proposal incomplete. All later entries
    /// are chunks, so they have not changed the state or the members, and a node that starts from the snapshot gets
    /// them from the log. Waiting until the proposal is complete could block forever: its commit may need the follower
    /// that needs the snapshot.
    fn create_snapshot(&self) -> SavedSnapshot {
        let EntryId { index, term } = self.snapshot_id();
        SavedSnapshot {
            index,
            term,
            members: self.core.members().clone(),
            state: self.state.read().snapshot(),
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

    /// Creates a snapshot if a follower needs one. Raft sends it after the next message from the follower.
    pub(super) fn provide_snapshot(&mut self) {
        if self.core.take_snapshot_request() && self.transfers.in_memory.is_none() {
            let snapshot = self.create_snapshot();
            self.core.set_snapshot(snapshot);
            self.transfers.in_memory = Some(self.ticks);
        }
    }

    /// Must be called when a snapshot is sent. Frees its memory; for another follower, raft requests a new one.
    pub(super) fn on_snapshot_sent(&mut self, to: u64, bytes: usize) {
        tracing::info!(peer = to, bytes, "sending a raft snapshot to a follower");
        self.metrics.snapshots_sent.fetch_add(1, Ordering::Relaxed);
        self.transfers.sent.insert(to, self.ticks);
        self.transfers.in_memory = None;
        self.core.clear_snapshot();
    }

    pub(super) fn report_snapshot(&mut self, to: u64, arrived: bool) {
        if self.transfers.sent.remove(&to).is_some() {
            self.core.report_snapshot(to, arrived);
        }
    }

    /// Reports snapshots as lost if the transport did not report a result. Frees a snapshot that raft did not send.
    pub(super) fn expire_snapshots(&mut self) {
        let (ticks, core) = (self.ticks, &mut self.core);
        self.transfers.sent.retain(|to, since| {
            if !core.is_sending_snapshot(*to) {
                return false;
            }
            let is_lost = ticks - *since >= REPORT_TICKS_MAX;
            if is_lost {
                tracing::warn!(
                    peer = *to,
                    "no report about a raft snapshot; sending it again"
                );
                core.report_snapshot(*to, false);
            }
            !is_lost
        });
        let in_memory = self.transfers.in_memory;
        if in_memory.is_some_and(|since| ticks - since >= REQUESTED_TICKS_MAX) {
            self.transfers.in_memory = None;
            self.core.clear_snapshot();
        }
    }
}
