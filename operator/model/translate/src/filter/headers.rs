//! The filters RequestHeaderModifier and ResponseHeaderModifier.

use std::fmt::Display;

use api_snapshot::config::{HeaderChanges, NameValue};
use http::{HeaderName, HeaderValue};
use operator_objects::spec::HeaderModifier;

use crate::problem::Problem;

/// Translates header changes. There can be one action for each name; of equal names in a list, the first is used.
///
/// Rejects names and values that a shard cannot parse, because the shard would reject the whole revision. The schema does not
/// restrict the names to remove.
///
/// Source: gateway-api v1 `HTTPHeaderFilter`.
pub(super) fn header_changes(
    changes: &HeaderModifier,
    at: &dyn Display,
) -> Result<HeaderChanges, Problem> {
    let with_values = changes.set.iter().chain(&changes.add);
    let names = with_values.clone().map(|(name, _)| name);
    for name in names.chain(&changes.remove) {
        if HeaderName::from_bytes(name.as_bytes()).is_err() {
            return Err(Problem::unsupported(format!(
                "{name:?} is not a valid header name; use letters, digits and !#$%&'*+-.^_`|~"
            ))
            .at(at));
        }
    }
    for (name, value) in with_values {
        if HeaderValue::from_str(value).is_err() {
            return Err(Problem::unsupported(format!(
                "the value of header {name} contains invalid characters; use visible ASCII"
            ))
            .at(at));
        }
    }
    let (set, add) = (first_of_equal(&changes.set), first_of_equal(&changes.add));
    let mut remove: Vec<String> = Vec::new();
    for name in changes.remove.iter().map(|name| name.to_ascii_lowercase()) {
        if !remove.contains(&name) {
            remove.push(name);
        }
    }
    let mut names: Vec<&str> = set
        .iter()
        .chain(&add)
        .map(|entry| entry.name.as_str())
        .collect();
    names.extend(remove.iter().map(String::as_str));
    names.sort_unstable();
    if let Some(pair) = names.windows(2).find(|pair| pair[0] == pair[1]) {
        let message = format!("header {} has more than one action; keep one", pair[0]);
        return Err(Problem::unsupported(message).at(at));
    }
    Ok(HeaderChanges { set, add, remove })
}

/// The entries without those whose name occurs before.
fn first_of_equal(list: &[(String, String)]) -> Vec<NameValue> {
    let mut entries: Vec<NameValue> = Vec::with_capacity(list.len());
    for (name, value) in list {
        let is_equal = |entry: &NameValue| entry.name.eq_ignore_ascii_case(name);
        if !entries.iter().any(is_equal) {
            entries.push(NameValue {
                name: name.to_ascii_lowercase(),
                value: value.clone(),
            });
        }
    }
    entries
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    fn pairs(list: &[(&str, &str)]) -> Vec<(String, String)> {
        list.iter()
            .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()))
            .collect()
    }

    #[test]
    fn the_first_of_several_equal_header_names_is_used() {
        let changes = HeaderModifier {
            set: pairs(&[("X-One", "first"), ("x-one", "second"), ("x-two", "other")]),
            add: Vec::new(),
            remove: vec!["X-Gone".into(), "x-gone".into()],
        };
        let changes = header_changes(&changes, &"here").unwrap();
        let set: Vec<_> = changes
            .set
            .iter()
            .map(|one| (one.name.as_str(), one.value.as_str()))
            .collect();
        assert_eq!(set, [("x-one", "first"), ("x-two", "other")]);
        assert_eq!(changes.remove, ["x-gone"]);
    }

    #[test]
    fn names_and_values_that_a_shard_cannot_parse_are_rejected() {
        for name in ["", "x-debug ", "X Foo", "caf\u{e9}", "x:y"] {
            let changes = HeaderModifier {
                remove: vec!["x-good".into(), name.into()],
                ..HeaderModifier::default()
            };
            let problem = header_changes(&changes, &"here").unwrap_err();
            assert!(
                problem
                    .to_string()
                    .starts_with(&format!("here: {name:?} is not a valid header name")),
                "{}",
                problem.to_string()
            );
        }
        let changes = HeaderModifier {
            add: pairs(&[("x-one", "a\nb")]),
            ..HeaderModifier::default()
        };
        let problem = header_changes(&changes, &"here").unwrap_err();
        assert!(
            problem.to_string().contains("header x-one"),
            "{}",
            problem.to_string()
        );
    }

    #[test]
    fn two_actions_for_one_header_are_rejected() {
        let changes = HeaderModifier {
            set: pairs(&[("x-one", "a")]),
            add: pairs(&[("X-One", "b")]),
            remove: Vec::new(),
        };
        let problem = header_changes(&changes, &"here").unwrap_err();
        assert_eq!(
            problem.to_string(),
            "here: header x-one has more than one action; keep one"
        );
    }
}
