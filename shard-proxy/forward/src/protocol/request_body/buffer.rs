//! The memory of a body that the shard keeps.

use bytes::Bytes;

use crate::base::cause::Cause;
use crate::tenancy::quota::QuotaPart;

/// Bytes whose memory counts for a quota. It grows with the data, so a client cannot reserve memory by announcing a length.
pub(crate) struct Buffer {
    bytes: Vec<u8>,
    bytes_max: usize,
    memory: QuotaPart,
}

impl Buffer {
    pub(crate) fn new(memory: QuotaPart, bytes_max: usize) -> Self {
        Self {
            bytes: Vec::new(),
            bytes_max,
            memory,
        }
    }

    pub(crate) fn push(&mut self, data: &[u8]) -> Result<(), Cause> {
        let needed = self.bytes.len() + data.len();
        if needed > self.bytes_max {
            return Err(Cause::BodyTooLarge);
        }
        if needed > self.bytes.capacity() {
            let capacity = (2 * needed).min(self.bytes_max);
            if !self.memory.grow(capacity - self.bytes.capacity()) {
                return Err(Cause::BuffersFull);
            }
            self.bytes.reserve_exact(capacity - self.bytes.len());
        }
        self.bytes.extend_from_slice(data);
        Ok(())
    }

    /// The number of bytes that it can still take.
    pub(super) fn room(&self) -> usize {
        self.bytes_max - self.bytes.len()
    }

    /// The memory counts until the last clone of the result is dropped.
    pub(crate) fn freeze(self) -> Bytes {
        Bytes::from_owner(self)
    }
}

impl AsRef<[u8]> for Buffer {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}
