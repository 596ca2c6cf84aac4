//! The held objects of a leader. The module `versions` decides about them.

mod trials;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use api::{ObjectKey, TenantId, Timestamp};
use api_snapshot::hold::{Pin, RollbackResult};
use api_snapshot::{Fact, FactKey, Level};
use operator_objects::spec::Route;

pub(crate) use self::trials::{Canary, Trial};
use crate::batch_members::BatchMembers;

/// A stored spec; `None` if the object does not exist.
pub(crate) type Spec = Option<Arc<[u8]>>;

#[derive(Debug)]
pub(crate) struct Held {
    pub(crate) live: Spec,
    pub(crate) author: Option<String>,
    pub(crate) hold: Hold,
}

#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Hold {
    /// Other members of its batch are missing.
    Batch,
    /// It waits for the next trial of its tenant.
    Queued,
    /// The index has the live version, and one shard serves it.
    Trial,
    Pinned(Pin),
}

/// The state of a leader. Bound: one entry for each object.
#[derive(Debug, Default)]
pub(crate) struct Versions {
    pub(crate) held: BTreeMap<ObjectKey, Held>,
    /// A cache for held objects. Without it, each deletion would parse all of them.
    pub(crate) links: BTreeMap<ObjectKey, Links>,
    /// The fallbacks of the committed routes to which the next translation returns.
    pub(crate) fallbacks_to_restore: Vec<Arc<Route>>,
    pub(crate) batches: Batches,
    pub(crate) trials: trials::Trials,
    /// See `Planner::passed_stage`.
    pub(crate) passed: BTreeMap<ObjectKey, Arc<str>>,
    pub(crate) results: BTreeMap<ObjectKey, RollbackResult>,
    /// The Rollbacks that warn of their end.
    pub(crate) expiring: BTreeSet<ObjectKey>,
    /// Whether a Rollback may have changed or expired.
    pub(crate) has_changed_rollbacks: bool,
    /// Held objects whose restrictions may have changed.
    pub(crate) to_review: BTreeSet<ObjectKey>,
    /// The facts and the statuses for the next plan.
    pub(crate) facts: BTreeMap<FactKey, Option<Fact>>,
    pub(crate) statuses: BTreeSet<ObjectKey>,
    pub(crate) now: Duration,
    pub(crate) wall_time: Timestamp,
}

/// What connects a held object with deleted ones.
#[derive(Debug)]
pub(crate) struct Links {
    pub(crate) live_places: BTreeSet<String>,
    pub(crate) served_dependencies: Vec<ObjectKey>,
}

/// A version that the index gets.
pub(crate) struct Switch {
    pub(crate) key: ObjectKey,
    pub(crate) spec: Spec,
    pub(crate) author: Option<String>,
}

/// Another tenant can use the same id.
pub(crate) type BatchKey = (TenantId, String);

#[derive(Debug, Default)]
pub(crate) struct Batches {
    /// The ids in the live versions of held objects.
    pub(crate) held: BatchMembers,
    pub(crate) open: BTreeMap<BatchKey, Open>,
    /// When an object has last changed that may correct the mistake of a batch.
    pub(crate) inputs_changed_at: Duration,
    /// Those that may be complete.
    pub(crate) changed: BTreeSet<BatchKey>,
}

#[derive(Debug, Default, Clone, PartialEq)]
pub(crate) struct Open {
    pub(crate) changed_at: Duration,
    /// Why it waits; empty while members arrive.
    pub(crate) problem: String,
    pub(crate) is_overdue: bool,
    /// If the translation has found a mistake: the earliest time to look again.
    pub(crate) retry_at: Option<Duration>,
    pub(crate) checked_at: Duration,
}

impl Versions {
    pub(crate) fn object_above(&self, level: Level) -> Option<&ObjectKey> {
        self.held.keys().next().filter(|_| level < Level::HISTORY)
    }

    pub(crate) fn hold(&mut self, key: &ObjectKey, held: Held) {
        if let Hold::Pinned(pin) = &held.hold {
            self.facts
                .insert(FactKey::Pin(key.clone()), Some(Fact::Pin(pin.clone())));
        }
        if held.hold == Hold::Queued {
            self.trials.enqueue(key);
        }
        self.batches.held.set(key, held.live.as_deref());
        self.statuses.insert(key.clone());
        self.held.insert(key.clone(), held);
    }

    pub(crate) fn take(&mut self, key: &ObjectKey) -> Option<Held> {
        let held = self.held.remove(key)?;
        if matches!(held.hold, Hold::Pinned(_)) {
            self.facts.insert(FactKey::Pin(key.clone()), None);
        }
        self.links.remove(key);
        self.trials.dequeue(key);
        self.batches.held.set(key, None);
        self.statuses.insert(key.clone());
        Some(held)
    }

    pub(crate) fn release(&mut self, key: &ObjectKey) -> Option<Switch> {
        self.take(key).map(|held| Switch {
            key: key.clone(),
            spec: held.live,
            author: held.author,
        })
    }

    pub(crate) fn set_hold(&mut self, key: &ObjectKey, hold: Hold) {
        if let Some(held) = self.take(key) {
            self.hold(key, Held { hold, ..held });
        }
    }

    pub(crate) fn has(&self, key: &ObjectKey, hold: &Hold) -> bool {
        self.held.get(key).is_some_and(|held| held.hold == *hold)
    }
}
