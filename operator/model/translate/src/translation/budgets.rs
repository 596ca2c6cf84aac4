//! Limits the size of a namespace's routes, whatever memory the shards have. `sizes` has the
//! limit of a tenant.

use std::collections::{BTreeMap, BTreeSet};

use api::condition::{Reason, types};
use api::expression::Groups;
use api::{Kind, RouteKey, Timestamp};
use api_snapshot::GatewayEntry;
use api_snapshot::config::{Action, Filter};
use operator_index::Index;
use operator_objects::spec::HttpFilter;

use super::{TranslatedRoute, Translation, Update};
use crate::problem::Problem;
use crate::route::RouteOutput;
use crate::status::{Condition, newest_generation};

/// Sizes of routes by namespace, and the routes that do not fit.
#[derive(Debug, Default)]
pub(super) struct RouteBudgets {
    /// Size of all routes of a namespace, including refused ones.
    bytes: BTreeMap<String, usize>,
    refused: BTreeSet<RouteKey>,
    /// Namespaces whose size has changed since the last [`Translation::enforce_budgets`].
    changed: BTreeSet<String>,
}

impl RouteBudgets {
    pub(super) fn resize(&mut self, namespace: &str, old: usize, new: usize) {
        if old == new {
            return;
        }
        let bytes = self.bytes.entry(namespace.to_owned()).or_default();
        *bytes = *bytes + new - old;
        if *bytes == 0 {
            self.bytes.remove(namespace);
        }
        self.changed.insert(namespace.to_owned());
    }

    /// Refuses a route until the next [`Translation::enforce_budgets`].
    pub(super) fn refuse(&mut self, route: &RouteKey) {
        self.refused.insert(route.clone());
        self.changed.insert(route.namespace.to_string());
    }

    pub(super) fn is_refused(&self, route: &RouteKey) -> bool {
        self.refused.contains(route)
    }

    pub(super) fn refused(&self) -> usize {
        self.refused.len()
    }
}

impl Translation {
    /// Returns the translated routes of a namespace.
    pub(super) fn routes_in<'a>(
        &'a self,
        namespace: &'a str,
    ) -> impl Iterator<Item = (&'a RouteKey, &'a TranslatedRoute)> {
        let kinds = Kind::ALL.iter().filter_map(|kind| kind.route());
        kinds.flat_map(move |kind| {
            let later = self.routes.range(RouteKey::new(kind, namespace, "")..);
            later.take_while(move |(key, _)| key.kind == kind && key.namespace == namespace)
        })
    }

    /// Refuses the youngest routes of a namespace that exceeds [`Settings::namespace_bytes_max`](crate::Settings), and serves
    /// refused routes that fit again.
    ///
    /// Routes with a filter that can refuse requests are refused last, because other routes would get their requests. Otherwise, only the age
    /// of the routes decides, not the order of events, so each leader refuses the same ones. Cost: O(routes of the
    /// changed namespaces that exceed the limit). Regular expressions of refused routes are not compiled.
    pub(super) fn enforce_budgets(&mut self, view: &Index, update: &mut Update) {
        for namespace in std::mem::take(&mut self.budgets.changed) {
            // The decision needs the sizes of all its routes.
            if self.backlog.has_routes_for(&namespace) {
                self.budgets.changed.insert(namespace);
                continue;
            }
            let before = self.budgets.refused.iter();
            let before: BTreeSet<RouteKey> = before
                .filter(|route| route.namespace == namespace)
                .cloned()
                .collect();
            if before.is_empty() && !self.exceeds_limit(&namespace) {
                continue;
            }
            let refused = self.youngest_beyond_limit(view, &namespace, update);
            for route in refused.symmetric_difference(&before) {
                if refused.contains(route) {
                    self.budgets.refused.insert(route.clone());
                } else {
                    self.budgets.refused.remove(route);
                }
                self.update_route(view, route, false, update);
            }
            // All changes of its size are considered.
            self.budgets.changed.remove(&namespace);
        }
    }

    /// Whether the known routes of a namespace exceed the limit.
    pub(super) fn exceeds_limit(&self, namespace: &str) -> bool {
        let bytes = self.budgets.bytes.get(namespace).copied();
        bytes.unwrap_or_default() > self.settings.namespace_bytes_max
    }

    /// Compiles the regular expressions of routes that may fit.
    fn youngest_beyond_limit(
        &mut self,
        view: &Index,
        namespace: &str,
        update: &mut Update,
    ) -> BTreeSet<RouteKey> {
        let mut routes: Vec<(bool, Timestamp, RouteKey)> = self
            .routes_in(namespace)
            .map(|(key, _)| {
                let route = view.route(key);
                let restricts = route
                    .as_ref()
                    .is_some_and(|of| of.filters().any(HttpFilter::can_refuse))
                    || view
                        .policies_of(Kind::SecurityPolicy, key.object())
                        .next()
                        .is_some();
                let created_at = route.map(|route| route.meta.created_at);
                (!restricts, created_at.unwrap_or_default(), key.clone())
            })
            .collect();
        routes.sort_unstable();
        let bytes_max = self.settings.namespace_bytes_max;
        let mut bytes = 0;
        let mut beyond = BTreeSet::new();
        for (_, _, key) in routes {
            let is_unknown = |of: &TranslatedRoute| of.has_unknown_expressions;
            if bytes <= bytes_max && self.routes.get(&key).is_some_and(is_unknown) {
                self.update_route(view, &key, false, update);
            }
            let Some(route) = self.routes.get(&key) else {
                continue;
            };
            bytes += route.bytes;
            // A route without rules has another problem, which its status must show.
            let is_refused = route.bytes > 0 || route.has_unknown_expressions;
            if is_refused && bytes > bytes_max {
                beyond.insert(key);
            }
        }
        beyond
    }
}

/// Estimated bytes for finding these rules in a shard, which stores each match under each host, and for their compiled rewrites.
pub(super) fn index_bytes(rules: &[(u16, GatewayEntry)]) -> usize {
    const ENTRY_BYTES: usize = 160;
    let rules = rules.iter().map(|(_, rule)| rule);
    rules.clone().map(index_entries).sum::<usize>() * ENTRY_BYTES + compiled_bytes(rules)
}

/// Returns the number of entries in the index of a shard: one for each match under each host.
pub(super) fn index_entries(rule: &GatewayEntry) -> usize {
    let attachments = rule.attachments().iter();
    let hosts = attachments.map(|attachment| attachment.hosts.len());
    let matches = match rule {
        GatewayEntry::Rule(rule) => rule.matches.len(),
        _ => 1,
    };
    matches * hosts.sum::<usize>()
}

/// Returns the estimated bytes for the compiled rewrites and actions of these rules.
pub(super) fn compiled_bytes<'r>(rules: impl Iterator<Item = &'r GatewayEntry> + Clone) -> usize {
    const ACTION_BYTES: usize = 512;
    let is_rewrite = |filter: &Filter| matches!(filter, Filter::PathRewrite { .. });
    let rewrites = rules.clone().filter(
        |rule| matches!(rule, GatewayEntry::Rule(rule) if rule.filters.iter().any(is_rewrite)),
    );
    let filters = rules.flat_map(|rule| match rule {
        GatewayEntry::Rule(rule) => &rule.filters[..],
        _ => &[],
    });
    let actions = filters.flat_map(|filter| match filter {
        Filter::Actions(actions) => &actions[..],
        _ => &[],
    });
    let with_groups = BTreeSet::from_iter(actions.clone().flat_map(Action::patterns_with_groups));
    actions.count() * ACTION_BYTES + (rewrites.count() + with_groups.len()) * Groups::BYTES_MAX
}

pub(super) fn too_large(namespace: &str, bytes_max: usize) -> Problem {
    let message = format!(
        "the routes of namespace {namespace} exceed the limit of {} KiB for their configuration, and this is one of the \
             youngest; delete routes, simplify their regular expressions, or ask the administrator for a higher limit",
        bytes_max / 1024
    );
    Problem::new(Reason::LimitExceeded, message)
}

/// The output for a route that does not fit: only a status.
pub(super) fn refuse(output: RouteOutput, problem: &Problem) -> RouteOutput {
    let mut status = output.status;
    for parent in &mut status.parents {
        let generation = newest_generation(&parent.conditions);
        let accepted = Condition::problem(types::ACCEPTED, problem, generation);
        parent.conditions = vec![accepted];
        parent.served = false;
    }
    RouteOutput {
        status,
        expressions: output.expressions,
        has_unknown_expressions: output.has_unknown_expressions,
        ..RouteOutput::default()
    }
}
