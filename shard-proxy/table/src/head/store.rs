//! The memory of a head, and the free ones of a thread.

use std::cell::RefCell;

use bytes::BytesMut;

use super::field::{Name, Value};

/// Free stores of a thread. A busy worker has about as many heads in use; further ones are freed.
const FREE_MAX: usize = 256;
/// Larger stores are not kept, bytes.
const KEPT_BYTES_MAX: usize = 4096;
/// Room of a new store: a browser's request with the lines that the shard adds.
const TEXT_BYTES: usize = 1024;
const LINES: usize = 24;

thread_local! {
    #[allow(clippy::vec_box)] // heads own the boxes
    static FREE: RefCell<Vec<Box<Store>>> = const { RefCell::new(Vec::new()) };
}

#[derive(Debug, Default)]
pub(super) struct Store {
    pub(super) text: Vec<u8>,
    pub(super) lines: Vec<Line>,
    /// A Bloom filter of the tags: a clear [`bit`] proves that a name is absent. Most names that the shard looks for are absent.
    pub(super) tag_filter: u64,
    /// Memory for the target of a request.
    pub(super) target: BytesMut,
}

/// The place of `name: value\r\n` in the text. Limits of heads and of filters keep the text far below 4 GiB.
#[derive(Debug, Clone, Copy)]
pub(super) struct Line {
    pub(super) start: u32,
    pub(super) value_bytes: u32,
    pub(super) name_bytes: u16,
    /// [`Name::tag`]
    pub(super) tag: u8,
    pub(super) is_sensitive: bool,
}

#[inline]
pub(super) fn bit(tag: u8) -> u64 {
    1 << (tag % 64)
}

impl Store {
    /// An empty store.
    pub(super) fn take() -> Box<Self> {
        FREE.with_borrow_mut(Vec::pop).unwrap_or_else(|| {
            Box::new(Self {
                text: Vec::with_capacity(TEXT_BYTES),
                lines: Vec::with_capacity(LINES),
                ..Self::default()
            })
        })
    }

    pub(super) fn release(mut self: Box<Self>) {
        if self.text.capacity() > KEPT_BYTES_MAX {
            return;
        }
        self.text.clear();
        self.lines.clear();
        self.tag_filter = 0;
        // The list no longer exists while the thread ends.
        let _ = FREE.try_with(|free| {
            let mut free = free.borrow_mut();
            if free.len() < FREE_MAX {
                free.push(self);
            }
        });
    }

    /// False if no line has a name with this tag.
    #[inline]
    pub(super) fn may_have(&self, tag: u8) -> bool {
        self.tag_filter & bit(tag) != 0
    }

    /// Adds the text of a line. The caller adds the result to the index.
    #[inline]
    pub(super) fn write(&mut self, name: Name<'_>, value: Value<'_>) -> Line {
        let line = Line {
            start: self.text.len() as u32,
            value_bytes: value.len() as u32,
            name_bytes: name.0.len() as u16,
            tag: name.tag(),
            is_sensitive: value.is_sensitive,
        };
        self.text.extend_from_slice(name.0);
        self.text.extend_from_slice(b": ");
        self.text.extend_from_slice(value.bytes);
        self.text.extend_from_slice(b"\r\n");
        self.tag_filter |= bit(line.tag);
        line
    }
}

impl Line {
    #[inline]
    pub(super) fn name(self, text: &[u8]) -> Name<'_> {
        let start = self.start as usize;
        Name(&text[start..start + usize::from(self.name_bytes)])
    }

    #[inline]
    pub(super) fn value(self, text: &[u8]) -> Value<'_> {
        let end = self.end() - "\r\n".len();
        Value {
            bytes: &text[end - self.value_bytes as usize..end],
            is_sensitive: self.is_sensitive,
        }
    }

    #[inline]
    pub(super) fn end(self) -> usize {
        self.start as usize
            + usize::from(self.name_bytes)
            + self.value_bytes as usize
            + ": \r\n".len()
    }

    #[inline]
    pub(super) fn is(self, name: Name<'_>, tag: u8, text: &[u8]) -> bool {
        self.tag == tag && self.name(text) == name
    }
}
