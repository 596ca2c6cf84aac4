//! Validates a field (RFC 9113 sections 8.2 and 8.3).

use api::path::encode_unsafe;
use bytes::Bytes;
use http::uri::{Authority, PathAndQuery, Scheme};
use http::{Method, StatusCode};
use shard_proxy_table::head::{Name, Value};

use shard_proxy_table::message::Cause;
use shard_proxy_table::message::length::TARGET_BYTES_MAX;

/// The name of a field.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Kind<'a> {
    Method,
    Scheme,
    Authority,
    Path,
    Status,
    Regular(Name<'a>),
    Invalid,
}

/// A field, whose regular form borrows from the block or from the decoder.
#[derive(Debug, Clone)]
pub(crate) enum Field<'a> {
    Regular(Name<'a>, Value<'a>),
    /// The value of `:path`; see [`target`].
    Path(&'a [u8]),
    Pseudo(Pseudo),
    /// It makes its message malformed.
    Invalid,
}

/// Another pseudo-header field, with its parsed value.
#[derive(Debug, Clone)]
pub(crate) enum Pseudo {
    Method(Method),
    Scheme(Scheme),
    Authority(Authority),
    Status(StatusCode),
}

impl<'a> Kind<'a> {
    pub(crate) fn parse(name: &'a [u8]) -> Self {
        match name {
            b":method" => Self::Method,
            b":scheme" => Self::Scheme,
            b":authority" => Self::Authority,
            b":path" => Self::Path,
            b":status" => Self::Status,
            _ => Name::new(name).map_or(Self::Invalid, Self::Regular),
        }
    }

    #[inline]
    pub(crate) fn with_value(self, value: &'a [u8]) -> Field<'a> {
        let pseudo = match self {
            Self::Regular(name) => {
                let value = Value::new(value).filter(|value| !is_of_http1_connection(name, *value));
                return value.map_or(Field::Invalid, |value| Field::Regular(name, value));
            }
            _ if value.is_empty() => None,
            Self::Method => Method::from_bytes(value).ok().map(Pseudo::Method),
            Self::Scheme => Scheme::try_from(value).ok().map(Pseudo::Scheme),
            Self::Authority => Authority::try_from(value).ok().map(Pseudo::Authority),
            Self::Path => return Field::Path(value),
            Self::Status => StatusCode::from_bytes(value).ok().map(Pseudo::Status),
            Self::Invalid => None,
        };
        pseudo.map_or(Field::Invalid, Field::Pseudo)
    }
}

/// Whether HTTP/2 forbids a field, because it concerns a connection of HTTP/1.1 (section 8.2.2).
#[inline]
pub(crate) fn is_of_http1_connection(name: Name<'_>, value: Value<'_>) -> bool {
    match name.as_bytes() {
        b"connection" | b"keep-alive" | b"proxy-connection" | b"transfer-encoding" | b"upgrade" => {
            true
        }
        b"te" => value != "trailers",
        _ => false,
    }
}

/// `None` if the value is no target at all. An error is a target that gets a response, as it does in HTTP/1.1.
pub(crate) fn target(value: Bytes) -> Option<Result<PathAndQuery, Cause>> {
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
