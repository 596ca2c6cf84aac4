//! What the result of a processor means for its request, and the processing of the response.

mod observe;
mod prepared;
mod report;

use std::time::Instant;

use api_snapshot::config::ProcessorMode;
use bytes::Bytes;
use http::StatusCode;
use http_body::Body;
use shard_proxy_table::head::Response;
use shard_proxy_table::step::Processor;

pub(super) use self::observe::Observation;
pub(super) use self::prepared::PreparedCall;
pub(super) use self::report::Reporter;
use crate::base::cause::Cause;
use crate::base::policy_events::Event;
use crate::protocol::grpc;
use crate::protocol::http1::has_body;
use crate::protocol::request_body::Buffer;
use crate::request::processor::{
    Answer, AwaitingResponse, Failure, Ignored, IgnoredParts, Immediate, ParkedCall, Question,
    Stream, Waiter, response_head,
};
use crate::request::record::RequestRecord;
use crate::request::respond;
use crate::request::response_body::ResponseBody;
use crate::state::context::Connection;
use crate::tenancy::quota::QuotaPart;
use crate::upstream::BackendHandle;

/// The body of a processor's own response counts for a quota above this size, bytes.
const UNCOUNTED_BODY_BYTES_MAX: usize = 64 * 1024;

/// What a processor has decided about a request or a response.
pub(super) enum Decision {
    Continue,
    Respond(Box<Immediate>),
}

/// Takes one of the places for calls that wait for a processor.
pub(super) fn take_place(
    connection: &Connection,
    processor: &Processor<BackendHandle>,
) -> Result<QuotaPart, Failure> {
    let backend = processor.backend.as_ref();
    let backend = backend.ok_or(Failure::Call(Cause::InvalidBackend))?;
    let place = backend.processor_permit(&connection.queue.tenant.label);
    place.ok_or_else(|| {
        let events = &connection.worker.policies.events;
        events.count(Event::ProcessorBusy);
        Failure::Busy
    })
}

/// Applies `onFailure` to the outcome of an enforced processor. Returns the response that the client
/// gets because of the processor, if any.
pub(super) fn apply_outcome(
    record: &mut RequestRecord,
    processor: &Processor<BackendHandle>,
    outcome: Result<Decision, Failure>,
) -> Option<(Response<ResponseBody>, Cause)> {
    let reporter = Reporter::of(&record.connection, processor);
    let failure = match outcome {
        Ok(Decision::Continue) => return None,
        Ok(Decision::Respond(mut reply)) => {
            reporter.count_refusal();
            if record.is_grpc {
                grpc::set_status_of_reply(&mut reply.response, reply.grpc_status);
            }
            match with_counted_memory(record, reply.response.body()) {
                Ok(body) => {
                    let response = reply.response.map(|_| ResponseBody::full(body));
                    return Some((response, Cause::ProcessorAnswered));
                }
                Err(cause) => Failure::Call(cause),
            }
        }
        Err(failure) => failure,
    };
    let passes = processor.spec.mode == ProcessorMode::FailsOpen && !failure.always_refuses();
    reporter.report_failure(failure, passes);
    if passes {
        return None;
    }
    record.error = Some(format!("processor {}: {failure}", processor.spec.name).into());
    let cause = Cause::ProcessorFailed;
    Some((respond::failed(cause), cause))
}

/// A slow client decides how long a large body stays, so it counts with the buffered bodies.
fn with_counted_memory(record: &RequestRecord, body: &Bytes) -> Result<Bytes, Cause> {
    if body.len() <= UNCOUNTED_BODY_BYTES_MAX {
        return Ok(body.clone());
    }
    let connection = &record.connection;
    let rule = record.rule.as_ref();
    let owner = rule.map_or(connection.quota_owner(), |rule| &rule.route.namespace);
    let memory = connection.part_of(&connection.worker.buffered_bytes, owner);
    let mut buffer = Buffer::new(memory, body.len());
    buffer.push(body)?;
    Ok(buffer.freeze())
}

/// Lets a processor wait for the response of a request.
pub(super) fn await_response(record: &mut RequestRecord, waiter: Waiter) {
    // Requests without hooks skip all work on their response.
    record.hooks.get_or_insert_default();
    record.processors = Some(Box::new(AwaitingResponse {
        first: waiter,
        next: record.processors.take(),
    }));
}

/// Shows the response to each processor that waits for it, in the reverse order of the request. So the platform's processors decide last.
pub(super) async fn process_response(
    response: &mut Response<ResponseBody>,
    record: &mut RequestRecord,
) {
    while let Some(waiting) = record.processors.take() {
        record.processors = waiting.next;
        match waiting.first {
            Waiter::Enforced(call) => enforce(*call, response, record).await,
            // Its task can have ended.
            Waiter::Observer(task) => drop(task.send(message_for(response))),
        }
    }
}

/// Also returns whether the response has a body.
fn message_for(response: &Response<ResponseBody>) -> (Bytes, bool) {
    let has_body = !response.body().is_end_stream();
    let message = response_head(response.status(), response.headers(), has_body);
    (message, has_body)
}

async fn enforce(
    call: ParkedCall,
    response: &mut Response<ResponseBody>,
    record: &mut RequestRecord,
) {
    let ParkedCall {
        processor,
        stream,
        memory: _memory,
        deadline,
    } = call;
    // The shard's own 504 comes after the deadline. Only the `timeout` of the processor limits the answer to it.
    let deadline = deadline.filter(|at| record.cause.is_none() || *at > Instant::now());
    let mut ignored = IgnoredParts::default();
    let asking = ask(
        stream,
        &record.connection,
        &processor,
        response,
        &mut ignored,
    );
    let outcome = match deadline {
        Some(deadline) => tokio::time::timeout_at(deadline.into(), asking).await.ok(),
        None => Some(asking.await),
    };
    // The time for the request's body has passed.
    Reporter::of(&record.connection, &processor).report_ignored(&ignored, false);
    let replacement = match outcome {
        Some(outcome) => apply_outcome(record, &processor, outcome),
        None => Some((
            respond::failed(Cause::UpstreamTimeout),
            Cause::UpstreamTimeout,
        )),
    };
    if let Some((new, cause)) = replacement {
        (*response, record.cause) = (new, Some(cause));
        record.policy = Some(Box::new(processor.policy.clone()));
    }
}

async fn ask(
    mut stream: Stream,
    connection: &Connection,
    processor: &Processor<BackendHandle>,
    response: &mut Response<ResponseBody>,
    ignored: &mut IgnoredParts,
) -> Result<Decision, Failure> {
    let _place = take_place(connection, processor)?;
    let (message, has_body) = message_for(response);
    let question = Question::ResponseHead { has_body };
    let answer = stream
        .ask(question, [message], processor.spec.timeout_ms, ignored)
        .await?;
    stream.close();
    match answer {
        Answer::Immediate(reply) => Ok(Decision::Respond(reply)),
        Answer::Continue { mutation, .. } => {
            let mut names = mutation.pseudo_headers.iter().map(|(name, _)| name);
            ignored.add_if(names.any(|name| name != ":status"), Ignored::Target);
            *response.status_mut() = new_status(response.status(), &mutation.pseudo_headers)?;
            mutation.apply(response.headers_mut(), |_| false, ignored)?;
            Ok(Decision::Continue)
        }
    }
}

/// A status without a body cannot replace one with a body, or the reverse: the framing would no longer fit.
fn new_status(
    old: StatusCode,
    pseudo_headers: &[(String, Vec<u8>)],
) -> Result<StatusCode, Failure> {
    let Some((_, text)) = pseudo_headers.iter().rfind(|(name, _)| name == ":status") else {
        return Ok(old);
    };
    let fits = |new: &StatusCode| {
        *new == old || new.as_u16() < 600 && has_body(false, *new) && has_body(false, old)
    };
    StatusCode::from_bytes(text)
        .ok()
        .filter(fits)
        .ok_or(Failure::Unsupported(
            "it sets an invalid status, or changes whether the response has a body",
        ))
}
