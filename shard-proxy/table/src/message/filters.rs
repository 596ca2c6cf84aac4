//! Filters: header changes, redirect, rewrite. gateway-api v1 `HTTPRouteFilter`.

use std::fmt::Write as _;

use crate::HeaderOps;
use crate::head::Headers;
use api_snapshot::config::{PathChange, Redirect};
use http::header::{COOKIE, HOST};
use http::{HeaderName, HeaderValue};

use super::headers::{is_framing, join_cookies};

/// Applies header changes to a request. A request always has exactly one Host header: a filter that adds one replaces it, and
/// none removes it. A request without Host is malformed, and servers interpret one with two differently.
#[inline]
pub fn change_request(headers: &mut Headers, ops: &HeaderOps) {
    change(headers, ops, Some(&HOST));
    if ops.add.iter().any(|(name, _)| name == COOKIE) {
        join_cookies(headers);
    }
}

/// Applies header changes to a response.
#[inline]
pub fn change_response(headers: &mut Headers, ops: &HeaderOps) {
    change(headers, ops, None);
}

/// Applies set, add and remove. Headers that frame the message are not changed: otherwise two servers could disagree about
/// where the message ends. `single` is a header that has exactly one line.
#[inline]
fn change(headers: &mut Headers, ops: &HeaderOps, single: Option<&HeaderName>) {
    for (name, value) in ops.set.iter().filter(|(name, _)| !is_framing(name)) {
        headers.insert(name, value);
    }
    for (name, value) in ops.add.iter().filter(|(name, _)| !is_framing(name)) {
        if single == Some(name) {
            headers.insert(name, value);
        } else {
            headers.append(name, value);
        }
    }
    for name in ops.remove.iter().filter(|name| !is_framing(name)) {
        if single != Some(name) {
            headers.remove(name);
        }
    }
}

/// The parts of the request that a redirect uses.
#[derive(Clone, Copy)]
pub struct RedirectFrom<'a> {
    /// Whether the client uses TLS.
    pub tls: bool,
    /// Lower-case, without port.
    pub host: &'a str,
    /// Public port of the listener.
    pub public_port: u16,
    /// Returns the public port for a listener port and a host, if this Gateway has such a listener.
    pub bound: &'a dyn Fn(u16, &str) -> u16,
    /// In normal form.
    pub path: &'a str,
    /// Without `?`.
    pub query: Option<&'a str>,
    /// The prefix that matched.
    pub prefix: Option<&'a str>,
}

/// The Location of a redirect (gateway-api v1 `HTTPRequestRedirectFilter`). If the redirect has no port, the scheme's
/// well-known port is used if the redirect has a scheme, otherwise the listener's port. A port that the scheme implies is
/// omitted. Ports of this Gateway are replaced by their public ports.
#[inline]
pub fn location(redirect: &Redirect, from: &RedirectFrom<'_>) -> Option<HeaderValue> {
    let scheme = redirect
        .scheme
        .as_deref()
        .unwrap_or(if from.tls { "https" } else { "http" });
    let well_known = match scheme {
        "http" => Some(80),
        "https" => Some(443),
        _ => None,
    };
    let host = redirect.hostname.as_deref().unwrap_or(from.host);
    let asked = redirect
        .port
        .or(well_known.filter(|_| redirect.scheme.is_some()));
    let port = asked.map_or(from.public_port, |port| (from.bound)(port, host));
    let path = match &redirect.path {
        Some(change) => changed_path(change, from.path, from.prefix),
        None => from.path.to_owned(),
    };
    let mut location = format!("{scheme}://{host}");
    if Some(port) != well_known {
        let _ = write!(location, ":{port}"); // writing to a String cannot fail
    }
    // A full replacement may contain its own query, and a fragment, which comes last (RFC 3986 section 3).
    let (path, fragment) = path.split_at(path.find('#').unwrap_or(path.len()));
    location.push_str(path);
    if let Some(query) = from.query
        && !path.contains('?')
    {
        location.push('?');
        location.push_str(query);
    }
    location.push_str(fragment);
    HeaderValue::try_from(location).ok()
}

/// The path after a change. `prefix` is the matched prefix. The result starts with `/`, and joining adds no `//`.
#[inline]
pub fn changed_path(change: &PathChange, path: &str, prefix: Option<&str>) -> String {
    match change {
        PathChange::Full(full) if full.starts_with('/') => full.clone(),
        PathChange::Full(full) => format!("/{full}"),
        PathChange::Prefix(replacement) => {
            let rest = match prefix {
                Some("/") | None => path,
                Some(prefix) => path.strip_prefix(prefix).unwrap_or(path),
            };
            let start = replacement.trim_end_matches('/');
            let rest = rest.strip_prefix('/').unwrap_or(rest);
            let slash = if start.is_empty()
                || !rest.is_empty()
                || path.ends_with('/') && prefix != Some("/")
            {
                "/"
            } else {
                ""
            };
            let lead = if start.is_empty() || start.starts_with('/') {
                ""
            } else {
                "/"
            };
            format!("{lead}{start}{slash}{rest}")
        }
        // A change that this version does not support.
        _ => path.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_of_replaced_prefixes_in_the_specification_holds() {
        // gateway-api v1 HTTPPathModifier.replacePrefixMatch: request path, prefix match, replacement, new path.
        for (path, prefix, replacement, expected) in [
            ("/foo/bar", "/foo", "/xyz", "/xyz/bar"),
            ("/foo/bar", "/foo", "/xyz/", "/xyz/bar"),
            ("/foo/", "/foo", "/xyz", "/xyz/"),
            ("/foo", "/foo", "/xyz", "/xyz"),
            ("/foo/", "/foo", "", "/"),
            ("/foo", "/foo", "", "/"),
            ("/foo/bar", "/foo", "", "/bar"),
            ("/foo/", "/foo", "/", "/"),
            ("/foo", "/foo", "/", "/"),
            ("/foo/bar", "/foo", "/", "/bar"),
            ("/bar", "/", "/xyz", "/xyz/bar"),
            ("/", "/", "/xyz", "/xyz"),
        ] {
            let change = PathChange::Prefix(replacement.into());
            assert_eq!(
                changed_path(&change, path, Some(prefix)),
                expected,
                "{path} {prefix} {replacement}"
            );
        }
        assert_eq!(
            changed_path(&PathChange::Full("one".into()), "/foo", None),
            "/one"
        );
    }

    #[test]
    fn a_redirect_names_the_port_that_clients_need() {
        let from = RedirectFrom {
            tls: false,
            host: "a.test",
            public_port: 10080,
            bound: &|port, host| {
                if (port, host) == (9443, "a.test") {
                    19443
                } else {
                    port
                }
            },
            path: "/p/q",
            query: Some("x=1"),
            prefix: Some("/p"),
        };
        let none = Redirect {
            scheme: None,
            hostname: None,
            path: None,
            port: None,
            status: 302,
        };
        let scheme = |s: &str| Redirect {
            scheme: Some(s.into()),
            ..none.clone()
        };
        for (redirect, from, expected) in [
            (none.clone(), from, "http://a.test:10080/p/q?x=1"),
            (
                none.clone(),
                RedirectFrom {
                    public_port: 80,
                    ..from
                },
                "http://a.test/p/q?x=1",
            ),
            (scheme("https"), from, "https://a.test/p/q?x=1"),
            (
                scheme("http"),
                RedirectFrom {
                    tls: true,
                    public_port: 8443,
                    ..from
                },
                "http://a.test/p/q?x=1",
            ),
            (
                Redirect {
                    port: Some(8443),
                    ..scheme("https")
                },
                from,
                "https://a.test:8443/p/q?x=1",
            ),
            (
                Redirect {
                    port: Some(443),
                    ..scheme("https")
                },
                from,
                "https://a.test/p/q?x=1",
            ),
            (
                Redirect {
                    port: Some(9443),
                    ..scheme("https")
                },
                from,
                "https://a.test:19443/p/q?x=1",
            ),
            (
                Redirect {
                    port: Some(9443),
                    hostname: Some("b.test".into()),
                    ..scheme("https")
                },
                from,
                "https://b.test:9443/p/q?x=1",
            ),
            (
                Redirect {
                    hostname: Some("b.test".into()),
                    ..none.clone()
                },
                from,
                "http://b.test:10080/p/q?x=1",
            ),
            (
                Redirect {
                    path: Some(PathChange::Prefix("/z".into())),
                    ..none.clone()
                },
                from,
                "http://a.test:10080/z/q?x=1",
            ),
            (
                Redirect {
                    path: Some(PathChange::Full("/ui/#/home?tab".into())),
                    ..none.clone()
                },
                from,
                "http://a.test:10080/ui/?x=1#/home?tab",
            ),
        ] {
            let location = location(&redirect, &from);
            assert_eq!(
                location.as_ref().and_then(|l| l.to_str().ok()),
                Some(expected)
            );
        }
    }
}
