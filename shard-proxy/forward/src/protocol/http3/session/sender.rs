//! Sends a response to an HTTP/3 client.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::task::{Context, Poll};

use bytes::{BufMut, Bytes, BytesMut};
use http::HeaderMap;
use quinn_proto::{ReadError, StreamId, WriteError};
use shard_proxy_http2::qpack;
use shard_proxy_table::head::response;

use super::{Session, SharedSession, register, wake};
use crate::base::buffers::SMALL_BYTES_MAX;
use crate::protocol::http2::{Reason, SendHalf};
use crate::protocol::http3::frame::{self, Code};

/// Room for the head of a usual response.
const HEAD_BYTES: usize = 512;
/// What a connection must send within the time for a stall, so that the streams that share its window can wait longer.
const PROGRESS_BYTES: u64 = 64 * 1024;
/// The type of a frame, and its length in the form with four bytes.
const FRAME_HEAD_BYTES: usize = 5;

/// The sending half of a stream. Dropping it before the end of its response breaks that off.
pub(crate) struct Sender {
    shared: Rc<SharedSession>,
    id: StreamId,
    /// Frames that quinn has not taken. Bound: the heads, one piece of the body and the trailers.
    outbox: RefCell<Vec<Bytes>>,
    state: Cell<State>,
    /// `written_bytes` of the session when the time for a stall last began again.
    progress_mark: Cell<u64>,
}

#[derive(Clone, Copy, PartialEq)]
enum State {
    Open,
    /// The outbox has the end of the response.
    Ending,
    /// quinn has the whole response.
    Ended,
    /// The shard has broken the response off.
    Reset,
    /// The client has cancelled the response before its end, or the connection has ended.
    Lost,
}

impl Sender {
    pub(super) fn new(shared: Rc<SharedSession>, id: StreamId) -> Self {
        Self {
            shared,
            id,
            outbox: RefCell::default(),
            state: Cell::new(State::Open),
            progress_mark: Cell::new(0),
        }
    }

    fn send(&self, frames: impl IntoIterator<Item = Bytes>, is_last: bool) {
        let session = &mut *self.shared.session();
        if self.is_sending() && self.aborted(session).is_some() {
            self.state.set(State::Lost);
        }
        if self.is_sending() {
            self.outbox.borrow_mut().extend(frames);
            if is_last {
                self.state.set(State::Ending);
            }
            self.flush(session);
        }
    }

    fn aborted(&self, session: &Session) -> Option<Code> {
        session.requests.get(&self.id)?.aborted
    }

    /// The cause of an abort comes before `code`.
    fn break_off(&self, session: &mut Session, code: Code) {
        let code = self.aborted(session).unwrap_or(code);
        session.break_off(self.id, code, self.outbox.take());
    }

    /// Passes the outbox to quinn, as far as the windows of the client and of the connection permit.
    fn flush(&self, session: &mut Session) {
        let outbox = &mut *self.outbox.borrow_mut();
        while !outbox.is_empty() {
            match session.quic.send_stream(self.id).write_chunks(outbox) {
                Ok(written) => {
                    outbox.drain(..written.chunks);
                    session.unacknowledged_bytes += written.bytes;
                    session.written_bytes += written.bytes as u64;
                    let offset = session.written_bytes;
                    session
                        .requests
                        .entry(self.id)
                        .and_modify(|waiting| waiting.last_write_offset = offset);
                    self.shared.wake_driver();
                }
                Err(WriteError::Blocked) => return,
                Err(WriteError::Stopped(_) | WriteError::ClosedStream) => {
                    outbox.clear();
                    self.state.set(State::Lost);
                }
            }
        }
        if self.state.get() == State::Ending {
            let finished = session.quic.send_stream(self.id).finish();
            session.undelivered += usize::from(finished.is_ok());
            session
                .requests
                .entry(self.id)
                .and_modify(|waiting| waiting.is_answered = true);
            self.state
                .set(finished.map_or(State::Lost, |()| State::Ended));
            self.shared.wake_driver();
        }
    }

    /// Continues to send, and returns the state. The task is woken by each change of the stream.
    fn poll_state(&self, cx: &Context<'_>) -> State {
        let session = &mut *self.shared.session();
        let mut has_failed = session.ended.is_some();
        if let Some(waiting) = session.requests.get_mut(&self.id) {
            register(&mut waiting.writer, cx);
            has_failed |= waiting.aborted.is_some();
        }
        match self.state.get() {
            State::Open | State::Ending if has_failed => self.state.set(State::Lost),
            State::Open | State::Ending => self.flush(session),
            State::Ended | State::Reset | State::Lost => {}
        }
        self.state.get()
    }
}

impl SendHalf for Sender {
    fn send_response(&self, parts: &response::Parts, length: Option<u64>, is_last: bool) {
        let head = section(|section| qpack::write_response(section, parts, length));
        self.send([head], is_last);
    }

    fn reset(&self, reason: Reason) {
        if !matches!(self.state.get(), State::Open | State::Ending) {
            return;
        }
        self.state.set(State::Reset);
        let code = match reason {
            Reason::CANCEL => Code::REQUEST_CANCELLED,
            Reason::HTTP_1_1_REQUIRED => Code::VERSION_FALLBACK,
            _ => Code::INTERNAL_ERROR,
        };
        self.break_off(&mut self.shared.session(), code);
        self.shared.wake_driver();
    }

    fn poll_failure(&self, cx: &Context<'_>) -> Poll<()> {
        let had_room = self.has_room();
        match self.poll_state(cx) {
            State::Reset | State::Lost => return Poll::Ready(()),
            // The caller has asked for room before this call has made it.
            _ if !had_room && self.has_room() => cx.waker().wake_by_ref(),
            _ => {}
        }
        Poll::Pending
    }

    fn poll_received_all(&self, cx: &Context<'_>) -> Poll<()> {
        if self.poll_state(cx) != State::Ended || self.has_received_all() {
            return Poll::Ready(());
        }
        let session = &mut *self.shared.session();
        let request = session.requests.get_mut(&self.id);
        if let Some(request) = request.filter(|request| !request.is_receiving) {
            register(&mut request.reader, cx);
        }
        Poll::Pending
    }

    fn has_received_all(&self) -> bool {
        let session = &mut *self.shared.session();
        if session.ended.is_some() {
            return true;
        }
        let request = session.requests.get(&self.id);
        if request.is_some_and(|request| request.is_receiving) {
            return false;
        }
        // The shard discards the rest of the request, so that the client gets the window to end it.
        loop {
            match session.read_chunk(self.id) {
                Ok(Some(_)) => self.shared.wake_driver(),
                end => return end != Err(ReadError::Blocked),
            }
        }
    }

    fn poll_sent(&self, cx: &Context<'_>) -> Poll<Result<(), ()>> {
        match self.poll_state(cx) {
            State::Open | State::Ending => Poll::Pending,
            State::Ended | State::Reset => Poll::Ready(Ok(())),
            State::Lost => Poll::Ready(Err(())),
        }
    }

    fn has_waited_for_others(&self) -> bool {
        let session = &mut *self.shared.session();
        let written = session.written_bytes;
        let waiting = session.requests.get_mut(&self.id);
        let has_waited = written >= self.progress_mark.get() + PROGRESS_BYTES
            && waiting.is_some_and(|waiting| std::mem::take(&mut waiting.had_room));
        if has_waited {
            self.progress_mark.set(written);
        }
        has_waited
    }

    fn is_sending(&self) -> bool {
        self.state.get() == State::Open
    }

    fn has_room(&self) -> bool {
        self.outbox.borrow().is_empty()
    }

    fn send_data(&self, piece: Bytes, is_last: bool) {
        // quinn keeps each piece until it is acknowledged, and a small one would keep a buffer of the worker.
        let is_copied = piece.len() <= SMALL_BYTES_MAX;
        let mut start =
            Vec::with_capacity(FRAME_HEAD_BYTES + if is_copied { piece.len() } else { 0 });
        frame::write_integer(&mut start, frame::DATA);
        frame::write_integer(&mut start, piece.len() as u64);
        if is_copied {
            start.extend_from_slice(&piece);
            self.send([start.into()], is_last);
        } else {
            self.send([start.into(), piece], is_last);
        }
    }

    fn send_end(&self, trailers: Option<HeaderMap>) {
        let trailers = trailers.map(|all| section(|section| qpack::write_trailers(section, &all)));
        self.send(trailers, true);
    }
}

impl Drop for Sender {
    fn drop(&mut self) {
        let session = &mut *self.shared.session();
        match self.state.get() {
            // The response does not depend on the rest of the request (RFC 9114 section 4.1).
            State::Ended => session.stop_receiving(self.id, Code::NO_ERROR),
            State::Reset => {}
            State::Open | State::Ending | State::Lost => {
                self.break_off(session, Code::REQUEST_CANCELLED);
            }
        }
        if let Some(mut waiting) = session.requests.remove(&self.id) {
            wake(&mut waiting.reader);
        }
        self.shared.wake_driver();
    }
}

/// A HEADERS frame with the fields that `write` appends.
fn section(write: impl FnOnce(&mut BytesMut)) -> Bytes {
    /// The two highest bits of an integer with four bytes.
    const FOUR_BYTES: u32 = 0x8000_0000;
    let mut bytes = BytesMut::with_capacity(HEAD_BYTES);
    bytes.put_u8(frame::HEADERS as u8);
    bytes.put_u32(0);
    write(&mut bytes);
    let length = (bytes.len() - FRAME_HEAD_BYTES) as u32;
    bytes[1..FRAME_HEAD_BYTES].copy_from_slice(&(FOUR_BYTES | length).to_be_bytes());
    bytes.freeze()
}
