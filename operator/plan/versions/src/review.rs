//! Decides again, before each commit, whether an earlier version may still be served.
//!
//! The review compares three states: the *committed* entries, the *live* objects, and their
//! *mixture*, which the commit would serve.
//!
//! | rule | module | exceptions |
//! |---|---|---|
//! | A request that the live objects answer or restrict in the shard does not reach a backend in the mixture. What is not known counts as a loss | `restrictions` | a Rollback with `force` has accepted this loss; in a batch, the request reaches another backend than the restricted rule has |
//! | A request that both the committed and the live objects serve is served by the mixture | `continuity` | a pin itself takes the request away; a route of another tenant had the request, and the live version is incomplete or known to be bad |
//!
//! So the commit that adds a restriction also ends each hold and each fallback that would keep it
//! from a request. `marks` finds the holds that a change affects, `assessment` translates their
//! versions, and the two rules name the violations. The leader then releases these objects.

mod accepted;
mod assessment;
mod continuity;
mod excerpt;
mod losses;
mod marks;
mod missing_filters;
mod restrictions;
mod revivals;

use std::collections::{BTreeMap, BTreeSet};

use api::{GatewayKey, Kind, ObjectKey};
use operator_effects::{Areas, ReplacedEntries, Violation};
use operator_translate::status::gateway_object;

pub(crate) use self::accepted::Accepted;
pub(crate) use self::assessment::VersionSet;
use crate::context::Context;
use crate::footprint::{Footprint, Footprints};
use crate::holds::{Hold, Holds};
use crate::stages::Stages;
use crate::update::Update;

/// Why entries have changed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Occasion {
    /// Objects have changed, or a large change has had a turn.
    Events,
    /// A step has switched versions on all shards.
    Step,
    /// A stage begins or ends. The rules that it removes are those of the canary.
    Stage,
    /// All objects are compared with the committed state, so the changes do not list the rules.
    Reconciliation,
}

/// The objects whose earlier versions must end, each with the cause.
pub(crate) type Violations = BTreeMap<ObjectKey, Violation>;

/// The state of the review between two commits.
#[derive(Debug, Default)]
pub(crate) struct Review {
    footprints: Footprints,
    replaced: ReplacedEntries,
    /// The commit in which each Rollback has pinned its objects. It has undone the earlier changes
    /// on purpose, so only later ones can end its pins.
    pinned_in: BTreeMap<ObjectKey, u64>,
    /// The objects that the next review compares with their live versions.
    marked: BTreeSet<ObjectKey>,
    /// Whether the next review must look for unserved requests although no entry may show their
    /// loss.
    may_have_lost_requests: bool,
}

/// Compares versions, and changes nothing.
#[derive(Clone, Copy)]
pub(crate) struct Comparer<'a> {
    pub(crate) context: Context<'a>,
    pub(crate) holds: &'a Holds,
    footprints: &'a Footprints,
    replaced: &'a ReplacedEntries,
}

impl Review {
    pub(crate) fn comparer<'a>(&'a self, context: Context<'a>, holds: &'a Holds) -> Comparer<'a> {
        Comparer {
            context,
            holds,
            footprints: &self.footprints,
            replaced: &self.replaced,
        }
    }

    pub(crate) fn footprints(&self) -> &Footprints {
        &self.footprints
    }

    /// Keeps only the recent changes, which the committed state does not show.
    pub(crate) fn into_recent_changes(self) -> Self {
        Self {
            replaced: self.replaced,
            pinned_in: self.pinned_in,
            ..Self::default()
        }
    }

    pub(crate) fn is_due(&self) -> bool {
        !self.marked.is_empty()
    }

    /// Notes that the next commit has the pins of a Rollback, or no longer has any.
    pub(crate) fn note_rollback(&mut self, rollback: &ObjectKey, has_pins: bool) {
        if has_pins {
            self.pinned_in
                .insert(rollback.clone(), self.replaced.commit_number() + 1);
        } else {
            self.pinned_in.remove(rollback);
        }
    }

    /// Begins the review of a commit.
    pub(crate) fn begin(
        &mut self,
        context: Context<'_>,
        holds: &mut Holds,
        update: &Update,
        occasion: Occasion,
    ) {
        if occasion == Occasion::Reconciliation {
            // A new leader does not know what has changed.
            let fallbacks = context.index.fallbacks().map(|(route, _)| route.object());
            self.marked
                .extend(holds.all().keys().cloned().chain(fallbacks));
            self.may_have_lost_requests = true;
        }
        self.replaced.begin_commit(context.clock.now);
        self.note_changes(context, holds, update, occasion);
    }

    /// The objects whose earlier versions must end first. After their end, another round can find
    /// more. The review of the commit is complete when there is none.
    pub(crate) fn violations(
        &mut self,
        context: Context<'_>,
        holds: &mut Holds,
        stages: &Stages,
        update: &Update,
        occasion: Occasion,
    ) -> Violations {
        let revived = self
            .comparer(context, holds)
            .unprotected_revivals(update, occasion);
        let unchecked = || Violation::LostRestriction("the last check of clients".into());
        let mut found: Violations = revived.into_iter().map(|key| (key, unchecked())).collect();
        let subjects = self.subjects(context, holds, stages);
        if !subjects.is_empty() {
            found.extend(self.compare(context, holds, stages, &subjects));
        }
        if found.is_empty() {
            self.may_have_lost_requests = false;
        } else {
            // All shards get what the canary has had, although no entry changes.
            self.may_have_lost_requests |= found.keys().any(|key| holds.has(key, &Hold::Trial));
            self.marked.extend(subjects);
        }
        found
    }

    /// Updates the footprints of the marked objects, and returns those that need a comparison.
    fn subjects(
        &mut self,
        context: Context<'_>,
        holds: &Holds,
        stages: &Stages,
    ) -> BTreeSet<ObjectKey> {
        let marked = std::mem::take(&mut self.marked);
        // The live version of a held object can have taken requests from another one, and the
        // served entries do not show its end.
        let mut subjects = self
            .footprints
            .with_related(context, &marked, |key| self.footprints.get(key));
        subjects.retain(|key| {
            let has_two_versions = holds.contains(key) || context.store.falls_back(key);
            let footprint =
                || Footprint::of(context, holds, key, &context.store.spec_to_commit(key));
            self.footprints.set(key, has_two_versions.then(footprint));
            has_two_versions
        });
        if subjects.is_empty() {
            return subjects;
        }
        let vacated = self.replaced.areas();
        // A canary loses the requests that its stage leaves to another waiting object.
        let mut on_trial = Areas::default();
        let tried = holds
            .all()
            .iter()
            .filter(|(_, held)| held.hold == Hold::Trial);
        for footprint in tried.filter_map(|(key, _)| self.footprints.get(key)) {
            on_trial.extend(&footprint.areas);
        }
        let needs_comparison = |key: &&ObjectKey| {
            self.footprints.get(key).is_some_and(|footprint| {
                // The Gateway of an Ingress exists only while an Ingress of its host is served.
                let is_own = |gateway: &GatewayKey| {
                    Kind::of(key) == Some(Kind::Ingress)
                        || footprint.references.contains(&gateway_object(gateway))
                };
                let own = vacated.iter().filter(|(gateway, _)| is_own(gateway));
                let of_canary = (!holds.has(key, &Hold::Trial)).then_some(&on_trial);
                let mut vacated = own.map(|(_, areas)| areas).chain(of_canary);
                // The footprint lacks a third version, which only a canary has.
                let trial = stages.trial_of(key);
                self.footprints.may_be_restricted(context, footprint)
                    || trial.is_some_and(|trial| trial.superseded(key).is_some())
                    || self.may_have_lost_requests && !holds.is_pinned(key)
                    || accepted::of_earlier_release(holds, key).is_some()
                    || vacated.any(|areas| areas.overlaps(&footprint.areas))
            })
        };
        // A route that moves to another Gateway under another name is two objects, of which one
        // can be plain.
        let compared = subjects.iter().filter(needs_comparison);
        let namespaces: BTreeSet<_> = compared.map(|key| key.namespace.clone()).collect();
        subjects.retain(|key| namespaces.contains(&key.namespace));
        subjects
    }

    /// Applies both rules to the other shards, and to the canaries.
    fn compare(
        &self,
        context: Context<'_>,
        holds: &mut Holds,
        stages: &Stages,
        subjects: &BTreeSet<ObjectKey>,
    ) -> Violations {
        let mut group = self
            .footprints
            .with_related(context, subjects, |key| self.footprints.get(key));
        let mut states = self.comparer(context, holds).assess_shards(stages, &group);
        // Only the translation tells which requests a RouteFilter or a policy affects. A held route
        // can hide the difference there.
        let near = states.differing.iter().flat_map(|(gateway, areas)| {
            let near = self.footprints.near(gateway);
            near.filter(|(key, footprint)| !group.contains(key) && areas.overlaps(&footprint.areas))
        });
        let near: Vec<_> = near.map(|(key, _)| key.clone()).collect();
        if !near.is_empty() {
            group.extend(near);
            states = self.comparer(context, holds).assess_shards(stages, &group);
        }
        let comparison = states.compare(&states.mixture, None);
        accepted::convert_earlier_pins(holds, &group, &comparison);
        let comparer = self.comparer(context, holds);
        let mut found = comparer.causes_of_losses(&group, &comparison);
        let mut interrupting = BTreeSet::new();
        if !comparison.differences.is_empty() || *states.live_as_served() != states.live {
            interrupting = self.interrupting(comparer, &group, &states);
        }
        if let Some(canary) = &states.alternative {
            // For a canary, the state of the other shards is the committed one.
            let comparison = states.compare(canary, Some(&states.mixture));
            found.extend(comparer.causes_of_losses(&group, &comparison));
            let comparison = states.compare_served(canary, Some(&states.mixture));
            // The canary has the live versions of the objects on trial already.
            let may_end = |key: &ObjectKey| !holds.is_pinned(key) && !holds.has(key, &Hold::Trial);
            interrupting.extend(comparer.causes_of_interruptions(
                &group,
                &comparison,
                [&states.mixture, canary],
                &may_end,
            ));
        }
        for key in interrupting {
            found.entry(key).or_insert(Violation::Interruption);
        }
        found
    }
}
