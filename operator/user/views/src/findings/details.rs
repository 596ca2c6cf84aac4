//! What the configuration adds to the general advice for an error: the object to blame, its values,
//! and the fix that fits them.

use api::{BackendKey, ObjectKey};
use api_admin::{ObjectRef, ProblemCause, Scope};
use api_snapshot::config::{ClientValidation, Filter, PolicyField};
use api_snapshot::responses::Outcome;
use api_snapshot::units::Units;
use api_snapshot::{GatewayEntry, GatewayEntryKey, decode, encode};
use operator_slo::{KeptSample, Subject, Window};
use shard_proxy_table::message::{Cause, ConnectionCause};

use super::host_of;
use crate::advice::ErrorKind;
use crate::causes::Mistake;
use crate::frequent::FrequentError;
use crate::inspector::Objects;
use crate::{attachments, references, refused_certificates};

/// Endpoints or certificate authorities in one text.
const NAMES_MAX: usize = 4;
/// Characters of a field's summary. An allowlist can have hundreds of ranges.
const VALUE_CHARS_MAX: usize = 200;

/// Each part that is set replaces that of the general advice.
#[derive(Default)]
pub(super) struct Details {
    /// Clauses that follow the cause.
    pub(super) facts: Vec<String>,
    pub(super) fix: Option<String>,
    pub(super) object: Option<ObjectRef>,
    pub(super) group: Option<ProblemCause>,
}

/// Its texts name only objects of the scope.
pub(super) fn of(
    objects: &Objects<'_>,
    scope: &Scope,
    subject: &Subject,
    minute: &Window,
    error: &FrequentError<'_>,
    sample: Option<&KeptSample>,
) -> Details {
    let outcome = error.outcome;
    let backend = outcome.backend.as_ref();
    let backend = backend.filter(|backend| scope.contains(&backend.namespace));
    let mut causes = Cause::ALL.iter().copied();
    let cause = causes.find(|cause| outcome.flag.as_deref() == Some(cause.flag()));
    let details = if let Some(mistake) = Mistake::of_outcome(outcome) {
        Some(of_mistake(objects, subject, mistake))
    } else if error.advice.kind == ErrorKind::Handshake {
        of_handshake(objects, scope, subject, outcome, sample)
    } else {
        match cause {
            Some(Cause::UpstreamCertificate | Cause::UpstreamTls) => {
                backend.and_then(|backend| of_backend_tls(objects, backend))
            }
            Some(Cause::UpstreamClosed) => {
                backend.and_then(|backend| of_close_after_handshake(objects, backend))
            }
            Some(Cause::UpstreamTimeout) => Some(of_timeout(objects, subject, sample)),
            Some(cause) => sample.and_then(|sample| of_policy(objects, scope, cause, sample)),
            None => sample.and_then(|sample| of_backend_refusal(objects, subject, sample)),
        }
    };
    let mut details = details.unwrap_or_default();
    if let Some(backend) = backend.filter(|_| outcome.is_failure) {
        let ejected = minute.ejected.keys().filter(|(key, _)| key == backend);
        let addresses: Vec<_> = ejected.map(|(_, address)| address.clone()).collect();
        let fact = objects.translation().backend(backend);
        let endpoints = fact.map_or(0, |fact| fact.endpoints.len());
        details.facts.extend(ejected_text(&addresses, endpoints));
        // Shards try the endpoints that still serve, so the error can be one of a connection.
        if lacks_ready_endpoint(objects, subject, backend) {
            details.group = Some(Mistake::Endpoints.cause(subject.namespace()));
        }
    }
    details
}

fn lacks_ready_endpoint(objects: &Objects<'_>, subject: &Subject, backend: &BackendKey) -> bool {
    let Subject::Route(route) = subject else {
        return false;
    };
    let (index, translation) = (objects.index(), objects.translation());
    references::parts(index, route).iter().any(|part| {
        let mut lacking = translation.backends_without_endpoints(index, part);
        lacking.any(|key| key == backend)
    })
}

/// The error is a symptom of a mistake that a status reports, so both are one incident.
fn of_mistake(objects: &Objects<'_>, subject: &Subject, mistake: Mistake) -> Details {
    let defects = match subject {
        Subject::Route(route) => objects.statuses.defects_of(&route.object().source()),
        Subject::Listener(..) => &[],
    };
    let mut defects = defects.iter();
    let defect = defects.find(|defect| Mistake::of_defect(defect) == Some(mistake));
    // For these, the general advice can only refer to the status.
    let defect = defect.filter(|_| matches!(mistake, Mistake::Reference | Mistake::Filter));
    Details {
        fix: defect.map(|defect| format!("correct {}", defect.message)),
        group: Some(mistake.cause(subject.namespace())),
        ..Details::default()
    }
}

fn of_handshake(
    objects: &Objects<'_>,
    scope: &Scope,
    subject: &Subject,
    outcome: &Outcome,
    sample: Option<&KeptSample>,
) -> Option<Details> {
    let Subject::Listener(table, Some(listener)) = subject else {
        return None;
    };
    let spec = attachments::listener(objects, table, listener)?;
    let mut details = Details::default();
    if outcome.flag.as_deref() == Some(ConnectionCause::Tls.flag()) {
        let validation = spec.client_validation.as_ref();
        let required = validation.filter(|validation| validation.required);
        let fact = required.map(|validation| requirement_text(scope, validation));
        details.facts.extend(fact);
        details.fix = Some(if required.is_some() {
            "give each client a valid client certificate from that CA. If the CA was replaced, add the former one to its ca.crt until all clients have new certificates".into()
        } else {
            "check that clients support the TLS versions and cipher suites in the ClientPolicy of the listener, and that they trust its certificate".into()
        });
    }
    // A certificate need not cover a name that no route has.
    let host = sample.filter(|_| outcome.unknown_host.is_none());
    let host = host.map(|sample| host_of(&sample.request.url));
    let host = host.filter(|host| !host.is_empty());
    let now = objects.planner.recent_responses().now();
    let is_refused = sample.is_some_and(|sample| sample.request.has_refused_certificate());
    let fault = refused_certificates::fault(objects, scope, host, &spec.certificates, now);
    let fault = fault.or_else(|| {
        refused_certificates::distrust(objects, scope, host, &spec.certificates)
            .filter(|_| is_refused)
    });
    if let Some(fault) = fault {
        details.facts.insert(0, fault.cause);
        details.fix = Some(fault.fix.into());
        details.object = Some(fault.secret);
        details.group = Some(Mistake::Certificate.cause(subject.namespace()));
    }
    Some(details)
}

fn requirement_text(scope: &Scope, validation: &ClientValidation) -> String {
    let bundles = validation.trust.iter();
    let visible = bundles.filter(|bundle| scope.contains(&bundle.namespace));
    let names: Vec<_> = visible.map(ToString::to_string).collect();
    let authority = if names.is_empty() {
        "a CA of its Gateway".to_owned()
    } else {
        format!("the CA in {}", listed(&names))
    };
    format!("the listener requires each client (the peer) to have a certificate from {authority}")
}

fn of_backend_tls(objects: &Objects<'_>, backend: &BackendKey) -> Option<Details> {
    let (policy, hostname) = references::tls_policy(objects.index(), backend)?;
    // For example, its CA is missing.
    if let Some(defect) = objects.statuses.defects_of(&policy).first() {
        return Some(Details {
            fix: Some(format!("correct {policy}: {}", defect.message)),
            object: Some((&policy).into()),
            group: Some(crate::defect_cause(&policy.namespace, defect)),
            ..Details::default()
        });
    }
    Some(Details {
        facts: vec![format!(
            "{policy} expects TLS with a certificate for {hostname}"
        )],
        object: Some((&policy).into()),
        ..Details::default()
    })
}

/// With TLS 1.3, a server refuses a client's certificate only after the client has finished.
fn of_close_after_handshake(objects: &Objects<'_>, backend: &BackendKey) -> Option<Details> {
    let (policy, _) = references::tls_policy(objects.index(), backend)?;
    Some(Details {
        facts: vec![format!("the TLS handshake of {policy} precedes that")],
        fix: Some("if the backend requires a client certificate, set spec.tls.backend.clientCertificateRef in the Gateway. Otherwise, read the log of the backend".into()),
        ..Details::default()
    })
}

/// The time of the sample also reveals a timeout that a policy sets, and the default one.
fn of_timeout(objects: &Objects<'_>, subject: &Subject, sample: Option<&KeptSample>) -> Details {
    let (Subject::Route(route), Some(sample)) = (subject, sample) else {
        return Details::default();
    };
    let waited = Units::Written.duration(sample.request.latency_ms);
    let mut facts = vec![format!("the shard has given up after {waited}")];
    let mut values = Vec::new();
    for entry in attachments::served_rules(objects, &sample.gateway, route) {
        let GatewayEntry::Rule(rule) = &entry else {
            continue;
        };
        for (name, ms) in [
            ("request", rule.timeouts.request_ms),
            ("backendRequest", rule.timeouts.backend_request_ms),
        ] {
            let value = ms.map(|ms| format!("timeouts.{name} {}", Units::Written.duration(ms)));
            values.extend(value.filter(|value| !values.contains(value)));
        }
    }
    facts.extend((!values.is_empty()).then(|| format!("the route sets {}", listed(&values))));
    Details {
        facts,
        ..Details::default()
    }
}

/// A backend can refuse a request for what the filters of its route have done to it.
fn of_backend_refusal(
    objects: &Objects<'_>,
    subject: &Subject,
    sample: &KeptSample,
) -> Option<Details> {
    let outcome = &sample.outcome;
    let Subject::Route(route) = subject else {
        return None;
    };
    if outcome.is_failure || outcome.backend.is_none() {
        return None;
    }
    let mut changes = Vec::new();
    for entry in attachments::served_rules(objects, &sample.gateway, route) {
        let GatewayEntry::Rule(rule) = &entry else {
            continue;
        };
        for change in rule.filters.iter().flat_map(changes_of_request) {
            changes.extend((!changes.contains(&change)).then_some(change));
        }
    }
    (!changes.is_empty()).then(|| Details {
        facts: vec![format!("a filter of the route {}", listed(&changes))],
        fix: Some("check that the backend accepts the request after the filters of the route, and read its log".into()),
        ..Details::default()
    })
}

/// Without values, which can be credentials.
fn changes_of_request(filter: &Filter) -> Vec<String> {
    match filter {
        Filter::RequestHeaders(headers) => {
            let removed = headers.remove.iter();
            let removed = removed.map(|name| format!("removes the header {name}"));
            let set = headers.set.iter();
            let set = set.map(|header| format!("sets the header {}", header.name));
            removed.chain(set).collect()
        }
        Filter::Rewrite(_) => vec!["rewrites the host or the path".into()],
        _ => Vec::new(),
    }
}

/// The values of the policy that has refused a request.
fn of_policy(
    objects: &Objects<'_>,
    scope: &Scope,
    cause: Cause,
    sample: &KeptSample,
) -> Option<Details> {
    let policy = sample.request.policy.as_ref();
    let policy = policy.filter(|policy| scope.contains(&policy.namespace))?;
    if matches!(cause, Cause::PolicyFailed) {
        let defect = objects.statuses.defects_of(policy).first()?;
        return Some(Details {
            fix: Some(format!("correct {}", defect.message)),
            group: Some(crate::defect_cause(&policy.namespace, defect)),
            ..Details::default()
        });
    }
    let mut fields = served_fields(objects, sample, policy)?;
    fields.retain(|field| can_cause(field, cause));
    let facts = fields.iter().map(|field| {
        let value = Units::Written.display(field);
        let value = operator_objects::abridge(&value, VALUE_CHARS_MAX);
        format!("{} of the policy: {value}", field.name())
    });
    let fix = match &fields[..] {
        [PolicyField::ApiKey(_)] => Some(
            "send a key from the Secret of the policy, in the place where the policy expects it, or add the key of the clients to that Secret",
        ),
        [PolicyField::BasicAuth(_)] => {
            Some("send a user and a password from the Secret of the policy, or add the user to it")
        }
        [PolicyField::Jwt(_)] => Some(
            "send a valid token, or correct the issuer, the audiences or the keys in the policy",
        ),
        _ => None,
    };
    Some(Details {
        facts: facts.collect(),
        fix: fix.map(str::to_owned),
        ..Details::default()
    })
}

/// A policy has an entry for each target, all with the same fields.
fn served_fields(
    objects: &Objects<'_>,
    sample: &KeptSample,
    policy: &ObjectKey,
) -> Option<Vec<PolicyField>> {
    let entries = objects.snapshot.gateway(&sample.gateway)?.entries();
    let first = encode(&GatewayEntryKey::Policy(policy.clone(), 0));
    let value = entries.value(&first).or_else(|| {
        let (key, value) = entries.iter_after(&first).next()?;
        let key: GatewayEntryKey = decode("entry key", key).ok()?;
        matches!(&key, GatewayEntryKey::Policy(own, _) if own == policy).then_some(value)
    })?;
    match decode::<GatewayEntry>("entry", value).ok()? {
        GatewayEntry::Policy(spec) => Some(spec.fields),
        _ => None,
    }
}

fn can_cause(field: &PolicyField, cause: Cause) -> bool {
    use PolicyField as F;
    matches!(
        (field, cause),
        (F::ClientAddresses(_), Cause::AddressDenied)
            | (F::Cors(_), Cause::OriginDenied)
            | (F::Csrf(_), Cause::CrossSite)
            | (
                F::ApiKey(_) | F::BasicAuth(_) | F::Jwt(_) | F::Oidc(_),
                Cause::Unauthenticated
            )
            | (F::Authorization(_), Cause::Forbidden)
            | (F::ExtAuth(_), Cause::Denied | Cause::AuthorizerFailed)
            | (F::BodyLimit(_), Cause::BodyTooLarge)
            | (F::RateLimits(_), Cause::RateLimited)
    )
}

/// `endpoints` is the number that the backend has.
fn ejected_text(addresses: &[String], endpoints: usize) -> Option<String> {
    let names = listed(addresses);
    Some(match (addresses.len(), endpoints) {
        (0, _) => return None,
        (1, 1) => format!("its only endpoint {names} is ejected"),
        (1, _) => format!("the endpoint {names} is ejected"),
        (count, _) if count == endpoints => format!("all {count} endpoints are ejected: {names}"),
        _ => format!("the endpoints {names} are ejected"),
    })
}

fn listed(names: &[String]) -> String {
    match names.split_at_checked(NAMES_MAX) {
        Some((shown, others @ [_, ..])) => {
            format!("{} and {} more", shown.join(", "), others.len())
        }
        _ => names.join(", "),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_text_has_each_ejected_endpoint_and_says_when_none_is_left() {
        let addresses = ["a", "b", "c", "d", "e", "f"].map(String::from);
        for (ejected, endpoints, expected) in [
            (0, 2, None),
            (1, 1, Some("its only endpoint a is ejected")),
            (1, 2, Some("the endpoint a is ejected")),
            (2, 3, Some("the endpoints a, b are ejected")),
            (
                6,
                6,
                Some("all 6 endpoints are ejected: a, b, c, d and 2 more"),
            ),
        ] {
            let text = ejected_text(&addresses[..ejected], endpoints);
            assert_eq!(text.as_deref(), expected);
        }
    }
}
