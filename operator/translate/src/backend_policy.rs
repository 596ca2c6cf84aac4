//! BackendPolicies: which one applies to a port of a Service, and their statuses.

use api::condition::reasons;
use api_snapshot::backend_settings::BackendSettings;
use api_snapshot::config::{BackendTls, Trust};
use operator_index::{Index, ServiceKey};
use operator_objects::spec::{BackendPolicy, PolicyTargetRef, Service};

use crate::Settings;
use crate::policy_target::level_problem;
use crate::problem::Problem;

/// One for this port comes before one for the whole Service.
fn policy_of<'v>(view: &'v Index, service: &ServiceKey, port: &str) -> Option<&'v BackendPolicy> {
    let of_port = view.first_backend_policy(service, Some(port));
    of_port.or_else(|| view.first_backend_policy(service, None))
}

/// The settings for the endpoints of a port.
pub(crate) fn backend_settings(
    view: &Index,
    service: &ServiceKey,
    port: &str,
) -> Option<Box<BackendSettings>> {
    let policy = policy_of(view, service, port).filter(|_| level_problem(view).is_none())?;
    Some(Box::new(policy.settings.clone()))
}

/// TLS without verification for a port. If it is not permitted, connections fail, instead of sending requests in clear text.
pub(crate) fn unverified_tls(
    view: &Index,
    settings: &Settings,
    (key, service): (&ServiceKey, &Service),
    port: &str,
) -> Option<(BackendTls, Option<Problem>)> {
    let policy = policy_of(view, key, port)?;
    let server_name = policy
        .tls
        .as_ref()?
        .server_name
        .as_ref()
        .or(service.external_name.as_ref());
    let server_name = match server_name {
        Some(name) => name.trim_end_matches('.').to_ascii_lowercase(),
        None => format!("{}.{}.svc", key.name, key.namespace),
    };
    let problem = installation_problem(view, settings, policy).map(|_| {
        let (namespace, name) = (&policy.meta.namespace, &policy.meta.name);
        let message = format!("BackendPolicy {namespace}/{name} is not accepted, so connections to Service {key} fail; see its status");
        Problem::new(reasons::NO_VALID_CA_CERTIFICATE, message)
    });
    let tls = BackendTls {
        server_name,
        names: Vec::new(),
        trust: match problem {
            Some(_) => Trust::Bundles(Vec::new()),
            None => Trust::Unverified,
        },
        client_certificate: None,
    };
    Some((tls, problem))
}

fn installation_problem(
    view: &Index,
    settings: &Settings,
    policy: &BackendPolicy,
) -> Option<Problem> {
    level_problem(view).or_else(|| {
        (policy.tls.is_some() && !settings.unverified_tls).then(|| {
            let message = "spec.tls: TLS without verification is disabled, so connections fail; use a BackendTLSPolicy, or ask an administrator to set the value operator.unverifiedTLS of the chart";
            Problem::new(reasons::INVALID, message)
        })
    })
}

/// Why a policy is not accepted for one of its targets.
pub(crate) fn target_problem(
    view: &Index,
    settings: &Settings,
    policy: &BackendPolicy,
    target: &PolicyTargetRef,
) -> Option<Problem> {
    let (key, port) = (
        ServiceKey::new(&policy.meta.namespace, &target.name),
        target.section_name.as_deref(),
    );
    let missing = |message: String| Some(Problem::new(reasons::TARGET_NOT_FOUND, message));
    match (view.service(&key), port) {
        (None, _) => return missing(format!("Service {key} does not exist")),
        (Some(service), Some(name)) if service.ports.iter().all(|port| port.name != name) => {
            return missing(format!("Service {key} has no port named {name}"));
        }
        _ => {}
    }
    let conflict = |message: String| Some(Problem::new(reasons::CONFLICTED, message));
    match view.first_backend_policy(&key, port) {
        Some(first) if first.meta.name == policy.meta.name => {
            installation_problem(view, settings, policy)
        }
        Some(first) => conflict(format!(
            "the older BackendPolicy {} has the same target; merge the two",
            first.meta.name
        )),
        None => conflict(format!(
            "Service {key} has too many older BackendPolicies; merge some of them"
        )),
    }
}
