//! Headers whose value is a list (RFC 9110 section 5.6.1).

use crate::head::Headers;
use http::HeaderName;

/// The elements in all lines of a header, without empty ones.
#[inline]
pub fn elements<'a>(headers: &'a Headers, name: &HeaderName) -> impl Iterator<Item = &'a [u8]> {
    let lines = headers.get_all(name);
    let elements = lines.flat_map(|line| line.as_bytes().split(|byte| *byte == b','));
    let elements = elements.map(<[u8]>::trim_ascii);
    elements.filter(|element| !element.is_empty())
}

/// Whether a header has more than one line.
#[inline]
pub fn is_repeated(headers: &Headers, name: &HeaderName) -> bool {
    headers.get_all(name).nth(1).is_some()
}
