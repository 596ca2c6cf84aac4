//! The state of one connection: bytes go in and out, and tasks are woken.
//!
//! | module | job |
//! |---|---|
//! | `receive` | splits the input into frames, and handles those of the connection |
//! | `receive_stream` | heads, data and trailers of the peer |
//! | `send` | heads, data and trailers of the shard, within the peer's windows |
//! | `read` | what the reader of a stream calls |
//! | `window` | the windows that the peer gets |
//! | `stream` | the state of each stream |

mod read;
mod receive;
mod receive_stream;
mod send;
mod stream;
#[cfg(test)]
pub(crate) mod tests;
mod window;

use std::collections::VecDeque;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use bytes::{Buf, BytesMut};

pub use self::stream::Slot;
use self::stream::{Receiving, Sending, StreamTable};
pub use self::window::Memory;
use self::window::{EXTRA_BYTES_MAX, STREAM_WINDOW_BYTES};
use super::error::{Error, Reason};
use super::frame::{self, U31_MAX};
use super::hpack::Decoder;
use super::message::Request;

/// The windows at the start (RFC 9113 section 6.9.2).
const INITIAL_WINDOW_BYTES: u32 = 65_535;
/// Input pauses while the output has this many bytes that the peer has caused, such as the answers to PINGs.
const ANSWER_BYTES_MAX: usize = 64 * 1024;
/// Streams that the shard has reset, and whose late frames are ignored. So are the frames of all older streams.
const RESETS_REMEMBERED: usize = 512;
/// Requests above the limit of streams that count as no error before the client has acknowledged that limit.
const EARLY_REFUSALS_MAX: u32 = 2000;
/// The usual limit of endpoints that state none: that of gRPC for a head, and that of nginx for a field. Bytes, as HPACK counts them.
const USUAL_LIST_BYTES: usize = 8 * 1024;
/// An endpoint can have a lower limit for a field than the one that it states for a head.
const SHARED_LIST_BYTES_MAX: usize = 16 * 1024;
/// The payload of the PING behind the first GOAWAY.
const SHUTDOWN_PING: [u8; 8] = *b"shutdown";
/// Wakers of cancelled requests stay in the list of those that wait for a stream, so a full list is woken.
const OPENERS_MAX: usize = 128;

/// The side of the shard.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// The peer is a client.
    Server,
    /// The peer is an endpoint.
    Client,
}

/// The limits of a connection.
#[derive(Debug, Clone, Copy)]
pub struct Settings {
    /// The side of the shard.
    pub role: Role,
    /// Streams at the same time.
    pub streams_max: u32,
    /// The limit for a head, as HTTP/1.1 counts it.
    pub head_bytes_max: usize,
    /// The `:scheme` of requests. Some endpoints compare it with their transport.
    pub scheme: &'static str,
}

impl Settings {
    /// The limit for the fields of a block. It is above that for a head, because HPACK counts 32 bytes for each field.
    fn list_bytes_max(&self) -> usize {
        self.head_bytes_max.saturating_mul(2)
    }

    /// One more stream covers the bytes that are forwarded, but not yet returned to the window.
    fn connection_window(&self) -> u32 {
        let streams = self.streams_max.saturating_add(1);
        let first = streams.saturating_mul(STREAM_WINDOW_BYTES);
        first.saturating_add(EXTRA_BYTES_MAX).min(U31_MAX)
    }
}

/// What the peer must send next.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Awaited {
    Preface,
    Settings,
    AnyFrame,
}

/// How far the shard is with a regular end of the connection (RFC 9113 section 6.8).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Shutdown {
    None,
    /// A first GOAWAY and a PING are on their way. Requests that cross them are still served.
    Announced,
    /// No further stream begins.
    Final,
}

/// What the peer knows about the dynamic table of the shard's blocks (RFC 7541 section 4.2).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum EncoderTable {
    Unused,
    /// The peer has asked for a smaller one, and the next block must confirm that.
    Reduced,
    /// A block has set its size to zero.
    Disabled,
}

/// A request that no task serves yet.
#[derive(Debug)]
pub struct Accepted {
    /// Its stream.
    pub slot: Slot,
    /// Its head.
    pub request: Request,
    /// Whether the stream has a receiver.
    pub has_body: bool,
}

/// One connection.
#[derive(Debug)]
pub struct Session {
    settings: Settings,
    streams: StreamTable,
    /// The highest identifier of a stream so far. Only clients open streams.
    last_id: u32,
    /// The highest one that the shard has not refused.
    last_accepted_id: u32,
    shutdown: Shutdown,
    /// Whether the peer has sent GOAWAY, or may do so because of the trailers of a request.
    is_peer_leaving: bool,
    /// The code of an endpoint's GOAWAY, unless it is NO_ERROR.
    peer_error: Option<Reason>,
    /// At the last input.
    age: Duration,
    /// `None` until the peer has acknowledged the SETTINGS.
    round_trip: Option<Duration>,
    has_ping_answer: bool,
    failure: Option<Error>,

    awaited: Awaited,
    decoder: Decoder,
    /// A block whose CONTINUATION is missing.
    partial: Option<Box<receive::PartialBlock>>,
    /// The size of the fields that the current frame has completed.
    decoded_bytes: usize,
    accepted: VecDeque<Accepted>,
    /// What the peer may still send, and what is forwarded but not yet returned to that window.
    receive_window: u32,
    unreturned_bytes: u32,
    /// What the windows of the streams have above their first size.
    extra_bytes: u32,
    memory: Box<dyn Memory>,
    recent_resets: VecDeque<u32>,
    /// The highest stream that has left that list.
    forgotten_reset: u32,
    /// Streams of an endpoint that the shard has reset.
    cancellations: u32,
    stream_errors: u32,
    /// Further refusals that count as no error. A client cannot know the limit of streams before it has read the shard's SETTINGS.
    free_refusals: u32,
    /// DATA frames with only padding since the last data or head.
    padding_frames: u32,

    /// It has no buffer while it is empty.
    output: BytesMut,
    /// Bytes of control frames and of responses' heads since the output was empty. The peer's frames cause them, and no window limits them.
    answer_bytes: usize,
    send_window: i64,
    /// The window of a new stream.
    initial_send_window: u32,
    peer_streams_max: u32,
    /// The largest block with which the endpoint probably keeps the connection.
    safe_list_bytes: usize,
    encoder_table: EncoderTable,
    /// Streams with data and with window, in the order of their turns.
    turns: VecDeque<Slot>,
    /// Data of all streams that is not in the output yet.
    queued_bytes: usize,

    /// Requests that wait until the endpoint permits another stream.
    openers: Vec<Waker>,
    driver: Waker,
    /// Whether the driver is running, or will run.
    is_driver_awake: bool,
}

impl Session {
    /// Its output begins with the preface of the shard.
    pub fn new(settings: Settings, memory: Box<dyn Memory>) -> Self {
        let mut session = Self {
            settings,
            streams: StreamTable::default(),
            last_id: 0,
            last_accepted_id: 0,
            shutdown: Shutdown::None,
            is_peer_leaving: false,
            peer_error: None,
            age: Duration::ZERO,
            round_trip: None,
            has_ping_answer: false,
            failure: None,
            awaited: match settings.role {
                Role::Server => Awaited::Preface,
                Role::Client => Awaited::Settings,
            },
            decoder: Decoder::default(),
            partial: None,
            decoded_bytes: 0,
            accepted: VecDeque::new(),
            receive_window: settings.connection_window(),
            unreturned_bytes: 0,
            extra_bytes: 0,
            memory,
            recent_resets: VecDeque::new(),
            forgotten_reset: 0,
            cancellations: 0,
            stream_errors: 0,
            free_refusals: EARLY_REFUSALS_MAX,
            padding_frames: 0,
            output: BytesMut::new(),
            answer_bytes: 0,
            send_window: INITIAL_WINDOW_BYTES.into(),
            initial_send_window: INITIAL_WINDOW_BYTES,
            peer_streams_max: u32::MAX,
            safe_list_bytes: USUAL_LIST_BYTES,
            encoder_table: EncoderTable::Unused,
            turns: VecDeque::new(),
            queued_bytes: 0,
            openers: Vec::new(),
            driver: Waker::noop().clone(),
            is_driver_awake: true,
        };
        session.write_preface();
        session
    }

    fn write_preface(&mut self) {
        let own = match self.settings.role {
            Role::Server => (frame::MAX_CONCURRENT_STREAMS, self.settings.streams_max),
            Role::Client => {
                self.output().extend_from_slice(frame::PREFACE);
                (frame::ENABLE_PUSH, 0)
            }
        };
        let list_bytes = u32::try_from(self.settings.list_bytes_max()).unwrap_or(u32::MAX);
        let mut payload = Vec::new();
        for (name, value) in [
            own,
            (frame::INITIAL_WINDOW_SIZE, STREAM_WINDOW_BYTES),
            (frame::MAX_HEADER_LIST_SIZE, list_bytes),
        ] {
            payload.extend(name.to_be_bytes());
            payload.extend(value.to_be_bytes());
        }
        self.write(frame::SETTINGS, 0, 0, &payload);
        let increment = self.receive_window - INITIAL_WINDOW_BYTES;
        self.write(frame::WINDOW_UPDATE, 0, 0, &increment.to_be_bytes());
    }

    /// The driver begins a turn, in which it needs no waking.
    #[inline]
    pub fn begin_turn(&mut self, driver: &Waker) {
        self.driver.clone_from(driver);
        self.is_driver_awake = true;
    }

    /// From now on, new output wakes the driver.
    #[inline]
    pub fn end_turn(&mut self) {
        self.is_driver_awake = false;
    }

    /// Sets the time since the start of the session, before new input.
    #[inline]
    pub fn set_age(&mut self, age: Duration) {
        self.age = age;
    }

    /// Whether the endpoint may end the whole connection because of a head of this size, as HPACK counts it.
    #[inline]
    pub fn is_risky_head(&self, list_bytes: usize) -> bool {
        list_bytes > self.safe_list_bytes
    }

    /// Streams of the endpoint that the shard has reset, less those that [`Session::forget_cancellation`] has removed.
    #[inline]
    pub fn cancellations(&self) -> u32 {
        self.cancellations
    }

    /// Lowers [`Session::cancellations`] by one.
    pub fn forget_cancellation(&mut self) {
        self.cancellations = self.cancellations.saturating_sub(1);
    }

    /// The side of the shard.
    #[inline]
    pub fn role(&self) -> Role {
        self.settings.role
    }

    /// The bytes for the socket.
    #[inline]
    pub fn unsent(&mut self) -> &[u8] {
        self.write_queued_data();
        &self.output
    }

    /// The socket has accepted this many bytes.
    #[inline]
    pub fn sent(&mut self, count: usize) {
        self.output.advance(count);
        if self.output.is_empty() {
            self.memory.return_buffer(std::mem::take(&mut self.output));
            self.answer_bytes = 0;
        }
    }

    /// Whether input must wait until the peer has read more.
    #[inline]
    pub fn is_input_paused(&self) -> bool {
        self.answer_bytes.min(self.output.len()) > ANSWER_BYTES_MAX
    }

    /// The oldest request that no task serves yet.
    #[inline]
    pub fn take_accepted(&mut self) -> Option<Accepted> {
        self.accepted.pop_front()
    }

    /// Why the connection has ended early.
    #[inline]
    pub fn failure(&self) -> Option<Error> {
        self.failure
    }

    /// Whether no stream is open, and none will begin.
    #[inline]
    pub fn is_finished(&self) -> bool {
        self.streams.open_count() == 0 && (self.shutdown == Shutdown::Final || self.is_peer_leaving)
    }

    /// Whether the first SETTINGS of the peer have arrived.
    pub fn has_settings(&self) -> bool {
        self.awaited == Awaited::AnyFrame
    }

    /// The streams that count for the limit.
    #[inline]
    pub fn open_streams(&self) -> usize {
        self.streams.open_count()
    }

    /// The streams that the endpoint permits at a time.
    #[inline]
    pub fn peer_streams_max(&self) -> usize {
        self.peer_streams_max as usize
    }

    /// The peer's window for the connection, less the data that waits for it.
    #[inline]
    pub fn free_send_window(&self) -> i64 {
        self.send_window - self.queued_bytes as i64
    }

    /// The bytes that wait for the socket.
    #[inline]
    pub fn backlog_bytes(&self) -> usize {
        self.output.len()
    }

    /// Whether a further request can be sent to the endpoint, now or later. An endpoint that lowers its limit of streams to zero may never
    /// raise it again, so that counts as a GOAWAY.
    #[inline]
    pub fn takes_requests(&self) -> bool {
        self.failure.is_none()
            && (self.peer_streams_max > 0 || self.last_id == 0)
            && !self.is_peer_leaving
            && self.shutdown == Shutdown::None
            && self.last_id < U31_MAX
    }

    /// Ready when the endpoint permits one more stream, or with `false` when it never will.
    pub fn poll_free_stream(&mut self, cx: &Context<'_>) -> Poll<bool> {
        if !self.takes_requests() || self.open_streams() < self.peer_streams_max() {
            return Poll::Ready(self.takes_requests());
        }
        if !self.openers.iter().any(|waker| waker.will_wake(cx.waker())) {
            if self.openers.len() >= OPENERS_MAX {
                self.wake_openers();
            }
            self.openers.push(cx.waker().clone());
        }
        Poll::Pending
    }

    /// Sends a PING.
    pub fn ping(&mut self) {
        self.write(frame::PING, 0, 0, &[0; 8]);
    }

    /// Whether the peer has answered a PING since the last call.
    pub fn take_ping_answer(&mut self) -> bool {
        std::mem::take(&mut self.has_ping_answer)
    }

    /// Ends the connection when its streams have ended.
    pub fn shut_down(&mut self) {
        if self.shutdown != Shutdown::None || self.failure.is_some() {
            return;
        }
        if self.settings.role == Role::Client {
            // An endpoint opens no streams, so it needs no GOAWAY before the close.
            self.shutdown = Shutdown::Final;
            return self.wake_driver();
        }
        self.shutdown = Shutdown::Announced;
        self.write_go_away(U31_MAX, Reason::NO_ERROR, "");
        self.write(frame::PING, 0, 0, &SHUTDOWN_PING);
    }

    /// Whether [`Session::shut_down`] was called.
    #[inline]
    pub fn is_shutting_down(&self) -> bool {
        self.shutdown != Shutdown::None
    }

    /// Adds the last frame of a connection that has finished regularly.
    pub fn write_last_go_away(&mut self) {
        let is_written = self.settings.role == Role::Server && self.shutdown == Shutdown::Final;
        if self.failure.is_none() && !is_written {
            self.write_go_away(self.last_accepted_id, Reason::NO_ERROR, "");
        }
    }

    /// Ends the connection and all its streams, unless it has failed before.
    pub fn fail(&mut self, error: Error) {
        if self.failure.is_some() {
            return;
        }
        match error {
            Error::Protocol(reason) => self.write_go_away(self.last_accepted_id, reason, ""),
            Error::Limit(name) => {
                self.write_go_away(self.last_accepted_id, Reason::ENHANCE_YOUR_CALM, name);
            }
            _ => {}
        }
        // The GOAWAY tells why the endpoint has closed its socket.
        let error = match (error, self.peer_error) {
            (Error::Closed(_), Some(reason)) => Error::GoAway(reason),
            _ => error,
        };
        self.failure = Some(error);
        self.abort_streams_above(0, error);
        self.wake_openers();
    }

    /// Frees the buffers of a connection whose socket is closed. Bodies can keep the session for longer.
    pub fn release_buffers(&mut self) {
        self.sent(self.output.len());
        self.decoder = Decoder::default();
        self.accepted = VecDeque::new();
        self.partial = None;
        self.driver = Waker::noop().clone();
    }

    fn abort_streams_above(&mut self, id: u32, error: Error) {
        while let Some(slot) = self
            .streams
            .last_open()
            .filter(|slot| self.streams[*slot].id > id)
        {
            self.abort(slot, error);
        }
    }

    /// Sends RST_STREAM, unless the stream is closed.
    fn reset(&mut self, slot: Slot, error: Error) {
        let stream = &self.streams[slot];
        if stream.is_open {
            self.write_reset(stream.id, error.reason().unwrap_or(Reason::CANCEL));
            self.abort(slot, error);
        }
    }

    /// Closes an open stream before its end. What it has received can still be read.
    fn abort(&mut self, slot: Slot, error: Error) {
        let stream = &mut self.streams[slot];
        stream.failure = Some(error);
        stream.has_lost_data = !stream.outbox.is_empty();
        self.queued_bytes -= std::mem::take(&mut stream.outbox).len();
        stream.sending = Sending::Ended;
        if std::mem::take(&mut stream.is_queued) {
            self.turns.retain(|other| *other != slot);
        }
        stream.wake_reader();
        stream.wake_writer();
        self.close(slot);
    }

    /// Closes a stream that has ended in both directions, resets one that nothing needs, and frees a closed one without handles. The slot
    /// can be invalid afterwards.
    fn settle(&mut self, slot: Slot) {
        let stream = &self.streams[slot];
        if !stream.is_open {
            return self.streams.free_if_unused(slot);
        }
        let has_sent = matches!(stream.sending, Sending::Ended);
        let is_unread = stream.receiving != Receiving::Ended && !stream.has_receiver;
        let is_abandoned =
            matches!(stream.sending, Sending::Open | Sending::Reset(_)) && !stream.has_sender;
        if has_sent && stream.receiving == Receiving::Ended {
            self.close(slot);
        } else if is_abandoned || is_unread && self.settings.role == Role::Client {
            self.reset(slot, Error::Cancelled(Reason::CANCEL));
        } else if is_unread && has_sent && !stream.has_sender {
            // The client has its whole response, and can stop sending (RFC 9113 section 8.1).
            self.reset(slot, Error::Cancelled(Reason::NO_ERROR));
        }
    }

    fn close(&mut self, slot: Slot) {
        self.streams.close(slot);
        self.wake_openers();
        if self.is_finished() {
            self.wake_driver();
        }
    }

    fn wake_openers(&mut self) {
        while let Some(waker) = self.openers.pop() {
            waker.wake();
        }
    }

    fn wake_driver(&mut self) {
        if !std::mem::replace(&mut self.is_driver_awake, true) {
            self.driver.wake_by_ref();
        }
    }

    /// The buffer for a further frame.
    #[inline]
    fn output(&mut self) -> &mut BytesMut {
        self.wake_driver();
        if self.output.capacity() == 0 {
            self.output = self.memory.take_buffer();
        }
        &mut self.output
    }

    /// Writes a control frame. It counts for [`Session::is_input_paused`].
    fn write(&mut self, kind: u8, flags: u8, stream: u32, payload: &[u8]) {
        if self.failure.is_none() {
            self.answer_bytes += frame::HEAD_BYTES + payload.len();
            frame::write(self.output(), kind, flags, stream, payload);
        }
    }

    fn write_reset(&mut self, id: u32, reason: Reason) {
        // Late frames of an endpoint are always ignored.
        if self.settings.role == Role::Server {
            if self.recent_resets.len() == RESETS_REMEMBERED {
                let oldest = self.recent_resets.pop_front().unwrap_or_default();
                self.forgotten_reset = self.forgotten_reset.max(oldest);
            }
            self.recent_resets.push_back(id);
        } else {
            self.cancellations += 1;
        }
        self.write(frame::RST_STREAM, 0, id, &reason.0.to_be_bytes());
    }

    fn write_go_away(&mut self, last_id: u32, reason: Reason, text: &str) {
        let payload = [
            &last_id.to_be_bytes(),
            &reason.0.to_be_bytes(),
            text.as_bytes(),
        ]
        .concat();
        self.write(frame::GOAWAY, 0, 0, &payload);
    }
}
