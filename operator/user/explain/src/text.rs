//! Describes rules, backends and filters.

use api_snapshot::config::{BackendTls, PathChange, Retry, SessionPersistence, Trust};
use api_snapshot::facts;
use api_snapshot::units::Units;
use http::{HeaderName, HeaderValue};
use shard_proxy_table::head::AsValue;
use shard_proxy_table::step::{self, Cors};
use shard_proxy_table::{CompiledFilter, HeaderOps, Match, Policies, RuleMirror, WhileAsleep};

use crate::answer::{Backend, Endpoint, Rule, Step};
use crate::fields;
use crate::target::Target;

/// The settings of a rule that are in effect under its policies.
pub(crate) fn rule_steps(
    compiled: &shard_proxy_table::Rule<Target>,
    policies: Option<&Policies<Target>>,
) -> Vec<Step> {
    let (mut steps, extensions) = (Vec::new(), compiled.extensions());
    let filter = |text| Step::new("filter", text);
    // The field of a policy that overrides replaces the filter.
    let is_replaced =
        policies.is_some_and(|policies| policies.fields.iter().any(|field| field.is_cors()));
    let cors = compiled.cors().filter(|_| !is_replaced);
    steps.extend(cors.map(|cors| Step::new("cors", cors_text(cors))));
    let early = compiled.early_actions();
    steps.extend(early.map(|all| filter(format!("actions before the policies: {}", all.count()))));
    steps.extend(compiled.steps.iter().filter_map(filter_step));
    let session = extensions.and_then(|extensions| extensions.session.as_deref());
    steps.extend(session.map(|session| session_step(session, "backend and endpoint")));
    let own = compiled.timeouts();
    let (timeouts, idle_ms) = policies.map_or((own, None), |policies| policies.timeouts(own));
    let timeouts = [
        ("request", timeouts.request_ms),
        ("backendRequest", timeouts.backend_request_ms),
        ("idle", idle_ms),
    ];
    steps.extend(timeouts.into_iter().filter_map(|(name, ms)| {
        let ms = ms?;
        Some(Step::with_units("timeout", |units| {
            format!("{name} {}", units.duration(ms))
        }))
    }));
    let own = compiled.retry();
    let retry = policies.map_or(own, |policies| policies.retry(own));
    steps.extend(retry.map(|retry| Step::with_units("retry", |units| retry_text(retry, units))));
    steps.extend(mirrors(compiled, None));
    steps
}

fn mirrors(
    rule: &shard_proxy_table::Rule<Target>,
    backend: Option<usize>,
) -> impl Iterator<Item = Step> {
    let all = rule.mirrors().iter();
    let own = all.filter(move |mirror| mirror.of_backend == backend);
    own.map(|mirror| Step::new("mirror", mirror_text(mirror)))
}

/// The filters and mirrors of one backendRef.
pub(crate) fn backend_steps(rule: &shard_proxy_table::Rule<Target>, at: usize) -> Vec<Step> {
    let filters = rule.backends[at].filters.iter();
    let filters = filters.map(|filter| Step::new("filter", filter_text(filter)));
    filters.chain(mirrors(rule, Some(at))).collect()
}

/// The rule of a request, with the settings that are in effect under its policies. `facts` has an entry for each of its backends.
pub(crate) fn rule(
    found: &Match<'_, Target>,
    policies: Option<&Policies<Target>>,
    facts: &[Option<facts::Backend>],
) -> Rule {
    let (compiled, extensions) = (found.rule, found.rule.extensions().map(|of| &**of));
    let mut rule = Rule::new(&compiled.route, compiled.index, compiled.name());
    rule.match_index = Some(found.index);
    rule.steps = rule_steps(compiled, policies);
    let session = extensions.and_then(|extensions| extensions.session.as_deref());
    for (at, (reference, fact)) in compiled.backends.iter().zip(facts).enumerate() {
        let mut backend = backend(
            reference.target.as_ref(),
            reference.weight.into(),
            fact.as_ref(),
            compiled.while_asleep(),
        );
        let own_session = extensions
            .filter(|_| session.is_none())
            .and_then(|extensions| extensions.backend_sessions[at].as_deref());
        backend
            .steps
            .extend(own_session.map(|session| session_step(session, "the endpoint")));
        backend.steps.extend(backend_steps(compiled, at));
        rule.backends.push(backend);
    }
    rule
}

pub(crate) fn backend(
    target: Option<&Target>,
    weight: u64,
    fact: Option<&facts::Backend>,
    while_asleep: Option<&WhileAsleep>,
) -> Backend {
    let tls = target.and_then(|target| target.tls.as_ref());
    let wake = fact.and_then(|fact| fact.wake_timeout_ms);
    let constraint = fact.and_then(|fact| fact.retry_constraint);
    let steps = [
        tls.map(|tls| Step::new("tls", tls_text(tls))),
        (wake.is_some() || while_asleep.is_some())
            .then(|| Step::with_units("wake", |units| wake_text(wake, while_asleep, units))),
        constraint.map(|constraint| {
            Step::new(
                "retry",
                format!(
                    "retries are at most {}% of its requests",
                    constraint.percent
                ),
            )
        }),
    ];
    let endpoints = fact.into_iter().flat_map(|fact| &fact.endpoints);
    let settings = target.zip(fact.and_then(|fact| fact.settings.as_deref()));
    Backend {
        name: target.map(|target| target.key.to_string()),
        weight,
        endpoints: endpoints.map(endpoint).collect(),
        policies: settings
            .map_or_else(Vec::new, |(target, of)| fields::of_backend(&target.key, of)),
        steps: steps.into_iter().flatten().collect(),
    }
}

/// What happens to a request while its backend is at zero. `timeout_ms` is `None` if the backend does not scale to zero.
fn wake_text(timeout_ms: Option<u32>, filter: Option<&WhileAsleep>, units: Units) -> String {
    let filter = filter.map(|filter| (filter.wakes, filter.status.as_u16()));
    match (timeout_ms.map(|ms| units.duration(ms)), filter) {
        (None, _) => "whileAsleep has no effect: this backend does not scale to zero".into(),
        (Some(time), None) => format!("without an endpoint, a request waits up to {time} for one"),
        (Some(time), Some((true, status))) => format!(
            "without an endpoint, a request starts the backend and gets {status}, for up to {time}"
        ),
        (Some(_), Some((false, status))) => format!(
            "without an endpoint, a request gets {status}; it neither starts the backend nor keeps it awake"
        ),
    }
}

/// Whether a backend has an endpoint, or gets one when a request waits.
pub(crate) fn can_serve(fact: &facts::Backend) -> bool {
    !fact.endpoints.is_empty() || fact.wake_timeout_ms.is_some()
}

/// What one of `count` actions does with the request.
pub(crate) fn action(applied: &step::AppliedAction, count: usize) -> Step {
    let headers = applied.request_headers.iter();
    let headers = headers.map(|ops| format!("request headers: {}", header_text(ops)));
    let parts = ["host", "path", "query"].into_iter().zip(&applied.rewrite);
    let rewrites =
        parts.filter_map(|(part, new)| Some(format!("{part} becomes {}", new.as_ref()?)));
    let others = [
        (applied.changes_response, "changes response headers"),
        (applied.answers, "answers"),
    ];
    let others = others.into_iter().filter(|(is_set, _)| *is_set);
    let effects = headers
        .chain(rewrites)
        .chain(others.map(|(_, text)| text.to_owned()));
    let number = applied.position + 1;
    Step::new(
        "action",
        format!(
            "{number} of {count} applies: {}",
            Vec::from_iter(effects).join("; ")
        ),
    )
}

/// The filters of a rule or a listener, in the order in which they run.
pub(crate) fn filters(steps: &[step::Step<Target>]) -> Vec<String> {
    let steps = steps.iter().filter_map(filter_step);
    steps.map(|step| step.description).collect()
}

fn filter_step(step: &step::Step<Target>) -> Option<Step> {
    let text = match step {
        step::Step::Actions(actions) => format!("actions: {}", actions.count()),
        step::Step::BodyLimit(bytes) => {
            return Some(Step::with_units("filter", |units| {
                format!("a body of more than {} gets 413", units.size(*bytes))
            }));
        }
        step::Step::ExternalAuth(authorizer) => match &authorizer.backend {
            Some(backend) => format!(
                "authorizer {} must allow the request, and can change its headers",
                backend.key
            ),
            None => "invalid reference to an authorizer".to_owned(),
        },
        other => filter_text(other.filter()?),
    };
    Some(Step::new("filter", text))
}

pub(crate) fn value(value: impl AsValue) -> String {
    String::from_utf8_lossy(value.as_value().as_bytes()).into_owned()
}

fn endpoint(endpoint: &facts::Endpoint) -> Endpoint {
    Endpoint {
        address: address(endpoint),
        ready: endpoint.ready,
    }
}

fn session_step(session: &SessionPersistence, keeps: &str) -> Step {
    let carrier = if session.cookie.is_some() {
        "cookie"
    } else {
        "header"
    };
    Step::new(
        "session",
        format!("{carrier} {} keeps {keeps}", session.name),
    )
}

/// What the certificate of a backend must satisfy.
fn tls_text(tls: &BackendTls) -> String {
    let bundles: Vec<String> = tls
        .trust
        .bundles()
        .iter()
        .map(ToString::to_string)
        .collect();
    let trusted = match &tls.trust {
        Trust::Unverified => {
            return format!(
                "server name {}; the certificate is not verified",
                tls.server_name
            );
        }
        Trust::System => "the authorities of the system".to_owned(),
        _ if bundles.is_empty() => "no authority".to_owned(),
        _ => bundles.join(", "),
    };
    let name = match tls.names.is_empty() {
        true => "this name",
        false => "one of the policy's subjectAltNames",
    };
    format!(
        "server name {}; the certificate must have {name}; trusts {trusted}",
        tls.server_name
    )
}

/// `set x-env: canary; remove x-debug`.
fn header_text(ops: &HeaderOps) -> String {
    let pairs = |verb: &'static str, pairs: &[(HeaderName, HeaderValue)]| {
        let text = |(name, value): &(HeaderName, HeaderValue)| {
            format!(
                "{verb} {name}: {}",
                String::from_utf8_lossy(value.as_bytes())
            )
        };
        pairs.iter().map(text).collect::<Vec<_>>()
    };
    let mut parts = pairs("set", &ops.set);
    parts.extend(pairs("add", &ops.add));
    parts.extend(ops.remove.iter().map(|name| format!("remove {name}")));
    parts.join("; ")
}

fn path_text(change: &PathChange) -> String {
    match change {
        PathChange::Full(path) => format!("path {path}"),
        PathChange::Prefix(prefix) => format!("matched prefix replaced by {prefix:?}"),
        other => format!("{other:?}"),
    }
}

/// One filter.
fn filter_text(filter: &CompiledFilter) -> String {
    match filter {
        CompiledFilter::RequestHeaders(ops) => format!("request headers: {}", header_text(ops)),
        CompiledFilter::ResponseHeaders(ops) => format!("response headers: {}", header_text(ops)),
        CompiledFilter::Redirect(to) => {
            let parts = [
                to.scheme.as_ref().map(|scheme| format!("scheme {scheme}")),
                to.hostname.as_ref().map(|host| format!("host {host}")),
                to.port.map(|port| format!("port {port}")),
                to.path.as_ref().map(path_text),
            ];
            let parts: Vec<String> = parts.into_iter().flatten().collect();
            format!("redirect {} to {}", to.status, parts.join(", "))
        }
        CompiledFilter::Rewrite(to) => {
            let parts = [
                to.hostname.as_ref().map(|host| format!("host {host}")),
                to.path.as_ref().map(path_text),
            ];
            let parts: Vec<String> = parts.into_iter().flatten().collect();
            format!("rewrite to {}", parts.join(", "))
        }
        CompiledFilter::PathRewrite(rewrite) => format!(
            "path: {} replaced by {}",
            rewrite.pattern, rewrite.substitution
        ),
        CompiledFilter::DirectResponse(status, _, body) => {
            format!("answers {status} with {} bytes", body.len())
        }
        CompiledFilter::Fail(status) => format!("always answers {status}"),
    }
}

/// `answers preflight requests; allows https://a.com`.
fn cors_text(cors: &Cors) -> String {
    let origins = match &*cors.allow_origins {
        [] => "no origin".to_owned(),
        origins => origins.join(", "),
    };
    let credentials = match cors.allow_credentials {
        true => " with credentials",
        false => "",
    };
    format!("answers preflight requests; allows {origins}{credentials}")
}

/// `a/copy:80 gets 20 of 100 requests`.
fn mirror_text(mirror: &RuleMirror<Target>) -> String {
    let RuleMirror {
        target: Target { key: target, .. },
        numerator,
        denominator,
        ..
    } = mirror;
    match numerator == denominator {
        true => format!("{target} gets copies of all requests"),
        false => format!("{target} gets copies of {numerator} of {denominator} requests"),
    }
}

/// `at most 2 times, also after status 500, 503`.
fn retry_text(retry: &Retry, units: Units) -> String {
    if retry.attempts == 0 {
        return "never".to_owned();
    }
    let times = if retry.attempts == 1 { "time" } else { "times" };
    let mut text = format!("at most {} {times}", retry.attempts);
    let codes: Vec<String> = retry.codes.iter().map(u16::to_string).collect();
    if !codes.is_empty() {
        text.push_str(&format!(", also after status {}", codes.join(", ")));
    }
    if let Some(backoff) = retry.backoff_ms {
        text.push_str(&format!(", after {} or more", units.duration(backoff)));
    }
    text
}

/// `HOST:PORT`.
pub fn address(endpoint: &facts::Endpoint) -> String {
    endpoint.address.with_port(endpoint.port)
}
