//! Where the body of a message ends, and whether its connection persists. RFC 9112 sections 6 and 9.3.

use http::Version;
use http::header::{CONNECTION, CONTENT_LENGTH, TRANSFER_ENCODING};
use shard_proxy_table::head::{Headers, Value};

use shard_proxy_table::message::length::content_length;

use super::Malformed;
use crate::list_header::is_repeated;

/// Maximum number of options in a line of the Connection header. Each of them costs as much as a header.
const OPTIONS_MAX: usize = 100;

/// The length of a body.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Length {
    /// In bytes; 0 for a message without a body.
    Known(u64),
    Chunked,
    /// The body ends with the connection. Only for responses.
    CloseDelimited,
}

/// The framing of one message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Framing {
    pub(crate) length: Length,
    /// Whether another message can follow on the connection.
    pub(crate) persistent: bool,
}

impl Framing {
    /// The framing of a request. Removes headers that contradict it.
    ///
    /// # Errors
    /// If servers could disagree about the end of the body.
    pub(crate) fn of_request(headers: &mut Headers, version: Version) -> Result<Self, Malformed> {
        let framing = Self::of_message(headers, version)?;
        if framing.length == Length::Chunked && version < Version::HTTP_11 {
            return Err(Malformed("transfer-encoding in HTTP/1.0"));
        }
        Ok(Self {
            length: match framing.length {
                Length::CloseDelimited => Length::Known(0),
                length => length,
            },
            ..framing
        })
    }

    /// The framing of a response. Without a body, the headers describe the body of another response; see [`super::has_body`]. Removes headers that
    /// contradict the framing.
    ///
    /// # Errors
    /// If the end of the body is not known.
    #[inline(always)] // hops use it too, and as a call it costs each direct client
    pub(crate) fn of_response(
        headers: &mut Headers,
        version: Version,
        has_body: bool,
    ) -> Result<Self, Malformed> {
        // Old servers send this name for a body without a coding.
        if headers
            .get(TRANSFER_ENCODING)
            .is_some_and(|coding| coding == "identity")
            && !is_repeated(headers, &TRANSFER_ENCODING)
        {
            headers.remove(TRANSFER_ENCODING);
        }
        let framing = Self::of_message(headers, version)?;
        Ok(match (has_body, framing.length) {
            (false, _) => Self {
                length: Length::Known(0),
                ..framing
            },
            (true, Length::CloseDelimited) => Self {
                persistent: false,
                ..framing
            },
            (true, _) => framing,
        })
    }

    /// [`Length::CloseDelimited`] if no header states a length.
    fn of_message(headers: &mut Headers, version: Version) -> Result<Self, Malformed> {
        let (mut closes, mut keeps) = (false, version >= Version::HTTP_11);
        for line in headers.get_all(CONNECTION) {
            for (position, option) in options(line).enumerate() {
                if position == OPTIONS_MAX {
                    return Err(Malformed("too many connection options"));
                }
                closes |= option.eq_ignore_ascii_case(b"close");
                keeps |= option.eq_ignore_ascii_case(b"keep-alive");
            }
        }
        let persistent = keeps && !closes;
        let stated = content_length(headers).map_err(|_| Malformed("content-length"))?;
        if !headers.contains_key(TRANSFER_ENCODING) {
            return Ok(Self {
                length: stated.map_or(Length::CloseDelimited, Length::Known),
                persistent,
            });
        }
        if !is_chunked_alone(headers) {
            return Err(Malformed("transfer-encoding"));
        }
        // With both headers, the chunked coding takes effect, and the connection must close afterwards (RFC 9112 section 6.1).
        headers.remove(CONTENT_LENGTH);
        Ok(Self {
            length: Length::Chunked,
            persistent: persistent && stated.is_none(),
        })
    }
}

/// The options in a line of the Connection header.
fn options(line: Value<'_>) -> impl Iterator<Item = &[u8]> {
    let options = line.as_bytes().split(|byte| *byte == b',');
    options.map(<[u8]>::trim_ascii)
}

/// `chunked` is the only transfer coding that the proxy decodes.
fn is_chunked_alone(headers: &Headers) -> bool {
    let is_chunked = |value: Value<'_>| value.as_bytes().eq_ignore_ascii_case(b"chunked");
    headers.get(TRANSFER_ENCODING).is_some_and(is_chunked)
        && !is_repeated(headers, &TRANSFER_ENCODING)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use http::HeaderValue;

    use super::*;

    fn headers(lines: &[(&'static str, &'static str)]) -> Headers {
        let mut headers = Headers::new();
        for (name, value) in lines {
            headers.append(*name, HeaderValue::from_static(value));
        }
        headers
    }

    fn request(lines: &[(&'static str, &'static str)], version: Version) -> Option<Framing> {
        Framing::of_request(&mut headers(lines), version).ok()
    }

    const TE: &str = "transfer-encoding";
    const CL: &str = "content-length";

    #[test]
    fn a_request_has_one_length() {
        let framed = |length, persistent| Some(Framing { length, persistent });
        let one = Version::HTTP_11;
        assert_eq!(request(&[], one), framed(Length::Known(0), true));
        assert_eq!(request(&[(CL, "7")], one), framed(Length::Known(7), true));
        assert_eq!(
            request(&[(CL, "7"), (CL, "7")], one),
            framed(Length::Known(7), true)
        );
        assert_eq!(
            request(&[(TE, "Chunked")], one),
            framed(Length::Chunked, true)
        );
        // The connection closes, because another server on the way may have used the other length.
        assert_eq!(
            request(&[(TE, "chunked"), (CL, "7")], one),
            framed(Length::Chunked, false)
        );
        for bad in [
            &[(CL, "+7")][..],
            &[(CL, "")],
            &[(CL, "7, 7")],
            &[(CL, "0x7")],
            &[(CL, "7"), (CL, "8")],
            &[(CL, "9223372036854775808")],
            &[(CL, "99999999999999999999999")],
            &[(TE, "gzip, chunked")],
            &[(TE, "chunked, chunked")],
            &[(TE, "chunked"), (TE, "chunked")],
            &[(TE, "xchunked")],
            &[(TE, "")],
        ] {
            assert_eq!(request(bad, one), None, "{bad:?}");
        }
        assert_eq!(request(&[(TE, "chunked")], Version::HTTP_10), None);
    }

    #[test]
    fn a_response_without_a_length_ends_with_its_connection() {
        let response = |lines, has_body| {
            let mut headers = headers(lines);
            Framing::of_response(&mut headers, Version::HTTP_11, has_body).ok()
        };
        let framed = |length, persistent| Some(Framing { length, persistent });
        assert_eq!(response(&[], true), framed(Length::CloseDelimited, false));
        assert_eq!(response(&[], false), framed(Length::Known(0), true));
        assert_eq!(
            response(&[(CL, "9")], false),
            framed(Length::Known(0), true)
        );
        assert_eq!(response(&[(TE, "gzip")], true), None);
    }

    #[test]
    fn the_connection_header_decides_whether_the_connection_persists() {
        let persists = |value, version| {
            let lines = [("connection", value)];
            request(&lines, version).is_some_and(|framing| framing.persistent)
        };
        assert!(persists("x, keep-alive", Version::HTTP_10));
        assert!(!persists("x", Version::HTTP_10));
        assert!(persists("x", Version::HTTP_11));
        assert!(!persists("keep-alive, Close", Version::HTTP_11));
        let lines = [("connection", "close"), ("connection", "keep-alive")];
        assert!(!request(&lines, Version::HTTP_11).unwrap().persistent);
    }
}
