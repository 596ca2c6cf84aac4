//! Turns the events of one watch into changes of its objects. [pure]

use std::collections::BTreeMap;
use std::sync::Arc;

use api::ObjectKey;
use operator_objects::spec::Event;

use crate::stored::StoredStatus;

/// One object in the API server.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Item {
    pub(crate) key: ObjectKey,
    pub(crate) uid: String,
    /// `metadata.resourceVersion`; changes with each write.
    pub(crate) resource_version: String,
    /// Hash of the object without its status and the metadata that changes with the status.
    pub(crate) content: u64,
    /// For the index; `None` for a kind that Shardway does not support.
    pub(crate) event: Option<Event>,
    pub(crate) generation: Option<i64>,
    /// JSON.
    pub(crate) status: Option<Arc<str>>,
}

/// An event of a watch.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum WatchEvent {
    /// A list starts.
    ListStarted,
    /// An object in the list.
    Listed(Box<Item>),
    /// The list is complete. Objects that are not in it no longer exist.
    ListCompleted,
    /// An object was created or changed.
    Applied(Box<Item>),
    /// An object was deleted.
    Deleted(ObjectKey),
}

/// Changes of objects.
#[derive(Debug, Default)]
pub(crate) struct Changes {
    /// Events for the index, in order.
    pub(crate) events: Vec<Event>,
    /// Current statuses in the API server; `None` for objects that no longer exist.
    pub(crate) statuses: Vec<(ObjectKey, Option<StoredStatus>)>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct Version {
    uid: String,
    resource_version: String,
    content: u64,
}

/// The objects of one watch, without their content. Memory: O(objects); a list also holds its changes until it is complete.
#[derive(Debug, Default)]
pub(crate) struct Reflector {
    objects: BTreeMap<ObjectKey, Version>,
    list: Option<List>,
    is_complete: bool,
}

#[derive(Debug, Default)]
struct List {
    objects: BTreeMap<ObjectKey, Version>,
    changed: Vec<Item>,
}

impl Reflector {
    /// Whether a list was completed.
    pub(crate) fn is_complete(&self) -> bool {
        self.is_complete
    }

    /// The `metadata.resourceVersion` of an object's last event.
    pub(crate) fn resource_version(&self, key: &ObjectKey) -> Option<&str> {
        Some(&self.objects.get(key)?.resource_version)
    }

    /// Applies an event and adds what changed to `changes`.
    pub(crate) fn apply(&mut self, event: WatchEvent, changes: &mut Changes) {
        match event {
            WatchEvent::ListStarted => self.list = Some(List::default()),
            WatchEvent::Listed(item) => {
                let list = self.list.get_or_insert_default();
                let version = version(&item);
                if self.objects.get(&item.key) != Some(&version) {
                    list.changed.push((*item).clone());
                }
                list.objects.insert(item.key, version);
            }
            WatchEvent::ListCompleted => {
                let list = self.list.take().unwrap_or_default();
                let all = self.objects.keys();
                let deleted = all.filter(|key| !list.objects.contains_key(*key));
                let deleted: Vec<ObjectKey> = deleted.cloned().collect();
                for key in deleted {
                    self.delete(key, changes);
                }
                for item in list.changed {
                    self.update(item, changes);
                }
                self.is_complete = true;
            }
            WatchEvent::Applied(item) => self.update(*item, changes),
            WatchEvent::Deleted(key) => self.delete(key, changes),
        }
    }

    fn update(&mut self, item: Item, changes: &mut Changes) {
        let new = version(&item);
        let old = self.objects.get(&item.key);
        if old == Some(&new) {
            return;
        }
        let is_replaced = old.is_some_and(|old| old.uid != new.uid);
        if is_replaced {
            // Deleted and created again between two events: nothing of the old object applies to the new one.
            changes.events.push(Event::Delete(item.key.clone()));
        }
        if is_replaced || old.is_none_or(|old| old.content != new.content) {
            changes.events.extend(item.event);
        }
        let stored = StoredStatus {
            uid: item.uid,
            resource_version: item.resource_version,
            generation: item.generation,
            text: item.status,
        };
        changes.statuses.push((item.key.clone(), Some(stored)));
        self.objects.insert(item.key, new);
    }

    fn delete(&mut self, key: ObjectKey, changes: &mut Changes) {
        if self.objects.remove(&key).is_some() {
            changes.statuses.push((key.clone(), None));
            changes.events.push(Event::Delete(key));
        }
    }
}

fn version(item: &Item) -> Version {
    Version {
        uid: item.uid.clone(),
        resource_version: item.resource_version.clone(),
        content: item.content,
    }
}

#[cfg(test)]
mod tests;
