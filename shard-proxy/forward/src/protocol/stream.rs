//! The client's byte stream, with a limit for clients that stop reading.

use std::future::{Future, poll_fn};
use std::io;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::BytesMut;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Instant, Sleep};

use crate::base::buffers::poll_receive;
use crate::protocol::http2::PREFACE;
use crate::protocol::pipe::Pipe;
use crate::protocol::streams::Streams;
use crate::protocol::transport::{HttpVersion, Transport};
use crate::tenancy::throttle::Throttle;

/// Room for the first read, bytes.
const FIRST_READ_BYTES: usize = 4096;

/// Minimum pace at which an HTTP/1.1 client must read a response that waits for it. HTTP/2 has its own limit for each stream.
const PACE_BYTES_PER_SEC: u32 = 4096;

/// No HTTP/1.1 method is named PRI, so the start of the preface identifies HTTP/2.
const PREFACE_START: usize = 4;

/// Maximum size of a write that contains only control frames, such as two PINGs. Such a write does not show that the client
/// reads its responses.
const CONTROL_BYTES: usize = 64;

/// Reads a client's first bytes until they distinguish HTTP/2 from HTTP/1.1. For HTTP/2 it reads the whole preface,
/// so that the time for a first head covers it. `None` if the client ends earlier.
///
/// The caller must limit the time.
pub(crate) async fn first_bytes<S: AsyncRead + Unpin>(
    stream: &mut S,
) -> io::Result<Option<(BytesMut, HttpVersion)>> {
    let mut bytes = BytesMut::new();
    loop {
        if poll_fn(|cx| poll_receive(cx, stream, &mut bytes, FIRST_READ_BYTES)).await? == 0 {
            return Ok(None);
        }
        let compared = bytes.len().min(PREFACE.len());
        if bytes[..compared] != PREFACE[..compared] {
            let spoken =
                if compared > PREFACE_START && bytes[..PREFACE_START] == PREFACE[..PREFACE_START] {
                    HttpVersion::Http2 // but malformed: it gets GOAWAY
                } else {
                    HttpVersion::Http1
                };
            return Ok(Some((bytes, spoken)));
        }
        if compared == PREFACE.len() {
            return Ok(Some((bytes, HttpVersion::Http2)));
        }
    }
}

/// A client's stream. A write that waits longer than the limit fails, because a client that does not read occupies buffers and
/// a connection to an endpoint.
pub(crate) struct ClientStream {
    inner: Transport,
    /// How long a write can wait. A `Duration` would add 8 bytes to each connection.
    limit_ms: u64,
    /// `None` until a write must wait, which most connections never do.
    waits: Option<Box<Waits>>,
    reads: Throttle,
    writes: Throttle,
    /// Streams of an HTTP/2 connection, which depend on the progress of writes.
    streams: Option<Rc<Streams>>,
}

/// The waits of writes for a client.
struct Waits {
    /// Reset at each first wait after a write.
    timer: Pin<Box<Sleep>>,
    is_waiting: bool,
    pace: Pace,
}

/// How long a client may hold up writes. Bytes that it accepts add time at the minimum pace, up to the limit. So a client that reads a few
/// bytes now and then runs out of time.
#[derive(Debug, Default)]
struct Pace {
    accepted_bytes: u64,
    /// When the last wait ended.
    ended: Option<Instant>,
    /// When the time is over, if the client holds up writes until then.
    until: Option<Instant>,
}

impl Pace {
    fn accepted(&mut self, written: &Poll<io::Result<usize>>) {
        if let Poll::Ready(Ok(count)) = written {
            self.accepted_bytes += *count as u64;
        }
    }

    /// Begins to wait, and returns the end of the time. `is_paced`: otherwise, each accepted byte restores the whole `limit`.
    fn wait(&mut self, limit: Duration, is_paced: bool) -> Instant {
        let now = Instant::now();
        let earned = Duration::from_secs(1)
            * u32::try_from(self.accepted_bytes).unwrap_or(u32::MAX)
            / PACE_BYTES_PER_SEC;
        self.accepted_bytes = 0;
        let full = now + limit;
        let until = match (self.until, self.ended) {
            (Some(until), Some(ended)) if is_paced => (until + (now - ended) + earned).min(full),
            _ => full,
        };
        self.until = Some(until);
        until
    }
}

impl ClientStream {
    pub(crate) fn new(inner: Transport, limit: Duration) -> Self {
        Self {
            inner,
            limit_ms: limit.as_millis().try_into().unwrap_or(u64::MAX),
            waits: None,
            reads: Throttle::default(),
            writes: Throttle::default(),
            streams: None,
        }
    }

    pub(crate) fn reset_on_close(&self) {
        self.inner.reset_on_close();
    }

    /// The stream without its limit.
    pub(crate) fn transport(&mut self) -> &mut Transport {
        &mut self.inner
    }

    /// Reports the progress of writes to `streams`.
    pub(crate) fn reporting_to(mut self, streams: Rc<Streams>) -> Self {
        self.streams = Some(streams);
        self
    }

    fn count_written(&mut self, written: &Poll<io::Result<usize>>) {
        if let Some(waits) = &mut self.waits {
            waits.pace.accepted(written);
        }
        if let Poll::Ready(Ok(count)) = written {
            self.writes.passed(*count);
        }
    }

    fn report(&self, written: &Poll<io::Result<usize>>) {
        let Some(streams) = &self.streams else {
            return;
        };
        match written {
            Poll::Ready(Ok(count)) if *count > CONTROL_BYTES => streams.wrote(),
            Poll::Ready(_) => {}
            Poll::Pending => streams.blocked(),
        }
    }

    /// Writes the last bytes before the shutdown. See [`Transport::poll_write_held`].
    pub(crate) fn poll_write_held(
        &mut self,
        cx: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        ready!(self.writes.poll_ready(cx));
        let written = self.inner.poll_write_held(cx, slices);
        self.count_written(&written);
        self.poll_limited(cx, written)
    }

    /// Whether it accepts the content of a pipe: TLS must encrypt it.
    pub(crate) fn can_splice(&self) -> bool {
        self.inner.can_splice()
    }

    /// Sends a part of the pipe's content. Only if [`ClientStream::can_splice`].
    pub(crate) fn poll_splice(
        &mut self,
        cx: &mut Context<'_>,
        pipe: &mut Pipe,
    ) -> Poll<io::Result<usize>> {
        ready!(self.writes.poll_ready(cx));
        let written = pipe.poll_drain(cx, self.inner.for_splice()?);
        self.count_written(&written);
        self.poll_limited(cx, written)
    }

    fn poll_limited<T>(
        &mut self,
        cx: &mut Context<'_>,
        written: Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        if written.is_ready() {
            if let Some(waits) = &mut self.waits
                && std::mem::take(&mut waits.is_waiting)
            {
                waits.pace.ended = Some(Instant::now());
            }
            return written;
        }
        let limit = Duration::from_millis(self.limit_ms);
        let waits = self.waits.get_or_insert_with(|| {
            Box::new(Waits {
                timer: Box::pin(tokio::time::sleep(limit)),
                is_waiting: false,
                pace: Pace::default(),
            })
        });
        if !waits.is_waiting {
            waits.is_waiting = true;
            let until = waits.pace.wait(
                crate::tenancy::scheduler::stall_limit(limit),
                self.streams.is_none(),
            );
            waits.timer.as_mut().reset(until);
        }
        ready!(waits.timer.as_mut().poll(cx));
        Poll::Ready(Err(io::Error::new(
            io::ErrorKind::TimedOut,
            "client does not read",
        )))
    }
}

impl AsyncRead for ClientStream {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        ready!(this.reads.poll_ready(cx));
        let before = buffer.filled().len();
        let read = Pin::new(&mut this.inner).poll_read(cx, buffer);
        this.reads.passed(buffer.filled().len() - before);
        read
    }
}

impl AsyncWrite for ClientStream {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let this = self.get_mut();
        ready!(this.writes.poll_ready(cx));
        let written = Pin::new(&mut this.inner).poll_write(cx, bytes);
        this.count_written(&written);
        this.report(&written);
        this.poll_limited(cx, written)
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let this = self.get_mut();
        ready!(this.writes.poll_ready(cx));
        let written = Pin::new(&mut this.inner).poll_write_vectored(cx, slices);
        this.count_written(&written);
        this.report(&written);
        this.poll_limited(cx, written)
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        let flushed = Pin::new(&mut this.inner).poll_flush(cx);
        if let Some(streams) = &this.streams {
            match flushed {
                Poll::Ready(_) => streams.flushed(),
                Poll::Pending => streams.blocked(),
            }
        }
        this.poll_limited(cx, flushed)
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        let ended = Pin::new(&mut this.inner).poll_shutdown(cx);
        this.poll_limited(cx, ended)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_reader_regains_a_second_for_each_4096_bytes() {
        let (mut pace, limit) = (Pace::default(), Duration::from_secs(60));
        let first = pace.wait(limit, true);
        tokio::time::advance(limit / 2).await;
        pace.accepted(&Poll::Ready(Ok(8192)));
        pace.ended = Some(Instant::now());
        assert_eq!(pace.wait(limit, true) - first, Duration::from_secs(2));
    }
}
