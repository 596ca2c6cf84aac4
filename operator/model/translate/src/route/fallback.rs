//! Serves an earlier version of a route, the fallback, while the newest version has lost rules that clients use.
//!
//! The API lets an implementation choose: it drops the rules that cannot be served, or it serves the last good version of the
//! whole route. A new rule that cannot be served is dropped, because this takes nothing from clients. If an existing rule can no longer be
//! served, the fallback is served. A controller that adds an unsupported filter to the only rule of a route then does not end the service.
//!
//! Source: gateway-api v1 `RouteConditionPartiallyInvalid`.

use api::Kind;
use api::condition::{Reason, types};
use operator_index::Index;
use operator_objects::spec::{HttpFilter, Route, RouteRules};

use super::{Invalid, RouteOutput};
use crate::problem::Problem;
use crate::rule::is_restricted;
use crate::status::{Condition, ParentStatus, is_true, newest_generation};

/// Whether the fallback may be served instead of a version that is invalid in whole or in part.
///
/// Never if the route changes its Gateways or hostnames, because the fallback would be served where the user no longer wants it. Never if the
/// newest version has a filter for authentication or an unknown one: such a filter must not be skipped. Never if policies select only one of the two
/// versions, because the rules of the fallback would get the policies of the other one.
///
/// Source: gateway-api v1 `HTTPExternalAuthFilter`, `HTTPRouteFilter.type`.
pub(super) fn is_permitted(view: &Index, newest: &Route, fallback: &Route) -> bool {
    newest.parent_refs == fallback.parent_refs
        && newest.hostnames == fallback.hostnames
        && lifts_no_restriction(view, newest, fallback)
}

/// As [`is_permitted`], for a version that is too large. It can have further Gateways and hostnames.
pub(super) fn is_permitted_for_size(view: &Index, newest: &Route, fallback: &Route) -> bool {
    let keeps_parent = |parent| newest.parent_refs.contains(parent);
    let keeps_hostname = |hostname| newest.hostnames.contains(hostname);
    // Without hostnames, a route has all.
    let keeps_hostnames = newest.hostnames.is_empty()
        || !fallback.hostnames.is_empty() && fallback.hostnames.iter().all(keeps_hostname);
    // A policy must also close the requests that only the newest version selects.
    let mut positions = 0..rule_count(newest);
    fallback.parent_refs.iter().all(keeps_parent)
        && keeps_hostnames
        && lifts_no_restriction(view, newest, fallback)
        && !positions.any(|position| is_restricted(view, newest, position))
}

/// Returns the number of rules that can have restrictions.
fn rule_count(route: &Route) -> u16 {
    match &route.rules {
        RouteRules::Http(rules) => rules.len() as u16,
        RouteRules::Grpc(rules) => rules.len() as u16,
        RouteRules::Tls(_) | RouteRules::Tcp(_) | RouteRules::Udp(_) => 0,
    }
}

fn lifts_no_restriction(view: &Index, newest: &Route, fallback: &Route) -> bool {
    let has_same_policies = |kind| {
        let [new, old] = [newest, fallback]
            .map(|route| view.policies_selecting(kind, &route.key().object(), &route.meta.labels));
        new == old
    };
    newest.meta.uid == fallback.meta.uid
        && !newest.filters().any(HttpFilter::can_refuse)
        && Kind::REQUEST_POLICIES.into_iter().all(has_same_policies)
}

/// Whether a rule of the newest version that cannot be served selects requests that the fallback serves. With both versions, their output.
pub(super) fn loses_requests(
    newest: &Route,
    newest_output: &RouteOutput,
    fallback: &Route,
    fallback_output: &RouteOutput,
) -> bool {
    match (&newest.rules, &fallback.rules) {
        (RouteRules::Http(newest), RouteRules::Http(fallback)) => loses_matches(
            newest.iter().map(|rule| rule.matches.as_slice()),
            newest_output,
            fallback.iter().map(|rule| rule.matches.as_slice()),
            fallback_output,
        ),
        (RouteRules::Grpc(newest), RouteRules::Grpc(fallback)) => loses_matches(
            newest.iter().map(|rule| rule.matches.as_slice()),
            newest_output,
            fallback.iter().map(|rule| rule.matches.as_slice()),
            fallback_output,
        ),
        // Rules of other kinds have no matches.
        _ => matches!(newest_output.invalid, Some(Invalid::Route(_))),
    }
}

/// [`loses_requests`] for the matches of each rule of both versions.
fn loses_matches<'r, M: PartialEq + 'r>(
    newest: impl Iterator<Item = &'r [M]>,
    newest_output: &RouteOutput,
    fallback: impl Iterator<Item = &'r [M]>,
    fallback_output: &RouteOutput,
) -> bool {
    let lost = newest.enumerate();
    let mut lost = lost.filter(|(position, _)| newest_output.drops(*position));
    let served = fallback.enumerate();
    let served = served.filter(|(position, _)| !fallback_output.drops(*position));
    let served: Vec<&[M]> = served.map(|(_, matches)| matches).collect();
    lost.any(|(_, lost)| {
        served.iter().any(|served| {
            // Without matches, a rule selects all requests.
            (lost.is_empty() && served.is_empty()) || lost.iter().any(|one| served.contains(one))
        })
    })
}

/// Replaces the newest version, which is `invalid`, by the fallback, unless the fallback is not served or its references are worse.
pub(super) fn fall_back(
    invalid: &Invalid,
    newest: RouteOutput,
    fallback: RouteOutput,
) -> RouteOutput {
    // A Service can be gone since then.
    let is_resolved = |output: &RouteOutput| {
        let mut parents = output.status.parents.iter();
        parents.all(|parent| is_true(&parent.conditions, types::RESOLVED_REFS))
    };
    if fallback.rules.is_empty() || (is_resolved(&newest) && !is_resolved(&fallback)) {
        return newest;
    }
    let mut output = fallback;
    // Both versions have the same parentRefs.
    for (served, newest) in output.status.parents.iter_mut().zip(newest.status.parents) {
        let is_served = served.served;
        *served = ParentStatus {
            conditions: conditions(invalid, newest.conditions, &served.conditions),
            served: is_served,
            ..newest
        };
    }
    output.falls_back = true;
    // The next translation needs the compiled expressions of both versions.
    let expressions = [output.expressions.take(), newest.expressions];
    let expressions = expressions.into_iter().flatten();
    output.expressions = expressions.reduce(|mut all, other| {
        all.extend(*other);
        all
    });
    output.has_unknown_expressions |= newest.has_unknown_expressions;
    output
}

/// Replaces a version that is `refused` for its size by the fallback. The parents that serve the
/// fallback stay accepted, for the reason at [`conditions`].
pub(crate) fn fall_back_for_size(
    problem: &Problem,
    refused: RouteOutput,
    mut fallback: RouteOutput,
) -> RouteOutput {
    let earlier = std::mem::replace(&mut fallback.status, refused.status).parents;
    for mut served in earlier.into_iter().filter(|parent| parent.served) {
        let mut parents = fallback.status.parents.iter_mut();
        let Some(parent) = parents.find(|parent| parent.parent_ref == served.parent_ref) else {
            continue;
        };
        let conditions = &mut served.conditions;
        conditions.retain(|condition| condition.type_ != types::PARTIALLY_INVALID);
        conditions.push(Condition::yes(
            types::PARTIALLY_INVALID,
            problem.reason,
            format!("Fall Back to the last version that fits: {problem}"),
            newest_generation(&parent.conditions),
        ));
        *parent = served;
    }
    // The next translation needs the compiled expressions of both versions.
    if let Some(newest) = refused.expressions {
        fallback.expressions.get_or_insert_default().extend(*newest);
    }
    fallback
}

/// `newest` and `fallback` are the conditions that the two versions would have for a parent. `Accepted` has the generation of the version
/// that is served. It stays true even if no rule of the newest one is valid, because external-dns deletes the records of a route that is not
/// accepted.
fn conditions(invalid: &Invalid, newest: Vec<Condition>, fallback: &[Condition]) -> Vec<Condition> {
    let message = match invalid {
        Invalid::Rules { message, .. } => message.clone(),
        Invalid::Route(problem) => problem.to_string(),
    };
    let accepted = newest
        .iter()
        .find(|condition| condition.type_ == types::ACCEPTED);
    match accepted {
        Some(accepted) if is_true(fallback, types::ACCEPTED) => {
            let partially_invalid = Condition::yes(
                types::PARTIALLY_INVALID,
                Reason::UnsupportedValue,
                format!("Fall Back to the last version without such rules: {message}"),
                accepted.observed_generation,
            )
            .with_problems(
                newest
                    .iter()
                    .filter(|condition| condition.type_ != types::RESOLVED_REFS)
                    .flat_map(Condition::problems),
            );
            let mut conditions = fallback.to_vec();
            conditions.retain(|condition| condition.type_ != types::PARTIALLY_INVALID);
            conditions.push(partially_invalid);
            conditions
        }
        _ => newest,
    }
}
