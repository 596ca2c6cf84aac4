//! Opens and writes the file, and tells damage from a failing disk.

use std::error::Error;
use std::fs;
use std::io::ErrorKind;
use std::mem::ManuallyDrop;
use std::os::unix::fs::PermissionsExt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;

use api::GatewayKey;
use redb::{Database, DatabaseError, StorageError};

use super::Stored;
use super::change::PendingChanges;
use super::format::{self, AnyError, Unusable};
use super::key::TableKey;

/// Size of redb's page cache.
const CACHE_BYTES: usize = 1024 * 1024;

/// Fewer removed entries are not worth the syncs of a compaction.
const REMOVED_ENTRIES_MIN: u64 = 64;

/// Opens or creates a database. Tests use one that fails.
pub(super) type Opener = Box<dyn Fn(&Path) -> Result<Database, DatabaseError> + Send>;

/// A file cannot be opened or written.
#[derive(Debug, thiserror::Error)]
pub(super) enum Failure {
    /// The content is not what was written.
    #[error("the file is damaged")]
    Damaged(#[source] AnyError),
    /// The content is intact, but this process cannot read it.
    #[error("the file cannot be used")]
    Unusable(#[source] AnyError),
    /// The operation can succeed later.
    #[error("the disk fails")]
    Disk(#[source] AnyError),
}

/// Opens or creates a database on a real disk.
pub(super) fn database(path: &Path) -> Result<Database, DatabaseError> {
    let database = Database::builder()
        .set_cache_size(CACHE_BYTES)
        .set_check_integrity_on_open(true)
        .create(path)?;
    fs::set_permissions(path, fs::Permissions::from_mode(0o600))?;
    Ok(database)
}

/// Opens or creates the file, and reads it completely.
pub(super) fn open(
    path: &Path,
    opener: &Opener,
    key: &TableKey,
) -> Result<(Database, Stored), Failure> {
    guarded(|| {
        // If redb panics, closing the database can panic again, and a panic during unwinding aborts the process. So the
        // database is leaked instead.
        let database = ManuallyDrop::new(opener(path)?);
        let stored =
            format::create_tables(&database, key).and_then(|()| format::read(&database, key));
        let database = ManuallyDrop::into_inner(database);
        Ok((database, stored?))
    })
}

/// Writes all changes in one transaction; see [`format::write`].
pub(super) fn write(
    database: &Database,
    pending: &PendingChanges,
    key: &TableKey,
) -> Result<Vec<Option<GatewayKey>>, Failure> {
    guarded(|| format::write(database, pending, key))
}

/// Compacts the file when half of its entries have been removed, as when Gateways move to other shards.
///
/// redb only truncates free pages at the end of the file, so one page in use can keep all the others on the disk.
pub(super) struct Compactor {
    /// The highest number of entries since the last compaction.
    peak_entries: u64,
}

impl Compactor {
    pub(super) fn new(database: Option<&Database>) -> Self {
        let count = |database| guarded(|| format::count_entries(database)).ok();
        Self {
            peak_entries: database.and_then(count).unwrap_or_default(),
        }
    }

    pub(super) fn compact_if_sparse(&mut self, database: &mut Database) -> Result<(), Failure> {
        guarded(|| {
            let entries = format::count_entries(database)?;
            self.peak_entries = self.peak_entries.max(entries);
            if self.peak_entries - entries >= entries.max(REMOVED_ENTRIES_MIN) {
                // Set first, so that a compaction that fails is not repeated after each write.
                self.peak_entries = entries;
                database.compact()?;
            }
            Ok(())
        })
    }
}

/// Runs a database operation and classifies its error.
fn guarded<T>(run: impl FnOnce() -> Result<T, AnyError>) -> Result<T, Failure> {
    match catch_unwind(AssertUnwindSafe(run)) {
        Ok(Ok(done)) => Ok(done),
        Ok(Err(error)) if is_disk_failure(&*error) => Err(Failure::Disk(error)),
        Ok(Err(error)) if error.is::<Unusable>() => Err(Failure::Unusable(error)),
        Ok(Err(error)) => Err(Failure::Damaged(error)),
        // redb panics on some kinds of damage.
        Err(_) => Err(Failure::Damaged("redb panicked".into())),
    }
}

fn is_disk_failure(error: &(dyn Error + 'static)) -> bool {
    let storage = |error: &StorageError| match error {
        // redb and std return these kinds if the file is truncated or has another header.
        StorageError::Io(error) => !matches!(
            error.kind(),
            ErrorKind::InvalidData | ErrorKind::InvalidInput | ErrorKind::UnexpectedEof
        ),
        StorageError::PreviousIo | StorageError::Backend(_) => true,
        _ => false,
    };
    if let Some(error) = error.downcast_ref::<StorageError>() {
        return storage(error);
    }
    match error.downcast_ref::<DatabaseError>() {
        Some(DatabaseError::Storage(error)) => return storage(error),
        Some(DatabaseError::DatabaseAlreadyOpen) => return true,
        _ => {}
    }
    let transaction = match error.downcast_ref::<redb::TransactionError>() {
        Some(redb::TransactionError::Storage(error)) => Some(error),
        _ => None,
    };
    let table = match error.downcast_ref::<redb::TableError>() {
        Some(redb::TableError::Storage(error)) => Some(error),
        _ => None,
    };
    let commit = match error.downcast_ref::<redb::CommitError>() {
        Some(redb::CommitError::Storage(error)) => Some(error),
        _ => None,
    };
    let compaction = match error.downcast_ref::<redb::CompactionError>() {
        Some(redb::CompactionError::Storage(error)) => Some(error),
        _ => None,
    };
    let error = transaction.or(table).or(commit).or(compaction);
    error.is_some_and(storage)
}
