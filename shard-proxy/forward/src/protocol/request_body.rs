//! The body of a request: frame by frame, at the endpoint's pace, with sanitized trailers.

mod buffer;
mod checked;
mod outbox;
mod prefix;
mod recording;
mod stream;
mod tee;

use std::cell::{Cell, OnceCell, RefCell};
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, ready};
use std::thread::LocalKey;
use std::time::{Duration, Instant};

use bytes::Bytes;
use http::header::EXPECT;
use http_body::{Body, Frame, SizeHint};
use shard_proxy_table::head::Headers;

use self::recording::ReplayBody;
use self::tee::MirrorBody;
use crate::base::cause::Cause;
use crate::base::config::ForwardConfig;
use crate::base::reuse::{FreeList, Reusable, ReusedRc};
use crate::base::timer::Timer;
use crate::headers::sanitize_trailers;
use crate::protocol::http1::{BodyError, Length, MessageBody};
use crate::protocol::http1_connection::{ClientBody, Http1Connection};
use crate::protocol::streams::Streams;
use crate::tenancy::scheduler::with_current;
use crate::tenancy::throttle::Throttle;

pub(crate) use self::buffer::Buffer;
pub(crate) use self::checked::CheckedBody;
pub(crate) use self::outbox::Outbox;
pub(crate) use self::prefix::PrefixCopy;
pub(crate) use self::recording::Recording;
pub(crate) use self::stream::StreamBody;
pub(crate) use self::tee::{CopyProgress, TeeBody};

type PolledFrame = Poll<Option<Result<Frame<Bytes>, BodyError>>>;

/// Progress of the request body, for the task that waits for the response.
///
/// A client has a credit of time while the endpoint waits for it. The credit starts at the idle limit and never exceeds it. Bytes
/// add to it at the minimum rate. So a slow client can pause, but a client that sends a byte now and then runs out of credit.
pub(crate) struct Progress {
    last: Cell<Instant>,
    /// When the endpoint began to wait for the client.
    awaited: Cell<Instant>,
    /// End of the credit, if the endpoint waits until then.
    credit: Cell<Instant>,
    state: Cell<BodyState>,
    /// Whether the client waits for `100 Continue` before it sends the body (RFC 9110 section 10.1.1).
    expects_continue: Cell<bool>,
    idle: Cell<Duration>,
    received_bytes: Cell<u64>,
    /// Set if streams of other tenants can join its connection, at any time.
    streams: OnceCell<Rc<Streams>>,
    /// Limits the byte rate instead of the socket, once the streams are mixed.
    throttle: RefCell<Throttle>,
    bytes_per_sec_min: Cell<u32>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum BodyState {
    /// The endpoint has not asked for more.
    Idle,
    /// The endpoint reads, and the client has not sent more.
    Awaited,
    Ended,
    /// The client aborted it.
    Broken,
    Malformed,
    /// It exceeds the limit of a filter.
    TooLarge,
}

thread_local! {
    static PROGRESSES: FreeList = const { FreeList::new() };
}

impl Reusable for Progress {
    const FREE: &'static LocalKey<FreeList> = &PROGRESSES;
}

impl Progress {
    fn new(headers: &Headers, config: &ForwardConfig) -> ReusedRc<Self> {
        let now = Instant::now();
        ReusedRc::new(Self {
            last: Cell::new(now),
            awaited: Cell::new(now),
            credit: Cell::new(now + config.client_idle_timeout),
            state: Cell::new(BodyState::Idle),
            expects_continue: Cell::new(headers.contains_key(EXPECT)),
            idle: Cell::new(config.client_idle_timeout),
            received_bytes: Cell::new(0),
            streams: OnceCell::new(),
            throttle: RefCell::default(),
            bytes_per_sec_min: Cell::new(config.body_bytes_per_sec_min),
        })
    }

    /// Takes the limits of the tenant that the match has found.
    pub(crate) fn set_limits(&self, config: &ForwardConfig, streams: Option<&Rc<Streams>>) {
        self.idle.set(config.client_idle_timeout);
        self.credit
            .set(self.last.get() + config.client_idle_timeout);
        self.bytes_per_sec_min.set(config.body_bytes_per_sec_min);
        if let Some(streams) = streams {
            self.streams.get_or_init(|| Rc::clone(streams));
        }
    }

    pub(crate) fn received_bytes(&self) -> u64 {
        self.received_bytes.get()
    }

    /// Counts a frame from the client for the current tenant.
    #[inline]
    fn counted(&self, frame: PolledFrame) -> PolledFrame {
        if let Poll::Ready(Some(Ok(frame))) = &frame
            && let Some(data) = frame.data_ref()
        {
            self.received_bytes
                .update(|bytes| bytes + data.len() as u64);
            with_current(|queue| queue.count_bytes(data.len() as u64, 0));
            self.throttle.borrow_mut().passed(data.len());
        }
        frame
    }

    /// Time of the last byte.
    pub(crate) fn last(&self) -> Instant {
        self.last.get()
    }

    /// When the client is too slow. `is_http2`: the minimum rate does not apply, only the idle limit.
    pub(crate) fn client_limit(&self, is_http2: bool) -> Instant {
        if is_http2 || self.bytes_per_sec_min.get() == 0 {
            self.awaited.get() + self.idle.get()
        } else {
            self.credit.get()
        }
    }

    /// Leaves only the idle limit.
    pub(crate) fn lift_minimum_rate(&self) {
        self.bytes_per_sec_min.set(0);
    }

    /// Records the result of a read.
    fn read(&self, frame: &PolledFrame) {
        let before = self.state.replace(match frame {
            // The client waits for `100 Continue`, which the endpoint has to send.
            Poll::Pending if self.expects_continue.get() => BodyState::Idle,
            Poll::Pending => BodyState::Awaited,
            Poll::Ready(Some(Ok(_))) => BodyState::Idle,
            Poll::Ready(Some(Err(BodyError::Malformed(_)))) => BodyState::Malformed,
            Poll::Ready(Some(Err(_))) => BodyState::Broken,
            Poll::Ready(None) => BodyState::Ended,
        });
        if frame.is_pending() && before == BodyState::Awaited {
            return;
        }
        if frame.is_pending() && self.expects_continue.get() {
            return;
        }
        let now = Instant::now();
        if frame.is_pending() {
            // The client could not send since the last frame, because the endpoint did not read.
            let pause = now.saturating_duration_since(self.last.get());
            self.awaited.set(now);
            self.credit.set(self.credit.get() + pause);
            return;
        }
        self.expects_continue.set(false);
        self.last.set(now);
        if let Poll::Ready(Some(Ok(frame))) = frame
            && let Some(data) = frame.data_ref()
        {
            let bytes = u32::try_from(data.len()).unwrap_or(u32::MAX);
            let earned = Duration::from_secs(1) * bytes / self.bytes_per_sec_min.get().max(1);
            self.credit
                .set((self.credit.get() + earned).min(now + self.idle.get()));
        }
    }

    /// Waits until the client is too slow, or until nothing was transferred for the idle limit.
    pub(crate) async fn stalls(&self) {
        loop {
            let until = if self.is_awaited() {
                self.client_limit(false)
            } else {
                self.last.get() + self.idle.get()
            };
            let time = until.saturating_duration_since(Instant::now());
            if time.is_zero() {
                return;
            }
            Timer::new(until, time).await;
        }
    }

    /// The endpoint that received the body has failed, and another one begins.
    pub(crate) fn restarted(&self) {
        if self.is_awaited() {
            self.state.set(BodyState::Idle);
        }
    }

    /// Whether the endpoint waits for the client.
    pub(crate) fn is_awaited(&self) -> bool {
        self.state.get() == BodyState::Awaited
    }

    /// Whether the client waits for `100 Continue`.
    pub(crate) fn expects_continue(&self) -> bool {
        self.expects_continue.get()
    }

    /// The client received `100 Continue`.
    pub(crate) fn continued(&self) {
        self.expects_continue.set(false);
    }

    /// Why the body is not complete, if that is the client's fault.
    pub(crate) fn failure(&self) -> Option<Cause> {
        match self.state.get() {
            BodyState::Broken => Some(Cause::DownstreamClosed),
            BodyState::Malformed => Some(Cause::BadRequest),
            BodyState::TooLarge => Some(Cause::BodyTooLarge),
            BodyState::Idle | BodyState::Awaited | BodyState::Ended => None,
        }
    }
}

/// The body that the endpoint receives.
pub(crate) enum RequestBody {
    Empty,
    /// That of a request of the shard itself.
    Full(Bytes),
    /// That of a streaming call of the shard itself.
    Streamed(Outbox),
    Http1(ClientBody, Length, ReusedRc<Progress>),
    Stream(StreamBody, Length, ReusedRc<Progress>),
    /// It may be sent again.
    Replay(ReplayBody),
    /// Mirrors or observers get copies of it.
    Tee(Box<TeeBody>),
    /// Filters have read or limited it.
    Checked(Box<CheckedBody>),
    /// A copy for a mirror.
    Mirror(MirrorBody, Length, ReusedRc<Progress>),
}

impl RequestBody {
    pub(crate) fn http1(
        client: &Rc<Http1Connection>,
        length: Length,
        headers: &Headers,
        config: &ForwardConfig,
    ) -> Self {
        let body = client.body(length);
        if length == Length::Known(0) {
            return Self::Empty;
        }
        Self::Http1(body, length, Progress::new(headers, config))
    }

    /// False if all of it is known to be in the shard.
    pub(crate) fn can_stall(&self) -> bool {
        match self {
            Self::Empty | Self::Full(_) | Self::Streamed(_) => false,
            Self::Http1(body, ..) => !body.has_arrived(),
            Self::Stream(body, ..) => !body.has_arrived(),
            Self::Replay(body) => body.can_stall(),
            Self::Tee(body) => body.can_stall(),
            _ => true,
        }
    }

    pub(crate) fn of_stream(
        body: StreamBody,
        length: Length,
        headers: &Headers,
        config: &ForwardConfig,
    ) -> Self {
        Self::Stream(body, length, Progress::new(headers, config))
    }

    /// A copy, with the length of the original.
    pub(crate) fn copied(body: MirrorBody, length: Length, config: &ForwardConfig) -> Self {
        let progress = Progress::new(&Headers::new(), config);
        Self::Mirror(body, length, progress)
    }

    /// Its length in HTTP/1.1.
    pub(crate) fn length(&self) -> Length {
        match self {
            Self::Empty => Length::Known(0),
            Self::Full(bytes) => Length::Known(bytes.len() as u64),
            Self::Streamed(_) => Length::Chunked,
            Self::Http1(_, length, _) | Self::Stream(_, length, _) | Self::Mirror(_, length, _) => {
                *length
            }
            Self::Replay(body) => body.length(),
            Self::Tee(body) => body.length(),
            Self::Checked(body) => body.length(),
        }
    }

    pub(crate) fn progress(&self) -> Option<ReusedRc<Progress>> {
        match self {
            Self::Empty | Self::Full(_) | Self::Streamed(_) => None,
            Self::Http1(_, _, progress)
            | Self::Stream(_, _, progress)
            | Self::Mirror(_, _, progress) => Some(progress.clone()),
            Self::Replay(body) => body.progress(),
            Self::Tee(body) => body.progress(),
            Self::Checked(body) => body.progress(),
        }
    }
}

impl MessageBody for RequestBody {}

impl Body for RequestBody {
    type Data = Bytes;
    type Error = BodyError;

    fn poll_frame(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        let (frame, progress) = match self.get_mut() {
            Self::Empty => return Poll::Ready(None),
            Self::Full(bytes) => {
                return Poll::Ready(
                    (!bytes.is_empty()).then(|| Ok(Frame::data(std::mem::take(bytes)))),
                );
            }
            Self::Http1(body, _, progress) => (progress.counted(body.poll_frame(cx)), progress),
            Self::Stream(body, _, progress) => {
                let streams = progress.streams.get();
                if matches!(body, StreamBody::Http3(_))
                    || streams.is_some_and(|streams| streams.are_mixed.get())
                {
                    ready!(progress.throttle.borrow_mut().poll_ready(cx));
                }
                (progress.counted(body.poll_frame(cx)), progress)
            }
            Self::Mirror(body, _, progress) => (body.poll_frame(cx), progress),
            Self::Streamed(body) => return body.poll_frame(cx),
            Self::Replay(body) => return body.poll_frame(cx),
            Self::Tee(body) => return body.poll_frame(cx),
            Self::Checked(body) => return body.poll_frame(cx),
        };
        progress.read(&frame);
        frame.map_ok(sanitize)
    }

    fn is_end_stream(&self) -> bool {
        match self {
            Self::Empty => true,
            Self::Full(bytes) => bytes.is_empty(),
            Self::Streamed(_) => false,
            Self::Http1(body, ..) => body.is_end_stream(),
            Self::Stream(body, ..) => body.is_end_stream(),
            Self::Mirror(body, ..) => body.is_end_stream(),
            Self::Replay(body) => body.is_end_stream(),
            Self::Tee(body) => body.is_end_stream(),
            Self::Checked(body) => body.is_end_stream(),
        }
    }

    fn size_hint(&self) -> SizeHint {
        match self.length() {
            Length::Known(bytes) => SizeHint::with_exact(bytes),
            Length::Chunked | Length::CloseDelimited => SizeHint::new(),
        }
    }
}

/// Removes trailers that must not be forwarded.
pub(crate) fn sanitize(frame: Frame<Bytes>) -> Frame<Bytes> {
    match frame.into_trailers() {
        Ok(mut trailers) => {
            sanitize_trailers(&mut trailers);
            Frame::trailers(trailers)
        }
        Err(frame) => frame,
    }
}
