//! Validates a field (RFC 9113 sections 8.2 and 8.3).

use api::path::encode_unsafe;
use bytes::Bytes;
use http::uri::{Authority, PathAndQuery, Scheme};
use http::{HeaderName, HeaderValue, Method, StatusCode};

use crate::cause::Cause;
use crate::http1::TARGET_BYTES_MAX;

/// The name of a field.
#[derive(Debug, Clone)]
pub(super) enum Name {
    Method,
    Scheme,
    Authority,
    Path,
    Status,
    Regular(HeaderName),
    Invalid,
}

/// A field with its parsed value.
#[derive(Debug, Clone)]
pub(in crate::http2) enum Field {
    Method(Method),
    Scheme(Scheme),
    Authority(Authority),
    /// An error is a target that gets a response, as it does in HTTP/1.1.
    Path(Result<PathAndQuery, Cause>),
    Status(StatusCode),
    Regular(HeaderName, HeaderValue),
    /// It makes its message malformed.
    Invalid,
}

impl Name {
    pub(super) fn parse(name: &[u8]) -> Self {
        match name {
            b":method" => Self::Method,
            b":scheme" => Self::Scheme,
            b":authority" => Self::Authority,
            b":path" => Self::Path,
            b":status" => Self::Status,
            _ if name.iter().any(u8::is_ascii_uppercase) => Self::Invalid,
            _ => HeaderName::from_bytes(name).map_or(Self::Invalid, Self::Regular),
        }
    }

    #[inline]
    pub(super) fn with_value(self, value: Bytes) -> Field {
        let field = match self {
            Self::Regular(name) => HeaderValue::from_maybe_shared(value)
                .ok()
                .filter(|value| !is_of_http1_connection(&name, value))
                .map(|value| Field::Regular(name, value)),
            _ if value.is_empty() => None,
            Self::Method => Method::from_bytes(&value).ok().map(Field::Method),
            Self::Scheme => Scheme::try_from(&*value).ok().map(Field::Scheme),
            Self::Authority => Authority::from_maybe_shared(value)
                .ok()
                .map(Field::Authority),
            Self::Path => target(value).map(Field::Path),
            Self::Status => StatusCode::from_bytes(&value).ok().map(Field::Status),
            Self::Invalid => None,
        };
        field.unwrap_or(Field::Invalid)
    }
}

/// Whether HTTP/2 forbids a field, because it concerns a connection of HTTP/1.1 (section 8.2.2).
#[inline]
pub(in crate::http2) fn is_of_http1_connection(name: &HeaderName, value: &HeaderValue) -> bool {
    match name.as_str() {
        "connection" | "keep-alive" | "proxy-connection" | "transfer-encoding" | "upgrade" => true,
        "te" => value != "trailers",
        _ => false,
    }
}

/// `None` if the value is no target at all.
fn target(value: Bytes) -> Option<Result<PathAndQuery, Cause>> {
    // `PathAndQuery` would drop a fragment, and would add a slash before a query.
    if value.starts_with(b"?") || value.contains(&b'#') {
        return Some(Err(Cause::BadRequest));
    }
    if !value.starts_with(b"/") && *value != *b"*" {
        return None;
    }
    // Scripts put JSON and comparisons into queries without encoding them.
    let is_unsafe = |byte: &u8| matches!(byte, b'"' | b'<' | b'>' | b'`' | 0x80..);
    let encoded = value.iter().any(is_unsafe).then(|| encode_unsafe(&value));
    let value = encoded.flatten().map_or(value, Bytes::from);
    if value.len() > TARGET_BYTES_MAX {
        return Some(Err(Cause::HeadTooLarge));
    }
    PathAndQuery::from_maybe_shared(value).ok().map(Ok)
}
