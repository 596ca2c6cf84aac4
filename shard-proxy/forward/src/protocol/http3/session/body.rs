//! The body of a request from an HTTP/3 client.

use std::io::ErrorKind;
use std::rc::Rc;
use std::task::{Context, Poll};

use bytes::Bytes;
use http::HeaderMap;
use http_body::Frame;
use quinn_proto::{ReadError, StreamId};
use shard_proxy_http2::qpack::{self, Refused};

use super::{Session, SharedSession, register, wake};
use crate::protocol::http1::BodyError;
use crate::protocol::http2::{Error, Reason};
use crate::protocol::http3::frame::Code;
use crate::protocol::http3::request_stream::{Part, RequestReader};

/// The data of packets is merged into pieces of about this size, because each piece costs a write to the endpoint.
const PIECE_BYTES: usize = 32 * 1024;

/// Reads the parts of a request from its stream.
pub(super) struct StreamReader {
    pub(super) id: StreamId,
    parts: RequestReader,
    input: Bytes,
    put_back: Option<Part>,
}

/// The result of a read.
pub(super) enum Next {
    Part(Part),
    Blocked,
    End,
    Reset,
}

impl StreamReader {
    pub(super) fn new(id: StreamId) -> Self {
        Self {
            id,
            parts: RequestReader::default(),
            input: Bytes::new(),
            put_back: None,
        }
    }

    /// # Errors
    /// The code with which the connection must end.
    pub(super) fn next(&mut self, session: &mut Session) -> Result<Next, Code> {
        if let Some(part) = self.put_back.take() {
            return Ok(Next::Part(part));
        }
        loop {
            if let Some(part) = self
                .parts
                .next(&mut self.input, session.limits.section_bytes_max)?
            {
                if let Part::Section(section) = &part {
                    session.read_budget.spend_on_section(section);
                }
                return Ok(Next::Part(part));
            }
            match session.read_chunk(self.id) {
                Ok(Some(bytes)) => self.input = bytes,
                Ok(None) => return self.parts.end().map(|()| Next::End),
                Err(ReadError::Blocked) => return Ok(Next::Blocked),
                Err(ReadError::Reset(_)) => return Ok(Next::Reset),
            }
        }
    }

    pub(super) fn put_back(&mut self, part: Part) {
        self.put_back = Some(part);
    }
}

/// A body that is being received. Its client gets more window when a piece is taken.
pub(crate) struct ReceivedBody {
    shared: Rc<SharedSession>,
    reader: StreamReader,
    /// Bytes that are missing, if the request states its length.
    missing_bytes: Option<u64>,
    /// They wait for the end of the stream.
    trailers: Option<HeaderMap>,
    has_ended: bool,
}

impl ReceivedBody {
    pub(super) fn new(
        shared: Rc<SharedSession>,
        reader: StreamReader,
        length: Option<u64>,
    ) -> Self {
        Self {
            shared,
            reader,
            missing_bytes: length,
            trailers: None,
            has_ended: false,
        }
    }

    /// Receives the next frame. Its errors are those of HTTP/2, so that an endpoint learns of them in the same way.
    pub(crate) fn poll_frame(
        &mut self,
        cx: &Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        let shared = Rc::clone(&self.shared);
        let session = &mut *shared.session();
        let piece = self.read(session);
        if !piece.as_ref().is_ok_and(Vec::is_empty)
            || self.has_ended
            || session.has_deferred_reads()
        {
            shared.wake_driver();
        }
        let piece = piece.map_err(BodyError::broken)?;
        if self.has_ended {
            self.mark_ended(session);
        }
        if !piece.is_empty() {
            return Poll::Ready(Some(Ok(Frame::data(piece.into()))));
        }
        if self.has_ended {
            return Poll::Ready(
                self.trailers
                    .take()
                    .map(|trailers| Ok(Frame::trailers(trailers))),
            );
        }
        // Without its sender, the stream is stopped, and nothing would wake a deferred read.
        let waiting = session.requests.get_mut(&self.reader.id);
        let waiting = waiting.ok_or_else(|| BodyError::broken(Error::Reset(Reason::CANCEL)))?;
        register(&mut waiting.reader, cx);
        Poll::Pending
    }

    pub(crate) fn is_end_stream(&self) -> bool {
        self.has_ended && self.trailers.is_none()
    }

    /// The data that has arrived.
    fn read(&mut self, session: &mut Session) -> Result<Vec<u8>, Error> {
        let mut piece = Vec::new();
        while !self.has_ended && piece.len() < PIECE_BYTES {
            if session.ended.is_some() {
                return Err(Error::Closed(ErrorKind::ConnectionAborted));
            }
            let is_valid = match self.reader.next(session) {
                Ok(Next::Part(Part::Data(data))) => {
                    piece.extend_from_slice(&data);
                    let missing = self
                        .missing_bytes
                        .map(|bytes| bytes.checked_sub(data.len() as u64));
                    self.missing_bytes = missing.flatten();
                    missing != Some(None)
                }
                Ok(Next::Part(Part::Section(section))) => {
                    let trailers =
                        qpack::decode_trailers(&section, session.limits.section_bytes_max);
                    if trailers == Err(Refused::Undecodable) {
                        session.close(Code::QPACK_DECOMPRESSION_FAILED);
                    }
                    self.trailers = trailers.ok();
                    self.trailers.is_some()
                }
                Ok(Next::Part(Part::TooLarge)) => false,
                Ok(Next::End) => {
                    self.has_ended = self.missing_bytes.unwrap_or(0) == 0;
                    self.has_ended
                }
                Ok(Next::Blocked) => break,
                Ok(Next::Reset) => return Err(Error::Reset(Reason::CANCEL)),
                Err(code) => {
                    session.close(code);
                    false
                }
            };
            if !is_valid {
                self.abort(session);
                return Err(Error::Malformed(Reason::PROTOCOL_ERROR));
            }
        }
        Ok(piece)
    }

    /// Ends the stream of a malformed request. A response that is complete still reaches the client.
    fn abort(&self, session: &mut Session) {
        let id = self.reader.id;
        match session
            .requests
            .get_mut(&id)
            .filter(|waiting| !waiting.is_answered)
        {
            Some(waiting) => {
                waiting.aborted.get_or_insert(Code::MESSAGE_ERROR);
                wake(&mut waiting.writer);
            }
            None => session.stop_receiving(id, Code::MESSAGE_ERROR),
        }
    }

    fn mark_ended(&self, session: &mut Session) {
        if let Some(waiting) = session.requests.get_mut(&self.reader.id)
            && std::mem::take(&mut waiting.is_receiving)
        {
            wake(&mut waiting.writer);
        }
    }
}

impl Drop for ReceivedBody {
    fn drop(&mut self) {
        self.mark_ended(&mut self.shared.session());
    }
}
