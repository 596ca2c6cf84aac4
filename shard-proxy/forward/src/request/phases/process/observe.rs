//! Shows a copy of a request to a processor with `mode: Observe`.
//!
//! It runs in a task of its own, with its own memory and places, so no request waits or fails because
//! of it. At each limit, the copy is dropped.

use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use api::RouteKey;
use bytes::Bytes;
use http::StatusCode;
use shard_proxy_table::step::Processor;
use tokio::sync::oneshot;

use super::{PreparedCall, Reporter};
use crate::base::cause::Cause;
use crate::base::policy_events::Event;
use crate::protocol::request_body::PrefixCopy;
use crate::request::processor::{Answer, Failure, IgnoredParts, Question, Stream, request_body};
use crate::state::context::{Connection, Phase, Worker};
use crate::tenancy::quota::QuotaPart;
use crate::upstream::BackendHandle;

/// The processor gets the part of a body that has passed in this time. A stream can last for hours.
const BODY_WAIT_MAX: Duration = Duration::from_secs(10);

/// The copy of a request.
pub(in crate::request::phases) struct Observation {
    pub(in crate::request::phases) processor: Arc<Processor<BackendHandle>>,
    pub(in crate::request::phases) route: Option<Arc<RouteKey>>,
    pub(in crate::request::phases) namespace: String,
    pub(in crate::request::phases) call: PreparedCall,
    pub(in crate::request::phases) has_body: bool,
    /// `None` if the processor gets no body.
    pub(in crate::request::phases) body: Option<PrefixCopy>,
    /// Gets the message for the response, and whether that has a body.
    pub(in crate::request::phases) response: Option<oneshot::Receiver<(Bytes, bool)>>,
}

impl Observation {
    /// Starts its task, which ends at once when the Gateway or the shard drains.
    pub(in crate::request::phases) fn start(self, connection: &Connection) {
        let (worker, socket) = (Rc::clone(&connection.worker), Rc::clone(&connection.socket));
        let (gateway, guest) = (Arc::clone(&connection.gateway), connection.guest.clone());
        let tenant = Arc::clone(&connection.queue.tenant);
        crate::tenancy::scheduler::spawn(async move {
            let (processor, route) = (Arc::clone(&self.processor), self.route.clone());
            let lacks_body = self.has_body && self.body.is_none();
            let mut ignored = IgnoredParts::default();
            let outcome = tokio::select! {
                biased;
                () = socket.reaches(Phase::Draining) => {
                    return worker.policies.events.count(Event::ProcessorSkipped);
                }
                outcome = self.run(&worker, &tenant.label, &mut ignored) => outcome,
            };
            let reporter = Reporter {
                worker: &worker,
                gateway: &gateway,
                guest: guest.as_deref(),
                processor: &processor,
            };
            reporter.report_ignored(&ignored, lacks_body);
            match outcome {
                Ok(None) => {}
                Ok(Some(status)) => {
                    reporter.count_refusal();
                    reporter.log_observed_refusal(route.as_deref(), status);
                }
                Err(failure) => reporter.report_failure(failure, true),
            }
        });
    }

    /// Returns the status with which the processor would have answered, if any.
    async fn run(
        self,
        worker: &Worker,
        tenant: &str,
        ignored: &mut IgnoredParts,
    ) -> Result<Option<StatusCode>, Failure> {
        let (processor, timeout_ms) = (&self.processor, self.processor.spec.timeout_ms);
        // As with `Enforce`, a slow client holds nothing in the processor.
        let body = match self.body {
            Some(copy) => Some(receive(copy).await.map_err(Failure::Call)?),
            None => None,
        };
        let mut place = take_copy_place(worker, processor, tenant)?;
        let opening = self
            .call
            .open(worker, &self.namespace, self.has_body, ignored);
        let (mut stream, mut answer) = opening.await?;
        if let Some((bytes, is_whole)) = body.filter(|_| wants_more(&answer)) {
            let message = request_body(bytes.clone(), is_whole);
            let question = Question::RequestBody(&bytes);
            answer = stream.ask(question, message, timeout_ms, ignored).await?;
        }
        if let Some(response) = self.response.filter(|_| wants_more(&answer)) {
            drop(place);
            let Ok((message, has_body)) = response.await else {
                return Ok(finish(stream, &answer));
            };
            place = take_copy_place(worker, processor, tenant)?;
            let question = Question::ResponseHead { has_body };
            answer = stream.ask(question, [message], timeout_ms, ignored).await?;
        }
        drop(place);
        Ok(finish(stream, &answer))
    }
}

/// Returns the bytes, and whether they are the whole body.
async fn receive(mut copy: PrefixCopy) -> Result<(Bytes, bool), Cause> {
    let filled = tokio::time::timeout(BODY_WAIT_MAX, copy.fill()).await;
    filled.unwrap_or(Ok(()))?;
    Ok(copy.finish())
}

/// Enforced calls of the same processor have other places.
fn take_copy_place(
    worker: &Worker,
    processor: &Processor<BackendHandle>,
    tenant: &str,
) -> Result<QuotaPart, Failure> {
    let backend = processor.backend.as_ref();
    let place = backend.and_then(|backend| backend.copy_permit(tenant));
    place.ok_or_else(|| {
        worker.policies.events.count(Event::ProcessorBusy);
        Failure::Busy
    })
}

fn wants_more(answer: &Answer) -> bool {
    matches!(answer, Answer::Continue { is_last: false, .. })
}

fn finish(stream: Stream, answer: &Answer) -> Option<StatusCode> {
    stream.close();
    match answer {
        Answer::Immediate(reply) => Some(reply.response.status()),
        Answer::Continue { .. } => None,
    }
}
