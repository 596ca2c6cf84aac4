//! The interface to the stored member table.

use std::io;
use std::path::PathBuf;

use futures::future::BoxFuture;

use super::table::MemberTable;

/// A member table and its version in the store.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VersionedTable {
    /// The table.
    pub table: MemberTable,
    /// An opaque version for [`MemberStore::put`].
    pub version: String,
}

/// Stores the member table of a cluster.
pub trait MemberStore: Send + Sync + 'static {
    /// Reads the table. Returns `None` if it does not exist.
    ///
    /// # Errors
    /// [`StoreError`], except for [`StoreError::Conflict`].
    fn get(&self) -> BoxFuture<'_, Result<Option<VersionedTable>, StoreError>>;

    /// Replaces the table if its version is still `version`; `None` creates the table. The table is durable when this returns.
    ///
    /// Cancel safety: the table may have been written.
    ///
    /// # Errors
    /// [`StoreError::Conflict`] if another replica changed the table. After any other error, the table may have been written.
    fn put<'a>(
        &'a self,
        table: &'a MemberTable,
        version: Option<&'a str>,
    ) -> BoxFuture<'a, Result<(), StoreError>>;
}

/// The member table cannot be read or written.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StoreError {
    /// Another replica changed the table.
    #[error("another replica changed the member table; read it again")]
    Conflict,
    /// The content cannot be parsed.
    #[error("parse the member table in {location}; correct or delete it")]
    Invalid {
        /// The file or the ConfigMap.
        location: String,
        /// The cause.
        #[source]
        source: serde_json::Error,
    },
    /// A file cannot be accessed.
    #[error("{action} {}", path.display())]
    File {
        /// `read`, `write` or `lock`.
        action: &'static str,
        /// The file.
        path: PathBuf,
        /// The cause.
        #[source]
        source: io::Error,
    },
    /// The table belongs to the replicas of another StatefulSet.
    #[error(
        "ConfigMap {name} belongs to the replicas of StatefulSet {owner}; install this release under another name or in another namespace"
    )]
    OtherInstallation {
        /// The name of the ConfigMap.
        name: String,
        /// The other StatefulSet.
        owner: String,
    },
    /// A request to the API server failed.
    #[error("{action} ConfigMap {name}")]
    Api {
        /// `read` or `write`.
        action: &'static str,
        /// The name of the ConfigMap.
        name: String,
        /// The cause.
        #[source]
        source: Box<kube::Error>,
    },
}

/// Parses the JSON form. `location` is for the error.
pub(super) fn decode(location: &str, text: &str) -> Result<MemberTable, StoreError> {
    serde_json::from_str(text).map_err(|source| StoreError::Invalid {
        location: location.to_owned(),
        source,
    })
}

/// Returns the JSON form.
pub(super) fn encode(location: &str, table: &MemberTable) -> Result<String, StoreError> {
    serde_json::to_string(table).map_err(|source| StoreError::Invalid {
        location: location.to_owned(),
        source,
    })
}
