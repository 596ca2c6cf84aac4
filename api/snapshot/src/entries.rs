//! Encoded entries: the bytes that replicas store, hash and send.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;

use minicbor::encode::Write;
use minicbor::{Decode, Decoder, Encode, Encoder};

use crate::hash::SetHash;

/// An entry could not be decoded: a newer version wrote it, or it is damaged.
#[derive(Debug, thiserror::Error)]
#[error("decode snapshot {what}")]
pub struct DecodeError {
    what: &'static str,
    #[source]
    source: minicbor::decode::Error,
}

/// Canonical encoding of a key or a value. Equal values give equal bytes.
#[allow(clippy::unwrap_used)] // writing to a Vec cannot fail
pub fn encode<T: Encode<()>>(value: &T) -> Vec<u8> {
    minicbor::to_vec(value).unwrap()
}

/// As [`encode`], for a value as large as the state. Measures it first, because a buffer that grows needs twice the memory.
#[allow(clippy::unwrap_used)] // writing to a Vec cannot fail
pub fn encode_large<T: Encode<()>>(value: &T) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(encoded_len(value));
    minicbor::encode(value, &mut bytes).unwrap();
    bytes
}

/// Length of the canonical encoding, bytes. Copies nothing.
#[allow(clippy::unwrap_used)] // counting cannot fail
pub fn encoded_len<T: Encode<()>>(value: &T) -> usize {
    let mut counter = Counter(0);
    minicbor::encode(value, &mut counter).unwrap();
    counter.0
}

struct Counter(usize);

impl Write for Counter {
    type Error = Infallible;

    fn write_all(&mut self, bytes: &[u8]) -> Result<(), Infallible> {
        self.0 += bytes.len();
        Ok(())
    }
}

/// Decodes a key or a value; `what` names it in the error. Unknown fields are ignored.
///
/// # Errors
/// [`DecodeError`] if the bytes do not encode a `T`.
pub fn decode<'b, T: Decode<'b, ()>>(
    what: &'static str,
    bytes: &'b [u8],
) -> Result<T, DecodeError> {
    minicbor::decode(bytes).map_err(|source| DecodeError { what, source })
}

/// As [`decode`], but fails if the value lacks a part of the bytes: an unknown field, or an unknown variant in an optional one. Either can
/// be a restriction.
///
/// # Errors
/// [`DecodeError`] unless the bytes are the canonical encoding of a `T`.
pub fn decode_exactly<'b, T: Decode<'b, ()> + Encode<()>>(
    what: &'static str,
    bytes: &'b [u8],
) -> Result<T, DecodeError> {
    let value = decode(what, bytes)?;
    let mut again = Vec::with_capacity(bytes.len());
    if minicbor::encode(&value, &mut again).is_ok() && again == bytes {
        return Ok(value);
    }
    let source = minicbor::decode::Error::message("it has a field that this release does not know");
    Err(DecodeError { what, source })
}

/// Writes or removes one encoded entry.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Op {
    /// Encoded [`crate::GatewayEntryKey`] or [`crate::FactKey`].
    #[cbor(n(0), with = "minicbor::bytes")]
    pub key: Vec<u8>,
    /// Encoded [`crate::GatewayEntry`] or [`crate::Fact`]; `None` removes the entry.
    #[cbor(n(1), with = "minicbor::bytes")]
    pub value: Option<Vec<u8>>,
}

impl Op {
    /// Writes an entry.
    pub fn put<K: Encode<()>, V: Encode<()>>(key: &K, value: &V) -> Self {
        Self {
            key: encode(key),
            value: Some(encode(value)),
        }
    }

    /// Removes an entry.
    pub fn remove<K: Encode<()>>(key: &K) -> Self {
        Self {
            key: encode(key),
            value: None,
        }
    }
}

/// A set of encoded entries with its hash.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct EntrySet {
    map: BTreeMap<Box<[u8]>, Arc<[u8]>>,
    hash: SetHash,
}

impl EntrySet {
    /// Number of entries.
    pub fn len(&self) -> usize {
        self.map.len()
    }

    /// Whether the set has no entries.
    pub fn is_empty(&self) -> bool {
        self.map.is_empty()
    }

    /// Hash of all entries. Cost: O(1).
    pub fn hash(&self) -> SetHash {
        self.hash
    }

    /// Value of an encoded key.
    pub fn value(&self, key: &[u8]) -> Option<&Arc<[u8]>> {
        self.map.get(key)
    }

    /// Entries in canonical order.
    pub fn iter(&self) -> impl Iterator<Item = (&[u8], &Arc<[u8]>)> {
        self.map.iter().map(|(key, value)| (&**key, value))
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
        if let Some(old) = self.map.get(op.key.as_slice()) {
            self.hash.remove(&op.key, old);
        }
        match &op.value {
            Some(value) => {
                self.hash.insert(&op.key, value);
                self.map
                    .insert(op.key.clone().into(), value.as_slice().into());
            }
            None => {
                self.map.remove(op.key.as_slice());
            }
        }
    }
}

/// The encoding of [`EntrySet::to_ops`], without a copy of the entries.
impl<C> Encode<C> for EntrySet {
    fn encode<W: Write>(
        &self,
        encoder: &mut Encoder<W>,
        _: &mut C,
    ) -> Result<(), minicbor::encode::Error<W::Error>> {
        encoder.array(self.len() as u64)?;
        for (key, value) in self.iter() {
            encoder.array(2)?.bytes(key)?.bytes(value)?;
        }
        Ok(())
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
