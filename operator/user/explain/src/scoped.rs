//! Removes from an answer what a reader of some namespaces may not know. [pure]
//!
//! The answer is computed twice: with all rules, and with only the reader's rules. The reader gets the second one, so no list and no count
//! depends on other routes. The first one contributes one fact: whether another route has precedence.

use api::{ListenerOwner, ObjectKey};
use api_admin::Scope;

use crate::answer::{Answer, Outcome, SimilarRule};
use crate::fields::Field;
use crate::gateways::Port;

const OTHER_ROUTE: &str = "a route of another namespace has precedence";
const NO_OWN_ROUTE: &str = "no route of your namespaces gets this request";

/// `own` is the answer of the reader's rules, `complete` that of all rules.
pub(crate) fn answer(scope: &Scope, port: &Port, mut own: Answer, complete: &Answer) -> Answer {
    let is_own_gateway = scope.contains(&port.table.gateway().namespace);
    let winner = complete.rule.as_ref();
    let other_wins = winner.is_some_and(|rule| !scope.contains(&rule.route.namespace));
    let has_foreign_listener = port.table.listeners().any(|listener| {
        matches!(&listener.key.owner, ListenerOwner::ListenerSet(set) if !scope.contains(&set.namespace))
            && own.listener == Some(listener.key.to_string())
    });
    match own.rule.take() {
        Some(rule) if other_wins => {
            let matched = rule.match_index.map(|at| format!(".matches[{at}]"));
            let position = match api::Kind::of(&rule.route) {
                Some(api::Kind::Ingress) => rule.name.unwrap_or_default(),
                _ => format!("rules[{}]{}", rule.index, matched.unwrap_or_default()),
            };
            let lost = SimilarRule {
                candidate: format!("{} {position}", rule.route),
                reason: format!("matches, but {OTHER_ROUTE}"),
            };
            own.similar_rules.insert(0, lost);
            hide_result(&mut own, OTHER_ROUTE);
        }
        // Whether another namespace serves this host is not the reader's business.
        None if !is_own_gateway || has_foreign_listener => {
            (own.listener, own.matched_path) = (None, None);
            (own.policies, own.listener_filters) = (Vec::new(), Vec::new());
            hide_result(&mut own, NO_OWN_ROUTE);
        }
        None if other_wins => hide_result(&mut own, NO_OWN_ROUTE),
        rule => own.rule = rule,
    }
    if (!is_own_gateway || has_foreign_listener) && !own.listener_filters.is_empty() {
        hide_listener_filters(&mut own);
    }
    hide_backends(scope, &mut own);
    // The filters of a foreign listener leave the same traces as policies.
    if hide_policies(scope, &mut own) || !is_own_gateway || has_foreign_listener {
        hide_details(&mut own);
    }
    own
}

fn hide_result(answer: &mut Answer, reason: &str) {
    (answer.request_policies, answer.assumptions) = (Vec::new(), Vec::new());
    let reason = reason.to_owned();
    answer.set_outcomes(vec![(1, Outcome::Hidden { reason })]);
}

/// The filters can have changed the host and the path, and can be the source of a redirect.
fn hide_listener_filters(answer: &mut Answer) {
    (answer.listener_filters, answer.matched_path) = (Vec::new(), None);
    for share in &mut answer.outcomes {
        match &mut share.outcome {
            Outcome::Forward { host, target, .. } => (*host, *target) = (None, None),
            Outcome::Respond { location, .. } => *location = None,
            Outcome::Close { .. } | Outcome::Hidden { .. } => {}
        }
    }
}

/// A route names its backends, but their endpoints and settings belong to their namespace.
fn hide_backends(scope: &Scope, answer: &mut Answer) {
    for backend in answer.rule.iter_mut().flat_map(|rule| &mut rule.backends) {
        let namespace = backend.name.as_ref().and_then(|name| name.split_once('/'));
        if namespace.is_some_and(|(namespace, _)| !scope.contains(namespace)) {
            (backend.endpoints, backend.policies) = (Vec::new(), Vec::new());
            let of_route = ["filter", "mirror"];
            backend.steps.retain(|step| of_route.contains(&step.type_));
        }
    }
}

/// Leaves the kind of each foreign policy and the name of its field. Returns whether there is one.
fn hide_policies(scope: &Scope, answer: &mut Answer) -> bool {
    let fields = answer.policies.iter_mut();
    let fields = fields.chain(&mut answer.request_policies);
    let foreign = fields.filter(|field| !scope.contains(&field.from.namespace));
    let hide = |field: &mut Field| {
        field.from = ObjectKey::new("", &field.from.kind, "", "");
        field.value.clear();
        field.text = None;
    };
    foreign.map(hide).count() > 0
}

/// Assumptions, and the part of a reason after its cause, can name policies, Secrets and issuers. A logout redirects to a policy's URL.
fn hide_details(answer: &mut Answer) {
    if !answer.assumptions.is_empty() {
        answer.assumptions = vec!["the request passes each check of the policies".into()];
    }
    for share in &mut answer.outcomes {
        match &mut share.outcome {
            // It has no details.
            Outcome::Respond {
                reason, summary, ..
            } if reason == summary => {}
            Outcome::Respond {
                reason,
                summary,
                location,
                ..
            } => (*reason, *location) = ((*summary).into(), None),
            Outcome::Close { reason, summary } => *reason = (*summary).into(),
            Outcome::Forward { .. } | Outcome::Hidden { .. } => {}
        }
    }
}
