//! The kinds of keys with which shards can sign.

use rustls::crypto::aws_lc_rs::sign::any_supported_type;
use rustls_pki_types::PrivateKeyDer;
use x509_parser::asn1_rs::Tag;
use x509_parser::prelude::X509Certificate;
use x509_parser::public_key::PublicKey;

/// The public key of a private one, as a SubjectPublicKeyInfo in DER. `None` if shards cannot sign with it.
pub(super) fn public_key(private: &PrivateKeyDer<'_>) -> Option<Vec<u8>> {
    Some(any_supported_type(private).ok()?.public_key()?.to_vec())
}

/// Describes the key of a certificate, if it is of a kind that OpenSSL serves and shards do not.
///
/// Source: RFC 3279, RFC 4055, RFC 5480 and RFC 8410 for the identifiers.
pub(super) fn unsupported(certificate: &X509Certificate<'_>) -> Option<String> {
    let key = certificate.public_key();
    Some(match key.algorithm.algorithm.to_id_string().as_str() {
        "1.2.840.113549.1.1.1" => {
            let Ok(PublicKey::RSA(rsa)) = key.parsed() else {
                return Some("a malformed RSA key".into());
            };
            let bits = bits(rsa.modulus);
            if (2048..=8192).contains(&bits) {
                return None;
            }
            format!("an RSA key of {bits} bits")
        }
        "1.2.840.10045.2.1" => {
            let parameters = key
                .algorithm
                .parameters
                .as_ref()
                .filter(|of| of.tag() == Tag::Oid);
            let Some(curve) = parameters.and_then(|of| of.as_oid().ok()) else {
                return Some("a key with explicit curve parameters".into());
            };
            match curve.to_id_string().as_str() {
                "1.2.840.10045.3.1.7" | "1.3.132.0.34" | "1.3.132.0.35" => {
                    let form = key.subject_public_key.data.first();
                    form.filter(|form| **form != UNCOMPRESSED)?;
                    "a key with a compressed point".into()
                }
                "1.3.132.0.10" => "a key on the curve secp256k1".into(),
                "1.3.132.0.33" => "a key on the curve P-224".into(),
                other if other.starts_with("1.3.36.3.3.2.8.") => {
                    "a key on a Brainpool curve".into()
                }
                other => format!("a key on the curve {other}"),
            }
        }
        "1.2.840.113549.1.1.10" => "an RSA-PSS key".into(),
        "1.2.840.10040.4.1" => "a DSA key".into(),
        "1.3.101.113" => "an Ed448 key".into(),
        _ => return None,
    })
}

/// The first byte of a point with both coordinates (RFC 5480 section 2.2).
const UNCOMPRESSED: u8 = 4;

/// The size of a number with the most significant byte first.
fn bits(number: &[u8]) -> usize {
    let first = number.iter().position(|byte| *byte != 0);
    first.map_or(0, |at| {
        8 * (number.len() - at) - number[at].leading_zeros() as usize
    })
}
