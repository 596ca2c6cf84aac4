//! Forwards the response of an endpoint, and applies to responses what their request needs.

use std::time::Instant;

use http::header::CONTENT_TYPE;
use http::{HeaderValue, StatusCode, Version};
use shard_proxy_table::head::{Headers, Response};
use shard_proxy_table::step::{BodyChange, PageContent, ResponseHead, mark_compressed};
use shard_proxy_table::{CompiledFilter, Rule};

use super::Outgoing;
use super::filter::direct_response;
use crate::base::cause::Cause;
use crate::base::policy_events::Event;
use crate::filters::change_response;
use crate::headers;
use crate::protocol::grpc;
use crate::request::record::RequestRecord;
use crate::request::respond;
use crate::request::response_body::{Compressor, ResponseBody};
use crate::state::context::Connection;
use crate::state::policy::Data;
use crate::upgrade::Destination;
use crate::upstream::{BackendHandle, EndpointResponse};

/// Forwards the response after the response filters of the rule and of the backend.
pub(super) fn answer(
    connection: &Connection,
    sent: EndpointResponse,
    outgoing: Outgoing,
    until: Option<Instant>,
) -> Response<ResponseBody> {
    let Outgoing {
        rule,
        backend,
        limits,
        session,
        ..
    } = outgoing;
    let EndpointResponse { mut head, body } = sent;
    headers::sanitize_response(head.status, &mut head.headers);
    apply_response_filters(&mut head.headers, rule.filters());
    let backend = rule.backends.get(backend);
    if let Some(backend) = backend {
        apply_response_filters(&mut head.headers, backend.filters.iter());
    }
    if let Some(session) = session {
        session.set_token(&mut head.headers);
    }
    head.version = Version::HTTP_11;
    if head.status == StatusCode::SWITCHING_PROTOCOLS
        && let Some(target) = backend.and_then(|backend| backend.target.as_ref())
    {
        let idle_ms = outgoing
            .policies
            .and_then(|policies| policies.timeouts(rule.timeouts()).1);
        head.extensions.insert(Destination {
            idle_ms: idle_ms.and_then(|ms| u32::try_from(ms).ok()?.try_into().ok()),
            route: (*rule.route).clone(),
            backend: target.key().clone(),
        });
    }
    let body = if body.is_end_stream() {
        body.finish();
        ResponseBody::empty()
    } else {
        body.count_in(&connection.state.held_bytes);
        ResponseBody::upstream(body, limits.of_body(until))
    };
    Response::from_parts(head, body)
}

/// The response for a request of a rule that no endpoint has answered.
#[cold]
pub(super) fn without_endpoint(
    cause: Cause,
    rule: &Rule<BackendHandle>,
    record: &mut RequestRecord,
) -> Response<ResponseBody> {
    match rule.while_asleep() {
        Some(page) if cause == Cause::Asleep && !record.is_grpc => {
            if let Some(hooks) = &mut record.hooks {
                hooks.skip_pages();
            }
            direct_response(page.status, &page.headers, &page.body, false)
        }
        _ => respond::failed(cause),
    }
}

/// Applies those filters of a list that concern responses.
#[inline]
pub(super) fn apply_response_filters<'f>(
    headers: &mut Headers,
    filters: impl Iterator<Item = &'f CompiledFilter>,
) {
    for filter in filters {
        if let CompiledFilter::ResponseHeaders(ops) = filter {
            change_response(headers, ops);
        }
    }
}

/// Applies what the steps of a request have noted for its response.
#[inline(never)]
pub(super) fn run_hooks(
    response: &mut Response<ResponseBody>,
    record: &mut RequestRecord,
    head_only: bool,
) {
    let Some(mut hooks) = record.hooks.take() else {
        return;
    };
    record.permit = hooks.permit.take();
    let Connection { worker, queue, .. } = &*record.connection;
    let (status, has_stream) = (response.status(), response.body().is_from_endpoint());
    let mut head = ResponseHead::new(status, response.headers_mut(), record.is_own_error());
    let load = |content: &PageContent<_>| match content {
        _ if record.is_grpc => None,
        // The call has failed.
        PageContent::Backend(_) => None,
        PageContent::Inline(page) => Some(page.clone()),
        PageContent::Data(key) => match &*worker.policies.data(key)? {
            Data::Page(page) => Some(page.clone()),
            _ => None,
        },
    };
    let change = hooks.on_response(&mut head, load);
    *response.status_mut() = head.status;
    match change {
        BodyChange::Replace(_) if head_only => *response.body_mut() = ResponseBody::empty(),
        BodyChange::Replace(page) => *response.body_mut() = ResponseBody::full(page),
        BodyChange::Compress(coding) if has_stream => {
            let memory = record
                .connection
                .part_of(&worker.compressor_bytes, record.connection.quota_owner());
            // A tenant at its share of the CPU is better served with more bytes than with refusals.
            let Some(compressor) = (!queue.is_overloaded())
                .then(|| Compressor::new(coding, memory))
                .flatten()
            else {
                return worker.policies.events.count(Event::CompressionSkipped);
            };
            mark_compressed(
                &mut ResponseHead::new(status, response.headers_mut(), false),
                coding,
            );
            response.body_mut().compress(compressor);
        }
        BodyChange::Compress(_) | BodyChange::Keep => {}
    }
}

/// Converts the response for a failure to that of a gRPC call: its headers are also its trailers ("Trailers-Only"), so it has no
/// body.
pub(super) fn convert_to_grpc(response: &mut Response<ResponseBody>, cause: Cause) {
    let status = std::mem::replace(response.status_mut(), StatusCode::OK);
    *response.body_mut() = ResponseBody::empty();
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/grpc"));
    if cause != Cause::ProcessorAnswered {
        grpc::set_status(headers, cause);
    }
    if cause == Cause::Denied {
        grpc::set_http_status(headers, status);
    }
}
