//! Moves the datagrams of one connection between its port and quinn, and runs its timers.

use std::cell::RefCell;
use std::net::SocketAddr;
use std::pin::Pin;
use std::rc::Rc;
use std::task::Context;
use std::time::{Duration, Instant};

use quinn_proto::{ConnectionHandle, Transmit};
use tokio::time::Sleep;

use super::admission::Admitted;
use super::ids::ID_BYTES;
use super::link::{Link, Received};
use super::migration::Migration;
use super::{QuicPort, RECEIVE_WINDOW_BYTES, STREAM_WINDOW_BYTES, UNI_STREAMS_MAX, canonical};
use crate::base::quic_events::QuicEvent;
use crate::protocol::http3::{Code, Ended, Limits, Session, SharedSession};
use crate::protocol::streams::Streams;
use crate::state::context::ConnectionState;

/// System calls for sending in one turn of the connection. Each can have many datagrams.
const SENDS_MAX: usize = 4;
/// Datagrams that are decrypted in one turn.
const RECEIVES_MAX: usize = 64;
/// quinn takes data for two congestion windows, within these bounds. So a slow client holds little memory.
const SEND_WINDOW_BYTES: std::ops::RangeInclusive<u64> = 64 * 1024..=4 * 1024 * 1024;
/// Pause after the buffer of the socket was full. All connections of the port share it.
const BLOCKED_PAUSE: Duration = Duration::from_millis(1);
/// Silence after which the client of a running request gets a PING. Clients and NATs forget a connection after 30 s (RFC 9308 section 3.2).
const PING_AFTER: Duration = Duration::from_secs(10);
/// The least that a packet has beside the data of a stream: flags, our connection ID, its number, the head of the frame, and the AEAD tag.
/// With a larger number, a client could hide data from the estimate in small packets. So the estimate is too high until the connection is idle.
const OVERHEAD_BYTES: usize = 1 + ID_BYTES + 1 + 2 + 16;
/// Places for datagrams that a connection keeps between bursts.
const IDLE_DATAGRAMS_MAX: usize = 4;

thread_local! {
    static OUTPUT: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
}

/// Dropping it closes the connection. If the client misses that, a later packet gets a stateless reset.
pub(crate) struct Driver {
    shared: Rc<SharedSession>,
    link: Rc<Link>,
    port: Rc<QuicPort>,
    /// `None` when the port has forgotten the connection.
    handle: Option<ConnectionHandle>,
    migration: Migration,
    state: Rc<ConnectionState>,
    /// What it counts in `state.held_bytes`.
    held_bytes: usize,
    /// The most that can wait behind gaps in unidirectional streams: the data of all rounds in which they got a frame.
    uni_bytes_max: usize,
    send_window_bytes: u64,
    timer: Pin<Box<Sleep>>,
    /// Datagrams that the socket has not accepted.
    blocked: Option<Box<(Transmit, Vec<u8>)>>,
    heard_at: Instant,
    pinged_at: Instant,
}

impl Driver {
    pub(crate) fn new(
        admitted: &Admitted,
        (handle, quic): (ConnectionHandle, quinn_proto::Connection),
        limits: Limits,
        state: Rc<ConnectionState>,
    ) -> Self {
        let migration = Migration::new(&quic);
        let (shared, now) = (SharedSession::new(quic, limits), Instant::now());
        let (port, link) = (Rc::clone(admitted.port()), admitted.link(&shared));
        port.add(handle, Rc::clone(&link));
        Self {
            shared,
            link,
            port,
            handle: Some(handle),
            migration,
            state,
            held_bytes: 0,
            uni_bytes_max: 0,
            send_window_bytes: 0,
            timer: Box::pin(tokio::time::sleep_until(now.into())),
            blocked: None,
            heard_at: now,
            pinged_at: now,
        }
    }

    pub(crate) fn shared(&self) -> &Rc<SharedSession> {
        &self.shared
    }

    pub(crate) fn is_connected(&self) -> bool {
        self.shared.session().is_connected
    }

    /// Whether the entry shard through which the client comes drains.
    pub(crate) fn must_end(&self) -> bool {
        self.link.must_end.get()
    }

    /// The client. `None` while it has not proven its new IP address; the task is woken after that.
    pub(crate) fn proven_peer(&self) -> Option<SocketAddr> {
        self.migration.proven().map(canonical)
    }

    /// Processes the datagrams and the timers that are due. [`Driver::send`] must follow before the task waits.
    ///
    /// # Errors
    /// If the connection has ended.
    pub(crate) fn receive(&mut self) -> Result<(), Ended> {
        self.shared.driver_waker.take();
        let (session, now) = (&mut *self.shared.session(), Instant::now());
        let mut datagrams = self.link.datagrams.borrow_mut();
        let count = datagrams.len().min(RECEIVES_MAX);
        let (mut stream_frames, mut data_bytes) = (session.quic.stats().frame_rx.stream, 0);
        for Received { event, bytes, way } in datagrams.drain(..count) {
            self.link.receive(&mut session.quic, event, way);
            let before =
                std::mem::replace(&mut stream_frames, session.quic.stats().frame_rx.stream);
            if stream_frames > before {
                data_bytes += bytes.saturating_sub(OVERHEAD_BYTES);
            }
            self.heard_at = now;
        }
        if datagrams.is_empty() {
            datagrams.shrink_to(IDLE_DATAGRAMS_MAX);
        }
        if session.quic.poll_timeout().is_some_and(|at| at <= now) {
            session.quic.handle_timeout(now);
        }
        if self.migration.follow(&mut session.quic) {
            self.port.count(QuicEvent::NewAddress);
        }
        while let Some(event) = session.quic.poll_endpoint_events() {
            let is_last = event.is_drained();
            let answer = self
                .handle
                .and_then(|handle| self.port.handle_event(handle, event));
            self.handle.take_if(|_| is_last);
            answer
                .into_iter()
                .for_each(|answer| session.quic.handle_event(answer));
        }
        let window = session.quic.congestion_state().window().saturating_mul(2);
        self.send_window_bytes = window.clamp(*SEND_WINDOW_BYTES.start(), *SEND_WINDOW_BYTES.end());
        session.quic.set_send_window(self.send_window_bytes);
        session.unread_bytes += data_bytes;
        session.handle_events(now);
        if std::mem::take(&mut session.has_uni_frames) {
            let windows = (UNI_STREAMS_MAX * STREAM_WINDOW_BYTES) as usize;
            self.uni_bytes_max = (self.uni_bytes_max + data_bytes).min(windows);
        }
        session.ended.clone().map_or(Ok(()), Err)
    }

    /// Sends what quinn has, and makes the next datagram, write or timer wake the task.
    pub(crate) fn send(&mut self, cx: &mut Context<'_>, streams: Option<&Streams>) {
        let shared = Rc::clone(&self.shared);
        let (session, now) = (&mut *shared.session(), Instant::now());
        let head_limit = session.end_late_heads(now);
        let reset_at = session.reset_broken(now);
        let ping_at = self.ping_if_silent(session, now);
        session.grant_last_streams();
        let proven = self.migration.proven();
        let has_more = self.send_datagrams(session, now) || self.migration.proven() != proven;
        self.count_held_bytes(session);
        if let Some(streams) = streams {
            if std::mem::take(&mut session.has_delivered) {
                // An acknowledged response counts as read.
                streams.wrote();
            }
            // Bodies wait for quinn's send window and never for the socket, so the socket counts as flushed.
            streams.flushed();
        }
        let retry_at = self.blocked.is_some().then(|| now + BLOCKED_PAUSE);
        let limits = [
            session.quic.poll_timeout(),
            head_limit,
            reset_at,
            ping_at,
            retry_at,
        ];
        let is_due = limits
            .into_iter()
            .flatten()
            .min()
            .is_some_and(|at| self.wake_at(cx, at, now));
        // A datagram can also have come during a round of several turns, in which nothing wakes the driver.
        let has_input = !self.link.datagrams.borrow().is_empty() || session.has_deferred_reads();
        if has_more || has_input || is_due || session.ended.is_some() {
            cx.waker().wake_by_ref();
        }
        shared.driver_waker.set(Some(cx.waker().clone()));
    }

    /// Returns the time of the next PING.
    fn ping_if_silent(&mut self, session: &mut Session, now: Instant) -> Option<Instant> {
        if !session.has_requests() {
            return None;
        }
        if self.heard_at.max(self.pinged_at) + PING_AFTER <= now {
            self.pinged_at = now;
            session.quic.ping();
        }
        Some(self.heard_at.max(self.pinged_at) + PING_AFTER)
    }

    /// Returns true if it has reached [`SENDS_MAX`], so that quinn can have more.
    fn send_datagrams(&mut self, session: &mut Session, now: Instant) -> bool {
        let (port, link) = (&self.port, &self.link);
        let send = |transmit: &Transmit, output: &[u8]| {
            port.send(link.way_to(transmit.destination), transmit, output)
        };
        self.blocked.take_if(|blocked| send(&blocked.0, &blocked.1));
        OUTPUT.with_borrow_mut(|output| {
            for _ in 0..SENDS_MAX {
                if self.blocked.is_some() {
                    return false;
                }
                output.clear();
                let segments = self.port.segments_max();
                let polled = self.migration.watch(&mut session.quic, |quic| {
                    quic.poll_transmit(now, segments, output)
                });
                let Some(transmit) = polled else {
                    return false;
                };
                if !send(&transmit, output) {
                    self.blocked = Some(Box::new((transmit, output.clone())));
                }
            }
            true
        })
    }

    /// Lets the buffers count for this connection when memory is short.
    fn count_held_bytes(&mut self, session: &mut Session) {
        let (unread_max, unacknowledged_max) = match session.is_busy() {
            true => (RECEIVE_WINDOW_BYTES as usize, self.send_window_bytes),
            false => (self.uni_bytes_max, 0),
        };
        session.unread_bytes = session.unread_bytes.min(unread_max);
        session.unacknowledged_bytes = session
            .unacknowledged_bytes
            .min(unacknowledged_max as usize);
        let queued: usize = self
            .link
            .datagrams
            .borrow()
            .iter()
            .map(|received| received.bytes)
            .sum();
        let bytes = match session.ended {
            None => {
                queued
                    + session.unread_bytes
                    + session.pending_head_bytes()
                    + session.unacknowledged_bytes
            }
            Some(_) => 0,
        };
        let old = std::mem::replace(&mut self.held_bytes, bytes);
        self.state.held_bytes.replace(old, bytes);
    }

    /// Returns whether the time has come. Most limits move to a later time with each packet, so the timer is only set for an earlier one.
    fn wake_at(&mut self, cx: &mut Context<'_>, at: Instant, now: Instant) -> bool {
        if at <= now {
            return true;
        }
        if self.timer.is_elapsed() || self.timer.deadline() > at.into() {
            self.timer.as_mut().reset(at.into());
        }
        self.timer.as_mut().poll(cx).is_ready()
    }
}

impl Drop for Driver {
    fn drop(&mut self) {
        let shared = Rc::clone(&self.shared);
        let session = &mut *shared.session();
        session.close(Code::NO_ERROR);
        self.blocked = None;
        self.send_datagrams(session, Instant::now());
        self.count_held_bytes(session);
        if let Some(handle) = self.handle {
            self.port.begin_closing_period(handle);
        }
    }
}
