//! The filters, limits and policies of a request, in a form that is cheap to compare.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};

/// A hash for each name of a field, such as `filters` or `processors`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Settings(BTreeMap<&'static str, u64>);

impl Settings {
    /// Several objects can set a field with one name. The hash covers all values, and their order.
    pub(crate) fn add(&mut self, name: &'static str, value: impl Hash) {
        let (hash, mut hasher) = (self.0.entry(name).or_default(), DefaultHasher::new());
        (*hash, value).hash(&mut hasher);
        *hash = hasher.finish();
    }

    /// The sorted names of the fields that differ, or that only one side has.
    pub(crate) fn differing(&self, other: &Self) -> impl Iterator<Item = &'static str> {
        let names = BTreeSet::from_iter(self.0.keys().chain(other.0.keys()).copied());
        names
            .into_iter()
            .filter(move |name| self.0.get(name) != other.0.get(name))
    }
}
