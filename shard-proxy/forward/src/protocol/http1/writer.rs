//! Writes a message to a stream while its body arrives.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::{Bytes, BytesMut};
use http_body::Body;
use tokio::io::AsyncWrite;
use tokio::task::coop::poll_proceed;

use super::body_error::BodyError;
use super::encoder::Encoder;
use super::framing::Length;
use super::output::Output;
use crate::protocol::pipe::Pipe;
use crate::protocol::tcp_socket::TcpSocket;
use crate::protocol::transport::Transport;

/// Minimum rest of a body for which a pipe pays off, bytes.
const SPLICED_MIN: u64 = 32 * 1024;

/// The body of a message.
pub(crate) trait MessageBody: Body<Data = Bytes, Error = BodyError> + Unpin {
    /// Whether its next bytes can come through a pipe.
    fn can_splice(&self) -> bool {
        false
    }

    /// Moves the next bytes into an empty pipe. Only called if [`MessageBody::can_splice`].
    fn poll_splice(
        &mut self,
        _cx: &mut Context<'_>,
        _pipe: &mut Pipe,
    ) -> Poll<Result<usize, BodyError>> {
        Poll::Ready(Ok(0))
    }
}

/// The receiver of a message.
pub(crate) trait MessageStream: AsyncWrite + Unpin {
    /// Whether it accepts the content of a pipe.
    fn can_splice(&self) -> bool;

    /// Sends a part of the pipe's content.
    fn poll_splice(&mut self, cx: &mut Context<'_>, pipe: &mut Pipe) -> Poll<io::Result<usize>>;

    /// The next writes contain all that is left of the message.
    fn expect_end(&mut self) {}
}

impl MessageStream for Transport {
    fn can_splice(&self) -> bool {
        Transport::can_splice(self)
    }

    fn poll_splice(&mut self, cx: &mut Context<'_>, pipe: &mut Pipe) -> Poll<io::Result<usize>> {
        pipe.poll_drain(cx, self.for_splice()?)
    }
}

impl MessageStream for TcpSocket {
    fn can_splice(&self) -> bool {
        true
    }

    fn poll_splice(&mut self, cx: &mut Context<'_>, pipe: &mut Pipe) -> Poll<io::Result<usize>> {
        pipe.poll_drain(cx, self)
    }
}

/// A message that is being written. The short body of a message is sent together with its head.
#[derive(Debug)]
pub(crate) struct MessageWriter<B> {
    output: Output,
    encoder: Encoder,
    /// `None` when it has ended.
    body: Option<B>,
    /// Transfers the rest of a long body.
    pipe: Option<Pipe>,
}

/// A message was not written completely.
#[derive(Debug)]
pub(crate) enum WriteError {
    /// Its body failed, or contradicts its head.
    Body(BodyError),
    /// The receiver does not accept it.
    Stream(io::Error),
}

impl<B: MessageBody> MessageWriter<B> {
    /// `write_head` writes the head. It must state `length`.
    pub(crate) fn new(length: Length, body: B, write_head: impl FnOnce(&mut BytesMut)) -> Self {
        let mut output = Output::default();
        write_head(output.buffer());
        Self {
            output,
            encoder: Encoder::new(length),
            body: Some(body),
            pipe: None,
        }
    }

    /// The body, until it has ended.
    pub(crate) fn body(&mut self) -> Option<&mut B> {
        self.body.as_mut()
    }

    /// Writes what the body provides and the stream accepts. Ready when the whole message is written.
    pub(crate) fn poll<S: MessageStream>(
        &mut self,
        cx: &mut Context<'_>,
        stream: &mut S,
    ) -> Poll<Result<(), WriteError>> {
        loop {
            ready!(self.poll_splice(cx, stream))?;
            let body = self.poll_fill(cx);
            if self.body.is_none() {
                stream.expect_end();
            }
            let written = self.output.poll_write(cx, stream);
            // The receiver gets what arrived before the failure, if it accepts this at once.
            let body = body.map_err(WriteError::Body)?;
            ready!(written).map_err(WriteError::Stream)?;
            if body.is_pending() || self.body.is_none() {
                let flushed = Pin::new(&mut *stream).poll_flush(cx);
                ready!(flushed).map_err(WriteError::Stream)?;
                return body.map(Ok);
            }
        }
    }

    /// Writes what had arrived before [`WriteError::Body`].
    pub(crate) fn poll_rest<S: MessageStream>(
        &mut self,
        cx: &mut Context<'_>,
        stream: &mut S,
    ) -> Poll<io::Result<()>> {
        ready!(self.output.poll_write(cx, stream))?;
        Pin::new(stream).poll_flush(cx)
    }

    /// Transfers the rest of a long body, if body and stream can do this without a copy.
    fn poll_splice<S: MessageStream>(
        &mut self,
        cx: &mut Context<'_>,
        stream: &mut S,
    ) -> Poll<Result<(), WriteError>> {
        let Some(body) = &mut self.body else {
            return Poll::Ready(Ok(()));
        };
        if self.pipe.is_none()
            && self.encoder.missing() >= Some(SPLICED_MIN)
            && self.output.is_empty()
            && body.can_splice()
            && stream.can_splice()
        {
            self.pipe = Pipe::acquire();
        }
        while let Some(pipe) = &mut self.pipe {
            if !pipe.is_empty() {
                ready!(stream.poll_splice(cx, pipe)).map_err(WriteError::Stream)?;
            } else if body.can_splice() {
                let count = ready!(body.poll_splice(cx, pipe)).map_err(WriteError::Body)?;
                self.encoder.spliced(count);
            } else if let Some(pipe) = self.pipe.take() {
                pipe.release();
            }
        }
        Poll::Ready(Ok(()))
    }

    /// Encodes frames while there is room for them. Pending if the body has no more frames at the moment.
    fn poll_fill(&mut self, cx: &mut Context<'_>) -> Result<Poll<()>, BodyError> {
        while let Some(body) = &mut self.body
            && self.output.has_room()
        {
            // A body can consist of very small chunks. Other connections must not wait for all that were received.
            match poll_proceed(cx) {
                Poll::Ready(budget) => budget.made_progress(),
                Poll::Pending => return Ok(Poll::Pending),
            }
            let encoded = match Pin::new(body).poll_frame(cx) {
                Poll::Pending => return Ok(Poll::Pending),
                Poll::Ready(Some(frame)) => self.encoder.encode(frame?, &mut self.output),
                Poll::Ready(None) => {
                    self.encoder.end(&mut self.output)?;
                    self.body = None;
                    return Ok(Poll::Ready(()));
                }
            };
            encoded?;
        }
        Ok(Poll::Ready(()))
    }
}
