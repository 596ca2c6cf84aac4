//! Sends a request to the processor of a step.

use std::hash::{BuildHasher, RandomState};
use std::sync::{Arc, LazyLock};

use api::path::has_hidden_dots;
use api_snapshot::config::ProcessedBody;
use bytes::Bytes;
use http::header::HOST;
use shard_proxy_table::step::Processor;
use tokio::sync::oneshot;

use super::{Chain, Passage, Stop};
use crate::base::cause::Cause;
use crate::headers::{is_alias, join_cookies};
use crate::protocol::http1::Length;
use crate::protocol::request_body::Buffer;
use crate::request::phases::call::CALL_BYTES;
use crate::request::phases::process::{
    Decision, Observation, PreparedCall, Reporter, apply_outcome, await_response, take_place,
};
use crate::request::processor::{
    Answer, Failure, Ignored, IgnoredParts, Mutation, ParkedCall, Question, RequestContext, Stream,
    Waiter, request_body, request_head,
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
        self.body.drop_trailers();
        // The processor would allow `/public/..%2Fadmin`, and the backend could serve `/admin`.
        if has_hidden_dots(self.head().path()) {
            return Err(Cause::AmbiguousPath.into());
        }
        let wanted = processor.body(chain.route(), self.record.is_grpc);
        let body = self.buffer_for_processor(wanted, chain.namespace).await?;
        let lacks_body = body.is_none() && self.has_body();
        let mut ignored = IgnoredParts::default();
        let outcome = self
            .exchange_messages(processor, chain, body, &mut ignored)
            .await;
        Reporter::of(self.connection, processor).report_ignored(&ignored, lacks_body);
        match apply_outcome(self.record, processor, outcome) {
            Some((response, cause)) => Err(Stop::Answered(Box::new(response), Some(cause))),
            None => Ok(()),
        }
    }

    /// Sends a copy of the request to a processor that only observes. The request does not wait.
    #[inline(never)]
    pub(super) fn observe(&mut self, processor: &Arc<Processor<BackendHandle>>, chain: Chain<'_>) {
        match self.copy_for(processor, chain) {
            Ok(observation) => observation.start(self.connection),
            Err(failure) => Reporter::of(self.connection, processor).report_failure(failure, true),
        }
    }

    fn copy_for(
        &mut self,
        processor: &Arc<Processor<BackendHandle>>,
        chain: Chain<'_>,
    ) -> Result<Observation, Failure> {
        let (connection, has_body) = (self.connection, self.has_body());
        let memory = || connection.part_of(&connection.worker.observer_bytes, chain.namespace);
        let pseudo_headers = self.pseudo_headers();
        let message = self.head_message(processor, chain, &pseudo_headers, has_body);
        let call = PreparedCall::new(processor, connection, self.parts, message, memory())?;
        let wanted = processor.body(chain.route(), self.record.is_grpc);
        let body = wanted.filter(|_| has_body).map(|wanted| {
            let prefix = Buffer::new(memory(), wanted.bytes_max() as usize);
            self.body.copy_prefix(prefix, memory())
        });
        let body = body.transpose().map_err(Failure::Call)?;
        let response = processor.spec.gets_response_headers.then(|| {
            let (sender, receiver) = oneshot::channel();
            await_response(self.record, Waiter::Observer(sender));
            receiver
        });
        Ok(Observation {
            processor: Arc::clone(processor),
            route: chain.rule.map(|rule| Arc::clone(&rule.route)),
            namespace: chain.namespace.to_owned(),
            call,
            has_body,
            body,
            response,
        })
    }

    fn has_body(&self) -> bool {
        self.body.length() != Length::Known(0)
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
        ignored: &mut IgnoredParts,
    ) -> Result<Decision, Failure> {
        let (spec, connection) = (&processor.spec, self.connection);
        let _place = take_place(connection, processor)?;
        let has_body = match &body {
            Some(body) => !body.bytes.is_empty(),
            None => self.has_body(),
        };
        let pseudo_headers = self.pseudo_headers();
        let message = self.head_message(processor, chain, &pseudo_headers, has_body);
        let memory = connection.part_of(&connection.worker.authorizer_bytes, chain.namespace);
        let (mut stream, mut answer) =
            PreparedCall::new(processor, connection, self.parts, message, memory)?
                .open(&connection.worker, chain.namespace, has_body, ignored)
                .await?;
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
            check_target(&mutation.pseudo_headers, &pseudo_headers, is_last, ignored)?;
            self.change_headers(mutation, processor, chain, ignored)?;
            let Some(BodyToSend { bytes, is_whole }) = body.take().filter(|_| !is_last) else {
                break spec.gets_response_headers && !is_last;
            };
            let message = request_body(bytes.clone(), is_whole);
            answer = stream
                .ask(
                    Question::RequestBody(&bytes),
                    message,
                    spec.timeout_ms,
                    ignored,
                )
                .await?;
        };
        if wants_response {
            self.park_until_response(stream, processor, chain)?;
        } else {
            stream.close();
        }
        Ok(Decision::Continue)
    }

    fn head_message(
        &mut self,
        processor: &Processor<BackendHandle>,
        chain: Chain<'_>,
        pseudo_headers: &[(&str, String)],
        has_body: bool,
    ) -> Bytes {
        let (connection, request_id) = (self.connection, self.request_id());
        let context = RequestContext {
            client: self.client,
            protocol: connection.protocol_name(self.parts),
            route: chain.route(),
            tenant: &connection.queue.tenant.label,
            gateway: &connection.gateway.label,
            metadata: &processor.spec.metadata,
            body: processor.body(chain.route(), self.record.is_grpc),
            request_id: request_id.as_deref(),
        };
        request_head(pseudo_headers, &self.parts.headers, has_body, &context)
    }

    /// The ID for all processors of the request. `None` if a ClientPolicy has replaced the client's.
    fn request_id(&mut self) -> Option<String> {
        static SECRET: LazyLock<RandomState> = LazyLock::new(RandomState::new);
        let port = self.connection.listener_port;
        let listener = self.table.listener_extensions(port, self.host);
        if let Some(policy) = listener.map(|listener| &listener.client_policy)
            && policy.headers.request_id
            && !policy.nginx.is_some_and(|nginx| nginx.keeps_request_id)
        {
            return None;
        }
        // Derived and not stored, so that other requests do not pay for a field.
        let unique = (self.record.started, std::ptr::from_ref(self.record).addr());
        let [high, low] = [0_u8, 1].map(|half| SECRET.hash_one((unique, half)));
        let id = format!("{high:016x}{low:016x}");
        if let Some(line) = &mut self.record.line {
            line.request_id.get_or_insert_with(|| id.clone());
        }
        Some(id)
    }

    fn change_headers(
        &mut self,
        mutation: Mutation,
        processor: &Arc<Processor<BackendHandle>>,
        chain: Chain<'_>,
        ignored: &mut IgnoredParts,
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
        mutation.apply(&mut self.parts.headers, is_reserved, ignored)?;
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
        let mut memory = connection.part_of(&connection.worker.buffered_bytes, chain.namespace);
        if !memory.grow(CALL_BYTES + stream.release_memory()) {
            return Err(Failure::Call(Cause::BuffersFull));
        }
        let call = ParkedCall {
            processor: Arc::clone(processor),
            stream,
            memory,
            deadline: chain.deadline(self.record.started),
        };
        await_response(self.record, Waiter::Enforced(Box::new(call)));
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
}

/// The rule and its policies were chosen for the old values, and many processors return them unchanged.
/// Envoy applies a new path, and a new method if the answer `replaces` the request. The old value must
/// not pass then, because the processor may have removed something harmful.
fn check_target(
    new: &[(String, Vec<u8>)],
    old: &[(&str, String)],
    replaces: bool,
    ignored: &mut IgnoredParts,
) -> Result<(), Failure> {
    for (name, value) in new {
        let mut old = old.iter();
        let is_changed = !old.any(|(other, old)| other == name && old.as_bytes() == value);
        if is_changed && (name == ":path" || name == ":method" && replaces) {
            return Err(Failure::Unsupported(
                "it changes the path or the method; use the filter URLRewrite",
            ));
        }
        ignored.add_if(is_changed, Ignored::Target);
    }
    Ok(())
}
