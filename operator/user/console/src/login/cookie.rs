//! Sealed cookies: a browser can neither read nor change them, and the console stores nothing.

use std::io::Read;

use anyhow::{anyhow, ensure};
use aws_lc_rs::aead::{AES_256_GCM, Aad, NONCE_LEN, Nonce, RandomizedNonceKey};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use flate2::read::{DeflateDecoder, DeflateEncoder};
use http::HeaderMap;
use http::header::{COOKIE, SET_COOKIE};
use serde::Serialize;
use serde::de::DeserializeOwned;
use sha2::{Digest, Sha256};

use crate::failure::{Failure, Result};
use crate::hosts;

/// Browsers drop a cookie above 4,096 bytes, so a value with a large token is split.
const PART_BYTES: usize = 3800;
const PARTS_MAX: usize = 6;
const KEY_BYTES_MIN: usize = 32;

/// What a cookie is for. A value that was sealed for one purpose does not open for another.
pub(super) struct Purpose {
    name: &'static str,
    attributes: &'static str,
}

pub(super) const SESSION: Purpose = Purpose {
    name: "shardway-session",
    attributes: "SameSite=Strict; Max-Age=43200",
};
/// A login in progress. The issuer's redirect comes from another site, so Strict would withhold the cookie.
pub(super) const PENDING_LOGIN: Purpose = Purpose {
    name: "shardway-login",
    attributes: "SameSite=Lax; Max-Age=600",
};

pub(super) struct Cookies(RandomizedNonceKey);

impl Cookies {
    pub(super) fn new(secret: Option<&[u8]>) -> anyhow::Result<Self> {
        let secret = secret.map_or_else(|| random().into_bytes(), <[u8]>::to_vec);
        ensure!(
            secret.len() >= KEY_BYTES_MIN,
            "the key of the cookies has {} bytes; use at least {KEY_BYTES_MIN}, for example from `openssl rand -base64 32`",
            secret.len()
        );
        let key = RandomizedNonceKey::new(&AES_256_GCM, &Sha256::digest(secret));
        Ok(Self(
            key.map_err(|_| anyhow!("derive the key of the cookies"))?,
        ))
    }

    /// `id` tells several cookies of one purpose apart. The parts of a longer, earlier value are removed.
    pub(super) fn set(
        &self,
        purpose: &Purpose,
        id: &str,
        value: &impl Serialize,
        request: &HeaderMap,
        response: &mut HeaderMap,
    ) -> Result<()> {
        let sealed = self
            .seal(purpose, value)
            .filter(|sealed| sealed.len() <= PART_BYTES * PARTS_MAX);
        let sealed = sealed.ok_or_else(|| {
            Failure::invalid(
                "the token is too large for a cookie; let the issuer list fewer groups",
            )
        })?;
        let mut parts = sealed
            .as_bytes()
            .chunks(PART_BYTES)
            .map(String::from_utf8_lossy);
        for name in names(purpose, id, request) {
            match parts.next() {
                Some(part) => append(response, &name, &part, purpose.attributes),
                None if find(request, &name).is_some() => append(response, &name, "", "Max-Age=0"),
                None => {}
            }
        }
        Ok(())
    }

    /// `None` if the cookie is missing or changed, or has another key.
    pub(super) fn open<T: DeserializeOwned>(
        &self,
        purpose: &Purpose,
        id: &str,
        request: &HeaderMap,
    ) -> Option<T> {
        let sealed =
            String::from_iter(names(purpose, id, request).map_while(|name| find(request, &name)));
        let mut bytes = URL_SAFE_NO_PAD.decode(sealed).ok()?;
        let (nonce, sealed) = bytes.split_at_mut_checked(NONCE_LEN)?;
        let nonce = Nonce::try_assume_unique_for_key(nonce).ok()?;
        let compressed = self
            .0
            .open_in_place(nonce, Aad::from(purpose.name), sealed)
            .ok()?;
        serde_json::from_reader(std::io::BufReader::new(DeflateDecoder::new(
            &compressed[..],
        )))
        .ok()
    }

    /// Compression makes up for the second base64 of a token.
    fn seal(&self, purpose: &Purpose, value: &impl Serialize) -> Option<String> {
        let (json, mut bytes) = (serde_json::to_vec(value).ok()?, Vec::new());
        DeflateEncoder::new(&json[..], flate2::Compression::best())
            .read_to_end(&mut bytes)
            .ok()?;
        let nonce = self
            .0
            .seal_in_place_append_tag(Aad::from(purpose.name), &mut bytes)
            .ok()?;
        Some(URL_SAFE_NO_PAD.encode([&nonce.as_ref()[..], &bytes].concat()))
    }
}

pub(super) fn remove(purpose: &Purpose, id: &str, request: &HeaderMap, response: &mut HeaderMap) {
    for name in names(purpose, id, request).filter(|name| find(request, name).is_some()) {
        append(response, &name, "", "Max-Age=0");
    }
}

/// 256 random bits as text for a URL.
pub(super) fn random() -> String {
    let mut bytes = [0; 32];
    assert!(
        aws_lc_rs::rand::fill(&mut bytes).is_ok(),
        "the system has no random numbers"
    );
    URL_SAFE_NO_PAD.encode(bytes)
}

/// The prefix `__Host-` keeps sibling domains, which tenants can own, from setting the cookie. It needs HTTPS. On loopback, the name has the
/// port instead, because all ports of a host share their cookies, and two forwarded consoles would end each other's sessions.
fn names(purpose: &Purpose, id: &str, request: &HeaderMap) -> impl Iterator<Item = String> + use<> {
    let base = match hosts::host(request).filter(|host| hosts::is_loopback(host.host())) {
        Some(host) => format!("{}{id}-{}", purpose.name, host.port_u16().unwrap_or(80)),
        None => format!("__Host-{}{id}", purpose.name),
    };
    (0..PARTS_MAX).map(move |part| format!("{base}.{part}"))
}

fn find<'r>(request: &'r HeaderMap, name: &str) -> Option<&'r str> {
    // Another application's cookie can have bytes that are not ASCII.
    let pairs = request
        .get_all(COOKIE)
        .iter()
        .flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
    let mut pairs = pairs.filter_map(|pair| str::from_utf8(pair).ok()?.trim().split_once('='));
    pairs.find(|(own, _)| *own == name).map(|(_, value)| value)
}

fn append(response: &mut HeaderMap, name: &str, value: &str, attributes: &str) {
    let secure = if name.starts_with("__Host-") {
        "; Secure"
    } else {
        ""
    };
    if let Ok(line) = format!("{name}={value}; Path=/; HttpOnly; {attributes}{secure}").parse() {
        response.append(SET_COOKIE, line);
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use http::header::HOST;

    use super::*;

    /// Sets a value, and returns the next request of a browser with the lines of the response.
    fn round_trip(cookies: &Cookies, request: &HeaderMap, value: &str) -> (HeaderMap, Vec<String>) {
        let mut response = HeaderMap::new();
        cookies
            .set(&SESSION, "", &value, request, &mut response)
            .unwrap();
        let lines = Vec::from_iter(
            response
                .get_all(SET_COOKIE)
                .iter()
                .map(|line| line.to_str().unwrap().to_owned()),
        );
        let mut next = HeaderMap::from_iter([(HOST, request[HOST].clone())]);
        next.append(
            COOKIE,
            http::HeaderValue::from_bytes(b"other=\xff").unwrap(),
        );
        for line in lines.iter().filter(|line| !line.contains("Max-Age=0")) {
            next.append(COOKIE, line.split(';').next().unwrap().parse().unwrap());
        }
        (next, lines)
    }

    #[test]
    fn a_large_value_is_split_and_a_smaller_one_removes_the_rest() {
        let cookies = Cookies::new(None).unwrap();
        let large = String::from_iter((0..300).map(|_| random()));
        let first = HeaderMap::from_iter([(HOST, "console.test".parse().unwrap())]);
        let (second, lines) = round_trip(&cookies, &first, &large);
        assert_eq!(
            (lines.len(), cookies.open(&SESSION, "", &second)),
            (4, Some(large))
        );
        for line in &lines {
            let is_confined = ["; Secure", "; HttpOnly", "SameSite=Strict"]
                .iter()
                .all(|part| line.contains(part));
            assert!(
                line.len() < 4096 && line.starts_with("__Host-") && is_confined,
                "{line}"
            );
        }
        let (third, lines) = round_trip(&cookies, &second, "small");
        assert_eq!(
            lines
                .iter()
                .filter(|line| line.contains("Max-Age=0"))
                .count(),
            3
        );
        assert_eq!(cookies.open(&SESSION, "", &third), Some("small".to_owned()));
    }

    #[test]
    fn only_the_same_key_and_purpose_open_an_unchanged_value() {
        let key = |byte| Cookies::new(Some(&[byte; 32])).unwrap();
        let first = HeaderMap::from_iter([(HOST, "localhost:7180".parse().unwrap())]);
        let (request, lines) = round_trip(&key(1), &first, "secret");
        assert_eq!(
            key(1).open(&SESSION, "", &request),
            Some("secret".to_owned())
        );
        assert_eq!(key(2).open::<String>(&SESSION, "", &request), None);
        let pair = lines[0].split(';').next().unwrap();
        let with = |pair: String| {
            HeaderMap::from_iter([(HOST, first[HOST].clone()), (COOKIE, pair.parse().unwrap())])
        };
        let moved = with(pair.replace(SESSION.name, PENDING_LOGIN.name));
        assert_eq!(key(1).open::<String>(&PENDING_LOGIN, "", &moved), None);
        assert_eq!(
            key(1).open::<String>(&SESSION, "", &with(pair.replace('=', "=AAAA"))),
            None
        );
        assert!(Cookies::new(Some(b"short")).is_err());
    }
}
