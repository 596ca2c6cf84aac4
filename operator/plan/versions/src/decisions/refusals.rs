//! Reverts an object that a shard refuses, so that the other changes of its Gateway continue.

use std::sync::Arc;

use api::rollout::can_be_held;
use api::{GatewayKey, ObjectKey};
use api_snapshot::hold::Pin;
use api_snapshot::{GatewayEntryKey, RoutingSnapshot, encode};
use operator_objects::version::Version;

use super::selection::check_revision;
use super::{Held, Hold, Step, Switch};
use crate::versions::Versions;

impl Versions {
    /// Goes back to the version in the active revision, which the shards serve anyway. `None` if a trial reverts the object, or if the
    /// Gateway must stay blocked: without a restriction, later changes could open what it protects.
    pub fn revert_refused(
        &mut self,
        committed: &RoutingSnapshot,
        gateway: &GatewayKey,
        entry: &GatewayEntryKey,
        cause: &str,
    ) -> Option<Step> {
        let key = match entry {
            GatewayEntryKey::Rule(route, _) => route.object(),
            GatewayEntryKey::Policy(policy, _) => policy.clone(),
            _ => return None,
        };
        let key =
            Some(key.source()).filter(|key| can_be_held(key) && self.live_spec(key).is_some())?;
        let (chain, entry) = (committed.gateway(gateway)?, encode(entry));
        // A shard that cannot read an active entry must not take it from the others.
        if chain.tip_value(&entry) == chain.entries().value(&entry)
            || self.holds.trials.fail_for(&key, cause)
            || self.is_held(&key)
        {
            return None;
        }
        let tenant = self.index.tenant_of(&key.namespace);
        let is_own = |namespace: &str| self.index.tenant_of(namespace) == tenant;
        let revision = chain.active().max(committed.history().oldest(is_own)?);
        check_revision(committed, revision, is_own).ok()?;
        let earlier = committed.history().at(revision, is_own);
        let batch = self.specs.batches.id(&key);
        let mates = earlier.keys().copied().filter(|other| {
            **other != key
                && batch.is_some()
                && self.specs.batches.id(other) == batch
                && !self.is_held(other)
        });
        let switch = |key: &ObjectKey| Switch {
            key: key.clone(),
            spec: earlier.get(key).copied().flatten().map(Arc::from),
            author: None,
        };
        let switches = Vec::from_iter(mates.chain([&key]).map(switch));
        let is_served_unchanged =
            !earlier.contains_key(&key) && chain.entries().value(&entry).is_some();
        let earlier = switches
            .iter()
            .map(|one| (one.key.clone(), one.spec.clone()));
        if is_served_unchanged
            || !self
                .losses_with(committed, &earlier.collect(), None)
                .lines
                .is_empty()
        {
            return None;
        }
        for Switch { key, .. } in &switches {
            let live = self.live_spec(key);
            let pin = Pin::Reverted {
                digest: Version::of(live.as_deref()).digest(),
                cause: cause.to_owned(),
            };
            self.holds.hold(
                key,
                Held {
                    live,
                    author: None,
                    hold: Hold::Pinned(pin),
                },
            );
        }
        Some(self.step(committed, &switches, "refused object reverted"))
    }
}
