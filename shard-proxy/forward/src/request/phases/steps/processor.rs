//! Sends a request to the processor of a step.

use std::sync::Arc;
use std::time::Duration;

use api::path::has_hidden_dots;
use api_snapshot::config::ProcessedBody;
use bytes::Bytes;
use http::header::HOST;
use shard_proxy_table::head::request::Parts;
use shard_proxy_table::step::Processor;

use super::{Chain, Passage, Stop};
use crate::base::cause::Cause;
use crate::headers::{CDN_LOOP, is_alias, join_cookies};
use crate::protocol::http1::Length;
use crate::protocol::request_body::{Outbox, RequestBody};
use crate::request::envoy::call_head;
use crate::request::phases::call::{CALL_BYTES, Call};
use crate::request::phases::process::{Decision, apply_outcome, take_place};
use crate::request::phases::send::hash;
use crate::request::processor::{
    Answer, AwaitingResponse, Failure, METHOD, MessageKind, Mutation, RequestContext, Stream,
    request_body, request_head,
};
use crate::upstream::BackendHandle;

/// The bytes of a body that a processor gets.
struct BodyToSend {
    bytes: Bytes,
    is_whole: bool,
}

impl Passage<'_> {
    /// The body is received before the call begins, so a slow client holds nothing in a processor that tenants share.
    pub(super) async fn process(
        &mut self,
        processor: &Arc<Processor<BackendHandle>>,
        chain: Chain<'_>,
    ) -> Result<(), Stop> {
        let is_enforced = processor.spec.is_enforced();
        if is_enforced {
            self.body.drop_trailers();
            // The processor would allow `/public/..%2Fadmin`, and the backend could serve `/admin`.
            if has_hidden_dots(self.head().path()) {
                return Err(Cause::AmbiguousPath.into());
            }
        }
        let outcome = match self
            .buffer_for_processor(
                processor.body(chain.route(), self.record.is_grpc),
                chain.namespace,
            )
            .await
        {
            Ok(body) => self.exchange_messages(processor, chain, body).await,
            Err(cause @ Cause::BuffersFull) if !is_enforced => Err(Failure::Call(cause)),
            Err(cause) => return Err(cause.into()),
        };
        match apply_outcome(self.record, processor, outcome) {
            Some((response, cause)) => Err(Stop::Answered(Box::new(response), Some(cause))),
            None => Ok(()),
        }
    }

    async fn buffer_for_processor(
        &mut self,
        wanted: Option<ProcessedBody>,
        namespace: &str,
    ) -> Result<Option<BodyToSend>, Cause> {
        let bytes = match wanted {
            None => return Ok(None),
            Some(ProcessedBody::Whole(max)) => self.buffer_body(max.into(), namespace).await?,
            Some(ProcessedBody::Prefix(max)) => self.buffer_prefix(max.into(), namespace).await?,
        };
        // An earlier step can have received more.
        let length = wanted.map_or(0, |body| bytes.len().min(body.bytes_max() as usize));
        Ok(Some(BodyToSend {
            is_whole: self.body.is_fully_buffered() && length == bytes.len(),
            bytes: bytes.slice(..length),
        }))
    }

    async fn exchange_messages(
        &mut self,
        processor: &Arc<Processor<BackendHandle>>,
        chain: Chain<'_>,
        body: Option<BodyToSend>,
    ) -> Result<Decision, Failure> {
        let (spec, connection) = (&processor.spec, self.connection);
        let backend = processor.backend.as_ref();
        let backend = backend.ok_or(Failure::Call(Cause::InvalidBackend))?;
        let _place = take_place(connection, processor)?;
        let has_body = match &body {
            Some(body) => !body.bytes.is_empty(),
            None => self.body.length() != Length::Known(0),
        };
        let pseudo_headers = self.pseudo_headers();
        let context = RequestContext {
            client: self.client,
            protocol: connection.protocol_name(self.parts),
            route: chain.route(),
            tenant: &connection.queue.tenant.label,
            gateway: &connection.gateway.label,
            metadata: &spec.metadata,
            body: processor.body(chain.route(), self.record.is_grpc),
        };
        let head = request_head(&pseudo_headers, &self.parts.headers, has_body, &context);
        let (mut stream, mut answer) = self.open(processor, backend, chain.namespace, head).await?;
        let mut body = body.filter(|_| has_body);
        // It runs for the answer to the head, and once more if the body is sent.
        let wants_response = loop {
            let (mutation, is_last) = match answer {
                Answer::Continue { mutation, is_last } => (mutation, is_last),
                Answer::Immediate(reply) => {
                    stream.close();
                    return Ok(Decision::Respond(reply));
                }
            };
            if spec.is_enforced() {
                check_unchanged(&mutation.pseudo_headers, &pseudo_headers)?;
                self.change_headers(mutation, processor, chain)?;
            }
            let Some(BodyToSend { bytes, is_whole }) = body.take().filter(|_| !is_last) else {
                break spec.gets_response_headers && !is_last;
            };
            let message = request_body(bytes, is_whole);
            answer = stream
                .ask(MessageKind::RequestBody, message, spec.timeout_ms)
                .await?;
        };
        match wants_response {
            true => self.park_until_response(stream, processor, chain)?,
            false => stream.close(),
        }
        Ok(Decision::Continue)
    }

    fn change_headers(
        &mut self,
        mutation: Mutation,
        processor: &Arc<Processor<BackendHandle>>,
        chain: Chain<'_>,
    ) -> Result<(), Failure> {
        if !mutation.changes_headers() {
            return Ok(());
        }
        let reserved = chain.policies.map(|all| all.reserved_headers(processor));
        let is_reserved = |name: &str| {
            reserved
                .iter()
                .flatten()
                .any(|other| is_alias(other.as_str(), name))
        };
        mutation.apply(&mut self.parts.headers, is_reserved)?;
        join_cookies(&mut self.parts.headers);
        Ok(())
    }

    /// A slow client decides how long the stream waits, so it counts with the buffered bodies and not with the calls.
    fn park_until_response(
        &mut self,
        mut stream: Stream,
        processor: &Arc<Processor<BackendHandle>>,
        chain: Chain<'_>,
    ) -> Result<(), Failure> {
        let connection = self.connection;
        let mut parked = connection.part_of(&connection.worker.buffered_bytes, chain.namespace);
        if !parked.grow(CALL_BYTES + stream.release_memory()) {
            return Err(Failure::Call(Cause::BuffersFull));
        }
        // Requests without hooks skip all work on their response.
        self.record.hooks.get_or_insert_default();
        self.record.processors = Some(Box::new(AwaitingResponse {
            processor: Arc::clone(processor),
            stream,
            parked,
            deadline: chain.deadline(self.record.started),
            next: self.record.processors.take(),
        }));
        Ok(())
    }

    /// The path is the normal form, after the filters before this step.
    fn pseudo_headers(&mut self) -> [(&'static str, String); 4] {
        // Not `RequestHead::authority`: that can be the `X-Forwarded-Host` of a trusted proxy, which has not selected the rule.
        let host = self
            .parts
            .headers
            .get(HOST)
            .and_then(|host| host.to_str().ok());
        let host = host.unwrap_or(self.host).to_owned();
        let head = self.head();
        let target = match head.query() {
            Some(query) => [head.path(), "?", query].concat(),
            None => head.path().to_owned(),
        };
        [
            (":authority", host),
            (":path", target),
            (":method", head.method().as_str().to_owned()),
            (
                ":scheme",
                if head.is_https() { "https" } else { "http" }.to_owned(),
            ),
        ]
    }

    /// Begins the call with the message for the head, and waits for the answer.
    async fn open(
        &self,
        processor: &Processor<BackendHandle>,
        backend: &BackendHandle,
        namespace: &str,
        head: Bytes,
    ) -> Result<(Stream, Answer), Failure> {
        let (spec, connection) = (&processor.spec, self.connection);
        let mut memory = connection.part_of(&connection.worker.authorizer_bytes, namespace);
        if !memory.grow(CALL_BYTES + head.len()) {
            return Err(Failure::Call(Cause::BuffersFull));
        }
        let request = call_head(METHOD, &spec.target, backend.key()).body(());
        let request = request.map_err(|_| Failure::Call(Cause::InvalidBackend))?;
        let mut parts = Parts::from(request.into_parts().0);
        // A processor can be behind a Gateway.
        for entry in self.parts.headers.get_all(&CDN_LOOP) {
            parts.headers.append(&CDN_LOOP, entry);
        }
        let call = Call {
            worker: &connection.worker,
            backend,
            namespace,
            timeout: Duration::from_millis(spec.timeout_ms.into()),
            hash: &|key| hash(key, connection, self.parts),
        };
        // Each attempt needs a new outbox. The stream keeps the last one.
        let outbox = std::cell::RefCell::new(Outbox::default());
        let body = || {
            let new = Outbox::default();
            new.push(head.clone());
            outbox.replace(new.clone());
            RequestBody::Streamed(new)
        };
        let first_answer = async |response| {
            let mut stream = Stream::new(outbox.take(), response, memory)?;
            let answer = stream.next_answer(MessageKind::RequestHead).await?;
            Ok((stream, answer))
        };
        call.exchange(parts, body, first_answer)
            .await
            .map_err(Failure::Call)?
    }
}

/// The rule and its policies were chosen for the old values. Many processors return these values unchanged.
fn check_unchanged(new: &[(String, Vec<u8>)], old: &[(&str, String)]) -> Result<(), Failure> {
    let is_unchanged = |(name, value): &(String, Vec<u8>)| {
        let mut old = old.iter();
        old.any(|(other, old)| other == name && old.as_bytes() == value)
    };
    match new.iter().all(is_unchanged) {
        true => Ok(()),
        false => Err(Failure::Unsupported(
            "it changes the scheme, the host, the path or the method; use the filter URLRewrite",
        )),
    }
}
