//! The hashes that `htpasswd` and `openssl passwd` write. The operator has removed those that are too expensive.

use aws_lc_rs::constant_time::verify_slices_are_equal;
use aws_lc_rs::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use md5::{Digest, Md5};
use sha_crypt::{PasswordVerifier, ShaCrypt};

const CRYPT_DIGITS: &[u8; 64] = b"./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";

/// Whether a password has a hash. False for a hash of an unknown form.
pub(super) fn matches(password: &[u8], hash: &str) -> bool {
    let equals =
        |own: &str, other: &str| verify_slices_are_equal(own.as_bytes(), other.as_bytes()).is_ok();
    if let Some(expected) = hash.strip_prefix("{PLAIN}") {
        return blake3::hash(password) == blake3::hash(expected.as_bytes());
    }
    // With `{SSHA}`, a salt follows the 20 bytes of the digest.
    if let Some(encoded) = hash.strip_prefix("{SHA}").or(hash.strip_prefix("{SSHA}")) {
        let decoded = STANDARD.decode(encoded).unwrap_or_default();
        return decoded
            .split_at_checked(20)
            .is_some_and(|(expected, salt)| {
                let own = digest(&SHA1_FOR_LEGACY_USE_ONLY, &[password, salt].concat());
                verify_slices_are_equal(own.as_ref(), expected).is_ok()
            });
    }
    match Vec::from_iter(hash.split('$'))[..] {
        ["", "2a" | "2b" | "2y", ..] => bcrypt::verify(password, hash).unwrap_or(false),
        ["", "5" | "6", ..] => ShaCrypt::default().verify_password(password, hash).is_ok(),
        ["", scheme @ ("1" | "apr1"), salt, expected] => {
            equals(&md5_crypt(password, scheme, salt.as_bytes()), expected)
        }
        _ => false,
    }
}

/// The default of `htpasswd`. No maintained crate has Apache's variant, which differs from `$1$` only in the name of the scheme.
fn md5_crypt(password: &[u8], scheme: &str, salt: &[u8]) -> String {
    let md5 = |parts: &[&[u8]]| -> [u8; 16] { Md5::digest(parts.concat()).into() };
    let alternate = md5(&[password, salt, password]);
    let mut input = [password, b"$", scheme.as_bytes(), b"$", salt].concat();
    input.extend(alternate.iter().cycle().take(password.len()));
    let bits =
        (0..usize::BITS - password.len().leading_zeros()).map(|bit| password.len() >> bit & 1);
    input.extend(bits.map(|bit| if bit == 1 { 0 } else { password[0] }));
    let mut sum = md5(&[&input]);
    for round in 0..1000 {
        let (first, last) = if round % 2 == 1 {
            (password, &sum[..])
        } else {
            (&sum[..], password)
        };
        let unless = |divisor: u32, part| if round % divisor == 0 { &[][..] } else { part };
        sum = md5(&[first, unless(3, salt), unless(7, password), last]);
    }
    let groups = [[0, 6, 12], [1, 7, 13], [2, 8, 14], [3, 9, 15], [4, 10, 5]];
    let groups = groups.map(|[a, b, c]| (u32::from_be_bytes([0, sum[a], sum[b], sum[c]]), 4));
    let digits = groups
        .into_iter()
        .chain([(sum[11].into(), 2)])
        .flat_map(|(bits, count)| {
            (0..count)
                .map(move |digit| char::from(CRYPT_DIGITS[(bits >> (6 * digit) & 63) as usize]))
        });
    digits.collect()
}
