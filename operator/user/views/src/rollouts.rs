//! Differences between revisions, the preview of a rollback, and the held objects.

use std::collections::BTreeSet;

use api::{ObjectKey, Revision, Timestamp};
use api_admin::rollout::{
    HeldObject, LISTED_MAX, ObjectDiff, RevisionDiff, RollbackPlan, Rollouts,
};
use api_admin::version::VersionRecord;
use api_admin::{Action, Scope};
use api_snapshot::{RoutingSnapshot, encode};
use operator_objects::version::{Version, difference};
use operator_versions::check_revision;

use crate::inspector::{Busy, Inspector};

/// Cost: O(changes since the earlier revision).
///
/// # Errors
/// If the history lacks a revision.
pub fn revision_diff(
    snapshot: &RoutingSnapshot,
    scope: &Scope,
    from: Revision,
    to: Revision,
) -> Result<RevisionDiff, String> {
    let is_visible = |namespace: &str| scope.contains(namespace);
    let at = |revision| {
        check_revision(snapshot, revision, is_visible)
            .map(|()| snapshot.history().at(revision, is_visible))
    };
    let sides = [at(from)?, at(to)?];
    let keys = BTreeSet::from_iter(sides.iter().flat_map(|side| side.keys().copied()));
    Ok(diff_of(keys.into_iter().map(|key| {
        (
            key,
            sides.each_ref().map(|side| {
                side.get(key)
                    .map_or_else(|| served(snapshot, key), |spec| Version::of(*spec))
            }),
        )
    })))
}

/// The manifest of an object as it was served at a revision.
///
/// # Errors
/// If the history lacks the revision or the object.
pub fn manifest_at(
    snapshot: &RoutingSnapshot,
    scope: &Scope,
    key: &ObjectKey,
    revision: Revision,
) -> Result<serde_json::Value, String> {
    if !api_snapshot::spec_history::SpecHistory::records(key) {
        return Err(format!(
            "the history has no objects of the kind {}",
            key.kind
        ));
    }
    let is_visible = |namespace: &str| namespace == key.namespace && scope.contains(namespace);
    check_revision(snapshot, revision, is_visible)?;
    let spec = match snapshot.history().at(revision, is_visible).get(key) {
        Some(earlier) => earlier.map(<[u8]>::to_vec),
        None => snapshot
            .specs()
            .value(&encode(key))
            .filter(|_| is_visible(&key.namespace))
            .map(|spec| spec.to_vec()),
    };
    let (document, _) = spec
        .and_then(|spec| operator_objects::stored::document(key, &spec))
        .ok_or_else(|| format!("{key} did not exist at revision {revision}; check the namespace. `shardway diff {revision}` lists the objects that have changed since"))?;
    let mut manifest = document.object;
    if let Some(metadata) = manifest["metadata"].as_object_mut() {
        // An API server refuses the uid of a deleted object, and only the rest of its batch would complete a member.
        metadata.retain(|field, _| {
            !["uid", "creationTimestamp", "ownerReferences"].contains(&field.as_str())
        });
        metadata.insert("namespace".into(), key.namespace.as_str().into());
        if let Some(annotations) = metadata
            .get_mut("annotations")
            .and_then(serde_json::Value::as_object_mut)
        {
            annotations.retain(|name, _| {
                ![
                    api::rollout::BATCH_ANNOTATION,
                    api::rollout::BATCH_SIZE_ANNOTATION,
                ]
                .contains(&name.as_str())
            });
        }
    }
    Ok(manifest)
}

pub(crate) fn served(snapshot: &RoutingSnapshot, key: &ObjectKey) -> Version {
    Version::of(snapshot.specs().value(&encode(key)).as_deref())
}

fn diff_of<'a>(versions: impl Iterator<Item = (&'a ObjectKey, [Version; 2])>) -> RevisionDiff {
    let mut changed = versions.filter(|(_, [old, new])| !old.is_like_with_labels(new));
    let objects = Vec::from_iter(
        changed
            .by_ref()
            .take(LISTED_MAX)
            .map(|(key, [old, new])| object_diff(key, &old, &new)),
    );
    RevisionDiff {
        total: objects.len() + changed.count(),
        objects,
    }
}

fn object_diff(key: &ObjectKey, old: &Version, new: &Version) -> ObjectDiff {
    let action = match (old.exists(), new.exists()) {
        (false, _) => Action::Created,
        (_, false) => Action::Deleted,
        _ => Action::Changed,
    };
    ObjectDiff {
        object: key.into(),
        action,
        lines: difference(old, new),
    }
}

impl Inspector {
    /// `tenant` is the name of a Tenant, or of a namespace without one. The inner error says why the history lacks the revision.
    ///
    /// # Errors
    /// [`Busy`].
    pub fn rollback_plan(
        &self,
        scope: &Scope,
        revision: Revision,
        tenant: Option<String>,
        targets: Vec<ObjectKey>,
    ) -> Result<Result<RollbackPlan, String>, Busy> {
        let scope = scope.clone();
        let (snapshot, selection) = self.inspect(move |objects| {
            let index = objects.index();
            let tenant = tenant.map(|name| {
                if index.tenant(&name).is_some() {
                    api::TenantId::Tenant(name)
                } else {
                    api::TenantId::Namespace(name)
                }
            });
            let selects = |namespace: &str| {
                scope.contains(namespace)
                    && tenant
                        .as_ref()
                        .is_none_or(|tenant| index.tenant_of(namespace) == *tenant)
            };
            (
                objects.snapshot.clone(),
                objects.planner.versions().select_rollback(
                    objects.snapshot,
                    revision,
                    selects,
                    &targets,
                ),
            )
        })?;
        Ok(selection.map(|selection| {
            let listed = selection
                .earlier
                .iter()
                .take(LISTED_MAX)
                .map(|(key, spec)| (key, [served(&snapshot, key), Version::of(spec.as_deref())]));
            let mut diff = diff_of(listed);
            diff.total += selection.earlier.len().saturating_sub(LISTED_MAX);
            RollbackPlan {
                epoch: snapshot.epoch().to_string(),
                namespaces: Vec::from_iter(BTreeSet::from_iter(
                    selection
                        .earlier
                        .keys()
                        .map(|key| key.namespace.to_string()),
                )),
                diff,
                lost: selection
                    .lost
                    .iter()
                    .take(LISTED_MAX)
                    .cloned()
                    .chain(
                        (selection.lost.len() > LISTED_MAX)
                            .then(|| format!("and {} more", selection.lost.len() - LISTED_MAX)),
                    )
                    .collect(),
                notes: selection.notes.into_iter().take(LISTED_MAX).collect(),
            }
        }))
    }

    /// From the served to the newest version of a held object, or of all objects that a Rollback pins. Cost: O(held objects).
    ///
    /// # Errors
    /// [`Busy`].
    pub fn held_diff(&self, scope: &Scope, subject: ObjectKey) -> Result<RevisionDiff, Busy> {
        let scope = scope.only(&subject.namespace);
        let (snapshot, newest, total) = self.inspect(move |objects| {
            let records = objects.planner.records();
            let held = records.held().map(|(key, _)| key).filter(|key| {
                scope.contains(&key.namespace)
                    && (**key == subject || records.rollback_of(key).as_ref() == Some(&subject))
            });
            let held = Vec::from_iter(held);
            let listed = held.iter().take(LISTED_MAX);
            let newest = listed.filter_map(|key| Some(((*key).clone(), records.hold(key)?.newest)));
            (objects.snapshot.clone(), Vec::from_iter(newest), held.len())
        })?;
        let (keys, newest): (Vec<_>, Vec<_>) = newest.into_iter().unzip();
        let versions = keys.iter().zip(newest);
        let mut diff = diff_of(versions.map(|(key, new)| (key, [served(&snapshot, key), new])));
        diff.total += total.saturating_sub(LISTED_MAX);
        Ok(diff)
    }

    /// Returns the records of those of these objects that have one.
    ///
    /// # Errors
    /// [`Busy`].
    pub fn version_records(
        &self,
        scope: &Scope,
        mut keys: Vec<ObjectKey>,
    ) -> Result<Vec<VersionRecord>, Busy> {
        keys.retain(|key| scope.contains(&key.namespace));
        self.inspect(move |objects| {
            let records = objects.planner.records();
            keys.iter()
                .filter_map(|key| records.of(objects.snapshot, key))
                .collect()
        })
    }

    /// Cost: O(objects with a record).
    ///
    /// # Errors
    /// [`Busy`].
    pub fn rollouts(&self, scope: &Scope, now: Timestamp) -> Result<Rollouts, Busy> {
        let scope = scope.clone();
        self.inspect(move |objects| {
            let (records, snapshot) = (objects.planner.records(), objects.snapshot);
            let is_visible = |key: &&ObjectKey| scope.contains(&key.namespace);
            let record = |key| records.of(snapshot, key);
            let held = || records.held().map(|(key, _)| key).filter(is_visible);
            let held_rows = held().take(LISTED_MAX).filter_map(|key| {
                let hold = records.hold(key)?;
                Some(HeldObject {
                    object: key.into(),
                    reason: hold.reason.to_string(),
                    message: hold.cause.message,
                })
            });
            // The message of a stage can name any of its objects.
            let stages = records.stages().filter(|stage| {
                stage
                    .objects
                    .iter()
                    .all(|one| scope.contains(&one.namespace))
            });
            let rollbacks = objects.index().rollbacks().keys().filter(is_visible);
            let rollbacks = records.rollbacks(rollbacks.take(LISTED_MAX)).into_iter();
            let rollbacks = rollbacks.map(|(key, rollback)| HeldObject {
                object: key.into(),
                reason: rollback.reason.to_string(),
                message: rollback.message,
            });
            let earlier = records.earlier(snapshot, |key| is_visible(&key));
            let ended = records.recently_ended(now).into_iter().filter(is_visible);
            Rollouts {
                epoch: snapshot.epoch().to_string(),
                oldest_revision: snapshot
                    .history()
                    .oldest(|namespace| scope.contains(namespace))
                    .map(|revision| revision.0),
                stages: stages.take(LISTED_MAX).cloned().collect(),
                held: held_rows.collect(),
                held_total: held().count(),
                rollbacks: rollbacks.collect(),
                earlier: earlier.keys().take(LISTED_MAX).filter_map(record).collect(),
                earlier_total: earlier.len(),
                ended: ended.take(LISTED_MAX).filter_map(record).collect(),
            }
        })
    }
}
