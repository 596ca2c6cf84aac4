//! Finds the line of the field that a message is about.

use std::collections::BTreeMap;

use api::ObjectKey;
use serde_saphyr::granit_parser::{Event, Parser};

/// Nesting up to which fields are found. It bounds the length of their paths.
const DEPTH_MAX: usize = 16;
/// Fields with a longer name are not found, for the same reason.
const NAME_BYTES_MAX: usize = 64;

/// The lines of the fields in a file. A document is parsed only if it has a problem, and only once.
pub struct FieldLines<'t> {
    /// The first line and the text of each document.
    documents: Vec<(usize, &'t str)>,
    parsed: BTreeMap<usize, Fields>,
}

#[derive(Default)]
struct Fields {
    /// By path, such as `.spec.rules[0]`; from 1.
    lines: BTreeMap<String, usize>,
    /// In a List, the paths of the items with a name.
    items: BTreeMap<String, Vec<String>>,
    /// The kinds and namespaces of these items, by the paths of these fields.
    values: BTreeMap<String, String>,
}

/// A mapping or sequence that has not ended yet.
struct Open {
    path: String,
    /// Number of its nodes so far. Keys count too.
    nodes: usize,
    /// In a mapping, the last key.
    key: Option<String>,
}

impl<'t> FieldLines<'t> {
    /// For the text of a file.
    pub fn new(text: &'t str) -> Self {
        Self {
            documents: super::split(text),
            parsed: BTreeMap::new(),
        }
    }

    /// The line of the first field path in a message about an object, such as `spec.rules[0].name`. For a missing field, it is the line of
    /// the closest parent. `line` is any line of the object's document, and the result if the message names no field.
    pub fn of(&mut self, line: usize, object: &ObjectKey, message: &str) -> usize {
        let count = self.documents.partition_point(|(first, _)| *first <= line);
        let Some(&(first, text)) = self.documents[..count].last() else {
            return line;
        };
        let fields = self
            .parsed
            .entry(first)
            .or_insert_with(|| Fields::read(text));
        let mut path = fields.item(object).unwrap_or_default().to_owned();
        if let Some(field) = field_path(message) {
            path = format!("{path}.{field}");
        }
        let ends = path.rmatch_indices(['.', '[']).map(|(at, _)| at);
        let mut paths = [path.len()].into_iter().chain(ends).map(|end| &path[..end]);
        let found = paths.find_map(|path| fields.lines.get(path));
        found.map_or(line, |found| first + found - 1)
    }
}

fn field_path(message: &str) -> Option<&str> {
    let mut words = message.split(' ');
    // Other words before a colon are not fields, but they are not found either.
    let at_start = words.clone().next().and_then(|word| word.strip_suffix(':'));
    let is_path = |word: &&str| word.starts_with("spec.") || word.starts_with("metadata.");
    at_start.or_else(|| Some(words.find(is_path)?.trim_end_matches([':', ',', ';'])))
}

impl Fields {
    fn read(text: &str) -> Self {
        let (mut fields, mut open) = (Self::default(), Vec::<Open>::new());
        for (event, span) in Parser::new_from_str(text).map_while(Result::ok) {
            let scalar = match &event {
                Event::Scalar(text, ..) => text,
                Event::MappingStart(..) | Event::SequenceStart(..) | Event::Alias(_) => "",
                Event::MappingEnd | Event::SequenceEnd => {
                    open.pop();
                    continue;
                }
                _ => continue,
            };
            let is_too_deep = open.len() > DEPTH_MAX;
            let mut path = String::new();
            if let Some(parent) = open.last_mut().filter(|_| !is_too_deep) {
                let is_value = parent.key.is_some() && parent.nodes % 2 == 1;
                if let Some(key) = parent.key.as_mut().filter(|_| !is_value) {
                    *key = scalar.chars().take(NAME_BYTES_MAX).collect();
                }
                path = match &parent.key {
                    Some(key) => format!("{}.{key}", parent.path),
                    None => format!("{}[{}]", parent.path, parent.nodes),
                };
                parent.nodes += 1;
                if is_value {
                    fields.note_identity(&path, scalar);
                } else {
                    fields
                        .lines
                        .entry(path.clone())
                        .or_insert(span.start.line());
                }
            }
            let key = match event {
                Event::MappingStart(..) => Some(String::new()),
                Event::SequenceStart(..) => None,
                _ => continue,
            };
            open.push(Open {
                path,
                nodes: 0,
                key,
            });
        }
        fields
    }

    fn note_identity(&mut self, path: &str, value: &str) {
        let Some(end) = path.find(']').filter(|_| path.starts_with(".items[")) else {
            return;
        };
        match path.split_at(end + 1) {
            (item, ".metadata.name") => self
                .items
                .entry(value.into())
                .or_default()
                .push(item.into()),
            (_, ".kind" | ".metadata.namespace") => {
                self.values.insert(path.into(), value.into());
            }
            _ => {}
        }
    }

    /// The path of an object in a List.
    fn item(&self, object: &ObjectKey) -> Option<&str> {
        let agrees = |item: &str, field: &str, wanted: &str| {
            let value = self.values.get(&format!("{item}.{field}"));
            value.is_none_or(|value| value.eq_ignore_ascii_case(wanted))
        };
        let mut items = self.items.get(&object.name)?.iter().map(String::as_str);
        items.find(|item| {
            agrees(item, "kind", &object.kind)
                && agrees(item, "metadata.namespace", &object.namespace)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_gets_the_line_of_its_field() {
        let text = "a: 1\n---\n# route\nkind: HTTPRoute\nspec:\n  rules:\n  - name: a\n  - name: b\n    backendRefs: [{name: c},\n      {name: d}]\n\
                    ---\nkind: List\nitems:\n- {kind: Service, metadata: {name: r}}\n- kind: HTTPRoute\n  metadata: {name: r}\n  spec: {}\n";
        let (mut lines, route) = (FieldLines::new(text), api::Kind::HttpRoute.object("a", "r"));
        for (document, message, expected) in [
            (
                4,
                "spec.rules[1].backendRefs: unknown field; spec.rules[0]: x",
                9,
            ),
            (4, "spec.rules[1].backendRefs[1].port: is required", 10),
            (4, "Dropped Rule 1: spec.rules[1].matches[0]: x", 8),
            (4, "no field", 4),
            (12, "spec.rules: x", 17),
            (12, "no field", 15),
        ] {
            assert_eq!(lines.of(document, &route, message), expected, "{message}");
        }
    }
}
