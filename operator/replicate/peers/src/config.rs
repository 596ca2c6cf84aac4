//! Settings of a [`Transport`](crate::Transport).

/// Settings of a [`Transport`](crate::Transport).
#[derive(Debug, Clone)]
pub struct Config {
    /// The Raft ID of this replica.
    pub id: u64,
    /// The ordinal of this replica's pod. Its certificate must contain it.
    pub ordinal: u64,
    /// The ID of the cluster. Messages for another cluster are rejected.
    pub cluster: String,
    /// Largest accepted snapshot in bytes. A snapshot is held in memory while it is received.
    pub snapshot_bytes_max: usize,
}

impl Config {
    /// Accepts snapshots up to 512 MiB.
    pub fn new(id: u64, ordinal: u64, cluster: impl Into<String>) -> Self {
        Self {
            id,
            ordinal,
            cluster: cluster.into(),
            snapshot_bytes_max: 512 * 1024 * 1024,
        }
    }
}
