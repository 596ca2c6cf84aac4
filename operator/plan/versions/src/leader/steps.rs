//! The changes that no event causes: the steps of stages and batches.

use std::collections::BTreeSet;

use api::ShardId;
use api_snapshot::{ChangeNote, Delta, FactKey, RoutingSnapshot};
use operator_last_good::committed::committed_spec;
use operator_scaling::ShardReports;

use super::Leader;
use crate::context::Context;
use crate::holds::Hold;
use crate::review::Occasion;
use crate::stages::{EndedTrial, NewTrial, ShardsOf};
use crate::store::{Scope, Store, Switch};
use crate::update::Update;

/// The description of the step that ends a trial without success.
pub const REVERTED: &str = "stage reverted";

impl Leader {
    pub(crate) fn continue_large_changes(
        &mut self,
        store: &mut Store,
        committed: &RoutingSnapshot,
    ) -> Update {
        let translated = self.translate(store, Scope::Turn);
        self.review(store, committed, Occasion::Events, translated, &[])
    }

    /// Judges the trials, and finds the batches and Rollbacks whose time has come.
    pub(crate) fn tick(
        &mut self,
        store: &Store,
        committed: &RoutingSnapshot,
        reports: &ShardReports,
        stopping: BTreeSet<ShardId>,
    ) {
        let context = Context::new(committed, store, self.clock);
        self.rollbacks.check_again();
        self.batches
            .tick(context, &self.holds, self.inputs_changed_at);
        self.holds
            .queues_mut()
            .retry_mistakes(self.clock.now, self.inputs_changed_at);
        self.stages.judge(context, reports, stopping);
    }

    /// The next change for held objects. What must not wait comes first.
    pub(crate) fn next_step(
        &mut self,
        store: &mut Store,
        committed: &RoutingSnapshot,
        shards_of: ShardsOf<'_, '_>,
    ) -> Option<Update> {
        let context = Context::new(committed, store, self.clock);
        if !context.has_history() {
            return None;
        }
        let (holds, footprints) = (&mut self.holds, self.review.footprints());
        self.stages.note_commits(committed, holds, shards_of);
        if let Some(ended) = self.stages.end_next(context, holds, footprints) {
            Some(self.end_trial(store, committed, ended))
        } else if self.stages.resume_rollouts(committed, holds) {
            Some(self.switch_on_all_shards(store, committed, &[], "rollout resumed"))
        } else if let Some(rollback) = self.rollbacks.next_changed(context, holds) {
            let switches = self.resolve_rollback(context, &rollback);
            let mut update =
                self.switch_on_all_shards(store, committed, &switches, "Rollback changed");
            update.outcome.rollback = Some(rollback);
            Some(update)
        } else if let Some(switches) = self.batches.release_next(context, holds) {
            Some(self.switch_on_all_shards(store, committed, &switches, "batch complete"))
        } else if let Some(stage) = self.stages.dequeue_trial(context, holds, footprints) {
            let objects = stage.trial.objects().iter();
            let switches: Vec<_> = objects
                .map(|key| Switch::to(key, holds.live_spec(context.store, key)))
                .collect();
            Some(self.translate_trial(store, committed, stage, &switches))
        } else {
            let is_due = holds.has_unwritten_changes() || self.review.is_due();
            is_due.then(|| self.switch_on_all_shards(store, committed, &[], "pins changed"))
        }
    }

    /// Releases the staged objects that move requests. Without a stage, these keep their routes.
    pub(crate) fn release_moved_requests(
        &mut self,
        store: &mut Store,
        committed: &RoutingSnapshot,
    ) -> Option<Update> {
        let context = Context::new(committed, store, self.clock);
        let moved = self.holds.all().iter().filter(|(key, held)| {
            held.hold.is_staged()
                && !held
                    .version()
                    .has_same_requests(&context.committed_version(key))
        });
        let switches =
            self.release_with_batch_mates(context, moved.map(|(key, _)| key.clone()).collect());
        (!switches.is_empty()).then(|| {
            self.switch_on_all_shards(store, committed, &switches, "changes since the old copy")
        })
    }

    /// Serves other versions on all shards.
    pub(super) fn switch_on_all_shards(
        &mut self,
        store: &mut Store,
        committed: &RoutingSnapshot,
        switches: &[Switch],
        description: &'static str,
    ) -> Update {
        store.switch(switches);
        let mut update = self.translate_and_review(store, committed, Occasion::Step, switches);
        update.outcome.description = description;
        update
    }

    /// Translates and reviews the versions to which the store has switched.
    fn translate_and_review(
        &mut self,
        store: &mut Store,
        committed: &RoutingSnapshot,
        occasion: Occasion,
        switches: &[Switch],
    ) -> Update {
        let translated = self.translate(store, Scope::Changed);
        // During a trial, the index and the entries have the live version, but the stored spec
        // stays the committed one. So a new leader finds the object held.
        for Switch { key, .. } in switches {
            if self.holds.has(key, &Hold::Trial) {
                store.set_spec_to_commit(key, committed_spec(committed, key));
            }
        }
        self.review(store, committed, occasion, translated, switches)
    }

    fn translate_trial(
        &mut self,
        store: &mut Store,
        committed: &RoutingSnapshot,
        mut stage: NewTrial,
        switches: &[Switch],
    ) -> Update {
        let large_changes = store.model().translation.large_changes().len();
        store.switch(switches);
        let mut update = self.translate_and_review(store, committed, Occasion::Stage, switches);
        // The other shards must not wait for what the review has released, or for a large change
        // that this step has ended.
        if !update.outcome.switched.is_empty()
            || store.model().translation.large_changes().len() < large_changes
        {
            stage.trial.interrupt("another object cannot wait");
        }
        name_tried_objects(&mut update, switches, "stage: started");
        update.outcome.description = "stage";
        update.new_trial = Some(Box::new(stage));
        update
    }

    /// Begins a trial on the Gateways that its plan changes, and adds their facts to that plan.
    pub(crate) fn assign_canaries(
        &mut self,
        store: &mut Store,
        committed: &RoutingSnapshot,
        stage: NewTrial,
        plan: &mut Delta,
        shards_of: ShardsOf<'_, '_>,
    ) {
        let context = Context::new(committed, store, self.clock);
        self.stages
            .begin(context, &mut self.holds, stage, plan, shards_of);
        store.keep_backends(committed, self.stages.old_backends());
        self.holds.write_facts(committed, plan);
    }

    fn end_trial(
        &mut self,
        store: &mut Store,
        committed: &RoutingSnapshot,
        ended: EndedTrial,
    ) -> Update {
        if let Some(gateways) = &ended.interrupted {
            self.review.note_interruption(gateways);
        }
        store.switch(&ended.switches);
        store.reset_fallbacks(|key| self.holds.contains(key), ended.fallbacks);
        let mut update =
            self.translate_and_review(store, committed, Occasion::Stage, &ended.switches);
        store.keep_backends(committed, self.stages.old_backends());
        update.unreferenced = ended
            .old_backends
            .into_iter()
            .map(FactKey::Backend)
            .collect();
        update.outcome.description = "stage passed";
        if ended.withdrawn.is_some() {
            name_tried_objects(&mut update, &ended.switches, "stage: reverted");
            update.outcome.reverted = ended.withdrawn;
            update.outcome.description = REVERTED;
        }
        update
    }
}

/// Lists the objects of a trial in the history, although their committed specs stay as they are.
fn name_tried_objects(update: &mut Update, switches: &[Switch], author: &str) {
    let note = ChangeNote {
        mark: '~',
        author: Some(author.to_owned()),
    };
    update.outcome.switched = switches
        .iter()
        .map(|switch| (switch.key.clone(), note.clone()))
        .collect();
}
