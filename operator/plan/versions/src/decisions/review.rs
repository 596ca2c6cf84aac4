//! Decides again, before each commit, whether an earlier version may still be served.
//!
//! | an earlier version ends if | except |
//! |---|---|
//! | a request lacks a restriction that the live objects have, or that is not known | a Rollback with `force` has accepted this loss; in a batch, the request reaches another backend than the restricted rule has |
//! | a request has lost its route or its backend, and the live version has one | for a pinned object |
//!
//! So the commit that adds a restriction also ends each hold and each fallback that would keep it from a request.

use std::collections::BTreeSet;

use api::{Kind, ObjectKey, RouteKey};
use api_snapshot::RoutingSnapshot;
use api_snapshot::hold::Pin;
use operator_effects::{Action, Areas, Comparison, Difference, Loss};
use operator_index::Dirty;
use operator_translate::status::gateway_object;

use super::accepted::{self, Accepted, UNKNOWN_LOSS};
use super::assessment::Assessment;
use super::{Hold, Occasion, Switch};
use crate::update::Translated;
use crate::versions::Versions;

impl Versions {
    /// Ends the holds and the fallbacks that must end, and adds the effects to `translated`. Returns the released objects.
    ///
    /// Without held objects and fallbacks, it costs O(changed entries).
    pub(crate) fn end_unsafe_versions(
        &mut self,
        committed: &RoutingSnapshot,
        translated: &mut Translated,
        occasion: Occasion,
    ) -> Vec<Switch> {
        if occasion == Occasion::Reconciliation {
            self.note_all(committed);
        }
        for gateway in std::mem::take(&mut self.holds.after_interrupted_stage) {
            self.note_removed_rules(committed, &gateway);
        }
        self.note_changes(committed, translated, occasion);
        let mut released = Vec::new();
        // Each round ends a hold or a fallback.
        loop {
            let mut ended = self.unprotected_revivals(committed, translated, occasion);
            let subjects = self.take_subjects();
            ended.extend(self.versions_to_end(&subjects));
            if ended.is_empty() {
                self.holds.removed_rules.trim(self.holds.now);
                return released;
            }
            self.holds.to_review.extend(subjects);
            let mut more = self.end_earlier_versions(ended, &mut released);
            self.note_changes(
                committed,
                &more,
                match occasion {
                    Occasion::Reconciliation => Occasion::Events,
                    other => other,
                },
            );
            if occasion == Occasion::Reconciliation {
                more.changes.gateways.clear();
            }
            translated.append(more);
        }
    }

    fn end_earlier_versions(
        &mut self,
        keys: BTreeSet<ObjectKey>,
        released: &mut Vec<Switch>,
    ) -> Translated {
        let (held, falling_back): (BTreeSet<_>, BTreeSet<_>) =
            keys.into_iter().partition(|key| self.is_held(key));
        let (members, others) = held
            .into_iter()
            .partition(|key| self.holds.has(key, &Hold::Batch));
        let held = &self.with_batch_mates(others) | &members;
        let switches = self.release_all(&held);
        let mut dirty = self.switch(&switches);
        let routes = BTreeSet::from_iter(falling_back.iter().filter_map(RouteKey::of));
        routes
            .iter()
            .for_each(|route| self.index.remove_fallback(route));
        dirty.merge(Dirty {
            routes: routes.clone(),
            ..Dirty::default()
        });
        let mut translated = self.translate_dirty(dirty);
        translated.fallbacks.extend(routes);
        released.extend(switches);
        translated
    }

    /// The objects whose earlier version must end first. Another round can find more.
    fn versions_to_end(&mut self, subjects: &BTreeSet<ObjectKey>) -> BTreeSet<ObjectKey> {
        let mut ended = BTreeSet::new();
        if subjects.is_empty() {
            return ended;
        }
        let mut group = self.with_related(subjects, |key| self.holds.footprints.get(key));
        let mut assessment = self.assess_shards(&group);
        // Only the translation tells which requests a RouteFilter or a policy affects. A held route can hide the difference there.
        let near = assessment.differing.iter().flat_map(|(gateway, areas)| {
            let near = self.holds.footprints.near(&gateway_object(gateway));
            near.filter(|(key, footprint)| !group.contains(key) && areas.overlaps(&footprint.areas))
        });
        let near = Vec::from_iter(near.map(|(key, _)| key.clone()));
        if !near.is_empty() {
            group.extend(near);
            assessment = self.assess_shards(&group);
        }
        let has_canary = assessment.states.len() > 2;
        let earlier = self
            .holds
            .removed_rules
            .restored_in(&assessment.states[1], &assessment.states[0]);
        let comparison = assessment.compare(1, earlier.as_ref());
        self.convert_accepted_losses(&group, &comparison);
        let of_canary = has_canary.then(|| assessment.compare(2, Some(&assessment.states[1])));
        for comparison in [comparison].iter().chain(&of_canary) {
            ended.extend(
                comparison
                    .differences
                    .iter()
                    .filter_map(|difference| self.successor_in(difference)),
            );
            ended.extend(self.culprits(&group, comparison));
        }
        ended
    }

    /// The live state, that of most shards, and that of a canary if it is a third one.
    fn assess_shards(&self, group: &BTreeSet<ObjectKey>) -> Assessment {
        let [live, served] = self.versions_of(group);
        let tried = live.iter().filter_map(|(key, spec)| {
            let spec = match self.holds.has(key, &Hold::Trial) {
                true => spec,
                false => self.holds.trials.of(key)?.superseded.get(key)?,
            };
            Some((key.clone(), spec.clone()))
        });
        let mut on_canary = served.clone();
        on_canary.extend(tried);
        let has_canary = on_canary != served
            && (on_canary != live || group.iter().any(|key| self.falls_back(key)));
        self.assess(
            group,
            &[&live, &served, &on_canary][..2 + usize::from(has_canary)],
        )
    }

    /// The waiting object that would serve requests which have lost their route or their backend.
    fn successor_in(&self, difference: &Difference) -> Option<ObjectKey> {
        let Difference {
            before: live,
            after: served,
            third: Some(earlier),
            ..
        } = difference
        else {
            return None;
        };
        let is_vacated = earlier.backends().next().is_some()
            && (earlier.route() != served.route() || served.backends().next().is_none());
        let successor = live.route()?.object().source();
        // A rule that answers by itself can stand for a dropped one, behind which the object has another rule for these requests.
        let takes_over = (live.backends().next().is_some()
            || matches!(live.action, Action::Respond(_)))
            && (live.route() != served.route() || served.backends().next().is_none());
        if !(is_vacated && takes_over) {
            return None;
        }
        // The live version of the served route can leave its requests to a route that is served already.
        let predecessor = served
            .route()
            .filter(|_| served.backends().next().is_none())
            .map(|route| route.object().source());
        // A dropped rule, which no table will have, can hide the successor.
        let (request, mut place) = (&difference.request, Areas::default());
        if served.route().is_none() && live.backends().next().is_none() {
            place.add_place(
                Some(&*request.hostname).filter(|host| *host != "*"),
                &request.path,
            );
        }
        let near = self
            .holds
            .footprints
            .near(&gateway_object(&request.gateway));
        let hidden = near.filter(|(key, footprint)| {
            place.overlaps(&footprint.areas) && !self.holds.has(key, &Hold::Trial)
        });
        hidden
            .map(|(key, _)| key.clone())
            .chain([successor])
            .chain(predecessor)
            .find(|key| self.can_take_over(key))
    }

    fn culprits(
        &self,
        group: &BTreeSet<ObjectKey>,
        comparison: &Comparison,
    ) -> BTreeSet<ObjectKey> {
        let accepted = BTreeSet::from_iter(group.iter().flat_map(|key| self.accepted_losses(key)));
        let mut culprits = BTreeSet::new();
        for difference in &comparison.differences {
            for loss in difference
                .losses
                .iter()
                .filter(|loss| !accepted.contains(&loss.digest()))
            {
                let suspects = self.suspects(group, difference, loss);
                // The restriction belongs to a backend that gets these requests only with the whole batch.
                let live = Vec::from_iter(difference.before.backends());
                let has_other_backend = !live.is_empty()
                    && difference
                        .after
                        .backends()
                        .all(|backend| !live.contains(&backend));
                let can_wait = |key: &ObjectKey| {
                    self.holds.has(key, &Hold::Batch)
                        && has_other_backend
                        && difference.before.rule != difference.after.rule
                };
                if !suspects.iter().all(can_wait) {
                    culprits.extend(suspects);
                }
            }
        }
        for unknown in comparison
            .unknown
            .iter()
            .filter(|unknown| unknown.can_hide_loss && !accepted.contains(&UNKNOWN_LOSS))
        {
            let near = self
                .holds
                .footprints
                .near(&gateway_object(&unknown.gateway));
            let near = BTreeSet::from_iter(
                near.map(|(key, _)| key)
                    .filter(|key| group.contains(key))
                    .cloned(),
            );
            culprits.extend(if near.is_empty() { group.clone() } else { near });
        }
        culprits
    }

    /// The object that most probably causes a loss, or all that can.
    pub(super) fn suspects(
        &self,
        group: &BTreeSet<ObjectKey>,
        difference: &Difference,
        loss: &Loss,
    ) -> Vec<ObjectKey> {
        let guarded = loss.guarded.as_ref().map(|(route, _)| route.source());
        let exposing = difference
            .after
            .route()
            .map(|route| route.object().source());
        let filters = guarded
            .iter()
            .chain(&exposing)
            .filter_map(|route| self.holds.footprints.get(route));
        let filters = filters
            .flat_map(|footprint| footprint.of_kind(Kind::RouteFilter))
            .cloned();
        let mut likely = vec![
            Some(loss.guard.source.source()),
            guarded.clone(),
            exposing.clone(),
        ];
        if difference.before.rule != difference.after.rule {
            likely.rotate_left(1);
        }
        if let Some(first) = likely
            .into_iter()
            .flatten()
            .chain(filters)
            .find(|key| group.contains(key))
        {
            return vec![first];
        }
        // A RouteFilter, a BackendPolicy, a policy with an exemption, or another Ingress of the host.
        let others = Vec::from_iter(
            group
                .iter()
                .filter(|key| RouteKey::of(key).is_none())
                .cloned(),
        );
        if others.is_empty() {
            group.iter().cloned().collect()
        } else {
            others
        }
    }

    pub(super) fn accepted_losses(&self, key: &ObjectKey) -> impl Iterator<Item = u64> {
        let accepted = match self.holds.held.get(key).map(|held| &held.hold) {
            Some(Hold::Pinned(Pin::Rollback { accepted, .. })) => &accepted[..],
            _ => &[],
        };
        accepted.iter().copied()
    }

    /// A pin of 0.2.0 has accepted the losses that it has now, because a further one would have ended it.
    fn convert_accepted_losses(&mut self, group: &BTreeSet<ObjectKey>, comparison: &Comparison) {
        let losses = std::cell::LazyCell::new(|| Accepted::of(comparison));
        for key in group {
            if let Some(Hold::Pinned(Pin::Rollback {
                name,
                accepted,
                is_revived,
            })) = self.holds.held.get(key).map(|held| held.hold.clone())
                && accepted::needs_conversion(&accepted)
            {
                let accepted = losses.converted(key, accepted);
                self.holds.replace_pin(
                    key,
                    Pin::Rollback {
                        name,
                        accepted,
                        is_revived,
                    },
                );
            }
        }
    }

    pub(super) fn falls_back(&self, key: &ObjectKey) -> bool {
        RouteKey::of(key).is_some_and(|route| self.translation.falls_back(&route))
    }

    /// Whether its live version can get the requests of a removed rule. A pinned version is known to be bad.
    pub(super) fn can_take_over(&self, key: &ObjectKey) -> bool {
        self.holds.held.get(key).map_or_else(
            || self.falls_back(key),
            |held| !matches!(held.hold, Hold::Pinned(_)),
        )
    }
}
