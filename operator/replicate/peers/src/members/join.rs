//! Claims a Raft ID for a new disk.

use std::hash::{BuildHasher, RandomState};
use std::path::Path;
use std::time::Duration;

use super::record::{LocalRecord, RecordError};
use super::store::{MemberStore, StoreError, VersionedTable};
use super::table::MemberTable;

/// Retries after conflicts with other replicas.
const RETRIES_MAX: usize = 20;
/// Pause before a retry.
const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// How to create the cluster if the member table does not exist.
pub struct Bootstrap<'a> {
    /// Number of initial voters. Their ordinals start at 0.
    pub replicas: u64,
    /// Returns the `host:port` of an ordinal.
    pub address: &'a (dyn Fn(u64) -> String + Sync),
}

/// The identity of a replica in the Raft group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Membership {
    /// The ID of the cluster.
    pub cluster_id: String,
    /// The Raft ID of this replica.
    pub id: u64,
    /// `host:port` of this replica for other replicas.
    pub address: String,
    /// The voters for an empty Raft log. Empty if this replica must wait until the leader adds it.
    pub initial_voters: Vec<u64>,
    /// The last known member table.
    pub table: MemberTable,
}

/// The replica has no Raft ID yet.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum JoinError {
    /// The local record is unusable.
    #[error("use the local record of the raft id")]
    Record(#[from] RecordError),
    /// The member table is unusable.
    #[error("claim a raft id for replica {ordinal}")]
    Store {
        /// The ordinal of the replica.
        ordinal: u64,
        /// The cause.
        #[source]
        source: StoreError,
    },
}

/// Returns the membership of the replica `ordinal`: from the local record at `path`, or by claiming a Raft ID in `store`.
///
/// The record must be on the same disk as the Raft log. `store` is used only if the record contains no Raft ID.
///
/// # Errors
/// [`JoinError`]. The caller can try again.
///
/// Cancel safety: a Raft ID may have been claimed. The next call returns the same one.
pub async fn join(
    path: &Path,
    store: &dyn MemberStore,
    ordinal: u64,
    bootstrap: &Bootstrap<'_>,
) -> Result<Membership, JoinError> {
    let mut record = match LocalRecord::load(path)? {
        Some(record) => record,
        None => {
            // The disk ID must be durable before the claim: after a crash, it identifies the claim.
            let record = LocalRecord::new(random_id());
            record.save(path)?;
            record
        }
    };
    let (id, table) = match (record.id, record.table.take()) {
        (Some(id), Some(table)) => (id, table),
        _ => {
            let claimed = claim(store, ordinal, &record.disk_id, bootstrap).await;
            let (id, table) = claimed.map_err(|source| JoinError::Store { ordinal, source })?;
            tracing::info!(ordinal, id, cluster = table.cluster_id, "raft id claimed");
            record.id = Some(id);
            record.table = Some(table.clone());
            record.save(path)?;
            (id, table)
        }
    };
    Ok(Membership {
        cluster_id: table.cluster_id.clone(),
        id,
        address: (bootstrap.address)(ordinal),
        initial_voters: table.initial_voters_for(id),
        table,
    })
}

async fn claim(
    store: &dyn MemberStore,
    ordinal: u64,
    disk_id: &str,
    bootstrap: &Bootstrap<'_>,
) -> Result<(u64, MemberTable), StoreError> {
    let address = (bootstrap.address)(ordinal);
    let mut retries = 0;
    loop {
        let (table, version) = match store.get().await? {
            Some(VersionedTable { table, version }) => (table, Some(version)),
            None => {
                let replicas = bootstrap.replicas;
                let table = MemberTable::bootstrap(random_id(), replicas, bootstrap.address);
                (table, None)
            }
        };
        let claim = table.claim(ordinal, disk_id, &address);
        let table = match (claim.updated, &version) {
            (None, Some(_)) => return Ok((claim.id, table)),
            (updated, _) => updated.unwrap_or(table),
        };
        match store.put(&table, version.as_deref()).await {
            Ok(()) => return Ok((claim.id, table)),
            Err(StoreError::Conflict) if retries < RETRIES_MAX => {
                retries += 1;
                tokio::time::sleep(RETRY_PAUSE).await;
            }
            Err(error) => return Err(error),
        }
    }
}

/// Returns 128 random bits as hexadecimal digits.
pub(super) fn random_id() -> String {
    let random = || RandomState::new().hash_one(());
    format!("{:016x}{:016x}", random(), random())
}

#[cfg(test)]
mod tests;
