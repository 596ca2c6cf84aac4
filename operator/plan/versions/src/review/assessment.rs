//! Translates the live and the served versions of some objects, so that `operator-effects` can
//! compare them.
//!
//! Only the objects and what they need are translated again. The rules around them are taken from
//! the real translation.

use std::collections::{BTreeMap, BTreeSet};

use api::{GatewayKey, Kind, ObjectKey};
use api_snapshot::{GatewayEntry, GatewayEntryKey, RoutingSnapshot, decode, reach};
use operator_effects::{Areas, Cause, Comparison, Entries, SharedHost, State, Subject, Unknown};
use operator_last_good::committed::{Spec, decode_stored};
use operator_neighbourhood::{Model, Neighbourhood, Replacements};
use operator_translate::FilterMistakes;

use super::Comparer;
use super::missing_filters::KnownFilters;
use crate::holds::Hold;
use crate::stages::Stages;

/// Unchanged routes of one Gateway in a comparison, and further ones for each compared object.
const NEIGHBOURS_MAX: usize = 2000;
const NEIGHBOURS_PER_OBJECT: usize = 4;

/// Some objects, each with its stored spec in one state.
pub(crate) type VersionSet = BTreeMap<ObjectKey, Spec>;

/// Some translated states that differ in the same objects.
pub(super) struct Assessment {
    /// The objects as the user has meant them. Their restrictions must hold.
    pub(super) live: State,
    /// See [`Assessment::live_as_served`]. `None` if no rule is dropped.
    live_without_dropped: Option<State>,
    /// The held versions among the live ones.
    pub(super) mixture: State,
    /// Another mixture, such as that of a canary.
    pub(super) alternative: Option<State>,
    /// Where the states differ.
    pub(super) differing: BTreeMap<GatewayKey, Areas>,
    /// The Gateways for which rules or objects are missing.
    pub(super) partial: BTreeSet<GatewayKey>,
}

impl Assessment {
    /// What shards would serve without any hold. There, most dropped rules leave their requests to
    /// other rules.
    pub(super) fn live_as_served(&self) -> &State {
        self.live_without_dropped.as_ref().unwrap_or(&self.live)
    }

    /// Compares [`Assessment::live_as_served`] with another state, for the second rule.
    pub(super) fn compare_served(&self, after: &State, third: Option<&State>) -> Comparison {
        let subject = Subject {
            third,
            ..Subject::new(self.live_as_served(), after)
        };
        subject.compare()
    }

    /// Compares the live state, which is `before` in each difference, with another one. `third` is
    /// the committed state, or another baseline.
    pub(super) fn compare(&self, after: &State, third: Option<&State>) -> Comparison {
        let before = &self.live;
        let mut comparison = Subject {
            third,
            ..Subject::new(before, after)
        }
        .compare_with_live();
        let none = Entries::new();
        comparison
            .unknown
            .extend(self.partial.iter().map(|gateway| {
                let [before, after] =
                    [before, after].map(|state| state.get(gateway).unwrap_or(&none));
                Unknown {
                    gateway: gateway.clone(),
                    cause: Cause::TooMany,
                    can_hide_loss: Areas::changes_restrictions_or_routing(before, after),
                }
            }));
        comparison
    }
}

/// The entries that all shards serve, without the rules outside of some areas. Cost: O(entries).
pub(super) fn active_entries(
    committed: &RoutingSnapshot,
    gateway: &GatewayKey,
    areas: &Areas,
) -> Entries {
    let all = committed.whole(gateway).map(|whole| whole.entries());
    let near = all
        .iter()
        .flat_map(|all| all.iter())
        .filter_map(|(key, value)| {
            let key = decode("entry key", key).ok()?;
            let is_rule = matches!(key, GatewayEntryKey::Rule(..));
            if is_rule && !reach::has_host(value, |host| areas.has_host(host)) {
                return None;
            }
            let entry = decode("entry", value).ok()?;
            (!is_rule || areas.selects(&entry)).then_some((key, entry))
        });
    near.collect()
}

/// The entry for a dropped rule has only its matches.
fn has_dropped_rule(state: &State) -> bool {
    state.values().flat_map(Entries::values).any(|entry| {
        matches!(entry, GatewayEntry::Rule(rule) if rule.backends.is_empty() && rule.filters.is_empty())
    })
}

/// The most unchanged routes of one Gateway in the comparison of this many objects.
pub(super) fn neighbours_max(subjects: usize) -> usize {
    NEIGHBOURS_MAX + NEIGHBOURS_PER_OBJECT * subjects
}

/// Whether an encoded rule competes for the requests in some areas.
pub(super) fn is_near(areas: &Areas, rule: &[u8]) -> bool {
    reach::has_host(rule, |host| areas.has_host(host))
        && decode("entry", rule).is_ok_and(|rule| areas.selects(&rule))
}

/// Decodes the objects of some versions.
pub(super) fn decoded(specs: &VersionSet) -> Replacements {
    let objects = specs.iter().map(|(key, spec)| {
        let object = spec.as_ref().and_then(|bytes| decode_stored(key, bytes));
        (key.clone(), object)
    });
    objects.collect()
}

impl Comparer<'_> {
    /// Translates the live state, that of most shards, and that of a canary if it is a third one.
    pub(super) fn assess_shards(&self, stages: &Stages, group: &BTreeSet<ObjectKey>) -> Assessment {
        let [live, served] = self.versions_of(group);
        let tried = live.iter().filter_map(|(key, spec)| {
            let spec = if self.holds.has(key, &Hold::Trial) {
                spec
            } else {
                stages.trial_of(key)?.superseded(key)?
            };
            Some((key.clone(), spec.clone()))
        });
        let mut on_canary = served.clone();
        on_canary.extend(tried);
        let has_fallback = || group.iter().any(|key| self.context.store.falls_back(key));
        let has_canary = on_canary != served && (on_canary != live || has_fallback());
        let mut states = self.assess(group, [&live, &served], has_canary.then_some(&on_canary));
        if on_canary != served {
            // All shards lose a Gateway that a trial removes.
            let canary = states.alternative.as_ref().unwrap_or(&states.live);
            states
                .mixture
                .retain(|gateway, _| canary.contains_key(gateway));
        }
        states
    }

    /// The live and the served versions of those objects that are held.
    pub(super) fn versions_of(&self, keys: &BTreeSet<ObjectKey>) -> [VersionSet; 2] {
        let held = keys
            .iter()
            .filter_map(|key| self.holds.all().get_key_value(key));
        let live = held
            .clone()
            .map(|(key, held)| (key.clone(), held.live.clone()));
        let served = held.map(|(key, _)| (key.clone(), self.context.store.spec_to_commit(key)));
        [live.collect(), served.collect()]
    }

    /// Translates the `subjects` with the versions of each state. Other objects among these
    /// versions count only if the subjects need them.
    pub(super) fn assess(
        &self,
        subjects: &BTreeSet<ObjectKey>,
        [reference, mixture]: [&VersionSet; 2],
        alternative: Option<&VersionSet>,
    ) -> Assessment {
        let sides = [reference, mixture].into_iter().chain(alternative);
        let sides: Vec<_> = sides.map(decoded).collect();
        let model = self.context.store.model();
        let copies =
            Neighbourhood::around(model, &sides.iter().collect::<Vec<_>>(), subjects.clone());
        let translate = |(position, side)| {
            // The reference is what the user has meant: no fallback, and a rule with a mistake
            // keeps its requests.
            let is_reference = position == 0;
            let settings = operator_translate::Settings {
                keeps_dropped_rules: is_reference,
                ..self.context.translation.settings().clone()
            };
            copies.translate_with(side, settings, !is_reference)
        };
        let translated: Vec<_> = sides.iter().enumerate().map(translate).collect();
        let known = KnownFilters::new(
            self.context.committed,
            self.holds,
            &translated[0].index,
            &translated[1].index,
        );
        let state_of = |scratch: &Model| {
            let mut state = scratch.state();
            FilterMistakes::find(&scratch.index, &state)
                .mark(&mut state, |missing| known.meant_by(missing));
            state
        };
        let mut states: Vec<_> = translated.iter().map(state_of).collect();
        let has_dropped_rule = has_dropped_rule(&states[0]);
        if has_dropped_rule {
            let settings = self.context.translation.settings().clone();
            states.push(state_of(&copies.translate_with(&sides[0], settings, false)));
        }

        let (differing, partial) = self.add_neighbours(&mut states, &copies, subjects.len());
        model.set_host_owners(&mut states);
        let live_without_dropped = states.pop_if(|_| has_dropped_rule);
        let mut states = states.into_iter();
        Assessment {
            live: states.next().unwrap_or_default(),
            live_without_dropped,
            mixture: states.next().unwrap_or_default(),
            alternative: states.next(),
            differing,
            partial,
        }
    }

    /// Adds the unchanged rules that compete for the requests in which some states differ. The
    /// first state is the live one. Returns [`Assessment::differing`] and [`Assessment::partial`].
    fn add_neighbours(
        &self,
        states: &mut [State],
        copies: &Neighbourhood,
        subjects: usize,
    ) -> (BTreeMap<GatewayKey, Areas>, BTreeSet<GatewayKey>) {
        let model = self.context.store.model();
        let covering = model.members_covering_changed_hosts(states);
        for gateway in covering.keys() {
            if !states.iter().any(|state| state.contains_key(gateway)) {
                let entries = self.context.translation.entries_without_rules(gateway);
                for state in &mut *states {
                    state.insert(gateway.clone(), entries.clone());
                }
            }
        }
        let routes_max = neighbours_max(subjects);
        let (mut by_gateway, mut partial, none) =
            (BTreeMap::new(), BTreeSet::new(), Entries::new());
        let gateways: BTreeSet<_> = states.iter().flat_map(State::keys).cloned().collect();
        for gateway in gateways {
            let mut areas = covering.get(&gateway).cloned().unwrap_or_default();
            let mut differing = Areas::default();
            let live = states[0].get(&gateway).unwrap_or(&none);
            for state in &states[1..] {
                let other = state.get(&gateway).unwrap_or(&none);
                let between = Areas::between(live, other);
                differing.extend(&between);
                if Areas::changes_restrictions_or_routing(live, other) {
                    areas.extend(&between);
                }
            }
            let (mut neighbours, is_complete) =
                self.neighbours(&gateway, &areas, copies, routes_max);
            // A new listener can have taken the requests of a rule that would otherwise win. Only
            // the second rule needs these, so the limit does not make a restriction unknown.
            if self.replaced.has_listener_of(&gateway) {
                let areas = areas.with_longer_paths();
                neighbours.extend(self.neighbours(&gateway, &areas, copies, routes_max).0);
            }
            for state in &mut *states {
                if let Some(entries) = state.get_mut(&gateway) {
                    entries.extend(neighbours.clone());
                }
            }
            if !is_complete || copies.is_partial {
                partial.insert(gateway.clone());
            }
            by_gateway.insert(gateway, differing);
        }
        if covering.keys().any(|member| partial.contains(member)) {
            let changes_hosts = |key: &&GatewayKey| !SharedHost::changed(key, &*states).is_empty();
            partial.extend(by_gateway.keys().filter(changes_hosts).cloned());
        }
        (by_gateway, partial)
    }

    /// The entries of the other routes in some areas, and whether these are all. Cost: O(rules of
    /// the Gateway), but only those with the hosts are decoded.
    fn neighbours(
        &self,
        gateway: &GatewayKey,
        areas: &Areas,
        copies: &Neighbourhood,
        routes_max: usize,
    ) -> (Entries, bool) {
        if areas.is_empty() {
            return (Entries::new(), true);
        }
        let mut routes = self
            .context
            .translation
            .routes_with_rule(gateway, |rule| is_near(areas, rule))
            .filter(|route| !copies.contains(&route.object()));
        let mut entries: Entries = routes
            .by_ref()
            .take(routes_max)
            .flat_map(|route| self.context.translation.entries_of_route(gateway, route))
            .collect();
        let is_complete = routes.next().is_none();
        let namespaces = entries.keys().filter_map(|key| match key {
            GatewayEntryKey::Rule(route, _) => Some(route.namespace.clone()),
            _ => None,
        });
        for namespace in namespaces.collect::<BTreeSet<_>>() {
            // The copies have the policies of their own namespaces, in the version of each state.
            if !copies.contains(&Kind::Namespace.object("", &namespace)) {
                entries.extend(
                    self.context
                        .translation
                        .entries_of_guest(gateway, &namespace),
                );
            }
        }
        let kept = self
            .context
            .store
            .kept()
            .entries_of(gateway)
            .filter(|(key, rule)| !matches!(key, GatewayEntryKey::Rule(..)) || areas.selects(rule));
        entries.extend(kept.map(|(key, entry)| (key.clone(), entry.clone())));
        (entries, is_complete)
    }
}
