//! Shares equal values that are created at about the same time.

use std::hash::{BuildHasher, Hash};
use std::sync::{Arc, Weak};

use foldhash::fast::FixedState;

use crate::SortedMap;

/// Bound: 256 slots. A new value replaces the one in its slot, which is then no longer shared.
/// The references are weak, so that nothing of a deleted object stays.
#[derive(Debug)]
pub struct RecentValues<T>(SortedMap<u8, Weak<T>>);

impl<T> Default for RecentValues<T> {
    fn default() -> Self {
        Self(SortedMap::new())
    }
}

impl<T: Eq> RecentValues<T> {
    /// Returns a recent value that equals `value`, or else `value` itself. `summary` selects the
    /// slot, so it must be equal for equal values.
    pub fn share<S: Hash>(&mut self, value: T, summary: impl FnOnce(&T) -> S) -> Arc<T> {
        let slot = FixedState::default()
            .hash_one(summary(&value))
            .to_le_bytes()[0];
        let known = self.0.get(&slot).and_then(Weak::upgrade);
        if let Some(known) = known.filter(|known| **known == value) {
            return known;
        }
        let value = Arc::new(value);
        self.0.insert(slot, Arc::downgrade(&value));
        value
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_equal_values_are_shared() {
        let mut recent = RecentValues::default();
        let [first, equal, other] = ["a", "a", "b"].map(|text| recent.share(text, |_| ()));
        assert!(Arc::ptr_eq(&first, &equal));
        assert_eq!((*first, *other), ("a", "b"));
    }
}
