//! The values of a chart, as Helm combines them. [pure]

use serde_json::{Value, json};

/// The largest position in a path, as a limit for the size of the list.
const POSITION_MAX: usize = 255;

/// Applies a JSON merge patch (RFC 7386). Helm combines files of values in the same way.
pub(crate) fn merge(target: &mut Value, patch: &Value) {
    let (Some(fields), Some(patched)) = (target.as_object_mut(), patch.as_object()) else {
        return target.clone_from(patch);
    };
    for (name, value) in patched {
        if value.is_null() {
            fields.remove(name);
        } else {
            merge(fields.entry(name).or_insert(Value::Null), value);
        }
    }
}

/// Sets the field at a path such as `a.b[0].c`. `\.` is a dot within a name.
///
/// # Errors
/// If a position is invalid.
pub(crate) fn set(values: &mut Value, path: &str, value: Value) -> Result<(), String> {
    let mut place = values;
    for part in split(path, '.') {
        let mut steps = part.split('[');
        let name = steps.next().unwrap_or_default();
        if !place.is_object() {
            *place = json!({});
        }
        place = &mut place[name];
        for step in steps {
            let position = step.strip_suffix(']').and_then(|text| text.parse().ok());
            let position: usize = position
                .filter(|position| *position <= POSITION_MAX)
                .ok_or_else(|| format!("{path}: write a position from [0] to [{POSITION_MAX}]"))?;
            let mut items = place.as_array().cloned().unwrap_or_default();
            items.resize(items.len().max(position + 1), Value::Null);
            *place = items.into();
            place = &mut place[position];
        }
    }
    *place = value;
    Ok(())
}

/// The value of `--set NAME=TEXT`: a list in braces, a boolean, or a text.
pub(crate) fn parameter(text: &str) -> Value {
    let list = text
        .strip_prefix('{')
        .and_then(|rest| rest.strip_suffix('}'));
    match (list, text.to_ascii_lowercase().as_str()) {
        (Some(items), _) => {
            let items = items.split(',').filter(|item| !item.is_empty());
            items.collect()
        }
        (None, "true") => true.into(),
        (None, "false") => false.into(),
        (None, "null") => Value::Null,
        (None, _) => text.into(),
    }
}

/// Splits at a separator outside of braces. A backslash before it keeps it.
pub(crate) fn split(text: &str, separator: char) -> Vec<String> {
    let (mut parts, mut part, mut is_in_list) = (Vec::new(), String::new(), false);
    for character in text.chars() {
        is_in_list = character == '{' || is_in_list && character != '}';
        if character != separator || is_in_list {
            part.push(character);
        } else if part.ends_with('\\') {
            part.pop();
            part.push(character);
        } else {
            parts.push(std::mem::take(&mut part));
        }
    }
    parts.push(part);
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_can_have_positions_and_dots_in_names() {
        let mut values = json!({"a": "text"});
        assert_eq!(set(&mut values, r"a.b[1].c\.d", parameter("{x,y}")), Ok(()));
        assert_eq!(values, json!({"a": {"b": [null, {"c.d": ["x", "y"]}]}}));
        assert!(set(&mut values, "a[99999999]", Value::Null).is_err());
        assert_eq!(split(r"a={x,y},b=1\,2", ','), ["a={x,y}", "b=1,2"]);
    }
}
