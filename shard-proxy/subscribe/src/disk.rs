//! A copy of the active state on disk: tables and the facts that they need, in one file.
//!
//! The file contains private keys, so its values are sealed with a key that is not on the disk (see [`TableKey`]). Names of objects
//! and revisions are readable. The shard reads the file at the start. From then on, a separate
//! thread writes changes; serving never waits for it. All content has a stored hash. redb's checksums, these hashes and panics
//! within redb reveal damage; the shard then starts a new file.

mod change;
mod file;
mod format;
mod key;
mod memory;
mod writer;

use std::fs;
use std::path::{Path, PathBuf};

use api_snapshot::{CommittedDelta, Epoch};
use redb::Database;

pub(crate) use change::{CommittedFacts, DiskChange};
pub use key::{KeyError, TableKey};
pub use memory::MemoryDisk;
pub use writer::Writer;

use file::{Failure, Opener};

/// The content of a file.
#[derive(Debug, Default)]
pub struct Stored {
    pub(crate) epoch: Epoch,
    pub(crate) facts: CommittedFacts,
    /// All entries of each Gateway.
    pub(crate) gateways: Vec<CommittedDelta>,
}

/// The file cannot be used.
#[derive(Debug, thiserror::Error)]
#[error("shard table file {}", path.display())]
pub struct DiskError {
    path: PathBuf,
    #[source]
    source: Box<dyn std::error::Error + Send + Sync>,
}

/// The file; open unless the disk failed.
pub struct Disk {
    path: PathBuf,
    opener: Opener,
    key: TableKey,
    database: Option<Database>,
}

impl Disk {
    /// Opens the file and reads its content. A damaged file is renamed; a file of another format or with another key is deleted.
    /// Both are logged, and a new file is created: the operator sends everything again. If the disk fails, the result is empty, and
    /// the writer opens the file later.
    ///
    /// # Errors
    /// [`DiskError`] if the folder cannot be created. The shard can then serve without a copy.
    pub fn open(path: &Path, key: TableKey) -> Result<(Self, Stored), DiskError> {
        Self::open_with(path, key, Box::new(file::database))
    }

    fn open_with(path: &Path, key: TableKey, opener: Opener) -> Result<(Self, Stored), DiskError> {
        let failed = |source: Box<dyn std::error::Error + Send + Sync>| DiskError {
            path: path.to_owned(),
            source,
        };
        if let Some(folder) = path.parent() {
            fs::create_dir_all(folder).map_err(|error| failed(error.into()))?;
        }
        let opened = match file::open(path, &opener, &key) {
            Err(failure @ (Failure::Damaged(_) | Failure::Unusable(_))) => {
                set_aside(path, &failure).map_err(|error| failed(error.into()))?;
                file::open(path, &opener, &key)
            }
            opened => opened,
        };
        let (database, stored) = match opened {
            Ok((database, stored)) => (Some(database), stored),
            Err(failure) => {
                tracing::error!(error = %api_telemetry::Chain(&failure), path = %path.display(), "shard table file cannot be opened now; starting without it");
                (None, Stored::default())
            }
        };
        let disk = Self {
            path: path.to_owned(),
            opener,
            key,
            database,
        };
        Ok((disk, stored))
    }
}

/// Renames a damaged file, and deletes an unusable one. Does nothing if the disk failed.
fn set_aside(path: &Path, failure: &Failure) -> std::io::Result<()> {
    match failure {
        Failure::Damaged(error) => move_aside(path, &**error),
        Failure::Unusable(error) => {
            fs::remove_file(path)?;
            tracing::warn!(
                error = %api_telemetry::Chain(&**error), path = %path.display(),
                "shard table file cannot be used; starting without it, the operator sends everything again"
            );
            Ok(())
        }
        Failure::Disk(_) => Ok(()),
    }
}

/// Renames a damaged file.
fn move_aside(path: &Path, error: &(dyn std::error::Error + 'static)) -> std::io::Result<()> {
    let unused = unused_name(path);
    fs::rename(path, &unused)?;
    tracing::error!(
        error = %api_telemetry::Chain(error), moved_to = %unused.display(),
        "shard table file cannot be read; starting without it, the operator sends everything again"
    );
    Ok(())
}

fn unused_name(path: &Path) -> PathBuf {
    let mut number = 1;
    loop {
        let mut name = path.as_os_str().to_owned();
        name.push(format!(".corrupt-{number}"));
        let candidate = PathBuf::from(name);
        if !candidate.exists() {
            return candidate;
        }
        number += 1;
    }
}

#[cfg(test)]
mod tests;
