//! QPACK, the compression of header fields in HTTP/3 (RFC 9204), without a dynamic table.
//!
//! It is in this crate because HTTP/3 has the integers, the Huffman code and the rules for fields of HTTP/2. So both versions accept the same
//! requests. A decoded request has the version HTTP/2, which stands for a head with pseudo-header fields.

mod static_table;

use bytes::BytesMut;
use http::HeaderMap;
use http::header::CONTENT_LENGTH;
use shard_proxy_table::head::{AsName, AsValue, Name, Value, response};

use crate::hpack::{Field, Kind, decoder, encoder, is_of_http1_connection};
use crate::message::{FIELD_OVERHEAD_BYTES, Fields, Request};

/// The prefix of a section that does not refer to the dynamic table (section 4.5.1).
const PREFIX: [u8; 2] = [0, 0];

/// Why a field section is refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Refused {
    /// It is not valid QPACK, or it refers to the dynamic table. This ends the connection.
    Undecodable,
    /// Its message violates RFC 9114 section 4.1.2. This ends the stream.
    Malformed,
}

/// Decodes the head of a request. One above `list_bytes_max` has a refusal.
///
/// # Errors
/// [`Refused`].
pub fn decode_request(section: &[u8], list_bytes_max: usize) -> Result<Request, Refused> {
    let fields = decode(section, list_bytes_max).ok_or(Refused::Undecodable)?;
    fields.into_request().ok_or(Refused::Malformed)
}

/// Decodes trailers.
///
/// # Errors
/// [`Refused`], also if they exceed `list_bytes_max`.
pub fn decode_trailers(section: &[u8], list_bytes_max: usize) -> Result<HeaderMap, Refused> {
    let fields = decode(section, list_bytes_max).ok_or(Refused::Undecodable)?;
    fields.into_trailers().ok_or(Refused::Malformed)
}

/// The work of decoding a section, in the bytes that the limit for its list counts. Each of its bytes can be a field.
pub fn decoding_cost(section: &[u8]) -> usize {
    section.len().saturating_mul(FIELD_OVERHEAD_BYTES)
}

/// Sections 4.5.1 to 4.5.6. Without a dynamic table, no later section depends on this one, so it stops when the result is certain.
fn decode(mut section: &[u8], list_bytes_max: usize) -> Option<Fields> {
    let block = &mut section;
    let required_inserts = decoder::integer(block, 8)?;
    let has_negative_base = *block.first()? >= 0x80;
    decoder::integer(block, 7)?;
    if required_inserts != 0 || has_negative_base {
        return None;
    }
    let (mut fields, mut list_bytes) = (Fields::default(), 0);
    let (mut name_text, mut value_text) = (Vec::new(), Vec::new());
    while let Some(&first) = block.first() {
        let (name, value, is_sensitive) = match first {
            0xc0.. => {
                let (name, value) = static_table::FIELDS.get(decoder::integer(block, 6)?)?;
                (name.as_bytes(), value.as_bytes(), false)
            }
            0x50..0x60 | 0x70..0x80 => {
                let (name, _) = static_table::FIELDS.get(decoder::integer(block, 4)?)?;
                let value = decoder::string(block, 7, &mut value_text)?;
                (name.as_bytes(), value, first & 0x20 != 0)
            }
            0x20..0x40 => {
                let name = decoder::string(block, 3, &mut name_text)?;
                let value = decoder::string(block, 7, &mut value_text)?;
                (name, value, first & 0x10 != 0)
            }
            _ => return None,
        };
        list_bytes += name.len() + value.len() + FIELD_OVERHEAD_BYTES;
        let field = match Kind::parse(name).with_value(value) {
            Field::Regular(name, value) => Field::Regular(name, value.sensitive(is_sensitive)),
            other => other,
        };
        fields.add(field, list_bytes <= list_bytes_max);
        if fields.is_malformed || fields.is_too_large {
            break;
        }
    }
    Some(fields)
}

/// Appends an interim or the final head of a response. `length` is for a head without `content-length`.
pub fn write_response(section: &mut BytesMut, parts: &response::Parts, length: Option<u64>) {
    section.extend_from_slice(&PREFIX);
    write_field(section, b":status", parts.status.as_str().as_bytes(), false);
    for (name, value) in parts.headers.iter() {
        write_line(section, name, value);
    }
    if let Some(length) = length.filter(|_| !parts.headers.contains_key(CONTENT_LENGTH)) {
        let mut digits = itoa::Buffer::new();
        write_field(
            section,
            b"content-length",
            digits.format(length).as_bytes(),
            false,
        );
    }
}

/// Appends trailers.
pub fn write_trailers(section: &mut BytesMut, trailers: &HeaderMap) {
    section.extend_from_slice(&PREFIX);
    for (name, value) in trailers {
        write_line(section, name.as_name(), value.as_value());
    }
}

fn write_line(section: &mut BytesMut, name: Name<'_>, value: Value<'_>) {
    if !is_of_http1_connection(name, value) {
        write_field(
            section,
            name.as_bytes(),
            value.as_bytes(),
            value.is_sensitive(),
        );
    }
}

/// `is_sensitive`: no later hop may put it into a table (section 7.1.3).
fn write_field(section: &mut BytesMut, name: &[u8], value: &[u8], is_sensitive: bool) {
    let never_indexed = u8::from(is_sensitive);
    match static_table::index_of(name) {
        Some(index) => encoder::integer(section, 0x50 | never_indexed << 5, 4, index),
        None => {
            encoder::integer(section, 0x20 | never_indexed << 4, 3, name.len());
            section.extend_from_slice(name);
        }
    }
    encoder::string(section, value);
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use shard_proxy_table::message::Cause;

    use super::*;

    /// `GET https://www.example.com/index.html`, whose host has the Huffman code.
    const GET: &[u8] =
        b"\0\0\xd1\xd7\x50\x8c\xf1\xe3\xc2\xe5\xf2\x3a\x6b\xa0\xab\x90\xf4\xff\x51\x0b/index.html";

    fn get_with(fields: &[u8], list_bytes_max: usize) -> Result<Request, Refused> {
        decode_request(&[GET, fields].concat(), list_bytes_max)
    }

    #[test]
    fn each_form_without_the_dynamic_table_is_decoded() {
        let request = get_with(b"\xdd\x75\x03a=1\x23x-a\x011\x29\x1f\x00", 1000).unwrap();
        assert_eq!(request.parts.uri, "https://www.example.com/index.html");
        let lines = request.parts.headers.iter();
        let lines =
            lines.map(|(name, value)| (name.as_str(), value.as_bytes(), value.is_sensitive()));
        let expected: [(&str, &[u8], bool); 4] = [
            ("accept", b"*/*", false),
            ("cookie", b"a=1", true),
            ("x-a", b"1", false),
            ("a", b"", false),
        ];
        assert_eq!(Vec::from_iter(lines), expected);
    }

    #[test]
    fn the_dynamic_table_and_cut_sections_are_undecodable() {
        let fields: [&[u8]; 7] = [
            b"\x80",
            b"\x10",
            b"\x40\x00",
            b"\x00\x00",
            b"\xff\x24",
            b"\x55\x02a",
            b"\x23x",
        ];
        for fields in fields {
            assert_eq!(
                get_with(fields, 1000).err(),
                Some(Refused::Undecodable),
                "{fields:?}"
            );
        }
        for prefix in [&b""[..], b"\0", b"\x01\0", b"\0\x80"] {
            assert_eq!(
                decode_request(prefix, 1000).err(),
                Some(Refused::Undecodable)
            );
        }
    }

    #[test]
    fn the_rules_of_http2_apply_to_fields() {
        let fields: [&[u8]; 5] = [
            b"\x21A\x00",
            b"\x21a\x01\n",
            b"\xdd\xd1",
            b"\xd9",
            b"\x27\x00upgrade\x01a",
        ];
        for fields in fields {
            assert_eq!(
                get_with(fields, 1000).err(),
                Some(Refused::Malformed),
                "{fields:?}"
            );
        }
        assert_eq!(
            get_with(&[0xdd; 30], 1000).unwrap().refusal,
            Some(Cause::HeadTooLarge)
        );
        assert_eq!(decode_trailers(GET, 1000), Err(Refused::Malformed));
    }

    #[test]
    fn nothing_is_decoded_after_the_limit_or_a_malformed_field() {
        const UNDECODABLE: &[u8] = b"\x80";
        let too_many = [&[0xdd; 30], UNDECODABLE].concat();
        let refusal = get_with(&too_many, 1000).unwrap().refusal;
        assert_eq!(refusal, Some(Cause::HeadTooLarge));
        let second_path = [b"\xc1", UNDECODABLE].concat();
        assert_eq!(get_with(&second_path, 1000).err(), Some(Refused::Malformed));
    }

    #[test]
    fn written_trailers_are_decoded() {
        let mut trailers = HeaderMap::new();
        trailers.insert("etag", 1.into());
        trailers.insert("grpc-message", "x".repeat(300).try_into().unwrap());
        let mut section = BytesMut::new();
        write_trailers(&mut section, &trailers);
        assert_eq!(decode_trailers(&section, 1000), Ok(trailers));
    }
}
