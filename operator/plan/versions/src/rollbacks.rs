//! The results of the Rollbacks, and what each one selects.

mod selection;
mod targets;

use std::collections::{BTreeMap, BTreeSet};

use api::{Kind, ObjectKey, Revision};
use api_snapshot::hold::{RollbackResult, digest};
use api_snapshot::{Fact, FactKey};
use operator_objects::spec::Rollback;

pub use self::selection::{Selection, check_revision};
use crate::context::{Clock, Context};
use crate::holds::Holds;
use crate::review::Comparer;

/// A Rollback warns this long before it expires, seconds.
const WARNING_SECONDS: i64 = 15 * 60;
/// Restrictions and notes in a status.
const LISTED_MAX: usize = 10;

/// The decisions of a leader about the Rollbacks.
#[derive(Debug, Default)]
pub(crate) struct Rollbacks {
    /// A copy of the facts.
    results: BTreeMap<ObjectKey, RollbackResult>,
    /// The Rollbacks that warn of their end.
    expiring: BTreeSet<ObjectKey>,
    /// Whether a Rollback may have changed or expired.
    may_have_changed: bool,
}

impl Rollbacks {
    /// The last result, which can belong to an earlier spec of the Rollback.
    pub(crate) fn result(&self, key: &ObjectKey) -> Option<&RollbackResult> {
        self.results.get(key)
    }

    /// The result for the current spec of a Rollback; `None` until it is resolved.
    pub(crate) fn current_result(
        &self,
        clock: Clock,
        key: &ObjectKey,
        rollback: &Rollback,
    ) -> Option<&RollbackResult> {
        self.result(key)
            .filter(|result| result.digest == digest_of(clock, rollback))
    }

    pub(crate) fn is_expiring(&self, key: &ObjectKey) -> bool {
        self.expiring.contains(key)
    }

    pub(crate) fn restore(&mut self, key: ObjectKey, result: RollbackResult) {
        self.results.insert(key, result);
    }

    pub(crate) fn check_again(&mut self) {
        self.may_have_changed = true;
    }

    /// A Rollback that has changed, the deleted ones last: an object passes from one to another
    /// without its live version.
    pub(crate) fn next_changed(
        &mut self,
        context: Context<'_>,
        holds: &mut Holds,
    ) -> Option<ObjectKey> {
        if !self.may_have_changed {
            return None;
        }
        let (all, clock) = (context.index.rollbacks(), context.clock);
        let expiring = all
            .iter()
            .filter(|(_, rollback)| (1..=WARNING_SECONDS).contains(&seconds_left(clock, rollback)));
        let expiring: BTreeSet<_> = expiring.map(|(key, _)| key.clone()).collect();
        holds
            .changed_statuses()
            .extend(expiring.symmetric_difference(&self.expiring).cloned());
        self.expiring = expiring;
        let changed = all
            .iter()
            .filter(|(key, rollback)| self.current_result(clock, key, rollback).is_none());
        let oldest = changed.min_by_key(|(_, rollback)| rollback.meta.created_at);
        let deleted = || self.results.keys().find(|key| !all.contains_key(key));
        let next = oldest.map(|(key, _)| key).or_else(deleted).cloned();
        self.may_have_changed = next.is_some();
        next
    }

    /// Records the result of a Rollback, or with `None` its deletion.
    pub(crate) fn set_result(
        &mut self,
        holds: &mut Holds,
        key: &ObjectKey,
        result: Option<RollbackResult>,
    ) {
        holds.set_fact(
            FactKey::Rollback(key.clone()),
            result.clone().map(Fact::Rollback),
        );
        match result {
            Some(result) => self.results.insert(key.clone(), result),
            None => self.results.remove(key),
        };
    }
}

/// Resolves a Rollback. It has no selection if it is refused.
pub(crate) fn resolve(
    comparer: Comparer<'_>,
    rollback: &Rollback,
) -> (RollbackResult, Option<Selection>) {
    let (message, selection) = match select(comparer, rollback) {
        Ok(selection) => (summary(&selection, rollback), Some(selection)),
        Err(message) => (message, None),
    };
    let result = RollbackResult {
        digest: digest_of(comparer.context.clock, rollback),
        is_refused: selection.is_none(),
        message,
        ended_pin: None,
    };
    (result, selection)
}

pub(crate) fn seconds_left(clock: Clock, rollback: &Rollback) -> i64 {
    rollback
        .spec
        .until
        .as_ref()
        .map_or(i64::MAX, |until| until.0.as_second() - clock.wall_time.0)
}

/// A later `until` selects nothing again, unless the Rollback has expired.
fn digest_of(clock: Clock, rollback @ Rollback { meta, spec }: &Rollback) -> u64 {
    digest(
        serde_json::json!([
            meta.uid,
            spec.revision,
            spec.epoch,
            spec.targets,
            spec.force,
            seconds_left(clock, rollback) > 0
        ])
        .to_string(),
    )
}

fn select(
    comparer: Comparer<'_>,
    rollback @ Rollback { meta, spec }: &Rollback,
) -> Result<Selection, String> {
    let Context {
        committed, clock, ..
    } = comparer.context;
    if seconds_left(clock, rollback) <= 0 {
        return Ok(Selection::default());
    }
    if spec.epoch != committed.epoch().to_string() {
        return Err(format!(
            "spec.epoch: revision {} is from another history than the current one, {}; choose one from `shardway revisions`",
            spec.revision,
            committed.epoch()
        ));
    }
    let targets = spec.targets.iter().map(|target| {
        let kind = Kind::by_any_name(&target.kind)
            .ok_or_else(|| format!("spec.targets: unknown kind {:?}", target.kind))?;
        // Only a Gateway can be in another namespace than the Rollback.
        let namespace = target.namespace.as_ref().filter(|_| kind == Kind::Gateway);
        Ok(kind.object(namespace.unwrap_or(&meta.namespace), &target.name))
    });
    let targets = targets.collect::<Result<Vec<_>, String>>()?;
    let revision = Revision(spec.revision.unsigned_abs());
    let selection = Selection::of(
        comparer,
        revision,
        |namespace| namespace == meta.namespace,
        &targets,
    )
    .map_err(|error| format!("spec.revision: {error}"))?;
    if !selection.lost.is_empty() && !spec.force {
        return Err(format!(
            "spec.force: set it to accept the loss of these restrictions: {}",
            list(&selection.lost)
        ));
    }
    if !selection.unserved.is_empty() && !spec.force {
        return Err(format!(
            "{}. Or set spec.force to accept that",
            list(&selection.unserved)
        ));
    }
    Ok(selection)
}

fn summary(selection: &Selection, rollback: &Rollback) -> String {
    let mut parts = vec![format!(
        "objects pinned to revision {}: {}",
        rollback.spec.revision,
        selection.earlier.len()
    )];
    parts.extend(
        (!selection.lost.is_empty())
            .then(|| format!("Lost restrictions: {}", list(&selection.lost))),
    );
    parts.extend((!selection.notes.is_empty()).then(|| list(&selection.notes)));
    parts.join(". ")
}

fn list(lines: &[String]) -> String {
    let more = lines.len().saturating_sub(LISTED_MAX);
    let listed = lines
        .iter()
        .take(LISTED_MAX)
        .map(|line| operator_objects::abridge(line, 300).into_owned());
    listed
        .chain((more > 0).then(|| format!("and {more} more")))
        .collect::<Vec<_>>()
        .join("; ")
}
