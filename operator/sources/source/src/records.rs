//! Records what an API server would store for each object: uid, generation and creation time.

mod file;
mod shared;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use api::{ObjectKey, Timestamp};
use operator_objects::Provenance;

use self::file::RecordsFile;
pub use self::file::SaveError;
pub(crate) use self::shared::Loaded;
use self::shared::{Entries, Entry, uid};
pub use self::shared::{ObjectRecord, ObjectRecords};
use crate::digest::Digest;

/// The records of all objects, the only map by object key. They survive a restart if they have a file.
#[derive(Debug, Default)]
pub(crate) struct Records {
    file: Option<RecordsFile>,
    shared: ObjectRecords,
    /// Changes since the last save.
    changed: BTreeSet<Arc<ObjectKey>>,
}

/// A version of an object, as a file defines it.
pub(crate) struct Version<'a> {
    /// The file.
    pub(crate) file: &'a Arc<Path>,
    /// Hash of the spec.
    pub(crate) spec: Digest,
    /// Hash of the whole document.
    pub(crate) content: Digest,
}

impl Records {
    /// Reads the records in a file. See [`RecordsFile::open`].
    pub(crate) fn open(path: PathBuf) -> Self {
        let (file, entries) = RecordsFile::open(path);
        let records = Self {
            file: Some(file),
            ..Self::default()
        };
        *records.shared.write() = entries;
        records
    }

    /// A handle for readers.
    pub(crate) fn shared(&self) -> ObjectRecords {
        self.shared.clone()
    }

    /// The file that defines an object now.
    pub(crate) fn file(&self, key: &ObjectKey) -> Option<Arc<Path>> {
        let entries = self.shared.read();
        let entry = entries.get(key).filter(|entry| entry.loaded.is_some())?;
        Some(Arc::clone(&entry.file))
    }

    /// The file that defined an object last, also before a restart.
    pub(crate) fn last_file(&self, key: &ObjectKey) -> Option<Arc<Path>> {
        let entries = self.shared.read();
        entries.get(key).map(|entry| Arc::clone(&entry.file))
    }

    /// The loaded version of an object.
    pub(crate) fn loaded(&self, key: &ObjectKey) -> Option<Loaded> {
        self.shared.read().get(key)?.loaded
    }

    /// Records that a file defines an object. A new spec is a new generation. `now` is the creation time of a new object.
    pub(crate) fn load(
        &mut self,
        key: ObjectKey,
        version: &Version<'_>,
        now: Timestamp,
    ) -> (Arc<ObjectKey>, Provenance) {
        let mut entries = self.shared.write();
        let shared_key = entries.get_key_value(&key).map(|(key, _)| Arc::clone(key));
        let key = shared_key.unwrap_or_else(|| Arc::new(key));
        let entry = entries.entry(Arc::clone(&key)).or_insert_with(|| {
            self.changed.insert(Arc::clone(&key));
            Entry {
                generation: 1,
                created: now,
                spec: version.spec,
                file: Arc::clone(version.file),
                loaded: None,
            }
        });
        if entry.spec != version.spec {
            entry.generation += 1;
            entry.spec = version.spec;
            self.changed.insert(Arc::clone(&key));
        }
        if entry.file != *version.file {
            self.changed.insert(Arc::clone(&key));
        }
        entry.file = Arc::clone(version.file);
        entry.loaded = Some(Loaded {
            content: version.content,
        });
        let provenance = Provenance {
            uid: uid(&key, entry.created),
            generation: entry.generation,
            created_at: entry.created,
        };
        (key, provenance)
    }

    /// Records that no file defines an object at the moment. Returns the version that was loaded.
    pub(crate) fn unload(&mut self, key: &ObjectKey) -> Option<Loaded> {
        self.shared.write().get_mut(key)?.loaded.take()
    }

    /// Removes the record of a deleted object. If it is created again, it is a new object.
    pub(crate) fn remove(&mut self, key: &ObjectKey) {
        if let Some((key, _)) = self.shared.write().remove_entry(key) {
            self.changed.insert(key);
        }
    }

    /// Removes the records of all objects that are not loaded, except those whose last file meets `keep`.
    pub(crate) fn remove_unloaded(&mut self, keep: impl Fn(&Path) -> bool) {
        let changed = &mut self.changed;
        self.shared.write().retain(|key, entry| {
            let is_kept = entry.loaded.is_some() || keep(&entry.file);
            if !is_kept {
                changed.insert(Arc::clone(key));
            }
            is_kept
        });
    }

    /// Saves the changes since the last call. After an error, the next call tries again.
    pub(crate) fn save(&mut self) -> Result<(), SaveError> {
        if let Some(file) = &mut self.file
            && !self.changed.is_empty()
        {
            let entries: &Entries = &self.shared.read();
            file.save(entries, &self.changed)?;
        }
        self.changed.clear();
        Ok(())
    }
}

/// The path of the records in a data folder.
pub(crate) fn path(data: &Path) -> PathBuf {
    data.join("source").join("objects.json")
}

#[cfg(test)]
mod tests;
