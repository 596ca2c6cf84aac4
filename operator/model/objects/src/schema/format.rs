//! `format` of strings and numbers: the formats that the Gateway API's schemas use.

use std::net::{Ipv4Addr, Ipv6Addr};

use serde_json::Value;

/// A format.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Format {
    Ipv4,
    Ipv6,
    DateTime,
    Int32,
    Int64,
    /// Any number.
    Double,
}

impl Format {
    /// The format with this name; `None` if it is not supported.
    pub(super) fn of(name: &str) -> Option<Self> {
        Some(match name {
            "ipv4" => Self::Ipv4,
            "ipv6" => Self::Ipv6,
            "date-time" => Self::DateTime,
            "int32" => Self::Int32,
            "int64" => Self::Int64,
            "double" => Self::Double,
            _ => return None,
        })
    }

    /// The error message for a value that does not have the format. A format applies only to values of its type.
    pub(super) fn violation(self, value: &Value) -> Option<String> {
        let (is_good, what) = match (self, value) {
            (Self::Ipv4, Value::String(text)) => {
                (text.parse::<Ipv4Addr>().is_ok(), "an IPv4 address")
            }
            (Self::Ipv6, Value::String(text)) => {
                (text.parse::<Ipv6Addr>().is_ok(), "an IPv6 address")
            }
            (Self::DateTime, Value::String(text)) => (
                text.parse::<jiff::Timestamp>().is_ok(),
                "a time such as 2026-01-31T12:00:00Z",
            ),
            (Self::Int32, Value::Number(number)) => {
                let is_good = number
                    .as_i64()
                    .is_some_and(|number| i32::try_from(number).is_ok());
                (
                    is_good || is_integral_i32(number.as_f64()),
                    "a 32-bit integer",
                )
            }
            (Self::Int64, Value::Number(number)) => (
                number.as_u64().is_none() || number.as_i64().is_some(),
                "a 64-bit integer",
            ),
            _ => return None,
        };
        (!is_good).then(|| format!("{value} is not {what}"))
    }
}

/// Whether a number with a decimal point, such as `80.0`, is a 32-bit integer.
fn is_integral_i32(number: Option<f64>) -> bool {
    number.is_some_and(|n| n.fract() == 0.0 && n >= f64::from(i32::MIN) && n <= f64::from(i32::MAX))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn values_of_each_format() {
        let cases = [
            ("ipv4", json!("127.1.0.5"), true),
            ("ipv4", json!("127.1.0.5:80"), false),
            ("ipv4", json!("127.1.0.05"), false),
            ("ipv6", json!("::1"), true),
            ("ipv6", json!("127.1.0.5"), false),
            ("date-time", json!("2026-01-31T12:00:00Z"), true),
            ("date-time", json!("yesterday"), false),
            ("int32", json!(2_147_483_647), true),
            ("int32", json!(2_147_483_648_u32), false),
            ("int32", json!(80.0), true),
            ("int64", json!(i64::MAX), true),
            ("int64", json!(u64::MAX), false),
            ("ipv4", json!(7), true),
        ];
        for (name, value, expected) in cases {
            let violation = Format::of(name).and_then(|format| format.violation(&value));
            assert_eq!(violation.is_none(), expected, "{name} {value}");
        }
        assert_eq!(Format::of("bsonobjectid"), None);
    }
}
