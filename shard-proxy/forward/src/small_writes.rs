//! Combines small pieces into one write: `send` is cheaper than `writev`, even with a copy of a few kilobytes.

use std::cell::RefCell;
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll};

use tokio::io::AsyncWrite;

/// Larger writes are not copied.
const COPIED_MAX: usize = 4096;

thread_local! {
    static COPY: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
}

/// Writes some of `slices`.
pub(crate) fn poll_write_slices<W: AsyncWrite + Unpin>(
    stream: &mut W,
    cx: &mut Context<'_>,
    slices: &[IoSlice<'_>],
) -> Poll<io::Result<usize>> {
    if let [only] = slices {
        return Pin::new(stream).poll_write(cx, only);
    }
    if slices.iter().map(|slice| slice.len()).sum::<usize>() > COPIED_MAX {
        return Pin::new(stream).poll_write_vectored(cx, slices);
    }
    COPY.with_borrow_mut(|copy| {
        copy.clear();
        for slice in slices {
            copy.extend_from_slice(slice);
        }
        Pin::new(stream).poll_write(cx, copy)
    })
}
