//! Neighbouring entries in one allocation. An allocation and a place in the tree for each entry
//! would add half to the size of a rule.

use std::borrow::Borrow;
use std::cmp::Ordering;
use std::sync::Arc;

/// The counters of a chunk's `Arc`.
pub(super) const OVERHEAD_BYTES: usize = 2 * size_of::<usize>();
const LENGTH_BYTES: usize = size_of::<u32>();

/// One or more entries, in the order of their keys. Each is the length of its key, the length of
/// its value, the key and the value. Chunks are compared by their first keys.
#[derive(Debug, Clone)]
pub(super) struct Chunk(Arc<[u8]>);

/// An entry within the bytes of a chunk.
struct Framed<'a> {
    key: &'a [u8],
    value: &'a [u8],
}

impl Chunk {
    /// The chunks that replace `chunk` if a key gets a value, or with `None` is removed.
    pub(super) fn after_change(
        chunk: Option<&Self>,
        key: &[u8],
        value: Option<&[u8]>,
        bytes_max: usize,
    ) -> Vec<Self> {
        let old = chunk.map_or(&[][..], |chunk| &chunk.0);
        let earlier = frames(old).take_while(|entry| entry.key < key);
        let (before, rest) = old.split_at(earlier.map(|entry| entry.len()).sum());
        let replaced = frames(rest).next().filter(|entry| entry.key == key);
        let after = &rest[replaced.map_or(0, |entry| entry.len())..];
        let bytes = match value {
            Some(value) => {
                let lengths = lengths(key, value);
                [before, lengths.as_flattened(), key, value, after].concat()
            }
            None => [before, after].concat(),
        };
        // Keys often arrive in order. A chunk that has grown at its end therefore stays full.
        let is_halved = bytes.len() > bytes_max && !after.is_empty();
        let wanted_bytes = if is_halved {
            bytes.len() / 2
        } else {
            bytes_max
        };
        divide(&bytes, wanted_bytes, bytes_max)
    }

    /// The chunks that replace `chunk` if it gets entries with later, ascending keys.
    pub(super) fn after_append(
        chunk: Option<&Self>,
        entries: &[(&[u8], impl AsRef<[u8]>)],
        bytes_max: usize,
    ) -> Vec<Self> {
        let mut chunks = Vec::new();
        let mut bytes = Vec::with_capacity(bytes_max);
        bytes.extend_from_slice(chunk.map_or(&[], |chunk| &chunk.0));
        for (key, value) in entries {
            let value = value.as_ref();
            if !bytes.is_empty() && bytes.len() + (Framed { key, value }).len() > bytes_max {
                chunks.push(Self(bytes.as_slice().into()));
                bytes.clear();
            }
            for part in [lengths(key, value).as_flattened(), key, value] {
                bytes.extend_from_slice(part);
            }
        }
        chunks.extend((!bytes.is_empty()).then(|| Self(bytes.into())));
        chunks
    }

    /// Each key with its value.
    pub(super) fn entries(&self) -> impl Iterator<Item = (&[u8], &[u8])> {
        frames(&self.0).map(|entry| (entry.key, entry.value))
    }

    pub(super) fn value(&self, key: &[u8]) -> Option<&[u8]> {
        let entry = frames(&self.0).find(|entry| entry.key == key)?;
        Some(entry.value)
    }

    pub(super) fn first_key(&self) -> &[u8] {
        Framed::at_start_of(&self.0).map_or(&[], |entry| entry.key)
    }

    pub(super) fn byte_len(&self) -> usize {
        self.0.len()
    }
}

/// The bytes before the key of an entry.
fn lengths(key: &[u8], value: &[u8]) -> [[u8; LENGTH_BYTES]; 2] {
    // A Raft entry has less than 4 GiB.
    [key, value].map(|part| (part.len() as u32).to_le_bytes())
}

/// Cuts entries into chunks. A chunk ends when it has `wanted_bytes`, or the next entry does not fit.
fn divide(mut bytes: &[u8], wanted_bytes: usize, bytes_max: usize) -> Vec<Chunk> {
    let mut chunks = Vec::new();
    while !bytes.is_empty() {
        let mut end = 0;
        for entry in frames(bytes) {
            if end > 0 && (end >= wanted_bytes || end + entry.len() > bytes_max) {
                break;
            }
            end += entry.len();
        }
        let (chunk, rest) = bytes.split_at(end);
        chunks.push(Chunk(chunk.into()));
        bytes = rest;
    }
    chunks
}

fn frames(mut bytes: &[u8]) -> impl Iterator<Item = Framed<'_>> {
    std::iter::from_fn(move || {
        let entry = Framed::at_start_of(bytes)?;
        bytes = &bytes[entry.len()..];
        Some(entry)
    })
}

impl<'a> Framed<'a> {
    fn at_start_of(bytes: &'a [u8]) -> Option<Self> {
        let (key_len, rest) = bytes.split_first_chunk()?;
        let (value_len, rest) = rest.split_first_chunk()?;
        let (key, rest) = rest.split_at(u32::from_le_bytes(*key_len) as usize);
        let value = &rest[..u32::from_le_bytes(*value_len) as usize];
        Some(Self { key, value })
    }

    /// Its bytes in the chunk.
    fn len(&self) -> usize {
        2 * LENGTH_BYTES + self.key.len() + self.value.len()
    }
}

impl Borrow<[u8]> for Chunk {
    fn borrow(&self) -> &[u8] {
        self.first_key()
    }
}

impl Ord for Chunk {
    fn cmp(&self, other: &Self) -> Ordering {
        self.first_key().cmp(other.first_key())
    }
}

impl PartialOrd for Chunk {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Chunk {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Chunk {}
