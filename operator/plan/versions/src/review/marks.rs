//! Marks the held objects and the fallbacks that a change can concern. Only these are reviewed.

use std::collections::BTreeSet;

use api::{GatewayKey, Kind, ObjectKey, RouteKey};
use api_snapshot::{GatewayEntry, GatewayEntryKey, decode, encode};
use operator_effects::{Areas, SharedHost};
use operator_last_good::committed::committed_gateway;
use operator_objects::spec::{Event, Object, Reference};
use operator_objects::version::Version;
use operator_translate::GatewayChange;

use super::assessment::active_entries;
use super::revivals::committed_without_rules;
use super::{Occasion, Review};
use crate::context::Context;
use crate::footprint::{gateways_without_all_rules, targets_of};
use crate::holds::{Hold, Holds};
use crate::update::Update;

impl Review {
    /// Marks the objects whose live version an event can affect without a change of the served
    /// entries.
    pub(crate) fn note_event(&mut self, context: Context<'_>, key: &ObjectKey, event: &Event) {
        let kind = Kind::of(key);
        self.may_have_lost_requests |=
            matches!(event, Event::Delete(_)) && kind != Some(Kind::EndpointSlice);
        if self.footprints.is_empty() {
            return;
        }
        // A dropped rule has no entry, but hides other rules in the live state until it ends.
        for gateway in RouteKey::of(key)
            .iter()
            .flat_map(|route| gateways_without_all_rules(context, route))
        {
            self.mark_overlapping(context, gateway, &Areas::everything());
        }
        // The live version of a held route also hides rules. `subjects` adds the other held routes.
        if let Some(areas) = self
            .footprints
            .get(key)
            .map(|footprint| footprint.areas.clone())
        {
            for gateway in self.footprints.gateways_of(key) {
                self.mark_through_routes(context, &gateway, &areas);
            }
        }
        let namespace = Kind::Namespace.object("", &key.namespace);
        let old = context
            .index
            .extension(key)
            .into_iter()
            .flat_map(Object::targets);
        let targets = old
            .chain(targets_of(event))
            .map(|target| match target.selector {
                Some(_) => namespace.clone(),
                None => target.key_in(&key.namespace),
            });
        let mut inputs: Vec<_> = targets.collect();
        // A held policy refers to this key if it has a selector for such objects.
        inputs.push(ObjectKey::new(&key.group, &key.kind, &key.namespace, ""));
        if let Event::Apply(object) = event {
            // It can begin to use a held RouteFilter, or a Service with a held BackendPolicy.
            let filters = object
                .references()
                .into_iter()
                .filter_map(|reference| match reference {
                    Reference::Filter(filter) => Some(filter),
                    _ => None,
                });
            let stored = Version::of(object.meta().stored.0.as_deref());
            for used in filters.chain(stored.dependencies(&key.namespace)) {
                self.mark_referring(&used, Some(Kind::BackendPolicy));
                self.marked.extend(self.footprints.get(&used).map(|_| used));
            }
        }
        match kind {
            Some(Kind::EndpointSlice | Kind::Rollback | Kind::ShardPool) => return,
            Some(Kind::Ingress) => {
                let others = self
                    .footprints
                    .referring_to(&namespace)
                    .map(|(other, _)| other);
                inputs.extend(others.filter(|other| other.kind == key.kind).cloned());
            }
            Some(Kind::Namespace) => inputs.push(key.clone()),
            _ if key.namespace.is_empty() || context.store.model().ingresses.is_config(key) => {
                inputs.extend(self.footprints.keys().cloned());
            }
            _ => inputs.push(key.clone()),
        }
        for input in inputs {
            self.mark_referring(&input, None);
            self.marked
                .extend(self.footprints.get(&input).map(|_| input));
        }
    }

    /// Marks the objects near the Gateways of an interrupted stage. The active entries can have
    /// rules that were deleted during the stage.
    pub(crate) fn note_interruption(&mut self, gateways: &[GatewayKey]) {
        self.may_have_lost_requests = true;
        let near = gateways
            .iter()
            .flat_map(|gateway| self.footprints.near(gateway));
        self.marked.extend(near.map(|(key, _)| key.clone()));
    }

    /// Marks the objects near the changed entries, and remembers the replaced entries.
    pub(crate) fn note_changes(
        &mut self,
        context: Context<'_>,
        holds: &mut Holds,
        update: &Update,
        occasion: Occasion,
    ) {
        holds.submit_for_review(&mut self.marked);
        let fallbacks = update
            .fallbacks
            .iter()
            .filter(|route| context.translation.falls_back(route));
        self.marked.extend(fallbacks.map(RouteKey::object));
        self.mark_ingresses_near(context, update);
        // A stage, a Rollback and a reversal take requests away on purpose.
        let is_remembered = |key: &GatewayEntryKey| match (occasion, key) {
            (Occasion::Stage | Occasion::Reconciliation, _) => false,
            (Occasion::Step, GatewayEntryKey::Rule(route, _)) => {
                !holds.is_pinned(&route.object().source())
            }
            (Occasion::Step | Occasion::Events, _) => true,
        };
        // No stage delays the removal of a Gateway, such as that of a host which an Ingress leaves.
        let is_on_trial = |route: &RouteKey| holds.has(&route.object().source(), &Hold::Trial);
        let mut gone = BTreeSet::new();
        for (gateway, change) in &update.changes.gateways {
            // A held policy or RouteFilter can have a route on any Gateway.
            let is_watched = self.footprints.near(gateway).next().is_some()
                || self.footprints.without_areas().next().is_some()
                || !self.marked.is_empty();
            if change.removed && occasion != Occasion::Reconciliation {
                if is_watched || context.store.is_staged(&gateway.namespace) {
                    for (key, old) in
                        active_entries(context.committed, gateway, &Areas::everything())
                    {
                        if let GatewayEntryKey::Rule(route, _) = &key
                            && (is_remembered(&key) || is_on_trial(route))
                        {
                            self.replaced.note(gateway, &key, Some(old), None);
                        }
                    }
                } else {
                    gone.insert(gateway);
                }
            }
            // A new member of a shared address takes its hosts from a wildcard, and replaces no entry.
            self.may_have_lost_requests |= is_watched
                && context.committed.gateway(gateway).is_none()
                && context.translation.sharing(gateway).is_some();
            let areas = self.note_entries(context, gateway, change, is_watched, &is_remembered);
            self.mark_overlapping(context, gateway, &areas);
        }
        self.replaced.forget_gateways(&gone);
    }

    /// Remembers the replaced entries, and returns the requests that the change can affect. Unless
    /// a Gateway `is_watched`, only those entries are decoded that a later change can succeed.
    fn note_entries(
        &mut self,
        context: Context<'_>,
        gateway: &GatewayKey,
        change: &GatewayChange,
        is_watched: bool,
        is_remembered: &dyn Fn(&GatewayEntryKey) -> bool,
    ) -> Areas {
        let (committed, mut areas) = (context.committed, Areas::default());

        for (key, new) in &change.ops {
            let may_have_successor = match key {
                GatewayEntryKey::Rule(route, _) => {
                    is_watched || context.store.is_staged(&route.namespace)
                }
                // The routes that it takes requests from can be in any namespace.
                GatewayEntryKey::Listener(_) => committed.gateway(gateway).is_some(),
                _ => false,
            } && is_remembered(key);
            if !is_watched && !may_have_successor {
                continue;
            }
            let old = committed.whole(gateway).and_then(|chain| {
                decode::<GatewayEntry>("entry", chain.tip_value(&encode(key))?).ok()
            });
            for entry in old.iter().chain(new) {
                match entry {
                    GatewayEntry::Gateway(_) => {}
                    // Otherwise, each new domain would review the held routes of all others.
                    GatewayEntry::Listener(listener) if listener.hostname.is_some() => {
                        areas.add_place(listener.hostname.as_deref(), "/");
                    }
                    GatewayEntry::Policy(policy) if let Some(route) = policy.target.route() => {
                        context
                            .translation
                            .rules_of_route(gateway, route)
                            .for_each(|rule| areas.add(&rule));
                    }
                    _ => areas.add(entry),
                }
            }
            if may_have_successor {
                self.replaced.note(gateway, key, old, new.as_ref());
            }
        }
        if change.removed {
            Areas::everything()
        } else {
            areas
        }
    }

    /// Marks the held objects that can affect some requests of a Gateway. Cost: O(the routes of the
    /// held policies and RouteFilters).
    fn mark_overlapping(&mut self, context: Context<'_>, gateway: &GatewayKey, areas: &Areas) {
        if areas.is_empty() {
            return;
        }
        let near = self.footprints.near(gateway);
        let near = near.filter(|(_, footprint)| {
            footprint.areas.is_empty() || areas.overlaps(&footprint.areas)
        });
        self.marked.extend(near.map(|(key, _)| key.clone()));
        self.mark_through_routes(context, gateway, areas);
    }

    /// A policy or a RouteFilter has the requests of its routes, on whichever Gateway.
    fn mark_through_routes(&mut self, context: Context<'_>, gateway: &GatewayKey, areas: &Areas) {
        let through_routes = self.footprints.without_areas().filter(|(key, footprint)| {
            footprint.routes(context, key).any(|route| {
                let mut rules = context.translation.rules_of_route(gateway, &route);
                rules.any(|rule| areas.selects(&rule))
            })
        });
        self.marked
            .extend(through_routes.map(|(key, _)| key.clone()));
    }

    /// Marks the held Ingresses whose hosts overlap those of a changed member of a shared address.
    /// One can get the requests of the other.
    fn mark_ingresses_near(&mut self, context: Context<'_>, update: &Update) {
        if self.footprints.is_empty()
            || self
                .footprints
                .ingresses_in(&Areas::everything())
                .next()
                .is_none()
        {
            return;
        }
        let mut areas = Areas::default();
        for (gateway, change) in &update.changes.gateways {
            if context.translation.sharing(gateway).is_none()
                && committed_gateway(context.committed, gateway)
                    .is_none_or(|spec| spec.sharing.is_none())
            {
                continue;
            }
            let has_other_listeners = change.removed
                || change
                    .ops
                    .iter()
                    .any(|(key, _)| !matches!(key, GatewayEntryKey::Rule(..)));
            let old =
                has_other_listeners.then(|| committed_without_rules(context.committed, gateway));
            let new = context.translation.entries_without_rules(gateway);
            for host in old.iter().chain([&new]).flat_map(SharedHost::all_of) {
                areas.add_place(host.hostname.as_deref(), "/");
            }
        }
        if !areas.is_empty() {
            self.marked
                .extend(self.footprints.ingresses_in(&areas).cloned());
        }
    }

    /// Marks the objects with two versions that refer to an object; with `kind`, only those of it.
    fn mark_referring(&mut self, key: &ObjectKey, kind: Option<Kind>) {
        let referring = self.footprints.referring_to(key).map(|(other, _)| other);
        self.marked.extend(
            referring
                .filter(|other| kind.is_none() || Kind::of(other) == kind)
                .cloned(),
        );
    }
}
