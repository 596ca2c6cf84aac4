//! The kinds that are not inherited or merged. Source: GEP-713, "Direct" policies.

use api::condition::Reason;
use api::{Kind, ObjectKey};
use operator_index::{Index, ServiceKey};
use operator_objects::spec::{Object, PolicyTargetRef};

use crate::problem::Problem;

/// The policy of a kind that applies to an object, or to one of its sections. One for the section comes before one for the whole object.
pub(crate) fn applied<'a>(
    view: &'a Index,
    kind: Kind,
    object: ObjectKey,
    section: Option<&str>,
) -> Option<&'a Object> {
    let of_section = section.and_then(|name| view.first_policy(kind, object.clone(), Some(name)));
    of_section.or_else(|| view.first_policy(kind, object, None))
}

/// Why a policy has no effect on one of its targets: an older one has the same target.
pub(crate) fn conflict(
    view: &Index,
    policy: &ObjectKey,
    target: &PolicyTargetRef,
) -> Option<Problem> {
    let (kind, object) = (Kind::of(policy)?, target.key_in(&policy.namespace));
    let first = view
        .first_policy(kind, object.clone(), target.section_name.as_deref())?
        .key();
    let message = match kind {
        _ if first == *policy => return None,
        Kind::BackendTlsPolicy => format!("{first} has precedence for the same target, {object}"),
        Kind::TelemetryPolicy => {
            format!("another {kind} takes precedence for this Gateway; merge the two")
        }
        Kind::BackendTrafficPolicy => format!(
            "an older {kind} applies to {object}, so this one applies only to its other targets; merge the two"
        ),
        _ => format!(
            "the older {kind} {} has the same target; merge the two",
            first.name
        ),
    };
    Some(Problem::new(Reason::Conflicted, message))
}

/// Why a target that is a Service, or one of its ports, is not found.
pub(crate) fn missing_service(
    view: &Index,
    namespace: &str,
    target: &PolicyTargetRef,
) -> Option<Problem> {
    let key = ServiceKey::new(namespace, &target.name);
    let message = match (view.service(&key), &target.section_name) {
        (None, _) => format!("Service {key} does not exist"),
        (Some(service), Some(name)) if service.ports.iter().all(|port| port.name != *name) => {
            format!("Service {key} has no port named {name}")
        }
        _ => return None,
    };
    Some(
        Problem::new(Reason::TargetNotFound, message)
            .lacking(view.service(&key).is_none().then(|| key.object())),
    )
}
