//! Finds the line of the field that a message is about.

use std::collections::BTreeMap;

use api_yaml::{Budget, Part, Scalars, Tree};

/// The lines of the fields in a file. A document is parsed only if it has a problem, and only once.
pub struct FieldLines<'t> {
    parts: Vec<Part<'t>>,
    /// By position in `parts`.
    parsed: BTreeMap<usize, Tree>,
}

impl<'t> FieldLines<'t> {
    /// For the text of a file.
    pub fn new(text: &'t str) -> Self {
        Self {
            parts: api_yaml::split(text).collect(),
            parsed: BTreeMap::new(),
        }
    }

    /// The line of the first field path in a message about an object, such as `spec.rules[0].name`. For a missing field, it is the line of
    /// the closest parent. `line` is any line of the object, and the result if the message names no field.
    pub fn of(&mut self, line: usize, message: &str) -> usize {
        let count = self.parts.partition_point(|part| part.line <= line);
        let (Some(part), Some(path)) = (self.parts[..count].last(), field_path(message)) else {
            return line;
        };
        let tree = self.parsed.entry(count).or_insert_with(|| {
            Tree::parse(part, Scalars::Verbatim, &mut Budget::default()).unwrap_or_default()
        });
        tree.line_of_field(line, path).unwrap_or(line)
    }
}

fn field_path(message: &str) -> Option<&str> {
    let mut words = message.split(' ');
    // Other words before a colon are not fields, but they are not found either.
    let at_start = words.clone().next().and_then(|word| word.strip_suffix(':'));
    let is_path = |word: &&str| word.starts_with("spec.") || word.starts_with("metadata.");
    at_start.or_else(|| Some(words.find(is_path)?.trim_end_matches([':', ',', ';'])))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_gets_the_line_of_its_field() {
        let text = "a: 1\n---\n# route\nkind: HTTPRoute\nspec:\n  rules:\n  - name: a\n  - name: b\n    backendRefs: [{name: c},\n      {name: d}]\n\
                    ---\nkind: List\nitems:\n- {kind: Service, metadata: {name: r}}\n- kind: HTTPRoute\n  metadata: {name: r}\n  spec: {}\n";
        let mut lines = FieldLines::new(text);
        for (document, message, expected) in [
            (
                4,
                "spec.rules[1].backendRefs: unknown field; spec.rules[0]: x",
                9,
            ),
            (4, "spec.rules[1].backendRefs[1].port: is required", 10),
            (4, "Dropped Rule 1: spec.rules[1].matches[0]: x", 8),
            (4, "no field", 4),
            (15, "spec.rules: x", 17),
            (15, "no field", 15),
            (15, "metadata[name]: x", 16),
        ] {
            assert_eq!(lines.of(document, message), expected, "{message}");
        }
    }
}
