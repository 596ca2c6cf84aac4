//! The parts of a request that rules are compared with.

use crate::body::BodyView;
use crate::ownership::Ownership;
use crate::query::{Query, Value};

use std::cell::Cell;
use std::ops::Deref;

use crate::head::Headers;
use api::expression::Expression;
use http::header::{CONTENT_TYPE, COOKIE};
use http::{HeaderName, Method};

/// The parts of a request that rules match.
///
/// - Header values are compared byte by byte. Several lines of one name are compared as one list: joined by `,` with or
///   without a space, lines of `Cookie` by `; `.
/// - The first of several equal query parameters is compared, as gateway-api v1 `HTTPQueryParamMatch.name` recommends. Names
///   and values are case-sensitive. They match as sent, and as a backend decodes them: `a%62` and `ab` are one name.
/// - The path is compared as given; the caller normalises it once.
#[derive(Debug, Clone, Copy)]
pub struct RequestView<'a> {
    /// Lower-case, without port or final dot.
    pub host: &'a str,
    /// Normalised path, starting with `/`.
    pub path: &'a str,
    /// Query without `?`.
    pub query: Option<&'a str>,
    /// Method.
    pub method: &'a Method,
    /// Headers.
    pub headers: &'a Headers,
    /// `None` until the body is buffered. Then a rule with [`Rule::body_conditions`](crate::Rule::body_conditions) is only a candidate.
    pub body: Option<&'a BodyView<'a>>,
}

impl RequestView<'_> {
    /// See [`is_grpc`](crate::is_grpc).
    pub(crate) fn is_grpc(&self) -> bool {
        is_grpc(self.method, self.headers)
    }

    /// Several lines of one name are compared as one list, joined by `,` and at most one space (RFC 9110 section 5.3); lines of
    /// `Cookie`, which HTTP/2 may split, by `; ` (RFC 9113 section 8.2.3).
    pub(crate) fn header_is(&self, name: &HeaderName, expected: &str) -> bool {
        let mut values = self.headers.get_all(name);
        let (Some(first), second) = (values.next(), values.next()) else {
            return *name == http::header::HOST && self.host == expected;
        };
        let Some(second) = second else {
            return first.as_bytes() == expected.as_bytes();
        };
        let separator: &[u8] = if *name == COOKIE { b";" } else { b"," };
        let mut rest = expected.as_bytes();
        for (position, value) in [first, second].into_iter().chain(values).enumerate() {
            if position > 0 {
                let Some(after) = rest.strip_prefix(separator) else {
                    return false;
                };
                rest = after.strip_prefix(b" ").unwrap_or(after);
            }
            let Some(after) = rest.strip_prefix(value.as_bytes()) else {
                return false;
            };
            rest = after;
        }
        rest.is_empty()
    }

    /// The bytes of all lines of a header as one list: separated by `,`, lines of `Cookie` by `; `.
    fn header_bytes(&self, name: &HeaderName) -> impl Iterator<Item = &u8> {
        let separator: &[u8] = if *name == COOKIE { b"; " } else { b"," };
        let lines = self.headers.get_all(name).enumerate();
        lines.flat_map(move |(position, line)| {
            let before = if position > 0 { separator } else { b"" };
            before.iter().chain(line.as_bytes())
        })
    }
}

/// A request while its rule is searched.
pub(crate) struct Lookup<'a> {
    request: &'a RequestView<'a>,
    query: Query<'a>,
    pub(crate) ownership: Option<Ownership<'a>>,
    /// Bytes that regular expressions may still read; see [`READ_BYTES_MAX`].
    unread: Cell<usize>,
}

/// Maximum number of bytes that regular expressions read for one request. One expression reads a value once. So this is only
/// reached if many expressions compare long values, which would delay the requests of other tenants.
const READ_BYTES_MAX: usize = 2 << 20;
/// Bytes that each comparison counts in addition. It needs time also if the value is short.
const COMPARISON_BYTES: usize = 64;

impl<'a> Lookup<'a> {
    #[inline]
    pub(crate) fn new(request: &'a RequestView<'a>) -> Self {
        Self {
            request,
            query: Query::new(request.query),
            ownership: None,
            unread: Cell::new(READ_BYTES_MAX),
        }
    }

    /// Whether a regular expression matches all lines of a header as one list; `false` without the header.
    pub(crate) fn header_matches(&self, name: &HeaderName, expression: &Expression) -> bool {
        // HTTP/2 has `:authority` instead.
        if *name == http::header::HOST && !self.headers.contains_key(name) {
            return self.matches(expression, self.host.as_bytes());
        }
        let mut lines = self.headers.get_all(name);
        match (lines.next(), lines.next()) {
            (None, _) => false,
            (Some(only), None) => self.matches(expression, only.as_bytes()),
            _ => {
                let length = self.header_bytes(name).count();
                self.compare(length, |left| {
                    expression.matches(self.header_bytes(name).copied(), left)
                })
            }
        }
    }

    /// The first value of a query parameter.
    pub(crate) fn query_parameter(&self, name: &str) -> Option<Value<'_>> {
        self.query.first(name)
    }

    /// Whether a regular expression matches a value.
    pub(crate) fn matches(&self, expression: &Expression, value: &[u8]) -> bool {
        self.compare(value.len(), |left| {
            expression.matches(value.iter().copied(), left)
        })
    }

    /// Whether a regular expression matches a path or the value of a query parameter.
    pub(crate) fn matches_encoded(&self, expression: &Expression, value: &str) -> bool {
        self.compare(value.len(), |left| {
            expression.matches_encoded(value.as_bytes(), left)
        })
    }

    /// Counts a comparison with a value of this length. `matches` subtracts its further work. After [`READ_BYTES_MAX`], none matches.
    fn compare(&self, bytes: usize, matches: impl FnOnce(&mut usize) -> bool) -> bool {
        let mut unread = self.unread.get().saturating_sub(bytes + COMPARISON_BYTES);
        let is_match = unread > 0 && matches(&mut unread);
        self.unread.set(unread);
        is_match
    }

    /// Whether an expression was not compared, so that the result of the search is not reliable.
    #[inline]
    pub(crate) fn is_exhausted(&self) -> bool {
        self.unread.get() == 0
    }
}

impl<'a> Deref for Lookup<'a> {
    type Target = RequestView<'a>;

    #[inline]
    fn deref(&self) -> &RequestView<'a> {
        self.request
    }
}

/// Whether a request is gRPC. Requests for gRPC-Web (`application/grpc-web`) are not: they are ordinary HTTP requests.
///
/// Source: gRPC over HTTP/2, "Requests".
#[inline]
pub fn is_grpc(method: &Method, headers: &Headers) -> bool {
    *method == Method::POST && has_grpc_type(headers)
}

fn has_grpc_type(headers: &Headers) -> bool {
    let value = headers.get(CONTENT_TYPE).map(|value| value.as_bytes());
    let Some((name, rest)) = value.and_then(|value| value.split_at_checked(GRPC_TYPE.len())) else {
        return false;
    };
    name.eq_ignore_ascii_case(GRPC_TYPE) && matches!(rest.first(), None | Some(b'+' | b';' | b' '))
}

const GRPC_TYPE: &[u8] = b"application/grpc";

#[cfg(test)]
mod tests {
    use http::HeaderValue;

    use super::*;

    #[test]
    fn many_comparisons_with_short_values_reach_the_limit() {
        let headers = Headers::new();
        let request = RequestView {
            body: None,
            host: "a",
            path: "/",
            query: None,
            method: &Method::GET,
            headers: &headers,
        };
        let expression = Expression::new("/");
        let lookup = Lookup::new(&request);
        let compare = || expression.as_ref().is_ok_and(|of| lookup.matches(of, b"/"));
        assert!((0..30_000).all(|_| compare()));
        assert!(!lookup.is_exhausted());
        assert!(!(0..3_000).all(|_| compare()));
        assert!(lookup.is_exhausted());
    }

    #[test]
    fn only_posts_with_the_content_type_of_grpc_are_grpc() {
        let is = |method: Method, value: &'static str| {
            let headers = Headers::from_iter([(CONTENT_TYPE, HeaderValue::from_static(value))]);
            is_grpc(&method, &headers)
        };
        for value in [
            "application/grpc",
            "application/grpc+proto",
            "Application/gRPC;charset=utf-8",
        ] {
            assert!(is(Method::POST, value), "{value}");
            assert!(!is(Method::GET, value), "{value}");
        }
        for value in [
            "application/grpc-web",
            "application/grpc-web+proto",
            "application/grp",
            "application/json",
            "",
        ] {
            assert!(!is(Method::POST, value), "{value}");
        }
        assert!(!is_grpc(&Method::POST, &Headers::new()));
    }
}
