//! Releases the members of a batch together, when all have arrived.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use api::ObjectKey;
use api::rollout::{BATCH_ANNOTATION, BATCH_SIZE_ANNOTATION, can_be_held};
use api_snapshot::hold::Pin;
use operator_objects::version::Version;

use crate::context::Context;
use crate::holds::{BatchKey, Hold, Holds};
use crate::mistakes;
use crate::store::{Store, Switch};

/// Time without a new member after which a batch is a problem.
const OVERDUE_AFTER: Duration = Duration::from_secs(60);
/// Time without a new member after which the statuses of all members get the count.
const QUIET_AFTER: Duration = Duration::from_secs(1);
/// The longest pause between two translations of a batch with a mistake. The pause is a quarter of
/// the time since its last member.
const RETRY_MAX: Duration = Duration::from_secs(30);
/// Size of the specs of a batch. With their entries, they must fit into one revision.
const BYTES_MAX: usize = 16 * 1024 * 1024;

/// The batches that wait.
#[derive(Debug, Default)]
pub(crate) struct Batches {
    open: BTreeMap<BatchKey, OpenBatch>,
    /// The batches that may be complete.
    changed: BTreeSet<BatchKey>,
}

#[derive(Debug, Default)]
struct OpenBatch {
    /// When its last member has arrived.
    changed_at: Duration,
    /// Why it waits; `None` while members arrive.
    problem: Option<String>,
    is_overdue: bool,
    /// If the translation has found a mistake: the earliest time to look again.
    retry_at: Option<Duration>,
    checked_at: Duration,
}

impl Batches {
    /// Notes the arrival of a live version, before it is held.
    pub(crate) fn note_member(
        &mut self,
        context: Context<'_>,
        holds: &Holds,
        key: &ObjectKey,
        live: &Version,
    ) {
        let Some(id) = live.annotation(BATCH_ANNOTATION) else {
            return;
        };
        let batch = (context.tenant_of(key), id.to_owned());
        // An exact count for each of many members would take quadratic time.
        let others = holds.batches().of(id).len() + context.store.specs().batches().of(id).len();
        if size(live).is_some_and(|size| others + 1 >= size) {
            self.changed.insert(batch.clone());
        }
        let open = OpenBatch {
            changed_at: context.clock.now,
            ..OpenBatch::default()
        };
        self.open.insert(batch, open);
    }

    /// Why the batch of an object waits, and whether it has waited too long. `None` while its
    /// members arrive.
    pub(crate) fn problem(
        &self,
        store: &Store,
        holds: &Holds,
        key: &ObjectKey,
    ) -> Option<(&str, bool)> {
        let tenant = store.model().index.tenant_of(&key.namespace);
        let open = self.open.get(&(tenant, holds.batches().id(key)?.clone()))?;
        Some((open.problem.as_deref()?, open.is_overdue))
    }

    /// Marks the batches whose statuses are due. Cost: O(held objects).
    pub(crate) fn tick(
        &mut self,
        context: Context<'_>,
        holds: &Holds,
        inputs_changed_at: Duration,
    ) {
        // A namespace can get another tenant.
        for (key, held) in holds.all() {
            if held.hold == Hold::Batch
                && let Some(id) = holds.batches().id(key)
                && !self
                    .open
                    .contains_key(&(context.tenant_of(key), id.clone()))
            {
                self.note_member(context, holds, key, &held.version());
            }
        }
        let now = context.clock.now;
        let due = self.open.iter().filter(|((_, id), open)| {
            let may_be_corrected =
                open.retry_at.is_some_and(|at| at <= now) && open.checked_at <= inputs_changed_at;
            let pause = open.problem.as_ref().map_or(QUIET_AFTER, |_| OVERDUE_AFTER);
            let has_other_status = !open.is_overdue && now >= open.changed_at + pause;
            holds.batches().of(id).is_empty() || may_be_corrected || has_other_status
        });
        self.changed.extend(due.map(|(batch, _)| batch.clone()));
    }

    /// Queues the complete batches that need a stage, and releases the first one that needs none.
    pub(crate) fn release_next(
        &mut self,
        context: Context<'_>,
        holds: &mut Holds,
    ) -> Option<Vec<Switch>> {
        let now = context.clock.now;
        while let Some(batch) = self.changed.pop_first() {
            let changed_at = self.open.remove(&batch).unwrap_or_default().changed_at;
            let members = holds.members(context, &batch);
            let waiting = members.iter().filter(|key| holds.has(key, &Hold::Batch));
            let live: BTreeMap<_, _> = waiting
                .map(|key| (key, holds.live_version(context.store, key)))
                .collect();
            if live.is_empty() {
                continue;
            }
            let mut problem =
                incompleteness(context, holds, &members, live.values().map(size).collect());
            let mut retry_at = None;
            if problem.is_none()
                && let Some((_, mistake)) =
                    mistakes::new_in(context, holds, live.keys().copied()).pop_first()
            {
                problem = Some(mistakes::with_fix(&mistake));
                retry_at = Some(now + (now.saturating_sub(changed_at) / 4).min(RETRY_MAX));
            }
            if problem.is_some() {
                let open = OpenBatch {
                    changed_at,
                    problem,
                    is_overdue: now >= changed_at + OVERDUE_AFTER,
                    retry_at,
                    checked_at: now,
                };
                self.open.insert(batch, open);
                holds.changed_statuses().extend(live.into_keys().cloned());
                continue;
            }
            let needs_stage = live
                .iter()
                .any(|(key, live)| context.needs_stage(key, live, &context.committed_version(key)));
            if !needs_stage || live.values().any(Version::is_direct) {
                return Some(live.keys().filter_map(|key| holds.release(key)).collect());
            }
            live.keys()
                .for_each(|key| holds.set_hold(key, Hold::Queued));
        }
        None
    }

    /// Holds the members of a batch that waited when a backup was made, and returns them.
    /// Cost: O(specs).
    ///
    /// A backup can be days old, and does not list the batches. So a batch waits only if it is the
    /// tenant's only change since the backup.
    pub(crate) fn hold_members_of_backup(
        &mut self,
        context: Context<'_>,
        holds: &mut Holds,
    ) -> Vec<ObjectKey> {
        let keys = context.store.specs().uncommitted(context.committed);
        // A first start has no backup.
        let has_backup = context
            .committed
            .specs()
            .keys_that_differ(&Default::default())
            .next()
            .is_some();
        let mut changes = BTreeMap::<_, BTreeMap<_, _>>::new();
        for key in keys.filter(|key| has_backup && can_be_held(key) && !holds.contains(key)) {
            let new = holds.live_version(context.store, &key);
            let old = context.committed_version(&key);
            let id = new_id(&new, &old);
            if id.is_some() || !context.has_same_effect(&key, &old, &new) {
                let batch = id.map(str::to_owned).zip(size(&new));
                changes
                    .entry(context.tenant_of(&key))
                    .or_default()
                    .insert(key, (batch, new));
            }
        }
        let mut held = Vec::new();
        for (tenant, objects) in changes {
            let first = objects.values().next().and_then(|(batch, _)| batch.clone());
            let is_incomplete = first.as_ref().is_some_and(|(id, size)| {
                holds.members(context, &(tenant, id.clone())).len() < *size
            });
            if is_incomplete && objects.values().all(|(batch, _)| *batch == first) {
                for (key, (_, new)) in objects {
                    self.note_member(context, holds, &key, &new);
                    holds.hold(&key, context.store.spec_to_commit(&key), None, Hold::Batch);
                    held.push(key);
                }
            }
        }
        held
    }
}

/// The batch that a live version joins. A later edit of a member keeps its id, and does not wait.
pub(crate) fn new_id<'v>(live: &'v Version, served: &Version) -> Option<&'v str> {
    let id = live.annotation(BATCH_ANNOTATION);
    id.filter(|_| id != served.annotation(BATCH_ANNOTATION))
}

/// The objects that must wait for their batch again, because one object gets a new live version.
pub(crate) fn reopened_by(
    context: Context<'_>,
    holds: &Holds,
    key: &ObjectKey,
    live: &Version,
) -> BTreeSet<ObjectKey> {
    let is_reverted =
        |key: &ObjectKey| matches!(holds.of(key), Some(Hold::Pinned(Pin::Reverted { .. })));
    let old = holds.batches().id(key).map(String::as_str);
    let new = live.annotation(BATCH_ANNOTATION);
    match holds.of(key) {
        // If a member joins the next batch before its trial has ended, the others must not
        // continue without it.
        Some(Hold::Queued | Hold::Trial) if old.is_some() && new.is_some() && old != new => {
            holds.with_batch_mates(context, [key.clone()].into())
        }
        // The members are reverted together, so the correction of one gives all another trial.
        Some(Hold::Pinned(Pin::Reverted { digest, .. })) if live.digest() != *digest => {
            let batches = old
                .into_iter()
                .chain(new)
                .map(|id| (context.tenant_of(key), id.to_owned()));
            batches
                .flat_map(|batch| holds.members(context, &batch))
                .filter(is_reverted)
                .collect()
        }
        Some(_) | None => BTreeSet::new(),
    }
}

/// Why the members of a batch cannot be served yet. `sizes` has the size that each waiting one
/// states.
fn incompleteness(
    context: Context<'_>,
    holds: &Holds,
    members: &BTreeSet<ObjectKey>,
    sizes: BTreeSet<Option<usize>>,
) -> Option<String> {
    let [Some(size)] = sizes.into_iter().collect::<Vec<_>>()[..] else {
        return Some(format!(
            "give all its objects the same number in the annotation {BATCH_SIZE_ANNOTATION}"
        ));
    };
    if let Some(invalid) = members
        .iter()
        .find(|key| context.index.rejected(key).is_some())
    {
        return Some(format!("{invalid} is invalid; correct it"));
    }
    if let Some(pinned) = members.iter().find(|key| holds.is_pinned(key)) {
        return Some(format!("{pinned} is pinned or reverted; see its status"));
    }
    if members.len() < size {
        return Some(format!(
            "{} of {size} objects have arrived; apply the others, or correct {BATCH_SIZE_ANNOTATION}",
            members.len()
        ));
    }
    let bytes: usize = members
        .iter()
        .filter_map(|key| Some(holds.live_spec(context.store, key)?.len()))
        .sum();
    (bytes > BYTES_MAX)
        .then(|| format!("it has {bytes} bytes, and the maximum is {BYTES_MAX}; split it"))
}

fn size(member: &Version) -> Option<usize> {
    member
        .annotation(BATCH_SIZE_ANNOTATION)?
        .trim()
        .parse()
        .ok()
}
