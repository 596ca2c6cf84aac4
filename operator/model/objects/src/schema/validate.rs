//! Validation of values: types, required and unknown fields, enums, patterns, bounds, unique items.

use std::fmt::Write as _;

use api::Problem;
use serde_json::{Map, Value};

use super::node::Node;
use crate::abridge::abridge;
use crate::hint::hint;

/// Violations that one object can have. Validation stops there.
pub(super) const VIOLATIONS_MAX: usize = 8;

/// Largest length of a value in a message, bytes.
const QUOTE_BYTES_MAX: usize = 120;

impl Node {
    /// Validates a value. `field` is its path.
    pub(super) fn validate(
        &self,
        value: &Value,
        field: &mut String,
        violations: &mut Vec<Problem>,
    ) {
        if violations.len() >= VIOLATIONS_MAX {
            return;
        }
        let mut fail = |message: String| {
            violations.push(Problem::invalid(message).at(&field));
        };
        if value.is_null() {
            if !self.nullable {
                fail("must not be null; leave the field out".into());
            }
            return;
        }
        if !self.has_type(value) {
            let expected = if self.int_or_string {
                "integer or string"
            } else {
                self.value_type.as_deref().unwrap_or("value")
            };
            fail(format!(
                "must be of type {expected}, but is {}{}",
                type_of(value),
                self.example()
            ));
            return;
        }
        if !self.enum_values.is_empty() && !self.enum_values.contains(value) {
            let supported: Vec<String> = self.enum_values.iter().map(plain).collect();
            fail(format!(
                "unsupported value {}; use {}",
                abridge(&value.to_string(), QUOTE_BYTES_MAX),
                alternatives(&supported)
            ));
            return;
        }
        match value {
            Value::String(text) => self.string(text, &mut fail),
            Value::Number(number) => self.number(number.as_f64().unwrap_or_default(), &mut fail),
            Value::Array(items) => self.array(items, field, violations),
            Value::Object(fields) => self.object(fields, field, violations),
            _ => {}
        }
        if let Some(message) = self.format.and_then(|format| format.violation(value)) {
            violations.push(Problem::invalid(message).at(&field));
        }
        self.validate_combined(value, field, violations);
    }

    /// The end of a message about a value whose pattern is hard to read.
    fn example(&self) -> &'static str {
        match self.pattern().map(ToString::to_string).as_deref() {
            Some("^([0-9]{1,5}(h|m|s|ms)){1,4}$") => "; write a duration such as 60s or 24h",
            Some(pattern) if pattern.starts_with("^[0-9a-fA-F:.]{2,45}") => {
                "; write one range in each item, such as 10.0.0.0/8"
            }
            Some("^/[!$-;=?-Z_a-z~]*$") => {
                "; write only the path and the query, and name the Service in backendRef"
            }
            Some(pattern) if pattern.ends_with("(Ki|Mi|Gi)?$") => {
                "; write a size such as 512, 64Ki or 10Mi"
            }
            Some(pattern) if pattern.starts_with(r"^(\*\.)?[a-z0-9]") => {
                "; write one name in lower case and without a port, such as shop.example.com or *.example.com"
            }
            _ => "",
        }
    }

    fn has_type(&self, value: &Value) -> bool {
        if self.int_or_string {
            return value.is_i64() || value.is_u64() || value.is_string();
        }
        match self.value_type.as_deref() {
            Some("string") => value.is_string(),
            Some("integer") => {
                value.is_i64() || value.is_u64() || value.as_f64().is_some_and(|n| n.fract() == 0.0)
            }
            Some("number") => value.is_number(),
            Some("boolean") => value.is_boolean(),
            Some("array") => value.is_array(),
            Some("object") => value.is_object(),
            _ => true,
        }
    }

    fn number(&self, number: f64, fail: &mut impl FnMut(String)) {
        let is_below = |least: f64| number < least || self.is_minimum_excluded && number == least;
        if let Some(least) = self.minimum.filter(|least| is_below(*least)) {
            fail(format!("{number} is below the minimum {least}"));
        }
        let is_above = |most: f64| number > most || self.is_maximum_excluded && number == most;
        if let Some(most) = self.maximum.filter(|most| is_above(*most)) {
            fail(format!("{number} is above the maximum {most}"));
        }
    }

    fn string(&self, text: &str, fail: &mut impl FnMut(String)) {
        let length = text.chars().count() as u64;
        if let Some(least) = self.min_length.filter(|least| length < *least) {
            fail(format!(
                "has {length} characters; at least {least} are needed"
            ));
        }
        if let Some(most) = self.max_length.filter(|most| length > *most) {
            fail(format!(
                "has {length} characters; at most {most} are allowed"
            ));
        }
        if let Some(pattern) = self.pattern().filter(|pattern| !pattern.is_match(text)) {
            let text = abridge(text, QUOTE_BYTES_MAX);
            fail(format!(
                "{text:?} does not match {pattern}{}",
                self.example()
            ));
        }
    }

    fn array(&self, items: &[Value], field: &mut String, violations: &mut Vec<Problem>) {
        let count = items.len() as u64;
        let mut fail = |message: String| {
            violations.push(Problem::invalid(message).at(&field));
        };
        if let Some(least) = self.min_items.filter(|least| count < *least) {
            fail(format!("has {count} items; at least {least} are needed"));
        }
        if let Some(most) = self.max_items.filter(|most| count > *most) {
            fail(format!("has {count} items; at most {most} are allowed"));
        }
        if count > 1 && (self.is_set || !self.map_keys.is_empty()) {
            let identity = |item: &Value| -> String {
                if self.is_set {
                    return item.to_string();
                }
                let parts: Vec<Value> = self
                    .map_keys
                    .iter()
                    .map(|key| item.get(key).cloned().unwrap_or(Value::Null))
                    .collect();
                Value::Array(parts).to_string()
            };
            let mut seen = std::collections::BTreeSet::new();
            for (position, item) in items.iter().enumerate() {
                if !seen.insert(identity(item)) {
                    let by = if self.is_set {
                        String::new()
                    } else {
                        format!(" by {}", self.map_keys.join(", "))
                    };
                    fail(format!("item {position} is a duplicate{by}"));
                }
            }
        }
        let Some(node) = &self.items else { return };
        let length = field.len();
        for (position, item) in items.iter().enumerate() {
            let _ = write!(field, "[{position}]"); // writing to a String cannot fail
            node.validate(item, field, violations);
            field.truncate(length);
        }
    }

    fn object(
        &self,
        fields: &Map<String, Value>,
        field: &mut String,
        violations: &mut Vec<Problem>,
    ) {
        let count = fields.len() as u64;
        let at = |field: &str, name: &str| {
            if field.is_empty() {
                name.to_owned()
            } else {
                format!("{field}.{name}")
            }
        };
        for name in self
            .required
            .iter()
            .filter(|name| !fields.contains_key(*name))
        {
            violations.push(Problem::invalid("is required").at(at(field, name)));
        }
        if let Some(least) = self.min_properties.filter(|least| count < *least) {
            violations.push(Problem::invalid(format!("needs at least {least} fields")).at(&field));
        }
        if let Some(most) = self.max_properties.filter(|most| count > *most) {
            violations.push(
                Problem::invalid(format!("has {count} fields; at most {most} are allowed"))
                    .at(&field),
            );
        }
        // The API server validates `metadata` itself, not by the schema.
        let is_root = field.is_empty();
        let length = field.len();
        for (name, value) in fields {
            if is_root && name == "metadata" {
                continue;
            }
            let Some(node) = self.properties.get(name).or(self.additional.as_deref()) else {
                let is_untyped = self.properties.is_empty() && self.value_type.is_none();
                if !(self.preserves_unknown || self.is_partial || is_untyped) {
                    violations.push(Problem::invalid(self.unknown(name)).at(at(field, name)));
                }
                continue;
            };
            if !field.is_empty() {
                field.push('.');
            }
            field.push_str(name);
            node.validate(value, field, violations);
            field.truncate(length);
        }
    }

    fn unknown(&self, name: &str) -> String {
        match hint(name, self.properties.keys().map(String::as_str)) {
            Some(similar) => format!("unknown field; did you mean {similar}?"),
            None => {
                let names: Vec<&str> = self.properties.keys().map(String::as_str).collect();
                format!("unknown field; use one of {}", names.join(", "))
            }
        }
    }
}

/// `a`, `a or b`, `a, b or c`.
fn alternatives(names: &[String]) -> String {
    match names {
        [rest @ .., last] if !rest.is_empty() => format!("{} or {last}", rest.join(", ")),
        _ => names.concat(),
    }
}

fn type_of(value: &Value) -> &'static str {
    match value {
        Value::Null => "null",
        Value::Bool(_) => "boolean",
        Value::Number(_) => "number",
        Value::String(_) => "string",
        Value::Array(_) => "array",
        Value::Object(_) => "object",
    }
}

/// A value without the quotes of a string.
fn plain(value: &Value) -> String {
    value
        .as_str()
        .map_or_else(|| value.to_string(), str::to_owned)
}
