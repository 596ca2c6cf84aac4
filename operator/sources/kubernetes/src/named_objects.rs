//! Which referenced objects must be read, and in which order. [pure]

use std::collections::{BTreeMap, BTreeSet};

use api::{Kind, ObjectKey};

/// The objects of one watch of metadata.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Scope {
    pub(crate) kind: Kind,
    /// `None` for all namespaces.
    pub(crate) namespace: Option<String>,
}

impl Scope {
    fn contains(&self, key: &ObjectKey) -> bool {
        let is_in = |namespace: &String| *namespace == key.namespace;
        Kind::of(key) == Some(self.kind) && self.namespace.as_ref().is_none_or(is_in)
    }
}

/// An event of a watch of metadata.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum MetadataEvent {
    /// A list starts.
    ListStarted,
    /// An object exists in this version: `metadata.resourceVersion`.
    Exists(ObjectKey, String),
    /// The list is complete.
    ListCompleted,
    /// An object was deleted.
    Deleted(ObjectKey),
}

/// Objects to which others refer. Memory: O(references), not O(objects in the cluster).
#[derive(Debug, Default)]
pub(crate) struct NamedObjects {
    objects: BTreeMap<ObjectKey, Named>,
    /// Objects to read, by namespace. The namespaces take turns, so that the references of one do not delay the others'.
    queue: BTreeMap<String, BTreeSet<ObjectKey>>,
    last_namespace: String,
    /// See [`NamedObjects::unread`].
    unread: usize,
    /// Objects whose last read failed.
    failures: BTreeMap<ObjectKey, Failure>,
}

/// The failed reads of an object since the last successful one.
#[derive(Debug, Default)]
struct Failure {
    count: u32,
    /// The last error.
    error: String,
}

#[derive(Debug, Default)]
struct Named {
    /// The version that was read; empty if the object does not exist, `None` if it was never read or was forgotten.
    read: Option<String>,
    /// The version that the watch reported since the last read began.
    seen: Option<String>,
    is_reading: bool,
    /// Whether the read in progress may return an older version than the committed one.
    is_read_outdated: bool,
    /// Whether the list that is in progress contains it.
    is_listed: bool,
}

impl NamedObjects {
    /// Replaces the set of referenced objects. Returns those that are no longer referenced.
    pub(crate) fn refer_to(&mut self, wanted: &BTreeSet<ObjectKey>) -> Vec<ObjectKey> {
        let unused = self.objects.keys().filter(|key| !wanted.contains(*key));
        let unused: Vec<ObjectKey> = unused.cloned().collect();
        for key in &unused {
            self.unread -= usize::from(
                self.objects
                    .remove(key)
                    .is_some_and(|named| named.read.is_none()),
            );
            self.failures.remove(key);
        }
        self.add(wanted);
        unused
    }

    /// Adds to the set of referenced objects.
    pub(crate) fn add(&mut self, wanted: &BTreeSet<ObjectKey>) {
        for key in wanted {
            if !self.objects.contains_key(key) {
                self.objects.insert(key.clone(), Named::default());
                self.unread += 1;
                self.enqueue(key.clone());
            }
        }
    }

    /// Applies an event of a watch.
    pub(crate) fn apply(&mut self, scope: &Scope, event: MetadataEvent) {
        match event {
            MetadataEvent::ListStarted => {
                let objects = self.objects.iter_mut();
                for (_, named) in objects.filter(|(key, _)| scope.contains(key)) {
                    named.is_listed = false;
                }
            }
            MetadataEvent::Exists(key, version) => self.see(&key, version),
            MetadataEvent::Deleted(key) => self.see(&key, String::new()),
            MetadataEvent::ListCompleted => {
                let all = self.objects.iter();
                let unlisted = all.filter(|(key, named)| scope.contains(key) && !named.is_listed);
                let unlisted: Vec<ObjectKey> = unlisted.map(|(key, _)| key.clone()).collect();
                for key in unlisted {
                    self.see(&key, String::new());
                }
            }
        }
    }

    /// The watch reports a version. The object is read again unless this version was read.
    fn see(&mut self, key: &ObjectKey, version: String) {
        let Some(named) = self.objects.get_mut(key) else {
            return;
        };
        named.is_listed |= !version.is_empty();
        let is_known = named.read.as_ref() == Some(&version);
        named.seen = Some(version);
        if !is_known && !named.is_reading {
            self.enqueue(key.clone());
        }
    }

    /// Takes the next object to read. Call [`NamedObjects::read`] or [`NamedObjects::failed`] with the result.
    pub(crate) fn take_next(&mut self) -> Option<ObjectKey> {
        use std::ops::Bound::{Excluded, Unbounded};
        loop {
            let after = (Excluded(self.last_namespace.clone()), Unbounded);
            let next = self.queue.range::<String, _>(after).next();
            let (namespace, _) = next.or_else(|| self.queue.first_key_value())?;
            let namespace = namespace.clone();
            let keys = self.queue.get_mut(&namespace)?;
            let key = keys.pop_first();
            if keys.is_empty() {
                self.queue.remove(&namespace);
            }
            self.last_namespace = namespace;
            let Some(key) = key else { continue };
            // It may have lost its references while it waited.
            if let Some(named) = self.objects.get_mut(&key) {
                named.is_reading = true;
                named.is_read_outdated = false;
                named.seen = None;
                return Some(key);
            }
        }
    }

    /// An object was read; `version` is empty if it does not exist. Returns whether to use the result.
    pub(crate) fn read(&mut self, key: &ObjectKey, version: &str) -> bool {
        let Some(named) = self.objects.get_mut(key) else {
            return false;
        };
        named.is_reading = false;
        if named.is_read_outdated {
            self.enqueue(key.clone());
            return false;
        }
        self.unread -= usize::from(named.read.replace(version.to_owned()).is_none());
        self.failures.remove(key);
        if named.seen.as_ref().is_some_and(|seen| seen != version) {
            self.enqueue(key.clone());
        }
        true
    }

    /// An object could not be read. Returns the number of earlier failures in a row.
    pub(crate) fn failed(&mut self, key: &ObjectKey, error: String) -> u32 {
        if !self.objects.contains_key(key) {
            return 0;
        }
        let failure = self.failures.entry(key.clone()).or_default();
        failure.error = error;
        failure.count += 1;
        failure.count - 1
    }

    /// The first object whose last read failed, its error, and the number of such objects.
    pub(crate) fn failure(&self) -> Option<(&ObjectKey, &str, usize)> {
        let (key, failure) = self.failures.first_key_value()?;
        Some((key, &failure.error, self.failures.len()))
    }

    /// Reads an object again after a failure.
    pub(crate) fn retry(&mut self, key: &ObjectKey) {
        if let Some(named) = self.objects.get_mut(key) {
            named.is_reading = false;
            self.enqueue(key.clone());
        }
    }

    /// Makes the objects unread that wait for a read or are being read, and returns them.
    pub(crate) fn forget_outdated(&mut self) -> Vec<ObjectKey> {
        let mut outdated = Vec::new();
        for (key, named) in &mut self.objects {
            named.is_read_outdated = named.is_reading && named.seen.is_some();
            let is_queued = self
                .queue
                .get(key.namespace.as_str())
                .is_some_and(|keys| keys.contains(key));
            if (named.is_reading || is_queued) && named.read.take().is_some() {
                outdated.push(key.clone());
                self.unread += 1;
            }
        }
        outdated
    }

    /// The version that was read; empty if there is none. `None` if nothing refers to the object.
    pub(crate) fn version_of(&self, key: &ObjectKey) -> Option<&str> {
        Some(self.objects.get(key)?.read.as_deref().unwrap_or_default())
    }

    /// Number of objects that were never read, or were forgotten as outdated.
    pub(crate) fn unread(&self) -> usize {
        self.unread
    }

    fn enqueue(&mut self, key: ObjectKey) {
        let namespace = self.queue.entry(key.namespace.to_string()).or_default();
        namespace.insert(key);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn secret(namespace: &str, name: &str) -> ObjectKey {
        Kind::Secret.object(namespace, name)
    }

    const SECRETS: Scope = Scope {
        kind: Kind::Secret,
        namespace: None,
    };

    fn exists(key: &ObjectKey, version: &str) -> MetadataEvent {
        MetadataEvent::Exists(key.clone(), version.to_owned())
    }

    #[test]
    fn namespaces_take_turns() {
        let mut objects = NamedObjects::default();
        let many = (0..100).map(|name| secret("many", &name.to_string()));
        let few = [secret("few", "0"), secret("other", "0")];
        objects.refer_to(&many.chain(few).collect());
        let first: Vec<_> = (0..4).filter_map(|_| objects.take_next()).collect();
        let namespaces: Vec<_> = first.iter().map(|key| key.namespace.as_str()).collect();
        assert_eq!(namespaces, ["few", "many", "other", "many"]);
        assert_eq!(objects.unread(), 102);
    }

    #[test]
    fn an_object_is_read_once_for_each_version() {
        let (key, other) = (secret("a", "cert"), secret("a", "other"));
        let mut objects = NamedObjects::default();
        objects.refer_to(&[key.clone()].into());
        assert_eq!(objects.take_next().as_ref(), Some(&key));
        // The watch reports the same version during the read.
        objects.apply(&SECRETS, exists(&key, "7"));
        assert!(objects.read(&key, "7"));
        objects.apply(&SECRETS, exists(&other, "8"));
        objects.apply(&SECRETS, exists(&key, "7"));
        assert_eq!(objects.take_next(), None);
        objects.apply(&SECRETS, exists(&key, "9"));
        assert_eq!(objects.take_next().as_ref(), Some(&key));
        // It changes during the read.
        objects.apply(&SECRETS, exists(&key, "10"));
        assert!(objects.read(&key, "9"));
        assert_eq!(objects.take_next().as_ref(), Some(&key));
        // The read was faster than the watch.
        assert!(objects.read(&key, "11"));
        assert_eq!(objects.take_next(), None);
    }

    #[test]
    fn deleted_and_failed_objects_are_read_again() {
        let key = secret("a", "cert");
        let mut objects = NamedObjects::default();
        objects.refer_to(&[key.clone()].into());
        assert_eq!(objects.take_next().as_ref(), Some(&key));
        assert_eq!(objects.failed(&key, "first".into()), 0);
        assert_eq!(objects.failed(&key, "second".into()), 1);
        assert_eq!(objects.failure(), Some((&key, "second", 1)));
        assert_eq!(objects.take_next(), None, "it waits");
        objects.retry(&key);
        assert_eq!(objects.take_next().as_ref(), Some(&key));
        assert!(objects.read(&key, "7"));
        assert_eq!(objects.failure(), None);
        for lost in [
            // A list without it: the deletion happened while the watch was interrupted.
            vec![MetadataEvent::ListStarted, MetadataEvent::ListCompleted],
            vec![MetadataEvent::Deleted(key.clone())],
        ] {
            for event in lost {
                objects.apply(&SECRETS, event);
            }
            assert_eq!(objects.take_next().as_ref(), Some(&key));
            assert!(objects.read(&key, "8"));
        }
        assert_eq!(
            objects.refer_to(&BTreeSet::new()),
            *std::slice::from_ref(&key)
        );
        assert!(!objects.read(&key, "9"), "nothing refers to it");
    }
}
