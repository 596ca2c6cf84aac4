//! The membership of a replica, stored on its own disk.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::atomic_file;
use super::table::MemberTable;

/// The membership of a replica. It is in the data folder beside the Raft log, so both are lost together. The aliases are the
/// keys of format 0.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct LocalRecord {
    /// A random ID that was generated for the new disk.
    #[serde(alias = "disk")]
    pub disk_id: String,
    /// The Raft ID that this disk has claimed.
    pub id: Option<u64>,
    /// A copy of the member table. It is present if `id` is.
    #[serde(alias = "document")]
    pub table: Option<MemberTable>,
}

/// The local record cannot be read or written.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RecordError {
    /// The file cannot be accessed.
    #[error("{action} {}", path.display())]
    File {
        /// `read` or `write`.
        action: &'static str,
        /// The file.
        path: PathBuf,
        /// The cause.
        #[source]
        source: io::Error,
    },
    /// The content cannot be parsed.
    #[error("parse {}; if it is damaged, empty the data folder of this replica", path.display())]
    Invalid {
        /// The file.
        path: PathBuf,
        /// The cause.
        #[source]
        source: serde_json::Error,
    },
}

impl LocalRecord {
    /// Creates the record of a new disk.
    pub(crate) fn new(disk_id: String) -> Self {
        Self {
            disk_id,
            id: None,
            table: None,
        }
    }

    /// Reads the record at `path`. Returns `None` on a new disk.
    ///
    /// # Errors
    /// [`RecordError`].
    pub fn load(path: &Path) -> Result<Option<Self>, RecordError> {
        let text = match fs::read_to_string(path) {
            Ok(text) => text,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(source) => {
                return Err(RecordError::File {
                    action: "read",
                    path: path.to_owned(),
                    source,
                });
            }
        };
        let record = serde_json::from_str(&text);
        record.map_err(|source| RecordError::Invalid {
            path: path.to_owned(),
            source,
        })
    }

    /// Writes the record. It is durable when this returns.
    ///
    /// # Errors
    /// [`RecordError::File`].
    pub fn save(&self, path: &Path) -> Result<(), RecordError> {
        let text = serde_json::to_vec(self).map_err(|source| RecordError::Invalid {
            path: path.to_owned(),
            source,
        })?;
        atomic_file::write(path, &text).map_err(|source| RecordError::File {
            action: "write",
            path: path.to_owned(),
            source,
        })
    }
}
