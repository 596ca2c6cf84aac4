//! A session that its driver and its requests share, and the two handles of a stream.

use std::cell::{Cell, Ref, RefCell, RefMut};
use std::future::poll_fn;
use std::rc::Rc;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use http::HeaderMap;
use http_body::Frame;
use shard_proxy_http2::{
    Error, Head, HeldBytes, Memory, Reason, Request, Role, Session, Settings, Slot,
};
use shard_proxy_table::head::{request, response};
use tokio::time::{Instant, sleep, sleep_until};

use super::SendHalf;
use crate::base::buffers;
use crate::protocol::streams::PACE_BYTES_PER_SEC;
use crate::protocol::tcp_state::TcpProbe;
use crate::tenancy::quota::QuotaPart;

/// What the sockets of both sides can hold, bytes.
const SOCKET_BYTES_MAX: u64 = 8 * 1024 * 1024;

/// An endpoint that has not read this many bytes gets no further request on its connection.
const BACKLOG_BYTES_MAX: usize = 256 * 1024;

/// An HTTP/2 connection.
pub(crate) struct Link {
    session: RefCell<Session>,
    started: Instant,
    last_read: Cell<Instant>,
    /// An estimate of the bytes that the socket has accepted, and the peer has not read.
    pub(super) unread_bytes: Cell<u64>,
    /// When the first request after the last read was sent.
    asked_at: Cell<Option<Instant>>,
    /// See [`Link::note_responses_end`].
    responses_end: Cell<Option<u64>>,
}

/// The sending half of a stream. Dropping it before the end of its message resets the stream.
pub(crate) struct Sender {
    link: Rc<Link>,
    slot: Slot,
}

/// The receiving half of a stream. Dropping it before its end cancels a request to an endpoint. A client can still get its response.
pub(crate) struct Receiver {
    link: Rc<Link>,
    slot: Slot,
}

/// The buffers of the worker, and a namespace's part of its memory for windows.
#[derive(Debug)]
struct WorkerMemory(QuotaPart);

impl Memory for WorkerMemory {
    fn reserve(&mut self, bytes: usize) -> bool {
        crate::tenancy::scheduler::with_current(|queue| self.0.follow(&queue.tenant.id));
        self.0.grow(bytes)
    }

    fn release(&mut self, bytes: usize) {
        self.0.shrink(bytes);
    }

    fn take_buffer(&self) -> BytesMut {
        buffers::take()
    }

    fn return_buffer(&self, buffer: BytesMut) {
        buffers::release(buffer);
    }
}

impl Link {
    pub(crate) fn new(settings: Settings, windows: QuotaPart) -> Rc<Self> {
        let now = Instant::now();
        Rc::new(Self {
            session: RefCell::new(Session::new(settings, Box::new(WorkerMemory(windows)))),
            started: now,
            last_read: Cell::new(now),
            unread_bytes: Cell::new(0),
            responses_end: Cell::new(None),
            asked_at: Cell::new(None),
        })
    }

    /// Notes that bytes have arrived. Returns the age of the connection.
    #[inline]
    pub(super) fn heard(&self, role: Role) -> Duration {
        let now = Instant::now();
        self.last_read.set(now);
        // A client can send a request long before it has read the earlier responses.
        if role == Role::Client {
            self.unread_bytes.set(0);
        }
        self.asked_at.set(None);
        now - self.started
    }

    /// Remembers where the last response ends in the socket, if no request runs. Call it before a GOAWAY or a PING.
    pub(crate) fn note_responses_end(&self, socket: TcpProbe) {
        // While the socket is full, TLS can have further bytes.
        if self.open_streams() == 0
            && self.session().backlog_bytes() == 0
            && socket.state().unsent_bytes() == 0
        {
            self.responses_end
                .update(|end| end.or_else(|| Some(socket.written_bytes())));
        }
    }

    pub(crate) fn responses_end(&self) -> Option<u64> {
        self.responses_end.get()
    }

    pub(crate) fn has_heard_within(&self, time: Duration) -> bool {
        self.last_read.get().elapsed() < time
    }

    /// Whether the endpoint has sent nothing at all for this time after a request.
    pub(crate) fn is_silent_for(&self, time: Duration) -> bool {
        self.asked_at.get().is_some_and(|at| at.elapsed() >= time)
    }

    pub(crate) fn is_risky_head(&self, list_bytes: usize) -> bool {
        self.session().is_risky_head(list_bytes)
    }

    pub(crate) fn cancellations(&self) -> u32 {
        self.session().cancellations()
    }

    pub(crate) fn forget_cancellation(&self) {
        self.session_mut().forget_cancellation();
    }

    /// The next request of a client. It has a receiver unless it ends with its head.
    #[inline]
    pub(crate) fn accept(self: &Rc<Self>) -> Option<(Request, Sender, Option<Receiver>)> {
        let accepted = self.session_mut().take_accepted()?;
        self.responses_end.set(None);
        let receiver = accepted.has_body.then(|| self.receiver(accepted.slot));
        Some((accepted.request, self.sender(accepted.slot), receiver))
    }

    /// Sends the head of a request when the endpoint permits a stream. `length` is for a head without `content-length`. `None` if the
    /// connection takes no more requests; nothing was sent then.
    pub(crate) async fn send_request(
        self: &Rc<Self>,
        parts: &request::Parts,
        length: Option<u64>,
        is_last: bool,
    ) -> Option<(Sender, Receiver)> {
        let is_free = poll_fn(|cx| self.session_mut().poll_free_stream(cx)).await;
        let slot = is_free.then(|| self.session_mut().send_request(parts, length, is_last))?;
        self.asked_at
            .update(|at| at.or_else(|| Some(Instant::now())));
        Some((self.sender(slot), self.receiver(slot)))
    }

    /// Whether the connection has neither ended nor got a GOAWAY.
    pub(crate) fn takes_requests(&self) -> bool {
        self.session().takes_requests()
    }

    pub(crate) fn has_settings(&self) -> bool {
        self.session().has_settings()
    }

    pub(crate) fn open_streams(&self) -> usize {
        self.session().open_streams()
    }

    /// The streams that the endpoint permits at a time.
    pub(crate) fn streams_max(&self) -> usize {
        self.session().peer_streams_max()
    }

    /// The endpoint's window for the connection, less the data that waits for it, bytes.
    pub(crate) fn send_window(&self) -> i64 {
        self.session().free_send_window()
    }

    /// Whether an endpoint reads its socket, and has granted the window for this many more bytes.
    pub(crate) fn can_send(&self, bytes: u64) -> bool {
        let has_window = u64::try_from(self.send_window()).is_ok_and(|window| window >= bytes);
        (bytes == 0 || has_window) && self.session().backlog_bytes() < BACKLOG_BYTES_MAX
    }

    /// Ends the connection with GOAWAY, after its streams.
    pub(crate) fn shut_down(&self) {
        self.session_mut().shut_down();
    }

    pub(crate) fn is_shutting_down(&self) -> bool {
        self.session().is_shutting_down()
    }

    /// Returns when the peer has disappeared: it sent nothing for `interval`, and then nothing for `patience` after a PING. Any frame counts
    /// as an answer, because the answer can wait behind it. Sends a PING only while `is_needed`.
    ///
    /// The PING waits behind the data in both sockets. So a peer whose machine answers also gets the time to read that data.
    pub(crate) async fn peer_disappears(
        &self,
        socket: TcpProbe,
        interval: Duration,
        patience: Duration,
        is_needed: impl Fn() -> bool,
    ) {
        let mut pinged_after = None;
        let (mut last_read, mut before_ping) = (self.started, 0);
        loop {
            let passed = self.last_read.get() - last_read;
            last_read = self.last_read.get();
            // The answer to a PING proves that the peer has read all before it.
            let read = match self.session_mut().take_ping_answer() {
                true => before_ping,
                false => passed.min(interval).as_secs() * PACE_BYTES_PER_SEC,
            };
            self.unread_bytes
                .update(|bytes| bytes.saturating_sub(read).min(SOCKET_BYTES_MAX));
            if Instant::now() < last_read + interval {
                sleep_until(last_read + interval).await;
                continue;
            }
            if !is_needed() {
                sleep(interval).await;
                continue;
            }
            // Further PINGs give the kernel something to repeat. Endpoints would count them as abuse.
            if pinged_after.replace(last_read) != Some(last_read)
                || self.session().role() == Role::Server
            {
                self.note_responses_end(socket);
                before_ping = self.unread_bytes.get();
                self.session_mut().ping();
            }
            sleep(patience).await;
            let unread = self.unread_bytes.get().min(SOCKET_BYTES_MAX);
            let reading = Duration::from_secs(unread / PACE_BYTES_PER_SEC);
            if self.last_read.get() == last_read
                && (last_read.elapsed() >= interval + patience + reading
                    || socket.state().is_unacknowledged_for(patience))
            {
                return;
            }
        }
    }

    pub(super) fn session_mut(&self) -> RefMut<'_, Session> {
        self.session.borrow_mut()
    }

    fn session(&self) -> Ref<'_, Session> {
        self.session.borrow()
    }

    fn sender(self: &Rc<Self>, slot: Slot) -> Sender {
        let link = Rc::clone(self);
        Sender { link, slot }
    }

    fn receiver(self: &Rc<Self>, slot: Slot) -> Receiver {
        let link = Rc::clone(self);
        Receiver { link, slot }
    }
}

impl SendHalf for Sender {
    fn send_response(&self, parts: &response::Parts, length: Option<u64>, is_last: bool) {
        self.link
            .session_mut()
            .send_response(self.slot, parts, length, is_last);
    }

    fn reset(&self, reason: Reason) {
        self.link.session_mut().send_reset(self.slot, reason);
    }

    fn poll_failure(&self, cx: &Context<'_>) -> Poll<()> {
        self.link.session_mut().poll_failure(cx, self.slot)
    }

    fn poll_received_all(&self, cx: &Context<'_>) -> Poll<()> {
        match self.has_received_all() {
            true => Poll::Ready(()),
            false => self.poll_failure(cx),
        }
    }

    fn has_received_all(&self) -> bool {
        self.link.session().has_received_all(self.slot)
    }

    #[inline]
    fn poll_sent(&self, cx: &Context<'_>) -> Poll<Result<(), ()>> {
        let session = &mut *self.link.session_mut();
        if !session.has_sent_all(self.slot) {
            std::task::ready!(session.poll_failure(cx, self.slot));
        }
        Poll::Ready(if session.has_lost_data(self.slot) {
            Err(())
        } else {
            Ok(())
        })
    }

    fn is_sending(&self) -> bool {
        self.link.session().is_sending(self.slot)
    }

    fn has_room(&self) -> bool {
        self.link.session().has_room(self.slot)
    }

    fn send_data(&self, piece: Bytes, is_last: bool) {
        self.link.session_mut().send_data(self.slot, piece, is_last);
    }

    fn send_end(&self, trailers: Option<HeaderMap>) {
        self.link.session_mut().send_end(self.slot, trailers);
    }
}

impl Drop for Sender {
    fn drop(&mut self) {
        self.link.session_mut().drop_sender(self.slot);
    }
}

impl Receiver {
    /// The next head of a response. It must not be called after the final one.
    pub(crate) fn poll_head(&self, cx: &Context<'_>) -> Poll<Result<Head, Error>> {
        self.link.session_mut().poll_head(cx, self.slot)
    }

    pub(super) fn poll_frame(&self, cx: &Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Error>>> {
        self.link.session_mut().poll_frame(cx, self.slot)
    }

    /// Whether the whole body was read.
    pub(crate) fn is_read(&self) -> bool {
        self.link.session().is_read(self.slot)
    }

    pub(super) fn has_received_all(&self) -> bool {
        self.link.session().has_received_all(self.slot)
    }

    pub(super) fn count_in(&self, held: &HeldBytes) {
        self.link.session_mut().count_in(self.slot, held);
    }
}

impl Drop for Receiver {
    fn drop(&mut self) {
        self.link.session_mut().drop_receiver(self.slot);
    }
}
