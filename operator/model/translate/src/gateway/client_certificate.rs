//! The certificate that a Gateway presents to backends.

use std::sync::Arc;

use api::condition::Reason;
use api::{CertificateKey, Kind};
use api_snapshot::facts::Certificate;
use operator_index::Index;
use operator_objects::spec::Gateway;

use crate::certificate::Certificates;
use crate::grants::{RefFrom, resolve_secret};
use crate::problem::Problem;

/// The key of a certificate, and the certificate if its Secret has been read.
pub(super) type ClientCertificate = (CertificateKey, Option<Arc<Certificate>>);

/// Resolves `spec.tls.backend.clientCertificateRef`. `None` if it is not set. The certificate is `None` if its Secret has not been read yet.
///
/// Source: gateway-api v1 `GatewayBackendTLS.clientCertificateRef`.
///
/// # Errors
/// Why the reference is not resolved. Backends then get no certificate.
pub(super) fn client_certificate(
    view: &Index,
    gateway: &Gateway,
    cache: &mut Certificates,
) -> Result<Option<ClientCertificate>, Problem> {
    const FIELD: &str = "spec.tls.backend.clientCertificateRef";
    let Some(secret) = &gateway.tls.client_certificate else {
        return Ok(None);
    };
    let from = RefFrom::new(Kind::Gateway, &gateway.meta);
    let reason = Reason::InvalidClientCertificateRef;
    let key = resolve_secret(view, from, secret, reason).map_err(|problem| problem.at(FIELD))?;
    if view.is_unread(&Kind::Secret.object(&key.namespace, &key.name)) {
        return Ok(Some((key, None)));
    }
    let certificate = cache.of(view, &key);
    let certificate =
        certificate.map_err(|problem| Problem::new(reason, problem.to_string()).at(FIELD))?;
    Ok(Some((key, Some(certificate))))
}
