//! Decides which version of an object is served: its *live* one, which the source has read, or its
//! committed spec. An object is *held* while its live version is not committed.
//!
//! ```text
//!   event --> the store
//!      `--> Batch --complete--> Queued --> Trial --passes--> the store
//!                                            `--fails--> Pinned <-- a Rollback, a shard's refusal
//! ```
//!
//! **Invariants**
//! - All shards serve the committed spec of a held object, except the canary of a trial.
//! - Only pins are replicated. A new leader finds the other held objects by comparing the live
//!   versions with the committed ones.
//! - A deletion ends a hold. So does the review before each commit, if the committed spec would
//!   cost a request a restriction or its route.
//! - Followers hold nothing.
//!
//! See `operator/design/0026-held-versions.md`.

mod admission;
mod pins;
mod rehearsal;
mod report;
mod steps;
mod takeover;
mod weights;

use std::collections::BTreeSet;
use std::time::Duration;

use api::{ObjectKey, RouteKey};
use api_snapshot::hold::Pin;
use api_snapshot::{ChangeNote, Delta, FactKey, Level, RoutingSnapshot};
use operator_effects::Violation;
use operator_last_good::committed::committed_spec;

pub use self::rehearsal::{Forecast, Rehearsal, Wait};
pub use self::report::{HoldReport, Notice};
pub use self::steps::REVERTED;
use crate::batches::Batches;
use crate::context::{Clock, Context};
use crate::holds::{Hold, Holds};
use crate::review::{Comparer, Occasion, Review, Violations};
use crate::rollbacks::Rollbacks;
use crate::stages::Stages;
use crate::store::{Scope, Store, Switch, fallbacks};
use crate::update::Update;

/// Connects the parts that decide about held objects. Each part keeps its own state.
#[derive(Debug, Default)]
pub(crate) struct Leader {
    holds: Holds,
    batches: Batches,
    stages: Stages,
    rollbacks: Rollbacks,
    review: Review,
    clock: Clock,
    /// When an object has last changed that may correct the mistake of a batch or a stage.
    inputs_changed_at: Duration,
}

impl Leader {
    pub(crate) fn set_clock(&mut self, clock: Clock) {
        self.clock = clock;
    }

    pub(crate) fn comparer<'a>(
        &'a self,
        store: &'a Store,
        committed: &'a RoutingSnapshot,
    ) -> Comparer<'a> {
        self.review
            .comparer(Context::new(committed, store, self.clock), &self.holds)
    }

    /// Returns a held object if this level cannot keep its earlier version.
    pub(crate) fn object_above(&self, level: Level) -> Option<&ObjectKey> {
        let mut held = self.holds.all().keys();
        held.next().filter(|_| level < Level::HISTORY)
    }

    /// Translates, after removing the fallbacks that are newer than the served version of a held
    /// route.
    pub(crate) fn translate(&self, store: &mut Store, scope: Scope) -> Update {
        if !self.holds.all().is_empty() {
            store.reset_fallbacks(|key| self.holds.contains(key), Vec::new());
        }
        store.translate(scope).into()
    }

    /// Adds the changed facts to a revision. Returns the objects whose statuses may have changed.
    pub(crate) fn write_facts(
        &mut self,
        committed: &RoutingSnapshot,
        delta: &mut Delta,
    ) -> BTreeSet<ObjectKey> {
        self.holds.write_facts(committed, delta);
        std::mem::take(self.holds.changed_statuses())
    }

    /// Reviews a translation. `switches` has the versions that it serves without an event.
    fn review(
        &mut self,
        store: &mut Store,
        committed: &RoutingSnapshot,
        occasion: Occasion,
        mut update: Update,
        switches: &[Switch],
    ) -> Update {
        let (released, _) = self.end_unsafe_versions(store, committed, &mut update, occasion);
        store.kept().remove_replaced_rules(&mut update.changes);
        self.store_fallbacks(store, std::mem::take(&mut update.fallbacks));
        let changed = switches
            .iter()
            .chain(&released)
            .filter(|switch| store.specs().differs(committed, &switch.key));

        for Switch { key, spec, author } in changed {
            let mark = match (committed_spec(committed, key), spec) {
                (None, _) => '+',
                (_, None) => '-',
                _ => '~',
            };
            let author = author.clone();
            update
                .outcome
                .switched
                .push((key.clone(), ChangeNote { mark, author }));
        }
        update
    }

    /// Commits the fallbacks of these routes together with their rules.
    fn store_fallbacks(&mut self, store: &Store, routes: BTreeSet<RouteKey>) {
        for route in routes {
            let fallback = store.model().index.fallback(&route);
            let fact = fallback.map(|route| fallbacks::fact(route));
            self.holds.set_fact(FactKey::Fallback(route), fact);
        }
    }

    /// Ends the holds and the fallbacks that must end, and adds the effects to `translated`.
    /// Returns the released objects, and the violations that have caused it.
    fn end_unsafe_versions(
        &mut self,
        store: &mut Store,
        committed: &RoutingSnapshot,
        translated: &mut Update,
        occasion: Occasion,
    ) -> (Vec<Switch>, Violations) {
        let context = Context::new(committed, store, self.clock);
        self.review
            .begin(context, &mut self.holds, translated, occasion);
        let (mut released, mut causes) = (Vec::new(), Violations::new());
        // Each round ends a hold or a fallback.
        loop {
            let context = Context::new(committed, store, self.clock);
            let violations = self.review.violations(
                context,
                &mut self.holds,
                &self.stages,
                translated,
                occasion,
            );
            if violations.is_empty() {
                return (released, causes);
            }
            for (key, violation) in &violations {
                self.record_violation(key, violation);
            }
            let (held, falling_back): (BTreeSet<_>, BTreeSet<_>) = violations
                .keys()
                .cloned()
                .partition(|key| self.holds.contains(key));
            causes.extend(violations);
            let switches = self.release_with_batch_mates(context, held);
            let routes = falling_back.iter().filter_map(RouteKey::of).collect();
            store.switch(&switches);
            store.end_fallbacks(&routes);
            let mut more = self.translate(store, Scope::Changed);
            more.fallbacks.extend(routes);
            released.extend(switches);
            let context = Context::new(committed, store, self.clock);
            let of_round = match occasion {
                // Unlike the reconciliation, this round lists its entries.
                Occasion::Events | Occasion::Reconciliation => Occasion::Events,
                // All shards get a released version, also at the beginning or the end of a stage.
                Occasion::Step | Occasion::Stage => Occasion::Step,
            };
            self.review
                .note_changes(context, &mut self.holds, &more, of_round);
            if occasion == Occasion::Reconciliation {
                // The caller compares all entries, so only the review needs them.
                more.changes.gateways.clear();
            }
            translated.append(more);
        }
    }

    /// Ends the holds of some objects, and interrupts their trials. The members of a complete batch
    /// go together.
    fn release_with_batch_mates(
        &mut self,
        context: Context<'_>,
        keys: BTreeSet<ObjectKey>,
    ) -> Vec<Switch> {
        let (incomplete, others) = keys
            .into_iter()
            .partition(|key| self.holds.has(key, &Hold::Batch));
        let keys = &self.holds.with_batch_mates(context, others) | &incomplete;
        keys.iter().for_each(|key| self.stages.interrupt_for(key));
        keys.iter()
            .filter_map(|key| self.holds.release(key))
            .collect()
    }

    /// Records why the review ends a hold, for the statuses of the object and of its Rollback.
    fn record_violation(&mut self, key: &ObjectKey, violation: &Violation) {
        let Some(held) = self.holds.all().get(key) else {
            return;
        };
        let consequence = match &held.hold {
            Hold::Batch => "it has left its batch".to_owned(),
            Hold::Queued | Hold::Trial => "it has skipped its stage".to_owned(),
            Hold::Pinned(Pin::Reverted { .. }) => {
                "it is served although its stage has failed".to_owned()
            }
            Hold::Pinned(Pin::Rollback { name, .. }) => {
                format!("Rollback {name} no longer pins it")
            }
        };
        let cause = format!("with the earlier version, {violation}");
        let rollback = held.hold.rollback(key);
        // No later event would remove the note of a deleted object.
        if held.live.is_some() {
            self.holds
                .set_end_message(key, Some(format!("{consequence}: {cause}").into()));
        }
        // The digest stays, so the Rollback is not resolved again, and keeps its other pins.
        if let Some(rollback) = rollback
            && let Some(mut result) = self.rollbacks.result(&rollback).cloned()
        {
            result.ended_pin = Some(format!(
                "the pin of {key} has ended: {cause}. Correct that object, and delete the Rollback"
            ));
            self.rollbacks
                .set_result(&mut self.holds, &rollback, Some(result));
        }
    }
}
