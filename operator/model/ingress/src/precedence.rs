//! Gives the locations of a host matches that shards try in the order of nginx.
//!
//! Both try exact paths, then expressions, then the longest prefix. But nginx tries expressions in the order of its file, and shards try
//! the longest one first. Also, nginx has prefixes that end within a segment, for which shards need expressions.

use serde_json::{Value, json};

use crate::pattern::{MATCH_BYTES_MAX, Pattern};
use crate::values::Parsed;

/// It makes an expression longer, and does not change what the expression matches.
const PADDING: &str = "(?:)";

/// The `HTTPPathMatch` of each pattern. `patterns` differ from each other, and are in the order of their precedence.
///
/// # Errors
/// If a match becomes too long.
pub(crate) fn path_matches(patterns: &[&Pattern]) -> Parsed<Vec<Value>> {
    let mut matches = Vec::new();
    // The start in lower case and the length of each expression with a lower precedence.
    let mut lower: Vec<(String, usize)> = Vec::new();
    for pattern in patterns.iter().rev() {
        let start = pattern.literal().to_ascii_lowercase();
        let overlapping = lower
            .iter()
            .filter(|(other, _)| other.starts_with(&start) || start.starts_with(other));
        let longest_rival = overlapping.map(|(_, length)| *length).max();
        let mut expression = match pattern {
            Pattern::Exact(path) => {
                matches.push(path_match("Exact", path)?);
                continue;
            }
            Pattern::Segments(path) if longest_rival.is_none() || path == "/" => {
                matches.push(path_match("PathPrefix", path)?);
                continue;
            }
            Pattern::Segments(path) => format!("{}(/.*)?", escaped(path)),
            Pattern::Start(path) => format!("{}.*", escaped(path)),
            Pattern::Expression { text, .. } => text.clone(),
        };
        while Some(expression.len()) <= longest_rival {
            expression += PADDING;
        }
        matches.push(path_match("RegularExpression", &expression)?);
        lower.push((start, expression.len()));
    }
    matches.reverse();
    Ok(matches)
}

fn escaped(path: &str) -> String {
    regex_syntax::escape(path).replace(r"\-", "-")
}

fn path_match(type_: &str, value: &str) -> Parsed<Value> {
    match value.len() <= MATCH_BYTES_MAX {
        true => Ok(json!({"type": type_, "value": value})),
        false => Err(format!(
            "a match needs more than {MATCH_BYTES_MAX} bytes; use shorter paths, or fewer expressions that overlap"
        )),
    }
}
