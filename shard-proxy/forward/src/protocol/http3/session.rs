//! The streams of one connection: it turns quinn's events into requests, and wakes the requests that wait.

mod body;
mod broken;
mod heads;
mod reading;
mod sender;

use std::cell::{Cell, RefCell, RefMut};
use std::collections::VecDeque;
use std::rc::Rc;
use std::task::{Context, Waker};
use std::time::{Duration, Instant};

use bytes::Bytes;
use foldhash::HashMap;
use quinn_proto::{ConnectionError, Dir, Event, StreamEvent, StreamId};

pub(crate) use self::body::ReceivedBody;
use self::broken::Broken;
use self::heads::{Accepted, PendingHead};
use self::reading::ReadBudget;
use self::sender::Sender;
use super::frame::{self, Code};
use super::uni_stream::{self, SeenTypes, UniReader};
use crate::protocol::http2::Request;

/// SETTINGS_MAX_FIELD_SECTION_SIZE.
const FIELD_SECTION_SIZE: u64 = 6;

/// The limits for the requests of a connection.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Limits {
    pub(crate) streams_max: u32,
    /// For the fields of a head, both encoded and as QPACK counts them.
    pub(crate) section_bytes_max: usize,
    pub(crate) head_timeout: Duration,
}

/// Why a connection has ended.
#[derive(Debug, Clone, thiserror::Error)]
pub(crate) enum Ended {
    #[error(transparent)]
    Quic(ConnectionError),
    #[error("the shard closed the connection with code {0}")]
    Closed(Code),
}

/// An HTTP/3 connection, which its port, its driver and its requests share.
pub(crate) struct SharedSession {
    session: RefCell<Session>,
    /// Set while the driver waits.
    pub(crate) driver_waker: Cell<Option<Waker>>,
}

/// The QUIC connection, and the state of its HTTP/3 streams.
pub(crate) struct Session {
    pub(crate) quic: quinn_proto::Connection,
    pub(super) limits: Limits,
    pub(crate) ended: Option<Ended>,
    pub(crate) is_connected: bool,
    /// The streams that have a [`Sender`].
    pub(super) requests: HashMap<StreamId, RequestState>,
    /// Bound: `streams_max`, together with `accepted`, `requests` and `broken`.
    heads: Vec<PendingHead>,
    accepted: VecDeque<Accepted>,
    broken: Vec<Broken>,
    /// Number of request streams so far.
    opened: u64,
    /// Whether GOAWAY is sent, or follows the first request.
    is_shutting_down: bool,
    /// After GOAWAY: the number of the first request stream that is refused.
    refused_from: Option<u64>,
    uni_streams: Vec<(StreamId, UniReader)>,
    seen_types: SeenTypes,
    control: Option<StreamId>,
    /// What the control stream has not taken yet.
    control_output: Vec<u8>,
    read_budget: ReadBudget,
    /// Streams that have violated the protocol before their request began.
    failed_streams: u32,
    /// Streams that the client has reset before their request began, since the connection has last counted them.
    pub(crate) early_resets: u32,
    /// All bytes that quinn has taken for responses.
    pub(super) written_bytes: u64,
    /// Estimates of the bytes in quinn's buffers, which it does not tell.
    pub(crate) unread_bytes: usize,
    pub(crate) unacknowledged_bytes: usize,
    /// Responses that quinn has whole, and whose end the client has not acknowledged.
    pub(super) undelivered: usize,
    /// Whether the client has acknowledged the end of a response since the driver has last looked.
    pub(crate) has_delivered: bool,
    /// Whether a unidirectional stream has got a frame since the driver has last looked.
    pub(crate) has_uni_frames: bool,
}

/// What the two halves of a stream share.
#[derive(Default)]
pub(super) struct RequestState {
    pub(super) reader: Option<Waker>,
    pub(super) writer: Option<Waker>,
    /// Whether its [`ReceivedBody`] exists and has not ended.
    pub(super) is_receiving: bool,
    /// The code for its reset, if the client has cancelled the response, or its body was malformed.
    pub(super) aborted: Option<Code>,
    /// Whether quinn has the whole response.
    pub(super) is_answered: bool,
    /// `written_bytes` of the session after the last write of this stream.
    pub(super) last_write_offset: u64,
    /// Whether quinn has offered it room since [`SendHalf::has_waited_for_others`](crate::protocol::http2::SendHalf::has_waited_for_others).
    pub(super) had_room: bool,
}

impl SharedSession {
    pub(crate) fn new(quic: quinn_proto::Connection, limits: Limits) -> Rc<Self> {
        let mut control_output = Vec::new();
        frame::write_integer(&mut control_output, uni_stream::CONTROL);
        let settings = [FIELD_SECTION_SIZE, limits.section_bytes_max as u64];
        frame::write_integers(&mut control_output, frame::SETTINGS, &settings);
        Rc::new(Self {
            session: RefCell::new(Session {
                quic,
                limits,
                ended: None,
                is_connected: false,
                requests: HashMap::default(),
                heads: Vec::new(),
                accepted: VecDeque::new(),
                broken: Vec::new(),
                opened: 0,
                is_shutting_down: false,
                refused_from: None,
                uni_streams: Vec::new(),
                seen_types: SeenTypes::default(),
                control: None,
                control_output,
                read_budget: ReadBudget::default(),
                failed_streams: 0,
                early_resets: 0,
                written_bytes: 0,
                unread_bytes: 0,
                unacknowledged_bytes: 0,
                undelivered: 0,
                has_delivered: false,
                has_uni_frames: false,
            }),
            driver_waker: Cell::default(),
        })
    }

    pub(crate) fn wake_driver(&self) {
        if let Some(driver) = self.driver_waker.take() {
            driver.wake();
        }
    }

    /// The next request. It has a body unless it is known to be empty.
    pub(crate) fn accept(self: &Rc<Self>) -> Option<(Request, Sender, Option<ReceivedBody>)> {
        let mut session = self.session();
        let Accepted { id, request, body } = session.accepted.pop_front()?;
        let is_stopped = session.quic.send_stream(id).stopped() != Ok(None);
        let waiting = RequestState {
            is_receiving: body.is_some(),
            aborted: is_stopped.then_some(Code::REQUEST_CANCELLED),
            ..RequestState::default()
        };
        session.requests.insert(id, waiting);
        let body = body.map(|reader| ReceivedBody::new(Rc::clone(self), reader, request.length));
        Some((request, Sender::new(Rc::clone(self), id), body))
    }

    /// A GOAWAY before the first request would make a client that returns to this shard reconnect forever.
    pub(crate) fn send_goaway_after_first_request(&self) {
        self.session().is_shutting_down = true;
        if self.session().opened > 0 {
            self.send_goaway();
        }
    }

    pub(crate) fn send_goaway(&self) {
        self.session().send_goaway();
        self.wake_driver();
    }

    /// After GOAWAY: refuses the streams that it has permitted, but that the client has not opened.
    pub(crate) fn refuse_further_requests(&self) {
        let session = &mut *self.session();
        session.refused_from = session.refused_from.map(|first| first.min(session.opened));
    }

    pub(crate) fn is_shutting_down(&self) -> bool {
        self.session().is_shutting_down
    }

    pub(crate) fn has_sent_goaway(&self) -> bool {
        self.session().refused_from.is_some()
    }

    pub(crate) fn close(&self, code: Code) {
        self.session().close(code);
        self.wake_driver();
    }

    /// Whether the connection is open, and a response is on its way after its request has ended.
    pub(crate) fn is_delivering(&self) -> bool {
        let session = self.session();
        session.ended.is_none() && session.undelivered > 0
    }

    /// Whether the first part of a broken response is on its way.
    pub(crate) fn has_broken_responses(&self) -> bool {
        !self.session().broken.is_empty()
    }

    /// The certificates of the client, leaf first.
    pub(crate) fn peer_certificates(
        &self,
    ) -> Option<Vec<rustls_pki_types::CertificateDer<'static>>> {
        let identity = self.session().quic.crypto_session().peer_identity()?;
        identity.downcast().ok().map(|chain| *chain)
    }

    pub(crate) fn session(&self) -> RefMut<'_, Session> {
        self.session.borrow_mut()
    }
}

impl Session {
    /// RFC 9114 section 5.2. It still permits each stream that the client can have opened, so no request on its way is refused.
    fn send_goaway(&mut self) {
        self.is_shutting_down = true;
        if self.refused_from.is_none() {
            let number = self.opened + u64::from(self.limits.streams_max);
            self.refused_from = Some(number);
            // The identifiers of request streams are multiples of 4.
            frame::write_integers(&mut self.control_output, frame::GOAWAY, &[4 * number]);
            self.flush_control();
        }
    }

    pub(crate) fn has_requests(&self) -> bool {
        !self.requests.is_empty()
    }

    /// Whether any request stream is open.
    pub(crate) fn is_busy(&mut self) -> bool {
        let own = usize::from(self.control.is_some());
        self.ended.is_none() && self.quic.streams().send_streams() > own
    }

    pub(crate) fn close(&mut self, code: Code) {
        let now = Instant::now();
        super::congestion::lift_limits(&mut self.quic, now);
        self.quic.close(now, code.into(), Bytes::new());
        self.end(Ended::Closed(code));
    }

    fn end(&mut self, ended: Ended) {
        self.ended.get_or_insert(ended);
        self.heads.clear();
        self.accepted.clear();
        self.broken.clear();
        for waiting in self.requests.values_mut() {
            wake(&mut waiting.reader);
            wake(&mut waiting.writer);
        }
    }

    /// Begins a round: continues the deferred reads, and handles all that quinn reports.
    pub(crate) fn handle_events(&mut self, now: Instant) {
        // First, because responses can take all room for sending.
        self.flush_control();
        self.read_budget.refill();
        let deferred = self.read_budget.take_deferred().into_iter();
        let mut deferred = deferred.map(|id| Event::Stream(StreamEvent::Readable { id }));
        let mut writers = Vec::new();
        while let Some(event) = deferred.next().or_else(|| self.quic.poll()) {
            let handled = match event {
                Event::Connected => {
                    self.is_connected = true;
                    self.flush_control();
                    Ok(())
                }
                Event::ConnectionLost { reason } => {
                    self.end(Ended::Quic(reason));
                    Ok(())
                }
                Event::Stream(event) if self.ended.is_none() => {
                    self.handle_stream_event(event, now, &mut writers)
                }
                _ => Ok(()),
            };
            if let Err(code) = handled {
                self.close(code);
            }
        }
        // For the bodies, so that many new requests cannot starve an upload.
        self.read_budget.refill();
        // The first writer can fill the send window, so the one that has waited longest comes first.
        writers.sort_by_key(|(offset, _)| *offset);
        writers.into_iter().for_each(|(_, writer)| writer.wake());
    }

    fn handle_stream_event(
        &mut self,
        event: StreamEvent,
        now: Instant,
        writers: &mut Vec<(u64, Waker)>,
    ) -> Result<(), Code> {
        match event {
            StreamEvent::Opened { dir: Dir::Bi } => {
                while let Some(id) = self.quic.streams().accept(Dir::Bi) {
                    self.opened += 1;
                    match self.refused_from.is_some_and(|first| id.index() >= first) {
                        true => self.abort(id, Code::REQUEST_REJECTED),
                        false => self.read_head(PendingHead::new(id, now))?,
                    }
                }
                if self.is_shutting_down {
                    self.send_goaway();
                }
            }
            StreamEvent::Opened { dir: Dir::Uni } => {
                while let Some(id) = self.quic.streams().accept(Dir::Uni) {
                    self.read_uni_stream(id, UniReader::default())?;
                }
            }
            StreamEvent::Readable { id } => {
                if let Some(waiting) = self.requests.get_mut(&id) {
                    wake(&mut waiting.reader);
                } else if let Some(at) = self.heads.iter().position(|head| head.id() == id) {
                    let head = self.heads.swap_remove(at);
                    self.read_head(head)?;
                } else if let Some(at) = self.uni_streams.iter().position(|(own, _)| *own == id) {
                    let (_, reader) = self.uni_streams.swap_remove(at);
                    self.read_uni_stream(id, reader)?;
                }
            }
            StreamEvent::Stopped { id, .. } if Some(id) == self.control => {
                return Err(Code::CLOSED_CRITICAL_STREAM);
            }
            // Its request learns of it when it begins, and a broken response in this round.
            StreamEvent::Stopped { id, .. } if self.has_head(id) || self.is_broken(id) => {}
            StreamEvent::Stopped { id, .. } => match self.requests.get_mut(&id) {
                Some(waiting) => {
                    waiting.aborted.get_or_insert(Code::REQUEST_CANCELLED);
                    wake(&mut waiting.writer);
                }
                None => {
                    let reset = self
                        .quic
                        .send_stream(id)
                        .reset(Code::REQUEST_CANCELLED.into());
                    self.undelivered = self.undelivered.saturating_sub(reset.is_ok().into());
                }
            },
            StreamEvent::Writable { id } => {
                if let Some(waiting) = self.requests.get_mut(&id) {
                    waiting.had_room = true;
                    let offset = waiting.last_write_offset;
                    writers.extend(waiting.writer.take().map(|writer| (offset, writer)));
                }
            }
            StreamEvent::Finished { .. } => {
                self.has_delivered = true;
                self.undelivered = self.undelivered.saturating_sub(1);
            }
            StreamEvent::Available { .. } => {}
        }
        Ok(())
    }

    /// Ends both directions of a request stream at once.
    pub(super) fn abort(&mut self, id: StreamId, code: Code) {
        // Either can have ended already.
        self.stop_receiving(id, code);
        let _ = self.quic.send_stream(id).reset(code.into());
    }

    pub(super) fn stop_receiving(&mut self, id: StreamId, code: Code) {
        let mut stream = self.quic.recv_stream(id);
        // If the shard has not read a reset yet, `stop` would return the window of the unread data a second time.
        if stream.received_reset() == Ok(None) {
            let _ = stream.stop(code.into());
        }
    }

    /// The memory of the heads that have arrived in part, at most.
    pub(crate) fn pending_head_bytes(&self) -> usize {
        self.heads.len() * self.limits.section_bytes_max
    }

    /// quinn grants new streams only in batches of an eighth of the limit. A client whose other streams stay open would wait forever.
    pub(crate) fn grant_last_streams(&mut self) {
        let max = self.limits.streams_max;
        if self.quic.streams().remote_open_streams(Dir::Bi) >= u64::from(max - max / 8) {
            // With a limit of 0, each freed stream is a batch.
            self.quic.set_max_concurrent_streams(Dir::Bi, 0_u32.into());
            self.quic.set_max_concurrent_streams(Dir::Bi, max.into());
        }
    }

    fn flush_control(&mut self) {
        if self.control_output.is_empty() || !self.is_connected {
            return;
        }
        let Some(id) = self.control.or_else(|| self.quic.streams().open(Dir::Uni)) else {
            return;
        };
        self.control = Some(id);
        let mut stream = self.quic.send_stream(id);
        let _ = stream.set_priority(1);
        let written = stream.write(&self.control_output).unwrap_or(0);
        self.control_output.drain(..written);
    }
}

pub(super) fn register(waker: &mut Option<Waker>, cx: &Context<'_>) {
    if !waker.as_ref().is_some_and(|own| own.will_wake(cx.waker())) {
        *waker = Some(cx.waker().clone());
    }
}

pub(super) fn wake(waker: &mut Option<Waker>) {
    if let Some(waker) = waker.take() {
        waker.wake();
    }
}
