//! Chooses one of the certificates of a listener for a client.

use std::sync::Arc;

use api_snapshot::config::TlsParameters;
use rustls::server::ClientHello;
use rustls::sign::{CertifiedKey, SigningKey};
use rustls::{NamedGroup, SignatureScheme, SupportedCipherSuite};
use rustls_pki_types::UnixTime;

use crate::protocol::credentials::{Credentials, StoredCertificate};

/// What a client and a listener have in common.
pub(super) struct Offer<'a> {
    pub(super) hello: &'a ClientHello<'a>,
    /// Lower-case; empty if the client sent none.
    pub(super) server_name: &'a str,
    /// The ClientPolicy of the listener.
    pub(super) allowed: Option<&'a TlsParameters>,
    pub(super) credentials: &'a Credentials,
}

impl Offer<'_> {
    /// The candidates are the certificates that cover the server name, or all if none does. Of those that the client can use, a valid one comes
    /// before one that has expired or is not valid yet, then an exact name before a wildcard, then the order of the references.
    pub(super) fn choose<'c>(
        &self,
        certificates: impl Iterator<Item = &'c Arc<StoredCertificate>> + Clone,
    ) -> Option<Arc<CertifiedKey>> {
        let mut all = certificates.clone();
        if let (first, None) = (all.next()?, all.next()) {
            return self.credentials.signing_key(first).ok();
        }
        let mut candidates =
            Vec::from_iter(certificates.map(|of| (of.coverage(self.server_name), of)));
        if candidates.iter().any(|(coverage, _)| coverage.is_some()) {
            candidates.retain(|(coverage, _)| coverage.is_some());
        }
        let now = i64::try_from(UnixTime::now().as_secs()).unwrap_or(i64::MAX);
        candidates.sort_by_key(|(coverage, of)| (!of.is_valid_at(now), *coverage));
        let mut keys = candidates
            .iter()
            .filter_map(|(_, of)| self.credentials.signing_key(of).ok());
        let best = keys.next()?;
        if self.can_use(&*best.key) {
            return Some(best);
        }
        // Without a usable one, rustls sends the alert that names the problem.
        keys.find(|other| self.can_use(&*other.key)).or(Some(best))
    }

    /// rustls does not tell the version of the handshake. It is 1.3 if both sides have a cipher suite of that version.
    fn can_use(&self, key: &dyn SigningKey) -> bool {
        let schemes = self.hello.signature_schemes();
        if self.suites().any(|suite| suite.tls13().is_some()) {
            // Source: RFC 8446 section 4.2.3.
            let is_only_for_certificates = |scheme: &SignatureScheme| {
                use SignatureScheme::{RSA_PKCS1_SHA256, RSA_PKCS1_SHA384, RSA_PKCS1_SHA512};
                matches!(
                    scheme,
                    RSA_PKCS1_SHA256 | RSA_PKCS1_SHA384 | RSA_PKCS1_SHA512
                )
            };
            let schemes = schemes
                .iter()
                .copied()
                .filter(|of| !is_only_for_certificates(of));
            return key.choose_scheme(&Vec::from_iter(schemes)).is_some();
        }
        let Some(signer) = key.choose_scheme(schemes) else {
            return false;
        };
        // Source: RFC 8422 section 5.3. In TLS 1.2, the groups also limit the curve of the certificate.
        let curve = match signer.scheme() {
            SignatureScheme::ECDSA_NISTP256_SHA256 => Some(NamedGroup::secp256r1),
            SignatureScheme::ECDSA_NISTP384_SHA384 => Some(NamedGroup::secp384r1),
            SignatureScheme::ECDSA_NISTP521_SHA512 => Some(NamedGroup::secp521r1),
            _ => None,
        };
        let groups = curve.zip(self.hello.named_groups());
        groups.is_none_or(|(curve, groups)| groups.contains(&curve))
            && self
                .suites()
                .any(|suite| suite.usable_for_signature_algorithm(key.algorithm()))
    }

    fn suites(&self) -> impl Iterator<Item = &SupportedCipherSuite> {
        self.credentials
            .provider
            .cipher_suites
            .iter()
            .filter(|suite| {
                let is_allowed = |allowed: &TlsParameters| {
                    let has_version = match suite.tls13() {
                        Some(_) => allowed.allows_tls13,
                        None => allowed.allows_tls12,
                    };
                    has_version && allowed.cipher_suites.contains(&suite.suite().into())
                };
                self.hello.cipher_suites().contains(&suite.suite())
                    && self.allowed.is_none_or(is_allowed)
            })
    }
}
