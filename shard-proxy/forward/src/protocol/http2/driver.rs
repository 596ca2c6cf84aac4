//! Moves bytes between a socket and its session.

use std::future::poll_fn;
use std::io::{self, ErrorKind};
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::{Buf, BytesMut};
use shard_proxy_http2::{Error, Session};
use tokio::io::{AsyncRead, AsyncWrite};

use super::link::Link;
use crate::base::buffers;

/// Small frames, or KiB, that one turn receives; a new request counts as 16. Then the requests and the other connections run.
const TURN_BUDGET: usize = 256;
/// Room for one read, bytes.
const ROOM_BYTES: usize = 16 * 1024;

/// The socket of a connection. Dropping it ends all streams.
pub(crate) struct Driver<S> {
    link: Rc<Link>,
    stream: S,
    /// Received bytes that are not handled yet.
    input: BytesMut,
}

impl<S: AsyncRead + AsyncWrite + Unpin> Driver<S> {
    /// `input` contains the bytes that were received before.
    pub(crate) fn new(link: Rc<Link>, stream: S, input: BytesMut) -> Self {
        Self {
            link,
            stream,
            input,
        }
    }

    pub(crate) fn stream(&mut self) -> &mut S {
        &mut self.stream
    }

    /// Receives and sends what the socket permits. Ready when the connection has failed, or has finished and sent everything.
    pub(crate) fn poll(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), Error>> {
        let session = &mut *self.link.session_mut();
        session.begin_turn(cx.waker());
        let (stream, input) = (&mut self.stream, &mut self.input);
        let mut budget = TURN_BUDGET;
        if let Poll::Ready(error) =
            poll_receive(cx, session, stream, input, &mut budget, &self.link)
        {
            session.fail(Error::Closed(error));
        }
        if let Some(error) = session.failure() {
            return Poll::Ready(Err(error));
        }
        let was_paused = session.is_input_paused();
        let sent = poll_send(cx, session, stream, &self.link);
        session.end_turn();
        match sent {
            // The peer has closed the connection, but its last frames are not read yet. The next turn is already requested.
            Poll::Ready(Err(error))
                if budget == 0
                    && matches!(
                        error.kind(),
                        ErrorKind::BrokenPipe | ErrorKind::ConnectionReset
                    ) => {}
            Poll::Ready(Err(error)) => {
                let error = Error::Closed(error.kind());
                session.fail(error);
                return Poll::Ready(Err(error));
            }
            Poll::Ready(Ok(())) if session.is_finished() => return Poll::Ready(Ok(())),
            _ if was_paused && !session.is_input_paused() => cx.waker().wake_by_ref(),
            _ => {}
        }
        Poll::Pending
    }

    /// Sends the last frames and the end of the stream, if the socket accepts them within `limit`. The socket stays open.
    pub(crate) async fn shut_down(&mut self, limit: Duration) {
        self.link.session_mut().write_last_go_away();
        let closing = poll_fn(|cx| {
            ready!(poll_send(
                cx,
                &mut self.link.session_mut(),
                &mut self.stream,
                &self.link,
            ))?;
            Pin::new(&mut self.stream).poll_shutdown(cx)
        });
        let _ = tokio::time::timeout(limit, closing).await;
    }

    /// Discards the next bytes, and returns their number; 0 if the peer has closed the connection.
    pub(crate) fn poll_discard(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<usize>> {
        self.input.clear();
        buffers::poll_receive(cx, &mut self.stream, &mut self.input, ROOM_BYTES)
    }
}

impl<S> Drop for Driver<S> {
    fn drop(&mut self) {
        let session = &mut *self.link.session_mut();
        session.fail(Error::Closed(ErrorKind::BrokenPipe));
        session.release_buffers();
        buffers::release(std::mem::take(&mut self.input));
    }
}

/// Ready when the stream has ended or failed.
fn poll_receive<S: AsyncRead + Unpin>(
    cx: &mut Context<'_>,
    session: &mut Session,
    stream: &mut S,
    input: &mut BytesMut,
    budget: &mut usize,
    link: &Link,
) -> Poll<ErrorKind> {
    loop {
        let handled = session.receive(input, budget);
        input.advance(handled);
        if *budget == 0 {
            cx.waker().wake_by_ref();
            return Poll::Pending;
        }
        if session.failure().is_some() || session.is_input_paused() {
            return Poll::Pending;
        }
        match ready!(buffers::poll_receive(cx, stream, input, ROOM_BYTES)) {
            Ok(0) => return Poll::Ready(ErrorKind::UnexpectedEof),
            Ok(_) => session.set_age(link.heard(session.role())),
            Err(error) => return Poll::Ready(error.kind()),
        }
    }
}

/// Ready when the socket has accepted all that the peer's windows permit. It also flushes without new bytes, because the stream of a client
/// reports that to the bodies that wait.
fn poll_send<S: AsyncWrite + Unpin>(
    cx: &mut Context<'_>,
    session: &mut Session,
    stream: &mut S,
    link: &Link,
) -> Poll<io::Result<()>> {
    loop {
        let unsent = session.unsent();
        if unsent.is_empty() {
            return Pin::new(stream).poll_flush(cx);
        }
        match ready!(Pin::new(&mut *stream).poll_write(cx, unsent))? {
            0 => return Poll::Ready(Err(ErrorKind::WriteZero.into())),
            count => {
                session.sent(count);
                link.unread_bytes.update(|bytes| bytes + count as u64);
            }
        }
    }
}
