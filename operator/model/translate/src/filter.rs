//! Filters of a rule or a backendRef.

mod cors;
mod extension;
mod headers;
mod mirror;

use std::borrow::Cow;
use std::collections::BTreeMap;

use api::condition::Reason;
use api::path::normalise;
use api_snapshot::config::{Filter, PathChange, Redirect, Rewrite};
use operator_objects::spec::{HttpFilter, HttpMatch, PathMatchType, PathModifier, RequestRedirect};

use self::cors::cors;
pub(crate) use self::cors::reject_cors;
pub(crate) use self::extension::{FAILING_FILTER, FilterProblem, extension_filter};
use self::headers::header_changes;
use self::mirror::mirror;
use crate::context::RuleContext;
use crate::problem::Problem;

/// Translates a list of filters. `at` is the field that contains them, `matches` are those of the rule.
///
/// Adds filters with an unresolved reference to `unresolved`. Their requests fail, except for mirrors.
///
/// # Errors
/// The first reason why the rule must be dropped.
pub(crate) fn filters(
    context: RuleContext<'_>,
    list: &[HttpFilter],
    matches: &[HttpMatch],
    at: &str,
    unresolved: &mut Vec<Problem>,
) -> Result<Vec<Filter>, Problem> {
    check_combination(list, at)?;
    let mut translated = Vec::with_capacity(list.len());
    for (index, filter) in list.iter().enumerate() {
        let at = format_args!("{at}[{index}]");
        translated.push(match filter {
            HttpFilter::RequestHeaderModifier(changes) => {
                Filter::RequestHeaders(header_changes(changes, &at)?)
            }
            HttpFilter::ResponseHeaderModifier(changes) => {
                Filter::ResponseHeaders(header_changes(changes, &at)?)
            }
            HttpFilter::RequestRedirect(redirect) => {
                Filter::Redirect(redirection(redirect, matches, &at)?)
            }
            HttpFilter::UrlRewrite(rewrite) => Filter::Rewrite(Rewrite {
                hostname: rewrite.hostname.clone(),
                path: path_change(rewrite.path.as_ref(), matches, Query::Forbidden, &at)?,
            }),
            HttpFilter::Cors(of) => Filter::Cors(cors(of, &at)?),
            HttpFilter::RequestMirror(of) => Filter::Mirror(mirror(context, of, &at, unresolved)?),
            HttpFilter::ExtensionRef { .. } | HttpFilter::ExternalAuth(_) => {
                let (filter, problem) = extension_filter(context.filters(), filter, &translated);
                if let Some(FilterProblem::Unresolved(problem) | FilterProblem::Invalid(problem)) =
                    problem
                {
                    unresolved.push(problem.at(at));
                }
                filter
            }
        });
    }
    check_rewrite_order(&translated, at)?;
    Ok(translated)
}

/// The prefix of a redirect or a URLRewrite refers to the matched path, so these filters would discard an earlier rewrite.
fn check_rewrite_order(filters: &[Filter], at: &str) -> Result<(), Problem> {
    let mut later = filters
        .iter()
        .skip_while(|filter| !matches!(filter, Filter::PathRewrite { .. }));
    if later.any(|filter| {
        matches!(
            filter,
            Filter::Redirect(_) | Filter::Rewrite(Rewrite { path: Some(_), .. })
        )
    }) {
        return Err(Problem::new(
            Reason::IncompatibleFilters,
            "RequestRedirect, and URLRewrite with a path, cannot follow a pathRewrite; keep one of them",
        ).at(at));
    }
    Ok(())
}

/// Types of filters that a list can contain several times.
const MAY_REPEAT: [&str; 3] = ["RequestMirror", "ExtensionRef", "ExternalAuth"];

/// Source: gateway-api v1 `HTTPRouteRule.filters`.
fn check_combination(list: &[HttpFilter], at: &str) -> Result<(), Problem> {
    let mut seen: BTreeMap<&'static str, usize> = BTreeMap::new();
    for filter in list {
        *seen.entry(type_name(filter)).or_default() += 1;
    }
    let incompatible =
        |message: String| Err(Problem::new(Reason::IncompatibleFilters, message).at(at));
    if seen.contains_key("RequestRedirect") && seen.contains_key("URLRewrite") {
        return incompatible(
            "RequestRedirect and URLRewrite cannot be combined; keep one of them".into(),
        );
    }
    let repeated = seen
        .iter()
        .find(|(name, count)| **count > 1 && !MAY_REPEAT.contains(name));
    match repeated {
        Some((name, _)) => incompatible(format!("{name} can be used only once; merge the filters")),
        None => Ok(()),
    }
}

fn type_name(filter: &HttpFilter) -> &'static str {
    match filter {
        HttpFilter::RequestHeaderModifier(_) => "RequestHeaderModifier",
        HttpFilter::ResponseHeaderModifier(_) => "ResponseHeaderModifier",
        HttpFilter::RequestRedirect(_) => "RequestRedirect",
        HttpFilter::UrlRewrite(_) => "URLRewrite",
        HttpFilter::Cors(_) => "CORS",
        HttpFilter::RequestMirror(_) => "RequestMirror",
        HttpFilter::ExtensionRef { .. } => "ExtensionRef",
        HttpFilter::ExternalAuth(_) => "ExternalAuth",
    }
}

fn redirection(
    redirect: &RequestRedirect,
    matches: &[HttpMatch],
    at: &dyn std::fmt::Display,
) -> Result<Redirect, Problem> {
    if let Some(scheme) = redirect
        .scheme
        .as_deref()
        .filter(|scheme| !matches!(*scheme, "http" | "https"))
    {
        return Err(Problem::unsupported(format!(
            "scheme {scheme} is not supported; use http or https"
        ))
        .at(at));
    }
    if !matches!(redirect.status_code, 301 | 302 | 303 | 307 | 308) {
        let code = redirect.status_code;
        return Err(Problem::unsupported(format!(
            "statusCode {code} is not supported; use 301, 302, 303, 307 or 308"
        ))
        .at(at));
    }
    Ok(Redirect {
        scheme: redirect.scheme.clone(),
        hostname: redirect.hostname.clone(),
        path: path_change(redirect.path.as_ref(), matches, Query::Allowed, at)?,
        port: redirect.port,
        status: redirect.status_code,
    })
}

/// Whether a new path can contain a query. In a rewrite it would replace the query of the request.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Query {
    Allowed,
    Forbidden,
}

/// Source: gateway-api v1 `HTTPPathModifier.replacePrefixMatch`, which requires exactly one match of type PathPrefix.
fn path_change(
    path: Option<&PathModifier>,
    matches: &[HttpMatch],
    query: Query,
    at: &dyn std::fmt::Display,
) -> Result<Option<PathChange>, Problem> {
    let invalid = |field: &str, path: &str| {
        Problem::unsupported(format!(
            "{path:?} is not a valid path; escape spaces, ?, # and non-ASCII characters, and remove encoded slashes and backslashes"
        )).at(format_args!("{at}.path.{field}"))
    };
    match path {
        None => Ok(None),
        Some(PathModifier::Full(path)) => match replacement(path, query) {
            Some(path) => Ok(Some(PathChange::Full(path))),
            None => Err(invalid("replaceFullPath", path)),
        },
        Some(PathModifier::Prefix(prefix)) => {
            // A rule without matches has the default match, PathPrefix "/".
            let is_prefix = |one: &HttpMatch| one.path.kind == PathMatchType::PathPrefix;
            if matches.len() > 1 || !matches.iter().all(is_prefix) {
                return Err(Problem::unsupported("replacePrefixMatch requires that the rule has exactly one match, of type PathPrefix").at(at));
            }
            // An empty value removes the prefix.
            if prefix.is_empty() {
                return Ok(Some(PathChange::Prefix(String::new())));
            }
            match replacement(prefix, Query::Forbidden) {
                Some(prefix) => Ok(Some(PathChange::Prefix(prefix))),
                None => Err(invalid("replacePrefixMatch", prefix)),
            }
        }
    }
}

/// A replacement path in normal form; `None` if it is invalid. The leading `/` is optional.
fn replacement(path: &str, query: Query) -> Option<String> {
    let (path, rest) = path.split_at(path.find(['?', '#']).unwrap_or(path.len()));
    if !rest.is_empty()
        && (query == Query::Forbidden || !rest.bytes().all(|byte| byte.is_ascii_graphic()))
    {
        return None;
    }
    let rooted = if path.starts_with('/') {
        Cow::Borrowed(path)
    } else {
        Cow::Owned(format!("/{path}"))
    };
    Some(normalise(&rooted)?.into_owned() + rest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replacement_paths_are_normalised_or_rejected() {
        for (path, query, expected) in [
            ("/one", Query::Forbidden, Some("/one")),
            ("one", Query::Forbidden, Some("/one")),
            ("", Query::Forbidden, Some("/")),
            ("/a/%7eb%c3%a9", Query::Forbidden, Some("/a/~b%C3%A9")),
            ("/a/../b", Query::Forbidden, Some("/b")),
            ("/a b", Query::Forbidden, None),
            ("/caf\u{e9}", Query::Forbidden, None),
            ("/a%2fb", Query::Forbidden, None),
            ("/a?b=c", Query::Forbidden, None),
            ("/a?b=c", Query::Allowed, Some("/a?b=c")),
            ("/a?b c", Query::Allowed, None),
        ] {
            assert_eq!(replacement(path, query).as_deref(), expected, "{path}");
        }
    }
}
