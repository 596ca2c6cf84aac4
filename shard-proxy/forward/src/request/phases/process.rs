//! What the result of a processor means for its request, and the processing of the response.

use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use api_snapshot::config::ProcessorMode;
use http::StatusCode;
use http_body::Body;
use shard_proxy_table::head::Response;
use shard_proxy_table::step::Processor;

use crate::base::cause::Cause;
use crate::base::policy_events::Event;
use crate::protocol::grpc;
use crate::protocol::http1::has_body;
use crate::request::log::policy_name;
use crate::request::processor::{
    Answer, AwaitingResponse, Failure, Immediate, MessageKind, Stream, response_head,
};
use crate::request::record::RequestRecord;
use crate::request::respond;
use crate::request::response_body::ResponseBody;
use crate::state::context::Connection;
use crate::tenancy::quota::QuotaPart;
use crate::upstream::BackendHandle;

/// Time between two log lines of a worker.
const LOG_PAUSE: Duration = Duration::from_secs(1);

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

/// Applies `mode` and `onFailure`, and logs what they hide. Returns the response that the client gets because of the processor, if any.
pub(super) fn apply_outcome(
    record: &RequestRecord,
    processor: &Processor<BackendHandle>,
    outcome: Result<Decision, Failure>,
) -> Option<(Response<ResponseBody>, Cause)> {
    let (spec, connection) = (&processor.spec, &*record.connection);
    let Connection {
        worker,
        gateway,
        guest,
        ..
    } = connection;
    if let Ok(Decision::Respond(_)) = &outcome {
        gateway.count(guest.as_deref(), |traffic| {
            traffic.processor_refusals[usize::from(!spec.is_enforced())].fetch_add(1, Relaxed);
        });
    }
    match outcome {
        Ok(Decision::Continue) => None,
        Ok(Decision::Respond(mut reply)) if spec.is_enforced() => {
            if record.is_grpc {
                grpc::set_status_of_reply(&mut reply.response, reply.grpc_status);
            }
            let response = reply.response.map(ResponseBody::full);
            Some((response, Cause::ProcessorAnswered))
        }
        Ok(Decision::Respond(reply)) => {
            if worker.observed_logged.permits(LOG_PAUSE) {
                let status = reply.response.status().as_u16();
                let route = record.rule.as_ref().map(|rule| rule.route.to_string());
                tracing::info!(
                    gateway = gateway.label,
                    route,
                    policy = policy_name(&processor.policy),
                    processor = spec.name,
                    status,
                    "a processor that only observes would have answered a request"
                );
            }
            None
        }
        Err(failure) => {
            let passes = match spec.mode {
                ProcessorMode::FailsClosed => false,
                ProcessorMode::FailsOpen => !failure.always_refuses(),
                ProcessorMode::Observes => true,
            };
            if worker.processor_logged.permits(LOG_PAUSE) {
                let backend = spec.target.key().map(ToString::to_string);
                tracing::warn!(gateway = gateway.label, policy = policy_name(&processor.policy), processor = spec.name, backend, error = %failure, passes, "a processor failed");
            }
            if passes {
                worker.policies.events.count(Event::ProcessorSkipped);
                return None;
            }
            Some((
                respond::failed(Cause::ProcessorFailed),
                Cause::ProcessorFailed,
            ))
        }
    }
}

/// Shows the response to each processor that waits for it, in the reverse order of the request. So the platform's processors decide last.
pub(super) async fn process_response(
    response: &mut Response<ResponseBody>,
    record: &mut RequestRecord,
) {
    while let Some(waiting) = record.processors.take() {
        let AwaitingResponse {
            processor,
            stream,
            parked: _parked,
            deadline,
            next,
        } = *waiting;
        record.processors = next;
        // The shard's own 504 comes after the deadline. Only the `timeout` of the processor limits the answer to it.
        let deadline = deadline.filter(|at| record.cause.is_none() || *at > Instant::now());
        let asking = ask(stream, &record.connection, &processor, response);
        let outcome = match deadline {
            Some(deadline) => tokio::time::timeout_at(deadline.into(), asking).await.ok(),
            None => Some(asking.await),
        };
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
}

async fn ask(
    mut stream: Stream,
    connection: &Connection,
    processor: &Processor<BackendHandle>,
    response: &mut Response<ResponseBody>,
) -> Result<Decision, Failure> {
    let _place = take_place(connection, processor)?;
    let (spec, status) = (&processor.spec, response.status());
    let message = response_head(status, response.headers(), !response.body().is_end_stream());
    let answer = stream
        .ask(MessageKind::ResponseHead, [message], spec.timeout_ms)
        .await?;
    stream.close();
    match answer {
        Answer::Immediate(reply) => return Ok(Decision::Respond(reply)),
        Answer::Continue { mutation, .. } if spec.is_enforced() => {
            *response.status_mut() = new_status(status, &mutation.pseudo_headers)?;
            mutation.apply(response.headers_mut(), |_| false)?;
        }
        Answer::Continue { .. } => {}
    }
    Ok(Decision::Continue)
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
