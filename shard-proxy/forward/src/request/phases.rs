//! One request in named phases: budget, check, sanitize, listener filters, match, steps, pick, send, answer.

mod answer;
mod authorize;
mod call;
mod client;
mod error_page;
mod filter;
mod limits;
mod mirror;
mod pending;
mod pick;
mod process;
mod retry;
mod route;
mod send;
mod session;
mod steps;
mod tenant;
mod tenant_choice;

use std::net::SocketAddr;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Instant;

use http::Method;
use shard_proxy_table::head::request::Parts;
use shard_proxy_table::head::{AsValue, Response};
use shard_proxy_table::{Policies, Rule, is_grpc};

use self::answer::{answer, apply_response_filters, convert_to_grpc, run_hooks, without_endpoint};
use self::pending::PendingRequest;
use self::pick::{Choice, Picked, pick};
use self::session::Session;

use self::limits::Limits;
use self::route::{Routed, route};
use self::send::send;
use self::steps::{Chain, Passage, Progress, Stop};
use self::tenant_choice::{TenantChoice, admit_if_tenant_is_known, choose_tenant};
use crate::base::cause::Cause;
use crate::base::reuse::Reused;
use crate::protocol::grpc;
use crate::protocol::request_body::{CheckedBody, RequestBody};
use crate::request::record::{Admission, RequestRecord};
use crate::request::respond;
use crate::request::response_body::ResponseBody;
use crate::state::context::{Connection, Refusal};
use crate::upstream::BackendHandle;
use crate::{GatewayTable, headers, host};

/// Answers one request. Never fails: a failure is a response with a cause. `body` is an error if its connection has refused
/// the request, for example because it does not state clearly where it ends.
///
/// Only pending requests and the exchange with the endpoint are asynchronous. The other phases are functions, because the state of
/// a future is copied each time that another future takes it in.
pub(crate) async fn handle(
    mut connection: Rc<Connection>,
    mut parts: Parts,
    body: Result<RequestBody, Cause>,
) -> Response<ResponseBody> {
    connection.worker.stats.request_begun();
    connection.state.request_begun();
    let head_only = parts.method == Method::HEAD;
    let is_grpc = is_grpc_call(&connection, &parts);
    let mut record = RequestRecord::new(&connection, &mut parts, is_grpc);
    let mut next = match route_request(&connection, parts, body, &mut record) {
        Ok(ReadyOrPending::Ready(next)) => Ok(next),
        Ok(ReadyOrPending::Pending(request)) => {
            Box::pin(request.run(&connection, &mut record)).await
        }
        Err(failed) => Err(failed),
    };
    if connection.has_tenant_by_route() {
        if record.admission == Admission::Open
            && let Err(cause) = tenant::admit_without_rule(&connection, &mut record)
        {
            next = Err((cause, None));
        }
        connection = Rc::clone(&record.connection);
        if connection.state.mixed.get().is_some()
            && let Some(turn) = connection.queue.next_turn()
        {
            turn.await;
        }
    }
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
        let response = without_endpoint(cause, &rule, &mut record);
        with_response_filters(response, &rule)
    });
    if record.hooks.is_some() && (response.status().as_u16() >= 400 || record.processors.is_some())
    {
        return Box::pin(finish_after_calls(response, record, head_only)).await;
    }
    finish(response, record, head_only)
}

/// For a response that processors must see, or that the page of a backend can replace.
async fn finish_after_calls(
    mut response: Response<ResponseBody>,
    mut record: Reused<RequestRecord>,
    head_only: bool,
) -> Response<ResponseBody> {
    process::process_response(&mut response, &mut record).await;
    if response.status().as_u16() >= 400 {
        error_page::replace(&mut response, &mut record, head_only).await;
    }
    finish(response, record, head_only)
}

/// Applies the rule's response filters to a response of the proxy itself, as Envoy does. The filters of a backend do not
/// apply, because it did not answer.
fn with_response_filters(
    mut response: Response<ResponseBody>,
    rule: &Rule<BackendHandle>,
) -> Response<ResponseBody> {
    apply_response_filters(response.headers_mut(), rule.filters());
    response
}

#[inline(always)] // as a call, it costs each request a copy of its response
fn finish(
    mut response: Response<ResponseBody>,
    mut record: Reused<RequestRecord>,
    head_only: bool,
) -> Response<ResponseBody> {
    if record.hooks.is_some() {
        run_hooks(&mut response, &mut record, head_only);
    }
    if record.connection.state.advertises_http3.get() {
        let port = record.connection.state.socket();
        port.gateway
            .alt_svc
            .advertise(port.listener_port, response.headers_mut(), record.started);
    }
    record.responding(response.status(), response.headers());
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
    policies: Option<Arc<Policies<BackendHandle>>>,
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
    /// It may have to wait for its body, an authorizer, an issuer or the check of its password.
    Pending(Box<PendingRequest>),
}

/// A cause, and the rule if it was already found.
type Failed = (Cause, Option<Arc<Rule<BackendHandle>>>);

/// Checks, sanitizes and routes a request. Headers that a client must not set are removed first, so that no rule can match
/// them.
fn route_request(
    connection: &Rc<Connection>,
    mut parts: Parts,
    body: Result<RequestBody, Cause>,
    record: &mut RequestRecord,
) -> Result<ReadyOrPending, Failed> {
    let early = |cause| (cause, None);
    let admitted = match connection.begin_request(record.started) {
        Ok(()) => admit_if_tenant_is_known(connection, record),
        Err(Refusal::Limit(limit)) => Err(record.refused(limit)),
        Err(Refusal::OtherTenant) => Err(Cause::Misdirected),
        Err(Refusal::NoShard) => Err(record.found_no_shard()),
    };
    if let Err(cause) = admitted {
        return Err(refuse_unchecked(cause, &parts, record));
    }
    let body = body.map_err(|cause| refuse_unchecked(cause, &parts, record))?;
    if let Some(line) = &mut record.line {
        line.upload = body.progress();
    }
    let lines_max = connection.config.headers_max;
    let found = headers::check_request(&parts, lines_max)
        .map_err(|cause| refuse_unchecked(cause, &parts, record))?;
    let authority = host::authority(&parts)
        .or_else(|| host::add_missing(&mut parts, connection.server_name.as_deref()))
        .ok_or(early(Cause::BadRequest))?;
    let host = host::matched(authority.as_value()).ok_or(early(Cause::BadRequest))?;
    record.target.set(&host, parts.uri.path());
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
    record.forwarded_client = forwarded_client;
    // Filters of the listener and login paths can change the match.
    let can_match_before_steps = listener.is_none_or(|listener| !listener.has_filters())
        && table
            .logins()
            .is_none_or(|logins| !logins.has_path(parts.uri.path()));
    let choice = choose_tenant(connection, &table, &mut parts, &host, &body, record)?;
    // If the choice of the tenant has matched the head, `head_match` saves a second match.
    let (tenant_view, head_match) = match choice {
        TenantChoice::ByConnection => (connection, None),
        TenantChoice::ByHead { ref view, routed } => (view, Some(routed)),
    };
    // The rule that matches without the body, if it is known before the steps run.
    let candidate = if can_match_before_steps {
        match head_match.unwrap_or_else(|| route(connection, &table, &parts, &host, None)) {
            Ok(routed) if routed.is_plain(&table) => {
                enter_rule(&routed, record);
                return prepare(
                    tenant_view,
                    parts,
                    body,
                    &host,
                    routed,
                    None,
                    record.started,
                )
                .map(ReadyOrPending::Ready);
            }
            Ok(routed) => Some(routed),
            Err(Cause::NoRoute) if table.has_policies() => None,
            Err(cause) => return Err(early(cause)),
        }
    } else {
        None
    };
    let request = Sanitized {
        parts,
        body: CheckedBody::new(body),
        host: &host,
        client: forwarded_client.map_or(connection.peer, |address| (address, 0).into()),
    };
    run_ready_steps(tenant_view, &table, request, candidate, record)
}

/// Refuses a request before its host is checked.
#[cold]
fn refuse_unchecked(cause: Cause, parts: &Parts, record: &mut RequestRecord) -> Failed {
    record.note_unchecked_target(parts);
    (cause, None)
}

/// A request whose rule or listener has steps.
struct Sanitized<'a> {
    parts: Parts,
    body: CheckedBody,
    host: &'a str,
    client: SocketAddr,
}

/// Runs the steps of a request as far as they need not wait. `candidate` is the rule that matches without the body, if that is known.
#[inline(never)]
fn run_ready_steps(
    connection: &Connection,
    table: &Arc<GatewayTable>,
    request: Sanitized<'_>,
    mut candidate: Option<Routed>,
    record: &mut RequestRecord,
) -> Result<ReadyOrPending, Failed> {
    let Sanitized {
        mut parts,
        mut body,
        host,
        client,
    } = request;
    let mut progress = Progress::default();
    if let Some(mut routed) = candidate.take_if(|routed| routed.rule.body_conditions().is_none()) {
        enter_rule(&routed, record);
        let (parts_mut, body_mut, path) = (&mut parts, &mut body, &mut routed.path);
        let mut passage = Passage {
            connection,
            record,
            table,
            parts: parts_mut,
            body: body_mut,
            path,
            host,
            client,
        };
        let policies = routed.policies.as_deref();
        passage.drop_untrusted_trailers(policies);
        let must_wait = passage
            .run_ready(
                Chain::of_rule(&routed.rule, policies, connection.tls),
                &mut progress,
            )
            .map(|need| need.is_some());
        match must_wait {
            Ok(true) => candidate = Some(routed),
            Ok(false) => {
                passage.remove_login_cookies();
                let next = prepare(
                    connection,
                    parts,
                    body.into_body(),
                    host,
                    routed,
                    progress.choice,
                    record.started,
                );
                return next.map(ReadyOrPending::Ready);
            }
            Err(stop) => {
                return stopped(stop, Some(routed.rule), record).map(ReadyOrPending::Ready);
            }
        }
    }
    Ok(ReadyOrPending::Pending(Box::new(PendingRequest {
        parts,
        body,
        host: host.to_owned(),
        client,
        table: Arc::clone(table),
        candidate,
        progress,
    })))
}

/// The end of a request that a step has answered or refused.
fn stopped(
    stop: Stop,
    rule: Option<Arc<Rule<BackendHandle>>>,
    record: &mut RequestRecord,
) -> Result<NextStep, Failed> {
    match stop {
        Stop::Failed(cause) => Err((cause, rule)),
        Stop::Answered(response, cause) => {
            record.cause = cause;
            Ok(NextStep::Respond(*response, rule))
        }
    }
}

/// Records the rule of a request.
#[inline]
fn enter_rule(routed: &Routed, record: &mut RequestRecord) {
    let rule = &*routed.rule;
    record.rule = Some(Arc::clone(&routed.rule));
    if let Some(line) = &mut record.line {
        line.route = Some((Arc::clone(&rule.route), rule.index));
        if let Some(span) = &mut record.span {
            span.set_route(rule.path_pattern(routed.match_index));
        }
    }
}

/// Picks a backend, unless a session has, and applies its filters.
#[inline(always)] // as a call, it costs each request a copy of its head
fn prepare(
    connection: &Connection,
    mut parts: Parts,
    body: RequestBody,
    host: &str,
    mut routed: Routed,
    choice: Option<Choice>,
    started: Instant,
) -> Result<NextStep, Failed> {
    match pick(connection, &mut routed, choice, host, &mut parts) {
        Ok(Picked::Backend(backend, copies, session)) => {
            let body = match copies {
                Some(copies) => copies.start(connection, &routed.rule, body),
                None => body,
            };
            let config = &connection.config;
            let own = routed.rule.timeouts();
            let (timeouts, idle_ms) = routed
                .policies
                .as_ref()
                .map_or((own, None), |policies| policies.timeouts(own));
            let mut limits = Limits::new(timeouts, started, body.progress(), config);
            if is_grpc_call(connection, &parts) {
                let idle = routed.rule.is_grpc().then_some(config.tunnel_idle_timeout);
                limits.apply_grpc(grpc::timeout(&parts.headers), started, idle);
            }
            if let Some(ms) = idle_ms {
                limits.set_idle(ms);
            }
            Ok(NextStep::Send(Outgoing {
                parts,
                body: Some(body),
                rule: routed.rule,
                policies: routed.policies,
                backend,
                limits,
                session,
            }))
        }
        Ok(Picked::Answer(response)) => Ok(NextStep::Respond(response, Some(routed.rule))),
        Err(cause) => Err((cause, Some(routed.rule))),
    }
}

/// gRPC requires HTTP/2 or HTTP/3. Clients of HTTP/1.1 need an HTTP status, whatever their body is.
fn is_grpc_call(connection: &Connection, parts: &Parts) -> bool {
    connection.is_multiplexed() && is_grpc(&parts.method, &parts.headers)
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
