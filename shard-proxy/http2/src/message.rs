//! Turns the fields of a block into a head or into trailers, and back (RFC 9113 section 8).

use bytes::BytesMut;
use http::header::CONTENT_LENGTH;
use http::uri::{self, Authority, PathAndQuery, Scheme};
use http::{Extensions, HeaderMap, Method, StatusCode, Uri, Version};
use shard_proxy_table::head::{AsName, AsValue, Headers, Name, Value, request, response};

use super::hpack::{Field, Pseudo, encoder, is_of_http1_connection, target};
use shard_proxy_table::message::Cause;
use shard_proxy_table::message::length::content_length;

/// Trailers become a [`HeaderMap`], which holds 24,576 names.
const LINES_MAX: usize = 16_384;

/// The fields of one block.
#[derive(Debug, Default)]
pub(crate) struct Fields {
    method: Option<Method>,
    scheme: Option<Scheme>,
    authority: Option<Authority>,
    path: Option<Result<PathAndQuery, Cause>>,
    status: Option<StatusCode>,
    pub(crate) headers: Headers,
    has_regular: bool,
    pub(crate) is_malformed: bool,
    /// Whether `headers` lacks some, because they exceed the limit.
    pub(crate) is_too_large: bool,
}

/// The head of a client's request.
#[derive(Debug)]
pub struct Request {
    /// The method, the target and the headers.
    pub parts: request::Parts,
    /// The value of `content-length`.
    pub length: Option<u64>,
    /// Why its target or its size is not acceptable.
    pub refusal: Option<Cause>,
}

/// The head of an endpoint's response, also of an interim one.
#[derive(Debug)]
pub struct Head {
    /// The status and the headers.
    pub parts: response::Parts,
    /// The value of `content-length`.
    pub length: Option<u64>,
}

impl Fields {
    /// `fits`: whether the fields up to this one are within the limit.
    #[inline(always)] // QPACK is a second caller
    pub(crate) fn add(&mut self, field: Field<'_>, fits: bool) {
        let is_repeated = match field {
            Field::Regular(name, value) => {
                self.has_regular = true;
                self.is_too_large |= !fits || self.headers.len() >= LINES_MAX;
                if !self.is_too_large {
                    self.headers.append(name, value);
                }
                return;
            }
            Field::Path(value) => match target(self.headers.copy_target(value)) {
                Some(path) => self.path.replace(path).is_some(),
                None => true,
            },
            Field::Pseudo(Pseudo::Method(method)) => self.method.replace(method).is_some(),
            Field::Pseudo(Pseudo::Scheme(scheme)) => self.scheme.replace(scheme).is_some(),
            Field::Pseudo(Pseudo::Authority(authority)) => {
                self.authority.replace(authority).is_some()
            }
            Field::Pseudo(Pseudo::Status(status)) => self.status.replace(status).is_some(),
            Field::Invalid => true,
        };
        self.is_malformed |= is_repeated || self.has_regular;
    }

    pub(crate) fn has_pseudo(&self) -> bool {
        self.has_request_pseudo() || self.status.is_some()
    }

    fn has_request_pseudo(&self) -> bool {
        self.method.is_some()
            || self.scheme.is_some()
            || self.authority.is_some()
            || self.path.is_some()
    }

    /// `None` if it is malformed (sections 8.3.1 and 8.5).
    #[inline(always)] // as `add`
    pub(crate) fn into_request(mut self) -> Option<Request> {
        if self.is_malformed || self.status.is_some() {
            return None;
        }
        let (length, mut refusal) = (content_length(&mut self.headers).ok()?, None);
        let (method, mut target) = (self.method?, uri::Parts::default());
        match (method == Method::CONNECT, self.scheme, self.path) {
            (true, None, None) if self.authority.is_some() => {}
            (false, Some(scheme), Some(path)) => {
                // A `Uri` has a scheme only together with an authority.
                target.scheme = self.authority.is_some().then_some(scheme);
                target.path_and_query = Some(path.unwrap_or_else(|cause| {
                    refusal = Some(cause);
                    PathAndQuery::from_static("/")
                }));
            }
            _ => return None,
        }
        target.authority = self.authority;
        if self.is_too_large {
            refusal = Some(Cause::HeadTooLarge);
        }
        let parts = request::Parts {
            method,
            uri: Uri::from_parts(target).ok()?,
            version: Version::HTTP_2,
            headers: self.headers,
            extensions: Extensions::new(),
        };
        Some(Request {
            parts,
            length,
            refusal,
        })
    }

    /// `None` if it is malformed (section 8.3.2), or too large.
    #[inline]
    pub(crate) fn into_response(mut self) -> Option<Head> {
        if self.is_malformed || self.is_too_large || self.has_request_pseudo() {
            return None;
        }
        let length = content_length(&mut self.headers).ok()?;
        let parts = response::Parts {
            status: self.status?,
            version: Version::HTTP_2,
            headers: self.headers,
            extensions: Extensions::new(),
        };
        Some(Head { parts, length })
    }

    /// `None` if they are malformed (section 8.1), or too large.
    pub(crate) fn into_trailers(self) -> Option<HeaderMap> {
        let is_valid = !(self.is_malformed || self.is_too_large || self.has_pseudo());
        is_valid.then(|| self.headers.to_map())?
    }
}

/// What HPACK adds to the size of each field (RFC 7541 section 4.1).
pub(crate) const FIELD_OVERHEAD_BYTES: usize = 32;

/// Kestrel accepts 100 fields, and the shard adds up to five.
const USUAL_FIELDS_MAX: usize = 95;

/// The size of a request's head as HPACK counts it, or slightly more. It is `usize::MAX` if a server may end its connection for another
/// reason than the size: Kestrel does so for too many fields, and for a value that is not UTF-8.
pub fn list_bytes(parts: &request::Parts) -> usize {
    /// The pseudo-header fields and `content-length`, without the host and the path.
    const FIXED_BYTES: usize = 256;
    let host = parts.uri.authority().map_or("", Authority::as_str);
    let path = parts.uri.path_and_query().map_or("", PathAndQuery::as_str);
    let lines = parts.headers.iter();
    let lines = lines.map(|(name, value)| (name.as_bytes().len(), value.as_bytes()));
    fields_bytes(lines).saturating_add(FIXED_BYTES + host.len() + path.len())
}

pub(crate) fn trailer_list_bytes(trailers: &HeaderMap) -> usize {
    let lines = trailers.iter();
    fields_bytes(lines.map(|(name, value)| (name.as_str().len(), value.as_bytes())))
}

#[inline]
fn fields_bytes<'a>(lines: impl Iterator<Item = (usize, &'a [u8])>) -> usize {
    let (mut count, mut bytes) = (0, 0);
    for (name_bytes, value) in lines {
        count += 1;
        if count > USUAL_FIELDS_MAX || !value.is_ascii() && str::from_utf8(value).is_err() {
            return usize::MAX;
        }
        bytes += name_bytes + value.len() + FIELD_OVERHEAD_BYTES;
    }
    bytes
}

/// Writes a request. `length` is for one without `content-length`.
pub(crate) fn write_request(
    block: &mut BytesMut,
    parts: &request::Parts,
    scheme: &str,
    length: Option<u64>,
) {
    let uri = &parts.uri;
    encoder::pseudo(block, ":method", parts.method.as_str());
    encoder::pseudo(block, ":scheme", scheme);
    if let Some(authority) = uri.authority() {
        encoder::pseudo(block, ":authority", authority.as_str());
    }
    let path = uri.path_and_query().map_or("/", PathAndQuery::as_str);
    encoder::pseudo(block, ":path", path);
    write_lines(block, &parts.headers, length);
}

/// Writes a response. `length` is for one without `content-length`.
pub(crate) fn write_response(block: &mut BytesMut, parts: &response::Parts, length: Option<u64>) {
    encoder::pseudo(block, ":status", parts.status.as_str());
    write_lines(block, &parts.headers, length);
}

pub(crate) fn write_trailers(block: &mut BytesMut, trailers: &HeaderMap) {
    for (name, value) in trailers {
        write_line(block, name.as_name(), value.as_value());
    }
}

/// Leaves out the headers that HTTP/2 forbids. Only a message that offers another protocol still has them.
#[inline]
fn write_line(block: &mut BytesMut, name: Name<'_>, value: Value<'_>) {
    if !is_of_http1_connection(name, value) {
        encoder::field(
            block,
            name.as_bytes(),
            value.as_bytes(),
            value.is_sensitive(),
        );
    }
}

fn write_lines(block: &mut BytesMut, headers: &Headers, length: Option<u64>) {
    for (name, value) in headers.iter() {
        write_line(block, name, value);
    }
    if let Some(length) = length.filter(|_| !headers.contains_key(CONTENT_LENGTH)) {
        let mut digits = itoa::Buffer::new();
        let digits = digits.format(length).as_bytes();
        encoder::field(block, b"content-length", digits, false);
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    #[test]
    fn a_head_with_very_many_names_leaves_room_in_a_map() {
        let mut fields = Fields::default();
        for number in 0..30_000 {
            let name = format!("x{number}");
            let (name, value) = (Name::new(name.as_bytes()), Value::new(b""));
            fields.add(Field::Regular(name.unwrap(), value.unwrap()), true);
        }
        assert!(fields.is_too_large);
        let mut map = fields.headers.to_map().unwrap();
        assert!(map.try_insert("cookie", 1.into()).is_ok());
    }
}
