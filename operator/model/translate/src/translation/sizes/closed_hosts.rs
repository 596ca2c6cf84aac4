//! Fails a restriction closed when its tenant has no room even for its closed rules.
//!
//! Further rules would need memory without a bound. So the rules that could get its requests are
//! closed instead: those that the same tenant has for the same hosts of the Gateway. That needs no
//! memory in a shard, does not depend on the precedence of matches, and affects no other tenant.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use api::condition::{Reason, types};
use api::{GatewayKey, RouteKey, TenantId};
use api_snapshot::GatewayEntry;
use operator_index::Index;

use super::routes::Version;
use crate::filter::FAILING_FILTER;
use crate::rule::failing;
use crate::status::{Condition, newest_generation};
use crate::translation::encoded::EncodedRules;
use crate::translation::{Translation, Update};

/// The rules of one tenant in one Gateway.
type Scope = (GatewayKey, TenantId);

/// The hosts of the restricted rules that are not served. Bound: the hosts of these rules.
#[derive(Debug, Default)]
pub(super) struct ClosedHosts {
    by_route: BTreeMap<RouteKey, BTreeSet<(Scope, Host)>>,
    /// The number of routes that close each host.
    counts: BTreeMap<Scope, BTreeMap<Host, usize>>,
    /// The hosts that are closed now and were not at the last update, and the reverse.
    changed: BTreeSet<(Scope, Host)>,
}

/// A host from its last character to its first, so that a wildcard is a prefix of all that it covers.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Host(String);

impl Host {
    fn new(name: Option<&str>) -> Self {
        let name = name.unwrap_or("*");
        Self(match name.strip_prefix('*') {
            Some(suffix) => suffix.chars().rev().collect(),
            None => name.chars().rev().chain(['/']).collect(),
        })
    }

    /// Whether a request can have this host and one of `others`.
    fn overlaps(&self, others: &BTreeMap<Self, usize>) -> bool {
        let ends = self.0.match_indices('.').map(|(at, _)| at + 1);
        let mut wildcards = ends.chain([0]).map(|end| Self(self.0[..end].to_owned()));
        let mut later = others.range((Bound::Included(self), Bound::Unbounded));
        later
            .next()
            .is_some_and(|(other, _)| other.0.starts_with(&self.0))
            || wildcards.any(|wildcard| others.contains_key(&wildcard))
    }
}

fn hosts_of(rule: &GatewayEntry) -> impl Iterator<Item = Host> {
    let hosts = rule
        .attachments()
        .iter()
        .flat_map(|attachment| &attachment.hosts);
    hosts.map(|host| Host::new(host.host.as_deref()))
}

impl ClosedHosts {
    pub(super) fn is_empty(&self) -> bool {
        self.by_route.is_empty()
    }

    /// Closes the hosts of the rules of a route that has none closed.
    pub(super) fn insert(
        &mut self,
        route: &RouteKey,
        tenant: &TenantId,
        rules: &BTreeMap<GatewayKey, Vec<(u16, GatewayEntry)>>,
    ) {
        let mut closed = BTreeSet::new();
        for (gateway, rules) in rules {
            let hosts = rules.iter().flat_map(|(_, rule)| hosts_of(rule));
            closed.extend(hosts.map(|host| ((gateway.clone(), tenant.clone()), host)));
        }
        for entry @ (scope, host) in &closed {
            let counts = self.counts.entry(scope.clone()).or_default();
            let count = counts.entry(host.clone()).or_default();
            *count += 1;
            if *count == 1 {
                self.toggle(entry.clone());
            }
        }
        self.by_route.insert(route.clone(), closed);
    }

    pub(super) fn remove(&mut self, route: &RouteKey) {
        for (scope, host) in self.by_route.remove(route).unwrap_or_default() {
            let counts = self.counts.entry(scope.clone()).or_default();
            match counts.get_mut(&host) {
                Some(count) if *count > 1 => *count -= 1,
                Some(_) | None => {
                    counts.remove(&host);
                    if counts.is_empty() {
                        self.counts.remove(&scope);
                    }
                    self.toggle((scope, host));
                }
            }
        }
    }

    fn toggle(&mut self, entry: (Scope, Host)) {
        if !self.changed.remove(&entry) {
            self.changed.insert(entry);
        }
    }
}

impl Translation {
    /// Closes the served rules of a route that could get the requests of a restricted rule.
    pub(in crate::translation) fn close_rules_of_closed_hosts(
        &self,
        view: &Index,
        key: &RouteKey,
        version: &mut Version,
    ) {
        if self.sizes.closed_hosts.is_empty() {
            return;
        }
        let (tenant, output) = (view.tenant_of(&key.namespace), &mut version.output);
        for (gateway, rules) in &mut output.rules {
            let scope = (gateway.clone(), tenant.clone());
            let Some(closed) = self.sizes.closed_hosts.counts.get(&scope) else {
                continue;
            };
            let mut is_changed = false;
            for (_, entry) in rules.iter_mut() {
                if hosts_of(entry).any(|host| host.overlaps(closed))
                    && let GatewayEntry::Rule(rule) = entry
                    && rule.filters.first() != Some(&FAILING_FILTER)
                {
                    *rule = failing(rule);
                    is_changed = true;
                }
            }
            if !is_changed {
                continue;
            }
            version
                .encoded
                .insert(gateway.clone(), EncodedRules::new(rules));
            let parents = output.status.parents.iter_mut();
            for parent in parents.filter(|parent| parent.served && parent.gateway == *gateway) {
                let message = format!(
                    "Dropped Rule: requests get status 500, because {tenant} has no room for a restricted route of the same \
                     host, whose requests this route could get; delete routes with the reason LimitExceeded"
                );
                let conditions = &mut parent.conditions;
                let generation = newest_generation(conditions);
                conditions.retain(|condition| condition.type_ != types::PARTIALLY_INVALID);
                conditions.push(Condition::yes(
                    types::PARTIALLY_INVALID,
                    Reason::LimitExceeded,
                    message,
                    generation,
                ));
            }
        }
    }

    /// Translates the routes again whose hosts may have been closed or opened. Cost, only after such
    /// a change: O(routes of the Gateway).
    pub(in crate::translation) fn update_closed_hosts(
        &mut self,
        view: &Index,
        update: &mut Update,
    ) {
        while !self.sizes.closed_hosts.changed.is_empty() {
            let changed = std::mem::take(&mut self.sizes.closed_hosts.changed);
            let scopes: BTreeSet<Scope> = changed.into_iter().map(|(scope, _)| scope).collect();
            let mut routes = BTreeSet::new();
            for (gateway, tenant) in &scopes {
                let gateway = self.gateways.get(gateway).into_iter();
                let served = gateway.flat_map(|gateway| gateway.rules.keys());
                routes.extend(
                    served
                        .filter(|key| view.tenant_of(&key.namespace) == *tenant)
                        .cloned(),
                );
            }
            for key in &routes {
                self.update_route(view, key, self.exceeds_limit(&key.namespace), update);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::hostname::covers;

    #[test]
    fn hosts_overlap_if_one_covers_the_other() {
        let names = [
            "*.com",
            "*.a.com",
            "a.com",
            "b.a.com",
            "ba.com",
            "*.b.a.com",
            "c.b.a.com",
            "a.org",
        ];
        let overlaps = |a, b| Host::new(a).overlaps(&[(Host::new(b), 1)].into());
        for a in names {
            assert!(overlaps(None, Some(a)) && overlaps(Some(a), None));
            for b in names {
                let expected = a == b || covers(a, b) || covers(b, a);
                assert_eq!(overlaps(Some(a), Some(b)), expected, "{a} {b}");
            }
        }
    }
}
