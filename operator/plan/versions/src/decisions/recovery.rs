//! The held versions that a backup brings into a new history.

use std::collections::BTreeMap;

use api::rollout::{BATCH_ANNOTATION, can_be_held};
use api::{Kind, ObjectKey};
use api_snapshot::RoutingSnapshot;
use api_snapshot::hold::Pin;
use operator_objects::version::Version;

use super::batches::size;
use super::{Held, Hold, committed_version};
use crate::versions::Versions;

impl Versions {
    /// Holds the members of a batch that waited when the backup was made, and returns them. Cost: O(specs).
    ///
    /// A backup can be days old, and does not list the batches. So a batch waits only if it is the tenant's only change since the backup.
    pub(super) fn hold_batches_of_backup(&mut self, committed: &RoutingSnapshot) -> Vec<ObjectKey> {
        let (keys, saved) = (self.specs.uncommitted(committed), committed.specs());
        let mut changes = BTreeMap::<_, BTreeMap<_, _>>::new();
        // A first start has no backup.
        let has_backup = saved.keys_that_differ(&Default::default()).next().is_some();
        for key in keys.filter(|key| has_backup && can_be_held(key) && !self.is_held(key)) {
            let (new, old) = (
                Version::of(self.live_spec(&key).as_deref()),
                committed_version(committed, &key),
            );
            let id = new
                .annotation(BATCH_ANNOTATION)
                .filter(|id| Some(*id) != old.annotation(BATCH_ANNOTATION));
            if id.is_some() || !self.has_same_effect(&key, &old, &new) {
                let batch = id.map(str::to_owned).zip(size(&new));
                changes
                    .entry(self.index.tenant_of(&key.namespace))
                    .or_default()
                    .insert(key, (batch, new));
            }
        }
        let mut held = Vec::new();
        for (tenant, objects) in changes {
            let first = objects.values().next().and_then(|(batch, _)| batch.clone());
            let is_incomplete = first
                .as_ref()
                .is_some_and(|(id, size)| self.members(&(tenant, id.clone())).len() < *size);
            if is_incomplete && objects.values().all(|(batch, _)| *batch == first) {
                for (key, (_, new)) in objects {
                    self.note_batch_member(&key, &new);
                    self.holds.hold(
                        &key,
                        Held {
                            live: self.live_spec(&key),
                            author: None,
                            hold: Hold::Batch,
                        },
                    );
                    held.push(key);
                }
            }
        }
        held
    }

    /// Whether a pin from a backup still applies, and this history lacks it.
    pub fn lacks_pin(&self, key: &ObjectKey, pin: &Pin) -> bool {
        let applies = match pin {
            // It names a revision of the lost history, so this one has refused it.
            Pin::Rollback { name, .. } => {
                let notice = self.rollback_notice(&Kind::Rollback.object(&key.namespace, name));
                notice.is_some_and(|(notice, _)| notice.is_problem)
            }
            Pin::Reverted { digest, .. } => {
                Version::of(self.live_spec(key).as_deref()).digest() == *digest
            }
        };
        applies
            && !self
                .holds
                .held
                .get(key)
                .is_some_and(|held| matches!(held.hold, Hold::Pinned(_)))
    }
}
