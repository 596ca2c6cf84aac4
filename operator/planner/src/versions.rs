//! Decides which version of an object is served: its *live* one, which the source has read, or its committed spec.
//!
//! ```text
//!   event --admit--> index                        an object is *held* while its live version is not committed:
//!           `--> held: Batch --complete--> Queued --> Trial --passes--> committed
//!                                                       `--fails--> Pinned <-- a Rollback, a shard's refusal
//! ```
//!
//! **Invariants**
//! - The committed spec of a held object is the version that all shards serve, except the canary of a trial.
//! - Only pins are replicated. A new leader finds the other held objects by comparing the live versions with the committed ones.
//! - A deletion or a new restriction ends a hold. Followers hold nothing.
//!
//! See `operator/design/0026-held-versions.md`.

mod admission;
mod batches;
mod refusals;
mod report;
mod rollbacks;
mod selection;
mod trials;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use api::{ObjectKey, TenantId, Timestamp};
use api_snapshot::hold::{Pin, RollbackResult};
use api_snapshot::{
    ChangeNote, Epoch, Fact, FactKey, Level, Origin, RoutingSnapshot, decode, encode,
};
use operator_objects::spec::Event;
use operator_objects::version::Version;
use operator_scaling::ShardReports;

pub use self::report::Notice;
pub use self::selection::{Selection, check_revision, select};
use crate::delta;
use crate::plan::Change;
use crate::planner::Planner;
use crate::specs::decode_stored;

/// The description of the step that ends a trial without success.
pub const REVERTED: &str = "stage reverted";

/// A stored spec; `None` if the object does not exist.
type Spec = Option<Arc<[u8]>>;

#[derive(Debug)]
struct Held {
    live: Spec,
    author: Option<String>,
    hold: Hold,
}

#[derive(Debug, Clone, PartialEq)]
enum Hold {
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
    held: BTreeMap<ObjectKey, Held>,
    batches: batches::Batches,
    trials: trials::Trials,
    /// See [`Planner::passed_stage`].
    passed: BTreeMap<ObjectKey, Arc<str>>,
    results: BTreeMap<ObjectKey, RollbackResult>,
    /// The Rollbacks that warn of their end.
    expiring: BTreeSet<ObjectKey>,
    /// Whether a Rollback may have changed or expired.
    has_changed_rollbacks: bool,
    /// Held objects whose restrictions may have changed.
    to_review: BTreeSet<ObjectKey>,
    /// The facts and the statuses for the next plan.
    facts: BTreeMap<FactKey, Option<Fact>>,
    statuses: BTreeSet<ObjectKey>,
    now: Duration,
    wall_time: Timestamp,
}

/// A plan that no event has caused.
#[derive(Debug)]
pub struct Step {
    /// What to commit.
    pub change: Change,
    /// The objects that it changes.
    pub objects: Vec<ObjectKey>,
    /// For the first of them.
    pub notes: Vec<ChangeNote>,
    /// The Rollback that it resolves. Its status is not among those of the change.
    pub rollback: Option<ObjectKey>,
    /// The revision of a trial that will never reach the other shards.
    pub reverted: Option<api::Revision>,
    /// For the log.
    pub description: &'static str,
}

/// A version that the index gets.
struct Switch {
    key: ObjectKey,
    spec: Spec,
    author: Option<String>,
}

impl Versions {
    pub(crate) fn object_above(&self, level: Level) -> Option<&ObjectKey> {
        self.held.keys().next().filter(|_| level < Level::HISTORY)
    }

    fn hold(&mut self, key: &ObjectKey, held: Held) {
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

    fn take(&mut self, key: &ObjectKey) -> Option<Held> {
        let held = self.held.remove(key)?;
        if matches!(held.hold, Hold::Pinned(_)) {
            self.facts.insert(FactKey::Pin(key.clone()), None);
        }
        self.trials.dequeue(key);
        self.batches.held.set(key, None);
        self.statuses.insert(key.clone());
        Some(held)
    }

    fn release(&mut self, key: &ObjectKey) -> Option<Switch> {
        self.take(key).map(|held| Switch {
            key: key.clone(),
            spec: held.live,
            author: held.author,
        })
    }

    fn set_hold(&mut self, key: &ObjectKey, hold: Hold) {
        if let Some(held) = self.take(key) {
            self.hold(key, Held { hold, ..held });
        }
    }

    fn has(&self, key: &ObjectKey, hold: &Hold) -> bool {
        self.held.get(key).is_some_and(|held| held.hold == *hold)
    }
}

impl Planner {
    /// Judges the trials, and finds the batches and Rollbacks whose time has come. Call it each second, and then [`Planner::next_version_step`].
    pub fn check_versions(&mut self, now: Duration, wall_time: Timestamp, reports: &ShardReports) {
        self.set_version_clock(now, wall_time);
        self.versions.has_changed_rollbacks = true;
        self.count_batches();
        self.judge_trials(reports);
    }

    /// Sets the times for trials, batches and Rollbacks.
    pub fn set_version_clock(&mut self, now: Duration, wall_time: Timestamp) {
        (self.versions.now, self.versions.wall_time) = (now, wall_time);
    }

    /// The next plan for held objects. Commit each one before the next call. Without held objects, it costs O(1).
    pub fn next_version_step(&mut self, committed: &RoutingSnapshot) -> Option<Step> {
        if committed.level() < Level::HISTORY || committed.epoch() == Epoch::NONE {
            return None;
        }
        // What must not wait comes first.
        let steps = [
            Self::review_holds,
            Self::end_trial,
            Self::resume_rollouts,
            Self::resolve_rollbacks,
            Self::release_batches,
            Self::start_trial,
        ];
        steps
            .into_iter()
            .find_map(|step| step(self, committed))
            .or_else(|| {
                let has_rest =
                    !self.versions.statuses.is_empty() || !self.versions.facts.is_empty();
                has_rest.then(|| self.step(committed, &[], "pins changed"))
            })
    }

    /// Adds the facts and statuses of held objects to a plan, and the tenants for the history.
    pub(crate) fn with_pins(&mut self, committed: &RoutingSnapshot, mut change: Change) -> Change {
        let delta = &mut change.plan.delta;
        for (key, fact) in std::mem::take(&mut self.versions.facts) {
            match fact {
                Some(fact) => delta::put_fact(committed, &mut delta.facts, &key, &fact),
                None => delta::remove_fact(committed, &mut delta.facts, &key),
            }
        }
        if committed.level() >= Level::HISTORY && committed.epoch() != Epoch::NONE {
            for key in delta
                .specs
                .iter()
                .filter_map(|op| decode::<ObjectKey>("object key", &op.key).ok())
            {
                if let TenantId::Tenant(name) = self.index.tenant_of(&key.namespace) {
                    delta.origin.tenants.insert(key.namespace.to_string(), name);
                }
            }
        }
        change.statuses.append(&mut self.versions.statuses);
        change
    }

    fn step(
        &mut self,
        committed: &RoutingSnapshot,
        switches: &[Switch],
        description: &'static str,
    ) -> Step {
        let translated = self.translate(self.events_of(switches));
        for Switch { key, .. } in switches
            .iter()
            .filter(|one| self.versions.has(&one.key, &Hold::Trial))
        {
            self.specs.store(key, committed_spec(committed, key));
        }
        let changed = Vec::from_iter(switches.iter().filter(|one| {
            self.specs
                .desired()
                .differs(committed.specs(), &encode(&one.key))
        }));
        let note = |one: &&Switch| {
            let mark = match (committed_spec(committed, &one.key), &one.spec) {
                (None, _) => '+',
                (_, None) => '-',
                _ => '~',
            };
            ChangeNote {
                mark,
                author: one.author.clone(),
            }
        };
        Step {
            change: self.change(committed, translated),
            objects: changed.iter().map(|one| one.key.clone()).collect(),
            notes: changed.iter().take(Origin::OBJECTS_MAX).map(note).collect(),
            reverted: None,
            rollback: None,
            description,
        }
    }

    /// An object whose manifest is invalid stays rejected.
    fn events_of(&self, switches: &[Switch]) -> Vec<Event> {
        let events = switches.iter().flat_map(|Switch { key, spec, .. }| {
            [
                event_of(key, spec),
                self.index.rejected(key).cloned().map(Event::Reject),
            ]
        });
        events.flatten().collect()
    }
}

impl Step {
    /// Names the objects of a trial, whose committed specs stay as they are.
    fn list(&mut self, switches: &[Switch], author: &str) {
        self.objects = switches.iter().map(|one| one.key.clone()).collect();
        self.notes = vec![
            ChangeNote {
                mark: '~',
                author: Some(author.to_owned())
            };
            switches.len().min(Origin::OBJECTS_MAX)
        ];
    }
}

impl Switch {
    fn to_committed(committed: &RoutingSnapshot, key: &ObjectKey) -> Self {
        Self {
            key: key.clone(),
            spec: committed_spec(committed, key),
            author: None,
        }
    }
}

/// `None` if this release cannot read the spec.
fn event_of(key: &ObjectKey, spec: &Spec) -> Option<Event> {
    let Some(bytes) = spec else {
        return Some(Event::Delete(key.clone()));
    };
    let mut object = decode_stored(key, bytes)?;
    object.meta_mut().stored.0.clone_from(spec);
    Some(Event::Apply(object))
}

fn committed_spec(committed: &RoutingSnapshot, key: &ObjectKey) -> Spec {
    committed.specs().value(&encode(key)).map(Arc::from)
}

fn committed_version(committed: &RoutingSnapshot, key: &ObjectKey) -> Version {
    Version::of(committed.specs().value(&encode(key)).as_deref())
}
