//! The stream between one request and an external processor. Source: `envoy.service.ext_proc.v3.ExternalProcessor`.
//!
//! ```text
//!   shard      request head    request body    response head    end
//!                   |  ^           |  ^            |  ^          |
//!   processor       v  answer      v  answer       v  answer     v
//! ```
//! Each answer continues with changed headers, or replaces the response. `phases/steps/processor.rs` makes the messages of a
//! request, and `phases/process.rs` decides what a failure means. A processor that only observes gets the same messages from another task.

mod answer;
mod encode;
mod ignored;
mod messages;

use std::future::poll_fn;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use http::StatusCode;
use shard_proxy_table::step::Processor;
use tokio::sync::oneshot;

use self::answer::Inbox;
pub(crate) use self::answer::{Answer, Failure, Immediate, Mutation, Question, fuzz};
pub(crate) use self::encode::{RequestContext, request_body, request_head, response_head};
pub(crate) use self::ignored::{Ignored, IgnoredParts};
use crate::base::cause::Cause;
use crate::protocol::grpc;
use crate::protocol::request_body::Outbox;
use crate::tenancy::quota::QuotaPart;
use crate::upstream::{BackendHandle, EndpointBody, EndpointResponse};

pub(crate) const METHOD: &str = "/envoy.service.ext_proc.v3.ExternalProcessor/Process";

/// Time for a processor to end its side. The stream is then reset, and many resets retire a connection.
const CLOSE_MAX: Duration = Duration::from_millis(250);
/// What a processor can still send in that time, bytes.
const CLOSE_BYTES_MAX: usize = 4096;

/// An open call. Dropping it cancels the call.
pub(crate) struct Stream {
    outbox: Outbox,
    inbox: Inbox,
    body: EndpointBody,
    /// The gRPC status, once the processor has sent it.
    status: Option<u8>,
    memory: QuotaPart,
}

/// The processors that wait for the head of the response.
pub(crate) struct AwaitingResponse {
    pub(crate) first: Waiter,
    /// They got the request before the first one.
    pub(crate) next: Option<Box<Self>>,
}

pub(crate) enum Waiter {
    /// The response waits for its answer.
    Enforced(Box<ParkedCall>),
    /// The task of an observer gets the message, and whether the response has a body.
    Observer(oneshot::Sender<(Bytes, bool)>),
}

/// A call between the answer about the request and the head of the response.
pub(crate) struct ParkedCall {
    pub(crate) processor: Arc<Processor<BackendHandle>>,
    pub(crate) stream: Stream,
    /// The memory of the waiting stream.
    pub(crate) memory: QuotaPart,
    /// The deadline of the whole request (`timeouts.request`).
    pub(crate) deadline: Option<Instant>,
}

impl Stream {
    /// The answers count for `memory`.
    pub(crate) fn new(
        outbox: Outbox,
        EndpointResponse { head, body }: EndpointResponse,
        memory: QuotaPart,
    ) -> Result<Self, Failure> {
        if head.status != StatusCode::OK {
            return Err(Failure::HttpStatus(head.status));
        }
        Ok(Self {
            outbox,
            inbox: Inbox::default(),
            body,
            status: grpc::status(&head.headers),
            memory,
        })
    }

    /// Sends the pieces of one message, and waits for the answer.
    pub(crate) async fn ask(
        &mut self,
        question: Question<'_>,
        message: impl IntoIterator<Item = Bytes>,
        timeout_ms: u32,
        ignored: &mut IgnoredParts,
    ) -> Result<Answer, Failure> {
        message
            .into_iter()
            .for_each(|piece| self.outbox.push(piece));
        let limit = Duration::from_millis(timeout_ms.into());
        let answer = tokio::time::timeout(limit, self.next_answer(question, ignored)).await;
        answer.unwrap_or(Err(Failure::Call(Cause::UpstreamTimeout)))
    }

    /// Waits for the answer to a message that was sent already.
    pub(crate) async fn next_answer(
        &mut self,
        question: Question<'_>,
        ignored: &mut IgnoredParts,
    ) -> Result<Answer, Failure> {
        loop {
            if let Some(answer) = self.inbox.take_answer(question, ignored)? {
                return Ok(answer);
            }
            let Some(frame) = poll_fn(|cx| self.body.poll_frame(cx)).await else {
                return self.inbox.answer_at_end(self.status);
            };
            let frame = frame.map_err(|_| Failure::Call(Cause::UpstreamTruncated))?;
            match frame.into_data() {
                Ok(data) if self.memory.grow(data.len()) => self.inbox.push(&data),
                Ok(_) => return Err(Failure::Call(Cause::BuffersFull)),
                Err(frame) => self.status = frame.trailers_ref().and_then(grpc::status_of_trailers),
            }
        }
    }

    /// Returns the memory of the messages so far to its quota. Returns the number of bytes that the stream still holds.
    pub(crate) fn release_memory(&mut self) -> usize {
        self.memory.shrink_to(0);
        self.inbox.shrink()
    }

    /// Ends the call after its last answer. An earlier end could make an asynchronous processor close the stream without a verdict.
    pub(crate) fn close(self) {
        let Self {
            outbox,
            body,
            mut memory,
            ..
        } = self;
        outbox.close();
        memory.shrink_to(CLOSE_BYTES_MAX);
        crate::tenancy::scheduler::spawn(async move {
            let _ = tokio::time::timeout(CLOSE_MAX, body.discard(CLOSE_BYTES_MAX)).await;
            drop(memory);
        });
    }
}
