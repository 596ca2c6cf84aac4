//! The body of a message from an HTTP/2 peer.

use std::task::{Context, Poll, ready};

use bytes::Bytes;
use http_body::Frame;
use shard_proxy_http2::{Error, HeldBytes};

use super::link::Receiver;
use crate::protocol::http1::BodyError;

/// A body that is being received. Its peer gets more window when a piece is taken.
pub(crate) struct ReceivedBody {
    stream: Receiver,
    /// Bytes that are missing, if the message states its length.
    remaining: Option<u64>,
}

impl ReceivedBody {
    pub(crate) fn new(stream: Receiver, length: Option<u64>) -> Self {
        Self {
            stream,
            remaining: length,
        }
    }

    /// Receives the next frame.
    pub(crate) fn poll_frame(
        &mut self,
        cx: &Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        let frame = ready!(self.stream.poll_frame(cx));
        if let (Some(Ok(frame)), Some(remaining)) = (&frame, &mut self.remaining) {
            *remaining = remaining.saturating_sub(frame.data_ref().map_or(0, Bytes::len) as u64);
        }
        Poll::Ready(frame).map_err(|error| match error {
            Error::Limit(_) => BodyError::Http2Limit,
            error => BodyError::broken(error),
        })
    }

    pub(crate) fn is_end_stream(&self) -> bool {
        self.stream.is_read()
    }

    pub(crate) fn has_arrived(&self) -> bool {
        self.stream.has_received_all()
    }

    /// The number of bytes that are missing, if it is known.
    pub(crate) fn remaining(&self) -> Option<u64> {
        self.remaining
    }

    /// Makes the data that waits in it count for a client.
    pub(crate) fn count_in(&self, held: &HeldBytes) {
        self.stream.count_in(held);
    }
}
