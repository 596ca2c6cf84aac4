//! Differences in syntax between the parser, which follows YAML 1.2, and that of kubectl, which derives from libyaml.

use std::borrow::Cow;

use granit_parser::{
    ErrorKind, Event, Options, Parser, ScalarStyle, ScanError, StrInput, StructureStyle,
};

use crate::budget::AGAIN_BYTES_MAX;
use crate::characters::Lookalike;
use crate::report::Remark;
use crate::split::Part;
use crate::text::BYTES_MAX;

/// Largest length of a key, characters. YAML permits 1,024, and JSON any. The parser holds this much text as tokens.
const KEY_LETTERS_MAX: usize = 16 * 1024;

/// The text of a document, with the characters replaced that the parser would read differently from kubectl.
pub(crate) fn prepare<'t>(part: &Part<'t>) -> Cow<'t, str> {
    let is_special = |letter: char| match part.is_json {
        // They can only be in strings.
        true => matches!(letter, '\u{7f}'..='\u{9f}' | '\u{fffe}' | '\u{ffff}'),
        // YAML 1.1 has this line break too.
        false => letter == '\u{85}',
    };
    if !part.text.contains(is_special) {
        return part.text.into();
    }
    let mut text = String::with_capacity(part.text.len());
    for letter in part.text.chars() {
        match (is_special(letter), part.is_json) {
            (false, _) => text.push(letter),
            (true, false) => text.push('\n'),
            (true, true) => text += &format!("\\u{:04x}", u32::from(letter)),
        }
        // Six bytes for each character could fill the memory. The document then ends in a string, which is an error.
        if text.len() as u64 > BYTES_MAX {
            break;
        }
    }
    text.into()
}

pub(crate) fn parser(text: &str) -> Parser<'_, StrInput<'_>> {
    let mut options = Options::default();
    options.emit_comments = false;
    options.simple_key_max_lookahead = KEY_LETTERS_MAX;
    options.bom_inside_document_as_content = true;
    Parser::new_from_str_with_options(text, options)
}

/// If only kubectl accepts the text at an error, returns a text with the same meaning and the same lines that both accept.
pub(crate) fn rephrase(text: &str, error: &ScanError) -> Option<String> {
    let at = error.marker().byte_offset()?;
    let rest = text.get(at..)?;
    let (offset, length, new) = match error.kind() {
        // `"a"# comment`
        ErrorKind::CommentNotSeparated
        | ErrorKind::InvalidTrailingDoubleQuotedScalar
        | ErrorKind::InvalidTrailingSingleQuotedScalar
        | ErrorKind::InvalidBlockScalarHeader => {
            let header = [
                '|', '>', '+', '-', '1', '2', '3', '4', '5', '6', '7', '8', '9',
            ];
            let comment = rest.trim_start_matches(header);
            (
                comment
                    .starts_with('#')
                    .then_some(rest.len() - comment.len())?,
                0,
                " ",
            )
        }
        // JSON with tabs as the value of a field.
        ErrorKind::TabInBlockIndentation | ErrorKind::TabInPlainScalar
            if text.len() <= AGAIN_BYTES_MAX =>
        {
            return Some(without_tabs_in_brackets(text)).filter(|other| other != text);
        }
        // `[-, a]`
        ErrorKind::PlainScalarStartsWithDashFlowIndicator => {
            (rest.starts_with('-').then_some(0)?, 1, "'-'")
        }
        // `"it\'s"`
        ErrorKind::UnknownQuotedScalarEscape => {
            (escapes(rest).find(|(_, letter)| *letter == '\'')?.0, 1, "")
        }
        // Half of a surrogate pair, which Go's parser for JSON replaces.
        ErrorKind::InvalidLowSurrogate
        | ErrorKind::MissingLowSurrogate
        | ErrorKind::UnpairedLowSurrogate => (lone_surrogate(rest)?, "\\ud800".len(), "\u{fffd}"),
        // `*name: value`
        ErrorKind::UnknownAnchor | ErrorKind::SimpleKeyExpected if rest.starts_with('*') => {
            let alias = rest.split_ascii_whitespace().next()?;
            (alias.strip_suffix(':')?.len(), 0, " ")
        }
        _ => return None,
    };
    Some([&text[..at + offset], new, &rest[offset + length..]].concat())
}

/// Inside brackets, the white space at the start of a line has no meaning.
fn without_tabs_in_brackets(text: &str) -> String {
    let mut spaced = String::with_capacity(text.len());
    for line in text.split_inclusive('\n') {
        let content = line.trim_start_matches([' ', '\t']);
        spaced.extend(std::iter::repeat_n(' ', line.len() - content.len()));
        spaced.push_str(content);
    }
    let (mut result, mut levels) = (String::with_capacity(text.len()), 0);
    for (event, span) in parser(&spaced).map_while(Result::ok) {
        let (source, change) = match event {
            Event::SequenceStart(StructureStyle::Flow, ..)
            | Event::MappingStart(StructureStyle::Flow, ..) => {
                (if levels == 0 { text } else { &spaced }, 1)
            }
            Event::SequenceEnd | Event::MappingEnd if levels > 0 => (&*spaced, -1),
            _ => continue,
        };
        levels += change;
        let end = span.start.byte_offset().unwrap_or_default();
        result.push_str(source.get(result.len()..end).unwrap_or_default());
    }
    result.push_str(&text[result.len()..]);
    result
}

/// The position of each backslash that begins an escape, and the character after it.
fn escapes(text: &str) -> impl Iterator<Item = (usize, char)> {
    let mut letters = text.char_indices();
    std::iter::from_fn(move || {
        let (at, _) = letters.find(|(_, letter)| *letter == '\\')?;
        Some((at, letters.next()?.1))
    })
}

/// A message if kubectl refuses a scalar, or if its text is probably damaged. `source` is the scalar as it is written.
pub(crate) fn scalar_remark(
    text: &str,
    source: &str,
    style: ScalarStyle,
    is_in_brackets: bool,
) -> Option<String> {
    let is_plain = style == ScalarStyle::Plain;
    // The test for ASCII is much faster than the search.
    let message = if !source.is_ascii() && source.contains(char::REPLACEMENT_CHARACTER) {
        "a value has bytes that are not UTF-8, which become U+FFFD; save the file as UTF-8"
    } else if is_plain && is_in_brackets && (text.contains('?') || text.starts_with(':')) {
        "inside [ ] and { }, kubectl refuses a value that contains ? or begins with a colon; put it in quotes"
    } else if style == ScalarStyle::DoubleQuoted && has_escape_of_json(source) {
        "in YAML, kubectl refuses the escapes \\/ and \\ud800 to \\udfff; write the character itself"
    } else if is_plain && !text.is_ascii() {
        return Lookalike::in_unquoted(text).map(Lookalike::message);
    } else {
        return None;
    };
    Some(message.into())
}

fn has_escape_of_json(source: &str) -> bool {
    escapes(source)
        .any(|(at, letter)| letter == '/' || matches!(code_unit(source, at), Some(0xd800..=0xdfff)))
}

/// The position of the first escape of a surrogate without its partner.
fn lone_surrogate(text: &str) -> Option<usize> {
    let mut escapes = escapes(text);
    loop {
        let (at, _) = escapes.next()?;
        match (code_unit(text, at), code_unit(text, at + "\\ud800".len())) {
            (Some(0xd800..=0xdbff), Some(0xdc00..=0xdfff)) => escapes.next()?,
            (Some(0xd800..=0xdfff), _) => return Some(at),
            _ => continue,
        };
    }
}

/// The value of the escape `\uXXXX` at a position.
fn code_unit(text: &str, at: usize) -> Option<u16> {
    let digits = text.get(at..)?.strip_prefix("\\u")?.get(..4)?;
    u16::from_str_radix(digits, 16).ok()
}

/// The first line of a document that kubectl refuses or splits.
pub(crate) fn line_remark(part: &Part<'_>) -> Option<Remark> {
    if let Some(refusal) = part.refusal {
        return Some(Remark::about_text(part.line, refusal));
    }
    let mut lines = (part.line..).zip(part.text.lines());
    lines.find_map(|(number, line)| Some(Remark::about_text(number, refusal_of_line(line)?)))
}

fn refusal_of_line(line: &str) -> Option<String> {
    if line.starts_with("---") {
        return Some(
            "kubectl refuses a line that begins with --- and is not a separator; indent it".into(),
        );
    }
    if line.starts_with('\t') && matches!(line.trim_start().chars().next(), None | Some('#')) {
        return Some("kubectl can refuse a tab at the start of a line; remove it".into());
    }
    let letter = line.chars().find(|letter| match letter {
        ' '..='~' | '\t' | '\r' => false,
        '\u{2028}' | '\u{2029}' => true,
        letter => letter.is_control(),
    })?;
    let effect = match letter {
        '\u{85}' | '\u{2028}' | '\u{2029}' => "reads a line break at",
        _ => "refuses",
    };
    let code = u32::from(letter);
    Some(format!(
        "kubectl {effect} the character U+{code:04X}; remove it, or write \\u{code:04X} in double quotes"
    ))
}
