//! `allOf`, `anyOf`, `oneOf` and `not`.

use api::Problem;
use serde_json::Value;

use super::node::Node;

impl Node {
    /// Validates a value by the combined schemas of this node.
    pub(super) fn validate_combined(
        &self,
        value: &Value,
        field: &mut String,
        violations: &mut Vec<Problem>,
    ) {
        for part in &self.all_of {
            part.validate(value, field, violations);
        }
        if !self.any_of.is_empty() {
            let (matched, failures) = validate_each(&self.any_of, value, field);
            if matched == 0 {
                violations.extend(summary(failures));
            }
        }
        if !self.one_of.is_empty() {
            let (matched, failures) = validate_each(&self.one_of, value, field);
            match matched {
                0 => violations.extend(summary(failures)),
                1 => {}
                _ => violations.push(
                    Problem::invalid("matches several schemas of which only one is allowed")
                        .at(&field),
                ),
            }
        }
        if let Some(not) = &self.not {
            let mut failures = Vec::new();
            not.validate(value, field, &mut failures);
            if failures.is_empty() {
                violations.push(Problem::invalid(format!("must not be {value}")).at(&field));
            }
        }
    }
}

/// The number of schemas that a value matches, and the violations of each of the others.
fn validate_each(
    schemas: &[Node],
    value: &Value,
    field: &mut String,
) -> (usize, Vec<Vec<Problem>>) {
    let mut failures = Vec::new();
    for schema in schemas {
        let mut violations = Vec::new();
        schema.validate(value, field, &mut violations);
        if !violations.is_empty() {
            failures.push(violations);
        }
    }
    (schemas.len() - failures.len(), failures)
}

/// The violations to report for a value that matches no schema: all messages if they are about one field, otherwise those of
/// the schema with the fewest violations.
fn summary(failures: Vec<Vec<Problem>>) -> Vec<Problem> {
    if let [[first], rest @ ..] = failures
        .iter()
        .map(Vec::as_slice)
        .collect::<Vec<_>>()
        .as_slice()
        && rest
            .iter()
            .all(|one| one.len() == 1 && one[0].field == first.field)
    {
        let mut messages: Vec<&str> = vec![&first.text];
        messages.extend(rest.iter().map(|one| one[0].text.as_str()));
        messages.dedup();
        return vec![Problem::invalid(messages.join(", and ")).at(first.field.outer())];
    }
    failures
        .into_iter()
        .min_by_key(Vec::len)
        .unwrap_or_default()
}
