//! The problems that the traffic of a route or a listener shows, in words.

mod details;

use std::time::Duration;

use api::{BackendKey, GatewayKey, Kind, ListenerKey, ObjectKey, RouteKey};
use api_admin::{Finding, ProblemCause, Runbook, Scope};
use api_snapshot::responses::{Latencies, Outcome, UnknownHost};
use api_snapshot::slo::DEFAULT_LATENCY_MS;
use operator_slo::{KeptSample, Subject, Window};
use operator_translate::{TenantSettings, hostname};

use crate::advice::{ERRORS_MIN, ErrorKind, REFUSAL_RATIO_MIN};
use crate::frequent::{self, FrequentError};
use crate::inspector::Objects;
use crate::{attachments, redirects, references, responses, scanners};

/// The time in which the failures of a quiet route add up, milliseconds.
const QUIET_WINDOW_MS: u64 = 15 * 60 * 1000;
const MINUTE_MS: u64 = 60_000;
/// From this many clients in a minute, a foreign host is a problem if most clients ask for it.
const FOREIGN_HOSTS_MIN: u64 = 30;
/// By their codes. Source: grpc `doc/statuscodes.md`.
const GRPC_STATUSES: [&str; 17] = [
    "OK",
    "CANCELLED",
    "UNKNOWN",
    "INVALID_ARGUMENT",
    "DEADLINE_EXCEEDED",
    "NOT_FOUND",
    "ALREADY_EXISTS",
    "PERMISSION_DENIED",
    "RESOURCE_EXHAUSTED",
    "FAILED_PRECONDITION",
    "ABORTED",
    "OUT_OF_RANGE",
    "UNIMPLEMENTED",
    "INTERNAL",
    "UNAVAILABLE",
    "DATA_LOSS",
    "UNAUTHENTICATED",
];

/// A finding, with what decides which other objects it concerns.
pub(crate) struct Found {
    pub(crate) finding: Finding,
    pub(crate) kind: ErrorKind,
    /// The backend whose requests fail.
    pub(crate) failing_backend: Option<BackendKey>,
}

/// The problems of a subject, the worst first.
pub(crate) fn of(objects: &Objects<'_>, scope: &Scope, subject: &Subject) -> Vec<Found> {
    of_kinds(objects, scope, subject, |_| true)
}

/// As [`of`], without the work for the other kinds.
pub(crate) fn of_kinds(
    objects: &Objects<'_>,
    scope: &Scope,
    subject: &Subject,
    is_wanted: fn(ErrorKind) -> bool,
) -> Vec<Found> {
    let recent = objects.planner.recent_responses();
    let samples = std::cell::LazyCell::new(|| responses::samples(objects, subject));
    let samples_of = |outcome: &Outcome| {
        let all = samples.iter().copied();
        all.filter(|sample| sample.outcome == *outcome)
            .collect::<Vec<_>>()
    };
    let mut windows = [recent.last_minute(subject), recent.last_period(subject)];
    if recent.is_silent_after_failure(subject)
        && let Some(last) = samples.first()
        && is_rare(&samples_of(&last.outcome))
    {
        windows[0] = window_of(last);
    }
    if let Subject::Route(route) = subject
        && !windows[0].outcomes.is_empty()
    {
        remove_former_backends(objects, route, &mut windows);
    }
    let [minute, newest] = &windows;
    let errors = frequent::errors(minute, newest, |outcome| recurs(&samples_of(outcome)));
    let errors = errors.into_iter();
    let errors = errors.filter(|error| is_wanted(error.advice.kind));
    let found = errors.filter_map(|error| {
        let own = without_scanners(objects, subject, &error, samples_of(error.outcome))?;
        let mut own = own.into_iter().peekable();
        let sample = match subject {
            // A problem ends with its correction.
            Subject::Listener(gateway, Some(listener))
                if error.outcome.unknown_host == Some(UnknownHost::Unrouted)
                    && own.peek().is_some() =>
            {
                Some(own.find(|sample| !has_route_now(objects, gateway, listener, sample))?)
            }
            Subject::Listener(..) | Subject::Route(_) => own.next(),
        };
        let mut found = of_error(objects, scope, subject, minute, &error, sample);
        if let Some(policy) = sample.and_then(|sample| sample.request.policy.as_ref()) {
            let platform = objects.translation().settings().platform_namespace();
            let (group, is_failure) = (&mut found.finding.group, error.outcome.is_failure);
            group.is_refusal = !is_failure;
            // For example, the authorizer of a policy on the GatewayClass is down.
            group.is_platform |= is_failure && policy.namespace == *platform;
        }
        Some(found)
    });
    let mut found: Vec<_> = found.collect();
    if let Subject::Route(route) = subject {
        let finding = redirects::finding(objects, route, minute, newest);
        found.extend(finding.map(|finding| Found {
            finding,
            kind: ErrorKind::Other,
            failing_backend: None,
        }));
    }
    // A timeout is slow too, and says more.
    if found.is_empty() && frequent::is_slow(minute, newest) {
        found.push(of_slow_requests(objects, subject, minute));
    }
    found
}

/// Whether an error has happened often enough in a longer time.
fn recurs(samples: &[&KeptSample]) -> bool {
    span_ms(samples).is_some_and(|span| span <= QUIET_WINDOW_MS)
}

/// Whether the clients of an error come so rarely that a minute without any proves no recovery.
fn is_rare(samples: &[&KeptSample]) -> bool {
    span_ms(samples).is_some_and(|span| span > MINUTE_MS)
}

/// The time that the last [`ERRORS_MIN`] samples cover. The newest sample is the first.
fn span_ms(samples: &[&KeptSample]) -> Option<u64> {
    let oldest = samples.get(ERRORS_MIN as usize - 1)?;
    Some(samples.first()?.request.at_ms - oldest.request.at_ms)
}

/// A window with only this request.
fn window_of(sample: &KeptSample) -> Window {
    let mut latencies = Latencies::default();
    latencies.record(Duration::from_millis(sample.request.latency_ms.into()));
    Window {
        requests: 1,
        outcomes: vec![(sample.outcome.clone(), latencies)],
        ..Window::default()
    }
}

/// The samples of real clients; `None` if scanners have caused the error.
fn without_scanners<'s>(
    objects: &Objects<'_>,
    subject: &Subject,
    error: &FrequentError<'_>,
    mut samples: Vec<&'s KeptSample>,
) -> Option<Vec<&'s KeptSample>> {
    let outcome = error.outcome;
    if outcome.is_failure || samples.is_empty() {
        return Some(samples);
    }
    let requests = samples
        .iter()
        .map(|sample| (sample.request.client, &*sample.request.url));
    if (400..=405).contains(&outcome.status) && scanners::are_probes(requests) {
        return None;
    }
    // The last route of a domain can be gone.
    let is_most_traffic = error.count >= FOREIGN_HOSTS_MIN
        && error.count as f64 >= REFUSAL_RATIO_MIN * error.eligible as f64;
    if let Subject::Listener(table, _) = subject
        && error.advice.kind == ErrorKind::Unrouted
        && !is_most_traffic
    {
        samples.retain(|sample| is_own_host(objects, table, host_of(&sample.request.url)));
    }
    Some(samples).filter(|samples| !samples.is_empty())
}

/// Whether a host resembles a name of a Gateway's listeners, certificates or routes, or it has no
/// names. Cost: O(routes of the Gateway).
fn is_own_host(objects: &Objects<'_>, table: &GatewayKey, host: &str) -> bool {
    let (translation, gateway) = (objects.translation(), table.whole());
    let of_listeners = translation.listeners(&gateway).flat_map(|(_, spec)| {
        let certificates = spec.certificates.iter();
        let certificates = certificates.filter_map(|key| translation.certificate(key));
        let names = certificates.flat_map(|certificate| &certificate.dns_names);
        spec.hostname.iter().chain(names).map(String::as_str)
    });
    let routes = objects.index().routes_of_gateway(&gateway);
    let of_routes = routes.flat_map(|route| attachments::likely_hostnames(objects, route));
    let names = of_listeners.chain(of_routes);
    let mut names = names.filter(|name| name.contains('.')).peekable();
    names.peek().is_none() || names.any(|name| scanners::is_related(host, name))
}

/// Leaves out the backends that the route no longer has, so that a problem ends with its correction.
fn remove_former_backends(objects: &Objects<'_>, route: &RouteKey, windows: &mut [Window]) {
    let present = references::backends_of(objects.index(), route);
    let is_former = |key: &BackendKey| {
        let object = key.object();
        let has_port = |port| object.kind != Kind::Service.name() || port == Some(key.port);
        !present.iter().any(|backend| {
            (&*backend.object.namespace, &*backend.object.name) == (&object.namespace, &object.name)
                && has_port(backend.port)
        })
    };
    for window in windows {
        let outcomes = &mut window.outcomes;
        let removed = outcomes.extract_if(.., |(outcome, _)| {
            outcome.backend.as_ref().is_some_and(is_former)
        });
        let removed: u64 = removed.map(|(_, latencies)| latencies.count()).sum();
        window.requests -= removed;
        window.slow = window.slow.saturating_sub(removed);
    }
}

/// Whether the listener has got a route for the host of a sample. Cost: O(routes of the Gateway).
fn has_route_now(
    objects: &Objects<'_>,
    gateway: &GatewayKey,
    listener: &ListenerKey,
    sample: &KeptSample,
) -> bool {
    let (index, host) = (objects.index(), host_of(&sample.request.url));
    let has_host = |route: &&RouteKey| {
        let mut names = index
            .indexed_route(route)
            .into_iter()
            .flat_map(|route| route.names.split(' '));
        names.any(|name| hostname::covers(name, host))
    };
    let whole = gateway.whole();
    let mut routes = index.routes_of_gateway(&whole).filter(has_host);
    routes.any(|route| attachments::serving_listeners(objects, gateway, route).contains(listener))
}

fn host_of(url: &str) -> &str {
    let (_, rest) = url.split_once("://").unwrap_or_default();
    rest.split([':', '/']).next().unwrap_or_default()
}

fn of_error(
    objects: &Objects<'_>,
    scope: &Scope,
    subject: &Subject,
    minute: &Window,
    error: &FrequentError<'_>,
    sample: Option<&KeptSample>,
) -> Found {
    let FrequentError {
        outcome,
        advice,
        count,
        eligible,
        ..
    } = error;
    let request = sample.map(|sample| responses::failed_request(scope, sample));
    let policy = request.as_ref().and_then(|request| request.policy.clone());
    let mut cause = match subject {
        Subject::Listener(_, Some(listener)) => format!("listener {}: ", listener.name),
        Subject::Listener(_, None) | Subject::Route(_) => String::new(),
    };
    let backend = outcome.backend.as_ref().map(|key| format!(" for {key}"));
    let (clients, result) = clients_and_result(outcome);
    let (share, is_total) = match subject {
        // The base is the traffic of the whole Gateway, which the owner of a ListenerSet may not see.
        Subject::Listener(table, _) if !scope.contains(&table.namespace) => {
            (count.to_string(), false)
        }
        Subject::Listener(..) | Subject::Route(_) => (
            format!("{count} of {eligible}"),
            error.has_all_newest && count < eligible,
        ),
    };
    // The successes before an outage must not suggest that some clients are still served.
    let newest = if is_total {
        ", and all of the newest,"
    } else {
        ""
    };
    let (recent, backend) = (
        objects.planner.recent_responses(),
        backend.unwrap_or_default(),
    );
    cause += &if recent.is_silent_after_failure(subject) {
        format!("its last {clients}{backend}")
    } else {
        format!("{share} {clients}{backend} in the last minute{newest}")
    };
    cause += &format!(" {result}: {}", advice.cause);
    match &policy {
        Some(policy) if policy.name.is_empty() => {
            cause += &format!(" (a {} of another namespace)", policy.kind);
        }
        Some(policy) => cause += &format!(" ({policy})"),
        None => {}
    }
    let details = details::of(objects, scope, subject, minute, error, sample);
    let example = request
        .as_ref()
        .and_then(|request| match (subject, &request.error) {
            (Subject::Listener(..), Some(error)) => {
                Some(format!("for example {} ({error})", request.url))
            }
            (Subject::Listener(..), None) => Some(match &*request.method {
                "" | "GET" | "_OTHER" => format!("for example {}", request.url),
                method => format!("for example {method} {}", request.url),
            }),
            (Subject::Route(_), error) => error
                .as_ref()
                .map(|error| format!("the newest error: {error}")),
        });
    for clause in example.iter().chain(&details.facts) {
        cause += "; ";
        cause += clause;
    }
    let refusing_policy = sample.and_then(|sample| sample.request.policy.as_ref());
    Found {
        finding: Finding {
            cause,
            fix: details.fix.unwrap_or_else(|| advice.fix.to_owned()),
            object: details.object.or(policy),
            request,
            is_warning: error.is_warning,
            group: details
                .group
                .unwrap_or_else(|| group(subject, error, refusing_policy)),
        },
        kind: advice.kind,
        failing_backend: failing_backend(error).cloned(),
    }
}

fn failing_backend<'e>(error: &FrequentError<'e>) -> Option<&'e BackendKey> {
    let is_blamed = error.outcome.is_failure && error.advice.kind != ErrorKind::Content;
    error.outcome.backend.as_ref().filter(|_| is_blamed)
}

/// Such as "requests" and "got 503 (UF)".
fn clients_and_result(outcome: &Outcome) -> (&'static str, String) {
    let flag = outcome.flag.as_ref().map(|flag| format!(" ({flag})"));
    let flag = flag.unwrap_or_default();
    match outcome.grpc_status {
        _ if outcome.is_connection() => ("connections", format!("failed{flag}")),
        Some(code) => {
            let name = GRPC_STATUSES
                .get(usize::from(code))
                .map(|name| format!(" {name}"));
            let name = name.unwrap_or_default();
            ("requests", format!("got gRPC status {code}{name}{flag}"))
        }
        None => ("requests", format!("got {}{flag}", outcome.status)),
    }
}

/// One dead backend or authorizer is one cause, however many routes use it.
fn group(subject: &Subject, error: &FrequentError<'_>, policy: Option<&ObjectKey>) -> ProblemCause {
    let (outcome, text) = (error.outcome, error.advice.cause);
    let runbook = if outcome.is_failure {
        Runbook::FailingRequests
    } else {
        Runbook::UndoChange
    };
    match (error.advice.kind, failing_backend(error), policy) {
        (ErrorKind::Platform(runbook), ..) => {
            ProblemCause::of_platform(text, sentence(text), runbook)
        }
        (_, _, Some(policy)) => {
            ProblemCause::of_tenant(format!("{text} {policy}"), sentence(text), runbook)
        }
        (_, Some(backend), None) => {
            let title = format!("The backend {backend} fails");
            ProblemCause::of_tenant(title.clone(), title, runbook)
        }
        (_, None, None) => {
            let id = format!("{text} {}", subject.namespace());
            ProblemCause::of_tenant(id, sentence(text), runbook)
        }
    }
}

fn sentence(text: &str) -> String {
    let (first, rest) = text.split_at_checked(1).unwrap_or(("", text));
    first.to_ascii_uppercase() + rest
}

fn of_slow_requests(objects: &Objects<'_>, subject: &Subject, minute: &Window) -> Found {
    let tenant = objects.index().tenant_of(subject.namespace());
    let objective_ms = TenantSettings::of(objects.index(), &tenant).latency_ms();
    let medians = minute.outcomes.iter().filter_map(|(outcome, latencies)| {
        Some((latencies.quantile_ms(0.5)?, outcome.backend.as_ref()?))
    });
    let slowest = medians.max_by(|a, b| a.0.total_cmp(&b.0));
    let title = match slowest {
        Some((_, backend)) => format!("The backend {backend} is slow"),
        None => format!("Requests in {} are slow", subject.namespace()),
    };
    let backend = slowest.map(|(_, backend)| format!("; the slowest backend is {backend}"));
    Found {
        finding: Finding {
            cause: format!(
                "{} of {} requests in the last minute were slower than the objective of {} ms{}",
                minute.slow,
                minute.requests,
                objective_ms.unwrap_or(DEFAULT_LATENCY_MS),
                backend.unwrap_or_default()
            ),
            fix: "find out why the backend is slow. If this is normal, ask the platform team to raise the latency objective in the Tenant".into(),
            is_warning: true,
            group: ProblemCause::of_tenant(title.clone(), title, Runbook::FailingRequests),
            ..Finding::default()
        },
        kind: ErrorKind::Other,
        failing_backend: None,
    }
}

#[cfg(test)]
mod tests {
    use api::{ShardId, TenantId};
    use api_snapshot::responses::{ResponseCount, RouteResponses, Sample};
    use api_snapshot::slo::{RequestBatch, RequestCounts};
    use operator_slo::RecentResponses;

    use super::*;

    /// Whether failures at these seconds are a problem that outlasts a minute without requests.
    fn outlasts_silence(seconds: &[u64]) -> bool {
        let outcome = Outcome {
            status: 503,
            grpc_status: None,
            flag: Some("UF".into()),
            is_failure: true,
            backend: None,
            unknown_host: None,
        };
        let samples = seconds.iter().map(|second| Sample {
            at_ms: second * 1000,
            method: "GET".into(),
            url: "http://shop.test/".into(),
            client: [192, 0, 2, 1].into(),
            latency_ms: 1,
            policy: None,
            error: None,
            alert: None,
        });
        let count = ResponseCount {
            outcome,
            latencies: Latencies::default(),
            samples: samples.collect(),
        };
        let batch = RequestBatch {
            gateways: vec![(GatewayKey::new("a", "web"), RequestCounts::default())],
            routes: vec![(0, RouteKey::http("a", "shop"), RequestCounts::default())],
            responses: vec![RouteResponses {
                counts: vec![count],
                ..RouteResponses::default()
            }],
            ..RequestBatch::default()
        };
        let (mut recent, tenant) = (RecentResponses::default(), TenantId::Namespace("a".into()));
        recent.add(ShardId(0), &batch, |_| tenant.clone());
        let samples = recent.samples(&tenant, |_| true);
        let window = window_of(samples[0]);
        let errors = frequent::errors(&window, &Window::default(), |_| recurs(&samples));
        is_rare(&samples) && !errors.is_empty()
    }

    #[test]
    fn only_the_problem_of_a_quiet_route_lasts_between_its_requests() {
        assert!(outlasts_silence(&[0, 300, 600]));
        assert!(!outlasts_silence(&[0, 300]));
        assert!(!outlasts_silence(&[0, 1, 2]));
        assert!(!outlasts_silence(&[0, 600, 1200]));
    }
}
