//! The connection of an HTTP/1.1 client. Its loop and the body of its current request share it.

mod raw;

use std::cell::RefCell;
use std::io;
use std::net::IpAddr;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, Waker, ready};

use bytes::{Buf, Bytes, BytesMut};
use http::Version;
use http_body::{Body, Frame};
use shard_proxy_table::head::{request, response};
use tokio::io::AsyncWrite;

use crate::base::buffers::{poll_receive, release};
use crate::protocol::http1::{
    BodyError, Decoder, HeadError, HeadLimits, Length, MessageBody, MessageStream, Output, Search,
    parse_request, write_response,
};
use crate::protocol::pipe::Pipe;
use crate::protocol::receive::poll_body;
use crate::protocol::stream::ClientStream;
use crate::protocol::tcp_state::TcpProbe;

/// Room for a head, bytes.
const HEAD_ROOM_BYTES: usize = 4 * 1024;
/// Maximum size of the rest of a body that is discarded so that the connection can be used again, bytes.
const SKIPPED_BYTES_MAX: usize = 64 * 1024;

/// The connection of an HTTP/1.1 client.
pub(crate) struct Http1Connection(RefCell<State>);

struct State {
    stream: ClientStream,
    /// Received bytes that are not used yet.
    input: BytesMut,
    head: Search,
    /// The body of the current request.
    body: Decoder,
    /// Number of requests so far. It wraps.
    requests: u32,
    /// Whether an endpoint may still receive the rest of the body.
    has_reader: bool,
    /// The task that receives the body, while it waits for the client.
    reader: Option<Waker>,
    /// The task of the connection, while it waits for the end of the body.
    owner: Option<Waker>,
    /// Interim responses (1xx) that are not sent yet. Boxed, because few connections have any.
    interim: Option<Box<Output>>,
    accepts_interim: bool,
    shutdown: Shutdown,
    is_closed: bool,
}

/// When the connection is shut down.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Shutdown {
    NotPlanned,
    AfterResponse,
    /// The next writes contain all that is left of the last response.
    AfterWrites,
}

/// There is no next request.
pub(crate) enum NoRequest {
    /// The client closed the connection.
    Ended,
    Refused(HeadError),
}

impl Http1Connection {
    /// `input` contains the bytes that were received before.
    pub(crate) fn new(stream: ClientStream, input: BytesMut) -> Rc<Self> {
        Rc::new(Self(RefCell::new(State {
            stream,
            input,
            head: Search::default(),
            body: Decoder::new(Length::Known(0)),
            requests: 0,
            has_reader: false,
            reader: None,
            owner: None,
            interim: None,
            accepts_interim: false,
            shutdown: Shutdown::NotPlanned,
            is_closed: false,
        })))
    }

    /// Receives the head of the next request. Cancel safe.
    pub(crate) fn poll_head(
        &self,
        cx: &mut Context<'_>,
        limits: HeadLimits,
    ) -> Poll<Result<request::Parts, NoRequest>> {
        let state = &mut *self.0.borrow_mut();
        loop {
            if !state.input.is_empty() {
                let parsed = parse_request(&mut state.input, &mut state.head, limits);
                if let Some(parts) = parsed.map_err(NoRequest::Refused)? {
                    state.accepts_interim = parts.version == Version::HTTP_11;
                    // If the request does not state clearly where it ends, the rest of the connection belongs to it.
                    state.body = Decoder::new(Length::CloseDelimited);
                    return Poll::Ready(Ok(parts));
                }
            }
            match ready!(state.poll_receive(cx)) {
                Ok(1..) => {}
                Ok(0) | Err(_) => return Poll::Ready(Err(NoRequest::Ended)),
            }
        }
    }

    /// The `Host` header in a head that was refused, if it has arrived. It only tells whose error that is.
    #[cold]
    pub(crate) fn refused_host(&self) -> Option<http::HeaderValue> {
        let state = self.0.borrow();
        let lines = state.input.split_inclusive(|byte| *byte == b'\n');
        let mut lines = lines.take_while(|line| line.ends_with(b"\n") && *line != b"\r\n");
        let value = lines.find_map(|line| {
            let (name, value) = line.split_at_checked("host:".len())?;
            name.eq_ignore_ascii_case(b"host:").then_some(value)
        })?;
        http::HeaderValue::from_bytes(value.trim_ascii()).ok()
    }

    /// Whether no part of a next request was received.
    pub(crate) fn is_idle(&self) -> bool {
        self.0.borrow().input.is_empty()
    }

    /// Bytes that have arrived behind the last head, and are not read yet.
    pub(crate) fn buffered_bytes(&self) -> usize {
        self.0.borrow().input.len()
    }

    /// The body of the request whose head was received last.
    pub(crate) fn body(self: &Rc<Self>, length: Length) -> ClientBody {
        let mut state = self.0.borrow_mut();
        state.body = Decoder::new(length);
        state.has_reader = true;
        state.requests = state.requests.wrapping_add(1);
        ClientBody {
            client: Rc::clone(self),
            request: state.requests,
        }
    }

    /// Takes the whole body of the last request, if it has arrived with the head.
    pub(crate) fn take_arrived_body(&self, length: Length) -> Option<BytesMut> {
        let state = &mut *self.0.borrow_mut();
        let bytes = match length {
            Length::Known(bytes) => usize::try_from(bytes).ok()?,
            Length::Chunked | Length::CloseDelimited => return None,
        };
        let body = BytesMut::from(state.input.get(..bytes)?);
        state.input.advance(bytes);
        state.body = Decoder::new(Length::Known(0));
        Some(body)
    }

    /// Puts the result of [`Http1Connection::take_arrived_body`] back.
    pub(crate) fn unread(&self, mut body: BytesMut) {
        let state = &mut *self.0.borrow_mut();
        body.extend_from_slice(&state.input);
        release(std::mem::replace(&mut state.input, body));
        state.body = Decoder::new(Length::CloseDelimited);
    }

    /// Sends bytes between two responses, if the socket takes them at once.
    pub(crate) fn send_now(&self, bytes: &[u8]) {
        self.0.borrow_mut().stream.transport().send_now(bytes);
    }

    /// The address to which the client has connected.
    pub(crate) fn local_ip(&self) -> Option<IpAddr> {
        let stream = &mut self.0.borrow_mut().stream;
        Some(stream.transport().socket().local_addr().ok()?.ip())
    }

    /// Adds an interim response (1xx), which is sent before the final one. Drops it if others still wait for the client, or if the client
    /// uses HTTP/1.0, which has none.
    pub(crate) fn queue_interim(&self, head: &response::Parts) {
        let state = &mut *self.0.borrow_mut();
        if !state.accepts_interim {
            return;
        }
        let interim = state.interim.get_or_insert_default();
        if interim.has_room() {
            write_response(head, Length::Known(0), interim.buffer());
        }
    }

    /// Ready when the client has closed the connection. Also sends interim responses. Detects the close only after the whole request was
    /// received, and before much of a next one.
    pub(crate) fn poll_closed(&self, cx: &mut Context<'_>) -> Poll<()> {
        let state = &mut *self.0.borrow_mut();
        if let Poll::Ready(Err(_)) = state.poll_send_interim(cx) {
            return Poll::Ready(());
        }
        if !state.body.is_ended() {
            state.owner = Some(cx.waker().clone());
            return Poll::Pending;
        }
        while state.input.len() < HEAD_ROOM_BYTES {
            match ready!(state.poll_receive(cx)) {
                Ok(1..) => {}
                Ok(0) | Err(_) => return Poll::Ready(()),
            }
        }
        Poll::Pending
    }

    /// Whether an endpoint may still receive the body of the current request.
    pub(crate) fn has_reader(&self) -> bool {
        self.0.borrow().has_reader
    }

    /// Ready when no endpoint receives the body of the current request any more. Returns whether another request can follow: then the body
    /// has ended, or the client has already sent the rest, which is discarded.
    pub(crate) fn poll_body_end(&self, cx: &mut Context<'_>) -> Poll<bool> {
        let state = &mut *self.0.borrow_mut();
        if state.has_reader && !state.body.is_ended() {
            state.owner = Some(cx.waker().clone());
            return Poll::Pending;
        }
        let mut skipped = 0;
        while !state.body.is_ended() && skipped < SKIPPED_BYTES_MAX {
            let Poll::Ready(Some(Ok(frame))) = state.poll_frame(cx) else {
                break;
            };
            skipped += frame.data_ref().map_or(0, Bytes::len);
        }
        Poll::Ready(state.body.is_ended())
    }

    /// Whether the client has sent the whole request, and nothing after it.
    pub(crate) fn has_received_all(&self) -> bool {
        let state = self.0.borrow();
        state.input.is_empty() && state.body.is_ended()
    }

    /// Discards the next bytes, and returns their number; 0 if the client has closed the connection.
    pub(crate) fn poll_discard(&self, cx: &mut Context<'_>) -> Poll<io::Result<usize>> {
        let state = &mut *self.0.borrow_mut();
        state.input.clear();
        state.poll_receive(cx)
    }

    pub(crate) fn probe(&self) -> TcpProbe {
        TcpProbe::of(self.0.borrow_mut().stream.transport().socket())
    }

    /// See [`crate::protocol::tcp_socket::TcpSocket::is_in_first_window`].
    pub(crate) fn is_in_first_window(&self) -> bool {
        let stream = &mut self.0.borrow_mut().stream;
        stream.transport().socket().is_in_first_window()
    }

    /// Announces that the connection is shut down right after the current response.
    pub(crate) fn set_last_response(&self) {
        self.0.borrow_mut().shutdown = Shutdown::AfterResponse;
    }

    /// Makes the close of the connection a reset.
    pub(crate) fn reset_on_close(&self) {
        self.0.borrow().stream.reset_on_close();
    }

    /// Ends the current body with an error. Otherwise, the task of an HTTP/2 endpoint connection could keep the connection open.
    pub(crate) fn close(&self) {
        let mut state = self.0.borrow_mut();
        state.is_closed = true;
        release(std::mem::take(&mut state.input));
        if let Some(reader) = state.reader.take() {
            reader.wake();
        }
    }
}

impl State {
    fn poll_receive(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<usize>> {
        poll_receive(cx, &mut self.stream, &mut self.input, HEAD_ROOM_BYTES)
    }

    fn poll_frame(
        &mut self,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        poll_body(cx, &mut self.stream, &mut self.input, &mut self.body)
    }

    fn poll_send_interim(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if let Some(interim) = &mut self.interim {
            ready!(interim.poll_write(cx, &mut self.stream))?;
            ready!(Pin::new(&mut self.stream).poll_flush(cx))?;
            self.interim = None;
        }
        Poll::Ready(Ok(()))
    }

    /// Wakes the task of the connection if it waits for the end of the body, unless this is the current task.
    fn wake_owner(&mut self, current: Option<&Waker>) {
        if let Some(owner) = self.owner.take()
            && !current.is_some_and(|current| current.will_wake(&owner))
        {
            owner.wake();
        }
    }
}

/// Final responses. Interim ones are sent first.
impl AsyncWrite for &Http1Connection {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let state = &mut *self.0.borrow_mut();
        ready!(state.poll_send_interim(cx))?;
        match state.shutdown {
            Shutdown::AfterWrites => state.stream.poll_write_held(cx, &[io::IoSlice::new(bytes)]),
            _ => Pin::new(&mut state.stream).poll_write(cx, bytes),
        }
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let state = &mut *self.0.borrow_mut();
        ready!(state.poll_send_interim(cx))?;
        match state.shutdown {
            Shutdown::AfterWrites => state.stream.poll_write_held(cx, slices),
            _ => Pin::new(&mut state.stream).poll_write_vectored(cx, slices),
        }
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0.borrow_mut().stream).poll_flush(cx)
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0.borrow_mut().stream).poll_shutdown(cx)
    }
}

impl MessageStream for &Http1Connection {
    fn can_splice(&self) -> bool {
        self.0.borrow().stream.can_splice()
    }

    fn poll_splice(&mut self, cx: &mut Context<'_>, pipe: &mut Pipe) -> Poll<io::Result<usize>> {
        let state = &mut *self.0.borrow_mut();
        ready!(state.poll_send_interim(cx))?;
        state.stream.poll_splice(cx, pipe)
    }

    fn expect_end(&mut self) {
        let state = &mut *self.0.borrow_mut();
        if state.shutdown == Shutdown::AfterResponse {
            state.shutdown = Shutdown::AfterWrites;
            state.stream.transport().hold_until_shutdown();
        }
    }
}

/// The body of one request. The task of an HTTP/2 endpoint connection can keep it after the response. From the next request on, it is empty.
pub(crate) struct ClientBody {
    client: Rc<Http1Connection>,
    /// The number of the request.
    request: u32,
}

impl ClientBody {
    pub(crate) fn has_arrived(&self) -> bool {
        let state = self.client.0.borrow();
        state
            .body
            .remaining()
            .is_some_and(|missing| missing <= state.input.len() as u64)
    }

    /// Receives the next frame.
    pub(crate) fn poll_frame(
        &self,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        let state = &mut *self.client.0.borrow_mut();
        if state.requests != self.request {
            return Poll::Ready(None);
        }
        if state.is_closed {
            return Poll::Ready(Some(Err(BodyError::RequestBroken)));
        }
        let frame = state.poll_frame(cx);
        if frame.is_pending() {
            state.reader = Some(cx.waker().clone());
        } else if state.body.is_ended() {
            state.wake_owner(Some(cx.waker()));
        }
        frame
    }

    pub(crate) fn is_end_stream(&self) -> bool {
        let state = self.client.0.borrow();
        state.requests != self.request || state.body.is_ended()
    }
}

/// The frames as the client has sent them, without limits. For another shard, which has these.
impl Body for ClientBody {
    type Data = Bytes;
    type Error = BodyError;

    fn poll_frame(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        ClientBody::poll_frame(&self, cx)
    }
}

impl MessageBody for ClientBody {}

impl Drop for ClientBody {
    fn drop(&mut self) {
        let state = &mut *self.client.0.borrow_mut();
        if state.requests == self.request {
            state.has_reader = false;
            state.reader = None;
            state.wake_owner(None);
        }
    }
}
