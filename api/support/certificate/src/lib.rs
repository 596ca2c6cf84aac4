//! Functions that the operator, the shards and the command line share to handle certificates and keys.
//!
//! **Invariants**
//! - Operator and shards renew by the same rule: the signer alone decides the lifetime.
//!
//! It deliberately does not know who signs the certificates, or what the connections carry.

mod any_certificate;
mod openssl_names;

use std::hash::{BuildHasher, RandomState};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use rustls_pki_types::CertificateDer;
use x509_parser::prelude::{
    FromDer, GeneralName, SubjectPublicKeyInfo, X509Name, oid_registry, oid2abbrev,
};

pub use self::any_certificate::AnyCertificate;
pub use self::openssl_names::names_as_in_openssl;

/// Returns the start and the end of a certificate's validity, or `None` if the certificate cannot be parsed.
pub fn validity(certificate: &CertificateDer<'_>) -> Option<(SystemTime, SystemTime)> {
    let (_, parsed) = x509_parser::parse_x509_certificate(certificate).ok()?;
    let validity = parsed.validity();
    let at = |time: x509_parser::time::ASN1Time| {
        let seconds = u64::try_from(time.timestamp()).ok()?;
        Some(UNIX_EPOCH + Duration::from_secs(seconds))
    };
    Some((at(validity.not_before)?, at(validity.not_after)?))
}

/// The first URI among the alternative names of a certificate, or else the first DNS name, or else the subject.
///
/// Source: `envoy.service.auth.v3.AttributeContext.Peer.principal`.
pub fn principal(certificate: &[u8]) -> Option<String> {
    let (_, parsed) = x509_parser::parse_x509_certificate(certificate).ok()?;
    let alternative = parsed.subject_alternative_name().ok()?;
    let names = alternative
        .iter()
        .flat_map(|names| &names.value.general_names);
    let ranked = names.filter_map(|name| match name {
        GeneralName::URI(uri) => Some((0, *uri)),
        GeneralName::DNSName(name) => Some((1, *name)),
        _ => None,
    });
    let first = ranked.min_by_key(|(rank, _)| *rank);
    Some(first.map_or_else(|| subject(parsed.subject()), |(_, name)| name.to_owned()))
}

/// A name in the form of RFC 4514: the last part first, with escapes, so that no value can look like several.
fn subject(name: &X509Name<'_>) -> String {
    let parts = name.iter_attributes().map(|attribute| {
        let type_ = attribute.attr_type();
        let key =
            oid2abbrev(type_, oid_registry()).map_or_else(|_| type_.to_id_string(), str::to_owned);
        let value = String::from_utf8_lossy(attribute.as_slice());
        let escaped = value.chars().flat_map(|letter| {
            ",+\"\\<>;"
                .contains(letter)
                .then_some('\\')
                .into_iter()
                .chain([letter])
        });
        format!("{key}={}", String::from_iter(escaped))
    });
    let mut parts = Vec::from_iter(parts);
    parts.reverse();
    parts.join(",")
}

/// Whether a certificate is for a public key, which is a SubjectPublicKeyInfo in DER.
///
/// rustls compares them with its parser for the certificates of peers. That one refuses version 1 and unknown critical extensions, about
/// which only the clients of a server decide.
pub fn has_public_key(certificate: &[u8], public_key: &[u8]) -> bool {
    match (
        x509_parser::parse_x509_certificate(certificate),
        SubjectPublicKeyInfo::from_der(public_key),
    ) {
        (Ok((_, certificate)), Ok((_, key))) => {
            certificate.public_key().subject_public_key == key.subject_public_key
        }
        _ => false,
    }
}

/// Returns the time at which to renew a certificate that was issued at `issued`.
///
/// The time is between 50 % and 60 % of the lifetime. It is random, so that processes that start together do not all renew
/// at the same moment.
pub fn renewal(issued: SystemTime, not_after: SystemTime) -> SystemTime {
    let lifetime = not_after.duration_since(issued).unwrap_or_default();
    let random = RandomState::new().hash_one(issued) % 1000;
    issued + lifetime.mul_f64(0.5 + 0.0001 * random as f64)
}

/// Longest time between two calls of [`time_to_renewal`], because the clock can step.
pub const CLOCK_CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// Returns the time from `now` until a certificate must be renewed.
///
/// It is zero if the clock has stepped back by more than a minute before `issued`: peers with the
/// right time may refuse the certificate as not valid yet (RFC 5280 section 6.1.3).
pub fn time_to_renewal(issued: SystemTime, renew_at: SystemTime, now: SystemTime) -> Duration {
    if now + Duration::from_secs(60) < issued {
        return Duration::ZERO;
    }
    renew_at.duration_since(now).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    #[test]
    fn renewal_is_between_50_and_60_percent_of_the_lifetime() {
        let issued = UNIX_EPOCH + Duration::from_secs(1_000_000);
        let lifetime = Duration::from_secs(86_400);
        for _ in 0..100 {
            let at = renewal(issued, issued + lifetime);
            let age = at.duration_since(issued).unwrap();
            let expected = lifetime.mul_f64(0.5)..=lifetime.mul_f64(0.6);
            assert!(expected.contains(&age), "{age:?}");
        }
        let expired = renewal(issued, issued - lifetime);
        assert_eq!(expired, issued, "renew immediately");
    }

    #[test]
    fn a_certificate_from_the_future_is_renewed_at_once() {
        let at = |seconds| UNIX_EPOCH + Duration::from_secs(seconds);
        for (now, left) in [(1000, 4000), (990, 4010), (900, 0), (5001, 0)] {
            let time = time_to_renewal(at(1000), at(5000), at(now));
            assert_eq!(time.as_secs(), left, "at {now}");
        }
    }
}
