//! A compiled schema.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use regex::Regex;
use serde_json::Value;

use super::format::Format;
use super::rule::Rule;

/// Keywords of schemas that this module supports, and those that do not restrict values.
const KEYWORDS: &[&str] = &[
    "additionalProperties",
    "allOf",
    "anyOf",
    "default",
    "description",
    "enum",
    "example",
    "exclusiveMaximum",
    "exclusiveMinimum",
    "externalDocs",
    "format",
    "items",
    "maxItems",
    "maxLength",
    "maxProperties",
    "maximum",
    "minItems",
    "minLength",
    "minProperties",
    "minimum",
    "not",
    "nullable",
    "oneOf",
    "pattern",
    "properties",
    "required",
    "title",
    "type",
    "x-kubernetes-int-or-string",
    "x-kubernetes-list-map-keys",
    "x-kubernetes-list-type",
    "x-kubernetes-map-type",
    "x-kubernetes-preserve-unknown-fields",
    "x-kubernetes-validations",
];

/// A schema node.
#[derive(Debug, Default)]
pub(crate) struct Node {
    pub(super) value_type: Option<String>,
    pub(super) nullable: bool,
    pub(super) properties: BTreeMap<String, Node>,
    pub(super) required: Vec<String>,
    pub(super) additional: Option<Box<Node>>,
    pub(super) items: Option<Box<Node>>,
    pub(super) enum_values: Vec<Value>,
    pub(super) all_of: Vec<Node>,
    pub(super) any_of: Vec<Node>,
    pub(super) one_of: Vec<Node>,
    pub(super) not: Option<Box<Node>>,
    /// Part of `allOf`, `anyOf`, `oneOf` or `not`: it restricts a node that declares the fields.
    pub(super) is_partial: bool,
    pub(super) format: Option<Format>,
    /// Compiled at the first use.
    pattern: Option<(String, OnceLock<Option<Regex>>)>,
    pub(super) minimum: Option<f64>,
    pub(super) maximum: Option<f64>,
    pub(super) is_minimum_excluded: bool,
    pub(super) is_maximum_excluded: bool,
    pub(super) min_length: Option<u64>,
    pub(super) max_length: Option<u64>,
    pub(super) min_items: Option<u64>,
    pub(super) max_items: Option<u64>,
    pub(super) min_properties: Option<u64>,
    pub(super) max_properties: Option<u64>,
    pub(super) default: Option<Value>,
    pub(super) preserves_unknown: bool,
    pub(super) int_or_string: bool,
    pub(super) is_set: bool,
    pub(super) map_keys: Vec<String>,
    pub(super) rules: Vec<Rule>,
    /// Keywords and formats that are not supported.
    unsupported: Vec<String>,
}

impl Node {
    /// Compiles a node of `openAPIV3Schema`.
    pub(super) fn compile(schema: &Value) -> Self {
        Self::compiled(schema, false)
    }

    fn compiled(schema: &Value, is_partial: bool) -> Self {
        let number = |name: &str| schema.get(name).and_then(Value::as_f64);
        let count = |name: &str| schema.get(name).and_then(Value::as_u64);
        let flag = |name: &str| schema.get(name).and_then(Value::as_bool).unwrap_or(false);
        let text = |name: &str| schema.get(name).and_then(Value::as_str);
        let strings = |name: &str| -> Vec<String> {
            schema
                .get(name)
                .and_then(Value::as_array)
                .into_iter()
                .flatten()
                .filter_map(|value| value.as_str().map(str::to_owned))
                .collect()
        };
        let child = |name: &str| {
            schema
                .get(name)
                .filter(|value| value.is_object())
                .map(|value| Box::new(Self::compiled(value, is_partial)))
        };
        let parts = |name: &str| -> Vec<Self> {
            let parts = schema.get(name).and_then(Value::as_array);
            let parts = parts.into_iter().flatten();
            parts.map(|part| Self::compiled(part, true)).collect()
        };
        let keywords = schema.as_object().into_iter().flatten();
        let mut unsupported: Vec<String> = keywords
            .map(|(name, _)| name.clone())
            .filter(|name| !KEYWORDS.contains(&name.as_str()))
            .collect();
        let format = text("format").and_then(|name| {
            let format = Format::of(name);
            unsupported.extend(format.is_none().then(|| format!("format {name}")));
            format
        });
        let list_type = text("x-kubernetes-list-type");
        Self {
            value_type: text("type").map(str::to_owned),
            nullable: flag("nullable"),
            properties: schema
                .get("properties")
                .and_then(Value::as_object)
                .into_iter()
                .flatten()
                .map(|(name, value)| (name.clone(), Self::compiled(value, is_partial)))
                .collect(),
            required: strings("required"),
            additional: child("additionalProperties"),
            items: child("items"),
            enum_values: schema
                .get("enum")
                .and_then(Value::as_array)
                .cloned()
                .unwrap_or_default(),
            all_of: parts("allOf"),
            any_of: parts("anyOf"),
            one_of: parts("oneOf"),
            not: schema
                .get("not")
                .map(|part| Box::new(Self::compiled(part, true))),
            is_partial,
            format,
            pattern: text("pattern").map(|text| (text.to_owned(), OnceLock::new())),
            minimum: number("minimum"),
            maximum: number("maximum"),
            is_minimum_excluded: flag("exclusiveMinimum"),
            is_maximum_excluded: flag("exclusiveMaximum"),
            min_length: count("minLength"),
            max_length: count("maxLength"),
            min_items: count("minItems"),
            max_items: count("maxItems"),
            min_properties: count("minProperties"),
            max_properties: count("maxProperties"),
            default: schema.get("default").cloned(),
            preserves_unknown: flag("x-kubernetes-preserve-unknown-fields"),
            int_or_string: flag("x-kubernetes-int-or-string"),
            is_set: list_type == Some("set"),
            map_keys: if list_type == Some("map") {
                strings("x-kubernetes-list-map-keys")
            } else {
                Vec::new()
            },
            rules: schema
                .get("x-kubernetes-validations")
                .and_then(Value::as_array)
                .into_iter()
                .flatten()
                .filter_map(Rule::compile)
                .collect(),
            unsupported,
        }
    }

    /// `None` also if the pattern is not supported. The regex crate supports the RE2 syntax of API servers.
    pub(super) fn pattern(&self) -> Option<&Regex> {
        let (text, compiled) = self.pattern.as_ref()?;
        compiled.get_or_init(|| Regex::new(text).ok()).as_ref()
    }

    /// Adds defaults for absent fields, outer ones first.
    pub(super) fn default(&self, value: &mut Value) {
        match value {
            Value::Object(fields) => {
                for (name, node) in &self.properties {
                    if let Some(default) = &node.default
                        && fields
                            .get(name)
                            .is_none_or(|value| value.is_null() && !node.nullable)
                    {
                        fields.insert(name.clone(), default.clone());
                    }
                }
                fields.retain(|name, value| {
                    let property = self.properties.get(name);
                    if let Some(node) = property.or(self.additional.as_deref()) {
                        node.default(value);
                    }
                    // An API server prunes null values of fields that are not nullable.
                    !value.is_null() || property.is_none_or(|node| node.nullable)
                });
            }
            Value::Array(items) => {
                if let Some(node) = &self.items {
                    items.iter_mut().for_each(|item| node.default(item));
                }
            }
            _ => {}
        }
    }

    /// Lists the rules and keywords that are not evaluated. `place` is the path of this node.
    pub(super) fn not_evaluated(&self, place: &str, found: &mut Vec<String>) {
        found.extend(
            self.rules
                .iter()
                .filter(|rule| !rule.is_evaluated())
                .map(|rule| format!("{place}: {}", rule.text())),
        );
        found.extend(
            self.unsupported
                .iter()
                .map(|what| format!("{place}: {what}")),
        );
        if let (Some((text, _)), None) = (&self.pattern, self.pattern()) {
            found.push(format!("{place}: pattern {text}"));
        }
        let parts = [&self.all_of, &self.any_of, &self.one_of];
        for node in parts.into_iter().flatten().chain(self.not.as_deref()) {
            node.not_evaluated(place, found);
        }
        for (name, node) in &self.properties {
            node.not_evaluated(&format!("{place}.{name}"), found);
        }
        for node in [&self.items, &self.additional].into_iter().flatten() {
            node.not_evaluated(&format!("{place}[]"), found);
        }
    }
}
