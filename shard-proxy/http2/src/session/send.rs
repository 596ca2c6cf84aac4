//! Writes heads, data and trailers to the output, within the windows of the peer (RFC 9113 section 5.2).
//!
//! A stream holds at most one piece of its body. Streams with data take turns, one frame each.

use std::task::{Context, Poll};

use bytes::{Buf, Bytes, BytesMut};
use http::{HeaderMap, Method};
use shard_proxy_table::head::{request, response};

use super::stream::{Receiving, Sending, Slot, Stream, register};
use super::{EncoderTable, Role, Session};
use crate::error::{Error, Reason};
use crate::frame::{self, PAYLOAD_BYTES_MAX, U31_MAX};
use crate::hpack::encoder;
use crate::message;

/// The output takes no further DATA frame from this size on.
const OUTPUT_FULL_BYTES: usize = 32 * 1024;

impl Session {
    /// Opens a stream with both handles. Only after [`Session::poll_free_stream`]. `length` is for a head without `content-length`.
    pub fn send_request(
        &mut self,
        parts: &request::Parts,
        length: Option<u64>,
        is_last: bool,
    ) -> Slot {
        self.last_id = (self.last_id + 1) | 1;
        let slot = self.streams.insert(Stream {
            has_receiver: true,
            is_head_request: parts.method == Method::HEAD,
            ..self.new_stream(self.last_id)
        });
        let scheme = self.settings.scheme;
        self.write_block(slot, is_last, |block| {
            message::write_request(block, parts, scheme, length);
        });
        slot
    }

    /// Sends an interim or the final head. `length` is for a head without `content-length`.
    #[inline]
    pub fn send_response(
        &mut self,
        slot: Slot,
        parts: &response::Parts,
        length: Option<u64>,
        is_last: bool,
    ) {
        if self.is_sending(slot) {
            self.write_block(slot, is_last, |block| {
                message::write_response(block, parts, length);
            });
        }
    }

    /// Whether the stream takes a piece of data. While its own window is closed, the piece stays with its task, whose time limits then apply.
    #[inline]
    pub fn has_room(&self, slot: Slot) -> bool {
        let stream = &self.streams[slot];
        stream.outbox.is_empty() && stream.send_window > 0
    }

    /// Sends a piece that is not empty. Only if [`Session::has_room`].
    #[inline]
    pub fn send_data(&mut self, slot: Slot, piece: Bytes, is_last: bool) {
        if !self.is_sending(slot) {
            return;
        }
        let stream = &mut self.streams[slot];
        debug_assert!(stream.outbox.is_empty() && !piece.is_empty());
        self.queued_bytes += piece.len();
        stream.outbox = piece;
        if is_last {
            stream.sending = Sending::End;
        }
        // The sender is running, so it needs no waking for its own piece.
        let writer = stream.writer.take();
        self.enqueue(slot);
        self.write_queued_data();
        self.streams[slot].writer = writer;
    }

    /// Ends the body behind the data that waits.
    pub fn send_end(&mut self, slot: Slot, trailers: Option<HeaderMap>) {
        if !self.is_sending(slot) {
            return;
        }
        // Unlike a head, trailers cannot move to a connection of their own.
        if self.settings.role == Role::Client
            && let Some(trailers) = &trailers
            && self.is_risky_head(message::trailer_list_bytes(trailers))
        {
            if self.open_streams() > 1 {
                return self.reset(slot, Error::RiskyTrailers);
            }
            self.is_peer_leaving = true;
        }
        let stream = &mut self.streams[slot];
        match (stream.outbox.is_empty(), trailers) {
            (true, Some(trailers)) => self.write_trailers(slot, &trailers),
            (true, None) => {
                let id = stream.id;
                frame::write(self.output(), frame::DATA, frame::END_STREAM, id, &[]);
                self.sent_all(slot);
            }
            (false, Some(trailers)) => stream.sending = Sending::Trailers(Box::new(trailers)),
            (false, None) => stream.sending = Sending::End,
        }
    }

    /// Ends a stream with RST_STREAM. A client first gets the data that waits; an endpoint must learn of a cancelled request at once.
    pub fn send_reset(&mut self, slot: Slot, reason: Reason) {
        let stream = &mut self.streams[slot];
        match self.settings.role == Role::Server && !stream.outbox.is_empty() {
            true => stream.sending = Sending::Reset(reason),
            false => self.reset(slot, Error::Cancelled(reason)),
        }
    }

    /// Whether the stream takes more: it has neither ended nor failed.
    #[inline]
    pub fn is_sending(&self, slot: Slot) -> bool {
        matches!(self.streams[slot].sending, Sending::Open)
    }

    /// Whether the output has the end of the message, or the stream has failed.
    #[inline]
    pub fn has_sent_all(&self, slot: Slot) -> bool {
        matches!(self.streams[slot].sending, Sending::Ended)
    }

    /// Whether the stream has failed before the output had the end of the message.
    #[inline]
    pub fn has_lost_data(&self, slot: Slot) -> bool {
        self.streams[slot].has_lost_data
    }

    /// Whether the peer sends nothing more.
    #[inline]
    pub fn has_received_all(&self, slot: Slot) -> bool {
        let stream = &self.streams[slot];
        stream.receiving == Receiving::Ended || stream.failure.is_some()
    }

    /// Ready when the stream has failed. The task is also woken when the stream gets room, and, after its own end, at the end of the peer.
    #[inline]
    pub fn poll_failure(&mut self, cx: &Context<'_>, slot: Slot) -> Poll<()> {
        let stream = &mut self.streams[slot];
        if stream.failure.is_some() {
            return Poll::Ready(());
        }
        register(&mut stream.writer, cx.waker());
        Poll::Pending
    }

    /// Resets a stream whose body has not ended.
    #[inline]
    pub fn drop_sender(&mut self, slot: Slot) {
        let stream = &mut self.streams[slot];
        (stream.has_sender, stream.writer) = (false, None);
        self.settle(slot);
    }

    /// Returns `false` if the window would be too large.
    pub(super) fn change_send_window(&mut self, slot: Slot, change: i64) -> bool {
        let stream = &mut self.streams[slot];
        let was_closed = stream.send_window <= 0;
        stream.send_window += change;
        if stream.send_window > U31_MAX.into() {
            return false;
        }
        if !stream.outbox.is_empty() {
            self.enqueue(slot);
        } else if was_closed && stream.send_window > 0 {
            stream.wake_writer();
        }
        true
    }

    #[inline]
    fn enqueue(&mut self, slot: Slot) {
        let stream = &mut self.streams[slot];
        if !stream.is_queued && stream.send_window > 0 {
            stream.is_queued = true;
            self.turns.push_back(slot);
        }
    }

    #[inline]
    pub(super) fn write_queued_data(&mut self) {
        while self.output.len() < OUTPUT_FULL_BYTES
            && self.send_window > 0
            && let Some(slot) = self.turns.pop_front()
        {
            self.streams[slot].is_queued = false;
            self.write_data(slot);
        }
    }

    /// Writes one frame from the outbox, and what follows it if it is the last one.
    fn write_data(&mut self, slot: Slot) {
        let window = self.streams[slot].send_window.min(self.send_window);
        let Ok(window @ 1..) = usize::try_from(window) else {
            return;
        };
        // Wakes the driver and takes a buffer. Its result would also borrow the stream.
        self.output();
        let stream = &mut self.streams[slot];
        let bytes = stream.outbox.len().min(window).min(PAYLOAD_BYTES_MAX);
        let is_last = bytes == stream.outbox.len() && matches!(stream.sending, Sending::End);
        let flags = if is_last { frame::END_STREAM } else { 0 };
        let payload = &stream.outbox[..bytes];
        frame::write(&mut self.output, frame::DATA, flags, stream.id, payload);
        stream.send_window -= bytes as i64;
        self.send_window -= bytes as i64;
        self.queued_bytes -= bytes;
        if bytes < stream.outbox.len() {
            stream.outbox.advance(bytes);
            return self.enqueue(slot);
        }
        stream.outbox = Bytes::new();
        stream.wake_writer();
        match std::mem::take(&mut stream.sending) {
            Sending::Open => {}
            Sending::Trailers(trailers) => self.write_trailers(slot, &trailers),
            Sending::Reset(reason) => self.reset(slot, Error::Cancelled(reason)),
            Sending::End | Sending::Ended => self.sent_all(slot),
        }
    }

    fn write_trailers(&mut self, slot: Slot, trailers: &HeaderMap) {
        self.write_block(slot, true, |block| {
            message::write_trailers(block, trailers);
        });
    }

    #[inline]
    fn write_block(&mut self, slot: Slot, is_last: bool, encode: impl FnOnce(&mut BytesMut)) {
        let empties_table = self.encoder_table == EncoderTable::Reduced;
        if empties_table {
            self.encoder_table = EncoderTable::Disabled;
        }
        let (id, before) = (self.streams[slot].id, self.output.len());
        frame::write_block(self.output(), id, is_last, |block| {
            if empties_table {
                encoder::empty_table(block);
            }
            encode(block);
        });
        if self.settings.role == Role::Server {
            self.answer_bytes += self.output.len() - before;
        }
        if is_last {
            self.sent_all(slot);
        }
    }

    fn sent_all(&mut self, slot: Slot) {
        self.streams[slot].sending = Sending::Ended;
        self.settle(slot);
    }
}
