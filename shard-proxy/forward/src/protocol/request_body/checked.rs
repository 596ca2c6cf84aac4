//! A body that filters can limit, or read before the endpoint does.

use std::future::poll_fn;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::{Buf, Bytes};
use http_body::{Body, Frame};

use super::{BodyState, Buffer, PrefixCopy, Progress, RequestBody, TeeBody};
use crate::base::cause::Cause;
use crate::base::reuse::ReusedRc;
use crate::protocol::http1::{BodyError, Length};
use crate::tenancy::quota::QuotaPart;

/// The body of a client. Its trailers are dropped: no filter has checked them, and some servers merge them into the headers.
pub(crate) struct CheckedBody {
    source: RequestBody,
    /// The start of the data, from [`CheckedBody::buffer`] until it is sent.
    buffered: Option<Bytes>,
    /// The rest of the piece with which the buffer became full.
    overflow: Bytes,
    received_bytes: u64,
    bytes_max: u64,
    has_source_ended: bool,
    /// Whether any filter has checked the request.
    drops_trailers: bool,
}

impl CheckedBody {
    pub(crate) fn new(source: RequestBody) -> Self {
        Self {
            has_source_ended: source.is_end_stream(),
            source,
            buffered: None,
            overflow: Bytes::new(),
            received_bytes: 0,
            bytes_max: u64::MAX,
            drops_trailers: false,
        }
    }

    /// The body for the endpoint. If no filter has checked the request, it is the original one.
    pub(crate) fn into_body(self) -> RequestBody {
        match self.source {
            RequestBody::Empty => RequestBody::Empty,
            source if !self.drops_trailers => source,
            _ => RequestBody::Checked(Box::new(self)),
        }
    }

    pub(crate) fn drop_trailers(&mut self) {
        self.drops_trailers = true;
    }

    /// Sets a limit. A body of unknown length breaks when it exceeds the limit, so the endpoint gets no complete request.
    ///
    /// # Errors
    /// If the body is known to be larger.
    pub(crate) fn limit(&mut self, bytes_max: u64) -> Result<(), Cause> {
        self.drop_trailers();
        self.bytes_max = self.bytes_max.min(bytes_max);
        let bytes = self.source.size_hint().lower().max(self.received_bytes);
        (bytes <= self.bytes_max)
            .then_some(())
            .ok_or(Cause::BodyTooLarge)
    }

    /// Receives the first `bytes_max` bytes, and returns all that this call and earlier ones have received. After [`CheckedBody::limit`] with the
    /// same number, that is the whole body.
    ///
    /// # Errors
    /// If the body is too large or broken, or if the client is too slow. If `memory` cannot grow; the body can then still be sent.
    pub(crate) async fn buffer(
        &mut self,
        bytes_max: u64,
        memory: QuotaPart,
    ) -> Result<Bytes, Cause> {
        self.drop_trailers();
        let earlier = self.buffered.clone().unwrap_or_default();
        let bytes_max = self
            .source
            .size_hint()
            .exact()
            .unwrap_or(u64::MAX)
            .min(bytes_max) as usize;
        let needs_more = !self.is_fully_buffered() && earlier.len() <= bytes_max;
        let Some(progress) = self.progress().filter(|_| needs_more) else {
            return Ok(earlier);
        };
        let mut buffer = Buffer::new(memory, bytes_max);
        buffer.push(&earlier)?;
        let filled = self.fill(&mut buffer, &progress).await;
        let bytes = self.buffered.insert(buffer.freeze());
        filled.map(|()| bytes.clone())
    }

    /// Receives data until the body ends, or until a byte does not fit.
    async fn fill(&mut self, buffer: &mut Buffer, progress: &Progress) -> Result<(), Cause> {
        loop {
            let fitting = self.overflow.len().min(buffer.room());
            buffer.push(&self.overflow[..fitting])?;
            self.overflow.advance(fitting);
            if !self.overflow.is_empty() {
                return Ok(());
            }
            // An empty piece still holds its allocation.
            self.overflow = Bytes::new();
            if self.has_source_ended {
                return Ok(());
            }
            let data = tokio::select! {
                biased;
                data = poll_fn(|cx| self.poll_source(cx)) => data,
                () = progress.stalls() => return Err(Cause::ClientTimeout),
            };
            self.overflow =
                data.map_err(|_| progress.failure().unwrap_or(Cause::DownstreamClosed))?;
        }
    }

    /// Copies the start of the body into `prefix` while it passes, without a delay or a change.
    /// `waiting` counts the bytes until the copy takes them.
    ///
    /// # Errors
    /// If the memory has no room for the bytes that have been received.
    pub(crate) fn copy_prefix(
        &mut self,
        prefix: Buffer,
        waiting: QuotaPart,
    ) -> Result<PrefixCopy, Cause> {
        let received = [self.buffered.as_deref().unwrap_or_default(), &self.overflow];
        let rest = (!self.has_source_ended).then(|| {
            let mut tee = TeeBody::new(std::mem::replace(&mut self.source, RequestBody::Empty));
            let (rest, _) = tee.copy(waiting);
            self.source = RequestBody::Tee(Box::new(tee));
            rest
        });
        PrefixCopy::new(prefix, received, rest)
    }

    /// Whether [`CheckedBody::buffer`] has returned the whole body.
    pub(crate) fn is_fully_buffered(&self) -> bool {
        self.has_source_ended && self.overflow.is_empty()
    }

    pub(crate) fn progress(&self) -> Option<ReusedRc<Progress>> {
        self.source.progress()
    }

    pub(crate) fn length(&self) -> Length {
        self.source.length()
    }

    pub(super) fn is_end_stream(&self) -> bool {
        self.is_fully_buffered() && self.buffered.is_none()
    }

    pub(super) fn poll_frame(
        &mut self,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        let mut data = self.buffered.take().unwrap_or_default();
        if data.is_empty() {
            data = std::mem::take(&mut self.overflow);
        }
        while data.is_empty() && !self.has_source_ended {
            data = ready!(self.poll_source(cx))?;
        }
        Poll::Ready((!data.is_empty()).then(|| Ok(Frame::data(data))))
    }

    /// Returns no bytes for trailers and at the end.
    fn poll_source(&mut self, cx: &mut Context<'_>) -> Poll<Result<Bytes, BodyError>> {
        if self.received_bytes > self.bytes_max {
            return Poll::Ready(Err(BodyError::RequestBroken));
        }
        let frame = ready!(Pin::new(&mut self.source).poll_frame(cx)).transpose()?;
        let has_ended = frame.is_none() || self.source.is_end_stream();
        let data = frame
            .and_then(|frame| frame.into_data().ok())
            .unwrap_or_default();
        self.received_bytes += data.len() as u64;
        if self.received_bytes > self.bytes_max {
            if let Some(progress) = self.progress() {
                progress.state.set(BodyState::TooLarge);
            }
            return Poll::Ready(Err(BodyError::RequestBroken));
        }
        self.has_source_ended = has_ended;
        Poll::Ready(Ok(data))
    }
}
