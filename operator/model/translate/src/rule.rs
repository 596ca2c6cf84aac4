//! The rules of a route. They are equal for all Gateways that serve them, except for the attachments.
//!
//! This file contains what all kinds of routes have in common. `rule/` has one file for each kind.

mod fail_closed;
mod grpc;
mod http;
mod matches;
mod retry;
mod stream;
mod widen;

use std::collections::BTreeSet;

use api::condition::Reason;
use api::{BackendKey, TrustBundleKey};
use api_snapshot::config::{BackendTarget, GatewayEntry, WeightedBackend};
use operator_objects::spec::{HttpBackendRef, HttpFilter, HttpMatch, RouteRules};

use self::fail_closed::can_refuse;
use self::widen::Widener;
use crate::backend_ref::target;
use crate::context::RuleContext;
use crate::filter::{FAILING_FILTER, filters, reject_cors};
use crate::problem::Problem;
use crate::session;

pub(crate) use self::fail_closed::{expressions, failing, is_restricted};
pub(crate) use self::retry::reduced_attempts;

/// The translated rules of a route.
#[derive(Debug, Default)]
pub(crate) struct Rules {
    /// Rules that can be served, with their position in the route. Their attachments are still empty.
    pub(crate) served: Vec<(u16, GatewayEntry)>,
    /// Rules that cannot be served, with their position and the reason.
    pub(crate) dropped: Vec<(usize, Problem)>,
    /// The dropped rules that keep their requests from other rules, as rules without backends.
    pub(crate) closed: Vec<(u16, GatewayEntry)>,
    /// Unresolved references, in order, including those of dropped rules.
    pub(crate) unresolved: Vec<Problem>,
    /// Backends of the served rules.
    pub(crate) backends: BTreeSet<BackendKey>,
    /// Certificate authorities that the served rules trust.
    pub(crate) trust_bundles: BTreeSet<TrustBundleKey>,
}

/// Translates the rules of a route. A rule that cannot be served is dropped; the others are served.
///
/// Source: gateway-api v1 `Listener.allowedRoutes`: the rest of the rules within a route must still be supported.
pub(crate) fn rules(context: RuleContext<'_>) -> Rules {
    let widener = |usable| Widener {
        expressions: context.expressions,
        usable,
    };
    let mut rules = match &context.route.rules {
        RouteRules::Http(rules) => translate_each(rules, |rule, at, unresolved| {
            let translated = http::translate(context, rule, at, unresolved);
            let widen = can_refuse(&rule.filters, &rule.backend_refs)
                .then_some(|usable| widener(usable).http(&rule.matches));
            let rule = fail_closed::complete(context, translated, widen, unresolved)?;
            Ok(GatewayEntry::Rule(http::with_shortest_spellings(rule)))
        }),
        RouteRules::Grpc(rules) => translate_each(rules, |rule, at, unresolved| {
            let translated = grpc::translate(context, rule, at, unresolved);
            let widen = can_refuse(&rule.filters, &rule.backend_refs)
                .then_some(|usable| widener(usable).grpc(&rule.matches));
            fail_closed::complete(context, translated, widen, unresolved).map(GatewayEntry::Rule)
        }),
        RouteRules::Tls(rules) | RouteRules::Tcp(rules) | RouteRules::Udp(rules) => {
            translate_each(rules, |rule, at, unresolved| {
                let rule = stream::translate(context, rule, at, unresolved);
                Ok(GatewayEntry::StreamRule(rule))
            })
        }
    };
    let dropped = rules
        .dropped
        .iter()
        .filter_map(|(position, _)| u16::try_from(*position).ok());
    rules.closed = dropped
        .filter_map(|position| {
            Some((
                position,
                GatewayEntry::Rule(fail_closed::closed(context, position)?),
            ))
        })
        .collect();
    rules
}

/// Translates rules of one kind. `translate` gets the rule, the field that contains it, and a list to which it adds unresolved
/// references.
fn translate_each<R>(
    list: &[R],
    translate: impl Fn(&R, &str, &mut Vec<Problem>) -> Result<GatewayEntry, Problem>,
) -> Rules {
    let mut rules = Rules::default();
    for (index, rule) in list.iter().enumerate() {
        let spec = translate(rule, &format!("spec.rules[{index}]"), &mut rules.unresolved);
        let position = u16::try_from(index).map_err(|_| too_many());
        match position.and_then(|position| Ok((position, spec?))) {
            Ok(served) => rules.served.push(served),
            Err(problem) => rules.dropped.push((index, problem)),
        }
    }
    let backends = rules.served.iter().flat_map(|(_, rule)| rule.backends());
    rules.backends = backends.cloned().collect();
    let targets = rules.served.iter().flat_map(|(_, rule)| rule.targets());
    let bundles = targets.filter_map(BackendTarget::tls);
    let bundles = bundles.flat_map(|tls| tls.trust.bundles());
    rules.trust_bundles = bundles.cloned().collect();
    rules
}

fn too_many() -> Problem {
    Problem::new(
        Reason::UnsupportedValue,
        "a route can have at most 65,536 rules",
    )
    .at("spec.rules")
}

/// Translates the backendRefs of a rule. `matches` are those of the rule.
///
/// # Errors
/// The first problem of a filter. All unresolved references are in `unresolved` then too, so that the user sees both.
fn backends(
    context: RuleContext<'_>,
    list: &[HttpBackendRef],
    matches: &[HttpMatch],
    at: &str,
    unresolved: &mut Vec<Problem>,
) -> Result<Vec<WeightedBackend>, Problem> {
    let mut backends = Vec::with_capacity(list.len());
    let mut first_problem = None;
    for (index, backend) in list.iter().enumerate() {
        let at = format!("{at}.backendRefs[{index}]");
        let report = |problem: Problem| unresolved.push(problem.at(&at));
        let target = target(context, &backend.backend_ref, report);
        let at = format!("{at}.filters");
        let filters = if backend.filters.iter().any(HttpFilter::can_refuse) {
            let message = "ExternalAuth and ExtensionRef are not supported on a backendRef, so its \
                 requests get status 500; move them to the rule";
            unresolved.push(Problem::new(Reason::InvalidFilter, message).at(&at));
            Ok(vec![FAILING_FILTER])
        } else {
            reject_cors(&backend.filters, &at)
                .and_then(|()| filters(context, &backend.filters, matches, &at, unresolved))
        };
        let session = target
            .key()
            .and_then(|key| session::of_backend(context.view, key));
        match filters {
            Ok(filters) => backends.push(WeightedBackend {
                target,
                weight: backend.backend_ref.weight,
                filters: filters.into_iter().chain(session).collect(),
            }),
            Err(problem) => first_problem = first_problem.or(Some(problem)),
        }
    }
    first_problem.map_or(Ok(backends), Err)
}

/// Fails if a rule sets fields that are not supported yet.
fn check_unsupported(fields: &[String], at: &str) -> Result<(), Problem> {
    if fields.is_empty() {
        return Ok(());
    }
    Err(Problem::unsupported(format!(
        "not supported yet: {}; remove it",
        fields.join(", ")
    ))
    .at(at))
}
