//! The received data of one stream, until it is forwarded.

use std::cell::{Cell, OnceCell};
use std::collections::VecDeque;
use std::rc::Rc;

use bytes::Bytes;

/// Frames are merged into pieces of up to this size, bytes.
const PIECE_BYTES_MAX: usize = 32 * 1024;

/// The bytes that wait in the inboxes of one client's requests and responses.
#[derive(Debug, Default)]
pub struct HeldBytes(OnceCell<Rc<Cell<usize>>>);

impl HeldBytes {
    /// Their number.
    pub fn get(&self) -> u64 {
        self.0.get().map_or(0, |bytes| bytes.get() as u64)
    }

    /// Replaces a part that waits elsewhere than in an inbox.
    pub fn replace(&self, old: usize, new: usize) {
        let bytes = self.0.get_or_init(Rc::default);
        bytes.update(|all| all + new - old);
    }
}

/// It copies the data, because a part of the receive buffer would keep all of that buffer.
#[derive(Debug, Default)]
pub(crate) struct Inbox {
    full: VecDeque<Vec<u8>>,
    last: Vec<u8>,
    bytes: usize,
    held: Option<Rc<Cell<usize>>>,
}

impl Inbox {
    pub(crate) fn len(&self) -> usize {
        self.bytes
    }

    /// Makes its bytes count in `held`, unless they count elsewhere.
    pub(crate) fn count_in(&mut self, held: &HeldBytes) {
        if self.held.is_none() {
            let held = self.held.insert(Rc::clone(held.0.get_or_init(Rc::default)));
            held.update(|bytes| bytes + self.bytes);
        }
    }

    #[inline]
    pub(crate) fn push(&mut self, data: &[u8]) {
        if self.last.len() + data.len() > PIECE_BYTES_MAX {
            self.last.shrink_to_fit();
            self.full.push_back(std::mem::take(&mut self.last));
        }
        if self.last.is_empty() {
            // Most pieces have one frame, and `Bytes` takes a vector without spare room without an allocation.
            self.last = data.to_vec();
        } else {
            self.last.extend_from_slice(data);
        }
        self.resize(self.bytes + data.len());
    }

    #[inline]
    pub(crate) fn take(&mut self) -> Option<Bytes> {
        if self.bytes == 0 {
            return None;
        }
        let oldest = self.full.pop_front();
        let piece = oldest.unwrap_or_else(|| std::mem::take(&mut self.last));
        self.resize(self.bytes - piece.len());
        Some(piece.into())
    }

    fn resize(&mut self, bytes: usize) {
        if let Some(held) = &self.held {
            held.update(|all| all + bytes - self.bytes);
        }
        self.bytes = bytes;
    }
}

impl Drop for Inbox {
    fn drop(&mut self) {
        self.resize(0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_frames_are_merged_and_counted() {
        let (held, mut inbox) = (HeldBytes::default(), Inbox::default());
        let all = Vec::from_iter((0..100_000_u32).map(|at| (at % 251) as u8));
        inbox.push(&all[..10]);
        inbox.count_in(&held);
        all[10..].chunks(1).for_each(|byte| inbox.push(byte));
        assert_eq!(held.get(), 100_000);
        let pieces = Vec::from_iter(std::iter::from_fn(|| inbox.take()).take(3));
        assert!(pieces.concat() == all[..3 * PIECE_BYTES_MAX]);
        assert_eq!(held.get(), 100_000 - 3 * PIECE_BYTES_MAX as u64);
        drop(inbox);
        assert_eq!(held.get(), 0);
    }
}
