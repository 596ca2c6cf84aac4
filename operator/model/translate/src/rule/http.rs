//! The rules of an HTTPRoute.

use std::fmt::Display;

use api::path::{Escaping, normalise, respell};
use api_snapshot::config::{PathMatch, RouteMatch, RuleSpec, Timeouts};
use http::Method;
use operator_objects::spec::{HttpFilter, HttpMatch, HttpPathMatch, HttpRouteRule, PathMatchType};

use super::matches::{headers, query_params};
use super::{backends, check_unsupported, retry};
use crate::context::RuleContext;
use crate::expressions::Expressions;
use crate::filter::filters;
use crate::problem::Problem;
use crate::session;

/// Translates a rule. `at` is the field that contains it.
///
/// # Errors
/// The first reason why the rule cannot be served.
pub(super) fn translate(
    context: RuleContext<'_>,
    rule: &HttpRouteRule,
    at: &str,
    unresolved: &mut Vec<Problem>,
) -> Result<RuleSpec, Problem> {
    // First, so that unresolved references are reported even if the rule is dropped.
    let backends = backends(context, &rule.backend_refs, &rule.matches, at, unresolved);
    check_unsupported(&rule.unsupported, at)?;
    check_fields(rule, at)?;
    let mut filters = filters(
        context,
        &rule.filters,
        &rule.matches,
        &format!("{at}.filters"),
        unresolved,
    )?;
    let name = rule.name.as_deref().unwrap_or(at);
    let (view, route) = (context.view, &context.route.meta);
    session::add_to_rule(
        view,
        route,
        (name, &rule.backend_refs),
        rule.session.as_deref(),
        &mut filters,
    )
    .map_err(|problem| problem.at(at))?;
    Ok(RuleSpec {
        name: rule.name.clone(),
        created_at: context.route.meta.created_at,
        attachments: Vec::new(),
        matches: matches(context.expressions, &rule.matches, at)?,
        filters,
        backends: backends?,
        timeouts: Timeouts {
            request_ms: rule.request_timeout_ms,
            backend_request_ms: rule.backend_request_timeout_ms,
        },
        retry: retry::translate(rule.retry.as_ref(), at)?,
        grpc: Vec::new(),
        widened: Vec::new(),
        stand_in: Vec::new(),
    })
}

/// Checks fields that depend on each other.
///
/// Source: gateway-api v1 `HTTPRouteRule`, its validation rules.
fn check_fields(rule: &HttpRouteRule, at: &str) -> Result<(), Problem> {
    let redirects = rule
        .filters
        .iter()
        .any(|filter| matches!(filter, HttpFilter::RequestRedirect(_)));
    if redirects && !rule.backend_refs.is_empty() {
        return Err(Problem::unsupported(
            "RequestRedirect cannot be used together with backendRefs",
        )
        .at(at));
    }
    if let (Some(request), Some(backend)) =
        (rule.request_timeout_ms, rule.backend_request_timeout_ms)
        && request != 0
        && backend > request
    {
        return Err(
            Problem::unsupported("backendRequest must not be longer than request")
                .at(format_args!("{at}.timeouts")),
        );
    }
    Ok(())
}

/// Translates matches. An empty list is equivalent to a prefix match on `/`.
///
/// Source: gateway-api v1 `HTTPRouteRule.matches`.
fn matches(
    expressions: &Expressions<'_>,
    list: &[HttpMatch],
    at: &str,
) -> Result<Vec<RouteMatch>, Problem> {
    if list.is_empty() {
        return Ok(vec![RouteMatch {
            path: PathMatch::Prefix("/".into()),
            method: None,
            headers: Vec::new(),
            query: Vec::new(),
        }]);
    }
    let mut matches = Vec::with_capacity(list.len());
    for (index, one) in list.iter().enumerate() {
        let at = format_args!("{at}.matches[{index}]");
        matches.push(RouteMatch {
            headers: headers(expressions, &one.headers, &at)?,
            method: method(one.method.as_deref(), &at)?,
            path: path(expressions, &one.path, &at)?,
            query: query_params(expressions, &one.query, &at)?,
        });
    }
    Ok(matches)
}

/// Adds a match for each path that escapes only some of its reserved characters, such as `/a:b%40c`. A shard looks for other spellings of a
/// request's path only with all of these escapes and with none, so the other spellings would bypass the rule.
pub(super) fn with_shortest_spellings(mut rule: RuleSpec) -> RuleSpec {
    for (position, index) in (0..rule.matches.len()).zip(0..) {
        let path = match &rule.matches[position].path {
            PathMatch::Exact(path) => shortest_if_mixed(path).map(PathMatch::Exact),
            PathMatch::Prefix(path) => shortest_if_mixed(path).map(PathMatch::Prefix),
            _ => None,
        };
        let Some(path) = path else { continue };
        let other = RouteMatch {
            path,
            ..rule.matches[position].clone()
        };
        if rule.widened.contains(&index) {
            rule.widened.extend(u16::try_from(rule.matches.len()));
        }
        rule.matches.push(other);
    }
    rule
}

fn shortest_if_mixed(path: &str) -> Option<String> {
    let shortest = path
        .contains('%')
        .then(|| respell(path, Escaping::Shortest))?;
    (path != shortest && path != respell(path, Escaping::Escaped)).then_some(shortest)
}

/// Rejects methods that a shard cannot parse, as [`headers`] does.
pub(super) fn method(method: Option<&str>, at: &dyn Display) -> Result<Option<String>, Problem> {
    match method {
        Some(method) if Method::from_bytes(method.as_bytes()).is_err() => {
            Err(Problem::unsupported(format!(
                "{method:?} is not an HTTP method; use GET, POST, ..."
            ))
            .at(format_args!("{at}.method")))
        }
        method => Ok(method.map(str::to_owned)),
    }
}

/// Translates a path match. The path gets the normal form in which shards compare the paths of requests.
///
/// Source: gateway-api v1 `PathMatchType`: a value starts with `/` and has no empty elements; an unknown type gives
/// `UnsupportedValue`.
pub(super) fn path(
    expressions: &Expressions<'_>,
    path: &HttpPathMatch,
    at: &dyn Display,
) -> Result<PathMatch, Problem> {
    let value = path.value.as_str();
    if path.kind == PathMatchType::RegularExpression {
        expressions.check_path(value, &format_args!("{at}.path.value"))?;
        return Ok(PathMatch::Regex(value.to_owned()));
    }
    if !value.starts_with('/') || value.contains("//") {
        return Err(Problem::unsupported(format!(
            "{value:?} must start with / and must not contain //"
        ))
        .at(format_args!("{at}.path.value")));
    }
    let Some(normal) = normalise(value) else {
        return Err(Problem::unsupported(format!(
            "{value:?} matches no valid request; escape non-ASCII characters and remove encoded slashes and backslashes"
        )).at(format_args!("{at}.path.value")));
    };
    if path.kind == PathMatchType::Exact {
        return Ok(PathMatch::Exact(normal.into_owned()));
    }
    let trimmed = normal.trim_end_matches('/');
    Ok(PathMatch::Prefix(if trimmed.is_empty() {
        "/".into()
    } else {
        trimmed.into()
    }))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    #[test]
    fn methods_that_a_shard_cannot_parse_are_rejected() {
        assert_eq!(method(Some("PURGE"), &"here"), Ok(Some("PURGE".into())));
        assert_eq!(
            method(Some("G T"), &"here").unwrap_err().to_string(),
            "here.method: \"G T\" is not an HTTP method; use GET, POST, ..."
        );
    }
}
