//! Splits a manifest file into documents.

mod document;
mod lines;

use serde_json::Value;

pub use self::document::is_dns_subdomain;
pub(crate) use self::document::similar_kind;
pub use self::document::{Document, Fragment, ManifestError, Provenance};
pub use self::lines::FieldLines;

/// Splits a file into objects: YAML with any number of documents, JSON, and Lists.
///
/// An invalid document is an error of its own and does not affect the others: a YAML syntax error ends at the next `---`.
pub fn parse(text: &str) -> Vec<Result<Document, ManifestError>> {
    let mut found = Vec::new();
    for (first_line, part) in split(text) {
        let value = match value(part) {
            Ok(value) => value,
            Err(error) => {
                found.push(Err(ManifestError {
                    line: first_line + error.line - 1,
                    ..error
                }));
                continue;
            }
        };
        // Skips comments and empty lines before the content.
        let before = part.lines().position(|line| {
            let line = line.trim();
            !line.is_empty() && !line.starts_with('#')
        });
        let line = first_line + before.unwrap_or_default();
        match value {
            Value::Null => {} // only comments
            Value::Object(mut list) if is_list(&list) => {
                let items = match list.remove("items") {
                    Some(Value::Array(items)) => items,
                    _ => Vec::new(),
                };
                found.extend(items.into_iter().enumerate().map(|(position, item)| {
                    Document::new(line, item).map_err(|error| ManifestError {
                        message: format!("items[{position}]: {}", error.message),
                        ..error
                    })
                }));
            }
            object => found.push(Document::new(line, object)),
        }
    }
    found
}

/// Largest number of nodes in one YAML document: aliases can expand a small file to a large one. Enough for a List of 20,000
/// routes.
const NODES_MAX: usize = 2_000_000;

/// Parses one YAML or JSON document. The line of an error is relative to the document.
fn value(document: &str) -> Result<Value, ManifestError> {
    let mut budget = serde_saphyr::budget::Budget::default();
    budget.max_nodes = NODES_MAX;
    budget.max_events = 2 * NODES_MAX;
    let mut options = serde_saphyr::Options::default();
    options.budget = Some(budget);
    serde_saphyr::from_str_with_options(document, options).map_err(|error| {
        let text = error.to_string();
        let text = text.lines().next().unwrap_or_default();
        let text = text.strip_prefix("error: ").unwrap_or(text);
        let (line, message) = match error.location() {
            Some(at) => {
                // The message repeats the position, relative to the document, and names an option of the library.
                let position = format!("line {} column {}: ", at.line(), at.column());
                let text = text.strip_prefix(&position).unwrap_or(text);
                let text = text.split(", set DuplicateKeyPolicy").next();
                let text = text.unwrap_or_default();
                (
                    at.line() as usize,
                    format!("column {}: {text}", at.column()),
                )
            }
            None => (1, text.to_owned()),
        };
        let (line, message) = tab_error(document, line, &message).unwrap_or((line, message));
        ManifestError {
            line,
            message,
            fragment: None,
        }
    })
}

/// The parser reports a tab at the value before it, which can be in an earlier line.
fn tab_error(document: &str, line: usize, message: &str) -> Option<(usize, String)> {
    let is_about_tab = message
        .split([' ', ','])
        .any(|word| matches!(word, "tab" | "tabs"));
    let mut lines = (1..).zip(document.lines()).skip(line.saturating_sub(1));
    let (line, _) =
        lines.find(|(_, text)| is_about_tab && text.trim_start_matches(' ').starts_with('\t'))?;
    Some((line, "a tab indents this line; use spaces".into()))
}

/// Splits a file at `---` into documents with their first line. Leaves out those that contain only comments and directives
/// (`%YAML`). Text behind `---` on the same line belongs to the document that follows.
fn split(text: &str) -> Vec<(usize, &str)> {
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    let mut parts = Vec::new();
    let (mut start, mut start_line, mut offset) = (0, 1, 0);
    for (number, line) in text.split_inclusive('\n').enumerate() {
        let behind = line.strip_prefix("---");
        if behind.is_some_and(|rest| rest.is_empty() || rest.starts_with([' ', '\t', '\r', '\n'])) {
            parts.push((start_line, &text[start..offset]));
            start = offset + 3;
            start_line = number + 1;
        }
        offset += line.len();
    }
    parts.push((start_line, &text[start..]));
    parts.retain(|(_, part)| {
        let mut lines = part.lines().map(str::trim).filter(|line| !line.is_empty());
        lines.any(|line| !line.starts_with(['#', '%']))
    });
    parts
}

fn is_list(fields: &serde_json::Map<String, Value>) -> bool {
    let kind = fields.get("kind").and_then(Value::as_str);
    kind.is_some_and(|kind| kind.ends_with("List"))
        && fields.get("items").is_some_and(Value::is_array)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    #[test]
    fn an_invalid_document_does_not_affect_the_others() {
        let text = "apiVersion: v1\nkind: Service\nmetadata: {name: a}\n---\n# nothing\n---\nfoo: [\n---\n{\"apiVersion\":\"v1\",\"kind\":\"Namespace\",\"metadata\":{\"name\":\"b\"}}\n---\nkind: Service\n";
        let found = parse(text);
        assert_eq!(found.len(), 4);
        assert_eq!(found[0].as_ref().unwrap().namespace, "default");
        assert!(found[1].as_ref().unwrap_err().line >= 7);
        assert_eq!(found[2].as_ref().unwrap().namespace, "");
        assert_eq!(
            found[3].as_ref().unwrap_err().to_string(),
            "line 11: apiVersion and kind are required"
        );
    }

    #[test]
    fn a_tab_is_reported_in_its_own_line() {
        for text in [
            "a: 1\n---\nb:\n  c: d\n\te: f\n",
            "a: 1\n---\nb:\n  c:\n\te: f\n",
        ] {
            let error = parse(text).remove(1).unwrap_err();
            assert_eq!(
                error.to_string(),
                "line 5: a tab indents this line; use spaces"
            );
        }
    }

    #[test]
    fn a_list_becomes_its_items() {
        let text = "apiVersion: v1\nkind: List\nitems:\n- {apiVersion: v1, kind: Secret, metadata: {name: x, namespace: ns}}\n- {apiVersion: v1, kind: Secret, metadata: {name: Upper}}\n";
        let found = parse(text);
        assert_eq!(found[0].as_ref().unwrap().key().to_string(), "Secret ns/x");
        assert!(
            found[1]
                .as_ref()
                .unwrap_err()
                .message
                .contains("metadata.name \"Upper\" is not a valid DNS name")
        );
    }
}
