//! A route that a Rollback has brought back does not outlive its protection.
//!
//! The live objects cannot tell, because they lack the route, and GitOps deletes its policy as
//! unused. So the committed entries are the reference.

use std::collections::{BTreeMap, BTreeSet};

use api::{GatewayKey, Kind, ObjectKey, RouteKey};
use api_snapshot::hold::Pin;
use api_snapshot::{GatewayEntryKey, RoutingSnapshot};
use operator_effects::{Entries, Guard, Outcome, State, Subject};
use operator_last_good::committed::committed_entries;

use super::{Comparer, Occasion};
use crate::holds::Hold;
use crate::update::Update;

impl Comparer<'_> {
    /// The revived objects that would lose their last check of clients, without `force`.
    pub(super) fn unprotected_revivals(
        &self,
        update: &Update,
        occasion: Occasion,
    ) -> BTreeSet<ObjectKey> {
        let may_have_changed = |gateway: &GatewayKey| {
            let mut ops = update
                .changes
                .gateways
                .get(gateway)
                .into_iter()
                .flat_map(|change| &change.ops);
            occasion == Occasion::Reconciliation
                || ops.any(|(key, _)| !matches!(key, GatewayEntryKey::Rule(..)))
        };
        if self.holds.all().is_empty() || matches!(occasion, Occasion::Step | Occasion::Stage) {
            return BTreeSet::new();
        }
        let is_needed = occasion == Occasion::Reconciliation
            || update.changes.gateways.keys().any(may_have_changed);
        if !is_needed {
            return BTreeSet::new();
        }
        let mut rules = State::new();
        for route in self.revived_routes() {
            let parents = self
                .context
                .translation
                .route_status(&route)
                .into_iter()
                .flat_map(|status| &status.parents);
            for gateway in parents
                .map(|parent| &parent.gateway)
                .filter(|gateway| may_have_changed(gateway))
            {
                let own = self.context.translation.entries_of_route(gateway, &route);
                rules
                    .entry(gateway.clone())
                    .or_default()
                    .extend(own.filter(|(key, _)| matches!(key, GatewayEntryKey::Rule(..))));
            }
        }
        let with = |others: &dyn Fn(&GatewayKey) -> Entries| {
            rules
                .iter()
                .map(|(gateway, rules)| {
                    (
                        gateway.clone(),
                        others(gateway).into_iter().chain(rules.clone()).collect(),
                    )
                })
                .collect::<BTreeMap<_, _>>()
        };
        let before = with(&|gateway| committed_without_rules(self.context.committed, gateway));
        let after = with(&|gateway| {
            let kept = self
                .context
                .store
                .kept()
                .entries_of(gateway)
                .filter(|(key, _)| !matches!(key, GatewayEntryKey::Rule(..)));
            self.context
                .translation
                .entries_without_rules(gateway)
                .into_iter()
                .chain(kept.map(|(key, entry)| (key.clone(), entry.clone())))
                .collect()
        });
        let checks_clients = |outcome: &Outcome| outcome.guards.iter().any(Guard::controls_access);
        let opened = Subject::new(&before, &after)
            .compare()
            .differences
            .into_iter();
        let opened = opened.filter(|difference| {
            difference.before.has_content()
                && checks_clients(&difference.before)
                && difference.after.has_content()
                && !checks_clients(&difference.after)
        });
        opened
            .filter_map(|difference| Some(difference.after.route()?.object().source()))
            .collect()
    }

    fn revived_routes(&self) -> Vec<RouteKey> {
        let is_forced = |key: &ObjectKey, name: &str| {
            let rollback = self
                .context
                .index
                .rollbacks()
                .get(&Kind::Rollback.object(&key.namespace, name));
            rollback.is_some_and(|rollback| rollback.spec.force)
        };
        let revived = self.holds.all().iter().filter(|(key, held)| {
            held.live.is_none() && matches!(&held.hold, Hold::Pinned(Pin::Rollback { name, .. }) if !is_forced(key, name))
        });
        let routes = revived.flat_map(|(key, _)| {
            let derived = (Kind::of(key) == Some(Kind::Ingress))
                .then(|| self.context.index.routes_of_ingress(key).cloned());
            RouteKey::of(key)
                .into_iter()
                .chain(derived.into_iter().flatten())
        });
        routes.collect()
    }
}

/// Cost: O(entries).
pub(super) fn committed_without_rules(
    committed: &RoutingSnapshot,
    gateway: &GatewayKey,
) -> Entries {
    committed_entries(committed, gateway, |key| {
        !matches!(key, GatewayEntryKey::Rule(..))
    })
}
