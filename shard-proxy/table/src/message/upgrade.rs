//! Switches to another protocol within an HTTP/1.1 connection, for example to WebSocket (RFC 9110 section 7.8).
//!
//! ```text
//!   client -- Upgrade: websocket --> proxy -- Upgrade: websocket --> endpoint
//!   client <-- 101 ----------------- proxy <-- 101 ----------------- endpoint
//!   client <------------------ any bytes, in both directions ------> endpoint
//! ```
//! The proxy sends nothing but the request to the endpoint before the endpoint has accepted the upgrade. After any other response, both
//! connections continue with HTTP. So a client cannot bring a request to the endpoint that was not routed.

use crate::head::Headers;
use crate::head::request::Parts;
use api::{BackendKey, RouteKey};
use http::header::{CONNECTION, UPGRADE};
use http::{HeaderValue, Version};

use super::list_header::elements;

/// Where a request went that has switched its connection. The tunnel ends when the route no longer refers to the backend.
#[derive(Debug, Clone)]
pub struct Destination {
    /// The route.
    pub route: RouteKey,
    /// The backend.
    pub backend: BackendKey,
    /// `timeouts.idle` of a policy, milliseconds.
    pub idle_ms: Option<std::num::NonZeroU32>,
}

/// The protocol that the endpoint is asked for: the first one that the client lists, because it prefers that one. `None` if the upgrade is
/// ignored, as every server may do.
///
/// It is ignored if a new protocol would carry HTTP requests that are not routed. For h2c, this is RFC 9113 section 3.1.
#[inline]
pub fn requested(parts: &Parts) -> Option<HeaderValue> {
    // An upgrade must also be a connection option, and does not exist in HTTP/1.0.
    let is_upgrade = |option: &[u8]| option.eq_ignore_ascii_case(b"upgrade");
    if parts.version != Version::HTTP_11 || !elements(&parts.headers, &CONNECTION).any(is_upgrade) {
        return None;
    }
    let mut protocols = elements(&parts.headers, &UPGRADE);
    let protocol = protocols.find(|protocol| is_protocol(protocol) && !carries_http(protocol))?;
    HeaderValue::from_bytes(protocol).ok()
}

/// Whether a response with status 101 switches to the protocol that the request asks for. `request` has no `Upgrade` if the proxy did not
/// ask for one.
#[inline]
pub fn is_accepted(request: &Headers, response: &Headers) -> bool {
    let Some(requested) = request.get(UPGRADE) else {
        return false;
    };
    let mut accepted = elements(response, &UPGRADE);
    let is_same = accepted
        .next()
        .is_some_and(|accepted| accepted.eq_ignore_ascii_case(requested.as_bytes()));
    is_same && accepted.next().is_none()
}

/// Protocols that carry HTTP requests: h2c and its drafts, HTTP/2.0, and TLS (RFC 2817).
#[inline]
fn carries_http(protocol: &[u8]) -> bool {
    let name = protocol.split(|byte| *byte == b'/').next();
    let name = name.unwrap_or_default().to_ascii_lowercase();
    [&b"h2"[..], b"http", b"tls"]
        .iter()
        .any(|prefix| name.starts_with(prefix))
}

/// Whether a text is a name with an optional version. Servers could read other texts in different ways.
#[inline]
fn is_protocol(text: &[u8]) -> bool {
    let is_token = |part: &[u8]| {
        let is_char = |byte: &u8| byte.is_ascii_alphanumeric() || b"!#$%&'*+-.^_`|~".contains(byte);
        !part.is_empty() && part.iter().all(is_char)
    };
    let mut parts = text.splitn(2, |byte| *byte == b'/');
    parts.all(is_token)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use http::HeaderName;

    use super::*;

    fn headers(lines: &[(HeaderName, &'static str)]) -> Headers {
        let mut headers = Headers::new();
        for (name, value) in lines {
            headers.append(name, HeaderValue::from_static(value));
        }
        headers
    }

    fn asked(version: Version, connection: &'static str, upgrade: &[&'static str]) -> String {
        let mut parts = Parts {
            version,
            headers: headers(&[(CONNECTION, connection)]),
            ..Parts::default()
        };
        for line in upgrade {
            parts
                .headers
                .append(UPGRADE, HeaderValue::from_static(line));
        }
        let protocol = requested(&parts);
        protocol.map_or(String::new(), |protocol| protocol.to_str().unwrap().into())
    }

    #[test]
    fn the_first_protocol_that_cannot_bypass_routes_is_requested() {
        let http11 = Version::HTTP_11;
        for (upgrade, expected) in [
            (&["websocket"][..], "websocket"),
            (&["WebSocket"], "WebSocket"),
            (&["SPDY/3.1"], "SPDY/3.1"),
            (&["h2c, websocket"], "websocket"),
            (&[" ,", "foo/1, websocket"], "foo/1"),
            (&["TLS/1.0, HTTP/2.0, H2C, h2c-14, h2"], ""),
            (&["h2c;x, \"h2c\", a/b/c, /, a b, a/"], ""),
            (&[""], ""),
            (&[], ""),
        ] {
            for connection in ["Upgrade", "keep-alive, upgrade"] {
                assert_eq!(asked(http11, connection, upgrade), expected, "{upgrade:?}");
            }
        }
        assert_eq!(asked(http11, "keep-alive", &["websocket"]), "");
        assert_eq!(asked(Version::HTTP_10, "upgrade", &["websocket"]), "");
    }

    #[test]
    fn only_the_requested_protocol_is_accepted() {
        let accepts =
            |request: &[_], response: &[_]| is_accepted(&headers(request), &headers(response));
        let websocket = &[(UPGRADE, "websocket")];
        assert!(accepts(websocket, &[(UPGRADE, "WebSocket")]));
        assert!(!accepts(&[], websocket));
        assert!(!accepts(websocket, &[]));
        assert!(!accepts(websocket, &[(UPGRADE, "h2c")]));
        assert!(!accepts(websocket, &[(UPGRADE, "websocket, h2c")]));
    }
}
