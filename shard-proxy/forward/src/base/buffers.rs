//! Free buffers of a worker.
//!
//! A connection has buffers only while it receives or sends something, because there can be many idle connections. The buffer that was
//! released last is used first: the processor's cache still contains it.

use std::cell::RefCell;
use std::io;
use std::pin::pin;
use std::task::{Context, Poll};

use bytes::{Bytes, BytesMut};
use tokio::io::{AsyncRead, AsyncReadExt};

/// Minimum size of a buffer, bytes. Most messages fit.
const BUFFER_BYTES: usize = 16 * 1024;
/// Larger buffers are not kept, bytes.
const KEPT_BYTES_MAX: usize = 64 * 1024;
/// Maximum number of free buffers of a worker.
const KEPT_MAX: usize = 16;
/// Maximum size of the content that is copied when a buffer shrinks, bytes.
const SHORT_BYTES_MAX: usize = 4 * 1024;
/// Pieces of bodies up to this size are copied, so that they do not keep a large buffer.
pub(crate) const SMALL_BYTES_MAX: usize = 2048;
/// Buffers of a worker for such copies. Most pieces are written and dropped at once.
const SMALL_COUNT: usize = 4;

thread_local! {
    static SMALL: RefCell<[BytesMut; SMALL_COUNT]> =
        RefCell::new(std::array::from_fn(|_| BytesMut::with_capacity(SMALL_BYTES_MAX)));
    static FREE: RefCell<Vec<BytesMut>> = const { RefCell::new(Vec::new()) };
}

/// An empty buffer.
#[inline(always)] // a call costs as much as its work
pub(crate) fn take() -> BytesMut {
    let free = FREE.with_borrow_mut(Vec::pop);
    free.unwrap_or_else(|| BytesMut::with_capacity(BUFFER_BYTES))
}

/// Copies at most [`SMALL_BYTES_MAX`] bytes. It allocates only if earlier copies still use all small buffers.
pub(crate) fn copy_small(piece: &[u8]) -> Bytes {
    SMALL.with_borrow_mut(|buffers| {
        for buffer in buffers {
            if buffer.try_reclaim(piece.len()) {
                buffer.extend_from_slice(piece);
                return buffer.split().freeze();
            }
        }
        Bytes::copy_from_slice(piece)
    })
}

/// Takes back a buffer that is not needed any more.
pub(crate) fn release(mut buffer: BytesMut) {
    // Restores the room before the first byte, if no other handle refers to the buffer.
    buffer.clear();
    if buffer.try_reclaim(BUFFER_BYTES) && buffer.capacity() <= KEPT_BYTES_MAX {
        // The list no longer exists while the thread ends.
        let _ = FREE.try_with(|free| {
            let mut free = free.borrow_mut();
            if free.len() < KEPT_MAX {
                free.push(buffer);
            }
        });
    }
}

/// Receives at least one byte into `input`, or 0 at the end of the stream. Makes room for `size` bytes.
///
/// Cancel safe.
pub(crate) fn poll_receive<S: AsyncRead + Unpin>(
    cx: &mut Context<'_>,
    stream: &mut S,
    input: &mut BytesMut,
    size: usize,
) -> Poll<io::Result<usize>> {
    if input.capacity() == 0 {
        *input = take();
    }
    input.reserve(size);
    let received = pin!(stream.read_buf(input)).poll(cx);
    if received.is_pending() {
        shrink(input);
    }
    received
}

/// Reduces a buffer to the size of its content. For connections that wait.
pub(crate) fn shrink(buffer: &mut BytesMut) {
    let is_short = buffer.len() <= SHORT_BYTES_MAX && buffer.capacity() > SHORT_BYTES_MAX;
    if is_short || buffer.is_empty() && buffer.capacity() > 0 {
        let content = BytesMut::from(&**buffer);
        release(std::mem::replace(buffer, content));
    }
}
