//! The paths that a location of nginx matches.

use std::fmt::Write;

use api::expression::Expression;

use crate::escapes::for_encoded_paths;
use crate::values::{Parsed, invalid};

/// The longest value of a match in the Gateway API.
pub(crate) const MATCH_BYTES_MAX: usize = 1024;

/// Literal paths are in the normal form of shards.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Pattern {
    Exact(String),
    /// Whole segments: `/a` matches `/a/b`, but not `/ab`. Only the root ends with a slash.
    Segments(String),
    /// Any path that starts with this text.
    Start(String),
    Expression {
        /// It must match the whole path.
        text: String,
        /// A text with which all matching paths start, if case is ignored.
        start: String,
    },
}

impl Pattern {
    pub(crate) fn root() -> Self {
        Self::Segments("/".into())
    }

    pub(crate) fn exact(path: &str) -> Parsed<Self> {
        encoded(path).map(Self::Exact)
    }

    pub(crate) fn segments(path: &str) -> Parsed<Self> {
        match path.ends_with('/') {
            true => Self::start(path),
            false => encoded(path).map(Self::Segments),
        }
    }

    pub(crate) fn start(path: &str) -> Parsed<Self> {
        if path == "/" {
            return Ok(Self::root());
        }
        // `/.` is a valid start, although it is not a valid path.
        let mut start = encoded(&format!("{path}x")).or_else(|_| encoded(path))?;
        start.pop();
        Ok(Self::Start(start))
    }

    /// `location ~ REGEX`, or `location ~* REGEX`.
    pub(crate) fn regex(regex: &str, ignores_case: bool) -> Parsed<Self> {
        let flags = if ignores_case { "(?i)" } else { "" };
        Ok(Self::Expression {
            text: format!("{flags}{}", whole_path(regex)?),
            start: literal_start(regex).to_owned(),
        })
    }

    /// A pattern that contains all paths of an expression that cannot be compiled.
    pub(crate) fn covering(regex: &str) -> Self {
        let start = literal_start(regex).to_owned();
        Self::Expression {
            text: format!("(?i){start}.*"),
            start,
        }
    }

    pub(crate) fn matches(&self, path: &str) -> bool {
        match self {
            Self::Exact(exact) => path == exact,
            Self::Segments(start) => {
                start == "/" || format!("{path}/").starts_with(&format!("{start}/"))
            }
            Self::Start(start) => path.starts_with(start),
            Self::Expression { text, .. } => {
                let mut steps_left = usize::MAX;
                Expression::new(text)
                    .is_ok_and(|expression| expression.matches(path.bytes(), &mut steps_left))
            }
        }
    }

    /// A text with which all matching paths start, if case is ignored.
    pub(crate) fn literal(&self) -> &str {
        match self {
            Self::Exact(start)
            | Self::Segments(start)
            | Self::Start(start)
            | Self::Expression { start, .. } => start,
        }
    }
}

/// As [`whole_value`], for a path with escapes.
pub(crate) fn whole_path(regex: &str) -> Parsed<String> {
    let whole = whole_value(regex)?;
    match for_encoded_paths(regex) {
        Some(encoded) => compared_whole(&encoded),
        None if !needs_escapes(regex) => Ok(whole),
        None => Err(invalid(
            regex,
            r"an expression without \Q, or without characters that URLs escape",
        )),
    }
}

/// Whether an expression can name a character that a path has only as an escape.
pub(crate) fn needs_escapes(regex: &str) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_graphic() && !b"\"<>`%".contains(&byte);
    let escapes = [r"\s", r"\\", r"\x", r"\{", r"\|"];
    !regex.bytes().all(is_plain) || escapes.iter().any(|escape| regex.contains(escape))
}

/// nginx searches a value for a match, and shards compare the whole value. The groups keep their numbers.
pub(crate) fn whole_value(regex: &str) -> Parsed<String> {
    match regex.len() <= MATCH_BYTES_MAX / 2 {
        true => compared_whole(regex),
        false => Err(invalid(regex, "an expression of at most 512 bytes")),
    }
}

fn compared_whole(regex: &str) -> Parsed<String> {
    let whole = match regex.strip_prefix('^') {
        _ if has_alternatives(regex) => format!(".*?(?:{regex}).*"),
        Some(anchored) => format!("{anchored}.*"),
        None => format!(".*?{regex}.*"),
    };
    // Also alone, because the added text can complete an invalid expression, such as `a)|(b` or `a\`.
    let compiled = Expression::new(regex).and_then(|_| Expression::new(&format!("(?i){whole}")));
    compiled.map_err(|error| format!("{regex:?}: {error}"))?;
    Ok(whole)
}

/// Whether a `|` is outside of all groups. True if in doubt.
fn has_alternatives(regex: &str) -> bool {
    use regex_syntax::ast::{Ast, parse::Parser};
    // The parser knows no look-around, but that has the structure of a group.
    let groups = ["(?!", "(?=", "(?<!", "(?<="].iter();
    let plain = groups.fold(regex.to_owned(), |text, group| text.replace(group, "(?:"));
    regex.contains('|')
        && matches!(
            Parser::new().parse(&plain),
            Ok(Ast::Alternation(_)) | Err(_)
        )
}

fn literal_start(regex: &str) -> &str {
    let Some(rest) = regex.strip_prefix('^').filter(|_| !has_alternatives(regex)) else {
        return "";
    };
    let is_literal = |byte: &u8| byte.is_ascii_alphanumeric() || b"/-_".contains(byte);
    let length = rest
        .bytes()
        .take(MATCH_BYTES_MAX / 4)
        .take_while(is_literal)
        .count();
    let is_last_optional = rest[length..].starts_with(['?', '*', '{']);
    &rest[..length.saturating_sub(usize::from(is_last_optional))]
}

/// nginx compares decoded paths, and shards compare encoded ones.
fn encoded(path: &str) -> Parsed<String> {
    let mut text = String::new();
    for byte in path.bytes() {
        let _ = match byte.is_ascii_alphanumeric() || b"-/._~!$&'()*+,;=:@".contains(&byte) {
            true => write!(text, "{}", char::from(byte)),
            false => write!(text, "%{byte:02X}"),
        };
    }
    let is_normal = api::path::normalise(&text).is_some_and(|normal| normal == text);
    match text.starts_with('/') && is_normal && !text.contains("//") {
        true => Ok(text),
        false => Err(invalid(
            path,
            "an absolute path without //, \\ and dot segments, or set use-regex",
        )),
    }
}
