//! Converts Secrets of type `kubernetes.io/tls` to certificates.

use std::collections::BTreeMap;
use std::sync::Arc;

use api::{CertificateKey, Kind, Timestamp};
use api_snapshot::facts::Certificate;
use operator_index::Index;
use operator_objects::certificate::{self as data, CertificateError, TLS_SECRET};
use operator_objects::spec::Secret;

use crate::grants::why_missing;
use crate::problem::Problem;

/// Why a Secret cannot be served as a certificate. The messages never contain its data.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum CertificateProblem {
    /// The Secret does not exist, or it is rejected and has no valid version. The message contains the reason.
    #[error("{0}")]
    Missing(String),
    /// It has another type.
    #[error("Secret {0} has type {1:?}; the type must be {TLS_SECRET}")]
    Type(CertificateKey, String),
    /// Its data is invalid.
    #[error("Secret {0}: {1}")]
    Data(CertificateKey, CertificateError),
}

/// Why the newest version of a Secret is rejected, if its last valid version is served.
pub(crate) fn superseded(view: &Index, key: &CertificateKey) -> Option<String> {
    let object = Kind::Secret.object(&key.namespace, &key.name);
    let rejected = view.rejected(&object)?;
    Some(format!(
        "Secret {key} is rejected: {}; its last valid version is served",
        rejected.message()
    ))
}

fn missing(view: &Index, key: &CertificateKey) -> CertificateProblem {
    CertificateProblem::Missing(why_missing(view, Kind::Secret, &key.namespace, &key.name))
}

fn parse(key: &CertificateKey, secret: &Secret) -> Result<Certificate, CertificateProblem> {
    let read = data::certificate(&secret.data)
        .map_err(|error| CertificateProblem::Data(key.clone(), error))?;
    Ok(Certificate {
        chain: read.chain,
        key: read.key,
        dns_names: read.dns_names,
        not_after: read.not_after,
    })
}

/// A cache of parsed certificates, so that a change of a Gateway does not parse all its certificates again. It contains only
/// served certificates, because [`crate::Translation`] removes the others. Errors are not cached.
#[derive(Debug, Default)]
pub(crate) struct Certificates {
    parsed: BTreeMap<CertificateKey, (Arc<Secret>, Arc<Certificate>)>,
    now: Option<Timestamp>,
    /// The certificates that the listeners of the object in translation cannot have.
    pub(crate) without_room: BTreeMap<CertificateKey, NoRoom>,
}

/// Why a tenant has no room for a certificate.
#[derive(Debug, Clone)]
pub(crate) struct NoRoom {
    pub(crate) problem: Problem,
    /// Whether shards serve a smaller version, which only the committed state has.
    pub(crate) is_served: bool,
}

impl Certificates {
    /// The certificate of a Secret, in its last valid version.
    ///
    /// Cost if it is not cached: as [`operator_objects::certificate::certificate`].
    ///
    /// # Errors
    /// Why the Secret is not a certificate.
    pub(crate) fn of(
        &mut self,
        view: &Index,
        key: &CertificateKey,
    ) -> Result<Arc<Certificate>, CertificateProblem> {
        match view.secret(key) {
            Some(secret) if secret.kind != TLS_SECRET => {
                Err(CertificateProblem::Type(key.clone(), secret.kind.clone()))
            }
            _ => self.of_any_type(view, key),
        }
    }

    /// As [`Certificates::of`], for the host of an Ingress: ingress-nginx ignores the type.
    pub(crate) fn of_any_type(
        &mut self,
        view: &Index,
        key: &CertificateKey,
    ) -> Result<Arc<Certificate>, CertificateProblem> {
        let Some(secret) = view.secret(key) else {
            self.parsed.remove(key);
            return Err(missing(view, key));
        };
        match self.parsed.get(key) {
            Some((of, parsed)) if Arc::ptr_eq(of, secret) => Ok(Arc::clone(parsed)),
            _ => {
                self.parsed.remove(key);
                let parsed = Arc::new(parse(key, secret)?);
                self.parsed
                    .insert(key.clone(), (Arc::clone(secret), Arc::clone(&parsed)));
                Ok(parsed)
            }
        }
    }

    pub(crate) fn now(&self) -> Option<Timestamp> {
        self.now
    }

    pub(crate) fn set_now(&mut self, now: Timestamp) {
        self.now = Some(now);
    }

    /// The time at which the certificate expired, if it has expired.
    pub(crate) fn expired(&self, certificate: &Certificate) -> Option<String> {
        let past = certificate.not_after < self.now?.0;
        past.then(|| data::time_text(certificate.not_after))
    }

    /// Removes a Secret from the cache.
    pub(crate) fn remove(&mut self, key: &CertificateKey) {
        self.parsed.remove(key);
    }
}
