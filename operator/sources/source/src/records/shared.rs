//! The records of all objects, shared between the source and its readers.

use std::path::Path;
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

use api::{ObjectKey, Timestamp};
use api_compact::SortedMap;
use operator_objects::Provenance;
use serde::Serialize;

use crate::digest::Digest;

/// The data about an object that an API server would store in its metadata, and the object's file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ObjectRecord {
    /// Unique id: a deleted and recreated object has another one. A `uid` in the manifest takes precedence.
    pub uid: String,
    /// Increases with each new [`crate::spec_hash`].
    pub generation: i64,
    /// Time at which the object was first read, seconds since the epoch. A `creationTimestamp` in the manifest takes
    /// precedence.
    pub created: i64,
    /// [`crate::spec_hash`] of the newest version, valid or not.
    pub spec: String,
    /// File that defines the object, relative to the folder.
    pub file: String,
}

/// The records of all objects. The source writes them; other tasks read them.
#[derive(Debug, Clone, Default)]
pub struct ObjectRecords(Arc<RwLock<Entries>>);

/// The keys are shared with the files that define the objects.
pub(crate) type Entries = SortedMap<Arc<ObjectKey>, Entry>;

/// The compact form of an [`ObjectRecord`].
#[derive(Debug, Clone)]
pub(crate) struct Entry {
    pub(crate) generation: i64,
    pub(crate) created: Timestamp,
    pub(crate) spec: Digest,
    pub(crate) file: Arc<Path>,
    /// The loaded version; `None` if the object has not been read since the start or is no longer in the file.
    pub(crate) loaded: Option<Loaded>,
}

/// The version of an object that the file contained when it was last read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Loaded {
    /// Hash of the whole document.
    pub(crate) content: Digest,
}

impl Entry {
    fn record(&self, key: &ObjectKey) -> ObjectRecord {
        ObjectRecord {
            uid: uid(key, self.created),
            generation: self.generation,
            created: self.created.0,
            spec: self.spec.to_string(),
            file: self.file.to_string_lossy().into_owned(),
        }
    }
}

impl ObjectRecords {
    /// The record of an object; `None` if it is not in the folder.
    pub fn get(&self, key: &ObjectKey) -> Option<ObjectRecord> {
        self.read().get(key).map(|entry| entry.record(key))
    }

    /// Whether the last reading of the object's file has found the document with this
    /// [`crate::content_hash`].
    pub fn has_loaded(&self, key: &ObjectKey, hash: &str) -> bool {
        let loaded = self.read().get(key).and_then(|entry| entry.loaded);
        loaded.is_some_and(|loaded| Some(loaded.content) == Digest::parse(hash))
    }

    /// The records of the selected objects, ordered by key. Each one costs a hash, so the selection comes first.
    pub fn selected(&self, selects: impl Fn(&ObjectKey) -> bool) -> Vec<(ObjectKey, ObjectRecord)> {
        let entries = self.read();
        let records = entries
            .iter()
            .filter(|(key, _)| selects(key))
            .map(|(key, entry)| (ObjectKey::clone(key), entry.record(key)));
        records.collect()
    }

    /// What [`Records::load`](super::Records::load) would return for a version. `None` if this version is loaded already.
    pub(crate) fn next_provenance(
        &self,
        key: &ObjectKey,
        content: Digest,
        spec: Digest,
        now: Timestamp,
    ) -> Option<Provenance> {
        let (generation, created_at) = match self.read().get(key) {
            Some(entry) if entry.loaded == Some(Loaded { content }) => return None,
            Some(entry) => (
                entry.generation + i64::from(entry.spec != spec),
                entry.created,
            ),
            None => (1, now),
        };
        Some(Provenance {
            uid: uid(key, created_at),
            generation,
            created_at,
        })
    }

    pub(super) fn read(&self) -> RwLockReadGuard<'_, Entries> {
        self.0.read().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn write(&self) -> RwLockWriteGuard<'_, Entries> {
        self.0.write().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A name-based UUID (RFC 9562, version 8) of the object and its creation time.
pub(super) fn uid(key: &ObjectKey, created: Timestamp) -> String {
    let mut name = Vec::new();
    for part in [&key.group, &key.kind, &key.namespace, &key.name] {
        name.extend((part.len() as u64).to_le_bytes());
        name.extend(part.as_bytes());
    }
    name.extend(created.0.to_le_bytes());
    let mut bytes = Digest::of_bytes(&name).bytes();
    bytes[6] = bytes[6] & 0x0f | 0x80;
    bytes[8] = bytes[8] & 0x3f | 0x80;
    let hex = format!("{:032x}", u128::from_be_bytes(bytes));
    let parts = [
        &hex[..8],
        &hex[8..12],
        &hex[12..16],
        &hex[16..20],
        &hex[20..],
    ];
    parts.join("-")
}
