//! The filter CORS.

use api::{Problem, problem};
use api_snapshot::config::{self, canonical_origin};
use http::{HeaderName, Method};
use serde::{Deserialize, Serialize};

const ANY: &str = "*";

/// `cors`. Values are as written.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Cors {
    /// `allowOrigins`.
    pub allow_origins: Vec<String>,
    /// `allowCredentials`.
    pub allow_credentials: bool,
    /// `allowMethods`.
    pub allow_methods: Vec<String>,
    /// `allowHeaders`.
    pub allow_headers: Vec<String>,
    /// `exposeHeaders`.
    pub expose_headers: Vec<String>,
    /// `maxAge`, seconds; by default 5.
    pub max_age_secs: u32,
}

impl Cors {
    /// The form that shards get. Without `allowOrigins`, no origin is allowed.
    ///
    /// Source: gateway-api v1 `HTTPCORSFilter`, GEP-1767.
    ///
    /// # Errors
    /// The first invalid value, after the path of its field from `cors` on.
    pub fn validated(&self) -> Result<config::Cors, Problem> {
        let invalid =
            |field: &str, value: &str, fix: &str| problem!("cors.{field}", "{value:?} {fix}");
        let lists = [
            ("allowOrigins", &self.allow_origins),
            ("allowMethods", &self.allow_methods),
            ("allowHeaders", &self.allow_headers),
            ("exposeHeaders", &self.expose_headers),
        ];
        // The API permits other names next to `*` only in `exposeHeaders`.
        for (field, list) in &lists[..3] {
            if list.len() > 1 && list.iter().any(|value| value == ANY) {
                return Err(invalid(
                    field,
                    ANY,
                    "must be the only value; remove the others",
                ));
            }
        }
        let mut allow_origins = Vec::with_capacity(self.allow_origins.len());
        for value in &self.allow_origins {
            let fix = "is not an origin; use for example https://example.com, https://*.example.com or http://localhost:3000";
            allow_origins.push(origin(value).ok_or_else(|| invalid("allowOrigins", value, fix))?);
        }
        for method in &self.allow_methods {
            if Method::from_bytes(method.as_bytes()).is_err() {
                let fix = "is not an HTTP method; use GET, POST, ...";
                return Err(invalid("allowMethods", method, fix));
            }
        }
        for (field, list) in &lists[2..] {
            let is_invalid = |name: &&String| HeaderName::from_bytes(name.as_bytes()).is_err();
            if let Some(name) = list.iter().find(is_invalid) {
                return Err(invalid(field, name, "is not a valid header name"));
            }
        }
        Ok(config::Cors {
            allow_origins,
            matches_one_label: None,
            allow_credentials: self.allow_credentials,
            allow_methods: self.allow_methods.clone(),
            allow_headers: self.allow_headers.clone(),
            expose_headers: match self.expose_headers.iter().any(|name| name == ANY) {
                true => vec![ANY.to_owned()],
                false => self.expose_headers.clone(),
            },
            max_age_secs: self.max_age_secs,
        })
    }
}

/// The form in which browsers send an origin; `None` if it is invalid.
pub(crate) fn origin(value: &str) -> Option<String> {
    if value == ANY {
        return Some(value.to_owned());
    }
    let value = value.to_ascii_lowercase();
    let (scheme, authority) = value.split_once("://")?;
    let (host, port) = match authority.split_once(':') {
        Some((host, port)) => (host, Some(port)),
        None => (authority, None),
    };
    let name = host.strip_prefix("*.").unwrap_or(host);
    let is_name = |name: &str| {
        let mut bytes = name.bytes();
        !name.is_empty() && bytes.all(|byte| byte.is_ascii_alphanumeric() || b"-.".contains(&byte))
    };
    let is_port = |port: &str| port.parse::<u16>().is_ok_and(|port| port > 0);
    // Apps and browser extensions have their own schemes. The CRD of the filter permits only http and https.
    let is_valid = is_name(scheme) && (host == ANY || is_name(name)) && port.is_none_or(is_port);
    is_valid.then(|| canonical_origin(&value).to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn origins_get_the_form_in_which_browsers_send_them() {
        for (value, expected) in [
            ("*", Some("*")),
            ("https://Example.com", Some("https://example.com")),
            ("https://example.com:443", Some("https://example.com")),
            ("http://example.com:443", Some("http://example.com:443")),
            ("http://*.example.com:80", Some("http://*.example.com")),
            ("https://*", Some("https://*")),
            ("http://localhost:3000", Some("http://localhost:3000")),
            ("example.com", None),
            ("capacitor://localhost", Some("capacitor://localhost")),
            ("*://example.com", None),
            ("https://", None),
            ("https://a.*.com", None),
            ("https://example.com/", None),
            ("https://example.com:0", None),
            ("https://example.com:70000", None),
        ] {
            assert_eq!(origin(value).as_deref(), expected, "{value}");
        }
    }
}
