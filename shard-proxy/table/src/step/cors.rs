//! The compiled filter CORS.

use std::sync::Arc;

use api_snapshot::config::{Cors as Spec, Filter, RuleSpec, canonical_origin};
use http::HeaderValue;

use crate::invalid::{InvalidValue, invalid};

/// Which pages of other origins can read responses. See [`api_snapshot::config::Cors`].
#[derive(Debug, Clone)]
pub struct Cors {
    /// Allowed origins as in the specification.
    pub allow_origins: Box<[String]>,
    /// Whether requests can contain cookies.
    pub allow_credentials: bool,
    /// Allowed methods.
    pub allow_methods: Allowed,
    /// Allowed request headers.
    pub allow_headers: Allowed,
    /// Response headers that scripts can read.
    pub expose_headers: Allowed,
    /// Seconds for which a browser can store the response to a preflight request.
    pub max_age: HeaderValue,
    matches_one_label: bool,
}

/// A list of allowed values.
#[derive(Debug, Clone)]
pub enum Allowed {
    /// Only those that the Fetch standard always allows.
    Default,
    /// All values.
    Any,
    /// These values, separated by `, `.
    Listed(HeaderValue),
}

impl Cors {
    /// Whether an origin is allowed. `origin` is the value of the header `Origin`.
    pub fn allows(&self, origin: &str) -> bool {
        let labels = |origin: &str| origin.split('.').count();
        self.allow_origins.iter().any(|allowed| {
            lists_origin(std::slice::from_ref(allowed), origin)
                && (!self.matches_one_label || allowed == "*" || labels(allowed) == labels(origin))
        })
    }

    /// Whether all origins are allowed, without credentials. Then responses do not depend on the origin.
    pub fn is_public(&self) -> bool {
        !self.allow_credentials && matches!(&*self.allow_origins, [any] if any == "*")
    }

    pub(crate) fn compile(spec: Spec) -> Result<Self, InvalidValue> {
        Ok(Self {
            allow_origins: spec.allow_origins.into(),
            allow_credentials: spec.allow_credentials,
            allow_methods: Allowed::compile(&spec.allow_methods)?,
            allow_headers: Allowed::compile(&spec.allow_headers)?,
            expose_headers: Allowed::compile(&spec.expose_headers)?,
            matches_one_label: spec.matches_one_label == Some(true),
            max_age: HeaderValue::from(spec.max_age_secs),
        })
    }
}

/// Whether one of the origins in a policy or a filter stands for the value of the header `Origin`.
pub(super) fn lists_origin(list: &[String], origin: &str) -> bool {
    let origin = canonical_origin(origin);
    list.iter().any(|allowed| match allowed.split_once('*') {
        None => allowed == origin,
        Some(("", "")) => true,
        // The wildcard replaces a part of the host with any number of labels, but not a port.
        Some((start, end)) => origin
            .strip_prefix(start)
            .and_then(|rest| rest.strip_suffix(end))
            .is_some_and(|host| !host.is_empty() && !host.contains([':', '/'])),
    })
}

impl Allowed {
    fn compile(list: &[String]) -> Result<Self, InvalidValue> {
        Ok(match list {
            [] => Self::Default,
            [any] if any == "*" => Self::Any,
            _ => {
                let joined = list.join(", ");
                let value = HeaderValue::from_str(&joined);
                Self::Listed(value.map_err(|_| invalid("list of allowed values", joined))?)
            }
        })
    }
}

/// Moves the filter CORS out of a rule's filters. It applies before all other request filters and after all other response
/// filters.
pub(crate) fn take_cors(spec: &mut RuleSpec) -> Result<Option<Arc<Cors>>, InvalidValue> {
    let is_cors = |filter: &mut Filter| matches!(filter, Filter::Cors(_));
    match spec.filters.extract_if(.., is_cors).next() {
        Some(Filter::Cors(cors)) => Ok(Some(Arc::new(Cors::compile(cors)?))),
        _ => Ok(None),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    #[test]
    fn wildcards_match_any_number_of_labels_but_no_port() {
        for (allowed, matching, others) in [
            (
                "https://*.bar.com",
                &["https://a.bar.com", "https://b.a.bar.com:443"][..],
                &[
                    "https://bar.com",
                    "https://.bar.com",
                    "https://foobar.com",
                    "http://a.bar.com",
                    "https://a.bar.com:8443",
                    "https://a.bar.com.evil.com",
                    "https://evil.com:1/x.bar.com",
                ][..],
            ),
            (
                "http://*:3000",
                &["http://localhost:3000"],
                &["http://localhost", "http://localhost:30000", "null"],
            ),
            (
                "https://bar.com",
                &["https://bar.com", "https://bar.com:443"],
                &["https://www.bar.com", "https://bar.com:80", "null", ""],
            ),
            ("*", &["null", "http://a:1"], &[]),
        ] {
            let cors = Cors::compile(Spec {
                allow_origins: vec![allowed.into()],
                allow_credentials: false,
                allow_methods: vec![],
                allow_headers: vec![],
                expose_headers: vec![],
                max_age_secs: 5,
                matches_one_label: None,
            });
            let cors = cors.unwrap();
            for (origins, expected) in [(matching, true), (others, false)] {
                for origin in origins {
                    assert_eq!(cors.allows(origin), expected, "{allowed} {origin}");
                }
            }
        }
    }
}
