//! What the head of a message says about the length of its body, in each version of HTTP.

use http::header::CONTENT_LENGTH;
use http::{Method, StatusCode};

use crate::head::Headers;

/// The longest target of a request: the limit of [`http::Uri`].
pub const TARGET_BYTES_MAX: usize = 65_534;

/// See [`content_length`].
#[derive(Debug)]
pub struct InvalidLength;

/// Whether a response has a body (RFC 9112 section 6.3). `is_head` is set if the method of the request is HEAD.
#[inline]
pub fn has_body(is_head: bool, status: StatusCode) -> bool {
    let excluded = matches!(status, StatusCode::NO_CONTENT | StatusCode::NOT_MODIFIED);
    !is_head && !status.is_informational() && !excluded
}

/// Whether a request states its length also if that is 0 (RFC 9110 section 8.6).
#[inline]
pub fn expects_body(method: &Method) -> bool {
    matches!(*method, Method::POST | Method::PUT | Method::PATCH)
}

/// The value of Content-Length. Afterwards, `headers` has at most one such line.
///
/// # Errors
/// If a value is not a number, or if two values differ (RFC 9110 section 8.6).
#[inline]
pub fn content_length(headers: &mut Headers) -> Result<Option<u64>, InvalidLength> {
    let mut lines = headers.get_all(CONTENT_LENGTH);
    let Some(first) = lines.next() else {
        return Ok(None);
    };
    let length = decimal(first.as_bytes()).ok_or(InvalidLength)?;
    let mut repeated = None;
    for line in lines {
        if decimal(line.as_bytes()) != Some(length) {
            return Err(InvalidLength);
        }
        repeated = Some(first.to_owned());
    }
    if let Some(value) = repeated {
        headers.insert(CONTENT_LENGTH, value);
    }
    Ok(Some(length))
}

/// A number without a sign. Larger numbers than `i64::MAX` are refused, because other servers could misread them.
#[inline]
fn decimal(text: &[u8]) -> Option<u64> {
    let mut value = Some(0_i64).filter(|_| !text.is_empty());
    for byte in text {
        let digit = byte.is_ascii_digit().then(|| i64::from(byte - b'0'))?;
        value = value?.checked_mul(10)?.checked_add(digit);
    }
    value.and_then(|value| u64::try_from(value).ok())
}
