//! The operations between two sets of entries.

use std::borrow::Borrow;
use std::collections::BTreeMap;

use minicbor::Encode;

use crate::{EntrySet, Op, encode};

/// Operations that turn `old` into `new`, in canonical order; empty if the sets are equal.
///
/// Cost: O(entries). An incremental caller compares only the keys that it changed.
pub fn diff(old: &EntrySet, new: &EntrySet) -> Vec<Op> {
    diff_encoded(old, &new.iter().collect())
}

/// Same as [`diff`], for typed entries.
pub fn diff_typed<K: Encode<()>, V: Encode<()>>(
    old: &EntrySet,
    new: impl IntoIterator<Item = (K, V)>,
) -> Vec<Op> {
    let new = new.into_iter();
    diff_encoded(
        old,
        &new.map(|(key, value)| (encode(&key), encode(&value)))
            .collect(),
    )
}

/// Same as [`diff`], for entries that are not hashed yet.
pub fn diff_encoded<K: Borrow<[u8]> + Ord, V: AsRef<[u8]>>(
    old: &EntrySet,
    new: &BTreeMap<K, V>,
) -> Vec<Op> {
    // A new leader compares all Gateways, and nearly all are equal.
    if old.iter().eq(new
        .iter()
        .map(|(key, value)| (key.borrow(), value.as_ref())))
    {
        return Vec::new();
    }
    let removed = old.iter().filter(|(key, _)| !new.contains_key(*key));
    let removed = removed.map(|(key, _)| (key, None));
    let new = new
        .iter()
        .map(|(key, value)| (key.borrow(), Some(value.as_ref())));
    let changed = removed.chain(new.filter(|(key, value)| old.value(key) != *value));
    let mut ops = Vec::from_iter(changed.map(|(key, value)| Op {
        key: key.to_vec(),
        value: value.map(<[u8]>::to_vec),
    }));
    ops.sort_by(|a, b| a.key.cmp(&b.key));
    ops
}
