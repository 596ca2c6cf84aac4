//! XBackend (GEP-4894): its target, and its conditions.

use std::net::IpAddr;

use api::condition::{Reason, types};
use api::{BackendKey, CertificateKey, Kind};
use api_snapshot::config::{BackendTarget, Trust};
use operator_index::{Index, ServiceKey};
use operator_objects::certificate::TLS_SECRET;
use operator_objects::spec::XBackend;

use crate::grants::{RefFrom, resolve_secret, why_missing};
use crate::problem::Problem;
use crate::status::Condition;
use crate::tls_policy::{invalid_trust, resolved_refs, tls_settings};
use crate::trust::{ResolvedTrust, resolve_trust};
use crate::{Settings, session};

/// The target of references to it. With a problem, connections fail. The target stays, so that the operator watches its Secrets.
pub(crate) fn target(
    view: &Index,
    settings: &Settings,
    backend: &XBackend,
) -> (BackendTarget, Option<Problem>) {
    let key =
        BackendKey::new(&backend.meta.namespace, &backend.meta.name, backend.port).of_xbackend();
    let problem = hostname_problem(settings, backend);
    let Some(validation) = &backend.tls else {
        return (BackendTarget::Backend(key), problem);
    };
    let trust = trust(view, backend);
    let mut problem = problem.or_else(|| invalid_trust(validation, &trust));
    let mut tls = tls_settings(validation, trust);
    match client_secret(view, backend)
        .map(|secret| check_secret(view, secret?))
        .transpose()
    {
        Ok(secret) => tls.client_certificate = secret,
        Err(unresolved) => {
            tls.trust = Trust::Bundles(Vec::new());
            problem = Some(unresolved.at("spec.tls.clientCertificateRef"));
        }
    }
    (BackendTarget::Tls(key, Box::new(tls)), problem)
}

/// `Accepted` and `ResolvedRefs`.
pub(crate) fn conditions(view: &Index, settings: &Settings, backend: &XBackend) -> Vec<Condition> {
    let generation = backend.meta.generation;
    let problem = target(view, settings, backend)
        .1
        .or_else(|| session::check(backend.session.as_ref()?).err());
    let resolved = if lacks_service(view, settings, backend) {
        let message = format!(
            "Service {}, which selects the pods, is not written yet; if this does not change, check the ResourceQuotas of the namespace",
            backend.service.meta.name
        );
        Condition::no(types::RESOLVED_REFS, Reason::Pending, message, generation)
    } else if let Some(Err(problem)) =
        client_secret(view, backend).map(|secret| check_secret(view, secret?))
    {
        Condition::problem(types::RESOLVED_REFS, &problem, generation)
    } else {
        resolved_refs(&trust(view, backend), generation)
    };
    vec![
        Condition::accepted(problem, "the backend is accepted", generation),
        resolved,
    ]
}

/// Whether the Service for its selector is missing or outdated.
pub(crate) fn lacks_service(view: &Index, settings: &Settings, backend: &XBackend) -> bool {
    let service = view.service(&ServiceKey::new(
        &backend.meta.namespace,
        &backend.service.meta.name,
    ));
    let written = service.and_then(|service| {
        service
            .meta
            .labels
            .get(XBackend::GENERATION_LABEL)?
            .parse()
            .ok()
    });
    settings.pool.is_some()
        && !backend.selector.is_empty()
        && written != Some(backend.meta.generation)
}

/// Why its hostname gets no requests. As with an ExternalName Service, the owner of a name can point it at another tenant (CVE-2021-25740).
pub(crate) fn hostname_problem(settings: &Settings, backend: &XBackend) -> Option<Problem> {
    let hostname = backend.service.external_name.as_ref()?;
    if hostname.parse::<IpAddr>().is_ok() || hostname.ends_with(".svc") {
        return Some(
            Problem::unsupported(format!(
                "{hostname} is not an external name; refer to a Service"
            ))
            .at("spec.externalHostname"),
        );
    }
    (!settings.external_names).then(|| Problem::unsupported("type ExternalHostname is disabled; an administrator can enable it with the value operator.externalNames of the chart"))
}

/// The Secret of `tls.clientCertificateRef`, also if it does not exist.
pub(crate) fn client_secret(
    view: &Index,
    backend: &XBackend,
) -> Option<Result<CertificateKey, Problem>> {
    Some(resolve_secret(
        view,
        ref_from(backend),
        backend.client_certificate.as_ref()?,
        Reason::InvalidClientCertificateRef,
    ))
}

/// The index has only those Secrets of this type whose data is valid.
fn check_secret(view: &Index, key: CertificateKey) -> Result<CertificateKey, Problem> {
    let message = match view.secret(&key) {
        Some(secret) if secret.kind == TLS_SECRET => return Ok(key),
        None if view.is_unread(&Kind::Secret.object(&key.namespace, &key.name)) => return Ok(key),
        Some(_) => format!("the type of Secret {key} must be {TLS_SECRET}"),
        None => why_missing(view, Kind::Secret, &key.namespace, &key.name),
    };
    Err(Problem::new(Reason::InvalidClientCertificateRef, message))
}

fn trust(view: &Index, backend: &XBackend) -> ResolvedTrust {
    let refs = backend.tls.as_ref().map_or(&[][..], |tls| &tls.ca_refs);
    resolve_trust(
        view,
        ref_from(backend),
        refs,
        "spec.tls.validation",
        Reason::InvalidKind,
    )
}

fn ref_from(backend: &XBackend) -> RefFrom<'_> {
    RefFrom::new(Kind::XBackend, &backend.meta)
}
