//! The objects of one kind in the API server, as reported by watches and by responses to our writes. [pure]

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::Resource;
use kube::runtime::watcher::Event;
use serde::Serialize;

use crate::difference::{differs, fingerprint};

/// Identifies an object of a known kind.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ObjectRef {
    pub(crate) namespace: String,
    pub(crate) name: String,
}

impl ObjectRef {
    pub(crate) fn new(namespace: &str, name: &str) -> Self {
        Self {
            namespace: namespace.into(),
            name: name.into(),
        }
    }

    pub(crate) fn of(meta: &ObjectMeta) -> Self {
        Self {
            namespace: meta.namespace.clone().unwrap_or_default(),
            name: meta.name.clone().unwrap_or_default(),
        }
    }
}

/// The objects of one kind, from one or more watches.
#[derive(Debug)]
pub(crate) struct ObjectStore<K> {
    objects: BTreeMap<ObjectRef, K>,
    /// The namespace of each watch; `None` for all namespaces.
    watches: Vec<Option<String>>,
    /// Lists that are not complete yet, by watch.
    lists: BTreeMap<usize, Vec<K>>,
    /// The objects that can be newer than an incomplete list.
    updated_during_list: BTreeSet<ObjectRef>,
    /// Watches that have not completed a list yet.
    unsynced: BTreeSet<usize>,
    /// The [`fingerprint`] of each object that admission has changed in our last write.
    admitted: BTreeMap<ObjectRef, String>,
}

/// A change of one object.
#[derive(Debug)]
pub(crate) struct Change<K> {
    pub(crate) object: ObjectRef,
    /// The object before the change; `None` if it was created.
    pub(crate) old: Option<K>,
    /// The object after the change; `None` if it was deleted.
    pub(crate) new: Option<K>,
}

impl<K: Resource + Clone> ObjectStore<K> {
    /// `watches` contains the namespace of each watch; `None` for all namespaces.
    pub(crate) fn new(watches: Vec<Option<String>>) -> Self {
        Self {
            objects: BTreeMap::new(),
            lists: BTreeMap::new(),
            updated_during_list: BTreeSet::new(),
            unsynced: (0..watches.len()).collect(),
            watches,
            admitted: BTreeMap::new(),
        }
    }

    /// Whether each watch has completed a list.
    pub(crate) fn is_synced(&self) -> bool {
        self.unsynced.is_empty()
    }

    /// Whether the objects of a namespace were listed.
    pub(crate) fn is_listed(&self, namespace: &str) -> bool {
        let mut unsynced = self.unsynced.iter().map(|watch| &self.watches[*watch]);
        !unsynced.any(|of| of.as_deref().is_none_or(|of| of == namespace))
    }

    /// Number of watches that have completed a list.
    pub(crate) fn synced(&self) -> usize {
        self.watches.len() - self.unsynced.len()
    }

    pub(crate) fn get(&self, object: &ObjectRef) -> Option<&K> {
        self.objects.get(object)
    }

    pub(crate) fn refs(&self) -> impl Iterator<Item = &ObjectRef> {
        self.objects.keys()
    }

    /// Applies an event of a watch and returns the changes. `watch` is an index into the watches given to `new`.
    pub(crate) fn apply(&mut self, watch: usize, event: Event<K>) -> Vec<Change<K>> {
        match event {
            Event::Init => {
                self.lists.insert(watch, Vec::new());
                Vec::new()
            }
            Event::InitApply(object) => {
                self.lists.entry(watch).or_default().push(object);
                Vec::new()
            }
            Event::InitDone => self.replace(watch),
            Event::Apply(object) => self.update(object).into_iter().collect(),
            Event::Delete(object) => {
                let meta = object.meta();
                let change = self.delete(&ObjectRef::of(meta), meta.uid.as_deref());
                change.into_iter().collect()
            }
        }
    }

    /// Replaces all objects of a watch with its completed list.
    fn replace(&mut self, watch: usize) -> Vec<Change<K>> {
        self.unsynced.remove(&watch);
        let list = self.lists.remove(&watch).unwrap_or_default();
        let listed: BTreeSet<ObjectRef> = list
            .iter()
            .map(|object| ObjectRef::of(object.meta()))
            .collect();
        let namespace = self.watches.get(watch).cloned().flatten();
        let is_watched =
            |object: &ObjectRef| namespace.as_ref().is_none_or(|of| *of == object.namespace);
        let deleted = self.objects.extract_if(.., |object, _| {
            is_watched(object) && !listed.contains(object)
        });
        let mut changes: Vec<Change<K>> = deleted
            .map(|(object, old)| Change {
                object,
                old: Some(old),
                new: None,
            })
            .collect();
        self.admitted
            .retain(|object, _| self.objects.contains_key(object));
        for object in list {
            // After a restore of etcd, the stored version is from a lost history.
            let key = ObjectRef::of(object.meta());
            if let Some(stored) = self.objects.get_mut(&key)
                && version(stored.meta()) > version(object.meta())
                && !self.updated_during_list.contains(&key)
            {
                stored.meta_mut().resource_version = None;
            }
            changes.extend(self.store(object));
        }
        if self.lists.is_empty() {
            self.updated_during_list.clear();
        }
        changes
    }

    /// Stores the new version of an object. Ignores it if the stored version is not older.
    pub(crate) fn update(&mut self, new: K) -> Option<Change<K>> {
        if !self.lists.is_empty() {
            self.updated_during_list.insert(ObjectRef::of(new.meta()));
        }
        self.store(new)
    }

    fn store(&mut self, mut new: K) -> Option<Change<K>> {
        let meta = new.meta_mut();
        // They are not used, and are often as large as the rest of the object.
        meta.managed_fields = None;
        let object = ObjectRef::of(meta);
        if let Some(stored) = self.objects.get(&object)
            && stored.meta().uid == meta.uid
            && version(stored.meta()) >= version(meta)
        {
            return None;
        }
        let old = self.objects.insert(object.clone(), new.clone());
        Some(Change {
            object,
            old,
            new: Some(new),
        })
    }

    /// Deletes an object. Ignores a deletion of an older object with the same name.
    pub(crate) fn delete(&mut self, object: &ObjectRef, uid: Option<&str>) -> Option<Change<K>> {
        let stored = self.objects.get(object)?;
        if stored.meta().uid.as_deref() != uid {
            return None;
        }
        self.admitted.remove(object);
        Some(Change {
            object: object.clone(),
            old: self.objects.remove(object),
            new: None,
        })
    }
}

impl<K: Resource + Clone + Serialize> ObjectStore<K> {
    /// Stores the `answer` of the API server to a write of `sent`.
    pub(crate) fn written(&mut self, sent: &K, answer: K) {
        let object = ObjectRef::of(answer.meta());
        // Also if the version is the stored one: admission can turn a write into no change.
        if differs(&answer, sent) {
            self.admitted.insert(object, fingerprint(&answer, sent));
        } else {
            self.admitted.remove(&object);
        }
        self.update(answer);
    }

    /// Whether the stored object is what admission has made of `desired`.
    pub(crate) fn is_admitted(&self, desired: &K) -> bool {
        let object = ObjectRef::of(desired.meta());
        let known = self.admitted.get(&object).zip(self.get(&object));
        known.is_some_and(|(admitted, current)| *admitted == fingerprint(current, desired))
    }

    /// Whether the object is missing, our input has changed, or another writer has changed it.
    pub(crate) fn needs_write(&self, desired: &K) -> bool {
        let current = self.get(&ObjectRef::of(desired.meta()));
        current.is_none_or(|current| differs(current, desired) && !self.is_admitted(desired))
    }
}

/// The resource version, which grows with each write. 0 if it is not a number; Kubernetes guarantees numbers since 1.35.
fn version(meta: &ObjectMeta) -> u64 {
    let version = meta.resource_version.as_deref();
    version
        .and_then(|version| version.parse().ok())
        .unwrap_or(0)
}

/// Objects grouped by a key.
#[derive(Debug)]
pub(crate) struct RefIndex<K>(BTreeMap<K, BTreeSet<ObjectRef>>);

impl<K> Default for RefIndex<K> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<K: Ord> RefIndex<K> {
    pub(crate) fn insert(&mut self, key: K, object: ObjectRef) {
        self.0.entry(key).or_default().insert(object);
    }

    pub(crate) fn remove(&mut self, key: &K, object: &ObjectRef) {
        if let Some(objects) = self.0.get_mut(key) {
            objects.remove(object);
            if objects.is_empty() {
                self.0.remove(key);
            }
        }
    }

    pub(crate) fn get(&self, key: &K) -> impl Iterator<Item = &ObjectRef> {
        self.0.get(key).into_iter().flatten()
    }

    pub(crate) fn keys(&self) -> impl Iterator<Item = &K> {
        self.0.keys()
    }

    pub(crate) fn clear(&mut self) {
        self.0.clear();
    }
}

#[cfg(test)]
mod tests {
    use k8s_openapi::api::core::v1::Service;

    use super::*;

    fn service(name: &str, uid: &str, version: u64) -> Service {
        let mut service = Service::default();
        service.metadata.namespace = Some("a".into());
        service.metadata.name = Some(name.into());
        service.metadata.uid = Some(uid.into());
        service.metadata.resource_version = Some(version.to_string());
        service
    }

    fn names(changes: &[Change<Service>]) -> Vec<(&str, bool)> {
        let changes = changes.iter();
        changes
            .map(|change| (change.object.name.as_str(), change.new.is_some()))
            .collect()
    }

    #[test]
    fn a_list_replaces_the_objects_when_it_is_complete() {
        let mut store = ObjectStore::new(vec![None]);
        assert!(!store.is_synced());
        for event in [
            Event::Init,
            Event::InitApply(service("x", "1", 1)),
            Event::InitApply(service("y", "2", 2)),
        ] {
            assert!(store.apply(0, event).is_empty());
        }
        assert_eq!(
            names(&store.apply(0, Event::InitDone)),
            [("x", true), ("y", true)]
        );
        assert!(store.is_synced());
        store.apply(0, Event::Init);
        store.apply(0, Event::InitApply(service("y", "2", 2)));
        store.apply(0, Event::InitApply(service("z", "3", 3)));
        assert_eq!(store.refs().count(), 2);
        assert_eq!(
            names(&store.apply(0, Event::InitDone)),
            [("x", false), ("z", true)]
        );
    }

    #[test]
    fn a_list_of_one_namespace_does_not_change_other_namespaces() {
        let mut store = ObjectStore::new(vec![Some("a".into()), Some("b".into())]);
        store.update(service("x", "1", 1));
        store.apply(1, Event::Init);
        assert!(store.apply(1, Event::InitDone).is_empty());
        assert!(!store.is_synced());
        assert!(store.is_listed("b") && !store.is_listed("a"));
        store.apply(0, Event::Init);
        assert_eq!(names(&store.apply(0, Event::InitDone)), [("x", false)]);
        assert!(store.is_synced());
    }

    #[test]
    fn outdated_events_are_ignored() {
        let mut store = ObjectStore::new(vec![None]);
        store.update(service("x", "1", 10));
        assert!(
            store
                .apply(0, Event::Apply(service("x", "1", 9)))
                .is_empty()
        );
        assert!(
            store
                .apply(0, Event::Delete(service("x", "0", 11)))
                .is_empty()
        );
        assert_eq!(
            names(&store.apply(0, Event::Apply(service("x", "2", 12)))),
            [("x", true)]
        );
        assert_eq!(
            names(&store.apply(0, Event::Delete(service("x", "2", 13)))),
            [("x", false)]
        );
    }

    #[test]
    fn a_list_after_a_restore_of_etcd_replaces_newer_versions() {
        let service = |version: &str| {
            let mut service = k8s_openapi::api::core::v1::Service::default();
            service.metadata.resource_version = Some(version.into());
            service
        };
        let mut store = ObjectStore::new(vec![None]);
        store.update(service("900"));
        store.apply(0, Event::Init);
        store.apply(0, Event::InitApply(service("5")));
        assert_eq!(store.apply(0, Event::InitDone).len(), 1);
        assert!(store.update(service("6")).is_some());
    }
}
