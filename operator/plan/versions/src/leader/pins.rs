//! Pins the objects that a Rollback selects, and those that a shard refuses.

use std::collections::BTreeSet;
use std::sync::Arc;

use api::rollout::can_be_held;
use api::{GatewayKey, ObjectKey};
use api_snapshot::hold::Pin;
use api_snapshot::{GatewayEntryKey, RoutingSnapshot, encode};

use super::Leader;
use crate::context::Context;
use crate::holds::Hold;
use crate::rollbacks::{self, Selection, check_revision};
use crate::store::{Store, Switch};
use crate::update::Update;

impl Leader {
    /// Gives a changed Rollback its result and its pins. A deleted one loses both.
    pub(super) fn resolve_rollback(
        &mut self,
        context: Context<'_>,
        key: &ObjectKey,
    ) -> Vec<Switch> {
        let (result, selection) = match context.index.rollbacks().get(key) {
            Some(rollback) => {
                let (result, selection) =
                    rollbacks::resolve(self.review.comparer(context, &self.holds), rollback);
                (Some(result), selection)
            }
            None => (None, Some(Selection::default())),
        };
        // A refused Rollback keeps the pins of its earlier spec.
        let switches = selection.map(|selection| self.repin(context, key, selection));
        self.rollbacks.set_result(&mut self.holds, key, result);
        // The caller writes this status after the commit; see `Outcome::rollback`.
        self.holds.changed_statuses().remove(key);
        switches.unwrap_or_default()
    }

    /// Gives a Rollback exactly these pins.
    fn repin(
        &mut self,
        context: Context<'_>,
        rollback: &ObjectKey,
        selection: Selection,
    ) -> Vec<Switch> {
        let unpinned = self
            .holds
            .pinned_by(rollback)
            .filter(|key| !selection.earlier.contains_key(key));
        let mut unpinned: BTreeSet<_> = unpinned.cloned().collect();
        self.review
            .note_rollback(rollback, !selection.earlier.is_empty());
        let mut switches = self.pin(context, rollback, selection);
        // This Rollback may have taken the objects from another one that still applies.
        for (other_key, other) in context.index.rollbacks() {
            let result = self.rollbacks.result(other_key);
            if !unpinned.is_empty()
                && other_key.namespace == rollback.namespace
                && other_key != rollback
                && result.is_some_and(|result| !result.is_refused)
                && let (_, Some(mut selection)) =
                    rollbacks::resolve(self.review.comparer(context, &self.holds), other)
            {
                selection.earlier.retain(|key, _| unpinned.remove(key));
                if !selection.earlier.is_empty() {
                    self.review.note_rollback(other_key, true);
                }
                switches.extend(self.pin(context, other_key, selection));
            }
        }
        for key in unpinned {
            // Only the pin has stored the last valid version of a broken object. If that version
            // waited, a new leader would have its entries without its spec.
            let is_broken = context.index.rejected(&key).is_some() || context.index.stands_in(&key);
            if let Some(live) = self.holds.release(&key)
                && (is_broken
                    || !self.update_hold(context, &key, live.spec.clone(), live.author.clone()))
            {
                switches.push(live);
            }
        }
        switches
    }

    fn pin(
        &mut self,
        context: Context<'_>,
        rollback: &ObjectKey,
        selection: Selection,
    ) -> Vec<Switch> {
        let mut switches = Vec::new();
        for (key, spec) in selection.earlier {
            let live = self.holds.live_spec(context.store, &key);
            let pin = Pin::Rollback {
                name: rollback.name.to_string(),
                accepted: selection.accepted.for_pin(&key),
                is_revived: live.is_none(),
            };
            let author = self.holds.remove(&key).and_then(|held| held.author);
            self.stages.interrupt_for(&key);
            self.holds.hold(&key, live, author, Hold::Pinned(pin));
            let author = Some(format!("Rollback {}", rollback.name));
            switches.push(Switch { key, spec, author });
        }
        switches
    }

    /// Takes an object back to its version in the active revision, which the shards serve anyway.
    /// `None` if a trial reverts the object, or if the Gateway must stay blocked: without a
    /// restriction, later changes could open what it protects.
    pub(crate) fn revert_refused(
        &mut self,
        store: &mut Store,
        committed: &RoutingSnapshot,
        gateway: &GatewayKey,
        entry: &GatewayEntryKey,
        cause: &str,
    ) -> Option<Update> {
        let context = Context::new(committed, store, self.clock);
        let key = match entry {
            GatewayEntryKey::Rule(route, _) => route.object().source(),
            GatewayEntryKey::Policy(policy, _) => policy.source(),
            _ => return None,
        };
        let (chain, entry) = (committed.gateway(gateway)?, encode(entry));
        // A shard that cannot read an active entry must not take it from the others.
        let is_active = chain.tip_value(&entry) == chain.entries().value(&entry);
        let can_revert =
            can_be_held(&key) && self.holds.live_spec(context.store, &key).is_some() && !is_active;
        if !can_revert || self.stages.fail_for(&key, cause) || self.holds.contains(&key) {
            return None;
        }
        let tenant = context.tenant_of(&key);
        let is_own = |namespace: &str| context.index.tenant_of(namespace) == tenant;
        let revision = chain.active().max(committed.history().oldest(is_own)?);
        check_revision(committed, revision, is_own).ok()?;
        let earlier = committed.history().at(revision, is_own);
        let batches = store.specs().batches();
        let batch = batches.id(&key);
        let mates = earlier.keys().copied().filter(|other| {
            **other != key
                && batch.is_some()
                && batches.id(other) == batch
                && !self.holds.contains(other)
        });
        let switch = |key| Switch::to(key, earlier.get(key).copied().flatten().map(Arc::from));
        let switches: Vec<_> = mates.chain([&key]).map(switch).collect();
        let is_served_unchanged =
            !earlier.contains_key(&key) && chain.entries().value(&entry).is_some();
        let versions = switches
            .iter()
            .map(|switch| (switch.key.clone(), switch.spec.clone()));
        let comparer = self.review.comparer(context, &self.holds);
        let losses = || comparer.losses_with(&versions.collect(), None);
        if is_served_unchanged || !losses().lines.is_empty() {
            return None;
        }
        for Switch { key, .. } in &switches {
            let digest = self.holds.live_version(context.store, key).digest();
            let cause = cause.to_owned();
            let hold = Hold::Pinned(Pin::Reverted { digest, cause });
            self.holds.hold(key, store.spec_to_commit(key), None, hold);
        }
        Some(self.switch_on_all_shards(store, committed, &switches, "refused object reverted"))
    }
}
