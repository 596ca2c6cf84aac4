//! Handles the heads, the data and the trailers of a peer (RFC 9113 sections 5.1 and 8.1).

use super::receive::{BlockHead, FLOW_CONTROL_ERROR, PROTOCOL_ERROR};
use super::stream::{Receiving, Sending, Slot, Stream};
use super::{Accepted, Role, STREAM_WINDOW_BYTES, Session, Shutdown};
use crate::error::{Error, Reason};
use crate::frame::{self, Frame};
use crate::hpack::Invalid;
use crate::message::Fields;
use shard_proxy_table::message::length::has_body;

/// A block with this many times the permitted size ends the connection. A smaller one ends only its request.
const OVERSIZE_FACTOR_MAX: usize = 4;
/// DATA frames in a row that contain only padding. Node.js can send one in each message, and many messages can end at once.
const PADDING_FRAMES_MAX: u32 = 256;
/// Interim heads that wait for their reader. Further ones are dropped.
const INTERIM_HEADS_MAX: usize = 16;

impl Session {
    /// Each block is decoded, also that of a closed stream, because it can change the table.
    pub(super) fn receive_block(&mut self, head: BlockHead, block: &[u8]) -> Result<(), Error> {
        let id = head.stream;
        self.padding_frames = 0;
        if self.settings.role == Role::Server && id > self.last_id && !id.is_multiple_of(2) {
            self.last_id = id;
            let fields = self.decode(head, block)?;
            return self.receive_request(head, fields);
        }
        let Some(slot) = self.find(id)? else {
            // Trailers can cross a reset. But a request must not have a lower identifier than an earlier one (section 5.1.1).
            let is_request = self.decode(head, block)?.has_pseudo();
            return match is_request && self.settings.role == Role::Server {
                true => Err(PROTOCOL_ERROR),
                false => self.receive_for_closed(id),
            };
        };
        let handled = match self.streams[slot].receiving {
            Receiving::Head => {
                let fields = self.decode(head, block)?;
                self.receive_response(slot, head, fields)
            }
            Receiving::Body => {
                let fields = self.decode(head, block)?;
                self.receive_trailers(slot, head, fields)
            }
            Receiving::Ended => {
                self.decode(head, block)?;
                Err(Reason::STREAM_CLOSED)
            }
        };
        handled.or_else(|reason| self.reject(slot, reason))
    }

    fn decode(&mut self, head: BlockHead, block: &[u8]) -> Result<Fields, Error> {
        let (mut fields, bytes_max) = (Fields::default(), self.settings.list_bytes_max());
        fields.is_malformed = head.depends_on_itself;
        let decoded = self.decoder.decode(
            block,
            bytes_max.saturating_mul(OVERSIZE_FACTOR_MAX),
            |field, bytes| {
                self.decoded_bytes = bytes;
                fields.add(field, bytes <= bytes_max);
            },
        );
        match decoded {
            Ok(()) => Ok(fields),
            Err(Invalid::Code) => Err(Error::Protocol(Reason::COMPRESSION_ERROR)),
            Err(Invalid::Size) => Err(Error::Limit("header_list_way_too_large")),
        }
    }

    fn receive_request(&mut self, head: BlockHead, fields: Fields) -> Result<(), Error> {
        let is_full = self.streams.open_count() >= self.settings.streams_max as usize;
        if is_full || self.shutdown == Shutdown::Final {
            self.write_reset(head.stream, Reason::REFUSED_STREAM);
            if self.free_refusals > 0 {
                self.free_refusals -= 1;
                return Ok(());
            }
            return self.count_stream_error();
        }
        let request = fields.into_request();
        let lacks_body = |length| head.is_last && length > Some(0);
        let Some(request) = request.filter(|request| !lacks_body(request.length)) else {
            self.write_reset(head.stream, Reason::PROTOCOL_ERROR);
            return self.count_stream_error();
        };
        self.last_accepted_id = head.stream;
        let slot = self.streams.insert(Stream {
            has_receiver: !head.is_last,
            receiving: match head.is_last {
                true => Receiving::Ended,
                false => Receiving::Body,
            },
            missing_bytes: request.length,
            ..self.new_stream(head.stream)
        });
        self.accepted.push_back(Accepted {
            slot,
            request,
            has_body: !head.is_last,
        });
        Ok(())
    }

    /// An open stream with a sender.
    #[inline]
    pub(super) fn new_stream(&self, id: u32) -> Stream {
        Stream {
            id,
            is_open: true,
            has_sender: true,
            receive_window: STREAM_WINDOW_BYTES,
            send_window: self.initial_send_window.into(),
            ..Stream::default()
        }
    }

    fn receive_response(
        &mut self,
        slot: Slot,
        head: BlockHead,
        fields: Fields,
    ) -> Result<(), Reason> {
        let response = fields.into_response().ok_or(Reason::PROTOCOL_ERROR)?;
        let (stream, status) = (&mut self.streams[slot], response.parts.status);
        if status.is_informational() {
            if head.is_last {
                return Err(Reason::PROTOCOL_ERROR);
            }
            if stream.heads.len() < INTERIM_HEADS_MAX {
                stream.heads.push_back(response);
                stream.wake_reader();
            }
            return Ok(());
        }
        // Without a body, `content-length` describes the body of another response.
        stream.missing_bytes = match stream.is_head_request {
            true => Some(0),
            false => response.length.filter(|_| has_body(false, status)),
        };
        if head.is_last {
            check_complete(stream)?;
        }
        stream.receiving = Receiving::Body;
        stream.heads.push_back(response);
        self.notify_reader(slot, head.is_last);
        Ok(())
    }

    fn receive_trailers(
        &mut self,
        slot: Slot,
        head: BlockHead,
        fields: Fields,
    ) -> Result<(), Reason> {
        let trailers = fields.into_trailers().filter(|_| head.is_last);
        let trailers = trailers.ok_or(Reason::PROTOCOL_ERROR)?;
        let stream = &mut self.streams[slot];
        check_complete(stream)?;
        stream.trailers = stream.has_receiver.then(|| Box::new(trailers));
        self.notify_reader(slot, true);
        Ok(())
    }

    pub(super) fn receive_data(&mut self, frame: Frame<'_>) -> Result<(), Error> {
        let (data, is_last) = (frame.unpadded()?, frame.has(frame::END_STREAM));
        let (slot, bytes) = (self.find(frame.stream)?, frame.payload.len());
        let window = self.receive_window.checked_sub(bytes as u32);
        self.receive_window = window.ok_or(FLOW_CONTROL_ERROR)?;
        self.padding_frames = match data.is_empty() && !is_last {
            true => self.padding_frames + u32::from(bytes > 0),
            false => 0,
        };
        if self.padding_frames > PADDING_FRAMES_MAX {
            return Err(Error::Limit("too_many_data_frames"));
        }
        let Some(slot) = slot else {
            self.return_to_connection(bytes);
            return self.receive_for_closed(frame.stream);
        };
        let stream = &mut self.streams[slot];
        if let Err(reason) = count_data(stream, data.len(), bytes, is_last) {
            self.return_to_connection(bytes);
            return self.reject(slot, reason);
        }
        if !stream.has_receiver {
            // The stream gets no more window, so the peer sends little.
            self.return_to_connection(bytes);
        } else {
            stream.inbox.push(data);
            if bytes > data.len() {
                self.return_to_stream(slot, bytes - data.len());
            }
        }
        if is_last || !data.is_empty() {
            self.notify_reader(slot, is_last);
        }
        Ok(())
    }

    /// Something for the reader has arrived. `is_last`: it ends the peer's message.
    #[inline]
    fn notify_reader(&mut self, slot: Slot, is_last: bool) {
        let stream = &mut self.streams[slot];
        stream.wake_reader();
        if is_last {
            stream.receiving = Receiving::Ended;
            // A sender that has finished can wait for this.
            if !matches!(stream.sending, Sending::Open) {
                stream.wake_writer();
            }
            self.settle(slot);
        }
    }

    /// Data or trailers for a closed stream. They are normal if they have crossed a reset of the shard.
    #[cold]
    fn receive_for_closed(&mut self, id: u32) -> Result<(), Error> {
        if self.settings.role == Role::Client
            || id <= self.forgotten_reset
            || self.recent_resets.iter().rev().any(|own| *own == id)
        {
            return Ok(());
        }
        self.write_reset(id, Reason::STREAM_CLOSED);
        self.count_stream_error()
    }
}

/// Takes a DATA frame from the stream's window and from the announced length. `bytes` includes the padding.
#[inline]
fn count_data(stream: &mut Stream, data: usize, bytes: usize, is_last: bool) -> Result<(), Reason> {
    match stream.receiving {
        Receiving::Head => return Err(Reason::PROTOCOL_ERROR),
        Receiving::Body => {}
        Receiving::Ended => return Err(Reason::STREAM_CLOSED),
    }
    let window = stream.receive_window.checked_sub(bytes as u32);
    stream.receive_window = window.ok_or(Reason::FLOW_CONTROL_ERROR)?;
    if let Some(missing) = &mut stream.missing_bytes {
        *missing = missing
            .checked_sub(data as u64)
            .ok_or(Reason::PROTOCOL_ERROR)?;
    }
    match is_last {
        true => check_complete(stream),
        false => Ok(()),
    }
}

/// A body must have the length that its head states (section 8.1.1).
fn check_complete(stream: &Stream) -> Result<(), Reason> {
    match stream.missing_bytes {
        Some(1..) => Err(Reason::PROTOCOL_ERROR),
        _ => Ok(()),
    }
}
