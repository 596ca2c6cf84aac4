//! Begins the call of a processor.

use std::cell::RefCell;
use std::time::Duration;

use bytes::Bytes;
use shard_proxy_table::head::request::Parts;
use shard_proxy_table::step::Processor;

use crate::base::cause::Cause;
use crate::headers::CDN_LOOP;
use crate::protocol::request_body::{Outbox, RequestBody};
use crate::request::envoy::call_head;
use crate::request::phases::call::{CALL_BYTES, Call};
use crate::request::phases::send::hash;
use crate::request::processor::{Answer, Failure, IgnoredParts, METHOD, Question, Stream};
use crate::state::context::{Connection, Worker};
use crate::tenancy::quota::QuotaPart;
use crate::upstream::BackendHandle;

/// All that a call needs of its request.
pub(in crate::request::phases) struct PreparedCall {
    backend: BackendHandle,
    timeout: Duration,
    /// A copy must not take the place of an enforced call in a queue.
    is_enforced: bool,
    /// Selects the endpoint if the processor has `loadBalancing` by a hash.
    hash: Option<u64>,
    call_head: Parts,
    /// The message with the head of the request.
    message: Bytes,
    memory: QuotaPart,
}

impl PreparedCall {
    /// The call and its answers count for `memory`.
    pub(in crate::request::phases) fn new(
        processor: &Processor<BackendHandle>,
        connection: &Connection,
        request: &Parts,
        message: Bytes,
        mut memory: QuotaPart,
    ) -> Result<Self, Failure> {
        const INVALID: Failure = Failure::Call(Cause::InvalidBackend);
        let backend = processor.backend.clone().ok_or(INVALID)?;
        if !memory.grow(CALL_BYTES + message.len()) {
            return Err(Failure::Call(Cause::BuffersFull));
        }
        let head = call_head(METHOD, &processor.spec.target, backend.key()).body(());
        let mut call_head = Parts::from(head.map_err(|_| INVALID)?.into_parts().0);
        // A processor can be behind a Gateway.
        for entry in request.headers.get_all(&CDN_LOOP) {
            call_head.headers.append(&CDN_LOOP, entry);
        }
        Ok(Self {
            timeout: Duration::from_millis(processor.spec.timeout_ms.into()),
            is_enforced: processor.spec.is_enforced(),
            hash: backend.hash_of(|key| hash(key, connection, request)),
            backend,
            call_head,
            message,
            memory,
        })
    }

    /// Sends the head of the request, and waits for the answer.
    pub(in crate::request::phases) async fn open(
        self,
        worker: &Worker,
        namespace: &str,
        has_body: bool,
        ignored: &mut IgnoredParts,
    ) -> Result<(Stream, Answer), Failure> {
        let call = Call {
            worker,
            backend: &self.backend,
            namespace,
            timeout: self.timeout,
            may_queue: self.is_enforced,
            hash: &|_| self.hash,
        };
        // Each attempt needs a new outbox. The stream keeps the last one.
        let outbox = RefCell::new(Outbox::default());
        let body = || {
            let new = Outbox::default();
            new.push(self.message.clone());
            outbox.replace(new.clone());
            RequestBody::Streamed(new)
        };
        let first_answer = async |response| {
            let mut stream = Stream::new(outbox.take(), response, self.memory)?;
            let question = Question::RequestHead { has_body };
            let answer = stream.next_answer(question, ignored).await?;
            Ok((stream, answer))
        };
        call.exchange(self.call_head, body, first_answer)
            .await
            .map_err(Failure::Call)?
    }
}
