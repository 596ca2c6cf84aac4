//! How much of the applied log stays in memory.

use raft::eraftpb::Entry;

/// See [`CatchUp::for_entries_on_all_members`].
const ON_ALL_MEMBERS_BYTES_MAX: u64 = 2 * 1024 * 1024;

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

    /// The limits for entries that all members have. Only a new member could need them, and it can
    /// take a snapshot.
    pub(crate) fn for_entries_on_all_members(self) -> Self {
        Self {
            bytes_max: self.bytes_max.min(ON_ALL_MEMBERS_BYTES_MAX),
            ..self
        }
    }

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
