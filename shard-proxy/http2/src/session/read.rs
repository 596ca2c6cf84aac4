//! What the reader of a stream calls.

use std::task::{Context, Poll};

use bytes::Bytes;
use http_body::Frame;

use super::Session;
use super::stream::{Receiving, Slot, Stream, register};
use crate::error::Error;
use crate::inbox::HeldBytes;
use crate::message::Head;

impl Session {
    /// The next head of a response. It must not be called after the final one.
    #[inline]
    pub fn poll_head(&mut self, cx: &Context<'_>, slot: Slot) -> Poll<Result<Head, Error>> {
        let stream = &mut self.streams[slot];
        match stream.heads.pop_front() {
            Some(head) => Poll::Ready(Ok(head)),
            None => poll_failure(stream, cx).map(Err),
        }
    }

    /// The next piece of a body, or its trailers. What has arrived before a failure comes first.
    #[inline]
    pub fn poll_frame(
        &mut self,
        cx: &Context<'_>,
        slot: Slot,
    ) -> Poll<Option<Result<Frame<Bytes>, Error>>> {
        let stream = &mut self.streams[slot];
        if let Some(piece) = stream.inbox.take() {
            self.return_to_stream(slot, piece.len());
            return Poll::Ready(Some(Ok(Frame::data(piece))));
        }
        // Also after a reset: a server can send one after its whole response (RFC 9113 section 8.1).
        if stream.receiving == Receiving::Ended {
            return Poll::Ready(stream.trailers.take().map(|all| Ok(Frame::trailers(*all))));
        }
        poll_failure(stream, cx).map(|error| Some(Err(error)))
    }

    /// Whether the whole body was read.
    #[inline]
    pub fn is_read(&self, slot: Slot) -> bool {
        let stream = &self.streams[slot];
        stream.receiving == Receiving::Ended && stream.inbox.len() == 0 && stream.trailers.is_none()
    }

    /// Makes the data that waits in a stream count for a client.
    #[inline]
    pub fn count_in(&mut self, slot: Slot, held: &HeldBytes) {
        self.streams[slot].inbox.count_in(held);
    }

    /// Drops what the stream has received, and what it receives later.
    pub fn drop_receiver(&mut self, slot: Slot) {
        let stream = &mut self.streams[slot];
        (stream.has_receiver, stream.reader, stream.trailers) = (false, None, None);
        stream.heads = Default::default();
        let unread = std::mem::take(&mut stream.inbox).len();
        if let Some(growth) = stream.growth.take() {
            self.release_window(&growth);
        }
        self.return_to_connection(unread);
        self.settle(slot);
    }
}

fn poll_failure(stream: &mut Stream, cx: &Context<'_>) -> Poll<Error> {
    if let Some(error) = stream.failure {
        return Poll::Ready(error);
    }
    register(&mut stream.reader, cx.waker());
    Poll::Pending
}
