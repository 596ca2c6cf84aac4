//! The writes that fail, for `shardway status`. [pure]

use std::collections::BTreeMap;
use std::time::Duration;

use api::ObjectKey;

/// Objects whose failure is kept, and how many of them can be in one namespace. Further failures
/// are only counted and logged.
const OBJECTS_MAX: usize = 1000;
const NAMESPACE_OBJECTS_MAX: usize = 20;

/// The last failure of each object, by namespace. Times are relative to any fixed point.
#[derive(Debug, Default)]
pub(crate) struct WriteFailures {
    namespaces: BTreeMap<String, BTreeMap<ObjectKey, Failure>>,
    objects: usize,
}

#[derive(Debug)]
struct Failure {
    message: String,
    at: Duration,
}

impl WriteFailures {
    /// Records a failure. Returns whether it is the only one in its namespace, and new.
    pub(crate) fn insert(&mut self, object: &ObjectKey, message: String, at: Duration) -> bool {
        let is_first = !self.namespaces.contains_key(object.namespace.as_str());
        self.remove(object);
        if self.objects >= OBJECTS_MAX {
            return false;
        }
        let failures = self
            .namespaces
            .entry(object.namespace.to_string())
            .or_default();
        if failures.len() < NAMESPACE_OBJECTS_MAX {
            failures.insert(object.clone(), Failure { message, at });
            self.objects += 1;
        }
        is_first
    }

    pub(crate) fn remove(&mut self, object: &ObjectKey) {
        let Some(failures) = self.namespaces.get_mut(object.namespace.as_str()) else {
            return;
        };
        self.objects -= usize::from(failures.remove(object).is_some());
        if failures.is_empty() {
            self.namespaces.remove(object.namespace.as_str());
        }
    }

    /// Forgets the failures before a time.
    pub(crate) fn expire(&mut self, before: Duration) {
        self.namespaces.retain(|_, failures| {
            failures.retain(|_, failure| failure.at >= before);
            !failures.is_empty()
        });
        self.objects = self.namespaces.values().map(BTreeMap::len).sum();
    }

    /// Returns the first object of each namespace with its error, and whether others fail there.
    pub(crate) fn samples(&self) -> impl Iterator<Item = (&ObjectKey, &str, bool)> {
        self.namespaces.values().filter_map(|failures| {
            let (object, failure) = failures.first_key_value()?;
            Some((object, failure.message.as_str(), failures.len() > 1))
        })
    }
}

#[cfg(test)]
mod tests {
    use api::Kind;

    use super::*;

    #[test]
    fn one_namespace_leaves_room_for_others() {
        let mut failures = WriteFailures::default();
        for name in 0..2 * OBJECTS_MAX {
            let route = Kind::HttpRoute.object("many", &name.to_string());
            assert_eq!(
                failures.insert(&route, "no".into(), Duration::ZERO),
                name == 0
            );
        }
        let (other, later) = (Kind::Gateway.object("other", "web"), Duration::from_secs(9));
        assert!(failures.insert(&other, "full".into(), later));
        assert_eq!(failures.samples().count(), 2);
        failures.expire(later);
        assert_eq!(
            failures.samples().collect::<Vec<_>>(),
            [(&other, "full", false)]
        );
        failures.remove(&other);
        assert_eq!((failures.samples().count(), failures.objects), (0, 0));
    }
}
