//! The rules of a GRPCRoute, as rules for the HTTP requests that carry gRPC: the path is `/SERVICE/METHOD`.
//!
//! Source: gRPC over HTTP/2, "Requests".

use std::fmt::Display;

use api_snapshot::config::{
    GrpcCondition, PathMatch, RouteMatch, RuleSpec, Timeouts, ValuePattern,
};
use operator_objects::spec::{GrpcMatch, GrpcMethodMatch, GrpcRouteRule, ValueMatchType};

use super::matches::headers;
use super::{backends, check_unsupported};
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
    rule: &GrpcRouteRule,
    at: &str,
    unresolved: &mut Vec<Problem>,
) -> Result<RuleSpec, Problem> {
    // First, so that unresolved references are reported even if the rule is dropped. Only filters that change the path use the
    // matches of the rule, and a GRPCRoute has none of those.
    let backends = backends(context, &rule.backend_refs, &[], at, unresolved);
    check_unsupported(&rule.unsupported, at)?;
    let (matches, conditions) = matches(context, &rule.matches, at)?;
    let mut filters = filters(
        context,
        &rule.filters,
        &[],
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
        matches,
        filters,
        backends: backends?,
        timeouts: Timeouts::default(),
        retry: None,
        grpc: conditions,
        widened: Vec::new(),
        stand_in: Vec::new(),
    })
}

/// Translates matches, and the conditions that their paths cannot express.
///
/// Source: gateway-api v1 `GRPCRouteRule.matches`: a rule without matches matches every request.
fn matches(
    context: RuleContext<'_>,
    list: &[GrpcMatch],
    at: &str,
) -> Result<(Vec<RouteMatch>, Vec<GrpcCondition>), Problem> {
    let all = [GrpcMatch::default()];
    let list = if list.is_empty() { &all } else { list };
    let mut matches = Vec::with_capacity(list.len());
    let mut conditions = Vec::new();
    for (match_index, one) in (0..).zip(list) {
        let at = format_args!("{at}.matches[{match_index}]");
        let (path, service, method) = match &one.method {
            Some(method) => call(context.expressions, method, &at)?,
            None => (PathMatch::Prefix("/".into()), None, None),
        };
        if service.is_some() || method.is_some() {
            conditions.push(GrpcCondition {
                match_index,
                service,
                method,
            });
        }
        matches.push(RouteMatch {
            path,
            method: None,
            headers: headers(context.expressions, &one.headers, &at)?,
            query: Vec::new(),
        });
    }
    Ok((matches, conditions))
}

/// The path of the calls that a match selects, with further conditions on their service and method. An exact service is always a part of
/// the path, because shards find paths faster.
///
/// Source: gateway-api v1 `GRPCMethodMatch`: an empty name matches all.
pub(super) fn call(
    expressions: &Expressions<'_>,
    of: &GrpcMethodMatch,
    at: &dyn Display,
) -> Result<(PathMatch, Option<ValuePattern>, Option<ValuePattern>), Problem> {
    let [service, method] = [&of.service, &of.method].map(|name| {
        let name = name.as_deref();
        name.filter(|name| !name.is_empty())
    });
    if of.kind == ValueMatchType::RegularExpression {
        let pattern = |name: Option<&str>, field: &str| {
            let Some(text) = name else { return Ok(None) };
            expressions.check(text, &format_args!("{at}.method.{field}"))?;
            Ok(Some(ValuePattern::Regex(text.to_owned())))
        };
        let (service, method) = (pattern(service, "service")?, pattern(method, "method")?);
        return Ok((PathMatch::Prefix("/".into()), service, method));
    }
    for (name, field) in [(service, "service"), (method, "method")] {
        if let Some(name) = name.filter(|name| !name.bytes().all(is_name_byte)) {
            return Err(Problem::unsupported(format!(
                "{name:?} is not a name; use letters, digits, _ and, in a service, dots"
            ))
            .at(format_args!("{at}.method.{field}")));
        }
    }
    Ok(match (service, method) {
        (Some(service), Some(method)) => {
            (PathMatch::Exact(format!("/{service}/{method}")), None, None)
        }
        (Some(service), None) => (PathMatch::Prefix(format!("/{service}")), None, None),
        (None, method) => {
            let method = method.map(|method| ValuePattern::Exact(method.to_owned()));
            (PathMatch::Prefix("/".into()), None, method)
        }
    })
}

/// Whether an exact name can contain a byte. The schema has the same rule. Other bytes could change the path.
fn is_name_byte(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'.')
}
