//! Asks an authorizer about a request (GEP-1494). Only a complete response that allows the request lets it pass.

mod messages;
mod over_grpc;
mod over_http;

use std::net::SocketAddr;
use std::time::Duration;

use api::path::has_hidden_dots;
use api_snapshot::config::{AuthProtocol, AuthorizerOptions, ExternalAuth};
use bytes::Bytes;
use http::header::{CACHE_CONTROL, CONTENT_LENGTH, HOST, LOCATION, SET_COOKIE};
use http::{HeaderValue, StatusCode, Uri};
use shard_proxy_table::head::request::Parts;
use shard_proxy_table::head::{Headers, Response};
use shard_proxy_table::step::CallValues;

use super::call::{CALL_BYTES, Call};
use crate::base::cause::Cause;
use crate::base::policy_events::Event;
use crate::headers::{CDN_LOOP, head_bytes, sanitize_response};
use crate::protocol::http1::{Length, has_body};
use crate::state::authorizer_changes::Changes;
use crate::state::context::Connection;
use crate::upstream::BackendHandle;

/// Time for all attempts of a filter, up to the end of the response. It allows one connect to time out.
const TIMEOUT: Duration = Duration::from_secs(5);
/// Time between two warnings of a worker.
const LOG_PAUSE: Duration = Duration::from_secs(1);
/// Largest body of a response, bytes.
const RESPONSE_BYTES_MAX: usize = 64 * 1024;

/// A request that needs authorization.
pub(super) struct Question<'a> {
    pub(super) connection: &'a Connection,
    pub(super) filter: &'a ExternalAuth,
    /// `None` for a filter.
    pub(super) options: Option<&'a AuthorizerOptions>,
    /// The scheme and the authority of the client's URL.
    pub(super) origin: String,
    pub(super) values: CallValues,
    /// `None` for a client that gets the refusal itself.
    pub(super) sign_in_url: Option<HeaderValue>,
    pub(super) client: SocketAddr,
    pub(super) parts: &'a Parts,
    /// Path and query, normalised and after the filters before this one.
    pub(super) target: Uri,
    /// Of the client's body.
    pub(super) length: Length,
    /// Empty without `forwardBody`.
    pub(super) body: Bytes,
}

pub(super) enum Verdict {
    Allow(Changes),
    /// The authorizer has failed, and the policy has `onFailure: Allow`.
    Skip,
    Deny(Response<Bytes>),
}

/// Calls the authorizer. The memory of the call counts for `namespace`. If the request fails because
/// the call has, `error` gets the reason.
pub(super) async fn authorize(
    question: &Question<'_>,
    backend: &BackendHandle,
    namespace: &str,
    error: &mut Option<Box<str>>,
) -> Result<Verdict, Cause> {
    // The authorizer would allow `/public/..%2Fadmin`, and the backend could serve `/admin`.
    if has_hidden_dots(question.target.path()) {
        return Err(Cause::AmbiguousPath);
    }
    let (worker, protocol) = (&*question.connection.worker, &question.filter.protocol);
    let mut request = match protocol {
        AuthProtocol::Http { path_prefix, .. } => over_http::request(question, path_prefix),
        AuthProtocol::Grpc => over_grpc::request(question, backend.key()),
    }
    .map_err(|_| Cause::BadRequest)?;
    if let Some(host) = question.options.and_then(|options| options.host.as_ref()) {
        request
            .headers_mut()
            .insert(HOST, host.try_into().map_err(|_| Cause::PolicyFailed)?);
    }
    // An authorizer can be behind a Gateway.
    for entry in question.parts.headers.get_all(&CDN_LOOP) {
        request.headers_mut().append(&CDN_LOOP, entry.to_owned());
    }
    let mut memory = question
        .connection
        .part_of(&worker.authorizer_bytes, namespace);
    if !memory.grow(CALL_BYTES + head_bytes(question.parts) + request.body().len()) {
        return Err(Cause::BuffersFull);
    }
    let call = Call {
        worker,
        backend,
        namespace,
        timeout: question.options.map_or(TIMEOUT, |options| {
            Duration::from_millis(options.timeout_ms.into())
        }),
        may_queue: true,
        hash: &|key| super::send::hash(key, question.connection, question.parts),
    };
    let allows_on_failure = question
        .options
        .is_some_and(|options| options.allows_on_failure);
    let verdict =
        call.run(request, memory, RESPONSE_BYTES_MAX)
            .await
            .and_then(|(response, trailers)| match protocol {
                AuthProtocol::Http { .. }
                    if allows_on_failure && response.status().is_server_error() =>
                {
                    Err(Cause::AuthorizerFailed)
                }
                AuthProtocol::Http {
                    response_headers, ..
                } => Ok(over_http::verdict(question, response, response_headers)),
                AuthProtocol::Grpc => over_grpc::verdict(question, &response, &trailers)
                    .ok_or(Cause::UpstreamProtocol),
            });
    let verdict = verdict.map(|verdict| match &verdict {
        Verdict::Deny(response) => sign_in(question, response).unwrap_or(verdict),
        _ => verdict,
    });
    verdict.or_else(|cause| {
        if worker.authorizer_logged.permits(LOG_PAUSE) {
            tracing::warn!(authorizer = %backend.key(), ?cause, allows_on_failure, "an authorizer failed; its requests get 503 unless the policy allows them");
        }
        // A client can cause these, and must not get past the authorizer with them.
        if !allows_on_failure || matches!(cause, Cause::BuffersFull | Cause::BodyTooLarge | Cause::EndpointsBusy | Cause::Overflow) {
            *error = Some(describe_failure(cause, backend.key(), namespace));
            return Err(Cause::AuthorizerFailed);
        }
        worker.policies.events.count(Event::AuthorizerSkipped);
        Ok(Verdict::Skip)
    })
}

/// The owner of a route must not learn the name of another namespace's authorizer.
fn describe_failure(cause: Cause, authorizer: &api::BackendKey, namespace: &str) -> Box<str> {
    let reason = cause.text().trim_end();
    if authorizer.namespace == *namespace {
        format!("the call of {authorizer} has failed: {reason}").into()
    } else {
        format!("its call has failed: {reason}").into()
    }
}

/// The redirect to `signInURL`, if it replaces this denial.
fn sign_in(question: &Question<'_>, denial: &Response<Bytes>) -> Option<Verdict> {
    let url = question
        .sign_in_url
        .clone()
        .filter(|_| denial.status() == StatusCode::UNAUTHORIZED)?;
    let cookies = denial.headers().get_all(SET_COOKIE);
    let headers = cookies.map(|value| (SET_COOKIE, value.to_owned())).chain([
        (LOCATION, url),
        (CACHE_CONTROL, HeaderValue::from_static("no-store")),
    ]);
    Some(deny(StatusCode::FOUND, headers.collect(), Bytes::new()))
}

/// The response for a client whose request is denied.
fn deny(status: StatusCode, mut headers: Headers, body: Bytes) -> Verdict {
    // A client must not take a denial for a success.
    let status = if status.as_u16() >= 300 && has_body(false, status) {
        status
    } else {
        StatusCode::FORBIDDEN
    };
    sanitize_response(status, &mut headers);
    headers.remove(CONTENT_LENGTH);
    let mut response = Response::new(body);
    (*response.status_mut(), *response.headers_mut()) = (status, headers);
    Verdict::Deny(response)
}
