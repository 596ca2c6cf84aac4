//! The member table as a file, for replicas on one machine.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use futures::future::BoxFuture;

use super::atomic_file;
use super::store::{MemberStore, StoreError, VersionedTable, decode, encode};
use super::table::MemberTable;

/// Stores the member table in a file that all replicas can access. A lock file serializes the writers.
#[derive(Debug, Clone)]
pub struct FileStore {
    path: PathBuf,
}

impl FileStore {
    /// Uses the file at `path`. Its folder must exist.
    pub fn new(path: PathBuf) -> Self {
        Self { path }
    }

    fn read(&self) -> Result<Option<VersionedTable>, StoreError> {
        let text = match fs::read_to_string(&self.path) {
            Ok(text) => text,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(failed("read", &self.path)(error)),
        };
        Ok(Some(VersionedTable {
            table: decode(&self.path.display().to_string(), &text)?,
            version: text,
        }))
    }

    fn write(&self, table: &MemberTable, version: Option<&str>) -> Result<(), StoreError> {
        let path = self.path.with_extension("lock");
        let _lock = File::options()
            .create(true)
            .truncate(false)
            .write(true)
            .open(&path)
            .and_then(|file| file.lock().map(|()| file))
            .map_err(failed("lock", &path))?;
        let current = self.read()?;
        if current.as_ref().map(|current| current.version.as_str()) != version {
            return Err(StoreError::Conflict);
        }
        let text = encode(&self.path.display().to_string(), table)?;
        atomic_file::write(&self.path, text.as_bytes()).map_err(failed("write", &self.path))
    }
}

impl MemberStore for FileStore {
    fn get(&self) -> BoxFuture<'_, Result<Option<VersionedTable>, StoreError>> {
        Box::pin(std::future::ready(self.read()))
    }

    fn put<'a>(
        &'a self,
        table: &'a MemberTable,
        version: Option<&'a str>,
    ) -> BoxFuture<'a, Result<(), StoreError>> {
        Box::pin(std::future::ready(self.write(table, version)))
    }
}

/// For `map_err`.
fn failed(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> StoreError {
    let path = path.to_owned();
    move |source| StoreError::File {
        action,
        path,
        source,
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    #[tokio::test]
    async fn only_the_current_version_can_be_replaced() {
        let folder = tempfile::tempdir().unwrap();
        let store = FileStore::new(folder.path().join("members.json"));
        assert_eq!(store.get().await.unwrap(), None);
        let first = MemberTable::bootstrap("c".into(), 3, |ordinal| ordinal.to_string());
        store.put(&first, None).await.unwrap();
        let is_conflict = |result| matches!(result, Err(StoreError::Conflict));
        assert!(is_conflict(store.put(&first, None).await));

        let stored = store.get().await.unwrap().unwrap();
        assert_eq!(stored.table, first);
        let second = first.claim(0, "disk", "0").updated.unwrap();
        store.put(&second, Some(&stored.version)).await.unwrap();
        assert!(is_conflict(store.put(&first, Some(&stored.version)).await));
        assert_eq!(store.get().await.unwrap().unwrap().table, second);
    }

    #[tokio::test]
    async fn an_invalid_table_is_not_overwritten() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("members.json");
        fs::write(&path, "{}").unwrap();
        let store = FileStore::new(path.clone());
        assert!(matches!(store.get().await, Err(StoreError::Invalid { .. })));
        let table = MemberTable::bootstrap("c".into(), 1, |_| String::new());
        assert!(store.put(&table, None).await.is_err());
        assert_eq!(fs::read_to_string(path).unwrap(), "{}");
    }
}
