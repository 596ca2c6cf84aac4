//! Matches of headers and query parameters.

use std::fmt::Display;

use api_snapshot::config::{ValueMatch, ValuePattern};
use http::HeaderName;
use operator_objects::spec::{HttpValueMatch, ValueMatchType};

use crate::expressions::Expressions;
use crate::problem::Problem;

/// Translates header matches. Names of headers are case-insensitive.
///
/// Rejects names that a shard cannot parse, because the shard would reject the whole revision. The schema of another CRD
/// version may permit them.
pub(super) fn headers(
    expressions: &Expressions<'_>,
    list: &[HttpValueMatch],
    at: &dyn Display,
) -> Result<Vec<ValueMatch>, Problem> {
    let headers = values(expressions, list, "headers", at, str::to_ascii_lowercase)?;
    let is_valid = |header: &&ValueMatch| HeaderName::from_bytes(header.name.as_bytes()).is_ok();
    match headers.iter().find(|header| !is_valid(header)) {
        Some(header) => Err(Problem::unsupported(format!(
            "{:?} is not a valid header name",
            header.name
        ))
        .at(format_args!("{at}.headers"))),
        None => Ok(headers),
    }
}

/// Translates query-parameter matches. Their names are case-sensitive.
pub(super) fn query_params(
    expressions: &Expressions<'_>,
    list: &[HttpValueMatch],
    at: &dyn Display,
) -> Result<Vec<ValueMatch>, Problem> {
    values(expressions, list, "queryParams", at, str::to_owned)
}

/// Of several entries with the same name, only the first is used.
///
/// Source: gateway-api v1 `HTTPHeaderMatch.name`, `HTTPQueryParamMatch.name`.
fn values(
    expressions: &Expressions<'_>,
    list: &[HttpValueMatch],
    field: &str,
    at: &dyn Display,
    normalise: impl Fn(&str) -> String,
) -> Result<Vec<ValueMatch>, Problem> {
    let mut values: Vec<ValueMatch> = Vec::with_capacity(list.len());
    for (index, one) in list.iter().enumerate() {
        let name = normalise(&one.name);
        if values.iter().any(|other| other.name == name) {
            continue;
        }
        let value = match one.kind {
            ValueMatchType::Exact => ValuePattern::Exact(one.value.clone()),
            ValueMatchType::RegularExpression => {
                let at = format_args!("{at}.{field}[{index}].value");
                expressions.check(&one.value, &at)?;
                ValuePattern::Regex(one.value.clone())
            }
        };
        values.push(ValueMatch { name, value });
    }
    Ok(values)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    fn value(kind: ValueMatchType, name: &str, value: &str) -> HttpValueMatch {
        HttpValueMatch {
            kind,
            name: name.into(),
            value: value.into(),
        }
    }

    #[test]
    fn the_first_of_several_equal_names_is_used() {
        let list = [
            value(ValueMatchType::Exact, "a", "1"),
            value(ValueMatchType::RegularExpression, "a", "ignored"),
            value(ValueMatchType::Exact, "A", "2"),
        ];
        let values = query_params(&Expressions::default(), &list, &"here").unwrap();
        assert_eq!(
            values,
            [ValueMatch::exact("a", "1"), ValueMatch::exact("A", "2")]
        );
    }

    #[test]
    fn header_names_that_a_shard_cannot_parse_are_rejected() {
        let of = |name: &str| {
            let list = [value(ValueMatchType::Exact, name, "1")];
            headers(&Expressions::default(), &list, &"here")
        };
        assert!(of("x-one").is_ok());
        assert_eq!(
            of("x one").unwrap_err().to_string(),
            "here.headers: \"x one\" is not a valid header name"
        );
    }
}
