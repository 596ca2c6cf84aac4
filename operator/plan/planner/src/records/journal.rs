//! The times of earlier versions and the ends of holds. From format level 5 they are facts, so they
//! survive a restart and a change of leader.
//!
//! The notes are committed apart from the changes, within about a second. So a direct change does
//! not pay for them, and a crash can lose the newest ones.

use std::collections::{BTreeMap, BTreeSet};

use api::{Name, ObjectKey, Timestamp};
use api_admin::version::Cause;
use api_snapshot::hold::VersionNote;
use api_snapshot::{Fact, FactKey, Level, Op, RoutingSnapshot, decode};
use operator_objects::abridge;
use operator_versions::{Versions, committed_fact};

use crate::delta;
use crate::plan::Plan;

/// Notes of each of the two kinds. Further earlier versions get no time, and further ends of holds
/// displace the oldest ones.
const NOTES_MAX: usize = 10_000;
/// The same for one namespace.
const NAMESPACE_NOTES_MAX: usize = 1000;
/// Notes in one commit. Raft's thread applies them in one step.
const COMMIT_NOTES_MAX: usize = 512;
const MESSAGE_BYTES_MAX: usize = 400;

/// The notes of a leader.
#[derive(Debug, Default)]
pub(crate) struct Journal {
    notes: BTreeMap<ObjectKey, VersionNote>,
    /// The objects whose committed notes may differ from `notes`.
    unsaved: BTreeSet<ObjectKey>,
    /// Whether this leader has looked at all earlier versions. Those that it finds in its first
    /// look can be of any age.
    has_looked: bool,
    dropped: usize,
}

/// Counts notes against the two bounds.
#[derive(Default)]
pub(crate) struct Room {
    total: usize,
    by_namespace: BTreeMap<Name, usize>,
    refused: usize,
}

impl Journal {
    /// Updates the times, and plans the notes that are not stored yet. `earlier` has the objects
    /// that `room` has admitted.
    pub(crate) fn update(
        &mut self,
        committed: &RoutingSnapshot,
        earlier: &BTreeMap<ObjectKey, Cause>,
        room: &Room,
        now: Timestamp,
    ) -> Plan {
        self.dropped = room.refused;
        self.note_earlier(earlier, now);
        self.settle_ends(now);
        self.plan(committed)
    }

    pub(crate) fn dropped(&self) -> usize {
        self.dropped
    }

    /// Reads the notes of the last leader. Cost: O(notes).
    pub(crate) fn restored(committed: &RoutingSnapshot) -> Self {
        let objects = committed.objects_with_version_notes().into_iter();
        let notes = objects.filter_map(|key| {
            match committed_fact(committed, &FactKey::VersionNote(key.clone()))? {
                Fact::VersionNote(note) => Some((key, note)),
                _ => None,
            }
        });
        Self {
            notes: notes.collect(),
            ..Self::default()
        }
    }

    /// Notes the holds that a plan ends, and forgets the ends of the objects that it changes again.
    /// A hold ends in the plan that has the newest spec of its object.
    pub(crate) fn note_plan(
        &mut self,
        versions: &Versions,
        specs: &[Op],
        statuses: &BTreeSet<ObjectKey>,
    ) {
        let has_ended = |key| versions.holds().end_of_hold(key).is_some();
        if self.notes.is_empty() && !statuses.iter().any(has_ended) {
            return;
        }
        for op in specs {
            let Ok(key) = decode::<ObjectKey>("object key", &op.key) else {
                continue;
            };
            if versions.holds().is_held(&key) {
                continue;
            }
            let cause = self.cause(&key);
            let message = versions
                .holds()
                .end_of_hold(&key)
                .or_else(|| cause.and_then(regular_end))
                .filter(|_| op.value.is_some());
            if let Some(message) = message {
                let message = abridge(message, MESSAGE_BYTES_MAX).into_owned();
                self.set(key, Some(VersionNote::HoldEnded { message, at: None }));
            } else if cause.is_none() && self.notes.contains_key(&key) {
                self.set(key, None);
            }
        }
    }

    pub(super) fn note(&self, key: &ObjectKey) -> Option<&VersionNote> {
        self.notes.get(key)
    }

    /// When `first` has begun, or without a cause, when the hold has ended.
    pub(super) fn since(&self, key: &ObjectKey, first: Option<Cause>) -> Option<i64> {
        let time = match self.notes.get(key)? {
            VersionNote::Earlier { since, .. } => *since,
            VersionNote::HoldEnded { at, .. } => *at,
        };
        time.filter(|_| self.cause(key) == first)
    }

    /// The objects whose hold has ended, each with the time.
    pub(super) fn ended(&self) -> impl Iterator<Item = (&ObjectKey, Option<i64>)> {
        self.notes.iter().filter_map(|(key, note)| match note {
            VersionNote::HoldEnded { at, .. } => Some((key, *at)),
            VersionNote::Earlier { .. } => None,
        })
    }

    fn cause(&self, key: &ObjectKey) -> Option<Cause> {
        match self.notes.get(key)? {
            VersionNote::Earlier { cause, .. } => {
                Cause::ALL.into_iter().find(|known| known.as_str() == cause)
            }
            VersionNote::HoldEnded { .. } => None,
        }
    }

    fn note_earlier(&mut self, earlier: &BTreeMap<ObjectKey, Cause>, now: Timestamp) {
        let over = self.notes.extract_if(.., |key, note| {
            matches!(note, VersionNote::Earlier { .. }) && !earlier.contains_key(key)
        });
        self.unsaved.extend(over.map(|(key, _)| key));
        for (key, cause) in earlier {
            if self.cause(key) != Some(*cause) {
                let is_new = self.has_looked || *cause == Cause::Unread;
                let note = VersionNote::Earlier {
                    cause: cause.as_str().to_owned(),
                    since: is_new.then_some(now.0),
                };
                self.set(key.clone(), Some(note));
            }
        }
        self.has_looked = true;
    }

    /// Gives the new ends of holds their time, and removes the oldest ones above the bounds.
    fn settle_ends(&mut self, now: Timestamp) {
        let mut has_new = false;
        for note in self.notes.values_mut() {
            if let VersionNote::HoldEnded { at: at @ None, .. } = note {
                *at = Some(now.0);
                has_new = true;
            }
        }
        if !has_new {
            return;
        }
        let mut ended: Vec<_> = self.ended().collect();
        ended.sort_by_key(|(_, at)| std::cmp::Reverse(*at));
        let mut room = Room::default();
        let oldest = ended.into_iter().filter(|(key, _)| !room.admit(key));
        for key in oldest.map(|(key, _)| key.clone()).collect::<Vec<_>>() {
            self.set(key, None);
        }
    }

    fn set(&mut self, key: ObjectKey, note: Option<VersionNote>) {
        match note {
            Some(note) => self.notes.insert(key.clone(), note),
            None => self.notes.remove(&key),
        };
        self.unsaved.insert(key);
    }

    fn plan(&mut self, committed: &RoutingSnapshot) -> Plan {
        let mut plan = Plan::default();
        if committed.level() < Level::VERSION_NOTES {
            self.unsaved.clear();
        }
        while plan.delta.facts.ops.len() < COMMIT_NOTES_MAX
            && let Some(key) = self.unsaved.pop_first()
        {
            let note = self.notes.get(&key).cloned();
            let key = FactKey::VersionNote(key);
            match note {
                Some(note) => plan.put(committed, &key, &Fact::VersionNote(note)),
                None => delta::remove_fact(committed, &mut plan.delta.facts, &key),
            }
        }
        plan
    }
}

impl Room {
    pub(crate) fn admit(&mut self, key: &ObjectKey) -> bool {
        if self.total < NOTES_MAX {
            let used = self.by_namespace.entry(key.namespace.clone()).or_default();
            if *used < NAMESPACE_NOTES_MAX {
                *used += 1;
                self.total += 1;
                return true;
            }
        }
        self.refused += 1;
        false
    }
}

/// Why a hold has ended, if neither the review nor the result of a stage has ended it.
fn regular_end(cause: Cause) -> Option<&'static str> {
    match cause {
        Cause::Pinned => Some("its Rollback has ended, or no longer selects it"),
        Cause::BatchIncomplete => Some("it no longer waits for a batch"),
        Cause::Reverted | Cause::Staged => Some("its newest version needs no stage"),
        Cause::KeptRules
        | Cause::LastCertificate
        | Cause::LastValid
        | Cause::Unread
        | Cause::Fallback
        | Cause::PreviousTargets => None,
    }
}

#[cfg(test)]
mod tests {
    use api::Kind;

    use super::*;

    #[test]
    fn the_ends_of_holds_displace_only_the_oldest_ones_of_their_namespace() {
        let mut journal = Journal::default();
        let mut end = |namespace: &str, number: usize| {
            let note = VersionNote::HoldEnded {
                message: String::new(),
                at: None,
            };
            let key = Kind::HttpRoute.object(namespace, &number.to_string());
            journal.set(key, Some(note));
            journal.settle_ends(Timestamp(number as i64));
        };
        end("quiet", 0);
        (1..=NAMESPACE_NOTES_MAX + 1).for_each(|number| end("busy", number));
        let has = |namespace, name| journal.note(&Kind::HttpRoute.object(namespace, name));
        let kept = [has("quiet", "0"), has("busy", "1"), has("busy", "2")];
        assert_eq!(kept.map(|note| note.is_some()), [true, false, true]);
        assert_eq!(journal.notes.len(), NAMESPACE_NOTES_MAX + 1);
    }
}
