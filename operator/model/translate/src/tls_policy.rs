//! BackendTLSPolicies: which one applies to a port of a Service, and their statuses.

use api::Kind;
use api::condition::{Reason, types};
use api_snapshot::config::{BackendTls, CertificateName, Trust};
use operator_index::{Index, ServiceKey};
use operator_objects::spec::{BackendTlsPolicy, Object, SubjectAltName, TlsValidation};

use crate::grants::RefFrom;
use crate::policy_attachment::{applied, conflict, missing_service};
use crate::problem::{Problem, join_problems};
use crate::status::{Condition, backend_tls_policy_object};
use crate::trust::{ResolvedTrust, resolve_trust};

/// The only value of `wellKnownCACertificates` that the API defines.
const SYSTEM: &str = "System";

/// TLS settings for connections to a port of a Service. `None` if no policy applies: then connections use no TLS.
///
/// An invalid policy applies, too. Connections then fail, instead of sending requests in clear text. The problem is for the status
/// of routes, which can be in other namespaces, so it contains no details.
pub(crate) fn backend_tls(
    view: &Index,
    service: &ServiceKey,
    port: &str,
) -> Option<(BackendTls, Option<Problem>)> {
    let Object::BackendTlsPolicy(policy) =
        applied(view, Kind::BackendTlsPolicy, service.object(), Some(port))?
    else {
        return None;
    };
    let trust = trust_of(view, policy);
    let problem = invalid_trust(&policy.validation, &trust).map(|_| {
        let message = format!("BackendTLSPolicy {} trusts no certificate authority, so connections to Service {service} fail; see its status", policy.key());
        Problem::new(Reason::NoValidCACertificate, message)
    });
    Some((tls_settings(&policy.validation, trust), problem))
}

pub(crate) fn tls_settings(validation: &TlsValidation, trust: ResolvedTrust) -> BackendTls {
    let names = validation.names.iter().map(|name| match name {
        SubjectAltName::Hostname(name) => CertificateName::Dns(name.clone()),
        SubjectAltName::Uri(uri) => CertificateName::Uri(uri.clone()),
    });
    BackendTls {
        server_name: validation.hostname.clone(),
        names: names.collect(),
        trust: match &validation.well_known {
            Some(name) if name == SYSTEM => Trust::System,
            Some(_) => Trust::Bundles(Vec::new()),
            None => Trust::Bundles(trust.bundles),
        },
        client_certificate: None,
    }
}

fn trust_of(view: &Index, policy: &BackendTlsPolicy) -> ResolvedTrust {
    let from = RefFrom::new(Kind::BackendTlsPolicy, &policy.meta);
    let at = "spec.validation";
    resolve_trust(
        view,
        from,
        &policy.validation.ca_refs,
        at,
        Reason::InvalidKind,
    )
}

/// The conditions of a policy, which are the same for all its ancestors.
///
/// Source: gateway-api v1 `BackendTLSPolicySpec.targetRefs`, `PolicyStatus`.
pub(crate) fn conditions(view: &Index, policy: &BackendTlsPolicy) -> [Condition; 2] {
    let trust = trust_of(view, policy);
    [
        accepted(view, policy, &trust),
        resolved_refs(&trust, policy.meta.generation),
    ]
}

fn accepted(view: &Index, policy: &BackendTlsPolicy, trust: &ResolvedTrust) -> Condition {
    let generation = policy.meta.generation;
    let key = backend_tls_policy_object(&policy.key());
    let missing = policy.services().enumerate().find_map(|(index, target)| {
        Some(
            missing_service(view, &key.namespace, target)?
                .at(format_args!("spec.targetRefs[{index}]")),
        )
    });
    let problem = missing
        .or_else(|| {
            policy
                .services()
                .find_map(|target| conflict(view, &key, target))
        })
        .or_else(|| invalid_trust(&policy.validation, trust));
    if let Some(problem) = problem {
        return Condition::problem(types::ACCEPTED, &problem, generation);
    }
    let mut message = "the policy is accepted".to_owned();
    if !policy.options.is_empty() {
        let options = policy.options.join(", ");
        message.push_str(&format!("; not supported and ignored: options {options}"));
    }
    Condition::yes(types::ACCEPTED, Reason::Accepted, message, generation)
}

/// Why no certificate of a backend can be valid.
pub(crate) fn invalid_trust(validation: &TlsValidation, trust: &ResolvedTrust) -> Option<Problem> {
    match &validation.well_known {
        Some(name) if name == SYSTEM => None,
        Some(name) => {
            let message = format!("{name} is not supported; use {SYSTEM}");
            Some(Problem::new(Reason::Invalid, message).at("validation.wellKnownCACertificates"))
        }
        None if trust.can_trust => None,
        None => {
            let problems = join_problems(&trust.problems);
            let message =
                format!("no certificate authority is trusted, so requests fail: {problems}");
            Some(Problem::new(Reason::NoValidCACertificate, message))
        }
    }
}

pub(crate) fn resolved_refs(trust: &ResolvedTrust, generation: i64) -> Condition {
    if !trust.problems.is_empty() {
        return Condition::references(&trust.problems, generation);
    }
    if let Some(unread) = trust.unread.first() {
        return Condition::problem(types::RESOLVED_REFS, unread, generation);
    }
    Condition::refs_resolved(&trust.partial, generation)
}
