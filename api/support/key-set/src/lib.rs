//! Reads a JSON Web Key Set (RFC 7517) as issuers really publish it. [pure]
//!
//! **Invariants**
//! - The operator and the shards accept the same keys, so a status reports each set that a shard cannot use.
//! - A symmetric key is never returned: in a published set, it would let everybody sign.
//!
//! It deliberately does not know tokens or signatures.

use std::ops::RangeInclusive;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde_json::{Map, Value};

/// Further keys of a set are ignored.
const KEYS_MAX: usize = 64;

/// The public keys for signatures, in canonical form and with only the members that a verification needs. Other keys are ignored, as RFC 7517
/// section 5 requires.
///
/// # Errors
/// If the set has no usable key. The text can follow the name of the set.
pub fn signing_keys(text: &[u8]) -> Result<Vec<Value>, &'static str> {
    let text = text.strip_prefix("\u{feff}".as_bytes()).unwrap_or(text);
    let set: Value = serde_json::from_slice(text).unwrap_or_default();
    let keys = set["keys"]
        .as_array()
        .ok_or("is not a JSON Web Key Set; use the form {\"keys\": [...]}")?;
    let keys = Vec::from_iter(keys.iter().filter_map(signing_key).take(KEYS_MAX));
    (!keys.is_empty()).then_some(keys).ok_or(
        "has no public key for signatures; use RSA with 2048 to 8192 bits, P-256, P-384 or Ed25519",
    )
}

fn signing_key(key: &Value) -> Option<Value> {
    let text = |name: &str| key[name].as_str().filter(|text| !text.is_empty());
    if text("use").is_some_and(|usage| usage != "sig") {
        return None;
    }
    // Each member, with its permitted lengths in bytes.
    let numbers: &[(&str, RangeInclusive<usize>)] = match (text("kty")?, text("crv")) {
        ("RSA", _) => &[("n", 256..=1024), ("e", 1..=4)],
        ("EC", Some("P-256")) => &[("x", 32..=32), ("y", 32..=32)],
        ("EC", Some("P-384")) => &[("x", 48..=48), ("y", 48..=48)],
        ("OKP", Some("Ed25519")) => &[("x", 32..=32)],
        _ => return None,
    };
    let texts = ["kty", "crv", "kid", "alg"]
        .into_iter()
        .filter_map(|name| Some((name.to_owned(), text(name)?.into())));
    let mut canonical = Map::from_iter(texts);
    for (name, lengths) in numbers {
        let bytes = decode(text(name)?)?;
        // Some libraries write the leading zero of a signed integer.
        let spare = bytes.len().checked_sub(*lengths.start())?;
        let bytes = &bytes[bytes[..spare].iter().take_while(|byte| **byte == 0).count()..];
        lengths.contains(&bytes.len()).then_some(())?;
        canonical.insert((*name).to_owned(), URL_SAFE_NO_PAD.encode(bytes).into());
    }
    Some(canonical.into())
}

/// Accepts padding, line breaks and both alphabets of base64.
fn decode(text: &str) -> Option<Vec<u8>> {
    let text = text
        .replace(['=', ' ', '\r', '\n'], "")
        .replace('+', "-")
        .replace('/', "_");
    URL_SAFE_NO_PAD.decode(text).ok()
}

#[cfg(test)]
mod tests {
    use base64::engine::general_purpose::STANDARD;
    use serde_json::json;

    use super::*;

    fn read(key: &Value) -> Result<Vec<Value>, &'static str> {
        signing_keys(format!("\u{feff}{}\r\n", json!({"keys": [7, key]})).as_bytes())
    }

    fn number(bytes: usize) -> String {
        URL_SAFE_NO_PAD.encode(vec![0xfb; bytes])
    }

    #[test]
    fn an_untidy_key_equals_a_clean_one() {
        let mut modulus = STANDARD.encode([&[0][..], &[0xfb; 256]].concat());
        modulus.insert(64, '\n');
        let untidy = json!({"kty": "RSA", "kid": "a", "n": modulus, "e": "AAEAAQ==", "alg": "", "use": null, "x5c": "text", "d": "private"});
        assert_eq!(
            read(&untidy),
            Ok(vec![
                json!({"kty": "RSA", "kid": "a", "n": number(256), "e": "AQAB"})
            ])
        );
    }

    #[test]
    fn keys_that_cannot_verify_are_not_usable() {
        for key in [
            json!({"kty": "RSA", "n": number(128), "e": "AQAB"}),
            json!({"kty": "RSA", "n": number(256), "e": "AQAB", "use": "enc"}),
            json!({"kty": "RSA", "x5c": ["A"]}),
            json!({"kty": "EC", "crv": "P-521", "x": number(66), "y": number(66)}),
            json!({"kty": "OKP", "crv": "Ed25519", "x": number(33)}),
            json!({"kty": "oct", "k": number(32)}),
        ] {
            assert!(
                read(&key).is_err_and(|error| error.starts_with("has no public key")),
                "{key}"
            );
        }
    }
}
