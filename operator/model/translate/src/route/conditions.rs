//! Conditions of a route for one parent.

use std::borrow::Cow;

use api::condition::{Reason, types};
use api_snapshot::config::AttachedHost;
use operator_objects::spec::Route;

use crate::gateway::AttachableListener;
use crate::problem::{Problem, join, join_problems};
use crate::route::Invalid;
use crate::rule::{Rules, reduced_attempts};
use crate::status::Condition;

/// Why a route cannot be served as a whole; `None` if it can.
pub(super) fn invalid(route: &Route, rules: &Rules) -> Option<Invalid> {
    if !route.unsupported.is_empty() {
        return Some(Invalid::Route(Problem::unsupported(format!(
            "not supported yet: {}; remove it",
            route.unsupported.join(", ")
        ))));
    }
    let (_, first) = rules.dropped.first()?;
    let problems = join_problems(rules.dropped.iter().map(|(_, problem)| problem));
    Some(match rules.served.is_empty() {
        true => {
            let message = format!("no rule can be served: {problems}");
            Invalid::Route(Problem::new(first.reason, message))
        }
        false => Invalid::Rules {
            positions: rules.dropped.iter().map(|(index, _)| *index).collect(),
            message: problems,
        },
    })
}

/// `attached` contains the listeners to which the parentRef attaches the route, or the reason why there is none. `is_own`: the
/// route and the parent are in the same namespace.
///
/// Source: gateway-api v1 `RouteParentStatus.conditions`.
pub(super) fn conditions(
    route: &Route,
    rules: &Rules,
    attached: Result<&[(&AttachableListener, Vec<AttachedHost>)], &Problem>,
    is_own: bool,
) -> Vec<Condition> {
    let generation = route.meta.generation;
    let accepted = match attached {
        Ok(listeners) => Condition::yes(
            types::ACCEPTED,
            Reason::Accepted,
            accepted_message(route, listeners, is_own),
            generation,
        ),
        // Its text only joins those of the rules.
        Err(problem)
            if rules.served.is_empty()
                && rules
                    .dropped
                    .first()
                    .is_some_and(|(_, first)| first.reason == problem.reason) =>
        {
            Condition::problem(types::ACCEPTED, problem, generation)
                .with_problems(rules.dropped.iter().map(|(_, problem)| problem))
        }
        Err(problem) => Condition::problem(types::ACCEPTED, problem, generation),
    };
    let mut conditions = vec![
        accepted,
        Condition::references(&rules.unresolved, generation),
    ];
    if attached.is_ok() {
        conditions.extend(partially_invalid(rules, generation));
    }
    conditions
}

/// Mentions the listeners that are not served, and values that are reduced. The reason why a listener is not served can contain names of
/// Secrets and of other listeners, so only routes in the parent's namespace mention it.
fn accepted_message(
    route: &Route,
    listeners: &[(&AttachableListener, Vec<AttachedHost>)],
    is_own: bool,
) -> Cow<'static, str> {
    let not_served = listeners.iter().filter_map(|(listener, _)| {
        let reason = listener.not_served.as_ref()?;
        let reason = match is_own {
            true => reason.as_str(),
            false => "see the status of the parent",
        };
        Some(format!("listener {} is not served: {reason}", listener.key))
    });
    let notes: Vec<String> = not_served.chain(reduced_attempts(route)).collect();
    if notes.is_empty() {
        return "the route is accepted".into();
    }
    let notes = join(notes.iter().map(String::as_str));
    format!("the route is accepted, but {notes}").into()
}

/// Source: gateway-api v1 `RouteConditionPartiallyInvalid`, which requires the beginning of the message.
fn partially_invalid(rules: &Rules, generation: i64) -> Option<Condition> {
    if rules.dropped.is_empty() {
        return None;
    }
    let positions = rules.dropped.iter().map(|(index, _)| index.to_string());
    let positions: Vec<String> = positions.collect();
    let problems = join_problems(rules.dropped.iter().map(|(_, problem)| problem));
    let effect = match rules.closed.is_empty() {
        true => "",
        false => "; until then, the requests of a dropped rule with a policy get status 500",
    };
    Some(
        Condition::yes(
            types::PARTIALLY_INVALID,
            Reason::UnsupportedValue,
            format!("Dropped Rule {}: {problems}{effect}", positions.join(", ")),
            generation,
        )
        .with_problems(rules.dropped.iter().map(|(_, problem)| problem)),
    )
}
