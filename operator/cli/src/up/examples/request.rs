//! Example requests for the matches of a route.

use serde_json::Value;

use crate::objects::list;

/// A request without its host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Request {
    pub(super) method: String,
    /// `Name: value`.
    pub(super) headers: Vec<String>,
    /// Path and query.
    pub(super) target: String,
    /// Whether its rule answers with a redirect.
    pub(super) is_redirected: bool,
}

/// One request for each match of each rule that has a backend or a redirect, the simplest first. Matches with regular
/// expressions have none.
pub(super) fn requests(route: &Value) -> Vec<Request> {
    let mut requests = Vec::new();
    for rule in list(&route["spec"]["rules"]) {
        let is_redirected =
            list(&rule["filters"]).any(|filter| filter["type"] == "RequestRedirect");
        if !is_redirected && list(&rule["backendRefs"]).next().is_none() {
            continue;
        }
        let any = list(&rule["matches"])
            .next()
            .is_none()
            .then_some(&Value::Null);
        let of_rule = list(&rule["matches"]).chain(any).filter_map(|one| {
            match route["kind"] == "GRPCRoute" {
                true => grpc_call(one),
                false => request(one),
            }
        });
        requests.extend(of_rule.map(|request| Request {
            is_redirected,
            ..request
        }));
    }
    requests.sort_by_key(|request| {
        (
            request.method != "GET",
            request.headers.len(),
            request.target.contains('?'),
        )
    });
    requests
}

/// A request that fits one match.
fn request(one: &Value) -> Option<Request> {
    let is_exact = |value: &Value| value["type"].is_null() || value["type"] == "Exact";
    let path = &one["path"];
    if path["type"] == "RegularExpression" {
        return None;
    }
    let pairs = |field: &str, between: &str| -> Option<Vec<String>> {
        list(&one[field])
            .map(|pair| {
                let (name, value) = (pair["name"].as_str()?, pair["value"].as_str()?);
                is_exact(pair).then(|| format!("{name}{between}{value}"))
            })
            .collect()
    };
    let query = pairs("queryParams", "=")?;
    let path = path["value"].as_str().unwrap_or("/");
    let target = match query.is_empty() {
        true => path.to_owned(),
        false => format!("{path}?{}", encoded(&query.join("&"))),
    };
    Some(Request {
        method: one["method"].as_str().unwrap_or("GET").to_owned(),
        headers: pairs("headers", ": ")?,
        target,
        is_redirected: false,
    })
}

/// A call without a message that fits one match of a GRPCRoute.
fn grpc_call(one: &Value) -> Option<Request> {
    let method = &one["method"];
    if method["type"] == "RegularExpression" {
        return None;
    }
    let mut call = request(one)?;
    call.method = "POST".into();
    call.headers.push("content-type: application/grpc".into());
    call.target = format!(
        "/{}/{}",
        method["service"].as_str().unwrap_or("example.Service"),
        method["method"].as_str().unwrap_or("Method")
    );
    Some(call)
}

/// Percent-encodes the characters that a query cannot contain.
fn encoded(query: &str) -> String {
    let mut out = String::new();
    for byte in query.bytes() {
        if byte.is_ascii_alphanumeric() || b"-._~=&/:@!$'()*,;".contains(&byte) {
            out.push(char::from(byte));
        } else {
            out.push_str(&format!("%{byte:02X}"));
        }
    }
    out
}

/// Quotes a text as one word for the shell, so that text from manifests is never executed.
pub(super) fn quoted(text: &str) -> String {
    let plain = |c: char| c.is_ascii_alphanumeric() || "-_.:/@%+=".contains(c);
    if !text.is_empty() && text.chars().all(plain) {
        text.to_owned()
    } else {
        format!("'{}'", text.replace('\'', "'\\''"))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn text_from_manifests_is_quoted_for_the_shell() {
        assert_eq!(quoted("http://127.1.0.1:80/a/b"), "http://127.1.0.1:80/a/b");
        assert_eq!(
            quoted("http://127.1.0.1/x;echo no"),
            "'http://127.1.0.1/x;echo no'"
        );
        assert_eq!(quoted("Host: it's"), r"'Host: it'\''s'");
    }

    #[test]
    fn a_request_has_the_method_headers_path_and_query_of_its_match() {
        let route = json!({"spec": {"rules": [
            {"matches": [{"path": {"value": "/nothing"}}]},
            {"matches": [
                {"path": {"type": "RegularExpression", "value": "/a.*"}},
                {"path": {"value": "/a"}, "method": "POST",
                 "headers": [{"name": "x-canary", "value": "true"}],
                 "queryParams": [{"name": "q", "value": "a b"}, {"name": "r", "value": "1"}]},
                {"headers": [{"type": "RegularExpression", "name": "x", "value": ".*"}]},
            ], "backendRefs": [{"name": "a"}]},
            {"filters": [{"type": "RequestRedirect"}]},
        ]}});
        let request = |method: &str, headers: &[&str], target: &str| Request {
            method: method.into(),
            headers: headers.iter().map(ToString::to_string).collect(),
            target: target.into(),
            is_redirected: target == "/",
        };
        assert_eq!(
            requests(&route),
            [
                request("GET", &[], "/"),
                request("POST", &["x-canary: true"], "/a?q=a%20b&r=1"),
            ]
        );
    }
}
