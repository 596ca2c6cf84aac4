//! References to certificates of certificate authorities.

use api::condition::Reason;
use api::{CertificateKey, Kind, TrustBundleKey, TrustBundleKind};
use api_snapshot::Level;
use api_snapshot::facts::TrustBundle;
use operator_index::Index;
use operator_objects::certificate::TrustedCertificates;
use operator_objects::spec::ObjectRef;

use crate::grants::{RefFrom, RefTo, resolve_ref, why_missing, wrong_kind};
use crate::problem::Problem;

/// The resolved references of a field `caCertificateRefs`.
#[derive(Debug, Default)]
pub(crate) struct ResolvedTrust {
    /// Objects to which the owner may refer. Without valid certificates, one contributes no authority.
    pub(crate) bundles: Vec<TrustBundleKey>,
    /// Why the other references, or those without valid certificates, are not resolved.
    pub(crate) problems: Vec<Problem>,
    /// Objects of which only some certificates are usable. Their references count as resolved.
    pub(crate) partial: Vec<Problem>,
    /// Objects that have not been read yet.
    pub(crate) unread: Vec<Problem>,
    /// Whether an object has valid certificates, or has not been read yet.
    pub(crate) can_trust: bool,
}

/// Resolves a field `caCertificateRefs`, which `at` names. `invalid_kind` is the reason for references to other kinds.
///
/// Source: gateway-api v1 `BackendTLSPolicyValidation`, `FrontendTLSValidation`.
pub(crate) fn resolve_trust(
    view: &Index,
    from: RefFrom<'_>,
    refs: &[ObjectRef],
    at: &str,
    invalid_kind: Reason,
) -> ResolvedTrust {
    let mut resolved = ResolvedTrust::default();
    for (index, of) in refs.iter().enumerate() {
        let at = format_args!("{at}.caCertificateRefs[{index}]");
        let Some(key) = of.trust_bundle(from.namespace) else {
            let kinds = [Kind::ConfigMap, Kind::Secret, Kind::ClusterTrustBundle];
            let fix = "use a ConfigMap, a Secret or a ClusterTrustBundle";
            let message = wrong_kind(&of.kind, &kinds, fix);
            let problem = Problem::new(invalid_kind, message);
            resolved.problems.push(problem.at(at));
            continue;
        };
        if key.kind == TrustBundleKind::ClusterTrustBundle && !view.has_gated_kind(key.kind.kind())
        {
            resolved.problems.push(Problem::new(invalid_kind, "this cluster has no kind ClusterTrustBundle; enable its API, or use a ConfigMap").at(at));
            continue;
        }
        let object = key.object();
        let to = RefTo {
            kind: key.kind.kind(),
            namespace: &key.namespace,
            name: &key.name,
        };
        if let Err(error) = resolve_ref(from, to, from.grants(view, &key.namespace)) {
            let problem = Problem::new(Reason::RefNotPermitted, error.to_string());
            resolved.problems.push(problem.at(at));
            continue;
        }
        if view.is_unread(&object) {
            let message = format!("{key} has not been read yet");
            let problem = Problem::new(Reason::Pending, message);
            resolved.unread.push(problem);
            resolved.can_trust = true;
        } else {
            let problem = |message: String| {
                Problem::new(Reason::InvalidCACertificateRef, message)
                    .at(at)
                    .lacking(crate::grants::absent(view, &object))
            };
            match certificates(view, &key) {
                Ok(trusted) => {
                    resolved.can_trust = true;
                    let is_unenforced =
                        trusted.revoked.is_some() && view.level() < Level::REVOCATION;
                    let unenforced = is_unenforced.then_some("ca.crl has no effect below format level 4; ask the platform team to finish the upgrade");
                    let skipped = trusted.skipped.as_deref().into_iter().chain(unenforced);
                    resolved
                        .partial
                        .extend(skipped.map(|message| problem(format!("{key}: {message}"))));
                }
                Err(message) => resolved.problems.push(problem(message)),
            }
        }
        if !resolved.bundles.contains(&key) {
            resolved.bundles.push(key);
        }
    }
    resolved
}

/// The certificates in an object. Without valid ones, the bundle is empty. `None` if the object has not been read yet.
pub(crate) fn trust_bundle(view: &Index, key: &TrustBundleKey) -> Option<TrustBundle> {
    let bundle = |trusted: &TrustedCertificates| TrustBundle {
        certificates: trusted.certificates.clone(),
        revoked: trusted
            .revoked
            .clone()
            .filter(|_| view.level() >= Level::REVOCATION),
    };
    (!view.is_unread(&key.object()))
        .then(|| certificates(view, key).map(bundle).unwrap_or_default())
}

fn certificates<'v>(
    view: &'v Index,
    key: &TrustBundleKey,
) -> Result<&'v TrustedCertificates, String> {
    let object = key.object();
    let authorities = match key.kind {
        TrustBundleKind::ConfigMap | TrustBundleKind::ClusterTrustBundle => {
            view.config_map(&object).map(|map| map.authorities())
        }
        TrustBundleKind::Secret => {
            let secret = view.secret(&CertificateKey::new(&key.namespace, &key.name));
            secret.map(|secret| secret.authorities())
        }
    };
    let kind = key.kind.kind();
    let authorities =
        authorities.ok_or_else(|| why_missing(view, kind, &key.namespace, &key.name))?;
    let authorities = authorities.ok_or_else(|| format!("{key} has no field ca.crt"))?;
    authorities.map_err(|error| format!("{key}: {error}"))
}
