//! The second rule: the mixture serves each request that the committed and the live objects serve.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

use api::{Kind, ListenerOwner, ObjectKey, RouteKey};
use api_snapshot::config::Filter;
use api_snapshot::{GatewayEntry, GatewayEntryKey, encode};
use operator_effects::{Comparison, Difference, Interruption, Outcome, State};

use super::assessment::{Assessment, active_entries};
use super::{Comparer, Review};
use crate::holds::Hold;
use crate::mistakes;

/// How a request has left its committed route.
#[derive(Clone, Copy)]
struct Diversion<'a> {
    committed: &'a Outcome,
    difference: &'a Difference,
    /// Whether the rule that gets it in the mixture fails, and has not failed for it before.
    begins_to_fail: bool,
}

impl Review {
    /// The objects whose earlier versions violate the rule.
    pub(super) fn interrupting(
        &self,
        comparer: Comparer<'_>,
        group: &BTreeSet<ObjectKey>,
        states: &Assessment,
    ) -> BTreeSet<ObjectKey> {
        let (live, mixture) = (states.live_as_served(), &states.mixture);
        let causes = |committed: &State, may_end: &dyn Fn(&ObjectKey) -> bool| {
            let comparison = states.compare_served(mixture, Some(committed));
            comparer.causes_of_interruptions(group, &comparison, [committed, mixture], may_end)
        };
        let pinned_in = |key: &ObjectKey| {
            let rollback = comparer.holds.of(key).and_then(|hold| hold.rollback(key));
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
                        active_entries(comparer.context.committed, gateway, areas),
                    )
                })
                .collect();
            // These entries can still have the rules that a pin removes.
            found.extend(causes(&active, &|key| !comparer.holds.is_pinned(key)));
            found.extend(
                group
                    .iter()
                    .filter(|key| comparer.has_lost_parent(key, states))
                    .cloned(),
            );
        }
        found
    }
}

impl Comparer<'_> {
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
        has_rule(&states.live)
            && !has_rule(&states.mixture)
            && parents.any(|parent| parent.entries().value(&encode(&first)).is_some())
    }

    /// For each interrupted request, the first object whose live version can serve it, and whose
    /// hold `may_end`. The third outcome of each difference is the committed one.
    pub(super) fn causes_of_interruptions(
        &self,
        group: &BTreeSet<ObjectKey>,
        comparison: &Comparison,
        [committed_state, mixed_state]: [&State; 2],
        may_end: &dyn Fn(&ObjectKey) -> bool,
    ) -> BTreeSet<ObjectKey> {
        // A stage looks for mistakes only when it is due.
        let has_mistake = LazyCell::new(|| {
            let staged = group.iter().filter(|key| self.holds.is_staged(key));
            let staged = self
                .holds
                .with_batch_mates(self.context, staged.cloned().collect());
            let found = mistakes::new_in(self.context, self.holds, staged.iter());
            self.holds
                .with_batch_mates(self.context, found.into_keys().collect())
        });
        let stays_pinned = |key: &ObjectKey| self.holds.is_pinned(key) && !may_end(key);
        let causes = comparison.differences.iter().filter_map(|difference| {
            let committed = difference.third.as_ref()?;
            let (live, mixture) = (&difference.before, &difference.after);
            let interruption = Interruption::of(committed, live, mixture)?;
            // The pin diverts the request on purpose, and no other release would bring it back.
            if mixture.is_served()
                && live
                    .route()
                    .is_some_and(|route| stays_pinned(&route.object().source()))
            {
                return None;
            }
            let is_outage = interruption == Interruption::Unserved;
            // A rule that begins to fail precedes equal matches, whoever has written those.
            let failing = failing_matches(mixed_state, difference);
            let begins_to_fail =
                failing.is_some() && failing != failing_matches(committed_state, difference);
            let diversion = Diversion {
                committed,
                difference,
                begins_to_fail,
            };
            let is_own =
                |key| interruption == Interruption::Settings || self.is_own_change(key, diversion);
            // The tenants of a Gateway must not be able to release each other's changes. So another
            // tenant ends only a stage without a mistake, and only if requests would fail.
            let candidates = self.candidates(group, difference, interruption);
            let mut candidates = candidates.iter().filter(|key| may_end(key));
            let cause = candidates.find(|key| match self.holds.of(key) {
                // The live version of a pinned object is known to be bad, so only an outage is worse.
                Some(Hold::Pinned(_)) => {
                    let is_its_namespace = |namespace: &str| namespace == key.namespace.as_str();
                    is_outage && self.is_change_of(is_its_namespace, key, diversion)
                }
                Some(Hold::Queued | Hold::Trial) => {
                    is_own(key) || is_outage && !has_mistake.contains(key)
                }
                Some(Hold::Batch) => is_own(key),
                None => self.context.store.falls_back(key) && is_own(key),
            });
            cause.cloned()
        });
        causes.collect()
    }

    /// Whether the tenant of an object, or that of the Gateway, has taken a request from its route.
    fn is_own_change(&self, key: &ObjectKey, diversion: Diversion<'_>) -> bool {
        let tenants = [
            self.context.tenant_of(key),
            self.context
                .translation
                .tenant(&diversion.difference.request.gateway),
        ];
        let is_own = |namespace: &str| tenants.contains(&self.context.index.tenant_of(namespace));
        self.is_change_of(is_own, key, diversion)
    }

    /// Whether the routes or the listeners of some namespaces have taken a request from its route.
    fn is_change_of(
        &self,
        is_own: impl Fn(&str) -> bool,
        key: &ObjectKey,
        diversion: Diversion<'_>,
    ) -> bool {
        let Diversion {
            committed,
            difference,
            begins_to_fail,
        } = diversion;
        let mixture = &difference.after;
        let former = committed.route().filter(|_| !begins_to_fail);
        let mut routes = former.into_iter().chain(mixture.route());
        let mut listeners = committed.listener.iter().chain(&mixture.listener);
        let has_other_listener = committed.listener != mixture.listener
            && listeners.all(|listener| match &listener.owner {
                ListenerOwner::Gateway => true,
                ListenerOwner::ListenerSet(set) => is_own(&set.namespace),
            });
        routes.all(|route| is_own(&route.namespace))
            || has_other_listener
            || self.is_filter_of_listener(key, difference)
    }

    /// The RouteFilter of a listener also fails the routes of guests.
    fn is_filter_of_listener(&self, key: &ObjectKey, difference: &Difference) -> bool {
        Kind::of(key) == Some(Kind::RouteFilter)
            && difference.before.route() == difference.after.route()
            && self.context.listener_owners_using(key).next().is_some()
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

        // The live version of the served route can leave its requests to a route that is served
        // already.
        let failing = mixture
            .route()
            .filter(|_| mixture.backends().next().is_none());
        let routes = live.route().into_iter().chain(failing);
        // A rule or a listener that is served already can name a RouteFilter that still waits. The
        // served version of that can fail, or select other requests by their body.
        let filters = of_kind(Kind::RouteFilter).filter(|filter| {
            let served = index.route_filter(filter);
            let fails = served.is_none_or(|served| served.mistake.is_some());
            let may_select = |user: ObjectKey| {
                let mut routes = live.route().into_iter().chain(mixture.route());
                live.rule != mixture.rule && routes.any(|route| route.object() == user)
            };
            let mut users = index.dependents(filter, None);
            // A listener cannot run each filter that a rule can.
            let fails = fails || self.is_filter_of_listener(filter, difference);
            !mixture.is_served() && users.any(|user| fails || may_select(user))
        });
        // While the new target of a policy waits, a former one has its restrictions, and can fail.
        let has_former_target = |key: &ObjectKey| {
            let kinds = Kind::REQUEST_POLICIES.into_iter();
            let mut policies = kinds.flat_map(|kind| index.all_policies_of(kind, key.clone()));
            policies.any(|policy| {
                index
                    .request_policy(policy)
                    .is_some_and(|policy| !policy.former().is_empty())
            })
        };
        let awaited = group
            .iter()
            .filter(|key| failing.is_some() && has_former_target(key));
        routes
            .map(|route| route.object().source())
            .chain(filters)
            .chain(awaited.cloned())
            .collect()
    }
}

/// What the rule that gets a request in the mixture matches in a state, if it fails there.
fn failing_matches<'s>(
    state: &'s State,
    difference: &Difference,
) -> Option<impl PartialEq + use<'s>> {
    let (route, position) = difference.after.rule.clone()?;
    let entries = state.get(&difference.request.gateway)?;
    let GatewayEntry::Rule(rule) = entries.get(&GatewayEntryKey::Rule(route, position))? else {
        return None;
    };
    let fails = rule
        .filters
        .iter()
        .any(|filter| matches!(filter, Filter::Fail(_)));
    fails.then_some((&rule.matches, &rule.attachments))
}
