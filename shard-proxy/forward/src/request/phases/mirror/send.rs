//! Sends one copy to one endpoint and discards the response.

use std::rc::Rc;
use std::time::Duration;

use shard_proxy_table::head::request::Parts;

use crate::base::stats::MirrorResult;
use crate::base::timer::Timer;
use crate::protocol::request_body::CopyProgress;
use crate::protocol::request_body::RequestBody;
use crate::request::phases::retry::Failure;
use crate::request::phases::send::AttemptedEndpoint;
use crate::state::context::{Phase, Socket, Worker};
use crate::tenancy::quota::QuotaPart;
use crate::upstream::convert_to_http2;
use crate::upstream::{BackendHandle, EndpointResponse, Reuse};

/// Attempts to begin to send a copy.
const ATTEMPTS_MAX: usize = 3;
/// Larger responses are not read to their end, bytes.
const DISCARDED_BYTES_MAX: usize = 1024 * 1024;

/// A copy of a request.
pub(super) struct CopiedRequest {
    pub(super) backend: BackendHandle,
    pub(super) parts: Parts,
    pub(super) body: RequestBody,
    /// `None` if there is no body.
    pub(super) progress: Option<CopyProgress>,
    pub(super) _permit: QuotaPart,
    pub(super) _memory: QuotaPart,
}

/// Sends a copy, and counts the result. When the Gateway or the shard drains, the copy is dropped at once.
pub(super) async fn run(request: CopiedRequest, worker: Rc<Worker>, socket: Rc<Socket>) {
    let CopiedRequest {
        backend,
        parts,
        body,
        progress,
        _permit,
        _memory,
    } = request;
    let result = tokio::select! {
        biased;
        () = socket.reaches(Phase::Draining) => MirrorResult::Drained,
        result = expires(progress, worker.config.mirror_timeout) => result,
        result = exchange(&worker, &backend, parts, body) => result,
    };
    worker.stats.mirrored(result, 1);
    if result != MirrorResult::Answered {
        tracing::debug!(backend = %backend.key(), result = result.label(), "request was not mirrored");
    }
}

/// Waits until a copy must end.
async fn expires(progress: Option<CopyProgress>, response_timeout: Duration) -> MirrorResult {
    if let Some(progress) = &progress
        && let Err(result) = progress.ends().await
    {
        return result;
    }
    Timer::after(response_timeout).await;
    MirrorResult::TimedOut
}

/// Sends a copy and receives the response. Only one endpoint can receive a part of the copy: another one is tried only if nothing was sent.
async fn exchange(
    worker: &Rc<Worker>,
    backend: &BackendHandle,
    mut parts: Parts,
    body: RequestBody,
) -> MirrorResult {
    let mut tried = Vec::new();
    let mut body = Some(body);
    for _ in 0..ATTEMPTS_MAX {
        let Some(in_flight) = backend.choose(worker.random(), &tried) else {
            break;
        };
        let endpoint = AttemptedEndpoint::new(backend, &in_flight);
        if endpoint.http2 && convert_to_http2(&mut parts).is_err() {
            break;
        }
        let sending = worker
            .pools
            .send(in_flight, &parts, &mut body, Reuse::Safe, None, |_| {});
        match sending.await {
            Ok(EndpointResponse { body, .. }) => {
                return match body.discard(DISCARDED_BYTES_MAX).await {
                    Ok(()) => MirrorResult::Answered,
                    Err(_) => MirrorResult::Failed,
                };
            }
            Err(error) => match endpoint.failed(error, None).0 {
                _ if body.is_none() => break,
                // A shared connection closed.
                Some(Failure::Unsent { .. }) => {}
                _ => tried.push(endpoint.id),
            },
        }
    }
    MirrorResult::Failed
}
