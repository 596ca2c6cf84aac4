//! How much of the applied log stays in memory.

use raft::eraftpb::Entry;

/// Limits for the applied entries that stay in memory, so that a follower that is slightly behind does not need a
/// snapshot (etcd: `SnapshotCatchUpEntries`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct CatchUp {
    pub(crate) entries_max: u64,
    pub(crate) bytes_max: u64,
}

impl CatchUp {
    /// Default of a group with several members.
    pub(crate) const DEFAULT: Self = Self {
        entries_max: 5_000,
        bytes_max: 32 * 1024 * 1024,
    };
    /// For a single voter, which has no followers.
    pub(crate) const NONE: Self = Self {
        entries_max: 0,
        bytes_max: 0,
    };

    /// Returns the index through which the contiguous `entries` can be discarded when the state includes those through
    /// `applied`.
    ///
    /// Cost: O(retained entries).
    pub(crate) fn discard_through(self, entries: &[Entry], applied: u64) -> u64 {
        let covered = entries.partition_point(|entry| entry.index <= applied);
        let mut through = applied;
        let mut bytes = 0;
        for entry in entries[..covered].iter().rev() {
            bytes += entry.data.len() as u64 + 64;
            if applied - entry.index >= self.entries_max || bytes > self.bytes_max {
                break;
            }
            through = entry.index - 1;
        }
        through
    }
}
