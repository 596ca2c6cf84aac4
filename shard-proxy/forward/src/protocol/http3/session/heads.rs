//! A request stream until its request can begin.

use std::time::Instant;

use http::header::EXPECT;
use http::{Extensions, Method, Uri, Version};
use quinn_proto::StreamId;
use shard_proxy_http2::qpack::{self, Refused};
use shard_proxy_table::head::{Headers, request};

use super::Session;
use super::body::{Next, StreamReader};
use crate::base::cause::Cause;
use crate::protocol::http2::Request;
use crate::protocol::http3::frame::Code;
use crate::protocol::http3::request_stream::Part;

/// As in HTTP/2. No limit of requests applies to a stream that fails before its request begins.
const FAILED_STREAMS_MAX: u32 = 256;

pub(super) struct PendingHead {
    reader: StreamReader,
    since: Instant,
    /// Set while it is not known whether a body follows.
    request: Option<Request>,
}

pub(super) struct Accepted {
    pub(super) id: StreamId,
    pub(super) request: Request,
    pub(super) body: Option<StreamReader>,
}

impl PendingHead {
    pub(super) fn new(id: StreamId, since: Instant) -> Self {
        Self {
            reader: StreamReader::new(id),
            since,
            request: None,
        }
    }

    pub(super) fn id(&self) -> StreamId {
        self.reader.id
    }
}

impl Session {
    /// Accepts the request, refuses it, or keeps the head until more arrives.
    ///
    /// # Errors
    /// The code with which the connection must end.
    pub(super) fn read_head(&mut self, mut head: PendingHead) -> Result<(), Code> {
        let id = head.id();
        let (request, body) = loop {
            match (head.reader.next(self)?, head.request.take()) {
                (Next::Part(Part::Section(section)), None) => {
                    match qpack::decode_request(&section, self.limits.section_bytes_max) {
                        Ok(request) => head.request = Some(request),
                        Err(Refused::Undecodable) => return Err(Code::QPACK_DECOMPRESSION_FAILED),
                        Err(Refused::Malformed) => {
                            return self.fail_stream(id, Code::MESSAGE_ERROR);
                        }
                    }
                }
                (Next::Part(Part::TooLarge), None) => break (too_large(), None),
                (Next::Part(part), Some(request)) => {
                    head.reader.put_back(part);
                    break (request, Some(head.reader));
                }
                (Next::End, Some(request)) if request.length > Some(0) => {
                    return self.fail_stream(id, Code::MESSAGE_ERROR);
                }
                (Next::End, Some(request)) => break (request, None),
                // If the read is deferred, the end of the stream may have arrived already.
                (Next::Blocked, Some(request))
                    if expects_body(&request) && !self.read_budget.is_deferred(id) =>
                {
                    let body = (request.length != Some(0)).then_some(head.reader);
                    break (request, body);
                }
                (Next::Blocked, request) => {
                    self.heads.push(PendingHead { request, ..head });
                    return Ok(());
                }
                (Next::Reset, _) => {
                    self.abort(id, Code::REQUEST_INCOMPLETE);
                    self.early_resets += 1;
                    return Ok(());
                }
                (Next::End | Next::Part(Part::Data(_)), _) => {
                    return self.fail_stream(id, Code::REQUEST_INCOMPLETE);
                }
            }
        };
        self.accepted.push_back(Accepted { id, request, body });
        Ok(())
    }

    /// Only the stream ends, unless too many have failed.
    fn fail_stream(&mut self, id: StreamId, code: Code) -> Result<(), Code> {
        self.abort(id, code);
        self.failed_streams += 1;
        (self.failed_streams <= FAILED_STREAMS_MAX)
            .then_some(())
            .ok_or(Code::EXCESSIVE_LOAD)
    }

    pub(super) fn has_head(&self, id: StreamId) -> bool {
        self.heads.iter().any(|head| head.id() == id) || self.accepted.iter().any(|of| of.id == id)
    }

    /// Ends the streams whose head is late. Returns the time of the next limit.
    pub(crate) fn end_late_heads(&mut self, now: Instant) -> Option<Instant> {
        let limit = self.limits.head_timeout;
        while let Some(at) = self.heads.iter().position(|head| head.since + limit <= now) {
            let id = self.heads.swap_remove(at).id();
            self.abort(id, Code::REQUEST_INCOMPLETE);
        }
        self.heads.iter().map(|head| head.since + limit).min()
    }
}

/// Whether the request begins before its first data. Any other request waits for its own data or end, because many backends refuse a chunked GET.
fn expects_body(request: &Request) -> bool {
    let Request {
        parts,
        length,
        refusal,
    } = request;
    length.is_some()
        || refusal.is_some()
        || matches!(
            parts.method,
            Method::POST | Method::PUT | Method::PATCH | Method::CONNECT
        )
        || parts.headers.contains_key(EXPECT)
}

/// Stands for a request whose head is not read.
fn too_large() -> Request {
    Request {
        parts: request::Parts {
            method: Method::GET,
            uri: Uri::default(),
            version: Version::HTTP_2,
            headers: Headers::new(),
            extensions: Extensions::new(),
        },
        length: None,
        refusal: Some(Cause::HeadTooLarge),
    }
}
