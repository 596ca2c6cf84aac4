//! Reads kinds of Kubernetes itself into the types of `k8s-openapi`, as an API server reads them into its Go types.
//!
//! There are no schemas for them here. A field is unknown if it is lost when the object is deserialized and serialized again.

use api::{Problem, problem};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use serde_path_to_error::Segment;

use crate::manifest::Document;

/// The maps of strings in these kinds.
const STRING_MAPS: [&str; 6] = [
    "/metadata/labels",
    "/metadata/annotations",
    "/data",
    "/binaryData",
    "/stringData",
    "/spec/selector",
];

/// How to treat fields that a type does not have.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum UnknownFields {
    /// The object is invalid.
    Reject,
    /// They have no effect.
    Ignore,
}

/// The error names the field.
pub(crate) fn read<T: DeserializeOwned + Serialize>(
    document: &Document,
    unknown: UnknownFields,
) -> Result<T, Problem> {
    if document.version != "v1" {
        return Err(problem!(
            "apiVersion",
            "version {} is not supported; use v1",
            document.version
        ));
    }
    if unknown == UnknownFields::Ignore {
        return T::deserialize(&document.object)
            .map_err(|error| Problem::invalid(error.to_string()));
    }
    let mut given = document.object.clone();
    if let Some(fields) = given.as_object_mut() {
        fields.remove("status");
    }
    for pointer in STRING_MAPS {
        let is_base64 = base64_field(&document.kind) == Some(&pointer[1..]);
        let fields = given.pointer_mut(pointer).and_then(Value::as_object_mut);
        for (_, value) in fields.into_iter().flatten() {
            match value {
                // A template prints a key without a value for an unset variable.
                Value::Null => *value = "".into(),
                // The command `base64` adds line breaks.
                Value::String(text) if is_base64 => {
                    text.retain(|letter| !matches!(letter, '\r' | '\n'));
                }
                _ => {}
            }
        }
    }
    let typed: T =
        serde_path_to_error::deserialize(&given).map_err(|error| explain(document, &error))?;
    let back = serde_json::to_value(&typed).map_err(|error| Problem::invalid(error.to_string()))?;
    match first_unknown(&given, &back, String::new()) {
        Some(field) => Err(problem!("{field}", "unknown field")),
        None => Ok(typed),
    }
}

/// The field of a kind whose values are base64.
pub(crate) fn base64_field(kind: &str) -> Option<&'static str> {
    match kind {
        "Secret" => Some("data"),
        "ConfigMap" => Some("binaryData"),
        _ => None,
    }
}

/// The message of the library names types of Rust, and quotes the value, which can be secret.
fn explain(document: &Document, error: &serde_path_to_error::Error<serde_json::Error>) -> Problem {
    let value = error
        .path()
        .iter()
        .fold(&document.object, |value, step| match step {
            Segment::Seq { index } => &value[*index],
            Segment::Map { key } => &value[key],
            _ => value,
        });
    let (field, cause) = (error.path().to_string(), error.inner().to_string());
    let expected = cause
        .rsplit_once(", expected ")
        .map(|(_, expected)| expected);
    let map = field.split_once('.').map(|(map, _)| map);
    let is_base64 = map.is_some() && map == base64_field(&document.kind);
    let problem = match (expected, value) {
        _ if is_base64 && document.kind == "Secret" => {
            "is not base64; encode it, or move it to stringData"
        }
        _ if is_base64 => "is not base64; encode it, or move it to data",
        (_, Value::Null) => "is empty; give it a value, or remove it",
        (Some("i32" | "i64"), Value::String(text)) if text.parse::<i64>().is_ok() => {
            "must be of type integer, but is string; remove the quotes"
        }
        (Some("i32" | "i64" | "a 32-bit integer"), Value::Number(_)) => {
            "is too large, or not an integer"
        }
        (Some("i32" | "i64"), _) => "must be of type integer",
        (Some("IntOrString"), _) => "must be of type integer or string",
        (Some("a string"), Value::Number(_) | Value::Bool(_)) => {
            "must be of type string; put it in quotes"
        }
        (Some("a string"), _) => "must be of type string",
        (Some("a boolean"), _) => "must be true or false, without quotes",
        (Some("a sequence"), _) => "must be of type array; begin each item with -",
        (Some(_), _) if cause.starts_with("invalid type") => "must be of type object",
        _ => &cause,
    };
    problem!("{field}", "{problem}")
}

/// The path of the first field of `given` that is missing in `back`.
fn first_unknown(given: &Value, back: &Value, at: String) -> Option<String> {
    match (given, back) {
        (Value::Object(given), Value::Object(back)) => given.iter().find_map(|(name, value)| {
            let at = if at.is_empty() {
                name.clone()
            } else {
                format!("{at}.{name}")
            };
            match back.get(name) {
                Some(back) => first_unknown(value, back, at),
                None if is_empty(value) => None,
                None => Some(at),
            }
        }),
        (Value::Array(given), Value::Array(back)) => {
            given
                .iter()
                .zip(back)
                .enumerate()
                .find_map(|(position, (given, back))| {
                    first_unknown(given, back, format!("{at}[{position}]"))
                })
        }
        _ => None,
    }
}

fn is_empty(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Object(fields) => fields.is_empty(),
        Value::Array(items) => items.is_empty(),
        _ => false,
    }
}
