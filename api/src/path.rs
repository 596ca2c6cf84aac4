//! Normalises paths. The path that a rule matches is the path that the backend gets.
//!
//! Percent-encoded unreserved characters are decoded and other escapes written in upper case (RFC 3986 section
//! 6.2.2), dot segments are removed (section 5.2.4). An escape that is incomplete, an encoded or raw NUL, a backslash, and control or
//! non-ASCII bytes are refused: peers read them in different ways. Case stays as it is.
//!
//! Backends also differ in how they read `%2F`, `%5C`, `;` and empty segments (`//`), which valid paths contain. Such a path is
//! forwarded unchanged, but only if all its [`readings`] select the same rule.

use std::borrow::Cow;

/// Maximum length of a path with several [`readings`], bytes. Common servers accept 8 KiB.
const AMBIGUOUS_BYTES_MAX: usize = 8192;

/// The path of a request, in normal form.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RequestPath<'a> {
    /// The path that is matched and forwarded.
    pub text: Cow<'a, str>,
    /// Whether it may have several [`readings`].
    pub is_ambiguous: bool,
}

/// Normalises the path of a request; `None` if it is refused. Normalising twice changes nothing.
///
/// Cost: O(length); allocates only when something changes.
pub fn normalise_request(path: &str) -> Option<RequestPath<'_>> {
    if !path.starts_with('/') {
        return None;
    }
    let (mut plain, mut is_ambiguous) = (true, false);
    let mut previous = 0;
    for byte in path.bytes() {
        match byte {
            b'%' => plain = false,
            b'.' if previous == b'/' => plain = false,
            b'/' if previous == b'/' => is_ambiguous = true,
            b';' => is_ambiguous = true,
            b'\\' | 0..=0x20 | 0x7f.. => return None,
            _ => {}
        }
        previous = byte;
    }
    let text = if plain {
        Cow::Borrowed(path)
    } else {
        let (decoded, has_slash) = decode_unreserved(path)?;
        is_ambiguous |= has_slash;
        let clean = remove_dot_segments(&decoded);
        if clean == path {
            Cow::Borrowed(path)
        } else {
            Cow::Owned(clean)
        }
    };
    if is_ambiguous && path.len() > AMBIGUOUS_BYTES_MAX {
        return None;
    }
    Some(RequestPath { text, is_ambiguous })
}

/// Normalises the path of a route; `None` if it is refused. As [`normalise_request`], but refuses encoded slashes and
/// backslashes: a backend that decodes them gets such a path from other rules too.
pub fn normalise(path: &str) -> Option<Cow<'_, str>> {
    let path = normalise_request(path)?.text;
    let has_slash = path.contains("%2F") || path.contains("%5C");
    (!has_slash).then_some(path)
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
    let steps = [
        without_parameters,
        |path: &str| path.replace("%2F", "/"),
        |path: &str| path.replace("%5C", "/"),
        without_parameters,
        merge_slashes,
    ];
    readings_by(path, &steps)
}

/// As [`readings`], for backends that do not decode slashes and backslashes.
pub fn readings_without_decoding(path: &str) -> Vec<Reading> {
    readings_by(path, &[without_parameters, merge_slashes])
}

fn readings_by(path: &str, steps: &[fn(&str) -> String]) -> Vec<Reading> {
    let mut texts = vec![path.to_owned()];
    for step in steps {
        for at in 0..texts.len() {
            let next = step(&texts[at]);
            if !texts.contains(&next) {
                texts.push(next);
            }
        }
    }
    let readings = texts.into_iter().skip(1).map(|text| {
        let path = remove_dot_segments(&text);
        let has_dots = path != text;
        Reading { path, has_dots }
    });
    readings.collect()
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
        if byte != b'%' {
            out.push(char::from(byte));
            continue;
        }
        let value = hex(bytes.next()?)? << 4 | hex(bytes.next()?)?;
        match value {
            0 => return None,
            b'-' | b'.' | b'_' | b'~' => out.push(char::from(value)),
            v if v.is_ascii_alphanumeric() => out.push(char::from(v)),
            v => {
                const DIGITS: &[u8; 16] = b"0123456789ABCDEF";
                has_slash |= matches!(v, b'/' | b'\\');
                out.push('%');
                out.push(char::from(DIGITS[usize::from(v >> 4)]));
                out.push(char::from(DIGITS[usize::from(v & 15)]));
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
            ("/a;b", "/a;b", true),
            ("//a", "//a", true),
            ("/a/", "/a/", false),
        ] {
            let found = normalise_request(path).unwrap();
            assert_eq!((&*found.text, found.is_ambiguous), (expected, is_ambiguous));
            assert_eq!(normalise_request(expected), Some(found.clone()));
            assert_eq!(readings(&found.text).is_empty(), !is_ambiguous, "{path}");
        }
        let long = format!("/{};", "a".repeat(AMBIGUOUS_BYTES_MAX));
        assert_eq!(normalise_request(&long), None);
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
