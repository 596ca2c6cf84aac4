//! Fills the template of an ApplicationSet. [pure]
//!
//! Of Go's templates it knows fields, constants, pipes and a few functions. Anything else gives
//! `None`, so that the set is not followed.
//!
//! Source: Argo CD, `docs/operator-manual/applicationset/GoTemplate.md`.

use serde_json::{Map, Value};

use crate::objects::plain;

/// One filled text. Functions such as `replace` can multiply its length.
const TEXT_BYTES_MAX: usize = 1 << 20;

/// The language of a template.
#[derive(Clone, Copy)]
pub(super) enum Syntax {
    /// `{{path.basename}}`
    Plain,
    /// `{{ .path.basename }}`
    Go,
}

impl Syntax {
    /// Fills each key and each string.
    pub(super) fn fill(self, template: &Value, parameters: &Value) -> Option<Value> {
        Some(match template {
            Value::String(text) => self.fill_text(text, parameters)?.into(),
            Value::Array(items) => {
                let items = items.iter().map(|item| self.fill(item, parameters));
                items.collect::<Option<Value>>()?
            }
            Value::Object(fields) => {
                let fields = fields.iter().map(|(name, value)| {
                    Some((
                        self.fill_text(name, parameters)?,
                        self.fill(value, parameters)?,
                    ))
                });
                fields.collect::<Option<Map<_, _>>>()?.into()
            }
            Value::Null | Value::Bool(_) | Value::Number(_) => template.clone(),
        })
    }

    pub(super) fn fill_text(self, mut text: &str, parameters: &Value) -> Option<String> {
        let mut filled = String::new();
        while let Some((before, rest)) = text.split_once("{{") {
            let (mut action, after) = rest.split_once("}}")?;
            filled += before;
            text = after;
            if let Some(inner) = action.strip_prefix("- ") {
                filled.truncate(filled.trim_end().len());
                action = inner;
            }
            if let Some(inner) = action.strip_suffix(" -") {
                (action, text) = (inner, text.trim_start());
            }
            filled += &scalar(&match self {
                Self::Plain => plain_parameter(action.trim(), parameters).clone(),
                Self::Go => pipeline(action, parameters)?,
            })?;
            (filled.len() <= TEXT_BYTES_MAX).then_some(())?;
        }
        Some(filled + text)
    }
}

/// Makes a text a valid name of an object.
pub(super) fn normalize(text: &str) -> String {
    let is_valid = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '.';
    let valid = text.to_lowercase().replace(|c| !is_valid(c), "-");
    valid.trim_matches(['-', '.']).to_owned()
}

fn plain_parameter<'a>(name: &str, parameters: &'a Value) -> &'a Value {
    if let Some(value) = parameters.get(name).filter(|value| !value.is_object()) {
        return value;
    }
    let (name, position) = match name.strip_suffix(']').and_then(|name| name.split_once('[')) {
        Some((name, position)) => (name, position.parse::<usize>().ok()),
        None => (name, None),
    };
    let value = field(name, parameters);
    match position {
        Some(position) => &value["segments"][position],
        None => value.get("path").unwrap_or(value),
    }
}

fn field<'a>(path: &str, parameters: &'a Value) -> &'a Value {
    let names = path.split('.').filter(|name| !name.is_empty());
    names.fold(parameters, |value, name| &value[name])
}

fn pipeline(action: &str, parameters: &Value) -> Option<Value> {
    let mut piped = None;
    for command in tokens(action)?.split(|token| *token == "|") {
        let (first, rest) = command.split_first()?;
        let arguments = rest.iter().map(|token| operand(token, parameters));
        let mut arguments: Vec<Value> = arguments.collect::<Option<_>>()?;
        arguments.extend(piped);
        piped = Some(if arguments.is_empty() {
            operand(first, parameters)?
        } else {
            call(first, &arguments)?
        });
    }
    piped
}

fn tokens(action: &str) -> Option<Vec<&str>> {
    let (mut rest, mut tokens) = (action.trim(), Vec::new());
    while let Some(first) = rest.chars().next() {
        let length = match first {
            '"' | '`' => rest[1..].find(first)? + 2,
            '|' => 1,
            _ => rest
                .find(|c: char| c.is_whitespace() || c == '|')
                .unwrap_or(rest.len()),
        };
        tokens.push(&rest[..length]);
        rest = rest[length..].trim_start();
    }
    Some(tokens)
}

fn operand(token: &str, parameters: &Value) -> Option<Value> {
    let is_name = |c: char| c.is_alphanumeric() || c == '_' || c == '.';
    if token.starts_with('.') && token.chars().all(is_name) {
        Some(field(token, parameters).clone())
    } else if token.starts_with('`') {
        Some(token.trim_matches('`').into())
    } else {
        serde_json::from_str(token).ok()
    }
}

fn call(function: &str, arguments: &[Value]) -> Option<Value> {
    match (function, arguments) {
        ("index", [start, keys @ ..]) => {
            let found = keys
                .iter()
                .try_fold(start, |value, key| match key.as_u64() {
                    Some(position) => value.get(usize::try_from(position).ok()?),
                    None => Some(&value[key.as_str()?]),
                });
            return found.cloned();
        }
        ("default", [default, value]) => {
            let is_empty = value.is_null() || *value == "" || *value == false || *value == 0;
            return Some(if is_empty { default } else { value }.clone());
        }
        _ => {}
    }
    let texts: Vec<String> = arguments.iter().map(scalar).collect::<Option<_>>()?;
    let text = match (function, &texts[..]) {
        ("toString", [text]) => text.clone(),
        ("lower", [text]) => text.to_lowercase(),
        ("upper", [text]) => text.to_uppercase(),
        ("normalize", [text]) => normalize(text),
        ("quote", [text]) if text.len() <= TEXT_BYTES_MAX => Value::from(&**text).to_string(),
        ("trimPrefix", [start, text]) => text.strip_prefix(start).unwrap_or(text).to_owned(),
        ("trimSuffix", [end, text]) => text.strip_suffix(end).unwrap_or(text).to_owned(),
        ("replace", [old, new, text]) if new.len() * text.len() <= TEXT_BYTES_MAX => {
            text.replace(old, new)
        }
        _ => return None,
    };
    Some(text.into())
}

fn scalar(value: &Value) -> Option<String> {
    (value.is_string() || value.is_number() || value.is_boolean()).then(|| plain(value))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_text_is_filled_completely_or_not_at_all() {
        let parameters = json!({"path": {"path": "a/B_c", "segments": ["a", "B_c"]}, "n": 1});
        let go = |text| Syntax::Go.fill_text(text, &parameters);
        let text = r#"{{ index .path.segments 1 | normalize }} {{- .x | default "|" }}{{.n}}"#;
        assert_eq!(go(text).as_deref(), Some("b-c|1"));
        for text in ["{{ .x }}", "{{ if .n }}a{{ end }}", "{{ (.n) }}", "{{ .n"] {
            assert_eq!(go(text), None, "{text}");
        }
        let plain = |text| Syntax::Plain.fill_text(text, &parameters);
        assert_eq!(plain("{{path}} {{ path[0] }}").as_deref(), Some("a/B_c a"));
        assert_eq!(plain("{{server}}"), None);
    }
}
