//! Encoded entries: the bytes that replicas store, hash and send.

use std::cell::Cell;
use std::convert::Infallible;

use minicbor::encode::Write;
use minicbor::{Decode, Encode};

/// A larger buffer of [`encode`] becomes the result, and is not kept.
const SCRATCH_BYTES_MAX: usize = 4096;

thread_local! {
    /// A result that grows from nothing needs six allocations, and keeps up to twice its size.
    static SCRATCH: Cell<Vec<u8>> = const { Cell::new(Vec::new()) };
}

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
    let mut scratch = SCRATCH.take();
    scratch.clear();
    minicbor::encode(value, &mut scratch).unwrap();
    if scratch.capacity() > SCRATCH_BYTES_MAX {
        return scratch;
    }
    let bytes = scratch.clone();
    SCRATCH.set(scratch);
    bytes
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
