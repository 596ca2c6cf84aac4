//! A size in a manifest.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};

/// A number of bytes. YAML reads `512` as an integer and `64Ki` as a string, so the schema accepts both.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Size {
    /// Without a unit.
    Bytes(u64),
    /// Digits, and optionally Ki, Mi or Gi.
    Text(String),
}

impl Size {
    /// The number of bytes. The schema has checked the form of a text.
    pub fn bytes(&self) -> u64 {
        let text = match self {
            Self::Bytes(bytes) => return *bytes,
            Self::Text(text) => text,
        };
        let digits = text.trim_end_matches(char::is_alphabetic);
        let shift = match &text[digits.len()..] {
            "Ki" => 10,
            "Mi" => 20,
            "Gi" => 30,
            _ => 0,
        };
        digits.parse::<u64>().unwrap_or_default() << shift
    }
}

impl JsonSchema for Size {
    fn schema_name() -> Cow<'static, str> {
        "Size".into()
    }

    fn inline_schema() -> bool {
        true
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({"x-kubernetes-int-or-string": true, "minimum": 0, "pattern": "^[0-9]{1,9}(Ki|Mi|Gi)?$"})
    }
}
