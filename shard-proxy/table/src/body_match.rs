//! Conditions on the body of a request.
//!
//! A request is first routed without its body, and a rule then matches by the media type alone. Only if such a rule wins, the caller buffers
//! the body and routes the request again.

use crate::head::Headers;
use api_snapshot::config::{BodyMatch, BodyPart};
use http::header::{ACCESS_CONTROL_REQUEST_METHOD, CONTENT_ENCODING, CONTENT_TYPE};

use crate::body::{BodyView, UnreadableBody};
use crate::condition::ValueCondition;
use crate::invalid::InvalidValue;
use crate::request::RequestView;

/// The compiled `bodyMatch` of a RouteFilter.
#[derive(Debug)]
pub struct BodyConditions {
    /// Largest body, bytes.
    pub bytes_max: usize,
    pub(crate) content_types: Vec<String>,
    conditions: Vec<(BodyPart, ValueCondition)>,
}

impl BodyConditions {
    pub(crate) fn compile(spec: BodyMatch) -> Result<Self, InvalidValue> {
        let conditions = spec
            .conditions
            .into_iter()
            .map(|(part, value)| Ok((part, ValueCondition::compile(value)?)));
        Ok(Self {
            bytes_max: spec.bytes_max as usize,
            content_types: spec.content_types,
            conditions: conditions.collect::<Result<_, _>>()?,
        })
    }

    pub(crate) fn count(&self) -> usize {
        self.conditions.len()
    }

    /// Whether they hold, or can hold if the body has not been read. Also true if they cannot be decided, so that the search ends.
    #[inline(never)]
    pub(crate) fn hold(&self, request: &RequestView<'_>) -> bool {
        let Some(body) = request.body else {
            // A preflight request has neither the type nor the body of the request that it asks about.
            return self.has_type(request.headers)
                || request.headers.contains_key(ACCESS_CONTROL_REQUEST_METHOD);
        };
        self.has_type(request.headers)
            && self
                .compare(request.headers, body)
                .inspect_err(|error| body.fail(*error))
                .unwrap_or(true)
    }

    /// True for an ambiguous header, so that [`check_representation`] refuses the request.
    fn has_type(&self, headers: &Headers) -> bool {
        content_type(headers).is_none_or(|text| {
            let name = text.split([';', ' ', '\t']).next();
            self.content_types
                .iter()
                .any(|listed| Some(listed.as_str()) == name)
        })
    }

    fn compare(&self, headers: &Headers, body: &BodyView<'_>) -> Result<bool, UnreadableBody> {
        check_representation(headers)?;
        if body.size() > self.bytes_max {
            return Err(UnreadableBody::TooLarge);
        }
        for (part, condition) in &self.conditions {
            let holds = body.has(part, |value| {
                Ok(match condition {
                    ValueCondition::Exact(expected) => value == expected.as_bytes(),
                    ValueCondition::Regex(expression) => body.matches(expression, value)?,
                })
            })?;
            if !holds {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

/// Length of `Content-Type`, which each rule with conditions reads.
const TYPE_BYTES_MAX: usize = 256;

/// The media type and its parameters, lower-case. `None` if backends could read the header in different ways.
fn content_type(headers: &Headers) -> Option<String> {
    let mut lines = headers.get_all(CONTENT_TYPE);
    let Some(line) = lines.next() else {
        return Some(String::new());
    };
    let is_single =
        lines.next().is_none() && line.len() <= TYPE_BYTES_MAX && !line.as_bytes().contains(&b',');
    is_single.then(|| line.to_str().ok().map(str::to_ascii_lowercase))?
}

/// Fails unless the bytes are the text that a backend reads.
fn check_representation(headers: &Headers) -> Result<(), UnreadableBody> {
    let content_type = content_type(headers).ok_or(UnreadableBody::Malformed)?;
    let mut parameters = content_type
        .split(';')
        .filter_map(|parameter| parameter.split_once('='));
    let is_utf8 = parameters.all(|(name, value)| {
        !name.contains("charset")
            || matches!(
                value.trim().trim_matches('"'),
                "utf-8" | "utf8" | "us-ascii"
            )
    });
    let is_plain = headers
        .get_all(CONTENT_ENCODING)
        .all(|coding| coding == "identity");
    (is_utf8 && is_plain)
        .then_some(())
        .ok_or(UnreadableBody::Encoded)
}
