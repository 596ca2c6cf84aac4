//! The stored specs in memory. They are most of the state and are seldom read, so they are compressed.

use api_packed::{pack, unpack};
use minicbor::encode::Write;
use minicbor::{Decode, Decoder, Encode, Encoder};

use crate::{EntrySet, Op, SetHash};

/// An operator frees a whole set at once, when it equals the committed one. Hardly any other
/// allocations have this size, so the allocator then gets complete pages back.
const CHUNK_BYTES: usize = 16 * 1024;

/// Has the hash and the encoding of an [`EntrySet`] with the same entries.
#[derive(Debug, Clone)]
pub struct SpecSet {
    packed: EntrySet,
    hash: SetHash,
}

impl Default for SpecSet {
    fn default() -> Self {
        Self {
            packed: EntrySet::with_chunks_of(CHUNK_BYTES),
            hash: SetHash::default(),
        }
    }
}

impl SpecSet {
    /// Number of specs.
    pub fn len(&self) -> usize {
        self.packed.len()
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.packed.is_empty()
    }

    /// Hash of all specs. Cost: O(1).
    pub fn hash(&self) -> SetHash {
        self.hash
    }

    /// The spec of an encoded key.
    pub fn value(&self, key: &[u8]) -> Option<Vec<u8>> {
        self.packed.value(key).map(unpack)
    }

    /// Whether a key has another spec in `other`, or is in only one of the sets.
    pub fn differs(&self, other: &Self, key: &[u8]) -> bool {
        match (self.packed.value(key), other.packed.value(key)) {
            (Some(one), Some(other)) => one != other && unpack(one) != unpack(other),
            (one, other) => one != other,
        }
    }

    /// The keys of this set that [differ](SpecSet::differs), in canonical order. Cost: O(1) for equal sets, otherwise O(specs).
    pub fn keys_that_differ<'a>(&'a self, other: &'a Self) -> impl Iterator<Item = &'a [u8]> {
        let entries = (self != other).then(|| self.packed.iter());
        let mut others = other.packed.iter().peekable();
        let changed = entries.into_iter().flatten().filter(move |entry| {
            // Both sets are sorted, so an equal entry is found without a search.
            while others.next_if(|(key, _)| *key < entry.0).is_some() {}
            others.next_if_eq(entry).is_none() && self.differs(other, entry.0)
        });
        changed.map(|(key, _)| key)
    }

    /// The operation that gives a key the spec that it has in this set.
    pub fn op(&self, key: &[u8]) -> Op {
        Op {
            key: key.to_vec(),
            value: self.value(key),
        }
    }

    /// As [`EntrySet::to_ops`].
    pub fn to_ops(&self) -> Vec<Op> {
        self.packed.iter().map(|(key, _)| self.op(key)).collect()
    }

    /// As [`EntrySet::apply`].
    pub fn apply(&mut self, op: &Op) {
        self.set(&op.key, op.value.as_deref());
    }

    /// As [`EntrySet::apply_all`].
    pub fn apply_all(&mut self, ops: &[Op]) {
        let Some(entries) = self.packed.appended_by(ops) else {
            return ops.iter().for_each(|op| self.apply(op));
        };
        let packed = entries.into_iter().map(|(key, value)| {
            self.hash.insert(key, value);
            (key, pack(value))
        });
        let packed: Vec<_> = packed.collect();
        self.packed.append(&packed);
    }

    /// As [`EntrySet::set`].
    pub fn set(&mut self, key: &[u8], value: Option<&[u8]>) {
        self.replace(key, self.value(key).as_deref(), value);
    }

    /// As [`SpecSet::set`], for a caller that has the `old` [value](SpecSet::value).
    pub fn replace(&mut self, key: &[u8], old: Option<&[u8]>, value: Option<&[u8]>) {
        if let Some(old) = old {
            self.hash.remove(key, old);
        }
        if let Some(value) = value {
            self.hash.insert(key, value);
        }
        self.packed.set(key, value.map(pack).as_deref());
    }
}

impl PartialEq for SpecSet {
    fn eq(&self, other: &Self) -> bool {
        self.hash == other.hash
    }
}

impl Eq for SpecSet {}

impl<C> Encode<C> for SpecSet {
    fn encode<W: Write>(
        &self,
        encoder: &mut Encoder<W>,
        _: &mut C,
    ) -> Result<(), minicbor::encode::Error<W::Error>> {
        self.packed
            .encode_with(encoder, |value| unpack(value).into())
    }
}

impl<'b, C> Decode<'b, C> for SpecSet {
    fn decode(decoder: &mut Decoder<'b>, _: &mut C) -> Result<Self, minicbor::decode::Error> {
        let mut set = Self::default();
        for op in decoder.array_iter::<Op>()? {
            set.apply(&op?);
        }
        Ok(set)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::encode;

    #[test]
    fn the_hash_and_the_encoding_are_those_of_the_entries() {
        let (mut specs, mut entries) = (SpecSet::default(), EntrySet::default());
        for (key, value) in [
            ("b", Some("1")),
            ("a", Some("")),
            ("b", Some("2")),
            ("c", Some("3")),
            ("c", None),
        ] {
            let before = specs.clone();
            specs.set(key.as_bytes(), value.map(str::as_bytes));
            entries.set(key.as_bytes(), value.map(str::as_bytes));
            assert_eq!(
                (specs.hash(), encode(&specs)),
                (entries.hash(), encode(&entries))
            );
            assert!(specs.differs(&before, key.as_bytes()));
            let differing = Vec::from_iter(specs.keys_that_differ(&before));
            assert_eq!(differing, Vec::from_iter(value.map(|_| key.as_bytes())));
        }
    }

    #[test]
    fn many_operations_have_the_effect_of_single_ones() {
        let (mut together, mut single) = (SpecSet::default(), SpecSet::default());
        for keys in [[1, 2], [3, 4], [4, 5], [7, 6]] {
            let ops = keys.map(|key: u8| Op::put(&key, &keys));
            together.apply_all(&ops);
            ops.iter().for_each(|op| single.apply(op));
            assert_eq!(together.hash(), single.hash());
            assert_eq!(together.to_ops(), single.to_ops());
        }
    }
}
