//! Turns an error of the parser into a cause and a fix. The parser often stops a line after the mistake.

use granit_parser::{ErrorKind, ScanError};

use crate::budget::DEPTH_MAX;
use crate::characters::Lookalike;
use crate::report::Error;
use crate::syntax::parser;

/// The fix for text with `{{`.
pub(crate) const RENDER: &str =
    "if this is a template, render it first, for example with `helm template`";
/// Lines before an error in which its cause is searched.
const LINES_BEFORE: usize = 8;
/// Largest document that is parsed again to confirm a cause, bytes.
const CONFIRM_BYTES_MAX: usize = 1024 * 1024;

/// The line of the result is relative to the document.
pub(crate) fn syntax_error(text: &str, error: &ScanError) -> Error {
    let line = error.marker().line().max(1);
    let specific = nul(text)
        .or_else(|| tab(text, line, error))
        .or_else(|| lookalike(text, line))
        .or_else(|| foreign_line(text, line));
    specific.unwrap_or_else(|| {
        let column = error.marker().col() + 1;
        let message = format!("column {column}: {}", wording(error));
        with_template_hint(text, Error::new(line, message))
    })
}

/// The error for text that follows a complete document without `---`.
pub(crate) fn ignored_rest(text: &str, line: usize) -> Error {
    let has_bare_cr = text.split('\r').skip(1).any(|rest| !rest.starts_with('\n'));
    let fix = match has_bare_cr {
        true => "end the lines with LF or CRLF, not with CR",
        false => "put a line --- before it, or correct its indentation",
    };
    let message = format!("the document has ended, and kubectl ignores this text; {fix}");
    with_template_hint(text, Error::new(line, message))
}

pub(crate) fn too_deep() -> String {
    format!("mappings and lists are nested deeper than the maximum of {DEPTH_MAX} levels")
}

fn wording(error: &ScanError) -> String {
    let message = match error.kind() {
        ErrorKind::RecursionLimitExceeded => return too_deep(),
        ErrorKind::UnexpectedCharacter { character } if character.is_control() => {
            let code = u32::from(*character);
            return format!("the control character U+{code:04X} is not allowed; remove it");
        }
        ErrorKind::UnexpectedCharacter { character } => {
            return format!("a value cannot begin with {character:?}; put it in quotes");
        }
        ErrorKind::UnknownAnchor | ErrorKind::MissingAnchorOrAliasName => {
            "a value that begins with * is an alias, but this document has no such anchor; put the value in quotes"
        }
        ErrorKind::MappingValueNotAllowed => {
            "a colon is not allowed here; correct the indentation, add a space after the colon of the key before, or put the value in quotes"
        }
        ErrorKind::SimpleKeyExpected => "a key needs a colon and a space after it",
        ErrorKind::ExpectedBlockMappingKey => "a key is expected here; correct the indentation",
        ErrorKind::ExpectedBlockSequenceEntry => {
            "an item with - is expected here; correct the indentation"
        }
        ErrorKind::UnknownQuotedScalarEscape => {
            "unknown escape in double quotes; use single quotes, or double the backslash"
        }
        _ => return error.info(),
    };
    message.into()
}

/// The line of an error and those before it, with their numbers, the last one first.
fn lines_before(text: &str, line: usize) -> impl Iterator<Item = (usize, &str)> {
    let lines = (1..=line).zip(text.lines());
    Vec::from_iter(lines.skip(line.saturating_sub(LINES_BEFORE)))
        .into_iter()
        .rev()
}

fn nul(text: &str) -> Option<Error> {
    let line = 1 + text[..text.find('\0')?].matches('\n').count();
    let message = "the line has a NUL character, as in binary files, UTF-32, and UTF-16 without a byte order mark; save the file as UTF-8";
    Some(Error::new(line, message))
}

/// The parser reports a tab at the value before it, which can be in an earlier line.
fn tab(text: &str, line: usize, error: &ScanError) -> Option<Error> {
    let info = error.info();
    info.split([' ', ','])
        .find(|word| matches!(*word, "tab" | "tabs"))?;
    let mut lines = (1..).zip(text.lines()).skip(line - 1);
    let (line, _) = lines.find(|(_, text)| text.trim_start_matches(' ').starts_with('\t'))?;
    Some(Error::new(line, "a tab indents this line; use spaces"))
}

/// Such characters are also normal in values. So one is the cause only if the parser gets further without them.
fn lookalike(text: &str, line: usize) -> Option<Error> {
    let (number, found) = lines_before(text, line).find_map(|(number, text)| {
        let code = text.split('#').next()?;
        Some((number, code.chars().find_map(Lookalike::of)?))
    })?;
    if text.len() > CONFIRM_BYTES_MAX {
        return None;
    }
    let mut corrected = String::new();
    for letter in text.chars() {
        match Lookalike::of(letter) {
            Some(lookalike) => corrected.push_str(lookalike.meant),
            None => corrected.push(letter),
        }
    }
    let next_error = parser(&corrected).find_map(Result::err);
    next_error
        .is_none_or(|error| error.marker().line() > line)
        .then(|| Error::new(number, found.message()))
}

/// A line that is not YAML.
fn foreign_line(text: &str, line: usize) -> Option<Error> {
    lines_before(text, line).find_map(|(number, text)| {
        let dashes = text.len() - text.trim_start_matches('-').len();
        let message = if text.trim_end().len() == dashes && dashes > 1 && dashes != 3 {
            format!("the line has {dashes} dashes; use exactly three (---) between documents")
        } else if dashes == 3 && text.len() > 3 {
            "a separator (---) must be alone in its line; add a line break after it".into()
        } else if text.starts_with("<<<<<<< ") || text.starts_with(">>>>>>> ") || text == "======="
        {
            "the line is the marker of a merge conflict; resolve the conflict".into()
        } else if text.starts_with("```") {
            "the line is the fence of a code block in Markdown; remove it".into()
        } else {
            return None;
        };
        Some(Error::new(number, message))
    })
}

fn with_template_hint(text: &str, mut error: Error) -> Error {
    let mut near = lines_before(text, error.line);
    if near.any(|(_, line)| line.contains("{{")) || text.trim_start().starts_with("{{") {
        error.message = format!("{}; {RENDER}", error.message);
    }
    error
}
