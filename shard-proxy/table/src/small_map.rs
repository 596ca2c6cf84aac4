//! A persistent map that is a list while it has few entries.
//!
//! Most Gateways have one listener and a few hosts. The first node of a persistent hash map has room for 32 entries.

use std::hash::Hash;
use std::sync::Arc;

use equivalent::Equivalent;
use foldhash::fast::FixedState;

/// A persistent hash map.
pub(crate) type Map<K, V> =
    imbl::GenericHashMap<K, V, FixedState, imbl::shared_ptr::DefaultSharedPtr>;

/// Cloning shares all of it. A change copies at most `FEW` entries, or O(log n). It stays a hash map once it was one.
#[derive(Clone)]
pub(crate) enum SmallMap<K, V, const FEW: usize = 16> {
    Few(Option<Arc<[(K, V)]>>),
    Many(Map<K, V>),
}

impl<K, V, const FEW: usize> Default for SmallMap<K, V, FEW> {
    fn default() -> Self {
        Self::Few(None)
    }
}

impl<K: std::fmt::Debug, V: std::fmt::Debug, const FEW: usize> std::fmt::Debug
    for SmallMap<K, V, FEW>
{
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_map().entries(self.iter()).finish()
    }
}

impl<K, V, const FEW: usize> SmallMap<K, V, FEW> {
    pub(crate) fn len(&self) -> usize {
        match self {
            Self::Few(all) => all.as_deref().map_or(0, <[_]>::len),
            Self::Many(map) => map.len(),
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// In no order.
    fn iter(&self) -> impl Iterator<Item = (&K, &V)> {
        let (few, many) = match self {
            Self::Few(all) => (all.as_deref(), None),
            Self::Many(map) => (None, Some(map)),
        };
        let few = few.into_iter().flatten().map(|(key, value)| (key, value));
        few.chain(many.into_iter().flatten())
    }

    pub(crate) fn keys(&self) -> impl Iterator<Item = &K> {
        self.iter().map(|(key, _)| key)
    }

    pub(crate) fn values(&self) -> impl Iterator<Item = &V> {
        self.iter().map(|(_, value)| value)
    }
}

impl<K: Hash + Eq, V, const FEW: usize> SmallMap<K, V, FEW> {
    #[inline]
    pub(crate) fn entry<Q: Hash + Equivalent<K> + ?Sized>(&self, key: &Q) -> Option<(&K, &V)> {
        match self {
            Self::Few(all) => {
                let (key, value) = all.as_deref()?.iter().find(|(of, _)| key.equivalent(of))?;
                Some((key, value))
            }
            Self::Many(map) => map.get_key_value(key),
        }
    }

    #[inline]
    pub(crate) fn get<Q: Hash + Equivalent<K> + ?Sized>(&self, key: &Q) -> Option<&V> {
        self.entry(key).map(|(_, value)| value)
    }
}

impl<K: Hash + Eq + Clone, V: Clone, const FEW: usize> SmallMap<K, V, FEW> {
    /// Replaces the entry with an equal key.
    pub(crate) fn insert(&mut self, key: K, value: V) {
        self.remove(&key);
        match self {
            Self::Many(map) => drop(map.insert(key, value)),
            Self::Few(all) => {
                let others = all.as_deref().unwrap_or_default();
                let entries = others.iter().cloned().chain([(key, value)]);
                *self = match others.len() < FEW {
                    true => Self::Few(Some(entries.collect())),
                    false => Self::Many(entries.collect()),
                };
            }
        }
    }

    pub(crate) fn remove<Q: Hash + Equivalent<K> + ?Sized>(&mut self, key: &Q) -> Option<(K, V)> {
        match self {
            Self::Many(map) => map.remove_with_key(key),
            Self::Few(all) => {
                let entries = all.as_deref()?;
                let at = entries.iter().position(|(of, _)| key.equivalent(of))?;
                let removed = entries[at].clone();
                let others = entries[..at].iter().chain(&entries[at + 1..]);
                *all = (entries.len() > 1).then(|| others.cloned().collect());
                Some(removed)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn it_is_a_map_below_and_above_the_limit_and_clones_stay() {
        let (mut map, mut model) = (SmallMap::<u32, u32, 4>::default(), BTreeMap::new());
        let mut versions = Vec::new();
        for step in 0..200_u32 {
            let key = step.wrapping_mul(2_654_435_761) % (1 + step / 16);
            if step % 3 == 2 {
                assert_eq!(map.remove(&key), model.remove_entry(&key));
            } else {
                map.insert(key, step);
                model.insert(key, step);
            }
            versions.push((map.clone(), model.clone()));
        }
        assert!(matches!(map, SmallMap::Many(_)));
        for (map, model) in versions {
            assert_eq!(map.len(), model.len());
            assert_eq!(
                BTreeMap::from_iter(map.iter().map(|(k, v)| (*k, *v))),
                model
            );
            assert!((0..13).all(|key| map.get(&key) == model.get(&key)));
        }
    }
}
