//! Patterns, groups and variables of nginx in fields of a route that are plain text. [pure]

use api::Kind;
use api::{Problem, problem};
use operator_objects::Document;
use serde_json::Value;

use crate::objects::list;

/// Variables of nginx that configurations often contain. Those that end with `_` are prefixes.
const VARIABLES: [&str; 17] = [
    "arg_",
    "args",
    "cookie_",
    "host",
    "http_",
    "is_args",
    "proxy_",
    "query_string",
    "remote_",
    "req_id",
    "request_",
    "scheme",
    "server_",
    "ssl_",
    "upstream_",
    "uri",
    "best_http_host",
];

/// One message for each such field. For example, the Gateway API has no groups, so the backend would get `$1`.
pub(super) fn of_nginx(route: &Document) -> Vec<Problem> {
    let mut messages = Vec::new();
    if !Kind::HttpRoute.is(&route.group, &route.kind) {
        return messages;
    }
    for (position, rule) in list(&route.object["spec"]["rules"]).enumerate() {
        let at = format!("spec.rules[{position}]");
        in_matches(&at, rule, &mut messages);
        in_filters(&at, rule, &mut messages);
        for (position, backend) in list(&rule["backendRefs"]).enumerate() {
            in_filters(
                &format!("{at}.backendRefs[{position}]"),
                backend,
                &mut messages,
            );
        }
    }
    messages
}

fn in_matches(at: &str, rule: &Value, messages: &mut Vec<Problem>) {
    for (position, path) in list(&rule["matches"]).map(|of| &of["path"]).enumerate() {
        let value = path["value"].as_str().unwrap_or_default();
        let special = value
            .ends_with(['$', ';'])
            .then(|| &value[value.len() - 1..]);
        if let Some(special) = value.contains('*').then_some("*").or(special)
            && path["type"] != "RegularExpression"
        {
            messages.push(problem!("{at}.matches[{position}].path.value", "{special} matches only itself; remove it, because a PathPrefix covers all paths below it, or use the type RegularExpression"
            ));
        }
    }
}

fn in_filters(at: &str, owner: &Value, messages: &mut Vec<Problem>) {
    for (position, filter) in list(&owner["filters"]).enumerate() {
        let at = format!("{at}.filters[{position}]");
        in_paths(&at, filter, messages);
        in_headers(&at, filter, messages);
    }
}

fn in_paths(at: &str, filter: &Value, messages: &mut Vec<Problem>) {
    const KEEP_REST: &str =
        "to keep the rest of the path, use ReplacePrefixMatch with a PathPrefix match";
    for kind in ["urlRewrite", "requestRedirect"] {
        for field in ["replaceFullPath", "replacePrefixMatch"] {
            let path = filter[kind]["path"][field].as_str().unwrap_or_default();
            let (text, fix) = match (first_group(path), first_variable(path)) {
                (Some(group), _) if kind == "urlRewrite" => {
                    (group, "for groups, use a RouteFilter with pathRewrite")
                }
                (Some(text), _) | (None, Some(text)) => (text, KEEP_REST),
                (None, None) => continue,
            };
            messages.push(problem!(
                "{at}.{kind}.path.{field}",
                "{text} is sent as it is, and not replaced by a part of the path; {fix}"
            ));
        }
    }
}

fn in_headers(at: &str, filter: &Value, messages: &mut Vec<Problem>) {
    for kind in ["requestHeaderModifier", "responseHeaderModifier"] {
        for action in ["set", "add"] {
            for (position, header) in list(&filter[kind][action]).enumerate() {
                if let Some(variable) = header["value"].as_str().and_then(first_variable) {
                    messages.push(problem!("{at}.{kind}.{action}[{position}].value", "{variable} is sent as it is, because values have no variables; backends get Host, X-Forwarded-For and X-Forwarded-Proto without a filter"
                    ));
                }
            }
        }
    }
}

fn first_variable(text: &str) -> Option<&str> {
    text.match_indices('$').find_map(|(at, _)| {
        let rest = &text[at + 1..];
        let length = rest
            .bytes()
            .take_while(|byte| byte.is_ascii_alphanumeric() || *byte == b'_')
            .count();
        let name = &rest[..length];
        let is_known =
            |known: &&str| name == *known || known.ends_with('_') && name.starts_with(known);
        VARIABLES
            .iter()
            .any(is_known)
            .then(|| &text[at..=at + length])
    })
}

fn first_group(path: &str) -> Option<&str> {
    path.match_indices('$')
        .find_map(|(at, _)| match &path.as_bytes()[at..] {
            [_, b'0'..=b'9', ..] => Some(&path[at..at + 2]),
            [_, b'{', b'0'..=b'9', b'}', ..] => Some(&path[at..at + 4]),
            _ => None,
        })
}
