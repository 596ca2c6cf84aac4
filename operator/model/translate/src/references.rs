//! Facts with reference counts.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

/// Facts by key. A fact exists as long as an entry refers to it.
#[derive(Debug)]
pub(crate) struct References<K, V> {
    facts: BTreeMap<K, Counted<V>>,
    /// Facts that may have changed in this update.
    pending: BTreeSet<K>,
}

#[derive(Debug)]
struct Counted<V> {
    count: u32,
    /// The value that the last change contained.
    value: Option<V>,
    /// The next value, for facts that are set by the referring object.
    next: Option<V>,
}

impl<K, V> Default for References<K, V> {
    fn default() -> Self {
        Self {
            facts: BTreeMap::new(),
            pending: BTreeSet::new(),
        }
    }
}

impl<K: Ord + Clone, V: Clone + PartialEq> References<K, V> {
    /// Replaces the references of one object. Both lists must have no duplicates.
    pub(crate) fn replace<'k>(
        &mut self,
        old: impl Iterator<Item = &'k K>,
        new: impl Iterator<Item = &'k K>,
    ) where
        K: 'k,
    {
        for key in new {
            match self.facts.get_mut(key) {
                Some(fact) => fact.count += 1,
                None => {
                    self.facts.insert(
                        key.clone(),
                        Counted {
                            count: 1,
                            value: None,
                            next: None,
                        },
                    );
                    self.pending.insert(key.clone());
                }
            }
        }
        for key in old {
            if let Some(fact) = self.facts.get_mut(key) {
                fact.count -= 1;
                if fact.count == 0 {
                    self.pending.insert(key.clone());
                }
            }
        }
    }

    /// Whether facts may have come or gone since the last `finish`.
    pub(crate) fn has_pending(&self) -> bool {
        !self.pending.is_empty()
    }

    /// Sets the value of a fact.
    pub(crate) fn set(&mut self, key: &K, value: &V) {
        if let Some(fact) = self.facts.get_mut(key) {
            fact.next = Some(value.clone());
            self.pending.insert(key.clone());
        }
    }

    /// Computes the facts in a range again at the end of the update.
    pub(crate) fn refresh_range(&mut self, range: RangeInclusive<K>) {
        let keys = self.facts.range(range).map(|(key, _)| key.clone());
        self.pending.extend(keys);
    }

    /// The facts that the end of the update will compute again, or remove.
    pub(crate) fn pending(&self) -> impl Iterator<Item = &K> {
        self.pending.iter()
    }

    /// Whether an entry refers to a fact.
    pub(crate) fn is_referenced(&self, key: &K) -> bool {
        self.facts.get(key).is_some_and(|fact| fact.count > 0)
    }

    /// Ends an update and returns the changed facts: `compute` computes them, and `differs` decides whether one has changed. `None` means
    /// that the fact is no longer referenced.
    pub(crate) fn finish(
        &mut self,
        compute: impl Fn(&K) -> V,
        differs: impl Fn(&V, &V) -> bool,
    ) -> BTreeMap<K, Option<V>> {
        self.finish_with(|key, _| Some(compute(key)), differs)
    }

    /// As [`References::finish`]. If `compute` returns `None`, the fact stays as it is.
    pub(crate) fn finish_some(
        &mut self,
        compute: impl Fn(&K) -> Option<V>,
        differs: impl Fn(&V, &V) -> bool,
    ) -> BTreeMap<K, Option<V>> {
        self.finish_with(|key, _| compute(key), differs)
    }

    /// All keys with references, also without a value.
    pub(crate) fn keys(&self) -> impl Iterator<Item = &K> {
        self.facts.keys()
    }

    /// Computes a fact again at the end of the update, if an entry refers to it.
    pub(crate) fn refresh(&mut self, key: &K) {
        if self.facts.contains_key(key) {
            self.pending.insert(key.clone());
        }
    }

    /// As [`References::finish`], for facts whose values were set by [`References::set`].
    pub(crate) fn finish_set(&mut self) -> BTreeMap<K, Option<V>> {
        self.finish_with(|_, next| next.take(), V::ne)
    }

    fn finish_with(
        &mut self,
        value: impl Fn(&K, &mut Option<V>) -> Option<V>,
        differs: impl Fn(&V, &V) -> bool,
    ) -> BTreeMap<K, Option<V>> {
        let mut changes = BTreeMap::new();
        for key in std::mem::take(&mut self.pending) {
            let Some(fact) = self.facts.get_mut(&key) else {
                continue;
            };
            if fact.count == 0 {
                let removed = self.facts.remove(&key);
                if removed.is_some_and(|fact| fact.value.is_some()) {
                    changes.insert(key, None);
                }
                continue;
            }
            let Some(new) = value(&key, &mut fact.next) else {
                continue;
            };
            let old = fact.value.replace(new.clone());
            if old.is_none_or(|old| differs(&old, &new)) {
                changes.insert(key, Some(new));
            }
        }
        changes
    }

    /// The value of a referenced fact.
    pub(crate) fn value(&self, key: &K) -> Option<&V> {
        self.facts.get(key)?.value.as_ref()
    }

    /// All referenced facts.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (&K, &V)> {
        self.facts
            .iter()
            .filter_map(|(key, fact)| Some((key, fact.value.as_ref()?)))
    }
}
