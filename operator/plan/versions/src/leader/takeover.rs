//! Takes over the holds of the last leader, and gives them up again.

use std::collections::BTreeSet;
use std::sync::Arc;

use api::ObjectKey;
use api::mutation::Mutation;
use api_snapshot::hold::{LiveSpec, Pin};
use api_snapshot::{Fact, FactKey, Level, RoutingSnapshot, decode};
use operator_last_good::committed::{Spec, committed_spec, decode_stored};
use operator_objects::Unread;
use operator_objects::version::Version;

use super::Leader;
use crate::context::Context;
use crate::holds::Hold;
use crate::review::Occasion;
use crate::store::{Scope, Store, Switch, spec_stands_in};
use crate::update::Update;

impl Leader {
    /// Decides about all objects.
    pub(crate) fn reconcile(
        &mut self,
        store: &mut Store,
        committed: &RoutingSnapshot,
        unread: &Unread,
    ) -> Update {
        self.restore(store, committed, unread);
        let is_held = |key: &ObjectKey| self.holds.contains(key);
        store.reset_fallbacks(is_held, Vec::new());
        let mut all = Update::from(store.translate_beside_unread(committed, unread, &is_held));
        store.find_kept_entries(committed, unread, &is_held);
        let (released, _) =
            self.end_unsafe_versions(store, committed, &mut all, Occasion::Reconciliation);
        if !released.is_empty() {
            store.find_kept_entries(committed, unread, &|key| self.holds.contains(key));
        }
        store.mark_all_specs(committed);
        let routes = store.reconcile_fallbacks(committed, unread);
        self.store_fallbacks(store, routes);
        all
    }

    /// Gives the store all live versions, as on a follower.
    pub(crate) fn forget(&mut self, store: &mut Store) {
        let old = std::mem::take(self);
        self.clock = old.clock;
        self.stages = old.stages.into_results();
        self.switch_without_update(store, &old.holds.into_switches());
    }

    /// Holds the pinned objects, and those whose changes the last leader has not committed.
    /// Cost: O(facts + specs).
    pub(crate) fn restore(
        &mut self,
        store: &mut Store,
        committed: &RoutingSnapshot,
        unread: &Unread,
    ) {
        let review = std::mem::take(&mut self.review);
        self.forget(store);
        self.review = review.into_recent_changes();
        store.restore_specs(committed, unread);
        self.restore_facts(store, committed, unread);
        let context = Context::new(committed, store, self.clock);
        let mut keys: BTreeSet<_> = self.holds.all().keys().cloned().collect();
        if context.has_history() {
            keys.extend(store.specs().uncommitted(committed));
        }
        // The committed spec stands in for a live version that is unread or invalid. That must not
        // end a pin.
        keys.retain(|key| {
            store.specs().differs(committed, key)
                || !unread.contains(key) && context.index.rejected(key).is_none()
        });
        for key in &keys {
            self.update_hold(context, key, self.holds.live_spec(context.store, key), None);
        }
        if committed.level() >= Level::HISTORY && !context.has_history() {
            keys.extend(
                self.batches
                    .hold_members_of_backup(context, &mut self.holds),
            );
        }
        self.holds
            .changed_statuses()
            .extend(context.index.rollbacks().keys().cloned());
        self.rollbacks.check_again();
        let held = keys.iter().filter(|key| self.holds.contains(key));
        let switches: Vec<_> = held
            .map(|key| Switch::to(key, committed_spec(committed, key)))
            .collect();
        self.switch_without_update(store, &switches);
        store.wait_for(unread);
    }

    fn restore_facts(&mut self, store: &mut Store, committed: &RoutingSnapshot, unread: &Unread) {
        for (key, value) in committed.facts().iter() {
            let Ok(key @ (FactKey::Pin(_) | FactKey::Rollback(_) | FactKey::Stage(_))) =
                decode("fact key", key)
            else {
                continue;
            };
            match (key, decode("fact", value)) {
                (FactKey::Pin(key), Ok(Fact::Pin(pin, stored)))
                    if !Mutation::ForgetPins.is_active() =>
                {
                    let live = live_spec_of_pin(store, committed, unread, &key, &pin, stored);
                    self.holds.hold(&key, live, None, Hold::Pinned(pin));
                    // What is stored of an object that the API server does not list stays as it is.
                    if unread.contains(&key) && !spec_stands_in(unread, &key) {
                        self.holds.keep_fact(&FactKey::Pin(key));
                    }
                }
                (FactKey::Rollback(key), Ok(Fact::Rollback(result))) => {
                    self.rollbacks.restore(key, result);
                }
                (FactKey::Stage(gateway), Ok(Fact::Stage(stage))) => {
                    self.stages.restore(gateway, stage);
                }
                _ => {}
            }
        }
    }

    /// The caller compares all objects with the committed state next, or follows.
    fn switch_without_update(&self, store: &mut Store, switches: &[Switch]) {
        store.switch(switches);
        if store.is_translated() && !switches.is_empty() {
            self.translate(store, Scope::Changed);
        }
    }
}

/// The live version of a pinned object: what this replica has read, or else what the last leader
/// has `stored`.
fn live_spec_of_pin(
    store: &mut Store,
    committed: &RoutingSnapshot,
    unread: &Unread,
    key: &ObjectKey,
    pin: &Pin,
    stored: Option<LiveSpec>,
) -> Spec {
    let (own, index) = (store.spec_to_commit(key), &store.model().index);
    let rejected = index.rejected(key);
    let is_unread = rejected.is_none()
        && unread.contains(key)
        && spec_stands_in(unread, key)
        && (own.is_none() || index.stands_in(key));
    let generation = |spec: Option<&[u8]>| Version::of(spec).generation();
    // This replica can have missed the last valid edit.
    let is_stale = || {
        stored
            .as_ref()
            .is_some_and(|stored| generation(stored.bytes.as_deref()) > generation(own.as_deref()))
    };
    let has_read_live = rejected.is_none() && !is_unread;
    // For an unread or invalid object, `own` can be the pinned spec, and not its last valid edit.
    if has_read_live || (own != committed_spec(committed, key) && !is_stale()) {
        return own;
    }
    let was_deleted = matches!(pin, Pin::Rollback { is_revived, .. } if *is_revived);
    let live: Spec = match stored {
        Some(stored) => stored.bytes.map(Arc::from),
        None if was_deleted && is_unread => None,
        None => own.clone(),
    };
    // An object that was created again has no earlier version.
    let uid = live
        .as_ref()
        .and_then(|live| decode_stored(key, live))
        .map(|object| object.meta().uid.clone());
    if rejected
        .and_then(|rejected| rejected.uid.as_ref())
        .zip(uid)
        .is_some_and(|(new, old)| *new != old)
    {
        return own;
    }
    if is_unread {
        store.set_unread(key);
    }
    live
}
