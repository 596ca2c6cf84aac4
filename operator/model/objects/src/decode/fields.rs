//! Conversions that the decoders of all kinds share.

use api::{Problem, problem};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

/// The `spec` of an object as a generated type.
pub(super) fn spec<T: DeserializeOwned>(object: &Value) -> Result<T, Problem> {
    T::deserialize(object.get("spec").unwrap_or(&Value::Null))
        .map_err(|error| problem!("spec", "{error}"))
}

/// Converts the items of a list.
///
/// The result has no spare capacity, because the index stores it. `collect` would reuse the allocation of the generated
/// items, which are larger.
pub(super) fn list<S, T>(items: Option<Vec<S>>, convert: impl FnMut(S) -> T) -> Vec<T> {
    let items = items.unwrap_or_default();
    let mut converted = Vec::with_capacity(items.len());
    converted.extend(items.into_iter().map(convert));
    converted
}

/// Converts the items of a list, as [`list`], until one fails.
pub(super) fn try_list<S, T>(
    items: Option<Vec<S>>,
    mut convert: impl FnMut(S) -> Result<T, Problem>,
) -> Result<Vec<T>, Problem> {
    let items = items.unwrap_or_default();
    let mut converted = Vec::with_capacity(items.len());
    for item in items {
        converted.push(convert(item)?);
    }
    Ok(converted)
}

/// A port. The schema limits it to 1..=65535.
pub(super) fn port(value: i32) -> u16 {
    u16::try_from(value).unwrap_or_default()
}

/// A value of a generated enum, as the API spells it.
pub(super) fn text<T: Serialize>(value: &T) -> String {
    match serde_json::to_value(value) {
        Ok(Value::String(text)) => text,
        _ => String::new(),
    }
}

/// Converts between generated types with the same fields.
pub(super) fn convert<T: DeserializeOwned>(value: impl Serialize) -> Result<T, Problem> {
    serde_json::to_value(value)
        .and_then(serde_json::from_value)
        .map_err(|error| Problem::invalid(error.to_string()))
}
