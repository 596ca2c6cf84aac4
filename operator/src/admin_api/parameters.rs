//! The query of a request, and the objects that it selects.

use std::str::FromStr;

use api::{GatewayKey, ObjectKey, TenantId};
use api_admin::{ListQuery, Scope};
use api_telemetry::admin::Reply;
use http::StatusCode;

/// Unknown names are ignored, so that a newer `shardway` can send them to each operator.
pub(super) struct Parameters(Vec<(String, String)>);

impl Parameters {
    pub(super) fn parse(query: &str) -> Self {
        Self(Vec::from_iter(
            form_urlencoded::parse(query.as_bytes()).into_owned(),
        ))
    }

    /// The values of a name, which can be repeated.
    pub(super) fn all(&self, name: &str) -> impl Iterator<Item = &String> {
        let pairs = self.0.iter().filter(move |(own, _)| own == name);
        pairs.map(|(_, value)| value)
    }

    /// The first value of a name. The error is a response that says what the value must be.
    pub(super) fn value<T: FromStr>(&self, name: &str, what: &str) -> Result<Option<T>, Reply> {
        let parsed = self.all(name).next().map(|value| value.parse()).transpose();
        parsed.map_err(|_| invalid(name, what))
    }

    /// As [`Parameters::value`], but the name must be present.
    pub(super) fn required<T: FromStr>(&self, name: &str, what: &str) -> Result<T, Reply> {
        self.value(name, what)?.ok_or_else(|| invalid(name, what))
    }

    /// Whether a name is absent, or has this among its values.
    pub(super) fn allows(&self, name: &str, value: &str) -> bool {
        self.all(name).next().is_none() || self.all(name).any(|own| own == value)
    }

    /// The namespaces that the reader may see.
    pub(super) fn scope(&self) -> Scope {
        Scope::parse(self.all(Scope::PARAMETER).next().map(String::as_str))
    }

    /// The query of a list. An empty value selects everything, as an empty field of a form does.
    pub(super) fn list_query(&self) -> Result<ListQuery, Reply> {
        let text = |name| self.all(name).find(|value| !value.is_empty()).cloned();
        if text("q").is_some_and(|q| q.len() > ListQuery::SEARCH_BYTES_MAX) {
            return Err(invalid(
                "q",
                &format!("at most {} bytes", ListQuery::SEARCH_BYTES_MAX),
            ));
        }
        Ok(ListQuery {
            q: text("q"),
            namespace: text("namespace"),
            gateway: text("gateway"),
            object: text("object"),
            tenant: text("tenant"),
            failing: self.value("failing", "true or false")?,
            notes: self.value("notes", "true or false")?,
            offset: self.value("offset", "a number")?,
            limit: self.value("limit", "a number")?,
            sort: self.value("sort", "name, requests, errors, expiry or endpoints")?,
            descending: self.value("descending", "true or false")?,
        })
    }

    /// Whether `kind`, `namespace` and `name` allow an object.
    pub(super) fn selects(&self, key: &ObjectKey) -> bool {
        self.allows("kind", &key.kind)
            && self.allows("namespace", &key.namespace)
            && self.allows("name", &key.name)
    }
}

/// The rows of `/api/v1/placement` and `/api/v1/slo` that a request asks for.
pub(super) struct Rows {
    /// A Gateway or a tenant, in any form that the commands accept.
    of: Option<String>,
    pub(super) has_gateways: bool,
}

impl Rows {
    pub(super) fn of(parameters: &Parameters) -> Result<Self, Reply> {
        Ok(Self {
            of: parameters.all("of").next().cloned(),
            has_gateways: parameters.value("gateways", "true or false")? != Some(false),
        })
    }

    /// Whether the request is about some Gateways. Then only their tenants have a row.
    pub(super) fn is_limited(&self) -> bool {
        self.of.is_some()
    }

    pub(super) fn includes(&self, gateway: &GatewayKey, tenant: &TenantId) -> bool {
        self.names(tenant) || self.of == Some(gateway.to_string())
    }

    /// Whether the request is about all tenants, or about this one.
    pub(super) fn names(&self, tenant: &TenantId) -> bool {
        self.of.as_deref().is_none_or(|of| {
            let tenant = tenant.to_string();
            let name = tenant.split_once('/').map(|(_, name)| name);
            of == tenant || Some(of) == name
        })
    }
}

fn invalid(name: &str, what: &str) -> Reply {
    let text = format!("the parameter {name} must be {what}\n");
    Reply::text(StatusCode::BAD_REQUEST, text)
}

#[cfg(test)]
mod tests {
    use api::Kind;

    use super::*;

    #[test]
    fn repeated_values_are_alternatives_and_absent_names_allow_all() {
        let key = Kind::Gateway.object("a", "web");
        for (query, expected) in [
            ("", true),
            ("kind=Gateway&name=x&name=w%65b&newer=1", true),
            ("kind=Gateway&namespace=b", false),
            ("namespace=", false),
        ] {
            assert_eq!(Parameters::parse(query).selects(&key), expected, "{query}");
        }
    }

    #[test]
    fn a_wrong_value_gets_a_response_with_its_name() {
        let wrong = Parameters::parse("last=x").value::<usize>("last", "a number");
        let text = "the parameter last must be a number\n";
        assert_eq!(wrong, Err(Reply::text(StatusCode::BAD_REQUEST, text)));
    }
}
