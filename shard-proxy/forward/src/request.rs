//! One request in named phases: budget, check, sanitize, match, admit, filter, pick, send, answer.

mod admit;
mod answer;
mod filter;
mod limits;
mod mirror;
mod retry;
mod route;
mod send;

use std::rc::Rc;
use std::sync::Arc;
use std::time::Instant;

use http::request::Parts;
use http::{Method, Response, StatusCode};
use shard_proxy_table::{Rule, is_grpc};

use self::admit::PendingPolicies;
use self::answer::{answer, apply_response_filters, convert_to_grpc};
use self::filter::{Rewritten, filter, write_request_target};
use self::limits::Limits;
use self::mirror::Copies;
use self::route::{Routed, route};
use self::send::send;
use crate::cause::Cause;
use crate::context::{Connection, Refusal};
use crate::cors::CrossOrigin;
use crate::http1::Malformed;
use crate::record::RequestRecord;
use crate::request_body::RequestBody;
use crate::response_body::ResponseBody;
use crate::upstream::BackendHandle;
use crate::{grpc, headers, host, respond};

/// Answers one request. Never fails: a failure is a response with a cause. `body` is an error if the request does not state clearly
/// where it ends.
///
/// Only policies and the exchange with the endpoint are asynchronous. The other phases are functions, because the state of
/// a future is copied each time that another future takes it in.
pub(crate) async fn handle(
    connection: Rc<Connection>,
    mut parts: Parts,
    body: Result<RequestBody, Malformed>,
) -> Response<ResponseBody> {
    connection.worker.stats.request_begun();
    connection.state.request_begun();
    let head_only = parts.method == Method::HEAD;
    let is_grpc = is_grpc_call(&connection, &parts);
    let mut record = RequestRecord::new(&connection, &mut parts, is_grpc);
    let mut cross_origin = None;
    let next = match route_request(&connection, parts, body, &mut record, &mut cross_origin) {
        Ok(RoutedRequest::Ready(next)) => Ok(next),
        Ok(RoutedRequest::Pending(policies)) => policies.apply(&connection, record.started).await,
        Err(failed) => Err(failed),
    };
    let response = match next {
        Ok(NextStep::Send(mut outgoing)) => {
            record.upload.clone_from(&outgoing.limits.upload);
            record.sending();
            match send(&connection, &mut outgoing, &mut record).await {
                Ok((sent, until)) => Ok(answer(sent, outgoing, until)),
                Err(cause) => Err((cause, outgoing.rule)),
            }
        }
        Ok(NextStep::Respond(response, rule)) => Ok(with_response_filters(response, &rule)),
        Err((cause, Some(rule))) => Err((cause, rule)),
        Err((cause, None)) => {
            record.cause = Some(cause);
            Ok(respond::failed(cause))
        }
    };
    let response = response.unwrap_or_else(|(cause, rule)| {
        record.cause = Some(cause);
        with_response_filters(respond::failed(cause), &rule)
    });
    finish(response, record, cross_origin, head_only)
}

/// Applies the rule's response filters to a response of the proxy itself, as Envoy does. The filters of a backend do not
/// apply, because it did not answer.
fn with_response_filters(
    mut response: Response<ResponseBody>,
    rule: &Rule<BackendHandle>,
) -> Response<ResponseBody> {
    apply_response_filters(response.headers_mut(), &rule.filters);
    response
}

fn finish(
    mut response: Response<ResponseBody>,
    mut record: Box<RequestRecord>,
    cross_origin: Option<Box<CrossOrigin>>,
    head_only: bool,
) -> Response<ResponseBody> {
    record.responding(response.status(), response.headers());
    if let Some(request) = cross_origin {
        request.set_headers(response.headers_mut());
    }
    if record.is_grpc {
        if let Some(cause) = record.cause {
            convert_to_grpc(&mut response, cause);
        }
        record.grpc_status = grpc::status(response.headers());
    }
    if head_only && record.cause.is_some() {
        *response.body_mut() = ResponseBody::empty();
    }
    response.body_mut().record(record);
    response
}

/// A request that goes to an endpoint.
struct Outgoing {
    parts: Parts,
    /// `None` when an endpoint has begun to receive it.
    body: Option<RequestBody>,
    rule: Arc<Rule<BackendHandle>>,
    /// Position of the backend in the rule.
    backend: usize,
    limits: Limits,
}

/// The next step of a request after its rule was applied.
#[allow(clippy::large_enum_variant)] // a box would cost an allocation for each request
enum NextStep {
    /// Send it to an endpoint.
    Send(Outgoing),
    /// Return the response of a filter.
    Respond(Response<ResponseBody>, Arc<Rule<BackendHandle>>),
}

/// A request whose rule was found.
#[allow(clippy::large_enum_variant)] // a box would cost an allocation for each request
enum RoutedRequest {
    Ready(NextStep),
    /// Policies apply to it, and may wait for other services.
    Pending(Box<PendingPolicies>),
}

/// A cause, and the rule if it was already found.
type Failed<R> = (Cause, R);

/// Checks, sanitizes and routes a request. Headers that a client must not set are removed first, so that no rule can match
/// them. Sets `cross_origin` if the rule has the filter CORS.
fn route_request(
    connection: &Connection,
    mut parts: Parts,
    body: Result<RequestBody, Malformed>,
    record: &mut RequestRecord,
    cross_origin: &mut Option<Box<CrossOrigin>>,
) -> Result<RoutedRequest, Failed<Option<Arc<Rule<BackendHandle>>>>> {
    let early = |cause| (cause, None);
    record.counts_as_in_flight = connection
        .admit_request(record.started)
        .map_err(|refusal| match refusal {
            Refusal::Limit(limit) => early(record.refused(limit)),
            Refusal::OtherTenant => early(Cause::Misdirected),
        })?;
    let body = body.map_err(|_| early(Cause::BadRequest))?;
    let lines_max = connection.worker.config.headers_max;
    let found = headers::check_request(&parts, lines_max).map_err(early)?;
    let authority = host::authority(&parts).ok_or(early(Cause::BadRequest))?;
    let host = host::matched(&authority).ok_or(early(Cause::BadRequest))?;
    headers::sanitize_request(&mut parts, found, &connection.forwarded, &authority);
    let routed = route(connection, &parts, &host).map_err(early)?;
    record.route = Some(Arc::clone(&routed.rule.counters));
    if let Some(line) = &mut record.line {
        line.route = Some((routed.rule.route.clone(), routed.rule.index));
    }
    if let Some(cors) = &routed.rule.cors {
        let request = cross_origin.insert(CrossOrigin::new(cors, &parts));
        // Before the policies, because preflight requests never contain credentials.
        match request.check_preflight() {
            Ok(false) => {}
            // Not 204, which some old browsers reject. `finish` adds the headers.
            Ok(true) => {
                return Ok(RoutedRequest::Ready(NextStep::Respond(
                    respond::status(StatusCode::OK),
                    routed.rule,
                )));
            }
            Err(cause) => return Err((cause, Some(routed.rule))),
        }
    }
    if routed.policies.is_some() {
        return Ok(RoutedRequest::Pending(Box::new(PendingPolicies {
            parts,
            body,
            host: host.into_owned(),
            routed,
        })));
    }
    prepare(connection, parts, body, &host, routed, record.started).map(RoutedRequest::Ready)
}

/// Applies the filters of the rule and picks a backend.
#[inline]
fn prepare(
    connection: &Connection,
    mut parts: Parts,
    body: RequestBody,
    host: &str,
    routed: Routed,
    started: Instant,
) -> Result<NextStep, Failed<Option<Arc<Rule<BackendHandle>>>>> {
    match pick(connection, &routed, host, &mut parts) {
        Ok(Picked::Backend(backend, copies)) => {
            let body = match copies {
                Some(copies) => copies.start(connection, &routed.rule, body),
                None => body,
            };
            let config = &connection.config;
            let timeouts = &routed.rule.timeouts;
            let mut limits = Limits::new(timeouts, started, body.progress(), config);
            if is_grpc_call(connection, &parts) {
                let idle = routed.rule.is_grpc().then_some(config.tunnel_idle_timeout);
                limits.apply_grpc(grpc::timeout(&parts.headers), started, idle);
            }
            Ok(NextStep::Send(Outgoing {
                parts,
                body: Some(body),
                rule: routed.rule,
                backend,
                limits,
            }))
        }
        Ok(Picked::Answer(response)) => Ok(NextStep::Respond(response, routed.rule)),
        Err(cause) => Err((cause, Some(routed.rule))),
    }
}

/// gRPC requires HTTP/2. Clients of HTTP/1.1 need an HTTP status, whatever their body is.
fn is_grpc_call(connection: &Connection, parts: &Parts) -> bool {
    connection.is_http2() && is_grpc(&parts.method, &parts.headers)
}

enum Picked {
    /// Position in the rule, and what mirrors get.
    Backend(usize, Option<Box<Copies>>),
    Answer(Response<ResponseBody>),
}

/// Applies filters, picks a backend, and writes the request target for it.
fn pick(
    connection: &Connection,
    routed: &Routed,
    host: &str,
    parts: &mut Parts,
) -> Result<Picked, Cause> {
    let rule = &*routed.rule;
    let mut rewrite = Rewritten::default();
    if let Some(response) = filter(connection, &rule.filters, routed, host, parts, &mut rewrite)? {
        return Ok(Picked::Answer(response));
    }
    let mut copies = (!rule.mirrors.is_empty()).then(Box::<Copies>::default);
    if let Some(copies) = &mut copies {
        copies.add(connection, routed, None, parts, &rewrite)?;
    }
    let index = rule
        .pick_index(connection.worker.random())
        .ok_or(Cause::InvalidBackend)?;
    let backend = &rule.backends[index];
    if backend.target.is_none() {
        return Err(Cause::InvalidBackend);
    }
    let filters = &backend.filters;
    if let Some(response) = filter(connection, filters, routed, host, parts, &mut rewrite)? {
        return Ok(Picked::Answer(response));
    }
    if let Some(copies) = &mut copies {
        copies.add(connection, routed, Some(index), parts, &rewrite)?;
    }
    write_request_target(parts, routed, rewrite)?;
    Ok(Picked::Backend(index, copies))
}

#[cfg(test)]
mod tests {
    use std::future::Future;

    use super::*;

    type Body = Result<RequestBody, Malformed>;

    fn size_of_future<F: Future>(_: fn(Rc<Connection>, Parts, Body) -> F) -> usize {
        size_of::<F>()
    }

    #[test]
    fn the_future_of_a_request_stays_small() {
        let bytes = size_of_future(handle);
        // A future for each phase tripled the size. Copying it then cost more than routing the request.
        // A range, so that an improvement is noticed too: then lower the limits.
        assert!((1664..=2048).contains(&bytes), "{bytes}, was 1912");
    }
}
