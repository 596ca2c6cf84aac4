//! The CA of an installation.

use std::fmt;
use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use rcgen::{
    BasicConstraints, Certificate, CertificateParams, CertificateSigningRequestParams,
    CertifiedKey, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose, PublicKeyData, SanType,
};
use rustls_pki_types::pem::PemObject;
use rustls_pki_types::{CertificateDer, CertificateSigningRequestDer};
use tokio::sync::watch;
use x509_parser::prelude::FromDer;
use x509_parser::x509::SubjectPublicKeyInfo;

use crate::{Identity, IdentityError, OPERATOR_NAME};

/// Lifetime of the CA's own certificate.
const CA_LIFETIME: Duration = Duration::from_secs(10 * 365 * 86_400);
/// Default lifetime of the certificates that an [`Authority`] signs.
pub const LIFETIME: Duration = Duration::from_secs(86_400);
/// A new certificate is valid from this long ago, for hosts whose clock is behind.
const CLOCK_SKEW: Duration = Duration::from_secs(3600);

/// Signs certificates with the key of one CA. The trust bundle can contain several CAs, so that a CA can be rotated.
pub struct Authority {
    ca: watch::Sender<Arc<Ca>>,
    lifetime: Duration,
}

/// The signing key and the trust bundle.
pub(crate) struct Ca {
    issuer: Issuer<'static, KeyPair>,
    pub(crate) trust_bundle: Vec<CertificateDer<'static>>,
    trust_bundle_pem: String,
    /// Expiry of the certificate of the signing key.
    pub(crate) not_after: Option<SystemTime>,
}

impl Authority {
    /// Generates a new CA.
    ///
    /// # Errors
    /// [`IdentityError::Issue`] if no key can be generated.
    pub fn generate() -> Result<Self, IdentityError> {
        let issue = |source| IdentityError::Issue {
            subject: "the CA".into(),
            source,
        };
        let key = KeyPair::generate().map_err(issue)?;
        let mut params = params("shardway ca", from_now(CA_LIFETIME));
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        let certificate = params.self_signed(&key).map_err(issue)?;
        Self::from_pem(&certificate.pem(), &key.serialize_pem())
    }

    /// Loads a trust bundle, and the signing key of one of its CAs.
    ///
    /// # Errors
    /// [`IdentityError`] if an argument cannot be parsed, or if the key matches none of the certificates.
    pub fn from_pem(trust_bundle: &str, key: &str) -> Result<Self, IdentityError> {
        let ca = Ca::from_pem(trust_bundle, key)?;
        Ok(Self {
            ca: watch::Sender::new(Arc::new(ca)),
            lifetime: LIFETIME,
        })
    }

    /// Sets the lifetime of the certificates that this CA signs from now on.
    #[must_use]
    pub fn with_lifetime(self, lifetime: Duration) -> Self {
        Self { lifetime, ..self }
    }

    /// Takes over the key and the trust bundle of `other`. If they changed, all [`Credentials`](crate::Credentials) of this
    /// authority are renewed immediately.
    pub fn replace(&self, other: &Self) {
        let ca = other.current();
        self.ca.send_if_modified(|current| {
            let changed = current.trust_bundle_pem != ca.trust_bundle_pem
                || current.key_pem() != ca.key_pem();
            if changed {
                *current = ca;
            }
            changed
        });
    }

    /// Certificates of the trusted CAs.
    pub fn trust_bundle(&self) -> Vec<CertificateDer<'static>> {
        self.current().trust_bundle.clone()
    }

    /// Certificates of the trusted CAs, as PEM.
    pub fn trust_bundle_pem(&self) -> String {
        self.current().trust_bundle_pem.clone()
    }

    /// The signing key, as PEM.
    pub fn key_pem(&self) -> String {
        self.current().key_pem()
    }

    /// Signs a certificate signing request for `identity`. Uses only the public key of the request and ignores its names. The
    /// signature of the request proves that the client has the private key.
    ///
    /// # Errors
    /// [`IdentityError::Request`] if the request cannot be parsed or its signature is wrong.
    pub fn sign_request(
        &self,
        request: &[u8],
        identity: Identity,
    ) -> Result<CertificateDer<'static>, IdentityError> {
        let request = CertificateSigningRequestDer::from(request);
        let request =
            CertificateSigningRequestParams::from_der(&request).map_err(IdentityError::Request)?;
        let certificate = self.sign(&request.public_key, identity, from_now(self.lifetime))?;
        Ok(certificate.der().clone())
    }

    /// Issues a certificate with a new key and the default lifetime.
    pub(crate) fn issue(&self, identity: Identity) -> Result<CertifiedKey<KeyPair>, IdentityError> {
        self.issue_for(identity, from_now(self.lifetime))
    }

    /// Issues a certificate with a new key.
    pub(crate) fn issue_for(
        &self,
        identity: Identity,
        validity: Range<SystemTime>,
    ) -> Result<CertifiedKey<KeyPair>, IdentityError> {
        let signing_key = KeyPair::generate().map_err(|source| IdentityError::Issue {
            subject: identity.to_string(),
            source,
        })?;
        let cert = self.sign(&signing_key, identity, validity)?;
        Ok(CertifiedKey { cert, signing_key })
    }

    /// Whether the current key signed `certificate`.
    pub(crate) fn has_signed(&self, certificate: &CertificateDer<'_>) -> bool {
        let ca = self.current();
        let Ok((_, certificate)) = x509_parser::parse_x509_certificate(certificate) else {
            return false;
        };
        let key = ca.issuer.key().subject_public_key_info();
        SubjectPublicKeyInfo::from_der(&key)
            .is_ok_and(|(_, key)| certificate.verify_signature(Some(&key)).is_ok())
    }

    fn sign(
        &self,
        key: &impl PublicKeyData,
        identity: Identity,
        validity: Range<SystemTime>,
    ) -> Result<Certificate, IdentityError> {
        let issue = |source| IdentityError::Issue {
            subject: identity.to_string(),
            source,
        };
        let mut params = params(&identity.to_string(), validity);
        let uri = identity.uri().as_str().try_into().map_err(issue)?;
        params.subject_alt_names = vec![SanType::URI(uri)];
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        if let Identity::Operator(_) = identity {
            for name in [OPERATOR_NAME, "localhost"] {
                let name = name.try_into().map_err(issue)?;
                params.subject_alt_names.push(SanType::DnsName(name));
            }
            params
                .extended_key_usages
                .push(ExtendedKeyUsagePurpose::ServerAuth);
        }
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.signed_by(key, &self.current().issuer).map_err(issue)
    }

    pub(crate) fn current(&self) -> Arc<Ca> {
        Arc::clone(&self.ca.borrow())
    }

    /// Notifies the receiver of each replacement of the CA.
    pub(crate) fn subscribe(&self) -> watch::Receiver<Arc<Ca>> {
        self.ca.subscribe()
    }
}

impl fmt::Debug for Authority {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("Authority")
            .field("trusted_cas", &self.current().trust_bundle.len())
            .finish_non_exhaustive()
    }
}

impl Ca {
    fn from_pem(trust_bundle_pem: &str, key: &str) -> Result<Self, IdentityError> {
        let key = KeyPair::from_pem(key).map_err(|_| IdentityError::Pem("the key of the CA"))?;
        let trust_bundle = parse_certificates(trust_bundle_pem)?;
        let has_key = |certificate: &&CertificateDer<'_>| {
            let parsed = x509_parser::parse_x509_certificate(certificate);
            parsed.is_ok_and(|(_, parsed)| {
                parsed.is_ca() && parsed.public_key().raw == key.subject_public_key_info()
            })
        };
        let own = trust_bundle.iter().find(has_key);
        let own = own.ok_or(IdentityError::KeyMismatch)?;
        let issuer = Issuer::from_ca_cert_der(own, key).map_err(|source| IdentityError::Issue {
            subject: "the CA".into(),
            source,
        })?;
        Ok(Self {
            issuer,
            not_after: api_certificate::validity(own).map(|(_, end)| end),
            trust_bundle,
            trust_bundle_pem: trust_bundle_pem.to_owned(),
        })
    }

    fn key_pem(&self) -> String {
        self.issuer.key().serialize_pem()
    }
}

/// Parses a PEM text with at least one certificate.
fn parse_certificates(pem: &str) -> Result<Vec<CertificateDer<'static>>, IdentityError> {
    let certificates: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(pem.as_bytes()).collect();
    match certificates {
        Ok(certificates) if !certificates.is_empty() => Ok(certificates),
        _ => Err(IdentityError::Pem("the certificates of the CA")),
    }
}

/// Returns the validity of a certificate that is issued now.
fn from_now(lifetime: Duration) -> Range<SystemTime> {
    let now = SystemTime::now();
    now - CLOCK_SKEW..now + lifetime
}

fn params(common_name: &str, validity: Range<SystemTime>) -> CertificateParams {
    let mut params = CertificateParams::default();
    let mut subject = DistinguishedName::new();
    subject.push(DnType::CommonName, common_name);
    params.distinguished_name = subject;
    params.not_before = validity.start.into();
    params.not_after = validity.end.into();
    params
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use api::ShardId;

    use super::*;

    #[test]
    fn only_the_public_key_of_a_request_is_used() {
        let authority = Authority::generate().unwrap();
        let key = KeyPair::generate().unwrap();
        let mut params = params("operator-0", from_now(LIFETIME));
        params.subject_alt_names = vec![SanType::DnsName(OPERATOR_NAME.try_into().unwrap())];
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let request = params.serialize_request(&key).unwrap();
        let shard = Identity::Shard(ShardId(4));
        let signed = authority.sign_request(request.der(), shard).unwrap();
        assert_eq!(Identity::of(&signed), Some(shard));
        let (_, parsed) = x509_parser::parse_x509_certificate(&signed).unwrap();
        assert!(!parsed.is_ca());
        assert_eq!(parsed.public_key().raw, key.subject_public_key_info());
        let names = parsed.subject_alternative_name().unwrap().unwrap();
        assert_eq!(names.value.general_names.len(), 1);

        let mut wrong_signature = request.der().to_vec();
        let at = wrong_signature.len() - 5;
        wrong_signature[at] ^= 1;
        let error = authority.sign_request(&wrong_signature, shard).unwrap_err();
        assert!(matches!(error, IdentityError::Request(_)), "{error}");
    }

    #[test]
    fn a_ca_loaded_from_pem_signs_with_the_given_key() {
        let (old, new) = (
            Authority::generate().unwrap(),
            Authority::generate().unwrap(),
        );
        let both = old.trust_bundle_pem() + &new.trust_bundle_pem();
        let loaded = Authority::from_pem(&both, &new.key_pem()).unwrap();
        let expected = [old.trust_bundle(), new.trust_bundle()].concat();
        assert_eq!(loaded.trust_bundle(), expected);
        let issued = loaded.issue(Identity::Operator(0)).unwrap();
        assert!(new.has_signed(issued.cert.der()));
        assert!(!old.has_signed(issued.cert.der()));

        let mismatch = Authority::from_pem(&old.trust_bundle_pem(), &new.key_pem());
        assert!(matches!(mismatch, Err(IdentityError::KeyMismatch)));
        let truncated = &new.trust_bundle_pem()[..200];
        let truncated = Authority::from_pem(truncated, &new.key_pem());
        assert!(matches!(truncated, Err(IdentityError::Pem(_))));
    }
}
