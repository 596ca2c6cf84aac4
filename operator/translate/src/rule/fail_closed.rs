//! An invalid rule with a filter that can refuse requests answers 500. If it were dropped, a less specific rule would serve its requests
//! without the filter. An invalid match is widened until it is valid.

use api_snapshot::config::RuleSpec;
use operator_objects::spec::{
    GrpcRouteRule, HttpBackendRef, HttpFilter, HttpPathMatch, HttpRouteRule, PathMatchType,
};

use crate::context::RuleContext;
use crate::filter::FAILING_FILTER;
use crate::problem::Problem;

/// The replacement for an invalid rule of an HTTPRoute. Returns `problem` if the rule must be dropped.
pub(super) fn http(
    context: RuleContext<'_>,
    rule: &HttpRouteRule,
    problem: Problem,
    unresolved: &mut Vec<Problem>,
) -> Result<RuleSpec, Problem> {
    if !can_refuse(&rule.filters, &rule.backend_refs) {
        return Err(problem);
    }
    let translate = |matches| {
        let bare = HttpRouteRule {
            matches,
            ..HttpRouteRule::default()
        };
        super::http::translate(context, &bare, "", &mut Vec::new()).ok()
    };
    let mut matches = rule.matches.clone();
    for one in &mut matches {
        if translate(vec![one.clone()]).is_none() {
            one.headers.clear();
            one.query.clear();
        }
        if translate(vec![one.clone()]).is_none() {
            one.path = literal_prefix(&one.path);
        }
    }
    failing(translate(matches), problem, unresolved)
}

/// As [`http`], for a GRPCRoute.
pub(super) fn grpc(
    context: RuleContext<'_>,
    rule: &GrpcRouteRule,
    problem: Problem,
    unresolved: &mut Vec<Problem>,
) -> Result<RuleSpec, Problem> {
    if !can_refuse(&rule.filters, &rule.backend_refs) {
        return Err(problem);
    }
    let translate = |matches| {
        let bare = GrpcRouteRule {
            matches,
            ..GrpcRouteRule::default()
        };
        super::grpc::translate(context, &bare, "", &mut Vec::new()).ok()
    };
    let mut matches = rule.matches.clone();
    for one in &mut matches {
        if translate(vec![one.clone()]).is_none() {
            one.headers.clear();
        }
        if translate(vec![one.clone()]).is_none() {
            one.method = None;
        }
    }
    failing(translate(matches), problem, unresolved)
}

fn can_refuse(filters: &[HttpFilter], backends: &[HttpBackendRef]) -> bool {
    let of_backends = backends.iter().flat_map(|backend| &backend.filters);
    of_backends.chain(filters).any(HttpFilter::can_refuse)
}

/// The complete segments before the first special character: `/admin` for `^/admin/v(1`.
fn literal_prefix(path: &HttpPathMatch) -> HttpPathMatch {
    let is_literal = |letter: &char| letter.is_ascii_alphanumeric() || "/-_".contains(*letter);
    let literal: String = path
        .value
        .trim_start_matches(['^', '/'])
        .chars()
        .take_while(is_literal)
        .collect();
    let (segments, _) = literal.rsplit_once('/').unwrap_or_default();
    HttpPathMatch {
        kind: PathMatchType::PathPrefix,
        value: format!("/{segments}"),
    }
}

fn failing(
    rule: Option<RuleSpec>,
    mut problem: Problem,
    unresolved: &mut Vec<Problem>,
) -> Result<RuleSpec, Problem> {
    let Some(rule) = rule else {
        return Err(problem);
    };
    problem.message += "; until then, the requests of this rule get status 500";
    unresolved.push(problem);
    Ok(RuleSpec {
        filters: vec![FAILING_FILTER],
        ..rule
    })
}
