//! The type of a scalar. kubectl follows YAML 1.1, with Go's syntax for numbers.
//!
//! Source: go.yaml.in/yaml/v2, `resolve`; sigs.k8s.io/yaml, `convertToJSONableObject`.

use base64::Engine;
use granit_parser::Tag;
use serde_json::Value;

/// How scalars without quotes are read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scalars {
    /// As numbers and booleans if they look like them.
    Typed,
    /// As strings, except for null. A caller that knows the type of a field applies [`unquoted`] itself.
    Verbatim,
}

/// The value of a scalar without quotes.
pub fn unquoted(text: &str) -> Value {
    Scalar::plain(text).value().unwrap_or_else(|_| text.into())
}

#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Scalar {
    Null,
    Bool(bool),
    Integer(i64),
    Float(f64),
    Text(Box<str>),
    /// `<<`.
    Merge,
    /// The text does not fit its tag.
    Mistagged,
}

impl Scalar {
    pub(crate) fn new(text: &str, is_plain: bool, tag: Option<&Tag>, scalars: Scalars) -> Self {
        let Some(tag) = tag else {
            return match is_plain.then(|| Self::plain(text)) {
                Some(Self::Bool(_) | Self::Integer(_) | Self::Float(_))
                    if scalars == Scalars::Verbatim =>
                {
                    Self::Text(text.into())
                }
                Some(scalar) => scalar,
                None => Self::Text(text.into()),
            };
        };
        let name = tag.suffix_in_namespace("tag:yaml.org,2002:");
        match (name.as_deref().unwrap_or_default(), Self::plain(text)) {
            ("binary", _) => binary(text).map_or(Self::Mistagged, Self::Text),
            ("null", scalar @ Self::Null)
            | ("bool", scalar @ Self::Bool(_))
            | ("int", scalar @ Self::Integer(_))
            | ("float", scalar @ (Self::Integer(_) | Self::Float(_)))
            | ("merge", scalar @ Self::Merge) => scalar,
            ("null" | "bool" | "int" | "float", _) => Self::Mistagged,
            _ => Self::Text(text.into()),
        }
    }

    fn plain(text: &str) -> Self {
        match text {
            "" | "~" | "null" | "Null" | "NULL" => Self::Null,
            "y" | "Y" | "yes" | "Yes" | "YES" | "true" | "True" | "TRUE" | "on" | "On" | "ON" => {
                Self::Bool(true)
            }
            "n" | "N" | "no" | "No" | "NO" | "false" | "False" | "FALSE" | "off" | "Off"
            | "OFF" => Self::Bool(false),
            ".nan" | ".NaN" | ".NAN" => Self::Float(f64::NAN),
            ".inf" | ".Inf" | ".INF" | "+.inf" | "+.Inf" | "+.INF" => Self::Float(f64::INFINITY),
            "-.inf" | "-.Inf" | "-.INF" => Self::Float(f64::NEG_INFINITY),
            "<<" => Self::Merge,
            _ => number(text).unwrap_or_else(|| Self::Text(text.into())),
        }
    }

    /// The error is a message.
    pub(crate) fn value(&self) -> Result<Value, &'static str> {
        Ok(match self {
            Self::Null => Value::Null,
            Self::Bool(value) => (*value).into(),
            Self::Integer(value) => (*value).into(),
            Self::Float(value) if !value.is_finite() => {
                return Err("is not a finite number; put it in quotes");
            }
            // kubectl writes `80.0` as `80`, which the API server reads as an integer.
            Self::Float(value) => match value.to_string().parse::<i64>() {
                Ok(integer) => integer.into(),
                Err(_) => (*value).into(),
            },
            Self::Text(text) => (**text).into(),
            Self::Merge => "<<".into(),
            Self::Mistagged => return Err("does not have the type of its tag; remove the tag"),
        })
    }

    /// The name of a field with this key. `None` if kubectl refuses the key.
    pub(crate) fn key(&self) -> Option<String> {
        Some(match self {
            Self::Null | Self::Mistagged => return None,
            Self::Bool(value) => value.to_string(),
            Self::Integer(value) => value.to_string(),
            Self::Float(value) => float_key(*value as f32),
            // `to_string` would use the formatter.
            Self::Text(text) => String::from(&**text),
            Self::Merge => "<<".into(),
        })
    }
}

fn number(text: &str) -> Option<Scalar> {
    let bytes = text.as_bytes();
    match bytes.first()? {
        b'0'..=b'9' | b'+' | b'-' => {
            let digits = text.replace('_', "");
            integer(&digits).or_else(|| float(&digits))
        }
        // Here an underscore must be between two digits.
        b'.' => {
            let is_digit = |at: usize| bytes.get(at).is_some_and(u8::is_ascii_digit);
            let mut underscores = text.match_indices('_');
            let is_valid = underscores.all(|(at, _)| is_digit(at - 1) && is_digit(at + 1));
            float(&text.replace('_', "")).filter(|_| is_valid)
        }
        _ => None,
    }
}

fn integer(text: &str) -> Option<Scalar> {
    // Only binary numbers can have their sign after the prefix.
    let signed_binary = text.strip_prefix("0b");
    if let Some(value) = signed_binary.and_then(|digits| i64::from_str_radix(digits, 2).ok()) {
        return Some(Scalar::Integer(value));
    }
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    let (radix, digits) = match unsigned.as_bytes() {
        [b'0', b'x' | b'X', ..] => (16, &unsigned[2..]),
        [b'0', b'o' | b'O', ..] => (8, &unsigned[2..]),
        [b'0', b'b' | b'B', ..] => (2, &unsigned[2..]),
        [b'0', ..] => (8, unsigned),
        _ => (10, unsigned),
    };
    if digits.starts_with('+') {
        return None;
    }
    let magnitude = u64::from_str_radix(digits, radix).ok()?;
    let sign = if text.starts_with('-') { -1 } else { 1 };
    match i64::try_from(sign * i128::from(magnitude)) {
        Ok(value) => Some(Scalar::Integer(value)),
        Err(_) => (unsigned == text).then_some(Scalar::Float(magnitude as f64)),
    }
}

/// A number that is too large, such as the commit hash `8e71234`, is a string. So are `+inf` and `-nan`, which Rust parses.
fn float(text: &str) -> Option<Scalar> {
    let value = text.parse::<f64>().ok();
    value.filter(|value| value.is_finite()).map(Scalar::Float)
}

/// As Go's `strconv.FormatFloat(value, 'g', -1, 32)`.
fn float_key(value: f32) -> String {
    let scientific = format!("{value:e}");
    let Some((digits, exponent)) = scientific.split_once('e') else {
        return scientific
            .to_lowercase()
            .replace("inf", ".inf")
            .replace("nan", ".nan");
    };
    match exponent.parse::<i32>().unwrap_or_default() {
        -4..6 => value.to_string(),
        exponent => format!("{digits}e{exponent:+03}"),
    }
}

fn binary(text: &str) -> Option<Box<str>> {
    let text: String = text.split_ascii_whitespace().collect();
    let bytes = base64::engine::general_purpose::STANDARD
        .decode(text)
        .ok()?;
    let mut decoded = String::new();
    for chunk in bytes.utf8_chunks() {
        decoded.push_str(chunk.valid());
        // Go's encoder for JSON replaces each byte.
        decoded.extend(chunk.invalid().iter().map(|_| char::REPLACEMENT_CHARACTER));
    }
    Some(decoded.into())
}
