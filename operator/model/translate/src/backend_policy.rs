//! What BackendPolicies and XBackendTrafficPolicies set for a backend.

use api::condition::Reason;
use api::{BackendKey, Kind};
use api_snapshot::NeedsLevel;
use api_snapshot::backend_settings::BackendSettings;
use api_snapshot::config::{BackendTls, Trust};
use operator_index::{Index, ServiceKey};
use operator_objects::spec::{BackendPolicy, BackendTrafficPolicy, Object, Service};

use crate::Settings;
use crate::policy_attachment::{applied, level_problem};
use crate::problem::Problem;

fn policy_of<'v>(view: &'v Index, service: &ServiceKey, port: &str) -> Option<&'v BackendPolicy> {
    match applied(view, Kind::BackendPolicy, service.object(), Some(port))? {
        Object::BackendPolicy(policy) => Some(policy),
        _ => None,
    }
}

/// The XBackendTrafficPolicy of a Service or an XBackend.
pub(crate) fn xbackend_traffic_policy<'v>(
    view: &'v Index,
    backend: &BackendKey,
) -> Option<&'v BackendTrafficPolicy> {
    match applied(view, Kind::BackendTrafficPolicy, backend.object(), None)? {
        Object::BackendTrafficPolicy(policy) => Some(policy),
        _ => None,
    }
}

/// The settings for the endpoints of a port.
pub(crate) fn backend_settings(
    view: &Index,
    service: &ServiceKey,
    port: &str,
) -> Option<Box<BackendSettings>> {
    let policy = policy_of(view, service, port)
        .filter(|policy| level_problem(view, policy.settings.level()).is_none())?;
    Some(Box::new(policy.settings.clone()))
}

/// TLS without verification for a port. If it is not permitted, or only an invalid policy asks for it, connections fail,
/// instead of sending requests in clear text.
pub(crate) fn unverified_tls(
    view: &Index,
    settings: &Settings,
    (key, service): (&ServiceKey, &Service),
    port: &str,
) -> Option<(BackendTls, Option<Problem>)> {
    let policy = policy_of(view, key, port);
    let (server_name, refused) =
        match policy.and_then(|policy| Some((policy, policy.tls.as_ref()?))) {
            Some((policy, tls)) => (
                tls.server_name.as_ref(),
                installation_problem(view, settings, policy).map(|_| policy.meta.name.as_str()),
            ),
            None => {
                // The last valid version of the same policy stays in effect.
                let mut rejected = view.rejected_tls_policies(key.object(), port);
                let rejected =
                    rejected.find(|other| policy.is_none_or(|own| own.meta.name != other.name))?;
                (None, Some(rejected.name.as_str()))
            }
        };
    let server_name = match server_name.or(service.external_name.as_ref()) {
        Some(name) => name.trim_end_matches('.').to_ascii_lowercase(),
        None => format!("{}.{}.svc", key.name, key.namespace),
    };
    let problem = refused.map(|name| {
        let namespace = &key.namespace;
        let message = format!("BackendPolicy {namespace}/{name} is not accepted, so connections to Service {key} fail; see its status");
        Problem::new(Reason::NoValidCACertificate, message)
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

/// Why this installation does not accept a policy.
pub(crate) fn installation_problem(
    view: &Index,
    settings: &Settings,
    policy: &BackendPolicy,
) -> Option<Problem> {
    level_problem(view, policy.settings.level()).or_else(|| {
        (policy.tls.is_some() && !settings.unverified_tls).then(|| {
            let message = "TLS without verification is disabled, so connections fail; use a BackendTLSPolicy, or ask an administrator to set the value operator.unverifiedTLS of the chart";
            Problem::new(Reason::Invalid, message).at("spec.tls")
        })
    })
}
