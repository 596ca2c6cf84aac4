//! The second rule: the mixture serves each request that the committed and the live objects serve.

use std::collections::{BTreeMap, BTreeSet};

use api::{Kind, ObjectKey, RouteKey};
use api_snapshot::{GatewayEntryKey, encode};
use operator_effects::{Areas, Comparison, Difference, Interruption, Outcome, State, Subject};

use super::assessment::{Assessment, active_entries};
use super::{Judge, Review};
use crate::holds::Hold;

impl Review {
    /// The objects whose earlier versions violate the rule.
    pub(super) fn interrupting(
        &self,
        judge: Judge<'_>,
        group: &BTreeSet<ObjectKey>,
        states: &Assessment,
    ) -> BTreeSet<ObjectKey> {
        let (live, mixture) = (&states.reference, &states.mixture);
        let causes = |committed: &State, may_end_pin: &dyn Fn(&ObjectKey) -> bool| {
            let subject = Subject {
                third: Some(committed),
                ..Subject::new(live, mixture)
            };
            judge.causes_of_interruptions(group, &subject.compare(), may_end_pin)
        };
        let pinned_in = |key: &ObjectKey| {
            let rollback = judge.holds.of(key).and_then(|hold| hold.rollback(key));
            rollback
                .and_then(|rollback| self.pinned_in.get(&rollback).copied())
                .unwrap_or(0)
        };
        let commits: BTreeSet<_> = group.iter().map(pinned_in).collect();
        let mut found = BTreeSet::new();
        for after in commits {
            for state in self.replaced.earlier_states(mixture, live, after) {
                found.extend(causes(&state, &|key| pinned_in(key) <= after));
            }
        }
        if self.may_have_lost_requests && states.partial.is_empty() {
            let differing = states
                .differing
                .iter()
                .filter(|(_, areas)| !areas.is_empty());
            let active: BTreeMap<_, _> = differing
                .map(|(gateway, areas)| {
                    (
                        gateway.clone(),
                        active_entries(judge.context.committed, gateway, areas),
                    )
                })
                .collect();
            // These entries can still have the rules that a pin removes.
            found.extend(causes(&active, &|_| false));
            found.extend(
                group
                    .iter()
                    .filter(|key| judge.has_lost_parent(key, states))
                    .cloned(),
            );
        }
        found
    }
}

impl Judge<'_> {
    /// Whether a staged route has served requests, and now has rules only in its live version. Its
    /// clients follow it to another address or port, so no single request shows the interruption.
    fn has_lost_parent(&self, key: &ObjectKey, states: &Assessment) -> bool {
        let Some(route) = RouteKey::of(key).filter(|_| self.holds.is_staged(key)) else {
            return false;
        };
        let first = GatewayEntryKey::Rule(route, 0);
        let has_rule = |state: &State| state.values().any(|entries| entries.contains_key(&first));
        let parents = self.footprints.gateways_of(key);
        let mut parents = parents
            .iter()
            .filter_map(|parent| self.context.committed.whole(parent));
        has_rule(&states.reference)
            && !has_rule(&states.mixture)
            && parents.any(|parent| parent.entries().value(&encode(&first)).is_some())
    }

    /// For each interrupted request, the first object whose live version can serve it. The third
    /// outcome of each difference is the committed one.
    pub(super) fn causes_of_interruptions(
        &self,
        group: &BTreeSet<ObjectKey>,
        comparison: &Comparison,
        may_end_pin: &dyn Fn(&ObjectKey) -> bool,
    ) -> BTreeSet<ObjectKey> {
        let causes = comparison.differences.iter().filter_map(|difference| {
            let committed = difference.third.as_ref()?;
            let interruption = Interruption::of(committed, &difference.before, &difference.after)?;
            self.candidates(group, difference, interruption)
                .into_iter()
                .find(|key| {
                    (may_end_pin(key) || !self.holds.is_pinned(key))
                        && self.yields(key, committed, difference, interruption)
                })
        });
        causes.collect()
    }

    /// Whether the earlier version of an object ends to prevent an interruption.
    ///
    /// The tenants of a Gateway must not be able to release each other's changes by adding and
    /// deleting routes. So the request of another tenant ends only a stage without a mistake, and
    /// only if that request would fail.
    fn yields(
        &self,
        key: &ObjectKey,
        committed: &Outcome,
        difference: &Difference,
        interruption: Interruption,
    ) -> bool {
        let (live, mixture, index) = (&difference.before, &difference.after, self.context.index);
        let is_outage = interruption == Interruption::Unserved;
        // The RouteFilter of a listener and a policy also affect the routes of guests.
        let is_above_routes = RouteKey::of(key).is_none()
            && Kind::of(key) != Some(Kind::Ingress)
            && mixture.route() == live.route();
        let is_own = || {
            let tenant = committed
                .route()
                .map(|route| index.tenant_of(&route.namespace));
            is_above_routes
                || tenant.is_none_or(|tenant| {
                    tenant == self.context.tenant_of(key)
                        || tenant == self.context.translation.tenant(&difference.request.gateway)
                })
        };
        match self.holds.of(key) {
            // The live version of a pinned object is known to be bad, so only an outage is worse.
            Some(Hold::Pinned(_)) => {
                let mut routes = committed.route().into_iter().chain(mixture.route());
                let is_of_listener = is_above_routes && Kind::of(key) == Some(Kind::RouteFilter);
                is_outage
                    && (is_of_listener
                        || routes.all(|route| route.namespace.as_str() == key.namespace.as_str()))
            }
            Some(Hold::Queued | Hold::Trial) => {
                is_own() || is_outage && self.holds.queues().mistake(key).is_none()
            }
            Some(Hold::Batch) => is_own(),
            None => self.context.store.falls_back(key) && is_own(),
        }
    }

    /// The objects that can cause an interruption, the most probable first.
    fn candidates(
        &self,
        group: &BTreeSet<ObjectKey>,
        difference: &Difference,
        interruption: Interruption,
    ) -> Vec<ObjectKey> {
        let (live, mixture, index) = (&difference.before, &difference.after, self.context.index);
        let of_kind = |kind| {
            group
                .iter()
                .filter(move |key| Kind::of(key) == Some(kind))
                .cloned()
        };
        if interruption == Interruption::Settings {
            return of_kind(Kind::TrafficPolicy).collect();
        }
        // A dropped rule, which no table will have, can hide the successor.
        let (request, mut place) = (&difference.request, Areas::default());
        if mixture.route().is_none() && !live.is_served() {
            let host = Some(&*request.hostname).filter(|host| *host != "*");
            place.add_place(host, &request.path);
        }
        let near = self.footprints.near(&request.gateway);
        let hidden = near.filter(|(key, footprint)| {
            place.overlaps(&footprint.areas) && !self.holds.has(key, &Hold::Trial)
        });
        // The live version of the served route can leave its requests to a route that is served already.
        let failing = mixture
            .route()
            .filter(|_| mixture.backends().next().is_none());
        let routes = live.route().into_iter().chain(failing);
        // A rule or a listener that is served already can name a RouteFilter that still waits.
        let filters = of_kind(Kind::RouteFilter).filter(|filter| {
            interruption == Interruption::Unserved
                && index
                    .route_filter(filter)
                    .is_none_or(|served| served.mistake.is_some())
                && index.dependents(filter, None).next().is_some()
        });
        let hidden = hidden.map(|(key, _)| key.clone());
        hidden
            .chain(routes.map(|route| route.object().source()))
            .chain(filters)
            .collect()
    }
}
