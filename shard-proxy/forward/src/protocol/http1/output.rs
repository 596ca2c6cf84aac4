//! Bytes that wait to be written to a stream.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::{Buf, Bytes, BytesMut};
use tokio::io::AsyncWrite;

use crate::base::buffers;

/// Pieces up to this size are copied, so that a head and a short body need one `send`. Copying them is cheaper than `writev`.
const COPIED_MAX: usize = 4096;

/// Heads and small pieces in one buffer, and after them at most one large piece, which is not copied.
#[derive(Debug, Default)]
pub(crate) struct Output {
    buffer: BytesMut,
    large: Bytes,
    /// Bytes after `large`.
    suffix: &'static [u8],
}

impl Output {
    pub(crate) fn is_empty(&self) -> bool {
        self.buffer.is_empty() && self.large.is_empty() && self.suffix.is_empty()
    }

    /// Whether more can be added. Otherwise, the caller must write first.
    pub(crate) fn has_room(&self) -> bool {
        self.suffix.is_empty() && self.large.is_empty() && self.buffer.len() < COPIED_MAX
    }

    /// The buffer for small pieces. Only valid before a large piece.
    pub(crate) fn buffer(&mut self) -> &mut BytesMut {
        debug_assert!(self.large.is_empty() && self.suffix.is_empty());
        if self.buffer.capacity() == 0 {
            self.buffer = buffers::take();
        }
        &mut self.buffer
    }

    /// Adds data and a suffix. Only valid before a large piece.
    pub(crate) fn data(&mut self, data: Bytes, suffix: &'static [u8]) {
        debug_assert!(self.large.is_empty() && self.suffix.is_empty());
        if data.len() <= COPIED_MAX {
            let buffer = self.buffer();
            buffer.extend_from_slice(&data);
            buffer.extend_from_slice(suffix);
        } else {
            self.large = data;
            self.suffix = suffix;
        }
    }

    /// Ready when the stream has accepted everything.
    pub(crate) fn poll_write<S: AsyncWrite + Unpin>(
        &mut self,
        cx: &mut Context<'_>,
        stream: &mut S,
    ) -> Poll<io::Result<()>> {
        while !self.is_empty() {
            let mut stream = Pin::new(&mut *stream);
            let written = if self.large.is_empty() && self.suffix.is_empty() {
                stream.poll_write(cx, &self.buffer)
            } else if self.buffer.is_empty() && self.suffix.is_empty() {
                stream.poll_write(cx, &self.large)
            } else {
                let slices = [&self.buffer, &*self.large, self.suffix].map(IoSlice::new);
                stream.as_mut().poll_write_vectored(cx, &slices)
            };
            if written.is_pending() {
                buffers::shrink(&mut self.buffer);
            }
            let count = ready!(written)?;
            if count == 0 {
                return Poll::Ready(Err(io::ErrorKind::WriteZero.into()));
            }
            self.consume(count);
        }
        Poll::Ready(Ok(()))
    }

    fn consume(&mut self, count: usize) {
        let small = count.min(self.buffer.len());
        self.buffer.advance(small);
        if self.buffer.is_empty() {
            buffers::release(std::mem::take(&mut self.buffer));
        }
        let large = (count - small).min(self.large.len());
        self.large.advance(large);
        self.suffix = &self.suffix[count - small - large..];
        if self.large.is_empty() {
            self.large = Bytes::new(); // releases its buffer
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use std::task::Waker;

    use super::*;

    /// A stream that accepts this many bytes in each call.
    struct Narrow(usize, Vec<u8>);

    impl AsyncWrite for Narrow {
        fn poll_write(
            mut self: Pin<&mut Self>,
            _: &mut Context<'_>,
            bytes: &[u8],
        ) -> Poll<io::Result<usize>> {
            let count = bytes.len().min(self.0);
            self.1.extend_from_slice(&bytes[..count]);
            Poll::Ready(Ok(count))
        }

        fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
            Poll::Ready(Ok(()))
        }

        fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
            Poll::Ready(Ok(()))
        }
    }

    #[test]
    fn everything_is_written_in_order_whatever_the_stream_accepts() {
        let large = vec![b'x'; COPIED_MAX + 1];
        for accepted in [1, 2, 3, 4096, 10_000] {
            let mut output = Output::default();
            output.buffer().extend_from_slice(b"head\r\n");
            output.data(Bytes::from_static(b"small"), b"\r\n");
            assert!(output.has_room());
            output.data(large.clone().into(), b"\r\n");
            assert!(!output.has_room());
            let mut stream = Narrow(accepted, Vec::new());
            let mut cx = Context::from_waker(Waker::noop());
            let written = output.poll_write(&mut cx, &mut stream);
            assert!(matches!(written, Poll::Ready(Ok(()))));
            let expected = [b"head\r\nsmall\r\n", &large[..], b"\r\n"].concat();
            assert_eq!(stream.1, expected);
            assert!(output.has_room() && output.is_empty());
        }
    }
}
