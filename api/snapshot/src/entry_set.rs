//! A set of encoded entries.

mod chunk;
#[cfg(test)]
mod tests;

use std::borrow::Cow;
use std::ops::Bound;

use minicbor::encode::Write;
use minicbor::{Decode, Decoder, Encode, Encoder};

use self::chunk::Chunk;
use crate::entries::Op;
use crate::hash::SetHash;

/// A set of encoded entries with its hash. A clone shares all of it, and a change copies one chunk
/// and O(log n) references.
#[derive(Debug, Clone)]
pub struct EntrySet {
    chunks: imbl::OrdSet<Chunk>,
    /// The limit for a chunk with several entries. An entry above it has a chunk of its own.
    chunk_bytes_max: usize,
    len: usize,
    hash: SetHash,
}

impl Default for EntrySet {
    fn default() -> Self {
        Self::with_chunks_of(1024)
    }
}

impl EntrySet {
    /// Creates an empty set whose chunks have allocations of at most this size.
    pub(crate) fn with_chunks_of(bytes: usize) -> Self {
        Self {
            chunks: imbl::OrdSet::new(),
            chunk_bytes_max: bytes - chunk::OVERHEAD_BYTES,
            len: 0,
            hash: SetHash::default(),
        }
    }

    /// Number of entries.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Whether the set has no entries.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Hash of all entries. Cost: O(1).
    pub fn hash(&self) -> SetHash {
        self.hash
    }

    /// Value of an encoded key.
    pub fn value(&self, key: &[u8]) -> Option<&[u8]> {
        self.chunks.get_prev(key)?.value(key)
    }

    /// Entries in canonical order.
    pub fn iter(&self) -> impl Iterator<Item = (&[u8], &[u8])> {
        self.chunks.iter().flat_map(Chunk::entries)
    }

    /// The entries with keys after `key`, in canonical order.
    pub fn iter_after<'a>(&'a self, key: &'a [u8]) -> impl Iterator<Item = (&'a [u8], &'a [u8])> {
        let after = (Bound::Excluded(key), Bound::Unbounded);
        let own = self
            .chunks
            .get_prev(key)
            .into_iter()
            .flat_map(Chunk::entries);
        let later = self.chunks.range::<_, [u8]>(after).flat_map(Chunk::entries);
        own.skip_while(move |(other, _)| *other <= key).chain(later)
    }

    /// The operations that write all entries to an empty set, in canonical order.
    pub fn to_ops(&self) -> Vec<Op> {
        let entries = self.iter();
        entries
            .map(|(key, value)| Op {
                key: key.to_vec(),
                value: Some(value.to_vec()),
            })
            .collect()
    }

    /// Applies one operation. Removing an absent entry or writing an equal one changes nothing.
    pub fn apply(&mut self, op: &Op) {
        self.set(&op.key, op.value.as_deref());
    }

    /// Applies operations in their order. That is fastest if their keys ascend, and follow all keys of the set.
    pub fn apply_all(&mut self, ops: &[Op]) {
        match self.appended_by(ops) {
            Some(entries) => self.append(&entries),
            None => ops.iter().for_each(|op| self.apply(op)),
        }
    }

    /// The entries of the operations, if [`EntrySet::append`] can add all of them.
    pub(crate) fn appended_by<'a>(&self, ops: &'a [Op]) -> Option<Vec<(&'a [u8], &'a [u8])>> {
        let last = self.chunks.get_max().and_then(|last| last.entries().last());
        let keys = last.map(|(key, _)| key).into_iter();
        let keys = keys.chain(ops.iter().map(|op| op.key.as_slice()));
        if !keys.is_sorted_by(|one, next| one < next) {
            return None;
        }
        let entry = |op: &'a Op| Some((op.key.as_slice(), op.value.as_deref()?));
        ops.iter().map(entry).collect()
    }

    /// Adds entries, and writes each chunk once. The keys must ascend, and follow all keys of the set.
    pub(crate) fn append(&mut self, entries: &[(&[u8], impl AsRef<[u8]>)]) {
        if entries.is_empty() {
            return;
        }
        let is_within_limit = |last: &Chunk| last.byte_len() <= self.chunk_bytes_max;
        let last = if self.chunks.get_max().is_some_and(is_within_limit) {
            self.chunks.remove_max()
        } else {
            None
        };
        for (key, value) in entries {
            self.hash.insert(key, value.as_ref());
        }
        self.len += entries.len();
        let chunks = Chunk::after_append(last.as_ref(), entries, self.chunk_bytes_max);
        self.chunks.extend(chunks);
    }

    /// As [`EntrySet::apply`].
    pub fn set(&mut self, key: &[u8], value: Option<&[u8]>) {
        let chunk = self.chunk_for(key).cloned();
        let old = chunk.as_ref().and_then(|chunk| chunk.value(key));
        if old == value {
            return;
        }
        if let Some(old) = old {
            self.hash.remove(key, old);
            self.len -= 1;
        }
        if let Some(value) = value {
            self.hash.insert(key, value);
            self.len += 1;
        }
        if let Some(chunk) = &chunk {
            self.chunks.remove(chunk.first_key());
        }
        let changed = Chunk::after_change(chunk.as_ref(), key, value, self.chunk_bytes_max);
        self.chunks.extend(changed);
    }

    /// The chunk that has a key, or can take it. A large entry is never copied for a neighbour.
    fn chunk_for(&self, key: &[u8]) -> Option<&Chunk> {
        let fits =
            |chunk: &&Chunk| chunk.byte_len() <= self.chunk_bytes_max || chunk.first_key() == key;
        let earlier = self.chunks.get_prev(key).filter(fits);
        earlier.or_else(|| self.chunks.get_next(key).filter(fits))
    }

    /// Writes the stored format of a set. `convert` returns the stored form of a value.
    pub(crate) fn encode_with<'a, W: Write>(
        &'a self,
        encoder: &mut Encoder<W>,
        convert: impl Fn(&'a [u8]) -> Cow<'a, [u8]>,
    ) -> Result<(), minicbor::encode::Error<W::Error>> {
        encoder.array(self.len() as u64)?;
        for (key, value) in self.iter() {
            encoder.array(2)?.bytes(key)?.bytes(&convert(value))?;
        }
        Ok(())
    }
}

/// Equal sets can have different chunks. The hash covers the values.
impl PartialEq for EntrySet {
    fn eq(&self, other: &Self) -> bool {
        let [keys, other_keys] = [self, other].map(|set| set.iter().map(|(key, _)| key));
        self.hash == other.hash && keys.eq(other_keys)
    }
}

impl Eq for EntrySet {}

/// The encoding of [`EntrySet::to_ops`], without a copy of the entries.
impl<C> Encode<C> for EntrySet {
    fn encode<W: Write>(
        &self,
        encoder: &mut Encoder<W>,
        _: &mut C,
    ) -> Result<(), minicbor::encode::Error<W::Error>> {
        self.encode_with(encoder, Cow::Borrowed)
    }
}

impl<'b, C> Decode<'b, C> for EntrySet {
    fn decode(decoder: &mut Decoder<'b>, _: &mut C) -> Result<Self, minicbor::decode::Error> {
        let mut set = Self::default();
        for op in decoder.array_iter::<Op>()? {
            set.apply(&op?);
        }
        Ok(set)
    }
}

impl<'a> FromIterator<&'a Op> for EntrySet {
    fn from_iter<I: IntoIterator<Item = &'a Op>>(ops: I) -> Self {
        let mut set = Self::default();
        for op in ops {
            set.apply(op);
        }
        set
    }
}
