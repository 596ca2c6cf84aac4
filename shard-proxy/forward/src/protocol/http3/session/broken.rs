//! Responses that break off. The client gets their bytes so far, and then the reset.
//!
//! A reset discards all that the client has not acknowledged. Without the status, browsers take the
//! request for unanswered, and send even a POST again.
//!
//! quinn reports the acknowledgement only for a stream that ends regularly. But it releases the
//! buffers of a stream in order, as they are acknowledged. So the stream gets a last frame that
//! clients ignore, and the reset follows when quinn has released the buffer of that frame.

use std::time::{Duration, Instant};

use bytes::Bytes;
use quinn_proto::{StreamId, WriteError};

use super::Session;
use crate::protocol::http3::frame::Code;

/// Time for the client to acknowledge the bytes before a reset.
const DELIVERY_MAX: Duration = Duration::from_secs(5);
/// An empty frame of a reserved type (RFC 9114 section 7.2.8).
const IGNORED_FRAME: [u8; 2] = [0x21, 0];

/// A stream whose reset waits.
pub(super) struct Broken {
    id: StreamId,
    code: Code,
    /// What quinn has not taken yet.
    outbox: Vec<Bytes>,
    /// Shares its buffer with the last frame.
    last_frame: Bytes,
    until: Instant,
}

impl Session {
    /// Ends both directions of a stream after `outbox`, which must end with a whole frame.
    pub(super) fn break_off(&mut self, id: StreamId, code: Code, mut outbox: Vec<Bytes>) {
        let request = self.requests.get(&id);
        let has_written = request.is_some_and(|request| request.last_write_offset > 0);
        if self.ended.is_some() || !has_written && outbox.is_empty() {
            return self.abort(id, code);
        }
        let last_frame = Bytes::copy_from_slice(&IGNORED_FRAME);
        outbox.push(last_frame.clone());
        self.broken.push(Broken {
            id,
            code,
            outbox,
            last_frame,
            until: Instant::now() + DELIVERY_MAX,
        });
    }

    pub(super) fn is_broken(&self, id: StreamId) -> bool {
        self.broken.iter().any(|broken| broken.id == id)
    }

    /// Resets the streams that need not wait any longer. Returns the time of the next limit.
    pub(crate) fn reset_broken(&mut self, now: Instant) -> Option<Instant> {
        let mut waiting = std::mem::take(&mut self.broken);
        waiting.retain_mut(|broken| {
            let waits = now < broken.until && self.is_on_its_way(broken);
            if !waits {
                self.abort(broken.id, broken.code);
            }
            waits
        });
        self.broken = waiting;
        self.broken.iter().map(|broken| broken.until).min()
    }

    fn is_on_its_way(&mut self, broken: &mut Broken) -> bool {
        let mut stream = self.quic.send_stream(broken.id);
        while !broken.outbox.is_empty() {
            match stream.write_chunks(&mut broken.outbox) {
                Ok(written) => {
                    broken.outbox.drain(..written.chunks);
                    self.unacknowledged_bytes += written.bytes;
                }
                Err(WriteError::Blocked) => break,
                Err(WriteError::Stopped(_) | WriteError::ClosedStream) => return false,
            }
        }
        stream.stopped() == Ok(None) && !broken.last_frame.is_unique()
    }
}
