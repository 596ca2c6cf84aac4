//! The fields of a line in a log, whether a program writes text or JSON. [pure]

use serde_json::{Map, Value};

pub(super) type Fields = Map<String, Value>;

/// Splits a line of the access log. Of another line of text, only the time and the level are fields.
pub(super) fn parse(line: &str) -> Fields {
    if let Ok(fields) = serde_json::from_str(line) {
        return fields;
    }
    let mut fields = Fields::new();
    let (time, rest) = first_word(line);
    if time.parse::<jiff::Timestamp>().is_err() {
        fields.insert("message".into(), line.into());
        return fields;
    }
    let (level, rest) = first_word(rest);
    fields.insert("timestamp".into(), time.into());
    fields.insert("level".into(), level.into());
    let Some(rest) = rest.strip_prefix("access: ") else {
        fields.insert("message".into(), rest.into());
        return fields;
    };
    let (message, mut rest) = first_word(rest);
    fields.insert("target".into(), "access".into());
    fields.insert("message".into(), message.into());
    while let Some((name, after)) = rest.split_once('=') {
        let (value, after) = value(name, after);
        fields.entry(name).or_insert(value);
        rest = after.trim_start();
    }
    fields
}

fn first_word(text: &str) -> (&str, &str) {
    let (word, rest) = text.split_once(' ').unwrap_or((text, ""));
    (word, rest.trim_start())
}

/// The value with which `text` begins, and the rest. Clients choose the texts in quotes, so nothing
/// in them may count as a field.
fn value<'t>(name: &str, text: &'t str) -> (Value, &'t str) {
    if let Some(quoted) = text.strip_prefix('"') {
        let (value, rest) = unquote(quoted);
        return (value.into(), rest);
    }
    if name == "headers" {
        // It is the last field.
        return (
            serde_json::from_str(text).unwrap_or_else(|_| text.into()),
            "",
        );
    }
    let (word, rest) = first_word(text);
    // A method or an id can consist of digits too.
    let is_text = name == "method" || name.ends_with("_id");
    let number = word.parse::<u64>().ok().filter(|_| !is_text);
    (number.map_or_else(|| word.into(), Value::from), rest)
}

/// Reads a Rust literal from after its first quote.
fn unquote(text: &str) -> (String, &str) {
    let (mut value, mut letters) = (String::new(), text.chars());
    while let Some(letter) = letters.next() {
        value.extend(match letter {
            '"' => break,
            '\\' => match letters.next() {
                Some('n') => Some('\n'),
                Some('r') => Some('\r'),
                Some('t') => Some('\t'),
                Some('0') => Some('\0'),
                Some('u') => {
                    let digits = letters.by_ref().skip(1).take_while(|digit| *digit != '}');
                    let code = u32::from_str_radix(&digits.collect::<String>(), 16);
                    code.ok().and_then(char::from_u32)
                }
                other => other,
            },
            other => Some(other),
        });
    }
    (value, letters.as_str())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const TIME: &str = "2027-01-01T10:00:00.000001Z";

    #[test]
    fn text_and_json_have_the_same_fields_and_a_client_adds_none() {
        let path = "/\" tenant=tenant/other \\\u{1b}\n";
        let headers = json!({"referer": "a route=b"});
        let text = format!(
            "{TIME}  INFO access: request method=42 path={path:?} status=200 tenant=tenant/own span_id=12 headers={headers}"
        );
        let expected = json!({
            "timestamp": TIME, "level": "INFO", "target": "access", "message": "request", "method": "42",
            "path": path, "status": 200, "tenant": "tenant/own", "span_id": "12", "headers": headers,
        });
        assert_eq!(Value::from(parse(&text)), expected);
        assert_eq!(Value::from(parse(&expected.to_string())), expected);
    }

    #[test]
    fn other_lines_keep_their_text() {
        assert_eq!(
            Value::from(parse(&format!("{TIME}  WARN forward: access: a=b"))),
            json!({"timestamp": TIME, "level": "WARN", "message": "forward: access: a=b"})
        );
        assert_eq!(
            Value::from(parse("  at a.rs")),
            json!({"message": "  at a.rs"})
        );
    }
}
