//! The version record of each object: the served generation, since when, why, and why a hold ended.
//!
//! Statuses, metrics and views read [`Records`], and never ask `Versions` about holds themselves.
//! A record is derived when it is read. Only the [`journal`] has state: the times, and the ends of
//! holds.

mod causes;
mod journal;

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

use api::condition::Reason;
use api::{ObjectKey, RouteKey, Timestamp};
use api_admin::rollout::StageReport;
use api_admin::version::{Cause, VersionCause, VersionRecord};
use api_snapshot::hold::VersionNote;
use api_snapshot::{RoutingSnapshot, encode};
use operator_objects::version::Version;
use operator_versions::Versions;

pub(crate) use self::journal::{Journal, Room};

/// How long an ended hold counts as recent, seconds.
const RECENT_SECONDS: i64 = 24 * 3600;

/// Read access to the version records of all objects.
pub struct Records<'a> {
    versions: &'a Versions,
    journal: &'a Journal,
    /// The objects whose files can no longer be parsed.
    in_broken_files: &'a BTreeSet<ObjectKey>,
    /// The Ingresses that wait for unread objects. Finding them costs O(Ingresses) while any waits.
    waiting_ingresses: OnceCell<BTreeSet<&'a ObjectKey>>,
}

/// The part of a record that describes a hold.
#[derive(Debug)]
pub struct HoldRecord {
    /// The version that is held back.
    pub newest: Version,
    /// The reason for the object's conditions.
    pub reason: Reason,
    /// Why it is held.
    pub cause: VersionCause,
}

/// The state of a resolved Rollback.
#[derive(Debug)]
pub struct RollbackRecord<'a> {
    /// The reason of its condition `Accepted`.
    pub reason: Reason,
    /// The message of that condition.
    pub message: String,
    /// Whether the operator has refused it.
    pub is_refused: bool,
    /// Whether it expires soon.
    pub is_expiring: bool,
    /// The objects that it pins now.
    pub pinned: Vec<&'a ObjectKey>,
    /// The last pin that the operator has had to end, and why.
    pub ended_pin: Option<&'a str>,
}

impl<'a> Records<'a> {
    pub(crate) fn new(
        versions: &'a Versions,
        journal: &'a Journal,
        in_broken_files: &'a BTreeSet<ObjectKey>,
    ) -> Self {
        Self {
            versions,
            journal,
            in_broken_files,
            waiting_ingresses: OnceCell::new(),
        }
    }

    /// Returns the record of an object, if an earlier version is served or a hold has ended.
    pub fn of(&self, committed: &RoutingSnapshot, key: &ObjectKey) -> Option<VersionRecord> {
        let (newest, hold) = self.hold(key).map(|hold| (hold.newest, hold.cause)).unzip();
        let others = Cause::ALL
            .into_iter()
            .filter(|cause| self.applies(*cause, committed, key));
        let others = others.filter_map(|cause| self.describe(cause, key));
        let causes: Vec<_> = hold.into_iter().chain(others).collect();
        let end_of_hold = self.end_of_hold(key).map(str::to_owned);
        if causes.is_empty() && end_of_hold.is_none() {
            return None;
        }
        let first = causes.first().map(|first| first.cause);
        let has = |cause| causes.iter().any(|found| found.cause == cause);
        let index = self.versions.index();
        let in_index = || index.copy_of(key).map(|object| object.meta().generation);
        let stored = Version::of(committed.specs().value(&encode(key)).as_deref());
        // The index has the newest version of an object in a stage, and of a route with a fallback.
        let served_generation = if has(Cause::Fallback) {
            let fallback = RouteKey::of(key).and_then(|route| index.fallback(&route));
            fallback.map(|route| route.meta.generation)
        } else if newest.is_some() || has(Cause::KeptRules) {
            Some(stored.generation())
        } else {
            in_index()
        };
        let newest_generation = match (index.rejected(key), &newest) {
            (Some(rejected), _) => Some(rejected.generation),
            (None, _) if self.is_unread(key) => None,
            (None, Some(newest)) => Some(newest.generation()),
            (None, None) => in_index(),
        };
        let since = self.journal.since(key, first);
        Some(VersionRecord {
            object: key.into(),
            is_served: newest.is_none() || stored.exists(),
            served_generation: served_generation.filter(|generation| *generation > 0),
            newest_generation: newest_generation.filter(|generation| *generation > 0),
            since_ms: since.map(|seconds| seconds.unsigned_abs() * 1000),
            causes,
            end_of_hold,
        })
    }

    /// Returns the hold of an object: a Rollback, a stage or a batch.
    pub fn hold(&self, key: &ObjectKey) -> Option<HoldRecord> {
        let (newest, notice) = self.versions.holds().notice(key)?;
        Some(HoldRecord {
            newest,
            reason: notice.reason,
            cause: VersionCause {
                cause: cause_of_hold(notice.reason)?,
                message: notice.message,
                is_problem: notice.is_problem,
                rollback: self.rollback_of(key).as_ref().map(Into::into),
            },
        })
    }

    /// Returns the Rollback that pins an object.
    pub fn rollback_of(&self, key: &ObjectKey) -> Option<ObjectKey> {
        self.versions.holds().rollback_of(key)
    }

    /// Returns why the last hold of an object has ended, until the object changes again.
    pub fn end_of_hold(&self, key: &ObjectKey) -> Option<&'a str> {
        self.versions.holds().end_of_hold(key).or_else(|| {
            let noted = match self.journal.note(key)? {
                VersionNote::HoldEnded { message, .. } => Some(message.as_str()),
                VersionNote::Earlier { .. } => None,
            };
            noted.filter(|_| !self.versions.holds().is_held(key))
        })
    }

    /// Returns the held objects, each with the reason of its conditions.
    pub fn held(&self) -> impl Iterator<Item = (&'a ObjectKey, Reason)> + use<'a> {
        self.versions.holds().held_objects()
    }

    /// Returns the selected objects that are served in an earlier version, each with its first
    /// cause. Cost: O(such objects + rejected objects + kept rules).
    pub fn earlier(
        &self,
        committed: &RoutingSnapshot,
        mut selects: impl FnMut(&ObjectKey) -> bool,
    ) -> BTreeMap<ObjectKey, Cause> {
        let mut found: BTreeMap<_, _> = self
            .held()
            .filter(|(key, _)| selects(key))
            .filter_map(|(key, reason)| Some((key.clone(), cause_of_hold(reason)?)))
            .collect();
        let is_new = |found: &BTreeMap<_, _>, key: &ObjectKey| {
            !self.versions.holds().is_held(key) && !found.contains_key(key)
        };
        for key in self.with_kept_rules(committed) {
            if is_new(&found, &key) && selects(&key) {
                found.insert(key, Cause::KeptRules);
            }
        }
        for key in self.other_candidates() {
            // To ask for the kept rules of each object would cost O(Gateways with kept rules).
            let applies =
                |cause: &Cause| *cause != Cause::KeptRules && self.applies(*cause, committed, &key);
            if is_new(&found, &key)
                && selects(&key)
                && let Some(cause) = Cause::ALL.into_iter().find(applies)
            {
                found.insert(key.into_owned(), cause);
            }
        }
        found
    }

    /// Returns the objects whose hold has ended in the last 24 hours, the latest first.
    pub fn recently_ended(&self, now: Timestamp) -> Vec<&'a ObjectKey> {
        let mut ended: Vec<_> = self
            .journal
            .ended()
            .map(|(key, at)| (std::cmp::Reverse(at.unwrap_or(now.0)), key))
            .filter(|(at, key)| {
                now.0 - at.0 <= RECENT_SECONDS && !self.versions.holds().is_held(key)
            })
            .collect();
        ended.sort();
        ended.into_iter().map(|(_, key)| key).collect()
    }

    /// Returns the running stages, and then the last results.
    pub fn stages(&self) -> impl Iterator<Item = &'a StageReport> + use<'a> {
        self.versions.holds().stage_reports()
    }

    /// Returns the state of a Rollback, or `None` until it is resolved. Cost: O(held objects).
    pub fn rollback(&self, key: &'a ObjectKey) -> Option<RollbackRecord<'a>> {
        self.rollback_with(key, self.versions.holds().pinned_by(key).collect())
    }

    /// Returns the states of those of these Rollbacks that are resolved. Cost: O(held objects).
    pub fn rollbacks(
        &self,
        keys: impl Iterator<Item = &'a ObjectKey>,
    ) -> Vec<(&'a ObjectKey, RollbackRecord<'a>)> {
        let mut pinned = BTreeMap::<_, Vec<_>>::new();
        for (key, _) in self.held() {
            if let Some(rollback) = self.rollback_of(key) {
                pinned.entry(rollback).or_default().push(key);
            }
        }
        keys.filter_map(|key| {
            let pinned = pinned.remove(key).unwrap_or_default();
            Some((key, self.rollback_with(key, pinned)?))
        })
        .collect()
    }

    fn rollback_with(
        &self,
        key: &ObjectKey,
        pinned: Vec<&'a ObjectKey>,
    ) -> Option<RollbackRecord<'a>> {
        let (notice, is_expiring) = self.versions.holds().rollback_notice(key)?;
        let ended_pin = self.versions.holds().ended_pin(key);
        let has_no_effect =
            notice.reason == Reason::Pinned && pinned.is_empty() && ended_pin.is_some();
        Some(RollbackRecord {
            reason: if has_no_effect {
                Reason::PinEnded
            } else {
                notice.reason
            },
            message: with_count(&notice.message, pinned.len()).unwrap_or(notice.message),
            is_refused: notice.is_problem,
            is_expiring,
            pinned,
            ended_pin,
        })
    }
}

fn cause_of_hold(reason: Reason) -> Option<Cause> {
    let mut causes = Cause::ALL.into_iter();
    causes.find(|cause| cause.hold_reason() == Some(reason))
}

/// Corrects the number of pinned objects in the result of a Rollback, if it has changed. Each
/// release stores that result as a text, with the number at the time of the selection.
fn with_count(result: &str, pinned: usize) -> Option<String> {
    let (revision, rest) = result
        .strip_prefix("objects pinned to revision ")?
        .split_once(": ")?;
    let (selected, rest) = rest.split_at(rest.find('.').unwrap_or(rest.len()));
    (selected.parse() != Ok(pinned)).then(|| {
        format!("objects pinned to revision {revision}: {pinned} (at first {selected}){rest}")
    })
}
