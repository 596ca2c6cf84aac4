//! Headers whose value is a list (RFC 9110 section 5.6.1).

use http::{HeaderMap, HeaderName};

/// The elements in all lines of a header, without empty ones.
#[inline]
pub fn elements<'a>(headers: &'a HeaderMap, name: &HeaderName) -> impl Iterator<Item = &'a [u8]> {
    let lines = headers.get_all(name).into_iter();
    let elements = lines.flat_map(|line| line.as_bytes().split(|byte| *byte == b','));
    let elements = elements.map(<[u8]>::trim_ascii);
    elements.filter(|element| !element.is_empty())
}

/// Whether a header has more than one line. The counts of the map exclude this quickly for nearly all messages.
#[inline]
pub fn is_repeated(headers: &HeaderMap, name: &HeaderName) -> bool {
    headers.len() > headers.keys_len() && headers.get_all(name).iter().nth(1).is_some()
}
