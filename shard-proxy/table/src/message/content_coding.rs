//! Whether a body can have the content coding that its head declares.
//!
//! A filter can set `Content-Encoding` for a body that is not compressed. The response then looks
//! like a success, but no browser can read it.

use http::StatusCode;
use http::header::CONTENT_ENCODING;

use super::list_header::elements;
use crate::head::Headers;

/// Brotli has no magic number. But the header of a stored block is not printable, and about two in
/// ten million other streams begin with so many printable bytes.
const TEXT_BYTES_MIN: usize = 16;
/// Bytes that are compared if they have arrived, which makes such a mistake rarer still.
const TEXT_BYTES_MAX: usize = 64;

/// The outermost coding of a body. `deflate` is missing: servers send it with or without a header,
/// and it can look like text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DeclaredCoding {
    /// RFC 1952.
    Gzip,
    /// RFC 8878.
    Zstd,
    /// RFC 7932.
    Brotli,
}

impl DeclaredCoding {
    /// The coding of a response. `None` if it has none or an unknown one, or is a part of a body.
    #[inline]
    pub fn of_response(status: StatusCode, headers: &Headers) -> Option<Self> {
        headers.get(CONTENT_ENCODING)?;
        Self::outermost(headers).filter(|_| status != StatusCode::PARTIAL_CONTENT)
    }

    #[inline(never)]
    fn outermost(headers: &Headers) -> Option<Self> {
        let name = elements(headers, &CONTENT_ENCODING).last()?;
        let codings = [
            ("gzip", Self::Gzip),
            ("x-gzip", Self::Gzip),
            ("zstd", Self::Zstd),
            ("br", Self::Brotli),
        ];
        let mut codings = codings.into_iter();
        let found = codings.find(|(known, _)| name.eq_ignore_ascii_case(known.as_bytes()));
        found.map(|(_, coding)| coding)
    }

    /// Whether the first bytes of a body prove that it has another coding.
    pub fn is_refuted_by(self, start: &[u8]) -> bool {
        let agrees = |bytes: &[u8], magic: &[u8]| bytes.iter().zip(magic).all(|(a, b)| a == b);
        match (self, start) {
            (Self::Gzip, _) => !agrees(start, &[0x1f, 0x8b]),
            // A skippable frame.
            (Self::Zstd, [0x50..=0x5f, rest @ ..]) => !agrees(rest, &[0x2a, 0x4d, 0x18]),
            (Self::Zstd, _) => !agrees(start, &[0x28, 0xb5, 0x2f, 0xfd]),
            (Self::Brotli, _) => {
                let is_text = |byte: &u8| matches!(byte, b' '..=b'~' | b'\r' | b'\n');
                start.len() >= TEXT_BYTES_MIN && start.iter().take(TEXT_BYTES_MAX).all(is_text)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use http::HeaderValue;

    use super::*;

    const TEXT: &[u8] = b"<!doctype html>\n<title>Shop</title>";

    fn is_refuted(status: u16, lines: &[&'static str], start: &[u8]) -> bool {
        let mut headers = Headers::new();
        for line in lines {
            headers.append(CONTENT_ENCODING, HeaderValue::from_static(line));
        }
        DeclaredCoding::of_response(StatusCode::from_u16(status).unwrap(), &headers)
            .is_some_and(|coding| coding.is_refuted_by(start))
    }

    #[test]
    fn text_refutes_each_known_coding() {
        for name in ["gzip", "X-GZip", "zstd", "br", "other, gzip"] {
            assert!(is_refuted(200, &[name], TEXT), "{name}");
        }
        assert!(is_refuted(200, &["zstd"], b"\x1f\x8b\x08"));
    }

    #[test]
    fn a_body_that_can_have_its_coding_is_not_refuted() {
        let stored = |header: &[u8]| [header, TEXT].concat();
        for (lines, start) in [
            (&["gzip"][..], b"\x1f\x8b\x08".to_vec()),
            (&["gzip"], b"\x1f".to_vec()),
            (&["gzip"], Vec::new()),
            (&["zstd"], b"\x28\xb5\x2f\xfd".to_vec()),
            (&["zstd"], b"\x5e\x2a\x4d\x18".to_vec()),
            (&["br"], stored(b"\x0b\x11\x80")),
            (&["br"], b";".to_vec()),
            (&["deflate"], TEXT.to_vec()),
            (&["gzip", "br"], stored(b"\x0b\x11\x80")),
            (&["identity"], TEXT.to_vec()),
            (&["gzip, aws-chunked"], TEXT.to_vec()),
            (&[], TEXT.to_vec()),
        ] {
            assert!(!is_refuted(200, lines, &start), "{lines:?} {start:?}");
        }
        assert!(!is_refuted(206, &["gzip"], TEXT));
    }
}
