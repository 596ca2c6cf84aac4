//! The certificate and key in a Secret of type `kubernetes.io/tls`, and the authorities in `ca.crt`.

mod key;
mod pem;
mod revocation;

mod hosts;

pub use self::hosts::{name_mismatch, uncovered_listeners};
use std::collections::BTreeMap;

use api_certificate::has_public_key;
use rustls::RootCertStore;
use rustls_pki_types::CertificateDer;
use x509_parser::prelude::{ASN1Time, FromDer, GeneralName, X509Certificate};

/// The type of a Secret with a certificate.
pub const TLS_SECRET: &str = "kubernetes.io/tls";

/// Largest number of DNS names in a certificate: each comparison with a host name reads all of them.
pub const DNS_NAMES_MAX: usize = 1000;

/// Largest size of a chain. Each handshake sends it, and each shard of the Gateway stores it.
pub const CHAIN_BYTES_MAX: usize = 128 * 1024;

/// A valid certificate with its key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ServerCertificate {
    /// The chain, leaf first, DER.
    pub chain: Vec<Vec<u8>>,
    /// The leaf's private key, DER.
    pub key: Vec<u8>,
    /// DNS names in the leaf's subjectAltName, lower-case.
    pub dns_names: Vec<String>,
    /// End of the validity, seconds since the epoch.
    pub not_after: i64,
}

/// An error in the data of a Secret. The messages do not contain the data.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum CertificateError {
    /// A field of the data is missing or empty.
    #[error("data has no {0}")]
    Field(&'static str),
    /// `tls.crt` is not a chain of PEM certificates.
    #[error("tls.crt is not a PEM certificate chain ({0})")]
    Chain(String),
    /// `tls.key` is not a PEM private key.
    #[error("tls.key is not a PEM private key ({0})")]
    Key(String),
    /// The key does not belong to any certificate.
    #[error(
        "tls.key does not belong to the first certificate of tls.crt; use the key for which it was issued"
    )]
    Mismatch,
    /// The key belongs to the certificate at this position, counted from 1.
    #[error(
        "tls.key belongs to certificate {0} of tls.crt; put that one first, and its issuers after it"
    )]
    Order(usize),
    /// Shards cannot sign with the key. The text contains the reason.
    #[error(
        "{0}; use RSA with 2048 to 8192 bits, ECDSA with the named curve P-256, P-384 or P-521, or Ed25519"
    )]
    Unsupported(String),
    /// More than [`DNS_NAMES_MAX`] names.
    #[error(
        "the certificate has {0} DNS names; the maximum is {DNS_NAMES_MAX}: use several certificates"
    )]
    Names(usize),
    /// The chain is larger than [`CHAIN_BYTES_MAX`].
    #[error(
        "the certificates of tls.crt have {0} KiB; the maximum is {max}: remove those that do not belong to the chain",
        max = CHAIN_BYTES_MAX / 1024
    )]
    ChainSize(usize),
}

/// Parses a certificate chain and the key of its leaf. Accepts an expired certificate: clients decide whether to trust it.
///
/// Cost: about 100 µs.
///
/// # Errors
/// [`CertificateError`] names the invalid field.
pub fn certificate(
    data: &BTreeMap<String, Vec<u8>>,
) -> Result<ServerCertificate, CertificateError> {
    let field = |name: &'static str| {
        let data = data.get(name).filter(|data| !data.is_empty());
        data.ok_or(CertificateError::Field(name))
    };
    let (chain_pem, key_pem) = (field("tls.crt")?, field("tls.key")?);
    let chain = pem::certificates(chain_pem).map_err(CertificateError::Chain)?;
    let chain = Vec::from_iter(chain.into_iter().map(|certificate| certificate.der));
    let bytes: usize = chain.iter().map(Vec::len).sum();
    if bytes > CHAIN_BYTES_MAX {
        return Err(CertificateError::ChainSize(bytes / 1024));
    }
    // All of them, because clients refuse a chain with a damaged issuer.
    let parsed = (1..).zip(&chain).map(|(position, der)| {
        let damaged =
            |error| CertificateError::Chain(format!("certificate {position} is damaged: {error}"));
        X509Certificate::from_der(der)
            .map(|(_, parsed)| parsed)
            .map_err(damaged)
    });
    let parsed: Vec<X509Certificate<'_>> = parsed.collect::<Result<_, _>>()?;
    let leaf = &parsed[0]; // `pem::certificates` returns at least one
    let private = pem::private_key(key_pem).map_err(CertificateError::Key)?;
    let dns_names = dns_names(leaf);
    if dns_names.len() > DNS_NAMES_MAX {
        return Err(CertificateError::Names(dns_names.len()));
    }
    let public = key::public_key(&private);
    let owner = public
        .as_ref()
        .and_then(|key| chain.iter().position(|der| has_public_key(der, key)));
    match (owner, key::unsupported(leaf)) {
        (Some(position @ 1..), _) => Err(CertificateError::Order(position + 1)),
        (_, Some(kind)) => Err(CertificateError::Unsupported(format!(
            "the certificate has {kind}"
        ))),
        (None, None) if public.is_some() => Err(CertificateError::Mismatch),
        (None, None) => Err(CertificateError::Unsupported(
            "tls.key is damaged, or is of a kind that is not supported, such as RSA with more than two primes".into(),
        )),
        (Some(0), None) => Ok(ServerCertificate {
            not_after: leaf.validity().not_after.timestamp(),
            key: private.secret_der().to_vec(),
            chain: chain.clone(),
            dns_names,
        }),
    }
}

/// Says which certificate of a chain is not valid at this time. A client that has another path to its root accepts an expired issuer.
pub fn chain_outside_validity(chain: &[Vec<u8>], now: i64) -> Option<String> {
    (1..).zip(chain).find_map(|(position, der)| {
        let (_, parsed) = X509Certificate::from_der(der).ok()?;
        let (start, end) = (
            parsed.validity().not_before.timestamp(),
            parsed.validity().not_after.timestamp(),
        );
        let state = match now {
            _ if now < start => format!("is not valid before {}", time_text(start)),
            _ if now > end => format!("expired at {}", time_text(end)),
            _ => return None,
        };
        Some(format!("certificate {position} of its chain {state}"))
    })
}

/// Why a client can fail to find a path from a chain to its roots.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ChainGap {
    /// The only certificate is its own issuer.
    SelfSigned,
    /// The chain has only the leaf, which has this issuer.
    NoIssuer(String),
    /// The chain has further certificates, but not this issuer of the leaf.
    OtherIssuer(String),
}

/// Compares names only. `None` if the chain has the issuer of its leaf.
pub fn chain_gap(chain: &[Vec<u8>]) -> Option<ChainGap> {
    let mut parsed = chain
        .iter()
        .filter_map(|der| Some(X509Certificate::from_der(der).ok()?.1));
    let leaf = parsed.next()?;
    if leaf.issuer() == leaf.subject() {
        Some(ChainGap::SelfSigned)
    } else if parsed.any(|other| other.subject() == leaf.issuer()) {
        None
    } else if chain.len() == 1 {
        Some(ChainGap::NoIssuer(leaf.issuer().to_string()))
    } else {
        Some(ChainGap::OtherIssuer(leaf.issuer().to_string()))
    }
}

/// Largest number of certificates in a trust bundle. Public bundles have about 150.
pub const TRUSTED_MAX: usize = 500;

/// The usable part of a `ca.crt`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TrustedCertificates {
    /// At least one certificate, DER.
    pub certificates: Vec<Vec<u8>>,
    /// The lists of `ca.crl`, if the object has that key.
    pub revoked: Option<Vec<api_snapshot::facts::Revoked>>,
    /// A message about the blocks that are left out, if there are any.
    pub skipped: Option<String>,
}

/// Reads the PEM certificates of certificate authorities (`ca.crt`). Skips those that are not usable as a trust anchor, which can only
/// reduce the trust.
///
/// # Errors
/// No certificate is usable, more than [`TRUSTED_MAX`] are, or the revocation `lists` are damaged.
pub fn trusted_certificates(
    text: &[u8],
    lists: Option<&[u8]>,
) -> Result<TrustedCertificates, String> {
    let (mut certificates, mut errors) = (Vec::new(), Vec::new());
    for (position, read) in (1..).zip(pem::each_certificate(text)) {
        match read.and_then(|certificate| trust_anchor(certificate, position)) {
            Ok(der) => certificates.push(der),
            Err(error) => errors.push(error),
        }
    }
    match (certificates.len(), errors.first()) {
        (0, Some(error)) => Err(format!("ca.crt has no usable certificate ({error})")),
        (count, _) if count > TRUSTED_MAX => Err(format!("ca.crt has {count} certificates; the maximum is {TRUSTED_MAX}")),
        (count, first) => Ok(TrustedCertificates {
            certificates,
            revoked: lists.map(revocation::revoked).transpose()?,
            skipped: first.map(|error| {
                let all = count + errors.len();
                format!("only {count} of {all} certificates in ca.crt can be used ({error}); replace or remove the others")
            }),
        }),
    }
}

fn trust_anchor(certificate: pem::Certificate, position: usize) -> Result<Vec<u8>, String> {
    if certificate.is_distrusted {
        return Err(format!(
            "certificate {position} is a TRUSTED CERTIFICATE with rejected uses, or without one for TLS; remove it, or convert it with `openssl x509`"
        ));
    }
    let added = RootCertStore::empty().add(CertificateDer::from(certificate.der.as_slice()));
    added.map_err(|error| format!("certificate {position} is damaged: {error}"))?;
    Ok(certificate.der)
}

/// DNS names in the subjectAltName, lower-case. The common name is not used (RFC 9525, section 2).
fn dns_names(leaf: &X509Certificate<'_>) -> Vec<String> {
    let Ok(Some(names)) = leaf.subject_alternative_name() else {
        return Vec::new();
    };
    let dns = names
        .value
        .general_names
        .iter()
        .filter_map(|name| match name {
            GeneralName::DNSName(name) => Some(name.to_ascii_lowercase()),
            _ => None,
        });
    dns.collect()
}

/// A time in readable form.
pub fn time_text(seconds: i64) -> String {
    match ASN1Time::from_timestamp(seconds) {
        Ok(time) => time.to_string(),
        Err(_) => format!("{seconds} s after the epoch"),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    fn data(names: &[String], own_key: bool) -> BTreeMap<String, Vec<u8>> {
        let own = rcgen::generate_simple_self_signed(names.to_vec()).unwrap();
        let other = rcgen::generate_simple_self_signed(names.to_vec()).unwrap();
        let key = if own_key { &own } else { &other };
        [
            ("tls.crt".to_owned(), own.cert.pem().into_bytes()),
            (
                "tls.key".to_owned(),
                key.signing_key.serialize_pem().into_bytes(),
            ),
        ]
        .into()
    }

    #[test]
    fn a_chain_is_valid_only_while_all_its_certificates_are() {
        let chain = [(2020, 2040), (2010, 2030)].map(|(from, until)| {
            let mut parameters = rcgen::CertificateParams::default();
            parameters.not_before = rcgen::date_time_ymd(from, 1, 1);
            parameters.not_after = rcgen::date_time_ymd(until, 1, 1);
            parameters
                .self_signed(&rcgen::KeyPair::generate().unwrap())
                .unwrap()
                .der()
                .to_vec()
        });
        let at = |year| {
            chain_outside_validity(&chain, rcgen::date_time_ymd(year, 1, 1).unix_timestamp())
        };
        assert!(
            at(2015)
                .unwrap()
                .starts_with("certificate 1 of its chain is not valid before Jan  1 00:00:00 2020")
        );
        assert_eq!(at(2025), None);
        assert!(
            at(2035)
                .unwrap()
                .starts_with("certificate 2 of its chain expired at Jan  1 00:00:00 2030")
        );
    }

    #[test]
    fn a_chain_without_the_issuer_of_its_leaf_has_a_gap() {
        let named = |name: &str| {
            let mut parameters = rcgen::CertificateParams::default();
            parameters.distinguished_name = rcgen::DistinguishedName::new();
            let names = &mut parameters.distinguished_name;
            names.push(rcgen::DnType::CommonName, name);
            (parameters, rcgen::KeyPair::generate().unwrap())
        };
        let [authority, other] = ["CA", "other"].map(|name| {
            let (parameters, key) = named(name);
            rcgen::CertifiedIssuer::self_signed(parameters, key).unwrap()
        });
        let (parameters, key) = named("leaf");
        let leaf = parameters.signed_by(&key, &authority).unwrap();
        let [leaf, authority, other] =
            [leaf.der(), authority.der(), other.der()].map(|der| der.to_vec());
        assert_eq!(chain_gap(&[leaf.clone(), authority]), None);
        assert_eq!(
            chain_gap(&[leaf.clone(), other.clone()]),
            Some(ChainGap::OtherIssuer("CN=CA".into()))
        );
        assert_eq!(chain_gap(&[leaf]), Some(ChainGap::NoIssuer("CN=CA".into())));
        assert_eq!(chain_gap(&[other]), Some(ChainGap::SelfSigned));
    }

    #[test]
    fn a_certificate_requires_its_key_and_errors_name_the_field() {
        let names = ["A.example.com".to_owned(), "*.example.com".to_owned()];
        let good = data(&names, true);
        let read = certificate(&good).unwrap();
        assert_eq!(read.dns_names, ["a.example.com", "*.example.com"]);
        let refused = |data: BTreeMap<String, Vec<u8>>| certificate(&data).unwrap_err().to_string();
        assert!(
            refused(data(&names, false)).starts_with("tls.key does not belong"),
            "the key of another certificate"
        );
        let with = |field: &str, text: &str| {
            let mut data = good.clone();
            data.insert(field.into(), text.into());
            refused(data)
        };
        assert_eq!(with("tls.key", ""), "data has no tls.key");
        assert!(with("tls.key", "x").starts_with("tls.key is not a PEM"));
        assert!(with("tls.crt", "x").starts_with("tls.crt is not a PEM"));
        let crt = String::from_utf8(good["tls.crt"].clone()).unwrap();
        assert!(
            with("tls.crt", &crt.repeat(400))
                .ends_with("remove those that do not belong to the chain")
        );
        let many: Vec<String> = (0..=DNS_NAMES_MAX).map(|n| format!("h{n}.test")).collect();
        assert_eq!(
            refused(data(&many, true)),
            "the certificate has 1001 DNS names; the maximum is 1000: use several certificates"
        );
    }

    #[test]
    fn a_bundle_keeps_its_valid_certificates_and_needs_one() {
        let made = || {
            rcgen::generate_simple_self_signed(["a.test".to_owned()])
                .unwrap()
                .cert
        };
        let (valid, other) = (made(), made().pem());
        let pem = valid.pem();
        assert_eq!(
            trusted_certificates(pem.as_bytes(), None).unwrap().skipped,
            None
        );
        for damaged in [
            other[1..].to_owned(),
            other[..100].to_owned(),
            other[100..].to_owned(),
            format!("#{other}"),
            other.replacen("MI", "!!", 1),
            other.replacen("MI", "AA", 1),
            other.replace("CERTIFICATE", "PKCS7"),
        ] {
            assert!(
                trusted_certificates(damaged.as_bytes(), None).is_err(),
                "{damaged}"
            );
            for file in [format!("{pem}{damaged}"), format!("{damaged}{pem}")] {
                let read = trusted_certificates(file.as_bytes(), None).unwrap();
                assert_eq!(read.certificates, [valid.der().to_vec()], "{file}");
                assert!(read.skipped.unwrap().starts_with("only 1 of 2 "), "{file}");
            }
        }
    }
}
