//! Finds the line of a field.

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

    /// The line of a field of an object, or of its closest parent if it is missing. `line` is any line of the object, and the result
    /// without a field.
    pub fn of(&mut self, line: usize, path: &str) -> usize {
        let count = self.parts.partition_point(|part| part.line <= line);
        let Some(part) = self.parts[..count].last().filter(|_| !path.is_empty()) else {
            return line;
        };
        let tree = self.parsed.entry(count).or_insert_with(|| {
            Tree::parse(part, Scalars::Verbatim, &mut Budget::default()).unwrap_or_default()
        });
        tree.line_of_field(line, path).unwrap_or(line)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_field_gets_its_line_or_that_of_its_parent() {
        let text = "a: 1\n---\n# route\nkind: HTTPRoute\nspec:\n  rules:\n  - name: a\n  - name: b\n    backendRefs: [{name: c},\n      {name: d}]\n\
                    ---\nkind: List\nitems:\n- {kind: Service, metadata: {name: r}}\n- kind: HTTPRoute\n  metadata: {name: r}\n  spec: {}\n";
        let mut lines = FieldLines::new(text);
        for (document, field, expected) in [
            (4, "spec.rules[1].backendRefs", 9),
            (4, "spec.rules[1].backendRefs[1].port", 10),
            (4, "spec.rules[1].matches[0]", 8),
            (4, "", 4),
            (15, "spec.rules", 17),
            (15, "", 15),
            (15, "metadata[name]", 16),
        ] {
            assert_eq!(lines.of(document, field), expected, "{field}");
        }
    }
}
