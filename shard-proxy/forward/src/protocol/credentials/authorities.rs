//! The certificates of one `ca.crt`, and the revoked ones of its `ca.crl`.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use api_snapshot::facts::TrustBundle;
use aws_lc_rs::digest::{SHA256, SHA256_OUTPUT_LEN, digest};
use rustls::{CertificateError, OtherError};
use rustls_pki_types::{CertificateDer, TrustAnchor, UnixTime};
use x509_parser::prelude::{X509Certificate, X509Version};

/// The certificate authorities in one object.
#[derive(Debug)]
pub(crate) struct Authorities {
    pub(crate) issuers: Vec<Issuer>,
    /// The SHA-256 hash of each certificate.
    hashes: Vec<[u8; SHA256_OUTPUT_LEN]>,
    /// Serial numbers, by the name of their issuer.
    revoked: HashMap<Vec<u8>, HashSet<Vec<u8>>>,
}

/// A trusted certificate, with the fields that a [`TrustAnchor`] lacks.
#[derive(Debug)]
pub(crate) struct Issuer {
    pub(crate) anchor: TrustAnchor<'static>,
    validity: Validity,
    may_issue: bool,
}

/// The dates of a certificate.
#[derive(Debug)]
pub(crate) struct Validity {
    not_before: UnixTime,
    not_after: UnixTime,
}

impl Authorities {
    pub(super) fn parse(bundle: &TrustBundle) -> Self {
        let mut authorities = Self {
            issuers: Vec::new(),
            hashes: Vec::new(),
            revoked: HashMap::new(),
        };
        for list in bundle.revoked.iter().flatten() {
            let serials = authorities.revoked.entry(list.issuer.clone()).or_default();
            serials.extend(list.serials.iter().cloned());
        }
        for der in authorities.without_revoked(&bundle.certificates) {
            authorities.issuers.extend(Issuer::parse(der));
            authorities.hashes.push(hash(der));
        }
        authorities
    }

    /// Also leaves out the certificates below a revoked one. A peer need not send an intermediate that is trusted itself.
    fn without_revoked<'c>(&self, certificates: &'c [Vec<u8>]) -> Vec<&'c Vec<u8>> {
        let names = |der: &[u8]| {
            let (_, parsed) = x509_parser::parse_x509_certificate(der).ok()?;
            Some([parsed.subject(), parsed.issuer()].map(|name| name.as_raw().to_vec()))
        };
        let (mut revoked, kept): (Vec<_>, Vec<_>) =
            certificates.iter().partition(|der| self.revokes(der));
        if revoked.is_empty() {
            return kept;
        }
        let mut kept = Vec::from_iter(kept.into_iter().map(|der| (der, names(der))));
        while let Some(der) = revoked.pop() {
            let subject = names(der).map(|[subject, _]| subject);
            // An authority that is issued again keeps its name.
            let has_subject = |names: &Option<[Vec<u8>; 2]>, at: usize| {
                names.as_ref().map(|names| &names[at]) == subject.as_ref()
            };
            if !kept.iter().any(|(_, names)| has_subject(names, 0)) {
                revoked.extend(
                    kept.extract_if(.., |(_, names)| has_subject(names, 1))
                        .map(|(der, _)| der),
                );
            }
        }
        kept.into_iter().map(|(der, _)| der).collect()
    }

    /// Whether a revocation list has this certificate. One that cannot be parsed could be in it.
    pub(crate) fn revokes(&self, certificate: &[u8]) -> bool {
        !self.revoked.is_empty()
            && x509_parser::parse_x509_certificate(certificate).map_or(true, |(_, parsed)| {
                let serials = self.revoked.get(parsed.issuer().as_raw());
                serials.is_some_and(|serials| serials.contains(parsed.raw_serial()))
            })
    }

    /// Whether one of these objects contains exactly this certificate.
    pub(crate) fn contain(all: &[Arc<Self>], certificate: &[u8]) -> bool {
        let hash = hash(certificate);
        all.iter().any(|one| one.hashes.contains(&hash))
    }
}

impl Issuer {
    fn parse(der: &[u8]) -> Option<Self> {
        let (_, parsed) = x509_parser::parse_x509_certificate(der).ok()?;
        let der = CertificateDer::from(der);
        Some(Self {
            anchor: webpki::anchor_from_trusted_cert(&der).ok()?.to_owned(),
            validity: Validity::of(&parsed),
            may_issue: may_issue(&parsed),
        })
    }

    /// # Errors
    /// Why the certificates that it has signed are not trusted at this time.
    pub(crate) fn check(&self, now: UnixTime) -> Result<(), CertificateError> {
        if !self.may_issue {
            let error = Arc::new(webpki::Error::EndEntityUsedAsCa);
            return Err(CertificateError::Other(OtherError(error)));
        }
        self.validity.check(now)
    }
}

/// As in OpenSSL: `keyUsage` must permit it, and decides if `basicConstraints` is missing. Version 1 has neither.
fn may_issue(certificate: &X509Certificate<'_>) -> bool {
    let (Ok(constraints), Ok(usage)) = (certificate.basic_constraints(), certificate.key_usage())
    else {
        return false;
    };
    let signs_certificates = usage.map(|usage| usage.value.key_cert_sign());
    match constraints {
        Some(constraints) => constraints.value.ca && signs_certificates != Some(false),
        None => signs_certificates.unwrap_or(certificate.version() == X509Version::V1),
    }
}

impl Validity {
    pub(crate) fn of(certificate: &X509Certificate<'_>) -> Self {
        let dates = certificate.validity();
        let [not_before, not_after] = [dates.not_before, dates.not_after].map(|time| {
            let seconds = u64::try_from(time.timestamp()).unwrap_or(0);
            UnixTime::since_unix_epoch(Duration::from_secs(seconds))
        });
        Self {
            not_before,
            not_after,
        }
    }

    /// # Errors
    /// If `time` is outside it.
    pub(crate) fn check(&self, time: UnixTime) -> Result<(), CertificateError> {
        let Self {
            not_before,
            not_after,
        } = *self;
        if time < not_before {
            Err(CertificateError::NotValidYetContext { time, not_before })
        } else if time > not_after {
            Err(CertificateError::ExpiredContext { time, not_after })
        } else {
            Ok(())
        }
    }
}

fn hash(certificate: &[u8]) -> [u8; SHA256_OUTPUT_LEN] {
    let mut hash = [0; SHA256_OUTPUT_LEN];
    hash.copy_from_slice(digest(&SHA256, certificate).as_ref());
    hash
}
