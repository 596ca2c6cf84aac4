//! `proxy_pass` in a location of a `server-snippet`.

use serde_json::{Value, json};

use super::syntax::Directive;
use crate::values::{self, Parsed};

/// A port of a Service.
#[derive(Debug, PartialEq)]
pub(crate) struct Upstream {
    pub(crate) namespace: String,
    service: String,
    port: u16,
    /// The header Host, unless the location passes on that of the client.
    pub(crate) host: Option<String>,
}

impl Upstream {
    /// `None` for a location without `proxy_pass`.
    pub(super) fn of_location(body: &[Directive]) -> Option<Parsed<Self>> {
        let mut lines = body.iter().map(Directive::words);
        let url = lines.clone().find(|words| words[0] == "proxy_pass")?;
        let host = lines.find_map(|words| match words[..] {
            ["proxy_set_header", name, value] if name.eq_ignore_ascii_case("host") => Some(value),
            _ => None,
        });
        Some(Self::parse(&url[1..], host))
    }

    fn parse(arguments: &[&str], host: Option<&str>) -> Parsed<Self> {
        let invalid = || {
            let url = arguments.join(" ");
            format!(
                "proxy_pass: {}",
                values::invalid(
                    &url,
                    "http://NAME.NAMESPACE.svc:PORT; in place of a path, use a line such as `rewrite ^/old/(.*)$ /$1 break;`"
                )
            )
        };
        let authority = match arguments {
            [url] => url.strip_prefix("http://").ok_or_else(invalid)?,
            _ => return Err(invalid()),
        };
        let (name, port) = authority.split_once(':').unwrap_or((authority, "80"));
        let [service, namespace, "svc"] =
            Vec::from_iter(name.trim_end_matches(".cluster.local").split('.'))[..]
        else {
            return Err(invalid());
        };
        Ok(Self {
            namespace: values::object_name(namespace)?,
            service: values::object_name(service)?,
            port: port
                .parse()
                .ok()
                .filter(|port| *port > 0)
                .ok_or_else(invalid)?,
            host: match host {
                Some("$host" | "$http_host" | "$best_http_host") => None,
                other => Some(values::hostname(other.unwrap_or(name))?),
            },
        })
    }

    /// For a route in `namespace`. Unlike the other references of an Ingress, it never gets a generated ReferenceGrant.
    pub(crate) fn reference(&self, namespace: &str) -> Value {
        let other = Some(&self.namespace).filter(|other| *other != namespace);
        json!({"name": self.service, "namespace": other, "port": self.port})
    }
}
