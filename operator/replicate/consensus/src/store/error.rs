//! Errors of the log and the snapshots.

use std::io;

/// How to continue after acknowledged entries were lost. A replica of a group must not return with its old id.
const RECOVERY: &str = "Move the complete data folder of this replica aside; in a cluster, delete its claim and its pod. \
     A replica of a group then joins again with a new id, and a single one rebuilds its state from the objects. \
     Do not put an older copy of the folder in its place: `shardway restore` reads a backup";

/// The log cannot be opened or written.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StoreError {
    /// A file operation failed.
    #[error("{operation}")]
    Io {
        /// The operation and its file.
        operation: String,
        /// The cause.
        #[source]
        source: io::Error,
    },
    /// Acknowledged data cannot be read: the disk is damaged, or files were edited or removed.
    #[error(
        "raft log {file} is damaged at byte {offset}: {reason}. Acknowledged revisions would be lost. {recovery}",
        recovery = RECOVERY
    )]
    Damaged {
        /// File name.
        file: String,
        /// Position of the damage.
        offset: u64,
        /// Kind of damage.
        reason: &'static str,
    },
    /// The snapshots and the log do not fit together: one of them is missing or damaged.
    #[error(
        "the raft log has the entries {first}..={last}, and no readable snapshot precedes them{unreadable}. \
         Acknowledged revisions would be lost. {recovery}",
        recovery = RECOVERY
    )]
    NoSnapshot {
        /// First index of the log; 0 for none.
        first: u64,
        /// Last index of the log; 0 for none.
        last: u64,
        /// The snapshots that were found, and their damage.
        unreadable: String,
    },
    /// A file belongs to another node or to another log.
    #[error(
        "{file} belongs to raft node {found} or to another log; this is node {expected}. \
         Give each node its own data folder, and do not mix files of two nodes"
    )]
    Foreign {
        /// File name.
        file: String,
        /// Node that wrote the file.
        found: u64,
        /// Node that reads the file.
        expected: u64,
    },
    /// Another version wrote the file.
    #[error(
        "{file} has format {found}, and this version reads format {expected}; run the version that wrote it"
    )]
    Format {
        /// File name.
        file: String,
        /// Format of the file.
        found: u32,
        /// Format of this version.
        expected: u32,
    },
    /// An earlier write or sync of the log failed. The process must exit.
    #[error("the raft log is closed after a failed write or sync")]
    Failed,
}

impl StoreError {
    pub(crate) fn io(operation: impl Into<String>) -> impl FnOnce(io::Error) -> Self {
        let operation = operation.into();
        move |source| Self::Io { operation, source }
    }

    pub(super) fn damaged(file: &str, offset: usize, reason: &'static str) -> Self {
        Self::Damaged {
            file: file.to_owned(),
            offset: offset as u64,
            reason,
        }
    }
}
