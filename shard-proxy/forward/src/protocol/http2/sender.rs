//! Sends a body to a peer of HTTP/2 or HTTP/3, at the pace of its window.

use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use http::HeaderMap;
use http_body::Body;
use shard_proxy_http2::{Error, Reason};
use shard_proxy_table::head::response;

use crate::protocol::http1::BodyError;

/// The sending half of a stream of HTTP/2 or HTTP/3. Each method does nothing after the end or the failure of the stream.
pub(crate) trait SendHalf {
    /// Sends an interim or the final head. `length` is for a head without `content-length`.
    fn send_response(&self, parts: &response::Parts, length: Option<u64>, is_last: bool);

    fn reset(&self, reason: Reason);

    /// Ready when the stream was reset, or its connection has ended. The task is also woken when [`SendHalf::has_room`] changes.
    fn poll_failure(&self, cx: &Context<'_>) -> Poll<()>;

    /// Ready when the peer sends nothing more. Only after the end of the shard's message.
    fn poll_received_all(&self, cx: &Context<'_>) -> Poll<()>;

    fn has_received_all(&self) -> bool;

    /// Ready when the connection has the end of the message, with whether it has lost a part instead. Only after that end.
    fn poll_sent(&self, cx: &Context<'_>) -> Poll<Result<(), ()>>;

    /// Whether the stream has waited only for its part of a connection that makes progress. In HTTP/2, it waits for the socket instead.
    fn has_waited_for_others(&self) -> bool {
        false
    }

    fn is_sending(&self) -> bool;

    fn has_room(&self) -> bool;

    fn send_data(&self, piece: Bytes, is_last: bool);

    fn send_end(&self, trailers: Option<HeaderMap>);
}

/// A body on its way.
pub(crate) struct BodySender<B> {
    body: B,
    /// A piece that waits until the stream has room.
    piece: Option<Bytes>,
}

impl<B: Body<Data = Bytes, Error = BodyError> + Unpin> BodySender<B> {
    pub(crate) fn new(body: B) -> Self {
        Self { body, piece: None }
    }

    pub(crate) fn body(&mut self) -> &mut B {
        &mut self.body
    }

    /// Whether it has failed with a piece that the stream has not taken.
    pub(crate) fn has_piece(&self) -> bool {
        self.piece.is_some()
    }

    /// Ready when the whole body is passed to the connection, or when either side has failed. A failed body resets the stream.
    #[inline]
    pub(crate) fn poll(&mut self, cx: &mut Context<'_>, stream: &impl SendHalf) -> Poll<()> {
        while stream.is_sending() {
            if self.poll_step(cx, stream).is_pending() {
                return stream.poll_failure(cx);
            }
        }
        Poll::Ready(())
    }

    #[inline]
    fn poll_step(&mut self, cx: &mut Context<'_>, stream: &impl SendHalf) -> Poll<()> {
        if self.piece.is_some() && !stream.has_room() {
            return Poll::Pending;
        }
        if let Some(piece) = self.piece.take() {
            stream.send_data(piece, self.body.is_end_stream());
            return Poll::Ready(());
        }
        match ready!(Pin::new(&mut self.body).poll_frame(cx)) {
            Some(Ok(frame)) => match frame.into_data() {
                Ok(piece) => self.piece = Some(piece).filter(|piece| !piece.is_empty()),
                Err(frame) => stream.send_end(frame.into_trailers().ok()),
            },
            Some(Err(error)) => stream.reset(reset_reason(&error)),
            None => stream.send_end(None),
        }
        Poll::Ready(())
    }
}

/// Passes the reason of the other side's reset on, so that a cancelled gRPC call stays a cancelled one.
fn reset_reason(error: &BodyError) -> Reason {
    let reason = match error {
        BodyError::Broken(source) => source.downcast_ref().copied().and_then(Error::reason),
        _ => None,
    };
    // With NO_ERROR, the receiver could take a part for the whole.
    let failure = reason.filter(|reason| *reason != Reason::NO_ERROR);
    failure.unwrap_or(Reason::INTERNAL_ERROR)
}
