//! One request in named phases: budget, check, sanitize, listener filters, match, filter, pick, send, answer.

mod answer;
mod authorize;
mod client;
mod filter;
mod limits;
mod mirror;
mod pending;
mod pick;
mod retry;
mod route;
mod send;
mod session;

use std::rc::Rc;
use std::sync::Arc;
use std::time::Instant;

use http::request::Parts;
use http::{Method, Response};
use shard_proxy_table::{Rule, is_grpc};

use self::answer::{answer, apply_response_filters, convert_to_grpc};
use self::pending::{PendingRequest, SanitizedRequest};
use self::pick::{Picked, pick};
use self::session::Session;

use self::limits::Limits;
use self::route::{Routed, route};
use self::send::send;
use crate::cause::Cause;
use crate::context::{Connection, Refusal};
use crate::cors::CrossOrigin;
use crate::record::RequestRecord;
use crate::request_body::{CheckedBody, RequestBody};
use crate::response_body::ResponseBody;
use crate::upstream::BackendHandle;
use crate::{grpc, headers, host, respond};

/// Answers one request. Never fails: a failure is a response with a cause. `body` is an error if its connection has refused
/// the request, for example because it does not state clearly where it ends.
///
/// Only pending requests and the exchange with the endpoint are asynchronous. The other phases are functions, because the state of
/// a future is copied each time that another future takes it in.
pub(crate) async fn handle(
    connection: Rc<Connection>,
    mut parts: Parts,
    body: Result<RequestBody, Cause>,
) -> Response<ResponseBody> {
    connection.worker.stats.request_begun();
    connection.state.request_begun();
    let head_only = parts.method == Method::HEAD;
    let is_grpc = is_grpc_call(&connection, &parts);
    let mut record = RequestRecord::new(&connection, &mut parts, is_grpc);
    let mut cross_origin = None;
    let next = match route_request(&connection, parts, body, &mut record, &mut cross_origin) {
        Ok(ReadyOrPending::Ready(next)) => Ok(next),
        Ok(ReadyOrPending::Pending(request)) => {
            Box::pin(request.run(&connection, &mut record, &mut cross_origin)).await
        }
        Err(failed) => Err(failed),
    };
    let response = match next {
        Ok(NextStep::Send(mut outgoing)) => {
            record.upload.clone_from(&outgoing.limits.upload);
            record.sending();
            match send(&connection, &mut outgoing, &mut record).await {
                Ok((sent, until)) => Ok(answer(&connection, sent, outgoing, until)),
                Err(cause) => Err((cause, outgoing.rule)),
            }
        }
        Ok(NextStep::Respond(response, Some(rule))) => Ok(with_response_filters(response, &rule)),
        Ok(NextStep::Respond(response, None)) => Ok(response),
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
    if let Some(added) = record.response_headers.take() {
        added.apply(response.headers_mut());
    }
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
    session: Option<Box<Session>>,
}

/// The next step of a request after its rule was applied.
#[allow(clippy::large_enum_variant)] // a box would cost an allocation for each request
enum NextStep {
    /// Send it to an endpoint.
    Send(Outgoing),
    /// Return the response of a filter. The filters of a listener have no rule.
    Respond(Response<ResponseBody>, Option<Arc<Rule<BackendHandle>>>),
}

/// A request after the phases that never wait.
#[allow(clippy::large_enum_variant)] // a box would cost an allocation for each request
enum ReadyOrPending {
    Ready(NextStep),
    /// It may have to wait for its body or for an authorizer.
    Pending(Box<PendingRequest>),
}

/// A cause, and the rule if it was already found.
type Failed = (Cause, Option<Arc<Rule<BackendHandle>>>);

/// Checks, sanitizes and routes a request. Headers that a client must not set are removed first, so that no rule can match
/// them. Sets `cross_origin` if the rule has the filter CORS.
fn route_request(
    connection: &Connection,
    mut parts: Parts,
    body: Result<RequestBody, Cause>,
    record: &mut RequestRecord,
    cross_origin: &mut Option<Box<CrossOrigin>>,
) -> Result<ReadyOrPending, Failed> {
    let early = |cause| (cause, None);
    record.counts_as_in_flight = connection
        .admit_request(record.started)
        .map_err(|refusal| match refusal {
            Refusal::Limit(limit) => early(record.refused(limit)),
            Refusal::OtherTenant => early(Cause::Misdirected),
        })?;
    let body = body.map_err(early)?;
    let lines_max = connection.config.headers_max;
    let found = headers::check_request(&parts, lines_max).map_err(early)?;
    let authority = host::authority(&parts)
        .or_else(|| host::add_missing(&mut parts, connection.server_name.as_deref()))
        .ok_or(early(Cause::BadRequest))?;
    let host = host::matched(&authority).ok_or(early(Cause::BadRequest))?;
    let table = connection.gateway.table.load();
    let listener = table.listener_extensions(connection.listener_port, &host);
    let forwarded_client = match listener {
        Some(listener) => client::sanitize(
            connection,
            &listener.client_policy,
            &mut parts,
            found,
            &authority,
            record,
        )
        .map_err(early)?,
        None => {
            headers::sanitize_request(&mut parts, found, &connection.forwarded, &authority);
            None
        }
    };
    connection.state.logins.set_client(forwarded_client);
    let mut candidate = None;
    if listener.is_none_or(|listener| !listener.has_filters()) {
        let routed = route(connection, &table, &parts, &host, None).map_err(early)?;
        if routed.policies.is_none() && routed.rule.extensions.is_none() {
            return match enter_rule(&routed.rule, &parts, record, cross_origin) {
                Ok(false) => prepare(connection, parts, body, &host, routed, record.started)
                    .map(ReadyOrPending::Ready),
                Ok(true) => Ok(ReadyOrPending::Ready(NextStep::Respond(
                    respond::preflight(),
                    Some(routed.rule),
                ))),
                Err(cause) => Err((cause, Some(routed.rule))),
            };
        }
        candidate = Some(routed);
    }
    Ok(ReadyOrPending::Pending(Box::new(PendingRequest {
        request: SanitizedRequest {
            parts,
            body: CheckedBody::new(body),
            host: host.into_owned(),
            client: forwarded_client.map_or(connection.peer, |address| (address, 0).into()),
        },
        table: Arc::clone(&table),
        candidate,
    })))
}

/// Records the rule of a request. Returns whether it is a preflight request that the filter CORS allows. Such a request has no credentials, so
/// it is answered before the rule's policies and authorizers.
#[inline]
fn enter_rule(
    rule: &Rule<BackendHandle>,
    parts: &Parts,
    record: &mut RequestRecord,
    cross_origin: &mut Option<Box<CrossOrigin>>,
) -> Result<bool, Cause> {
    record.route = Some(Arc::clone(&rule.counters));
    if let Some(line) = &mut record.line {
        line.route = Some((rule.route.clone(), rule.index));
    }
    match &rule.cors {
        Some(cors) => cross_origin
            .insert(CrossOrigin::new(cors, parts))
            .check_preflight(),
        None => Ok(false),
    }
}

/// Applies the filters of the rule and picks a backend.
#[inline]
fn prepare(
    connection: &Connection,
    mut parts: Parts,
    body: RequestBody,
    host: &str,
    mut routed: Routed,
    started: Instant,
) -> Result<NextStep, Failed> {
    match pick(connection, &mut routed, host, &mut parts) {
        Ok(Picked::Backend(backend, copies, session)) => {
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
                session,
            }))
        }
        Ok(Picked::Answer(response)) => Ok(NextStep::Respond(response, Some(routed.rule))),
        Err(cause) => Err((cause, Some(routed.rule))),
    }
}

/// gRPC requires HTTP/2. Clients of HTTP/1.1 need an HTTP status, whatever their body is.
fn is_grpc_call(connection: &Connection, parts: &Parts) -> bool {
    connection.is_http2() && is_grpc(&parts.method, &parts.headers)
}

#[cfg(test)]
mod tests {
    use std::future::Future;

    use super::*;

    type Body = Result<RequestBody, Cause>;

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
