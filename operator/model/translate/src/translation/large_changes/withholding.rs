//! Decides which changed entries must wait for a large change.
//!
//! The entries that one update changes in one Gateway pass or wait together. They pass if they are
//! right for the Gateway's reported entries, without the withheld ones. Otherwise, their namespaces
//! join the large change.

use std::collections::{BTreeMap, BTreeSet};

use api::{GatewayKey, ListenerOwner, Name, RouteKey};
use api_snapshot::config::GatewaySpec;
use api_snapshot::{GatewayEntry, GatewayEntryKey};
use operator_index::{Index, Parent};

use super::backlog::{LargeChangeId, Withheld};
use crate::shared_address::Claim;
use crate::translation::policy_entries::{PolicyChange, Scope};
use crate::translation::{EntryChanges, Translation, Update};

/// What an update has changed in one Gateway, as far as the keys of its entries do not tell.
#[derive(Default)]
pub(in crate::translation) struct Effects {
    /// Whether the update has left routes of the Gateway to later turns.
    pub(super) is_incomplete: bool,
    /// The objects whose listeners admit other routes than before.
    pub(in crate::translation) parents: BTreeSet<ListenerOwner>,
    /// The old and the new names on a shared address, of the translated objects.
    pub(in crate::translation) claims: BTreeSet<Claim>,
    /// The Gateway's own entry before the update, if an event has marked the Gateway.
    pub(super) former_spec: Option<GatewaySpec>,
    /// The changed policy entries that do not belong to a route.
    pub(in crate::translation) policies: BTreeMap<GatewayEntryKey, PolicyChange>,
}

/// The changes of one Gateway in one update.
#[derive(Clone, Copy)]
struct Candidate<'a> {
    gateway: &'a GatewayKey,
    entries: &'a EntryChanges,
    effects: &'a Effects,
    is_removed: bool,
    has_new_pool: bool,
}

impl Update {
    /// The effects on a Gateway; `None` if this update reports no entries.
    pub(in crate::translation) fn effects_on(&mut self, key: &GatewayKey) -> Option<&mut Effects> {
        (!self.omits_rules).then(|| self.share.effects.entry(key.clone()).or_default())
    }
}

impl Translation {
    /// Moves the entries that must wait into their large changes, and those of the changes that end
    /// into the update.
    pub(in crate::translation) fn withhold(&mut self, view: &Index, update: &mut Update) {
        if self.backlog.is_empty() {
            return;
        }
        for key in update.share.effects.keys() {
            if !self.gateways.contains_key(key) {
                self.detach_untranslated_routes(key);
            }
        }
        let mut passing: BTreeSet<GatewayKey> = update.entries.keys().cloned().collect();
        let others = update.removed.iter().chain(&update.pools);
        passing.extend(others.chain(update.share.effects.keys()).cloned());
        // A withheld Gateway makes further namespaces busy.
        loop {
            let before = passing.len();
            passing.retain(|gateway| !self.withhold_gateway(view, gateway, update));
            if passing.len() == before {
                break;
            }
        }
        let turns = std::mem::take(&mut update.share.turns);
        // A turn also changes the statuses of others, for example of a route that it shadows.
        if let Some(turn) = turns.last() {
            self.backlog.keep_statuses(turn.id, &mut update.statuses);
        }
        for turn in turns {
            let Some(mut ended) = self.backlog.end_turn(turn.id) else {
                continue;
            };
            update.statuses.append(&mut ended.statuses);
            for (key, withheld) in ended.gateways {
                self.release(key, withheld, update);
            }
        }
    }

    fn release(&self, key: GatewayKey, withheld: Withheld, update: &mut Update) {
        let gateway = self.gateways.get(&key);
        if gateway.is_none_or(|gateway| gateway.output.spec.is_none()) {
            update.removed.extend(withheld.was_removed.then_some(key));
            return;
        }
        if withheld.was_removed {
            update.recreated.push(key.clone());
        }
        if withheld.has_new_pool {
            update.pools.insert(key.clone());
        }
        let mut entries = withheld.entries;
        entries.extend(update.entries.remove(&key).unwrap_or_default());
        update.entries.insert(key, entries);
    }

    /// Returns false if the changes of a Gateway can pass.
    fn withhold_gateway(&mut self, view: &Index, key: &GatewayKey, update: &mut Update) -> bool {
        let (no_entries, no_effects) = (EntryChanges::new(), Effects::default());
        let candidate = Candidate {
            gateway: key,
            entries: update.entries.get(key).unwrap_or(&no_entries),
            effects: update.share.effects.get(key).unwrap_or(&no_effects),
            is_removed: update.removed.contains(key),
            has_new_pool: update.pools.contains(key),
        };
        let namespaces = candidate.namespaces();
        if namespaces.is_empty() {
            return false;
        }
        let awaited = self.changes_awaited_by(view, candidate);
        // One event must change all guests together. Otherwise, the remaining routes of one guest
        // could get the requests of another.
        let shares_cause = candidate.effects.is_incomplete
            && (update.share.changes_tenants
                || !namespaces.is_disjoint(&update.share.affected_namespaces));
        let has_busy_namespace = namespaces.iter().any(|namespace| self.is_busy(namespace));
        let withheld = self.backlog.withheld_of(key);
        if awaited.is_empty()
            && !shares_cause
            && !has_busy_namespace
            && withheld.is_none_or(|withheld| self.can_overtake(view, candidate, withheld))
        {
            return false;
        }
        let id = self.backlog.join(view, &namespaces, [key], awaited);
        if candidate.changes_listeners() {
            self.backlog.add_claims(id, &candidate.effects.claims);
        }
        if update.share.is_unlimited() {
            self.backlog.touch_change(id);
        }
        let withheld = self.backlog.withheld(id, key);
        withheld.changes_listeners |= candidate.changes_listeners();
        withheld.blocked.extend(candidate.blocked_parents());
        withheld.has_new_pool |= update.pools.remove(key);
        let entries = update.entries.remove(key).unwrap_or_default();
        if update.removed.remove(key) {
            withheld.was_removed = true;
            withheld.entries.clear();
        } else {
            withheld.entries.extend(entries);
        }
        true
    }

    /// The large changes with a route of the changed listeners, or with one of their names on a
    /// shared address. Two members must not be committed with the same name.
    fn changes_awaited_by(
        &self,
        view: &Index,
        candidate: Candidate<'_>,
    ) -> BTreeSet<LargeChangeId> {
        let parents = candidate.changed_parents().into_iter();
        let mut changes: BTreeSet<LargeChangeId> = parents
            .flat_map(|owner| view.routes_of_parent(&Parent::of_owner(candidate.gateway, owner)))
            .filter_map(|route| self.backlog.with_route(view, route))
            .collect();
        if candidate.changes_listeners() {
            let claims = candidate.effects.claims.iter();
            changes.extend(claims.filter_map(|claim| self.backlog.of_claim(claim)));
        }
        changes
    }

    /// Whether the changes of other namespaces can be reported before those that are withheld.
    fn can_overtake(&self, view: &Index, candidate: Candidate<'_>, withheld: &Withheld) -> bool {
        let gateway = candidate.gateway;
        // The reported rules of a busy namespace can still need what an object has lost.
        let has_only_current_routes = |owner: &ListenerOwner| {
            let mut routes = view.routes_of_parent(&Parent::of_owner(gateway, owner));
            *owner != ListenerOwner::Gateway && !routes.any(|route| self.is_busy(&route.namespace))
        };
        let can_pass = |entry: &GatewayEntryKey| match entry {
            // The planner derives the ports from all translated listeners.
            GatewayEntryKey::Listener(listener) => {
                !withheld.changes_listeners && has_only_current_routes(&listener.owner)
            }
            GatewayEntryKey::Rule(route, _) => self.is_independent_route(gateway, route, withheld),
            GatewayEntryKey::Policy(..) => match candidate.effects.policies.get(entry) {
                Some(PolicyChange {
                    scope: Scope::Listeners(owner),
                    is_new,
                }) => *is_new || has_only_current_routes(owner),
                Some(PolicyChange {
                    scope: Scope::Guest(_) | Scope::Route(_),
                    ..
                })
                | None => true,
            },
            // The Gateway's own entry, and those of later versions.
            _ => false,
        };
        let concerns_all = candidate.is_removed
            || candidate.has_new_pool
            || withheld.blocked.contains(&ListenerOwner::Gateway);
        // A withheld entry would replace a newer one that has passed.
        let mut entries = candidate.entries.keys();
        !concerns_all
            && entries.all(|entry| !withheld.entries.contains_key(entry) && can_pass(entry))
    }

    /// Whether the rules of a route need no withheld listener or policy.
    fn is_independent_route(
        &self,
        gateway: &GatewayKey,
        route: &RouteKey,
        withheld: &Withheld,
    ) -> bool {
        let translated = self.routes.get(route).into_iter();
        let attached = translated.flat_map(|route| &route.attachment.attached);
        let mut listeners = attached.filter(|(other, _)| other == gateway);
        // The policies of other routes decide whether a dropped rule is closed.
        !self.with_dropped_rules.contains_key(route)
            && !listeners.any(|(_, listener)| {
                let entry = GatewayEntryKey::Listener(listener.clone());
                withheld.blocked.contains(&listener.owner) || withheld.entries.contains_key(&entry)
            })
    }
}

impl<'a> Candidate<'a> {
    /// The namespaces of the objects to which the changes belong.
    fn namespaces(self) -> BTreeSet<Name> {
        let parents = self.effects.parents.iter();
        let changes_all = self.is_removed || self.has_new_pool;
        let namespaces: BTreeSet<&Name> = (self.entries.keys())
            .map(|entry| self.namespace_of(entry))
            .chain(parents.map(|owner| self.namespace_of_parent(owner)))
            .chain(changes_all.then_some(&self.gateway.namespace))
            .collect();
        namespaces.into_iter().cloned().collect()
    }

    /// A policy entry belongs to its target, because the platform's policies reach all namespaces.
    fn namespace_of(self, entry: &'a GatewayEntryKey) -> &'a Name {
        match entry {
            GatewayEntryKey::Listener(listener) => self.namespace_of_parent(&listener.owner),
            GatewayEntryKey::Rule(route, _) => &route.namespace,
            GatewayEntryKey::Policy(policy, _) => {
                match self.effects.policies.get(entry).map(|change| &change.scope) {
                    Some(Scope::Listeners(owner)) => self.namespace_of_parent(owner),
                    Some(Scope::Guest(namespace)) => namespace,
                    Some(Scope::Route(_)) | None => &policy.namespace,
                }
            }
            _ => &self.gateway.namespace,
        }
    }

    fn namespace_of_parent(self, owner: &'a ListenerOwner) -> &'a Name {
        match owner {
            ListenerOwner::Gateway => &self.gateway.namespace,
            ListenerOwner::ListenerSet(set) => &set.namespace,
        }
    }

    /// The objects whose own entries, or whose choice of routes, have changed.
    fn changed_parents(self) -> BTreeSet<&'a ListenerOwner> {
        let of_entries = self.entries.keys().filter_map(|entry| match entry {
            GatewayEntryKey::Listener(listener) => Some(&listener.owner),
            GatewayEntryKey::Rule(..) | GatewayEntryKey::Policy(..) => None,
            _ => Some(&ListenerOwner::Gateway),
        });
        of_entries.chain(&self.effects.parents).collect()
    }

    fn changes_listeners(self) -> bool {
        let mut entries = self.entries.keys();
        self.is_removed
            || entries.any(|entry| {
                !matches!(
                    entry,
                    GatewayEntryKey::Rule(..) | GatewayEntryKey::Policy(..)
                )
            })
    }

    /// The objects below which no change can overtake these ones, because all routes depend on them.
    fn blocked_parents(self) -> impl Iterator<Item = ListenerOwner> {
        let policies = self.effects.policies.values();
        let with_policy = policies.filter_map(|change| match &change.scope {
            Scope::Listeners(owner) => Some(owner.clone()),
            Scope::Guest(_) | Scope::Route(_) => None,
        });
        let changes_all = self.is_removed || self.has_new_pool || self.changes_settings();
        with_policy.chain(changes_all.then_some(ListenerOwner::Gateway))
    }

    /// Whether the Gateway's own entry differs in more than its generation.
    fn changes_settings(self) -> bool {
        let Some(entry) = self.entries.get(&GatewayEntryKey::Gateway) else {
            return false;
        };
        let (Some(GatewayEntry::Gateway(new)), Some(old)) = (entry, &self.effects.former_spec)
        else {
            return true;
        };
        let old = GatewaySpec {
            generation: new.generation,
            ..old.clone()
        };
        old != *new
    }
}
