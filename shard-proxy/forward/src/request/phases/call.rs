//! A request that the shard itself sends to an authorizer, a processor or an issuer.

use std::time::Duration;

use api_snapshot::backend_settings::HashKey;
use bytes::Bytes;
use http::Request;
use http::header::CONTENT_LENGTH;
use shard_proxy_table::head::request::Parts;
use shard_proxy_table::head::{Headers, Response};

use super::retry::Failure;
use super::send::AttemptedEndpoint;
use crate::base::cause::Cause;
use crate::protocol::request_body::{Buffer, RequestBody};
use crate::state::context::Worker;
use crate::tenancy::quota::QuotaPart;
use crate::upstream::{BackendHandle, EndpointResponse, Reuse, convert_to_http2, receive};

/// Memory of a call without its messages, bytes.
pub(super) const CALL_BYTES: usize = 8 * 1024;
const ATTEMPTS_MAX: usize = 3;

/// The destination and the limits of a call.
pub(super) struct Call<'a> {
    pub(super) worker: &'a Worker,
    pub(super) backend: &'a BackendHandle,
    /// The namespace of the object that causes the call.
    pub(super) namespace: &'a str,
    /// Time for all attempts, up to the end of the response.
    pub(super) timeout: Duration,
    /// Whether it waits for a place if the backend is at its limit of requests.
    pub(super) may_queue: bool,
    /// Selects the endpoint if the backend has `loadBalancing` by a hash.
    pub(super) hash: &'a dyn Fn(&HashKey) -> Option<u64>,
}

impl Call<'_> {
    /// Returns the response and its trailers. The body counts for `memory`.
    pub(super) async fn run(
        self,
        request: Request<Bytes>,
        memory: QuotaPart,
        response_bytes_max: usize,
    ) -> Result<(Response<Bytes>, Headers), Cause> {
        let (parts, bytes) = request.into_parts();
        let has_body = parts.headers.contains_key(CONTENT_LENGTH) || !bytes.is_empty();
        let body = || match has_body {
            true => RequestBody::Full(bytes.clone()),
            false => RequestBody::Empty,
        };
        let read =
            async |response| receive(response, Buffer::new(memory, response_bytes_max)).await;
        self.exchange(parts.into(), body, read).await?
    }

    /// Sends a request, and lets `read` take its response within the time limit. `body` is called for each attempt.
    pub(super) async fn exchange<T>(
        self,
        parts: Parts,
        body: impl Fn() -> RequestBody,
        read: impl AsyncFnOnce(EndpointResponse) -> T,
    ) -> Result<T, Cause> {
        let (mut attempted, mut has_queued) = (None, false);
        let call = async {
            let response = send(&self, parts, body, &mut attempted, &mut has_queued).await?;
            Ok(read(response).await)
        };
        let result = tokio::time::timeout(self.timeout, call).await;
        // The queue has taken a part of the time, so the endpoint is not at fault.
        if result.is_err() && has_queued {
            return Err(Cause::EndpointsBusy);
        }
        if let (Err(_), Some(endpoint)) = (&result, attempted) {
            self.backend
                .timed_out(endpoint.id, endpoint.probe, false, self.namespace);
        }
        result.unwrap_or(Err(Cause::UpstreamTimeout))
    }
}

/// Repeats the call only if no endpoint has received it, or if an idle connection was closed.
async fn send<'b>(
    call: &Call<'b>,
    mut parts: Parts,
    new_body: impl Fn() -> RequestBody,
    attempted: &mut Option<AttemptedEndpoint<'b>>,
    has_queued: &mut bool,
) -> Result<EndpointResponse, Cause> {
    let Call {
        worker,
        backend,
        timeout,
        ..
    } = *call;
    let (mut tried, mut cause) = (Vec::new(), Cause::NoEndpoint);
    if backend.is_asleep() {
        backend.wait_until_awake(Some(timeout)).await?;
    }
    for attempt in 0..ATTEMPTS_MAX {
        let in_flight = match backend.choose_for(worker.random(), &tried, call.hash) {
            None if backend.is_full(&tried) => {
                if !call.may_queue {
                    return Err(Cause::EndpointsBusy);
                }
                *has_queued = true;
                let place = worker.queue_waits.part(call.namespace);
                backend
                    .wait_for_place(place, None, worker.random(), &tried, call.hash)
                    .await?
            }
            chosen => chosen.ok_or(cause)?,
        };
        let endpoint = attempted.insert(AttemptedEndpoint::new(backend, &in_flight));
        if endpoint.http2 {
            convert_to_http2(&mut parts)?;
        }
        let mut body = Some(new_body());
        let reuse = match attempt {
            0 => Reuse::Any,
            _ => Reuse::Never,
        };
        let failure;
        (failure, cause) = match worker
            .pools
            .send(in_flight, &parts, &mut body, reuse, None, drop)
            .await
        {
            Ok(response) => return Ok(response),
            Err(error) => endpoint.failed(error, None),
        };
        match failure {
            Some(Failure::NotConnected) => tried.push(endpoint.id),
            Some(Failure::Unsent { .. } | Failure::Refused | Failure::Closed { reused: true }) => {}
            _ => break,
        }
    }
    Err(cause)
}
