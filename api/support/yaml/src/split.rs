//! Splits a file into documents before they are parsed, so that a syntax error affects only one.
//!
//! Source: k8s.io/apimachinery, `YAMLOrJSONDecoder` and `YAMLReader`.

use serde::de::IgnoredAny;

/// The text of one document.
#[derive(Debug, Clone, Copy)]
pub struct Part<'t> {
    /// Its first line in the file, from 1.
    pub line: usize,
    pub(crate) text: &'t str,
    /// Whether kubectl reads it with its parser for JSON.
    pub(crate) is_json: bool,
    /// Why kubectl does not get to this document, if so.
    pub(crate) refusal: Option<&'static str>,
}

impl Part<'_> {
    /// Its bytes in `file`, the text that was given to [`split`]: with its comments, without separators.
    pub fn range_in(&self, file: &str) -> std::ops::Range<usize> {
        let start = self.text.as_ptr().addr() - file.as_ptr().addr();
        start..start + self.text.len()
    }

    /// Whether it is JSON that must stay JSON.
    pub fn is_json(&self) -> bool {
        self.is_json
    }
}

/// The documents of a file: JSON values in a row, then YAML with `---` between documents. Leaves out those that have only comments.
pub fn split(text: &str) -> impl Iterator<Item = Part<'_>> {
    let rest = text.trim_start_matches('\u{feff}');
    Parts {
        rest,
        line: 1,
        json_values: rest.trim_start().starts_with('{').then_some(0),
        refusal: None,
    }
}

/// Whether a file has no documents.
pub fn is_blank(text: &str) -> bool {
    split(text).next().is_none()
}

struct Parts<'t> {
    rest: &'t str,
    line: usize,
    /// The number of JSON values so far. `None` once the text is not JSON.
    json_values: Option<usize>,
    /// For the next document.
    refusal: Option<&'static str>,
}

impl<'t> Iterator for Parts<'t> {
    type Item = Part<'t>;

    fn next(&mut self) -> Option<Part<'t>> {
        if let Some(count) = self.json_values.take() {
            if let Some(part) = self.json() {
                self.json_values = Some(count + 1);
                return Some(part);
            }
            self.refusal = (count > 1).then_some(
                "kubectl refuses YAML after several JSON objects; put a line --- between all objects",
            );
        }
        while !self.rest.is_empty() {
            let (line, refusal) = (self.line, self.refusal.take());
            let whole = self.yaml().trim_start_matches('\u{feff}');
            let text = without_directives(whole);
            if has_content(text) {
                return Some(Part {
                    line,
                    text,
                    is_json: false,
                    refusal,
                });
            }
            let of_directive = (text.len() < whole.len()).then_some(
                "kubectl refuses the line with %YAML or %TAG before this document; remove it",
            );
            self.refusal = self.refusal.or(refusal).or(of_directive);
        }
        None
    }
}

impl<'t> Parts<'t> {
    fn json(&mut self) -> Option<Part<'t>> {
        let start = self.rest.len() - self.rest.trim_ascii_start().len();
        if !self.rest[start..].starts_with(['{', '[', 'n']) {
            return None;
        }
        let mut values = serde_json::Deserializer::from_str(self.rest).into_iter::<IgnoredAny>();
        values.next()?.ok()?;
        let end = values.byte_offset();
        self.take(start);
        Some(Part {
            line: self.line,
            text: self.take(end - start),
            is_json: true,
            refusal: None,
        })
    }

    /// Returns the text up to the next separator, and skips the separator.
    fn yaml(&mut self) -> &'t str {
        let mut end = 0;
        for line in self.rest.split_inclusive('\n') {
            if let Some(behind) = line.strip_prefix("---") {
                let content = behind.trim_start();
                let is_alone = content.is_empty() || content.starts_with('#');
                if is_alone || behind.starts_with([' ', '\t', '\r']) {
                    let text = self.take(end);
                    self.take(if is_alone { line.len() } else { "---".len() });
                    self.refusal = (!is_alone)
                        .then_some("kubectl refuses text after ---; move it to the next line");
                    return text;
                }
            }
            end += line.len();
        }
        self.take(end)
    }

    fn take(&mut self, bytes: usize) -> &'t str {
        let (taken, rest) = self.rest.split_at(bytes);
        self.line += taken.matches('\n').count();
        self.rest = rest;
        taken
    }
}

/// Removes the directives at the end. They belong to the next document, on which they have no effect in kubectl.
fn without_directives(text: &str) -> &str {
    let (mut end, mut start) = (text.len(), text.len());
    for line in text.split_inclusive('\n').rev() {
        start -= line.len();
        if line.starts_with("%YAML") || line.starts_with("%TAG") {
            end = start;
        } else if has_content(line) {
            break;
        }
    }
    &text[..end]
}

fn has_content(text: &str) -> bool {
    let mut lines = text.split(['\n', '\r', '\u{85}']).map(str::trim_ascii);
    lines.any(|line| !line.is_empty() && !line.starts_with('#'))
}
