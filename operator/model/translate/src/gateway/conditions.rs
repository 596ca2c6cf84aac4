//! Conditions of a Gateway or ListenerSet and its listeners.

use api::condition::{Reason, types};
use api_snapshot::config::ListenerProtocol;
use operator_objects::spec::Gateway;

use super::OwnListeners;
use crate::listener::ValidatedListener;
use crate::problem::{Problem, join, join_problems};
use crate::status::{Condition, ConditionStatus, ListenerStatus, condition, is_true};

/// Source: gateway-api v1 `GatewayConditionInsecureFrontendValidationMode`.
pub(super) fn insecure_validation(gateway: &Gateway) -> Option<Condition> {
    let mut validations = gateway.tls.validations();
    validations.any(|of| of.allows_insecure).then(|| {
        Condition::yes(
            types::INSECURE_FRONTEND_VALIDATION_MODE,
            Reason::ConfigurationChanged,
            "spec.tls.frontend: mode AllowInsecureFallback accepts clients without a valid certificate",
            gateway.meta.generation,
        )
    })
}

/// `Accepted` of a Gateway that is not refused. It is accepted if at least one of its listeners or ListenerSets is.
pub(super) fn accepted(
    gateway: &Gateway,
    own: &OwnListeners,
    attached_listener_sets: u32,
) -> Condition {
    let generation = gateway.meta.generation;
    let is_accepted = |listener: &ListenerStatus| is_true(&listener.conditions, types::ACCEPTED);
    let mut condition = accepted_listeners(own, is_accepted, generation);
    if condition.reason != Reason::Accepted {
        if attached_listener_sets > 0 {
            condition.status = ConditionStatus::True;
        }
        return condition;
    }
    let mut message = condition.message.into_owned();
    if !gateway.unsupported.is_empty() {
        message.push_str("; not supported yet and ignored: ");
        message.push_str(&gateway.unsupported.join(", "));
    }
    Condition::yes(types::ACCEPTED, Reason::Accepted, message, generation)
}

/// `Accepted` of a Gateway or ListenerSet according to its listeners: True if at least one `is_valid`.
pub(super) fn accepted_listeners(
    own: &OwnListeners,
    is_valid: impl Fn(&ListenerStatus) -> bool,
    generation: i64,
) -> Condition {
    let type_ = types::ACCEPTED;
    let (valid, invalid): (Vec<_>, Vec<_>) = own.statuses.iter().partition(|one| is_valid(one));
    if invalid.is_empty() {
        let message = "all listeners are accepted";
        return Condition::yes(type_, Reason::Accepted, message, generation);
    }
    let problems = invalid.into_iter().map(|listener| {
        let mut known = own.invalid.iter();
        let known = known.find(|(name, _)| *name == listener.name);
        let refs = condition(&listener.conditions, types::RESOLVED_REFS);
        let message = match known {
            Some((_, problem)) => &problem.to_string(),
            None => refs.map_or("", |refs| &refs.message),
        };
        format!("{}: {message}", listener.name)
    });
    let problems: Vec<String> = problems.collect();
    let problems = join(problems.iter().map(String::as_str));
    let reason = Reason::ListenersNotValid;
    if valid.is_empty() {
        let message = format!("no listener is valid: {problems}");
        return Condition::no(type_, reason, message, generation);
    }
    let accepted: Vec<&str> = valid.iter().map(|one| one.name.as_str()).collect();
    let accepted = accepted.join(", ");
    let message = format!("accepted listeners: {accepted}; not accepted: {problems}");
    Condition::yes(type_, reason, message, generation)
}

/// `ResolvedRefs` of a Gateway: whether its own references and those of all listeners are resolved. `problem` is that of its own ones.
///
/// Source: gateway-api v1 `GatewayConditionResolvedRefs`.
pub(super) fn resolved_refs(
    problem: Option<Problem>,
    listeners: &[ListenerStatus],
    generation: i64,
) -> Condition {
    if let Some(problem) = problem {
        return Condition::problem(types::RESOLVED_REFS, &problem, generation);
    }
    let unresolved = listeners
        .iter()
        .filter(|listener| !is_true(&listener.conditions, types::RESOLVED_REFS));
    let names: Vec<&str> = unresolved.map(|listener| listener.name.as_str()).collect();
    if names.is_empty() {
        return Condition::all_refs_resolved(generation);
    }
    Condition::no(
        types::RESOLVED_REFS,
        Reason::ListenersNotResolved,
        format!(
            "references of these listeners are not resolved: {}",
            join(names)
        ),
        generation,
    )
}

/// Why a listener is not served. `problem` is the reason why it is not accepted.
pub(super) fn not_served(
    listener: &ValidatedListener<'_>,
    problem: Option<&Problem>,
) -> Option<String> {
    if let Some(problem) = problem {
        return Some(problem.to_string());
    }
    if !listener.unread.is_empty() {
        return None;
    }
    let needs_certificate = listener
        .protocol
        .is_some_and(ListenerProtocol::terminates_tls);
    (needs_certificate && listener.certificates.is_empty())
        .then(|| join_problems(&listener.unresolved))
}

/// The conditions of a listener, except for `Programmed`. `problem` is the reason why it is not accepted.
pub(super) fn listener_conditions(
    listener: &ValidatedListener<'_>,
    problem: Option<&Problem>,
    conflict: Option<&Problem>,
    generation: i64,
) -> Vec<Condition> {
    let accepted = match problem {
        Some(problem) => Condition::problem(types::ACCEPTED, problem, generation),
        None => Condition::yes(
            types::ACCEPTED,
            Reason::Accepted,
            "the listener is valid",
            generation,
        ),
    };
    let conflicted = match conflict {
        Some(problem) => {
            let message = problem.to_string();
            Condition::yes(types::CONFLICTED, problem.reason, message, generation)
        }
        None => Condition::no(
            types::CONFLICTED,
            Reason::NoConflicts,
            "the listener does not conflict with others",
            generation,
        ),
    };
    let resolved_refs = listener_resolved_refs(listener, generation);
    let mut conditions = vec![accepted, resolved_refs, conflicted];
    if !listener.expired.is_empty() {
        let message = join(listener.expired.iter().map(String::as_str));
        let reason = Reason::CertificateExpired;
        conditions.push(Condition::yes(types::DEGRADED, reason, message, generation));
    } else if let Some(message) = listener.name_mismatch.clone() {
        let reason = Reason::CertificateNameMismatch;
        conditions.push(Condition::yes(types::DEGRADED, reason, message, generation));
    }
    conditions
}

fn listener_resolved_refs(listener: &ValidatedListener<'_>, generation: i64) -> Condition {
    if let Some(first) = listener.unread.first() {
        let message = join_problems(&listener.unread);
        let message = format!("{message}; until then, the listener stays as it was");
        return Condition::no(types::RESOLVED_REFS, first.reason, message, generation);
    }
    if !listener.unresolved.is_empty() {
        return Condition::references(&listener.unresolved, generation);
    }
    Condition::refs_resolved(&listener.partial, generation)
}
