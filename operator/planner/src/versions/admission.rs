//! Decides whether a live version is held.

use std::collections::BTreeSet;
use std::sync::Arc;

use api::mutation::Mutation;
use api::rollout::{BATCH_ANNOTATION, can_be_held};
use api::{Kind, ObjectKey};
use api_pool::rollback::RolloutMode;
use api_snapshot::hold::Pin;
use api_snapshot::{Epoch, Fact, FactKey, Level, RoutingSnapshot, decode, encode};
use operator_objects::Unread;
use operator_objects::spec::Event;
use operator_objects::version::{Restriction, Version, places, restrictions};

use super::{Held, Hold, Spec, Step, Switch, committed_spec, committed_version, event_of};
use crate::batch_members::may_be_member;
use crate::holds::Links;
use crate::planner::Planner;

impl Planner {
    /// Returns the events that take effect now, for [`Planner::translate`]. Only a leader calls it.
    pub fn admit(&mut self, committed: &RoutingSnapshot, events: Vec<Event>) -> Vec<Event> {
        let (mut admitted, mut deleted, mut with_new_filters) = (
            Vec::with_capacity(events.len()),
            BTreeSet::new(),
            BTreeSet::new(),
        );
        for event in events {
            let key = event.key();
            let (live, author) = match &event {
                Event::Apply(object) => (
                    object.meta().stored.0.clone(),
                    object
                        .meta()
                        .changed_by
                        .as_ref()
                        .map(|by| by.manager.clone()),
                ),
                _ => (None, None),
            };
            if matches!(event, Event::Delete(_)) {
                deleted.insert(key.clone());
            }
            if Kind::of(&key) != Some(Kind::EndpointSlice) {
                self.versions.batches.inputs_changed_at = self.versions.now;
            }
            match Kind::of(&key) {
                Some(Kind::Rollback) => {
                    self.versions.has_changed_rollbacks = true;
                }
                Some(Kind::ReferenceGrant | Kind::BackendTlsPolicy) => {
                    self.versions.trials.interrupt_users_of(&key.namespace);
                }
                _ if self.versions.held.is_empty() => {}
                Some(Kind::SecurityPolicy) => self
                    .versions
                    .to_review
                    .extend(Version::of(live.as_deref()).references("targetRefs", &key.namespace)),
                Some(Kind::RouteFilter)
                    if !self
                        .restrictions(&key, &Version::of(live.as_deref()))
                        .is_empty() =>
                {
                    with_new_filters.insert(key.namespace.clone());
                }
                _ => {}
            }
            // An object that is created again has no earlier version.
            let is_recreated = live.is_some() && deleted.remove(&key);
            let is_held = !matches!(event, Event::Reject(_))
                && !is_recreated
                && self.try_hold(committed, &key, live, author);
            if !is_held {
                admitted.push(event);
            } else if self.index.rejected(&key).is_some() {
                self.versions.trials.interrupt_for(&key);
                admitted.extend(event_of(&key, &committed_spec(committed, &key)));
            }
        }
        for namespace in with_new_filters {
            self.versions.to_review.extend(
                self.versions
                    .held
                    .keys()
                    .filter(|key| key.namespace == namespace)
                    .cloned(),
            );
        }
        let successors = self.release_successors(committed, &deleted);
        admitted.extend(self.events_of(&successors));
        admitted
    }

    /// Whether the committed spec of an object is served instead of its live version.
    pub fn is_held(&self, key: &ObjectKey) -> bool {
        self.versions.held.contains_key(key)
    }

    /// Holds a live version, or returns false if it must be served now.
    pub(super) fn try_hold(
        &mut self,
        committed: &RoutingSnapshot,
        key: &ObjectKey,
        live: Spec,
        author: Option<String>,
    ) -> bool {
        self.reopen_batch_if_left(key, live.as_deref());
        self.reopen_batch_if_corrected(key, live.as_deref());
        self.versions.passed.remove(key);
        let old = self.versions.take(key);
        let is_member = may_be_member(live.as_deref());
        let may_wait = can_be_held(key)
            && committed.level() >= Level::HISTORY
            && committed.epoch() != Epoch::NONE
            && (is_member || self.is_staged(&key.namespace))
            && !self.specs.is_omitted(key);
        if old.is_none() && !may_wait {
            return false;
        }
        let (new, served) = (
            Version::of(live.as_deref()),
            committed_version(committed, key),
        );
        let was_on_trial = old.as_ref().is_some_and(|old| old.hold == Hold::Trial);
        let hold = match old {
            Some(Held {
                hold: Hold::Pinned(pin),
                ..
            }) if self.keeps_pin(key, &pin, &new, &served) => Some(Hold::Pinned(pin)),
            _ if !may_wait || !new.exists() => None,
            _ if old.as_ref().is_none_or(|old| {
                old.hold != Hold::Queued && old.hold != Hold::Trial || old.live != live
            }) && self.waits_for_batch(key, &new, &served) =>
            {
                Some(Hold::Batch)
            }
            _ if !self.needs_trial(key, &new, &served) => None,
            Some(old) if was_on_trial && Version::of(old.live.as_deref()).is_like(&new) => {
                Some(Hold::Trial)
            }
            _ => Some(Hold::Queued),
        };
        if was_on_trial && hold != Some(Hold::Trial) {
            self.versions.trials.interrupt_for(key);
        }
        self.note_batch_member(key, &new);
        hold.map(|hold| self.versions.hold(key, Held { live, author, hold }))
            .is_some()
    }

    fn keeps_pin(&self, key: &ObjectKey, pin: &Pin, live: &Version, served: &Version) -> bool {
        match pin {
            Pin::Reverted { digest, .. } => live.digest() == *digest,
            Pin::Rollback {
                accepted,
                is_revived,
                ..
            } => {
                (live.exists() || *is_revived)
                    && self
                        .added_restrictions(key, live, served)
                        .iter()
                        .all(|one| accepted.contains(&one.digest()))
            }
        }
    }

    /// A later edit of a member keeps its id, and does not wait. A restriction that only moves to other paths waits with these paths.
    fn waits_for_batch(&self, key: &ObjectKey, live: &Version, served: &Version) -> bool {
        let id = live.annotation(BATCH_ANNOTATION);
        let kinds = |version| {
            BTreeSet::from_iter(
                self.restrictions(key, version)
                    .into_iter()
                    .map(|one| (one.name, one.settings)),
            )
        };
        let restricts_served_requests = || {
            let (is_policy, places) = (live.spec().get("targetRefs").is_some(), places(served));
            (served.exists() || is_policy) && !kinds(live).is_subset(&kinds(served))
                || self
                    .added_restrictions(key, live, served)
                    .iter()
                    .any(|one| places.contains(&one.place))
        };
        id.is_some()
            && id != served.annotation(BATCH_ANNOTATION)
            && !restricts_served_requests()
            && !Mutation::IgnoreBatch.is_active()
    }

    pub(super) fn needs_trial(&self, key: &ObjectKey, live: &Version, served: &Version) -> bool {
        let can_be_tried = match Kind::of(key) {
            // Its settings are facts, which all shards get at once.
            Some(Kind::BackendPolicy) => false,
            // A new one has no effect before a route names it.
            Some(Kind::RouteFilter) => served.exists(),
            _ => true,
        };
        // Tools such as Argo Rollouts shift weights, and judge each step themselves.
        can_be_tried
            && self.is_staged(&key.namespace)
            && !live.is_owned_by_flagger()
            && !live.differs_only_in_weights(served)
            && !self.is_urgent(key, live, served)
    }

    pub(super) fn is_urgent(&self, key: &ObjectKey, live: &Version, served: &Version) -> bool {
        live.is_direct() || !self.added_restrictions(key, live, served).is_empty()
    }

    fn is_staged(&self, namespace: &str) -> bool {
        let mut tenants = self
            .index
            .tenants_selecting(namespace)
            .take(1)
            .chain([api_pool::DEFAULT_TENANT]);
        let own = tenants.find_map(|name| self.index.tenant(name)?.spec.rollout);
        own.or(self.sizing().map(|pool| pool.rollout)) == Some(RolloutMode::Staged)
    }

    pub(super) fn added_restrictions(
        &self,
        key: &ObjectKey,
        live: &Version,
        served: &Version,
    ) -> BTreeSet<Restriction> {
        let all = self.restrictions(key, live);
        if all.is_empty() {
            all
        } else {
            &all - &self.restrictions(key, served)
        }
    }

    fn restrictions(&self, key: &ObjectKey, version: &Version) -> BTreeSet<Restriction> {
        let policies = Vec::from_iter(self.index.policies_of(Kind::SecurityPolicy, key.clone()));
        restrictions(key, version, &policies, |other| {
            Version::of(self.live_spec(other).as_deref())
        })
    }

    pub(super) fn live_spec(&self, key: &ObjectKey) -> Spec {
        match self.versions.held.get(key) {
            Some(held) => held.live.clone(),
            None => self.specs.desired().value(&encode(key)).map(Arc::from),
        }
    }

    /// A deletion is never staged. So the changes that replace a deleted route, backend or filter cannot wait either.
    fn release_successors(
        &mut self,
        committed: &RoutingSnapshot,
        deleted: &BTreeSet<ObjectKey>,
    ) -> Vec<Switch> {
        if self.versions.held.is_empty() || deleted.is_empty() {
            return Vec::new();
        }
        let is_needed = |key: &&ObjectKey| {
            can_be_held(key)
                || matches!(
                    Kind::of(key),
                    Some(Kind::Service | Kind::XBackend | Kind::Gateway | Kind::ListenerSet)
                )
        };
        let namespaces =
            BTreeSet::from_iter(deleted.iter().filter(is_needed).map(|key| &key.namespace));
        let vacated = BTreeSet::from_iter(
            deleted
                .iter()
                .filter(|key| can_be_held(key))
                .flat_map(|key| places(&committed_version(committed, key))),
        );
        let mut successors = BTreeSet::new();
        for (key, held) in &self.versions.held {
            if !matches!(held.hold, Hold::Queued | Hold::Trial)
                || !namespaces.contains(&key.namespace)
            {
                continue;
            }
            let links = self.versions.links.entry(key.clone()).or_insert_with(|| {
                let served = committed_version(committed, key);
                Links {
                    live_places: places(&Version::of(held.live.as_deref())),
                    served_dependencies: [
                        served.dependencies(&key.namespace),
                        served.references("parentRefs", &key.namespace),
                    ]
                    .concat(),
                }
            });
            if !links.live_places.is_disjoint(&vacated)
                || links
                    .served_dependencies
                    .iter()
                    .any(|one| deleted.contains(one))
            {
                successors.insert(key.clone());
            }
        }
        let keys = self.with_batch_mates(successors);
        keys.iter()
            .for_each(|key| self.versions.trials.interrupt_for(key));
        keys.iter()
            .filter_map(|key| self.versions.release(key))
            .collect()
    }

    /// Ends the holds that would keep a new SecurityPolicy or RouteFilter from some requests.
    pub(super) fn review_holds(&mut self, committed: &RoutingSnapshot) -> Option<Step> {
        let mut keys = std::mem::take(&mut self.versions.to_review);
        keys.retain(|key| {
            self.versions.held.get(key).is_some_and(|held| {
                let (live, served) = (
                    Version::of(held.live.as_deref()),
                    committed_version(committed, key),
                );
                match &held.hold {
                    Hold::Pinned(pin) => !self.keeps_pin(key, pin, &live, &served),
                    Hold::Batch => !self.waits_for_batch(key, &live, &served),
                    Hold::Queued | Hold::Trial => self.is_urgent(key, &live, &served),
                }
            })
        });
        let keys = self.with_batch_mates(keys);
        keys.iter()
            .for_each(|key| self.versions.trials.interrupt_for(key));
        let switches = Vec::from_iter(keys.iter().filter_map(|key| self.versions.release(key)));
        (!switches.is_empty()).then(|| self.step(committed, &switches, "restrictions added"))
    }

    /// Gives the index all live versions, as on a follower.
    pub(crate) fn forget_holds(&mut self) {
        let old = std::mem::take(&mut self.versions);
        self.set_version_clock(old.now, old.wall_time);
        self.versions.trials.inherit_results(old.trials);
        let switches = Vec::from_iter(old.held.into_iter().map(|(key, held)| Switch {
            key,
            spec: held.live,
            author: None,
        }));
        self.switch_without_plan(&switches);
    }

    /// Holds the pinned objects, and those whose changes the last leader has not committed. Cost: O(facts + specs).
    pub(crate) fn restore_holds(&mut self, committed: &RoutingSnapshot, unread: &Unread) {
        for (key, value) in committed.facts().iter() {
            let Ok(key @ (FactKey::Pin(_) | FactKey::Rollback(_) | FactKey::Stage(_))) =
                decode("fact key", key)
            else {
                continue;
            };
            match (key, decode("fact", value)) {
                (FactKey::Pin(key), Ok(Fact::Pin(pin))) if !Mutation::ForgetPins.is_active() => {
                    self.versions.hold(
                        &key,
                        Held {
                            live: self.live_spec(&key),
                            author: None,
                            hold: Hold::Pinned(pin),
                        },
                    );
                }
                (FactKey::Rollback(key), Ok(Fact::Rollback(result))) => {
                    drop(self.versions.results.insert(key, result));
                }
                (FactKey::Stage(gateway), Ok(Fact::Stage(stage))) => {
                    self.versions
                        .trials
                        .interrupted
                        .insert(gateway.clone(), stage.canary);
                    self.versions.trials.stages.insert(gateway, stage);
                }
                _ => {}
            }
        }
        let mut keys = BTreeSet::from_iter(self.versions.held.keys().cloned());
        if committed.level() >= Level::HISTORY && committed.epoch() != Epoch::NONE {
            let (live, served) = (self.specs.desired(), committed.specs());
            keys.extend(
                live.keys_that_differ(served)
                    .chain(served.keys_that_differ(live))
                    .filter_map(|key| decode::<ObjectKey>("object key", key).ok()),
            );
        }
        // The committed spec stands in for a live version that is unread or invalid. That must not end a pin.
        keys.retain(|key| {
            self.specs
                .desired()
                .differs(committed.specs(), &encode(key))
                || !unread.contains(key) && self.index.rejected(key).is_none()
        });
        let deleted = BTreeSet::from_iter(
            keys.iter()
                .filter(|key| self.live_spec(key).is_none() && !self.is_held(key))
                .cloned(),
        );
        keys.retain(|key| self.try_hold(committed, key, self.live_spec(key), None));
        self.release_successors(committed, &deleted);
        let switches = Vec::from_iter(
            keys.iter()
                .filter(|key| self.is_held(key))
                .map(|key| Switch::to_committed(committed, key)),
        );
        self.switch_without_plan(&switches);
        self.versions
            .statuses
            .extend(self.index.rollbacks().keys().cloned());
        self.versions.has_changed_rollbacks = true;
    }

    /// The caller compares all objects with the committed state next, or follows.
    fn switch_without_plan(&mut self, switches: &[Switch]) {
        match self.events_of(switches) {
            events if events.is_empty() => {}
            events if self.is_translated => drop(self.translate(events)),
            events => self.load(events),
        }
    }
}
