//! Receives the bodies of HTTP/1.1 messages.

use std::io::ErrorKind;
use std::task::{Context, Poll, ready};

use bytes::{Bytes, BytesMut};
use http_body::Frame;
use tokio::io::AsyncRead;

use crate::base::buffers::poll_receive;
use crate::protocol::http1::{BodyError, Decoded, Decoder};

/// Maximum room for a piece of a body, bytes. More was slower in measurements.
const ROOM_BYTES_MAX: usize = 32 * 1024;

/// Receives the next frame of an HTTP/1.1 body. Bytes after the body remain in `input`.
pub(crate) fn poll_body<S: AsyncRead + Unpin>(
    cx: &mut Context<'_>,
    stream: &mut S,
    input: &mut BytesMut,
    body: &mut Decoder,
) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
    loop {
        match body.decode(input)? {
            Decoded::Frame(frame) => return Poll::Ready(Some(Ok(frame))),
            Decoded::End => return Poll::Ready(None),
            Decoded::Partial => {}
        }
        let room = body.room(ROOM_BYTES_MAX);
        let received = match ready!(poll_receive(cx, stream, input, room)) {
            // Many servers close TLS without its alert. The decoder still notices a body that is shorter than its framing says.
            Err(error) if error.kind() == ErrorKind::UnexpectedEof => 0,
            received => received.map_err(BodyError::broken)?,
        };
        if received == 0 {
            // Not `Malformed`: the sender broke the body off, and has not violated the coding.
            body.connection_ended().map_err(BodyError::broken)?;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::pin::Pin;
    use std::task::Waker;

    use tokio::io::ReadBuf;

    use super::*;
    use crate::protocol::http1::Length;

    /// As rustls reports a connection that ends without `close_notify`.
    struct ClosedWithoutAlert;

    impl AsyncRead for ClosedWithoutAlert {
        fn poll_read(
            self: Pin<&mut Self>,
            _: &mut Context<'_>,
            _: &mut ReadBuf<'_>,
        ) -> Poll<std::io::Result<()>> {
            Poll::Ready(Err(ErrorKind::UnexpectedEof.into()))
        }
    }

    #[test]
    fn a_close_without_an_alert_completes_only_a_body_that_ends_with_the_connection() {
        for length in [Length::CloseDelimited, Length::Known(1), Length::Chunked] {
            let cx = &mut Context::from_waker(Waker::noop());
            let (mut input, mut body) = (BytesMut::new(), Decoder::new(length));
            let frame = poll_body(cx, &mut ClosedWithoutAlert, &mut input, &mut body);
            match length {
                Length::CloseDelimited => assert!(matches!(frame, Poll::Ready(None))),
                _ => assert!(matches!(frame, Poll::Ready(Some(Err(_))))),
            }
        }
    }
}
