//! The host of a request. RFC 9112 section 3.2, RFC 9113 section 8.3.1.

use std::borrow::Cow;

use crate::head::request::Parts;
use http::{Version, header};

use super::list_header::is_repeated;
use crate::head::Value;

/// A copy of an authority, so that the head can change while it is in use.
pub type Authority = crate::head::ValueCopy;

/// Returns the authority of a request as the client wrote it: from an absolute request target or `:authority`, otherwise from
/// the Host header. `None` if it is missing, repeated or contradictory.
#[inline]
pub fn authority(parts: &Parts) -> Option<Authority> {
    let line = parts.headers.get(header::HOST);
    if is_repeated(&parts.headers, &header::HOST) {
        return None;
    }
    match (parts.uri.authority(), line) {
        // An absolute target wins over Host (RFC 9112 section 3.2.2); in HTTP/2 the two must agree.
        (Some(authority), Some(line)) if parts.version == Version::HTTP_2 => {
            let port: &[u8] = match parts.uri.scheme_str() {
                Some("https") => b":443",
                _ => b":80",
            };
            let normal = |text| <[u8]>::strip_suffix(text, port).unwrap_or(text);
            let authority = normal(authority.as_str().as_bytes());
            let same = normal(line.as_bytes()).eq_ignore_ascii_case(authority);
            same.then(|| Authority::of(line))
        }
        (Some(_), None) if parts.version < Version::HTTP_2 => None,
        (Some(authority), _) => Value::new(authority.as_str().as_bytes()).map(Authority::of),
        (None, line) => line.map(Authority::of),
    }
}

/// The host of a request that names none. No route has it, so only those without a hostname match (RFC 2606).
const UNKNOWN: &str = "unknown.invalid";

/// Adds a Host header to an HTTP/1.0 request without one, which that version allows: load balancers probe like this. Returns the
/// authority.
#[cold]
pub fn add_missing(parts: &mut Parts, server_name: Option<&str>) -> Option<Authority> {
    if parts.version != Version::HTTP_10 || parts.headers.contains_key(header::HOST) {
        return None;
    }
    let of_target = parts.uri.authority().map(|authority| authority.as_str());
    let host = Authority::of(Value::new(
        of_target.or(server_name).unwrap_or(UNKNOWN).as_bytes(),
    )?);
    parts.headers.insert(header::HOST, &host);
    Some(host)
}

/// Maximum length of a DNS name in text form, without the final dot (RFC 1035 section 2.3.4).
const HOST_BYTES_MAX: usize = 253;

/// The host of an authority for matching: lower-case, without port and final dot. `None` if it is not a valid host.
#[inline]
pub fn matched(authority: Value<'_>) -> Option<Cow<'_, str>> {
    let text = std::str::from_utf8(authority.as_bytes()).ok()?;
    let host = without_port(text)?;
    let host = match host.strip_suffix('.') {
        // With a second dot, it would miss its owner and its policies, although a backend may strip both dots.
        Some(host) if host.ends_with('.') => return None,
        relative => relative.unwrap_or(host),
    };
    // The route table looks up each suffix of the host, so a long host would be expensive.
    if host.is_empty() || host.len() > HOST_BYTES_MAX {
        return None;
    }
    let mut upper = false;
    for byte in host.bytes() {
        // `@` is rejected too: other software would read the part before it as the host.
        if !is_host_byte(byte) {
            return None;
        }
        upper |= byte.is_ascii_uppercase();
    }
    Some(if upper {
        Cow::Owned(host.to_ascii_lowercase())
    } else {
        Cow::Borrowed(host)
    })
}

#[inline]
fn without_port(text: &str) -> Option<&str> {
    if let Some(rest) = text.strip_prefix('[') {
        let end = rest.find(']')?;
        let port = &rest[end + 1..];
        return (port.is_empty() || is_port(port.strip_prefix(':')?)).then(|| &text[..end + 2]);
    }
    // For a text of this length, `split_once` costs more to set up than it saves.
    match text.bytes().position(|byte| byte == b':') {
        None => Some(text),
        Some(colon) => is_port(&text[colon + 1..]).then(|| &text[..colon]),
    }
}

#[inline]
fn is_port(text: &str) -> bool {
    // RFC 3986 section 3.2.3 has no maximum, and the port selects nothing.
    text.bytes().all(|byte| byte.is_ascii_digit())
}

#[inline]
fn is_host_byte(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'.' | b'_' | b'~' | b'[' | b']' | b':')
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use http::Request;

    use super::*;
    use crate::head::AsValue;

    fn host(target: &str, hosts: &[&str], version: Version) -> Option<String> {
        let mut request = Request::get(target).version(version);
        for host in hosts {
            request = request.header(header::HOST, *host);
        }
        let (parts, ()) = request.body(()).unwrap().into_parts();
        let authority = authority(&parts.into())?;
        matched(authority.as_value()).map(Cow::into_owned)
    }

    #[test]
    fn exactly_one_host_is_taken() {
        let one = Version::HTTP_11;
        assert_eq!(
            host("/", &["Shop.Example.com:8080"], one).as_deref(),
            Some("shop.example.com")
        );
        assert_eq!(
            host("/", &["shop.example.com."], one).as_deref(),
            Some("shop.example.com")
        );
        assert_eq!(host("/", &["[::1]:80"], one).as_deref(), Some("[::1]"));
        assert_eq!(host("/", &["a.test:99999"], one).as_deref(), Some("a.test"));
        let longest = "a".repeat(HOST_BYTES_MAX);
        assert_eq!(host("/", &[&format!("{longest}.:80")], one), Some(longest));
        assert_eq!(
            host("http://a.test/x", &["b.test"], one).as_deref(),
            Some("a.test")
        );
        // RFC 9113 section 8.3.1: the default port of the scheme is ignored.
        let two = Version::HTTP_2;
        for (authority, line, is_same) in [
            ("http://a.test", "a.test:80", true),
            ("https://a.test:443", "a.test", true),
            ("http://a.test", "a.test:443", false),
            ("http://a.test", "b.test", false),
        ] {
            let found = host(authority, &[line], two);
            assert_eq!(found.is_some(), is_same, "{authority} {line}");
        }
        for bad in [
            &["a.test", "a.test"][..],
            &["a.test.."],
            &[],
            &[""],
            &["a b"],
            &["a.test:x"],
            &["user@a.test"],
            &["a.test:80:80"],
            &["a/b"],
            &[&".".repeat(65_000)],
            &[&"a".repeat(HOST_BYTES_MAX + 1)],
        ] {
            assert_eq!(host("/", bad, one), None, "{bad:?}");
        }
        assert_eq!(host("http://a.test/x", &["b.test"], Version::HTTP_2), None);
        assert_eq!(
            host("http://a.test/x", &[], Version::HTTP_2).as_deref(),
            Some("a.test")
        );
    }
}
