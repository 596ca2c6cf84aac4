//! A session that its driver and its requests share, and the two handles of a stream.

use std::cell::{Cell, Ref, RefCell, RefMut};
use std::future::poll_fn;
use std::rc::Rc;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use http::HeaderMap;
use http_body::Frame;
use shard_proxy_table::head::{request, response};
use tokio::time::{Instant, sleep, sleep_until};

use super::error::{Error, Reason};
use super::inbox::HeldBytes;
use super::message::{Head, Request};
use super::session::{Session, Settings, Slot};

/// An endpoint that has not read this many bytes gets no further request on its connection.
const BACKLOG_BYTES_MAX: usize = 256 * 1024;

/// An HTTP/2 connection.
pub(crate) struct Link {
    session: RefCell<Session>,
    pub(super) last_read: Cell<Instant>,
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

impl Link {
    pub(crate) fn new(settings: Settings) -> Rc<Self> {
        Rc::new(Self {
            session: RefCell::new(Session::new(settings)),
            last_read: Cell::new(Instant::now()),
        })
    }

    /// The next request of a client. It has a receiver unless it ends with its head.
    #[inline]
    pub(crate) fn accept(self: &Rc<Self>) -> Option<(Request, Sender, Option<Receiver>)> {
        let accepted = self.session_mut().take_accepted()?;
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
    pub(crate) async fn peer_disappears(
        &self,
        interval: Duration,
        patience: Duration,
        is_needed: impl Fn() -> bool,
    ) {
        loop {
            let last_read = self.last_read.get();
            if Instant::now() < last_read + interval {
                sleep_until(last_read + interval).await;
            } else if !is_needed() {
                sleep(interval).await;
            } else {
                self.session_mut().ping();
                sleep(patience).await;
                if self.last_read.get() == last_read {
                    return;
                }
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

/// Each of these does nothing after the end or the failure of the stream.
impl Sender {
    /// Sends an interim or the final head. `length` is for a head without `content-length`.
    pub(crate) fn send_response(
        &self,
        parts: &response::Parts,
        length: Option<u64>,
        is_last: bool,
    ) {
        self.link
            .session_mut()
            .send_response(self.slot, parts, length, is_last);
    }

    pub(crate) fn reset(&self, reason: Reason) {
        self.link.session_mut().send_reset(self.slot, reason);
    }

    /// Ready when the stream was reset, or its connection has ended. The task is also woken when [`Sender::has_room`] changes.
    pub(crate) fn poll_failure(&self, cx: &Context<'_>) -> Poll<()> {
        self.link.session_mut().poll_failure(cx, self.slot)
    }

    /// Ready when the peer sends nothing more. Only after the end of the shard's message.
    pub(crate) fn poll_received_all(&self, cx: &Context<'_>) -> Poll<()> {
        match self.has_received_all() {
            true => Poll::Ready(()),
            false => self.poll_failure(cx),
        }
    }

    pub(crate) fn has_received_all(&self) -> bool {
        self.link.session().has_received_all(self.slot)
    }

    pub(super) fn is_sending(&self) -> bool {
        self.link.session().is_sending(self.slot)
    }

    pub(super) fn has_room(&self) -> bool {
        self.link.session().has_room(self.slot)
    }

    pub(super) fn send_data(&self, piece: Bytes, is_last: bool) {
        self.link.session_mut().send_data(self.slot, piece, is_last);
    }

    pub(super) fn send_end(&self, trailers: Option<HeaderMap>) {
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

    pub(super) fn count_in(&self, held: &HeldBytes) {
        self.link.session_mut().count_in(self.slot, held);
    }
}

impl Drop for Receiver {
    fn drop(&mut self) {
        self.link.session_mut().drop_receiver(self.slot);
    }
}
