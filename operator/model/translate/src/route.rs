//! Translates a route of any kind: its rules for each Gateway that serves it, and its status for each parent.

mod conditions;
mod fallback;
mod hosts;

use std::collections::{BTreeMap, BTreeSet};

use api::condition::{Reason, types};
use api::{BackendKey, GatewayKey, ListenerKey, RouteKey, TrustBundleKey};
use api_snapshot::config::GatewayEntry;
use operator_index::{Index, Parent};
use operator_objects::spec::{ParentRef, Rejected, Route};

use self::conditions::{conditions, invalid};
pub(crate) use self::fallback::fall_back_for_size;
use self::fallback::{fall_back, is_permitted, is_permitted_for_size, loses_requests};
use self::hosts::{Hosts, add_hosts, attached_rules};
use crate::Settings;
use crate::attach::{HostCheck, attach};
use crate::context::RuleContext;
use crate::expressions::{CheckedExpressions, Expressions};
use crate::gateway::{Attachable, AttachableListener};
use crate::problem::Problem;
use crate::rule::{is_restricted, rules};
use crate::status::{Condition, ParentStatus, RouteStatus};

/// Why a version of a route cannot be served as a whole.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Invalid {
    /// No rule can be served.
    Route(Problem),
    /// The rules at these positions cannot be served.
    Rules {
        positions: Vec<usize>,
        /// The messages of their problems.
        message: String,
    },
}

/// The result of translating a route.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct RouteOutput {
    /// Rules for each Gateway that serves at least one, by their position in the route.
    pub(crate) rules: BTreeMap<GatewayKey, Vec<(u16, GatewayEntry)>>,
    /// Backends of these rules.
    pub(crate) backends: BTreeSet<BackendKey>,
    /// Certificate authorities that these rules trust.
    pub(crate) trust_bundles: BTreeSet<TrustBundleKey>,
    /// Listeners to which the route is attached, including those that are not served: `attachedRoutes` counts them.
    pub(crate) attached: BTreeSet<(GatewayKey, ListenerKey)>,
    /// Its regular expressions; `None` if it has none.
    pub(crate) expressions: Option<Box<CheckedExpressions>>,
    /// Whether some of them were not compiled because of [`RouteContext::only_known_expressions`].
    pub(crate) has_unknown_expressions: bool,
    /// Why some rules, or all, cannot be served.
    pub(crate) invalid: Option<Invalid>,
    /// Whether this is an earlier version of the route, because the newest one is invalid.
    pub(crate) falls_back: bool,
    /// Status.
    pub(crate) status: RouteStatus,
}

impl RouteOutput {
    /// Whether the rule at this position cannot be served.
    fn drops(&self, position: usize) -> bool {
        match &self.invalid {
            Some(Invalid::Route(_)) => true,
            Some(Invalid::Rules { positions, .. }) => positions.contains(&position),
            None => false,
        }
    }
}

/// The input for translating routes.
#[derive(Clone, Copy)]
pub(crate) struct RouteContext<'a> {
    pub(crate) view: &'a Index,
    pub(crate) parents: &'a dyn Parents,
    pub(crate) settings: &'a Settings,
    /// The result of the last translation of the route.
    pub(crate) expressions: Option<&'a CheckedExpressions>,
    /// Whether expressions that are not in this result are rejected instead of compiled.
    pub(crate) only_known_expressions: bool,
    /// Whether a policy above the route restricts it, and another route can be exempt.
    pub(crate) inherits_restrictions: bool,
}

/// The Gateways that this controller manages.
pub(crate) trait Parents {
    /// The properties of a Gateway; `None` if this controller does not manage it. A route has no status for such a parent.
    fn attachable(&self, key: &GatewayKey) -> Option<&Attachable>;

    /// The listeners of a Gateway itself, or of a ListenerSet that it allows.
    fn listeners(&self, key: &GatewayKey, parent: &Parent) -> &[AttachableListener];
}

/// Translates a route. Returns `None` if it does not exist.
///
/// If the newest version of a route is rejected, its last valid version continues to be served. `Accepted` is then False for the
/// parents of the rejected version, and `attachedRoutes` does not count the route. If rules of the newest version cannot be served, an
/// earlier version can continue to be served: see [`fallback`].
pub(crate) fn translate_route(context: RouteContext<'_>, key: &RouteKey) -> Option<RouteOutput> {
    let route = context.view.route(key);
    let output = route.map(|route| context.translate_with_fallback(&route));
    match context.view.rejected(&key.object()) {
        Some(rejected) => Some(context.reject(output.unwrap_or_default(), key, rejected)),
        None => output,
    }
}

/// Translates the fallback of a route, if it may be served instead of a version that is too large.
pub(crate) fn translate_earlier_version(
    context: RouteContext<'_>,
    key: &RouteKey,
) -> Option<RouteOutput> {
    let (newest, fallback) = (context.view.route(key)?, context.view.fallback(key)?);
    is_permitted_for_size(context.view, &newest, fallback).then(|| RouteOutput {
        falls_back: true,
        ..context.translate(fallback)
    })
}

/// The output for a route whose translation panicked: only a status.
pub(crate) fn quarantined(context: RouteContext<'_>, key: &RouteKey, message: &str) -> RouteOutput {
    let route = context.view.route(key);
    let route = route.as_deref();
    let generation = route.map_or(0, |route| route.meta.generation);
    let refs = route.map_or(&[][..], |route| &route.parent_refs);
    let status = context.not_accepted(key, refs, |_| {
        let message = message.to_owned();
        Condition::no(types::ACCEPTED, Reason::Quarantined, message, generation)
    });
    RouteOutput {
        status,
        ..RouteOutput::default()
    }
}

impl<'a> RouteContext<'a> {
    /// The parent and its Gateway, if this controller manages it.
    fn parent(
        &self,
        parent_ref: &ParentRef,
        namespace: &str,
    ) -> Option<(Parent, GatewayKey, &'a Attachable)> {
        let parent = Parent::of(parent_ref, namespace)?;
        let gateway = self.view.gateway_of(&parent)?;
        let attachable = self.parents.attachable(&gateway)?;
        Some((parent, gateway, attachable))
    }

    fn translate_with_fallback(&self, route: &Route) -> RouteOutput {
        let newest = self.translate(route);
        let (Some(invalid), Some(fallback)) =
            (newest.invalid.clone(), self.view.fallback(&route.key()))
        else {
            return newest;
        };
        if !is_permitted(self.view, route, fallback) {
            return newest;
        }
        let output = self.translate(fallback);
        match loses_requests(route, &newest, fallback, &output) {
            true => fall_back(&invalid, newest, output),
            false => newest,
        }
    }

    /// Translates one version of a route.
    pub(crate) fn translate(&self, route: &Route) -> RouteOutput {
        let expressions = Expressions::new(self.expressions, self.only_known_expressions);
        let mut rules = rules(RuleContext {
            view: self.view,
            settings: self.settings,
            route,
            expressions: &expressions,
            inherits_restrictions: self.inherits_restrictions,
        });
        let invalid = invalid(route, &rules);
        let is_restricted = |position| {
            self.inherits_restrictions && invalid.is_some()
                || is_restricted(self.view, route, position)
        };
        let mut output = RouteOutput {
            has_unknown_expressions: expressions.has_skipped(),
            expressions: expressions.into_checked(),
            ..RouteOutput::default()
        };
        let mut hosts: BTreeMap<GatewayKey, Hosts> = BTreeMap::new();
        for parent_ref in distinct(&route.parent_refs) {
            let found = self.parent(parent_ref, &route.meta.namespace);
            let Some((parent, gateway, attachable)) = found else {
                continue;
            };
            let listeners = self.parents.listeners(&gateway, &parent);
            // The problems of `attach` come first, because a wrong parentRef must be corrected in any case.
            let attached = attach(
                self.view, route, parent_ref, &parent, &gateway, attachable, listeners,
            );
            let namespace = &route.meta.namespace;
            let check = HostCheck::new(
                self.view,
                self.settings,
                namespace,
                &parent,
                &gateway,
                attachable,
            );
            let attached = attached.and_then(|mut attached| {
                let foreign = check.remove_foreign_hosts(&mut attached);
                let mut problem = match (foreign.err(), &invalid) {
                    (Some(problem), _) => problem,
                    (None, Some(Invalid::Route(problem))) if !self.settings.keeps_dropped_rules || !route.unsupported.is_empty() => problem.clone(),
                    (None, _) => return Ok(attached),
                };
                attached.retain(|(listener, _)| listener.not_served.is_none());
                let mut positions = rules.served.iter().chain(&rules.closed).map(|(position, _)| *position);
                if !attached.is_empty() && positions.any(is_restricted) {
                    problem.text += "; until then, its rules with ExternalAuth, ExtensionRef or a policy keep their requests from other routes";
                    let refused = &mut hosts.entry(gateway.clone()).or_default().refused;
                    attached.into_iter().for_each(|(listener, of)| add_hosts(refused, listener, of));
                }
                Err(problem)
            });
            let is_own = parent.namespace() == route.meta.namespace;
            let conditions = conditions(route, &rules, attached.as_deref(), is_own);
            let mut served = false;
            for (listener, attached_hosts) in attached.unwrap_or_default() {
                let key = (gateway.clone(), listener.key.clone());
                output.attached.insert(key);
                if listener.not_served.is_some() {
                    continue;
                }
                // The schema of a GRPCRoute permits one without rules.
                served = !rules.served.is_empty();
                let accepted = &mut hosts.entry(gateway.clone()).or_default().accepted;
                add_hosts(accepted, listener, attached_hosts);
            }
            // Most routes have one parent.
            output.status.parents.reserve_exact(1);
            output.status.parents.push(ParentStatus {
                parent_ref: parent_ref.clone(),
                controller_name: self.settings.controller_name,
                conditions,
                gateway,
                served,
            });
        }
        if hosts.values().any(|hosts| !hosts.accepted.is_empty()) {
            output.backends = std::mem::take(&mut rules.backends);
            output.trust_bundles = std::mem::take(&mut rules.trust_bundles);
        }
        for (gateway, hosts) in hosts {
            let attachable = self.parents.attachable(&gateway);
            let certificate = attachable.and_then(|of| of.client_certificate.as_ref());
            let rules = attached_rules(&rules, hosts, certificate, is_restricted);
            output.rules.insert(gateway, rules);
        }
        output.invalid = invalid;
        output
    }

    /// Replaces the status of a route whose newest version is rejected. The served rules stay.
    fn reject(&self, mut output: RouteOutput, key: &RouteKey, rejected: &Rejected) -> RouteOutput {
        let parents = if rejected.parents.is_empty() {
            let parents = output.status.parents.iter();
            parents.map(|status| status.parent_ref.clone()).collect()
        } else {
            rejected.parents.clone()
        };
        output.attached.clear();
        // The API defines no reason for a route that cannot be read. An unknown value is the usual cause.
        output.status = self.not_accepted(key, &parents, |gateway| {
            let message = match output.rules.contains_key(gateway) {
                true => format!("{}; the last valid version is served", rejected.message()),
                false => rejected.message(),
            };
            Condition::no(
                types::ACCEPTED,
                Reason::UnsupportedValue,
                message,
                rejected.generation,
            )
        });
        for parent in &mut output.status.parents {
            parent.served = output.rules.contains_key(&parent.gateway);
        }
        output
    }

    /// A status with only the condition `Accepted` for each parent.
    fn not_accepted(
        &self,
        key: &RouteKey,
        parents: &[ParentRef],
        accepted: impl Fn(&GatewayKey) -> Condition,
    ) -> RouteStatus {
        let statuses = distinct(parents).filter_map(|parent_ref| {
            let (_, gateway, _) = self.parent(parent_ref, &key.namespace)?;
            Some(ParentStatus {
                parent_ref: parent_ref.clone(),
                controller_name: self.settings.controller_name,
                conditions: vec![accepted(&gateway)],
                gateway,
                served: false,
            })
        });
        RouteStatus {
            parents: statuses.collect(),
        }
    }
}

/// The parentRefs without duplicates: equal ones have one status.
fn distinct(refs: &[ParentRef]) -> impl Iterator<Item = &ParentRef> {
    refs.iter()
        .enumerate()
        .filter(|(at, parent_ref)| !refs[..*at].contains(parent_ref))
        .map(|(_, parent_ref)| parent_ref)
}
