//! `actions` of a RouteFilter.

use api::expression::{Expression, Groups};
use api::template::{GROUPS_MAX, Template};
use api_pool::route_filter as crd;
use api_snapshot::config::{
    Action, ActionAnswer, ActionCondition, HeaderChanges, HeaderReplacement,
};

use super::{header_changes, response};
use crate::decode::fields::list;

/// Also returns the mistake of an action with two answers.
pub(super) fn action(spec: crd::Action) -> (Action, Option<&'static str>) {
    let mistake = (spec.respond.is_some() && spec.redirect.is_some())
        .then_some("set either respond or redirect");
    let redirect = spec.redirect.map(|redirect| {
        ActionAnswer::Redirect(
            redirect.status_code.unwrap_or(302) as u16,
            redirect.location,
        )
    });
    let direct = spec.respond.map(|spec| response(spec, 200));
    let rewrite = spec.rewrite.map(|to| (to.host, to.path, to.query));
    let (host, path, query) = rewrite.unwrap_or_default();
    let changes = |spec: Option<_>| spec.map(header_changes).unwrap_or_default();
    let action = Action {
        is_early: spec.before_policies.unwrap_or_default(),
        conditions: list(Some(spec.when), |one| ActionCondition {
            value: one.value,
            pattern: one.pattern,
            is_negated: one.negate.unwrap_or_default(),
        }),
        request_headers: changes(spec.request_headers),
        response_headers: changes(spec.response_headers),
        success_headers: changes(spec.success_headers),
        replacements: list(Some(spec.replace_in_response), |one| HeaderReplacement {
            name: one.name.to_ascii_lowercase(),
            pattern: one.pattern,
            value: one.value,
        }),
        host,
        path,
        query,
        answer: direct.map(ActionAnswer::Direct).or(redirect),
    };
    (action, mistake)
}

/// Checks what the schema cannot express. Translate checks the other patterns, within the limit of each route.
pub(super) fn check(action: &Action) -> Result<(), String> {
    let changes_target = [&action.host, &action.path, &action.query]
        .iter()
        .any(|part| part.is_some());
    let changes_request = changes_target || action.request_headers != HeaderChanges::default();
    if action.is_early && changes_request {
        return Err("with beforePolicies, it cannot have requestHeaders or rewrite; move them to another action".into());
    }
    let HeaderChanges { set, add, .. } = &action.request_headers;
    if set.iter().chain(add).any(|header| header.name == "host") {
        return Err("requestHeaders cannot have Host; use rewrite.host".into());
    }
    let without_effect = Action {
        is_early: action.is_early,
        conditions: action.conditions.clone(),
        ..Action::default()
    };
    if *action == without_effect {
        return Err(
            "it has no effect; add respond, redirect, rewrite or a change of headers".into(),
        );
    }
    let parse = |field: &str, text, groups| {
        Template::parse(text, groups).map_err(|mistake| format!("{field}: {mistake}"))
    };
    let mut groups = 0;
    for (at, condition) in action.conditions.iter().enumerate() {
        let field = format!("when[{at}]");
        let value = parse(&field, &condition.value, groups)?;
        if value.variables().next().is_none() && !Template::names_group(&condition.value) {
            return Err(format!(
                "{field}: its value has no variable; write for example ${{path}}"
            ));
        }
        if action.needs_groups(condition) {
            groups += count_groups(&field, &condition.pattern)?;
        }
    }
    if groups > GROUPS_MAX {
        return Err(format!(
            "its patterns have more than {GROUPS_MAX} groups; write the unused ones as (?:...)"
        ));
    }
    for (field, text) in action.templates() {
        parse(field, text, groups)?;
    }
    for (at, replacement) in action.replacements.iter().enumerate() {
        let field = format!("replaceInResponse[{at}]");
        parse(
            &field,
            &replacement.value,
            count_groups(&field, &replacement.pattern)?,
        )?;
    }
    Ok(())
}

fn count_groups(field: &str, pattern: &str) -> Result<usize, String> {
    match Groups::shared(pattern) {
        Some(groups) => Ok(groups.count()),
        None => Err(match Expression::new(pattern) {
            Err(error) => format!("{field}: {error}"),
            Ok(_) => format!(
                r"{field}: a pattern with groups cannot use \Q, Unicode classes or very complex expressions; repeat parts less often"
            ),
        }),
    }
}
