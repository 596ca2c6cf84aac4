//! The tests of `if` that a match of a route can express.

use api::expression::Expression;

use crate::pattern::{Pattern, whole_value};
use crate::values::{self, Parsed, one_of};

/// Those that an HTTPRoute can match.
const METHODS: [&str; 8] = [
    "GET", "HEAD", "POST", "PUT", "DELETE", "OPTIONS", "TRACE", "PATCH",
];

/// Names of headers, and starts of names.
const SET_BY_SHARDS: &str = "connection forwarded proxy ssl-client- transfer-encoding x-forwarded- x-original-forwarded- x-real-ip x-request-id x-scheme";

pub(super) enum Test {
    Path(Pattern),
    Request(Condition),
}

#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Condition {
    /// One of them.
    Methods(Vec<&'static str>),
    Header {
        name: String,
        /// It must match the whole value.
        expression: String,
    },
}

impl Condition {
    /// The values of `block-user-agents` or `block-referers`, which are keys of a `map`.
    pub(crate) fn of_map(name: &str, text: &str) -> Parsed<Self> {
        let alternatives = values::list(text, |key| {
            let key = key.trim_matches(['"', '\'']);
            match (key.strip_prefix("~*"), key.strip_prefix('~')) {
                (Some(regex), _) => Ok(format!("(?i:{})", whole_value(regex)?)),
                (None, Some(regex)) => Ok(format!("(?:{})", whole_value(regex)?)),
                (None, None) => Ok(format!("(?i:{})", regex_syntax::escape(key))),
            }
        })?;
        Self::of_header(name, alternatives.join("|"))
    }

    fn of_header(name: &str, expression: String) -> Parsed<Self> {
        let compiled = Expression::new(&expression).map_err(|error| error.to_string())?;
        let mut steps_left = usize::MAX;
        match compiled.matches("".bytes(), &mut steps_left) {
            true => Err("a condition that holds without the header is not supported".into()),
            false => Ok(Self::Header {
                name: values::token(name)?,
                expression,
            }),
        }
    }
}

/// `words` follow `if`.
pub(super) fn parse(words: &[&str]) -> Parsed<Test> {
    let unsupported = || {
        "only =, ~ and ~* with $uri, $host, $request_method or $http_NAME are supported".to_owned()
    };
    let mut words = words.to_vec();
    let first = words.first_mut().ok_or_else(unsupported)?;
    *first = first.strip_prefix('(').ok_or_else(unsupported)?;
    let last = words.last_mut().ok_or_else(unsupported)?;
    *last = last.strip_suffix(')').ok_or_else(unsupported)?;
    let words = words.strip_prefix(&[""]).unwrap_or(&words);
    let [variable, operator @ ("=" | "~" | "~*"), value] =
        *words.strip_suffix(&[""]).unwrap_or(words)
    else {
        return Err(unsupported());
    };
    let condition = match (variable, operator) {
        ("$uri", "=") => return Pattern::exact(&values::literal(value)?).map(Test::Path),
        ("$uri", _) => return Pattern::regex(value, operator == "~*").map(Test::Path),
        ("$request_method", "=") => Condition::Methods(vec![one_of(value, &METHODS)?]),
        ("$request_method", _) => {
            let names = value
                .trim_start_matches(['^', '('])
                .trim_end_matches([')', '$'])
                .split('|');
            Condition::Methods(
                names
                    .map(|name| one_of(name, &METHODS))
                    .collect::<Parsed<_>>()?,
            )
        }
        ("$host", "=") => Condition::of_header(
            "host",
            format!(
                r"(?i){}\.?(:[0-9]*)?",
                regex_syntax::escape(&values::hostname(value)?)
            ),
        )?,
        _ => {
            let name = variable
                .strip_prefix("$http_")
                .ok_or_else(unsupported)?
                .replace('_', "-");
            // Shards replace these headers before they match a request.
            if SET_BY_SHARDS
                .split(' ')
                .any(|own| own == name || own.ends_with('-') && name.starts_with(own))
            {
                return Err(format!("shards set {name} themselves"));
            }
            let expression = match operator {
                "=" => regex_syntax::escape(&values::literal(value)?),
                "~" => whole_value(value)?,
                _ => format!("(?i){}", whole_value(value)?),
            };
            Condition::of_header(&name, expression)?
        }
    };
    Ok(Test::Request(condition))
}
