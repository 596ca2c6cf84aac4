//! The statuses that the API server has, as its watches have reported them. A write that starts from these needs no read. [pure]

use std::collections::HashMap;
use std::sync::Arc;

use api::kind::StatusShape;
use api::{Kind, ObjectKey};
use kube::ResourceExt;
use kube::core::DynamicObject;
use parking_lot::Mutex;
use serde_json::Value;

/// Size of each of the two generations. One holds about 20,000 routes with a status; a write for an older one reads it first.
const GENERATION_BYTES_MAX: usize = 16 * 1024 * 1024;
/// Size of an entry without its status.
const ENTRY_BYTES: usize = 300;

/// The status of an object in the API server, with the metadata that a write needs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredStatus {
    pub(crate) uid: String,
    pub(crate) resource_version: String,
    pub(crate) generation: Option<i64>,
    /// JSON. A [`Value`] needs ten times as much memory.
    pub(crate) text: Option<Arc<str>>,
}

impl StoredStatus {
    pub(crate) fn of(object: &DynamicObject) -> Self {
        let status = Some(&object.data["status"]).filter(|status| !status.is_null());
        Self {
            uid: object.uid().unwrap_or_default(),
            resource_version: object.resource_version().unwrap_or_default(),
            generation: object.metadata.generation,
            text: status.map(|status| status.to_string().into()),
        }
    }

    /// The status, if the object has one. Cost: parses it.
    pub fn value(&self) -> Option<Value> {
        serde_json::from_str(self.text.as_ref()?).ok()
    }

    fn version(&self) -> u64 {
        self.resource_version.parse().unwrap_or(0)
    }
}

/// The objects that have changed last. Clones share them. With an outdated entry, a write gets a conflict or is skipped. The
/// next event of the watch then has the status compared again.
#[derive(Debug, Clone, Default)]
pub struct RecentStatuses(Arc<Mutex<Generations>>);

/// `None` stands for a deleted object.
type Entries = HashMap<ObjectKey, Option<StoredStatus>>;

#[derive(Debug, Default)]
struct Generations {
    newer: Entries,
    newer_bytes: usize,
    older: Entries,
}

impl RecentStatuses {
    /// `None` if the object is not known, and `Some(None)` if it was deleted.
    pub(crate) fn get(&self, key: &ObjectKey) -> Option<Option<StoredStatus>> {
        self.0.lock().get(key).cloned()
    }

    /// Stores the event of a watch. It replaces a newer response, because the watch will report that version too.
    pub(crate) fn watched(&self, key: &ObjectKey, stored: Option<StoredStatus>) {
        if Kind::of(key).is_some_and(|kind| kind.info().status != StatusShape::None) {
            self.0.lock().insert(key, stored);
        }
    }

    /// Stores the response to a request, unless the watch is ahead of it.
    pub(crate) fn answered(&self, key: &ObjectKey, stored: StoredStatus) {
        let mut all = self.0.lock();
        let known = all.get(key);
        if known.is_none_or(|of| {
            of.as_ref()
                .is_some_and(|of| of.version() < stored.version())
        }) {
            all.insert(key, Some(stored));
        }
    }
}

impl Generations {
    fn get(&self, key: &ObjectKey) -> Option<&Option<StoredStatus>> {
        self.newer.get(key).or_else(|| self.older.get(key))
    }

    fn insert(&mut self, key: &ObjectKey, stored: Option<StoredStatus>) {
        let bytes = |stored: &Option<StoredStatus>| {
            let text = stored.as_ref().and_then(|stored| stored.text.as_ref());
            ENTRY_BYTES + text.map_or(0, |text| text.len())
        };
        self.older.remove(key);
        self.newer_bytes += bytes(&stored);
        let replaced = self.newer.insert(key.clone(), stored);
        self.newer_bytes -= replaced.as_ref().map_or(0, bytes);
        if self.newer_bytes > GENERATION_BYTES_MAX {
            (self.older, self.newer_bytes) = (std::mem::take(&mut self.newer), 0);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stored(version: u64) -> StoredStatus {
        StoredStatus {
            uid: String::new(),
            resource_version: version.to_string(),
            generation: None,
            text: Some(" ".repeat(1 << 20).into()),
        }
    }

    #[test]
    fn old_entries_are_forgotten_and_a_late_response_replaces_no_event() {
        let (recent, key) = (RecentStatuses::default(), |name: u32| {
            Kind::Gateway.object("a", &name.to_string())
        });
        for name in 0..40 {
            recent.watched(&key(name), Some(stored(10)));
        }
        recent.answered(&key(39), stored(9));
        assert!(recent.get(&key(0)).is_none());
        assert!(recent.get(&key(39)) == Some(Some(stored(10))));
    }
}
