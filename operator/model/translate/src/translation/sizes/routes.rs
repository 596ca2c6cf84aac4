//! Decides what is served of a route that its tenant has no room for.

use std::collections::BTreeMap;

use api::{GatewayKey, RouteKey};
use api_snapshot::GatewayEntry;
use api_snapshot::config::{Filter, RuleSpec};
use operator_index::Index;

use super::estimate::RouteSize;
use super::ledger::{Item, Refusal};
use super::memory::Memory;
use crate::filter::FAILING_FILTER;
use crate::route::{RouteOutput, fall_back_for_size};
use crate::rule::{failing, is_restricted};
use crate::translation::budgets::refuse;
use crate::translation::encoded::EncodedRules;
use crate::translation::policy_entries::{Attached, PolicyKey};
use crate::translation::{Translation, Update};

/// The filters of a closed rule. The first one answers. No other rule has the second one, so a new
/// leader can tell a closed route from a served one.
const CLOSED: [Filter; 2] = [FAILING_FILTER, Filter::Fail(503)];

/// A version of a route with all that its Gateways get.
#[derive(Default)]
pub(in crate::translation) struct Version {
    pub(in crate::translation) output: RouteOutput,
    /// Only for the Gateways with rules.
    pub(in crate::translation) encoded: BTreeMap<GatewayKey, EncodedRules>,
    pub(in crate::translation) policies: Vec<(PolicyKey, Attached)>,
}

impl Version {
    fn bytes(&self) -> usize {
        let mut size = RouteSize::default();
        for (gateway, rules) in &self.output.rules {
            let Some(encoded) = self.encoded.get(gateway) else {
                continue;
            };
            for ((_, rule), bytes) in rules.iter().zip(encoded.lengths()) {
                size.add_rule(rule, bytes);
            }
            for (_, policy) in &self.policies {
                size.add_policy(policy.content.bytes);
            }
        }
        size.total(self.output.expressions.as_deref())
    }
}

/// Whether a committed rule belongs to a refused route.
pub(super) fn is_closed(rule: &GatewayEntry) -> bool {
    matches!(rule, GatewayEntry::Rule(rule) if rule.filters == CLOSED)
}

impl Translation {
    /// Encodes the rules of a route, and finds its policies.
    pub(in crate::translation) fn version(
        &self,
        view: &Index,
        key: &RouteKey,
        output: RouteOutput,
        update: &mut Update,
    ) -> Version {
        let rules = output.rules.iter().filter(|(_, rules)| !rules.is_empty());
        Version {
            encoded: rules
                .map(|(gateway, rules)| (gateway.clone(), EncodedRules::new(rules)))
                .collect(),
            policies: self.route_policies(view, key, output.falls_back, update),
            output,
        }
    }

    /// Gives a route its room, and returns what is served: the first that fits of `newest`, the
    /// version before it, and its closed rules. If none fits, its hosts are closed.
    pub(in crate::translation) fn fit_route(
        &mut self,
        view: &Index,
        key: &RouteKey,
        newest: Version,
        update: &mut Update,
    ) -> Version {
        let (item, closed_item) = (Item::Route(key.clone()), Item::ClosedRoute(key.clone()));
        // The decision below sets them again.
        self.sizes.ledger.set_refusal(view, &closed_item, None);
        self.sizes.closed_hosts.remove(key);
        let bytes = newest.bytes();
        let gateways: Vec<GatewayKey> = newest.encoded.keys().cloned().collect();
        let lacks_room = self.lacks_room(view, &item, bytes, &gateways);
        let Some(memory) =
            lacks_room.filter(|memory| !self.may_overdraw(view, key, bytes, *memory))
        else {
            let output = &newest.output;
            // As in a quota, a route keeps its room while it is not served for a while.
            let is_beyond_namespace =
                self.budgets.is_refused(key) && !output.has_unknown_expressions;
            if bytes > 0 || output.status.parents.is_empty() || is_beyond_namespace {
                self.sizes.ledger.hold(view, &item, bytes);
            }
            self.end_refusal(view, key);
            return newest;
        };
        let earlier = self.translate_earlier_version(view, key);
        let earlier = earlier.map(|output| self.version(view, key, output, update));
        let earlier = earlier.map(|version| (version.bytes(), version));
        let earlier = earlier.filter(|(bytes, _)| {
            *bytes > 0 && self.lacks_room(view, &item, *bytes, &gateways).is_none()
        });
        if earlier.is_none() && memory == Memory::Awaited && self.sizes.ledger.guaranteed(&item) > 0
        {
            // A served route must not fail for a limit that may not exist.
            self.sizes.ledger.hold(view, &item, bytes);
            self.end_refusal(view, key);
            return newest;
        }
        let problem = self.no_room(view, &item, memory);
        let closed = closed_rules(view, key, &newest.output);
        let restricts = !closed.is_empty();
        let refused = refuse(newest.output, &problem);
        let (closed_bytes, served) = if let Some((bytes, mut version)) = earlier {
            self.sizes.ledger.hold(view, &item, bytes);
            version.output = fall_back_for_size(&problem, refused, version.output);
            (0, version)
        } else {
            // It keeps the room that it has, so that its author can undo the edit.
            let output = RouteOutput {
                rules: closed,
                ..refused
            };
            let mut version = self.version(view, key, output, update);
            let closed_bytes = version.bytes();
            match self.lacks_room(view, &closed_item, closed_bytes, &gateways) {
                None => (closed_bytes, version),
                // They are served for now, but gain no claim to the room.
                Some(Memory::Awaited) => (self.sizes.ledger.held(&closed_item), version),
                Some(Memory::Bytes(_) | Memory::Unlimited) => {
                    let refusal = Refusal {
                        rank: Default::default(),
                        lacking_bytes: closed_bytes,
                        problem: problem.clone(),
                    };
                    self.sizes
                        .ledger
                        .set_refusal(view, &closed_item, Some(refusal));
                    let rules = std::mem::take(&mut version.output.rules);
                    let tenant = view.tenant_of(&key.namespace);
                    self.sizes.closed_hosts.insert(key, &tenant, &rules);
                    version.encoded.clear();
                    (0, version)
                }
            }
        };
        let created_at = view.indexed_route(key).map(|route| route.created_at);
        let refusal = Refusal {
            rank: (!restricts, created_at.unwrap_or_default()),
            lacking_bytes: bytes - self.sizes.ledger.held(&item).min(bytes),
            problem,
        };
        self.sizes.ledger.hold(view, &closed_item, closed_bytes);
        self.sizes.ledger.set_refusal(view, &item, Some(refusal));
        served
    }

    /// Whether a served route grows without an edit, for example with a new listener of its Gateway.
    /// It has no smaller version to fall back to, so it can take its tenant to twice the limit.
    fn may_overdraw(&self, view: &Index, key: &RouteKey, bytes: usize, memory: Memory) -> bool {
        let (ledger, item) = (&self.sizes.ledger, Item::Route(key.clone()));
        // An edited route has a fallback until its translation ends.
        view.fallback(key).is_none()
            && ledger.guaranteed(&item) > 0
            && ledger.refusal(&item).is_none()
            && self.is_within_twice_the_limit(view, &item, bytes, memory)
    }

    fn end_refusal(&mut self, view: &Index, key: &RouteKey) {
        let ledger = &mut self.sizes.ledger;
        ledger.hold(view, &Item::ClosedRoute(key.clone()), 0);
        ledger.set_refusal(view, &Item::Route(key.clone()), None);
    }
}

/// Returns the rules that can refuse requests, in a form that fails all their requests. Without
/// them, a less specific route would serve these requests without the restriction.
fn closed_rules(
    view: &Index,
    key: &RouteKey,
    output: &RouteOutput,
) -> BTreeMap<GatewayKey, Vec<(u16, GatewayEntry)>> {
    let route = if output.falls_back {
        view.fallback(key).cloned()
    } else {
        view.route(key)
    };
    let close = |(position, rule): &(u16, GatewayEntry)| match rule {
        GatewayEntry::Rule(rule) if is_restricted(view, route.as_ref()?, *position) => {
            let closed = RuleSpec {
                filters: CLOSED.to_vec(),
                ..failing(rule)
            };
            Some((*position, GatewayEntry::Rule(closed)))
        }
        _ => None,
    };
    let gateways = output.rules.iter();
    gateways
        .map(|(gateway, rules)| (gateway.clone(), rules.iter().filter_map(close).collect()))
        .filter(|(_, rules): &(_, Vec<_>)| !rules.is_empty())
        .collect()
}
