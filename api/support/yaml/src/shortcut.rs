//! Reads the syntax that most manifests have, several times faster than the library.
//!
//! That syntax is printable ASCII with mappings and lists, in which each scalar and each pair of
//! brackets ends in its line. The library reads all other documents, so it reports all errors.

use granit_parser::StructureStyle::{Block, Flow};
use granit_parser::{Event, ScalarStyle, StructureStyle};

/// All events of a document are in memory together, so a longer one has no shortcut.
const TEXT_BYTES_MAX: usize = 64 * 1024;
/// The deepest nesting, which bounds the recursion.
const DEPTH_MAX: usize = 32;
/// The longest key that YAML permits.
const KEY_BYTES_MAX: usize = 1024;

/// Returns the library's events for the nodes of a document, each with its line from 1. `None` if
/// the document has any other syntax.
pub(crate) fn events(text: &str) -> Option<Vec<(Event<'_>, usize)>> {
    let is_usual = |byte: u8| matches!(byte, b' '..=b'~' | b'\n');
    if text.len() > TEXT_BYTES_MAX || !text.bytes().all(is_usual) {
        return None;
    }
    let mut reader = Reader {
        later_lines: text.split('\n'),
        line: 0,
        indent: None,
        rest: "",
        depth: 0,
        // A key or a value with its punctuation has about four bytes.
        events: Vec::with_capacity(text.len() / 4),
    };
    reader.next_line()?;
    reader.mapping(reader.indent?)?;
    reader.indent.is_none().then_some(reader.events)
}

/// Each method returns `None` at syntax that it does not know.
struct Reader<'t> {
    later_lines: std::str::Split<'t, char>,
    line: usize,
    /// The indentation of the current line; `None` after the last line.
    indent: Option<usize>,
    /// The unread part of the current line.
    rest: &'t str,
    depth: usize,
    events: Vec<(Event<'t>, usize)>,
}

impl<'t> Reader<'t> {
    /// Reads a mapping whose keys are in this column, until the first line after it.
    fn mapping(&mut self, column: usize) -> Option<()> {
        self.open(Event::MappingStart(Block, 0, None))?;
        loop {
            self.key(Block)?;
            if self.is_at_end_of_line() {
                self.next_line()?;
                match self.indent? {
                    indent if indent >= column && self.is_at_item() => self.list(indent)?,
                    indent if indent > column => self.mapping(indent)?,
                    _ => return None,
                }
            } else {
                self.value(Block)?;
                self.next_line()?;
            }
            if self.indent != Some(column) {
                return self.close_block(Event::MappingEnd, column);
            }
        }
    }

    /// Reads a list whose dashes are in this column, until the first line after it.
    fn list(&mut self, column: usize) -> Option<()> {
        self.open(Event::SequenceStart(Block, 0, None))?;
        while self.indent == Some(column) && self.is_at_item() {
            let item = self.rest[1..].trim_ascii_start();
            let column_of_item = column + self.rest.len() - item.len();
            self.rest = item;
            if scalar(item, Block).is_some_and(|(_, after)| after.starts_with(':')) {
                self.mapping(column_of_item)?;
            } else {
                self.value(Block)?;
                self.next_line()?;
            }
        }
        self.close_block(Event::SequenceEnd, column)
    }

    /// Reads a key and its colon.
    fn key(&mut self, within: StructureStyle) -> Option<()> {
        let (key, after) = scalar(self.rest, within)?;
        let is_short = self.rest.len() - after.len() <= KEY_BYTES_MAX;
        self.events.push((key, self.line));
        self.rest = after.strip_prefix(':')?;
        (is_short && (self.rest.is_empty() || self.rest.starts_with(' '))).then_some(())
    }

    /// Reads a scalar, or brackets with their content.
    fn value(&mut self, within: StructureStyle) -> Option<()> {
        if self.skip('{') {
            self.open(Event::MappingStart(Flow, 0, None))?;
            self.entries_until('}', |reader| {
                reader.key(Flow)?;
                reader.value(Flow)
            })?;
            self.close(Event::MappingEnd);
        } else if self.skip('[') {
            self.open(Event::SequenceStart(Flow, 0, None))?;
            self.entries_until(']', |reader| reader.value(Flow))?;
            self.close(Event::SequenceEnd);
        } else {
            let (value, after) = scalar(self.rest, within)?;
            self.events.push((value, self.line));
            self.rest = after;
        }
        Some(())
    }

    fn entries_until(&mut self, bracket: char, entry: fn(&mut Self) -> Option<()>) -> Option<()> {
        if self.skip(bracket) {
            return Some(());
        }
        loop {
            self.rest = self.rest.trim_ascii_start();
            entry(self)?;
            if !self.skip(',') {
                return self.skip(bracket).then_some(());
            }
        }
    }

    /// Skips spaces, and then this character if it follows.
    fn skip(&mut self, sign: char) -> bool {
        self.rest = self.rest.trim_ascii_start();
        let after = self.rest.strip_prefix(sign);
        self.rest = after.unwrap_or(self.rest);
        after.is_some()
    }

    fn is_at_item(&self) -> bool {
        self.rest.starts_with("- ")
    }

    fn is_at_end_of_line(&self) -> bool {
        let content = self.rest.trim_ascii_start();
        // A comment needs a space before it.
        content.is_empty() || content.starts_with('#') && content.len() < self.rest.len()
    }

    /// Goes from the end of a line to the next content.
    fn next_line(&mut self) -> Option<()> {
        if !self.is_at_end_of_line() {
            return None;
        }
        (self.indent, self.rest) = (None, "");
        for line in self.later_lines.by_ref() {
            self.line += 1;
            let content = line.trim_ascii_start();
            if !content.is_empty() && !content.starts_with('#') {
                (self.indent, self.rest) = (Some(line.len() - content.len()), content);
                break;
            }
        }
        Some(())
    }

    fn open(&mut self, start: Event<'t>) -> Option<()> {
        self.events.push((start, self.line));
        self.depth += 1;
        (self.depth <= DEPTH_MAX).then_some(())
    }

    fn close(&mut self, end: Event<'t>) {
        self.events.push((end, self.line));
        self.depth -= 1;
    }

    fn close_block(&mut self, end: Event<'t>, column: usize) -> Option<()> {
        self.close(end);
        // A line with more indentation continues a scalar, or is a mistake.
        (self.indent <= Some(column)).then_some(())
    }
}

/// Returns the scalar at the start of a text, and the text after it.
fn scalar(text: &str, within: StructureStyle) -> Option<(Event<'_>, &str)> {
    let (style, (content, after)) = match text.bytes().next()? {
        // The second quote of `''` then begins the text after the scalar, which no caller accepts.
        b'\'' => (ScalarStyle::SingleQuoted, text[1..].split_once('\'')?),
        b'"' => {
            let parts = text[1..].split_once('"');
            let parts = parts.filter(|(content, _)| !content.contains('\\'))?;
            (ScalarStyle::DoubleQuoted, parts)
        }
        first if is_ordinary(first) => {
            let end = unquoted_len(text.as_bytes(), within);
            (ScalarStyle::Plain, text.split_at(end))
        }
        _ => return None,
    };
    Some((Event::Scalar(content.into(), style, 0, None), after))
}

/// Whether a character has no meaning in YAML at the start of a scalar, or after a colon.
fn is_ordinary(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || byte == b'/'
}

/// The length of a scalar without quotes, without the spaces after it.
fn unquoted_len(text: &[u8], within: StructureStyle) -> usize {
    let mut len = 0;
    for (at, byte) in text.iter().enumerate() {
        match byte {
            b' ' => {}
            // A comment begins after a space.
            b'#' if at > len => break,
            // The colon of `a:80` or `http://` is text. Any other colon can end a key.
            b':' if !text.get(at + 1).copied().is_some_and(is_ordinary) => break,
            b',' | b'[' | b']' | b'{' | b'}' if within == Flow => break,
            _ => len = at + 1,
        }
    }
    len
}

#[cfg(test)]
mod tests;
