//! An invalid rule that a filter or a policy restricts answers 500. If its requests went to a less specific rule, they would lack the
//! restriction.

use api::Kind;
use api_snapshot::Level;
use api_snapshot::config::{
    Filter, PathMatch, PolicyField, RouteMatch, RuleSpec, Timeouts, ValuePattern,
};
use api_snapshot::protection::Restriction;
use operator_index::Index;
use operator_objects::spec::{HttpBackendRef, HttpFilter, RequestPolicy, Route, RouteRules};

use super::widen::{Matches, Usable, Widener};
use crate::context::RuleContext;
use crate::filter::FAILING_FILTER;
use crate::policy_attachment::has_rule;
use crate::problem::Problem;

/// Whether a rule with these filters and backends can refuse requests.
pub(super) fn can_refuse(filters: &[HttpFilter], backends: &[HttpBackendRef]) -> bool {
    let of_backends = backends.iter().flat_map(|backend| &backend.filters);
    of_backends.chain(filters).any(HttpFilter::can_refuse)
}

/// Completes the translation of a rule. `widen` gives valid matches for at least the requests of the rule. It is `None` if the rule cannot
/// refuse requests.
///
/// # Errors
/// Why the rule is dropped.
pub(super) fn complete(
    context: RuleContext<'_>,
    translated: Result<RuleSpec, Problem>,
    widen: Option<impl Fn(Usable) -> Matches>,
    unresolved: &mut Vec<Problem>,
) -> Result<RuleSpec, Problem> {
    let mut rule = match (translated, &widen) {
        (Ok(rule), _) => rule,
        (Err(problem), None) => return Err(problem),
        (Err(mut problem), Some(widen)) => {
            problem.text += "; until then, the requests of this rule get status 500";
            unresolved.push(problem);
            RuleSpec {
                filters: vec![FAILING_FILTER],
                ..without_backends(context.route, widen(Usable::All))
            }
        }
    };
    if expressions(&rule).any(|text| context.expressions.is_extended(text)) {
        // Older shards get what they would get for an invalid expression. No path is empty, so that match is as good as no rule.
        rule.stand_in = match widen {
            Some(widen) => widen(Usable::NotExtended).list,
            None => vec![RouteMatch {
                path: PathMatch::Exact(String::new()),
                method: None,
                headers: Vec::new(),
                query: Vec::new(),
            }],
        };
    }
    Ok(rule)
}

/// Whether a filter of the rule at a position, or a policy on it or on its route, can refuse requests.
pub(crate) fn is_restricted(view: &Index, route: &Route, position: u16) -> bool {
    let at = usize::from(position);
    let (name, has_filter) = match &route.rules {
        RouteRules::Http(rules) => (
            &rules[at].name,
            can_refuse(&rules[at].filters, &rules[at].backend_refs),
        ),
        RouteRules::Grpc(rules) => (
            &rules[at].name,
            can_refuse(&rules[at].filters, &rules[at].backend_refs),
        ),
        RouteRules::Tls(_) | RouteRules::Tcp(_) | RouteRules::Udp(_) => return false,
    };
    let key = route.key().object();
    let restricts = |policy: &RequestPolicy| {
        let mut restrictions = policy.fields.iter().flat_map(PolicyField::restrictions);
        let is_security = policy.kind == Kind::SecurityPolicy;
        let has_restriction = is_security && policy.own_target_count == 0
            || restrictions.any(|restriction| !matches!(restriction, Restriction::Cors(_)));
        let targets = policy.targets.iter();
        targets
            .filter(|target| view.is_target(target, &key))
            .any(|target| match &target.section_name {
                // A SecurityPolicy for a section that does not exist closes the whole route, whatever its fields are.
                Some(section) if !has_rule(route, section) => is_security || has_restriction,
                Some(section) => has_restriction && Some(section) == name.as_ref(),
                None => has_restriction,
            })
    };
    let policies = Kind::REQUEST_POLICIES
        .into_iter()
        .flat_map(|kind| view.policies_of(kind, key.clone()));
    has_filter
        || policies
            .filter_map(|policy| view.request_policy(&policy))
            .any(restricts)
}

/// The entry for a dropped rule that must keep its requests. It has the name of the rule, so its policies still apply.
pub(super) fn closed(context: RuleContext<'_>, position: u16) -> Option<RuleSpec> {
    let is_needed =
        context.inherits_restrictions || is_restricted(context.view, context.route, position);
    if !is_needed && !context.settings.keeps_dropped_rules {
        return None;
    }
    let widener = Widener {
        expressions: context.expressions,
        usable: if context.view.level() >= Level::POLICIES {
            Usable::All
        } else {
            Usable::NotExtended
        },
    };
    let at = usize::from(position);
    let (name, matches) = match &context.route.rules {
        RouteRules::Http(rules) => (&rules[at].name, widener.http(&rules[at].matches)),
        RouteRules::Grpc(rules) => (&rules[at].name, widener.grpc(&rules[at].matches)),
        RouteRules::Tls(_) | RouteRules::Tcp(_) | RouteRules::Udp(_) => return None,
    };
    let matches = if is_needed {
        matches
    } else {
        matches.without_replacements()?
    };
    Some(RuleSpec {
        name: name.clone(),
        ..without_backends(context.route, matches)
    })
}

fn without_backends(
    route: &Route,
    Matches {
        list,
        grpc,
        widened,
    }: Matches,
) -> RuleSpec {
    RuleSpec {
        name: None,
        created_at: route.meta.created_at,
        attachments: Vec::new(),
        matches: list,
        filters: Vec::new(),
        backends: Vec::new(),
        timeouts: Timeouts::default(),
        retry: None,
        grpc,
        widened,
        stand_in: Vec::new(),
    }
}

/// A rule that fails the requests of this one.
pub(crate) fn failing(rule: &RuleSpec) -> RuleSpec {
    RuleSpec {
        filters: vec![FAILING_FILTER],
        backends: Vec::new(),
        ..rule.clone()
    }
}

/// The regular expressions with which a rule selects requests.
pub(crate) fn expressions(rule: &RuleSpec) -> impl Iterator<Item = &str> {
    let paths = rule.matches.iter().filter_map(|one| match &one.path {
        PathMatch::Regex(text) => Some(text),
        _ => None,
    });
    let values = rule
        .matches
        .iter()
        .flat_map(|one| one.headers.iter().chain(&one.query));
    let calls = rule
        .grpc
        .iter()
        .flat_map(|call| call.service.iter().chain(&call.method));
    let bodies = rule.filters.iter().filter_map(|filter| match filter {
        Filter::BodyMatch(body) => Some(body.conditions.iter().map(|(_, value)| value)),
        Filter::RequestHeaders(_)
        | Filter::ResponseHeaders(_)
        | Filter::Redirect(_)
        | Filter::Rewrite(_)
        | Filter::Fail(_)
        | Filter::Cors(_)
        | Filter::Mirror(_)
        | Filter::ExternalAuth(_)
        | Filter::SessionPersistence(_)
        | Filter::BodyLimit(_)
        | Filter::DirectResponse(_)
        | Filter::PathRewrite { .. }
        | Filter::WhileAsleep { .. }
        | Filter::Actions(_) => None,
    });
    let values = values
        .map(|of| &of.value)
        .chain(calls)
        .chain(bodies.flatten());
    let values = values.filter_map(|value| match value {
        ValuePattern::Regex(text) => Some(text),
        _ => None,
    });
    paths.chain(values).map(String::as_str)
}
