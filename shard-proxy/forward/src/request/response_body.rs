//! The body of a response: frame by frame, at the client's pace, with sanitized trailers.

mod compressor;

use std::future::Future;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::thread::LocalKey;
use std::time::{Duration, Instant};

use bytes::{Buf, Bytes};
use http::HeaderMap;
use http_body::{Body, Frame, SizeHint};
use tokio::time::Sleep;

pub(crate) use self::compressor::Compressor;
use crate::base::cause::Cause;
use crate::base::reuse::{FreeList, Reusable, Reused, ReusedRc};
use crate::base::timer::Timer;
use crate::protocol::http1::{BodyError, MessageBody};
use crate::protocol::pipe::Pipe;
use crate::protocol::request_body::{Progress, sanitize};
use crate::protocol::streams::Stream;
use crate::protocol::{grpc, http2};
use crate::request::record::RequestRecord;
use crate::upstream::{EndpointBody, SwitchedEndpoint};

/// The body that the client receives.
pub(crate) struct ResponseBody {
    kind: Kind,
    /// Logged when the body is dropped: after its last byte, or when the client disconnects.
    record: Option<Reused<RequestRecord>>,
    /// HTTP/2 only: tracks data that waits for the client's window.
    stream: Option<ReusedRc<Stream>>,
}

enum Kind {
    Full(Option<Bytes>),
    Upstream(Reused<Upstream>),
}

struct Upstream {
    /// `None` when it has ended or failed.
    body: Option<EndpointBody>,
    /// Progress of the request body, if it may not be complete.
    upload: Option<ReusedRc<Progress>>,
    /// Longest time without a byte, if there is a limit.
    idle: Option<Duration>,
    /// Created when the endpoint sends nothing, then reset.
    idle_timer: Option<Timer>,
    /// End of the limit of the request or of its attempt.
    deadline: Option<Pin<Box<Sleep>>>,
    compressor: Option<Box<Compressor>>,
}

thread_local! {
    static UPSTREAMS: FreeList = const { FreeList::new() };
}

impl Reusable for Upstream {
    const FREE: &'static LocalKey<FreeList> = &UPSTREAMS;
}

/// Time limits of a response's body.
pub(crate) struct BodyLimits {
    /// Progress of the request body, which also resets the idle timeout.
    pub(crate) upload: Option<ReusedRc<Progress>>,
    /// Longest time without a byte from the endpoint; `None` for no limit.
    pub(crate) idle: Option<Duration>,
    /// Deadline of the complete body.
    pub(crate) until: Option<Instant>,
}

impl ResponseBody {
    pub(crate) fn empty() -> Self {
        Self {
            kind: Kind::Full(None),
            record: None,
            stream: None,
        }
    }

    pub(crate) fn full(bytes: Bytes) -> Self {
        Self {
            kind: Kind::Full((!bytes.is_empty()).then_some(bytes)),
            record: None,
            stream: None,
        }
    }

    /// A body from an endpoint. Its connection is free once the body has ended.
    pub(crate) fn upstream(body: EndpointBody, limits: BodyLimits) -> Self {
        let deadline = limits
            .until
            .map(|at| Box::pin(tokio::time::sleep_until(at.into())));
        Self {
            kind: Kind::Upstream(Reused::new(Upstream {
                body: Some(body),
                upload: limits.upload,
                idle: limits.idle,
                idle_timer: None,
                deadline,
                compressor: None,
            })),
            record: None,
            stream: None,
        }
    }

    /// The request's record and the connection to the endpoint, if the endpoint has switched to another protocol.
    pub(crate) fn into_switched(mut self) -> Option<(Reused<RequestRecord>, SwitchedEndpoint)> {
        let Kind::Upstream(upstream) = &mut self.kind else {
            return None;
        };
        Some((self.record.take()?, upstream.body.take()?.into_switched()?))
    }

    /// Whether it streams from an endpoint.
    pub(crate) fn is_from_endpoint(&self) -> bool {
        matches!(self.kind, Kind::Upstream(_))
    }

    /// Whether trailers can follow although its length is known.
    pub(crate) fn is_from_http2(&self) -> bool {
        matches!(&self.kind, Kind::Upstream(upstream) if matches!(upstream.body, Some(EndpointBody::Http2 { .. })))
    }

    /// Compresses a body that [`ResponseBody::is_from_endpoint`].
    pub(crate) fn compress(&mut self, compressor: Compressor) {
        if let Kind::Upstream(upstream) = &mut self.kind {
            upstream.compressor = Some(Box::new(compressor));
        }
    }

    /// Attaches the request's record.
    pub(crate) fn record(&mut self, record: Reused<RequestRecord>) {
        self.record = Some(record);
    }

    /// Lets the connection end the stream, because this body is not polled while the client's window is closed.
    #[inline]
    pub(crate) fn watched(mut self, stream: ReusedRc<Stream>) -> Self {
        let deadline = match &self.kind {
            Kind::Full(_) => None,
            Kind::Upstream(upstream) => upstream.deadline.as_ref().map(|at| at.deadline().into()),
        };
        stream.response_begun(deadline);
        self.stream = Some(stream);
        self
    }

    /// Ready when the time limit of the request is over. For clients that read slowly, because only [`Body::poll_frame`] checks it
    /// otherwise.
    pub(crate) fn poll_deadline(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let expired = match &mut self.kind {
            Kind::Upstream(upstream) => match &mut upstream.deadline {
                Some(deadline) => deadline.as_mut().poll(cx),
                None => Poll::Pending,
            },
            Kind::Full(_) => Poll::Pending,
        };
        if let Some(record) = &mut self.record {
            record.is_timeout_of_client |= expired.is_ready();
        }
        expired
    }

    fn failed(&mut self, error: &BodyError) {
        if let Some(record) = &mut self.record {
            // The client's own deadline is the usual end of a stream.
            record.is_timeout_of_client |= record.is_grpc;
        }
        let is_grpc = self.record.as_ref().is_some_and(|record| record.is_grpc);
        self.fail(match error {
            BodyError::Broken(source)
                if is_grpc && let Some(http2::Error::Reset(reason)) = source.downcast_ref() =>
            {
                grpc::cause_of_reset(*reason).unwrap_or(Cause::UpstreamTruncated)
            }
            BodyError::Broken(_) | BodyError::Malformed(_) => Cause::UpstreamTruncated,
            BodyError::TimedOut => Cause::UpstreamTimeout,
            BodyError::RequestBroken => Cause::DownstreamClosed,
            BodyError::RequestStalled => Cause::ClientTimeout,
            BodyError::Http2Limit => Cause::UpstreamLimit,
        });
    }

    /// The end of a gRPC response that has failed. A reset of the stream would not tell the client why.
    fn failure_trailers(&mut self) -> Option<HeaderMap> {
        let record = self.record.as_mut().filter(|record| record.is_grpc)?;
        let cause = record.cause?;
        let trailers = grpc::trailers(cause);
        record.status = Some(cause.status());
        record.received_trailers(&trailers);
        Some(trailers)
    }

    /// Records a failure, unless there was another one before.
    pub(crate) fn fail(&mut self, cause: Cause) {
        if let Some(record) = &mut self.record {
            record.cause.get_or_insert(cause);
        }
    }
}

impl MessageBody for ResponseBody {
    fn can_splice(&self) -> bool {
        match &self.kind {
            Kind::Full(_) => false,
            Kind::Upstream(upstream) => {
                upstream.body.as_ref().is_some_and(EndpointBody::can_splice)
                    && upstream.compressor.is_none()
            }
        }
    }

    fn poll_splice(
        &mut self,
        cx: &mut Context<'_>,
        pipe: &mut Pipe,
    ) -> Poll<Result<usize, BodyError>> {
        let Kind::Upstream(upstream) = &mut self.kind else {
            return Poll::Ready(Ok(0));
        };
        let received = upstream.poll_next(cx, |body, cx| body.poll_splice(cx, pipe).map(Some));
        let received = ready!(received).transpose().map(Option::unwrap_or_default);
        match &received {
            Ok(count) => {
                if let Some(record) = &mut self.record {
                    record.count_sent(*count);
                }
            }
            Err(error) => self.failed(error),
        }
        Poll::Ready(received)
    }
}

impl Body for ResponseBody {
    type Data = Bytes;
    type Error = BodyError;

    fn poll_frame(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        let this = self.get_mut();
        if let Some(stream) = &this.stream {
            // Responses of the proxy itself do not wait: they are short, and a waiting task takes more memory.
            if matches!(this.kind, Kind::Upstream(_)) {
                ready!(stream.poll_room(cx));
            }
            stream.body_polled();
            if let Some(record) = this
                .record
                .as_mut()
                .filter(|record| record.connection.throttles_bodies())
            {
                ready!(record.throttle.poll_ready(cx));
            }
        }
        let frame = match &mut this.kind {
            Kind::Full(bytes) => Poll::Ready(bytes.take().map(|bytes| Ok(Frame::data(bytes)))),
            Kind::Upstream(upstream) if upstream.compressor.is_some() => {
                upstream.poll_compressed(cx)
            }
            Kind::Upstream(upstream) => upstream.poll_frame(cx),
        };
        match &frame {
            Poll::Ready(Some(Ok(frame))) => {
                if let (Some(record), Some(data)) = (&mut this.record, frame.data_ref()) {
                    record.check_coding(data);
                    record.count_sent(data.remaining());
                }
                if let (Some(stream), Some(data)) = (&this.stream, frame.data_ref()) {
                    stream.body_returned(data.remaining() as u64);
                }
                if let (Some(record), Some(trailers)) = (&mut this.record, frame.trailers_ref()) {
                    record.received_trailers(trailers);
                }
            }
            Poll::Ready(Some(Err(error))) => {
                this.failed(error);
                if let Some(trailers) = this.failure_trailers() {
                    return Poll::Ready(Some(Ok(Frame::trailers(trailers))));
                }
            }
            _ => {}
        }
        frame
    }

    fn is_end_stream(&self) -> bool {
        match &self.kind {
            Kind::Full(bytes) => bytes.is_none(),
            Kind::Upstream(upstream) => match &upstream.compressor {
                None => upstream.body.is_none(),
                Some(compressor) => compressor.is_end_stream(),
            },
        }
    }

    fn size_hint(&self) -> SizeHint {
        match &self.kind {
            Kind::Full(bytes) => {
                SizeHint::with_exact(bytes.as_ref().map_or(0, |bytes| bytes.len() as u64))
            }
            Kind::Upstream(upstream) => match &upstream.body {
                _ if upstream.compressor.is_some() => SizeHint::new(),
                Some(body) => body.size_hint(),
                None => SizeHint::with_exact(0),
            },
        }
    }
}

impl Upstream {
    #[inline]
    fn poll_frame(
        &mut self,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        let frame = self.poll_next(cx, EndpointBody::poll_frame);
        frame.map(|frame| frame.map(|frame| frame.map(sanitize)))
    }

    #[inline(never)]
    fn poll_compressed(
        &mut self,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        let Some(mut compressor) = self.compressor.take() else {
            return Poll::Ready(None);
        };
        let frame = compressor.poll_frame(cx, |cx| self.poll_frame(cx));
        self.compressor = Some(compressor);
        frame
    }

    /// Receives something with `poll`, within the time limits.
    fn poll_next<T>(
        &mut self,
        cx: &mut Context<'_>,
        poll: impl FnOnce(&mut EndpointBody, &mut Context<'_>) -> Poll<Option<Result<T, BodyError>>>,
    ) -> Poll<Option<Result<T, BodyError>>> {
        let Some(body) = &mut self.body else {
            return Poll::Ready(None);
        };
        let next = match poll(body, cx) {
            Poll::Ready(Some(Ok(next))) => {
                self.idle_timer = None;
                if body.is_end_stream() {
                    self.finish();
                }
                Some(Ok(next))
            }
            Poll::Ready(Some(Err(error))) => Some(Err(error)),
            Poll::Ready(None) => {
                self.finish();
                None
            }
            Poll::Pending => {
                let deadline = self.deadline.as_mut();
                let is_over =
                    deadline.is_some_and(|deadline| deadline.as_mut().poll(cx).is_ready());
                if !is_over && self.poll_idle(cx).is_pending() {
                    return Poll::Pending;
                }
                Some(Err(BodyError::TimedOut))
            }
        };
        if let Some(Err(_)) = &next {
            self.body = None;
        }
        Poll::Ready(next)
    }

    /// Passes the connection on to the next request.
    fn finish(&mut self) {
        if let Some(body) = self.body.take() {
            body.finish();
        }
    }

    /// Ready when nothing has come for too long, and nothing has gone up either.
    fn poll_idle(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let Some(idle) = self.idle else {
            return Poll::Pending;
        };
        let timer = self.idle_timer.get_or_insert_with(|| Timer::after(idle));
        while Pin::new(&mut *timer).poll(cx).is_ready() {
            let moved = self.upload.as_ref().map(|upload| upload.last() + idle);
            match moved {
                Some(until) if until > Instant::now() => *timer = Timer::new(until, idle),
                _ => return Poll::Ready(()),
            }
        }
        Poll::Pending
    }
}

impl Drop for ResponseBody {
    fn drop(&mut self) {
        if self.stream.as_ref().is_some_and(|stream| stream.is_ended()) {
            self.fail(Cause::ClientTimeout);
        }
        if self.is_end_stream() {
            return; // it has ended, or failed with a cause
        }
        if matches!(self.kind, Kind::Upstream(_)) {
            self.fail(Cause::DownstreamClosed);
        }
    }
}
