//! Takes the data of streams from quinn, a limited amount in each round.
//!
//! One packet that fills a gap can release a whole window. Parsing all of it at once would hold up the other tenants of the worker.

use bytes::Bytes;
use quinn_proto::{ReadError, StreamId};
use shard_proxy_http2::qpack;

use super::Session;
use crate::protocol::http3::frame::Code;
use crate::protocol::http3::uni_stream::UniReader;

/// What a round reads of heads and control streams, and again of bodies. Its datagrams have less, so a backlog of bodies shrinks.
const ROUND_BYTES: usize = 128 * 1024;

/// What the current round can still read.
#[derive(Debug, Default)]
pub(super) struct ReadBudget {
    bytes_left: usize,
    /// The streams that wait for the next round. Bound: the open streams.
    deferred: Vec<StreamId>,
}

impl ReadBudget {
    pub(super) fn refill(&mut self) {
        self.bytes_left = ROUND_BYTES;
    }

    pub(super) fn take_deferred(&mut self) -> Vec<StreamId> {
        std::mem::take(&mut self.deferred)
    }

    pub(super) fn is_deferred(&self, id: StreamId) -> bool {
        self.deferred.contains(&id)
    }

    /// The bytes that a stream can read now. With `None`, it is deferred.
    fn allow_or_defer(&mut self, id: StreamId) -> Option<usize> {
        if self.bytes_left == 0 && !self.is_deferred(id) {
            self.deferred.push(id);
        }
        Some(self.bytes_left).filter(|bytes| *bytes > 0)
    }

    fn spend(&mut self, bytes: usize) {
        self.bytes_left = self.bytes_left.saturating_sub(bytes);
    }

    /// Counts the decoding of a head or of trailers, whose bytes can have arrived in earlier rounds.
    pub(super) fn spend_on_section(&mut self, section: &[u8]) {
        self.spend(qpack::decoding_cost(section));
    }
}

impl Session {
    /// Whether the connection needs another round without a further datagram.
    pub(crate) fn has_deferred_reads(&self) -> bool {
        !self.read_budget.deferred.is_empty()
    }

    /// `None` at the end of the stream. A stream that the shard has stopped counts as reset, and a deferred one as blocked.
    pub(super) fn read_chunk(&mut self, id: StreamId) -> Result<Option<Bytes>, ReadError> {
        let allowed = self.read_budget.allow_or_defer(id);
        let allowed = allowed.ok_or(ReadError::Blocked)?;
        let mut stream = self.quic.recv_stream(id);
        let stopped = |_| ReadError::Reset(Code::REQUEST_CANCELLED.into());
        let chunk = stream.read(true).map_err(stopped)?.next(allowed)?;
        let bytes = chunk.map(|chunk| chunk.bytes);
        let length = bytes.as_ref().map_or(0, Bytes::len);
        self.read_budget.spend(length);
        self.unread_bytes = self.unread_bytes.saturating_sub(length);
        Ok(bytes)
    }

    pub(super) fn read_uni_stream(
        &mut self,
        id: StreamId,
        mut reader: UniReader,
    ) -> Result<(), Code> {
        self.has_uni_frames = true;
        loop {
            match self.read_chunk(id) {
                Ok(Some(bytes)) => reader.read(bytes, &mut self.seen_types)?,
                Err(ReadError::Blocked) => break,
                _ if reader.is_critical() => return Err(Code::CLOSED_CRITICAL_STREAM),
                _ => return Ok(()),
            }
        }
        self.uni_streams.push((id, reader));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use quinn_proto::{Dir, Side};

    use super::*;

    #[test]
    fn after_a_head_of_4_kib_other_streams_wait_for_the_next_round() {
        let (mut budget, id) = (
            ReadBudget::default(),
            StreamId::new(Side::Client, Dir::Bi, 0),
        );
        budget.refill();
        budget.spend_on_section(&[0; 2048]);
        assert_eq!(budget.allow_or_defer(id), Some(64 * 1024));
        budget.spend_on_section(&[0; 2048]);
        assert_eq!([id; 2].map(|id| budget.allow_or_defer(id)), [None; 2]);
        assert_eq!(budget.take_deferred(), [id]);
    }
}
