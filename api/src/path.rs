//! Normalises paths. Rules match the normal form.
//!
//! Percent-encoded unreserved characters are decoded and other escapes written in upper case (RFC 3986 section
//! 6.2.2), dot segments are removed (section 5.2.4), and a backslash becomes `%5C`. An escape that is incomplete, an encoded or raw NUL,
//! and control or non-ASCII bytes are refused: peers read them in different ways. Case stays as it is.
//!
//! Backends also differ in how they read `%2F`, `%5C`, `;` and empty segments (`//`), which valid paths contain. Such a path is
//! forwarded unchanged, but only if all its [`readings`] select the same rule.

use std::borrow::Cow;

/// Maximum length of a path with several [`readings`], bytes. Common servers accept 8 KiB.
const AMBIGUOUS_BYTES_MAX: usize = 8192;

/// The path of a request, in normal form.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RequestPath<'a> {
    /// The path that is matched.
    pub text: Cow<'a, str>,
    /// Whether it may have several [`readings`].
    pub is_ambiguous: bool,
    /// Whether it may have other spellings; see [`respell`].
    pub has_reserved: bool,
    /// How it differs from what the client sent.
    pub change: Change,
}

/// What the normalisation of a path has changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Change {
    /// Nothing.
    None,
    /// Only the spelling of escapes.
    Escapes,
    /// It removed `.` or `..`, and perhaps changed escapes.
    DotSegments,
    /// It encoded a backslash, or removed dot segments in a path with `%2E`. Servers disagree about these, so none gets the original.
    Unsafe,
}

/// Normalises the path of a request; `None` if it is refused. Normalising twice changes nothing.
///
/// Cost: O(length); allocates only when something changes.
pub fn normalise_request(path: &str) -> Option<RequestPath<'_>> {
    if !path.starts_with('/') {
        return None;
    }
    let (mut plain, mut is_ambiguous, mut has_reserved) = (true, false, false);
    let mut previous = 0;
    for byte in path.bytes() {
        match byte {
            b'%' | b'\\' => plain = false,
            b'.' if previous == b'/' => plain = false,
            b'/' if previous == b'/' => is_ambiguous = true,
            b';' => is_ambiguous = true,
            b'a'..=b'z' | b'/' | b'0'..=b'9' | b'A'..=b'Z' | b'-' | b'.' | b'_' | b'~' => {}
            0..=0x20 | 0x7f.. => return None,
            _ => has_reserved = true,
        }
        previous = byte;
    }
    let (text, change) = if plain {
        (Cow::Borrowed(path), Change::None)
    } else {
        let (decoded, has_slash) = decode_unreserved(path)?;
        is_ambiguous |= has_slash;
        let clean = remove_dot_segments(&decoded);
        match change(path, &decoded, &clean) {
            Change::None => (Cow::Borrowed(path), Change::None),
            change => (Cow::Owned(clean), change),
        }
    };
    if is_ambiguous && path.len() > AMBIGUOUS_BYTES_MAX {
        return None;
    }
    Some(RequestPath {
        text,
        is_ambiguous,
        has_reserved: has_reserved || !plain,
        change,
    })
}

/// `decoded` is `sent` with normal escapes, and `clean` is `decoded` without dot segments.
fn change(sent: &str, decoded: &str, clean: &str) -> Change {
    if clean == sent {
        Change::None
    } else if sent.contains('\\') {
        Change::Unsafe
    } else if clean == decoded {
        Change::Escapes
    } else if sent.contains("%2e") || sent.contains("%2E") {
        Change::Unsafe
    } else {
        Change::DotSegments
    }
}

/// Percent-encodes the characters of a request target that clients often send as they are, and that URIs must not contain. `None` if it
/// has none.
pub fn encode_unsafe(target: &[u8]) -> Option<Vec<u8>> {
    let query = target.iter().position(|byte| *byte == b'?');
    let mut encoded = Vec::with_capacity(target.len() + 16);
    let is_utf8 = str::from_utf8(target).is_ok();
    for (at, byte) in target.iter().enumerate() {
        let is_in_query = query.is_some_and(|query| at > query);
        match (byte, is_in_query) {
            (b'<' | b'>', _) | (b'"', true) | (b'`', false) => encoded.extend(escape(*byte)),
            // curl encodes a path, but not a query.
            (0x80.., true) if is_utf8 => encoded.extend(escape(*byte)),
            _ => encoded.push(*byte),
        }
    }
    (encoded.len() > target.len()).then_some(encoded)
}

/// Normalises the path of a route; `None` if it is refused. As [`normalise_request`], but refuses encoded slashes and
/// backslashes: a backend that decodes them gets such a path from other rules too.
pub fn normalise(path: &str) -> Option<Cow<'_, str>> {
    let path = normalise_request(path)?.text;
    let has_slash = path.contains("%2F") || path.contains("%5C");
    (!has_slash).then_some(path)
}

/// How a path spells the characters that most backends read in the same way with and without an escape, such as `@` and `%40`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Escaping {
    /// With an escape only where RFC 3986 requires one.
    Shortest,
    /// Each with an escape.
    Escaped,
}

/// A path in normal form in another spelling. Slashes and `;` stay, because [`readings`] covers them.
pub fn respell(path: &str, spelling: Escaping) -> String {
    const OPTIONAL: &[u8] = b"!$&'()*+,=:@";
    const REQUIRED: &[u8] = b"\"<>[]^`{|}";
    let mut text = String::with_capacity(path.len());
    let mut rest = path.as_bytes();
    while let [first, ..] = rest {
        let escaped = match rest {
            [b'%', high, low, ..] => hex(*high).zip(hex(*low)).map(|(high, low)| high << 4 | low),
            _ => None,
        };
        let byte = escaped.unwrap_or(*first);
        rest = &rest[if escaped.is_some() { 3 } else { 1 }..];
        let needs_escape = match OPTIONAL.contains(&byte) {
            true => spelling == Escaping::Escaped,
            false => escaped.is_some() || REQUIRED.contains(&byte),
        };
        match needs_escape {
            true => push_escape(&mut text, byte),
            false => text.push(char::from(byte)),
        }
    }
    text
}

fn push_escape(text: &mut String, byte: u8) {
    text.extend(escape(byte).map(char::from));
}

fn escape(byte: u8) -> [u8; 3] {
    let digit = |value: u8| b"0123456789ABCDEF"[usize::from(value)];
    [b'%', digit(byte >> 4), digit(byte & 15)]
}

/// A path as some backends read it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reading {
    /// The path without dot segments.
    pub path: String,
    /// Whether it had dot segments, which can lead out of a folder.
    pub has_dots: bool,
}

/// The ways in which backends read a path in normal form, except unchanged. They remove parameters (`;x=1`, RFC 3986 section
/// 3.3), decode slashes and backslashes, merge empty segments, or do some of this in any order.
///
/// Examples: Tomcat reads `/a/..;/b` as `/b`; nginx reads `//a` as `/a`; most frameworks read `/a%2Fb` as `/a/b`.
///
/// Cost: O(length) for each reading; at most 32, mostly one.
pub fn readings(path: &str) -> Vec<Reading> {
    readings_by(path, &ALL_STEPS)
}

/// As [`readings`], for backends that do not decode slashes and backslashes.
pub fn readings_without_decoding(path: &str) -> Vec<Reading> {
    readings_by(path, &[without_parameters, merge_slashes])
}

/// The ways in which backends read a path that keeps its dot segments: those of [`readings`] and the path itself, each with and without
/// these segments. `None` if the path is refused.
pub fn readings_with_dots(sent: &str) -> Option<Vec<String>> {
    if sent.len() > AMBIGUOUS_BYTES_MAX {
        return None;
    }
    let mut texts = spellings(&decode_unreserved(sent)?.0, &ALL_STEPS);
    let without_dots = Vec::from_iter(texts.iter().map(|text| remove_dot_segments(text)));
    texts.extend(without_dots);
    texts.push(sent.to_owned());
    Some(texts)
}

const ALL_STEPS: [fn(&str) -> String; 5] = [
    without_parameters,
    |path| path.replace("%2F", "/"),
    |path| path.replace("%5C", "/"),
    without_parameters,
    merge_slashes,
];

fn readings_by(path: &str, steps: &[fn(&str) -> String]) -> Vec<Reading> {
    let readings = spellings(path, steps).into_iter().skip(1).map(|text| {
        let path = remove_dot_segments(&text);
        let has_dots = path != text;
        Reading { path, has_dots }
    });
    readings.collect()
}

/// The path, followed by the different results of each selection of `steps`.
fn spellings(path: &str, steps: &[fn(&str) -> String]) -> Vec<String> {
    let mut texts = vec![path.to_owned()];
    for step in steps {
        for at in 0..texts.len() {
            let next = step(&texts[at]);
            if !texts.contains(&next) {
                texts.push(next);
            }
        }
    }
    texts
}

fn without_parameters(path: &str) -> String {
    let names = path.split('/').map(|segment| {
        let end = segment.find(';').unwrap_or(segment.len());
        &segment[..end]
    });
    names.collect::<Vec<_>>().join("/")
}

/// Whether a backend could find a dot segment in a normalised path, as in `/a/..%2Fb` and `/a/..;/b`.
pub fn has_hidden_dots(path: &str) -> bool {
    path.contains('.') && readings(path).iter().any(|reading| reading.has_dots)
}

/// Replaces each sequence of slashes by one.
pub fn merge_slashes(path: &str) -> String {
    let mut merged = String::with_capacity(path.len());
    for character in path.chars() {
        if character != '/' || !merged.ends_with('/') {
            merged.push(character);
        }
    }
    merged
}

/// Also returns whether the path contains an encoded slash or backslash, which stays encoded.
fn decode_unreserved(path: &str) -> Option<(String, bool)> {
    let mut out = String::with_capacity(path.len());
    let mut has_slash = false;
    let mut bytes = path.bytes();
    while let Some(byte) = bytes.next() {
        let value = match byte {
            b'%' => hex(bytes.next()?)? << 4 | hex(bytes.next()?)?,
            b'\\' => byte,
            _ => {
                out.push(char::from(byte));
                continue;
            }
        };
        match value {
            0 => return None,
            b'-' | b'.' | b'_' | b'~' => out.push(char::from(value)),
            v if v.is_ascii_alphanumeric() => out.push(char::from(v)),
            v => {
                has_slash |= matches!(v, b'/' | b'\\');
                push_escape(&mut out, v);
            }
        }
    }
    Some((out, has_slash))
}

fn hex(byte: u8) -> Option<u8> {
    char::from(byte).to_digit(16).map(|digit| digit as u8)
}

fn remove_dot_segments(path: &str) -> String {
    let mut segments: Vec<&str> = Vec::new();
    let mut ends_in_folder = false;
    for segment in path[1..].split('/') {
        ends_in_folder = false;
        match segment {
            "." => ends_in_folder = true,
            ".." => {
                segments.pop();
                ends_in_folder = true;
            }
            other => segments.push(other),
        }
    }
    let mut out = String::with_capacity(path.len());
    for segment in &segments {
        out.push('/');
        out.push_str(segment);
    }
    if ends_in_folder || segments.is_empty() {
        out.push('/');
    }
    out
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    #[test]
    fn paths_are_normalised_or_refused() {
        for (path, expected) in [
            ("/", Some("/")),
            ("/a/b", Some("/a/b")),
            ("/a//b", Some("/a//b")),
            ("/a/./b", Some("/a/b")),
            ("/a/../b", Some("/b")),
            ("/../../b", Some("/b")),
            ("/a/..", Some("/")),
            ("/a/b/.", Some("/a/b/")),
            ("/%61dmin", Some("/admin")),
            ("/a/%2e%2e/b", Some("/b")),
            ("/%7euser", Some("/~user")),
            ("/a%20b%c3%a9", Some("/a%20b%C3%A9")),
            ("/.well-known/x", Some("/.well-known/x")),
            ("/a;x=1/..;/b", Some("/a;x=1/..;/b")),
            ("/a%2fb", None),
            ("/a%5cb", None),
            ("/a\\b", None),
            ("/a%00", None),
            ("/a%2", None),
            ("/a%zz", None),
            ("/caf\u{e9}", None),
            ("*", None),
        ] {
            assert_eq!(normalise(path).as_deref(), expected, "{path}");
        }
    }

    #[test]
    fn requests_may_contain_what_backends_read_in_different_ways() {
        for (path, expected, is_ambiguous) in [
            ("/a/b.c", "/a/b.c", false),
            ("/a%20b", "/a%20b", false),
            ("/a%2fb", "/a%2Fb", true),
            ("/a%5cb", "/a%5Cb", true),
            ("/a\\b", "/a%5Cb", true),
            ("/a;b", "/a;b", true),
            ("//a", "//a", true),
            ("/a/", "/a/", false),
        ] {
            let found = normalise_request(path).unwrap();
            assert_eq!((&*found.text, found.is_ambiguous), (expected, is_ambiguous));
            let again = normalise_request(expected).unwrap();
            assert_eq!((&*again.text, again.is_ambiguous), (expected, is_ambiguous));
            assert_eq!(readings(&found.text).is_empty(), !is_ambiguous, "{path}");
        }
        let long = format!("/{};", "a".repeat(AMBIGUOUS_BYTES_MAX));
        assert_eq!(normalise_request(&long), None);
    }

    #[test]
    fn the_normal_form_says_what_it_has_changed() {
        for (path, expected) in [
            ("/a/.b%20", Change::None),
            ("/caf%c3%a9/%7E/a%2Eb", Change::Escapes),
            ("/a/../%7e", Change::DotSegments),
            ("/a/%2e%2E/b", Change::Unsafe),
            ("/a\\b", Change::Unsafe),
        ] {
            assert_eq!(normalise_request(path).unwrap().change, expected, "{path}");
        }
    }

    #[test]
    fn only_characters_that_a_uri_must_not_contain_are_encoded() {
        let encoded = encode_unsafe(br#"/<a>`"?b="`<>""#).unwrap();
        assert_eq!(encoded, br#"/%3Ca%3E%60"?b=%22`%3C%3E%22"#);
        assert_eq!(encode_unsafe(b"/a b?{c}|[d]"), None);
    }

    #[test]
    fn readings_are_what_servers_make_of_a_path() {
        for (path, expected) in [
            // Tomcat, Jetty
            ("/public/..;/admin", "/admin"),
            ("/public/..;x=1/admin", "/admin"),
            ("/;a/admin", "/admin"),
            // nginx
            ("//admin", "/admin"),
            // frameworks that decode before they route
            ("/public%2F..%2Fadmin", "/admin"),
            ("/public/..%2Fadmin", "/admin"),
            ("/%2Fadmin", "/admin"),
            // IIS
            ("/public%5C..%5Cadmin", "/admin"),
            // Parameters end before or after decoding.
            ("/public;%2F..%2Fadmin", "/public"),
            ("/public;%2F..%2Fadmin", "/admin"),
            ("/public/..;%2Fadmin", "/admin"),
            ("/public/x;/..%2F..;/admin", "/admin"),
        ] {
            let found = readings(path);
            let paths: Vec<&str> = found.iter().map(|reading| &*reading.path).collect();
            assert!(paths.contains(&expected), "{path}: {paths:?}");
            assert!(found.len() < 32);
        }
        let one = readings("/@scope%2Fname");
        assert_eq!(one.len(), 1);
        assert_eq!((&*one[0].path, one[0].has_dots), ("/@scope/name", false));
    }

    #[test]
    fn normalising_twice_changes_nothing() {
        for path in [
            "/a/%2e/%61/../b%3f",
            "/%2e%2e/%2E/x",
            "/a//../b",
            "/a/.../b",
        ] {
            let once = normalise(path).unwrap_or_default().into_owned();
            assert_eq!(normalise(&once).as_deref(), Some(once.as_str()));
        }
    }
}
