//! `compression`: which responses are compressed, and their headers. Source: RFC 9110 sections 8.4, 8.8.1 and 12.5.3.

use std::sync::Arc;

use api_snapshot::config::{self, Coding};
use http::header::{
    ACCEPT_ENCODING, ACCEPT_RANGES, CACHE_CONTROL, CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE,
    ETAG, IF_MATCH, IF_NONE_MATCH,
};
use http::{HeaderName, HeaderValue, Method, StatusCode};

use super::head::{RequestHead, ResponseHead};

/// Digests of the uncompressed body (RFC 9530, RFC 3230, RFC 1864).
pub(super) const DIGESTS: [HeaderName; 4] = [
    HeaderName::from_static("content-digest"),
    HeaderName::from_static("repr-digest"),
    HeaderName::from_static("digest"),
    HeaderName::from_static("content-md5"),
];

/// The end of the tag of a compressed response whose backend has sent a strong one.
const TAG_SUFFIX: &[u8] = b"-compressed\"";

/// The field.
#[derive(Debug)]
pub struct Compression(pub(crate) config::Compression);

/// What a request permits.
#[derive(Debug)]
pub(super) struct Negotiated {
    settings: Arc<Compression>,
    coding: Option<Coding>,
    /// The backend's tags of the compressed responses that the client revalidates.
    compressed_tags: Vec<Vec<u8>>,
    /// Whether it may revalidate a compressed response of 0.2.0, whose tag has no suffix.
    has_weak_validator: bool,
}

impl Compression {
    /// The coding with the highest weight; of equal ones, the first of the policy. The conditions get the tags of the backend.
    pub(super) fn negotiate(self: &Arc<Self>, head: &mut RequestHead<'_>) -> Negotiated {
        restore_tags(head, &IF_MATCH);
        let compressed_tags = restore_tags(head, &IF_NONE_MATCH);
        let weight_of = |name: &str| {
            let mut accepted = head.elements(&ACCEPT_ENCODING).map(weighted);
            accepted.find_map(|(own, weight)| own.eq_ignore_ascii_case(name).then_some(weight))
        };
        let weighted = self.0.codings.iter().rev().filter_map(|coding| {
            let weight = weight_of(coding.name()).or_else(|| weight_of("*"))?;
            (weight > 0 && Some(weight) >= weight_of("identity")).then_some((weight, *coding))
        });
        let best = weighted.max_by_key(|(weight, _)| *weight);
        Negotiated {
            settings: Arc::clone(self),
            compressed_tags,
            coding: best
                .map(|(_, coding)| coding)
                .filter(|_| head.method() != Method::HEAD),
            has_weak_validator: head
                .elements(&IF_NONE_MATCH)
                .any(|tag| tag.starts_with(b"W/")),
        }
    }

    fn takes_type(&self, value: &str) -> bool {
        let name = value
            .split(';')
            .next()
            .unwrap_or_default()
            .trim()
            .as_bytes();
        let fits = |pattern: &str| match pattern.split_once('*') {
            None => name.eq_ignore_ascii_case(pattern.as_bytes()),
            Some((start, end)) => {
                name.len() >= start.len() + end.len()
                    && name[..start.len()].eq_ignore_ascii_case(start.as_bytes())
                    && name[name.len() - end.len()..].eq_ignore_ascii_case(end.as_bytes())
            }
        };
        // A stream of events would hold its compressor for hours, and gRPC compresses each message itself.
        !fits("text/event-stream")
            && !fits("application/grpc*")
            && self.0.content_types.iter().any(|pattern| fits(pattern))
    }
}

impl Negotiated {
    pub(super) fn on_response(self, head: &mut ResponseHead<'_>) -> Option<Coding> {
        if head.status == StatusCode::NOT_MODIFIED {
            // A cache updates only the response with the same tag.
            let tag = head.get(&ETAG).map(|tag| tag.as_bytes());
            let is_marked = self.compressed_tags.iter().any(|own| Some(&own[..]) == tag);
            if is_marked || self.has_weak_validator && self.coding.is_some() {
                weaken_tag(head, if is_marked { TAG_SUFFIX } else { b"\"" });
                head.add_vary("Accept-Encoding");
            }
            return None;
        }
        let text = |name| head.get(name).and_then(|value| value.to_str().ok());
        let length = text(&CONTENT_LENGTH).and_then(|text| text.parse::<u64>().ok());
        let is_compressible = !matches!(head.status.as_u16(), ..200 | 204 | 205 | 206)
            && head.get(&CONTENT_ENCODING).is_none()
            && !head.lists(&CACHE_CONTROL, "no-transform")
            && length.is_none_or(|length| length >= self.settings.0.bytes_min)
            && text(&CONTENT_TYPE).is_some_and(|name| self.settings.takes_type(name));
        if !is_compressible {
            return None;
        }
        // Also if this client gets it uncompressed: a cache would give that to all others.
        head.add_vary("Accept-Encoding");
        self.coding
    }
}

/// Lets a head describe its compressed body.
pub fn mark_compressed(head: &mut ResponseHead<'_>, coding: Coding) {
    head.set(CONTENT_ENCODING, HeaderValue::from_static(coding.name()));
    for name in DIGESTS.iter().chain(&[CONTENT_LENGTH, ACCEPT_RANGES]) {
        head.remove(name);
    }
    weaken_tag(head, TAG_SUFFIX);
}

/// A strong tag promises equal bytes. `end` replaces its closing quote.
fn weaken_tag(head: &mut ResponseHead<'_>, end: &[u8]) {
    let strong = head
        .get(&ETAG)
        .map(|tag| tag.as_bytes())
        .filter(|tag| !tag.starts_with(b"W/"));
    // A tag without quotes is invalid, so it promises nothing. Its backend would not recognise it with a prefix.
    let weak = strong.and_then(|tag| Some([b"W/", tag.strip_suffix(b"\"")?, end].concat()));
    if let Some(Ok(weak)) = weak.as_deref().map(HeaderValue::from_bytes) {
        head.set(ETAG, weak);
    }
}

/// Undoes [`weaken_tag`] in a header, because a weak tag never satisfies `If-Match`. Returns the tags that it has restored.
fn restore_tags(head: &mut RequestHead<'_>, name: &HeaderName) -> Vec<Vec<u8>> {
    let original =
        |tag: &[u8]| Some([tag.strip_prefix(b"W/")?.strip_suffix(TAG_SUFFIX)?, b"\""].concat());
    if !head.elements(name).any(|tag| tag.ends_with(TAG_SUFFIX)) {
        return Vec::new();
    }
    // A tag can contain commas, but no spaces.
    let list = Vec::from_iter(head.elements(name)).join(&b',');
    let mut is_quoted = false;
    let tags = Vec::from_iter(list.split(|byte| {
        is_quoted ^= *byte == b'"';
        *byte == b',' && !is_quoted
    }));
    let restored = tags
        .iter()
        .map(|tag| original(tag).unwrap_or_else(|| tag.to_vec()));
    if let Ok(all) = HeaderValue::from_bytes(&Vec::from_iter(restored).join(&b", "[..])) {
        head.set(name, all);
    }
    tags.into_iter().filter_map(original).collect()
}

/// The name and the weight in thousandths of an element such as `gzip;q=0.5`. A malformed weight counts as 0.
fn weighted(element: &[u8]) -> (&str, u16) {
    let text = str::from_utf8(element).unwrap_or_default();
    let Some((name, parameter)) = text.split_once(';') else {
        return (text, 1000);
    };
    let weight = parameter
        .trim()
        .strip_prefix(['q', 'Q'])
        .and_then(|rest| rest.strip_prefix('='));
    let weight = weight.and_then(|number| number.parse::<f32>().ok());
    (
        name.trim(),
        (weight.unwrap_or(0.0).clamp(0.0, 1.0) * 1000.0) as u16,
    )
}
