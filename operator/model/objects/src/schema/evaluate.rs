//! Evaluates the rules of a schema for a value.

use std::fmt::Write as _;

use api::Problem;
use serde_json::Value;

use super::RESERVED;
use super::node::Node;
use super::rule::{Rule, with_functions};

/// The name of a property as rules write it.
fn escaped_name(name: &str) -> String {
    if RESERVED.contains(&name) {
        return format!("__{name}__");
    }
    name.replace("__", "__underscores__")
        .replace('.', "__dot__")
        .replace('-', "__dash__")
        .replace('/', "__slash__")
}

impl Node {
    /// A value with the names that rules use: properties have escaped names, keys of maps are unchanged. As in Kubernetes, a null property is absent.
    pub(super) fn escaped(&self, value: &Value) -> Value {
        match value {
            Value::Object(fields) => fields
                .iter()
                .filter(|(name, value)| !(value.is_null() && self.properties.contains_key(*name)))
                .map(|(name, value)| match self.properties.get(name) {
                    Some(node) => (escaped_name(name), node.escaped(value)),
                    None => {
                        let value = self
                            .additional
                            .as_ref()
                            .map_or_else(|| value.clone(), |node| node.escaped(value));
                        (name.clone(), value)
                    }
                })
                .collect::<serde_json::Map<_, _>>()
                .into(),
            Value::Array(items) => match &self.items {
                Some(node) => items
                    .iter()
                    .map(|item| node.escaped(item))
                    .collect::<Vec<_>>()
                    .into(),
                None => value.clone(),
            },
            other => other.clone(),
        }
    }

    /// Evaluates the rules of this node and of its children. `value` must be valid by the rest of the schema.
    pub(super) fn evaluate(
        &self,
        value: &Value,
        field: &mut String,
        violations: &mut Vec<Problem>,
    ) {
        if value.is_null() {
            return;
        }
        let is_met = |rule: &Rule| rule.shortcut(value) == Some(true);
        if !self.rules.iter().all(is_met)
            && let Ok(own) = cel::to_value(self.escaped(value))
        {
            with_functions(|context| {
                context.add_variable_from_value("self", own);
                for rule in &self.rules {
                    if rule.holds(context) == Some(false) {
                        violations.push(Problem::invalid(rule.message.clone()).at(&field));
                    }
                }
            });
        }
        let length = field.len();
        match value {
            Value::Object(fields) => {
                for (name, value) in fields {
                    let Some(node) = self.properties.get(name).or(self.additional.as_deref())
                    else {
                        continue;
                    };
                    if !field.is_empty() {
                        field.push('.');
                    }
                    field.push_str(name);
                    node.evaluate(value, field, violations);
                    field.truncate(length);
                }
            }
            Value::Array(items) => {
                let Some(node) = &self.items else { return };
                for (position, value) in items.iter().enumerate() {
                    let _ = write!(field, "[{position}]"); // writing to a String cannot fail
                    node.evaluate(value, field, violations);
                    field.truncate(length);
                }
            }
            _ => {}
        }
    }
}
