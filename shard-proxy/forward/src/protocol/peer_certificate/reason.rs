//! Why the certificate of a peer is refused, in words for the log.

use std::io;
use std::sync::Arc;

use rustls::{CertificateError, Error, OtherError};
use rustls_pki_types::{CertificateDer, UnixTime};
use x509_parser::prelude::{ASN1Time, GeneralName, X509Certificate, X509Version};
use x509_parser::public_key::PublicKey;

/// Characters of a certificate that a reason quotes. The peer chooses them.
const QUOTED_MAX: usize = 200;
/// The extensions that rustls evaluates: keyUsage, subjectAltName, basicConstraints, nameConstraints, cRLDistributionPoints and extKeyUsage.
const KNOWN_EXTENSIONS: [&str; 6] = [
    "2.5.29.15",
    "2.5.29.17",
    "2.5.29.19",
    "2.5.29.30",
    "2.5.29.31",
    "2.5.29.37",
];

#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct Reason(String);

/// Replaces an error about the certificate of a peer by one that names the cause and the fix.
pub(crate) fn explained(error: Error, certificate: &CertificateDer<'_>) -> Error {
    let parsed = x509_parser::parse_x509_certificate(certificate);
    let (Error::InvalidCertificate(invalid), Ok((_, leaf))) = (&error, &parsed) else {
        return error;
    };
    let other = |text| CertificateError::Other(OtherError(Arc::new(Reason(text)))).into();
    reason(invalid, leaf).map_or(error, other)
}

/// The text of [`explained`] in the error of a handshake. rustls would print its internal types around it.
pub(crate) fn plain_reason(error: &io::Error) -> Option<String> {
    match error.get_ref()?.downcast_ref()? {
        Error::InvalidCertificate(CertificateError::Other(other)) => {
            other.0.downcast_ref().map(Reason::to_string)
        }
        _ => None,
    }
}

fn reason(error: &CertificateError, leaf: &X509Certificate<'_>) -> Option<String> {
    use CertificateError as Invalid;
    let of_webpki = match error {
        Invalid::Other(other) => other.0.downcast_ref::<webpki::Error>(),
        _ => None,
    };
    let is_self_signed = leaf.issuer().as_raw() == leaf.subject().as_raw();
    let short_key = match leaf.public_key().parsed() {
        Ok(PublicKey::RSA(key)) => Some(key.key_size()).filter(|bits| *bits < 2040),
        _ => None,
    };
    Some(match (error, of_webpki) {
        (_, Some(webpki::Error::UnsupportedCertVersion)) => match leaf.version() {
            X509Version::V3 => "an issuer of the certificate has X.509 version 1; put it into ca.crt".into(),
            _ => "the certificate has X.509 version 1, so it has no subjectAltName; issue it with this extension".into(),
        },
        (_, Some(webpki::Error::UnsupportedCriticalExtension)) => {
            let critical = leaf.extensions().iter().filter(|of| of.critical);
            let mut critical = critical.map(|of| of.oid.to_id_string());
            match critical.find(|id| !KNOWN_EXTENSIONS.contains(&id.as_str())) {
                Some(id) => format!("the certificate has the critical extension {}, which is not supported; issue it without `critical`", quoted(&id)),
                None => "an issuer of the certificate has a critical extension that is not supported; put it into ca.crt".into(),
            }
        }
        (Invalid::BadSignature, _) if let Some(bits) = short_key => {
            format!("the certificate has an RSA key of {bits} bits; use at least 2048")
        }
        (Invalid::UnknownIssuer | Invalid::BadSignature, _) | (_, Some(webpki::Error::CaUsedAsEndEntity)) if is_self_signed => {
            "the certificate is self-signed, and ca.crt does not contain it".into()
        }
        (_, Some(webpki::Error::CaUsedAsEndEntity)) => {
            "the certificate has CA:TRUE; issue it with CA:FALSE, or put it into ca.crt".into()
        }
        (_, Some(webpki::Error::EndEntityUsedAsCa)) => "an issuer of the certificate lacks CA:TRUE".into(),
        (_, Some(webpki::Error::NameConstraintViolation)) => {
            "the nameConstraints of an issuer do not permit a name of the certificate".into()
        }
        (Invalid::UnknownIssuer, _) => format!(
            "the issuer {} is not trusted; put it into ca.crt, or let the peer send its whole chain",
            quoted(&leaf.issuer().to_string())
        ),
        (Invalid::BadSignature, _) => {
            "a signature is not valid: ca.crt has another authority of the same name, or an RSA key has less than 2048 bits".into()
        }
        (Invalid::UnsupportedSignatureAlgorithmContext { .. } | Invalid::UnsupportedSignatureAlgorithmForPublicKeyContext { .. }, _) => {
            "a signature of the chain has an algorithm that is not supported, such as SHA-1; issue it with SHA-256".into()
        }
        (Invalid::ExpiredContext { not_after, .. }, _) => {
            format!("the certificate or an issuer expired at {}", time(*not_after)?)
        }
        (Invalid::Expired, _) => format!("the certificate expired at {}", leaf.validity().not_after),
        (Invalid::NotValidYetContext { not_before, .. }, _) => {
            format!("the certificate or an issuer is not valid before {}", time(*not_before)?)
        }
        (Invalid::InvalidPurpose | Invalid::InvalidPurposeContext { .. }, _) => {
            "the extendedKeyUsage of the certificate or an issuer lacks serverAuth".into()
        }
        (Invalid::NotValidForName | Invalid::NotValidForNameContext { .. }, _) => match names(leaf) {
            Some(names) => format!("the certificate has none of the names that the policy requires, but {}", quoted(&names)),
            None => "the certificate has no subjectAltName, and its common name does not count; issue it with this extension".into(),
        },
        _ => return None,
    })
}

fn names(leaf: &X509Certificate<'_>) -> Option<String> {
    let names = leaf
        .subject_alternative_name()
        .ok()??
        .value
        .general_names
        .iter();
    let names = names.map(|name| match name {
        GeneralName::DNSName(name) | GeneralName::URI(name) => (*name).to_owned(),
        other => other.to_string(),
    });
    Some(Vec::from_iter(names).join(", "))
}

fn quoted(text: &str) -> String {
    format!("{:?}", String::from_iter(text.chars().take(QUOTED_MAX)))
}

fn time(time: UnixTime) -> Option<ASN1Time> {
    ASN1Time::from_timestamp(time.as_secs().try_into().ok()?).ok()
}
