//! Finds what a Rollback undoes. The preview of `shardway rollback` uses the same function.

use std::collections::BTreeMap;
use std::sync::Arc;

use api::mutation::Mutation;
use api::rollout::can_be_held;
use api::{Kind, ObjectKey, Revision};
use api_snapshot::hold::Pin;
use api_snapshot::spec_history::SpecHistory;
use api_snapshot::{RoutingSnapshot, encode};
use operator_index::Index;
use operator_last_good::committed::{Spec, committed_spec, decode_stored};
use operator_objects::version::Version;

use super::targets::with_targets;
use crate::context::Context;
use crate::holds::Hold;
use crate::review::{Accepted, Comparer};

/// The effect of a Rollback.
#[derive(Debug, Default)]
pub struct Selection {
    /// The objects that differ, with their earlier specs.
    pub earlier: BTreeMap<ObjectKey, Spec>,
    /// The restrictions that the earlier specs lack.
    pub lost: Vec<String>,
    /// The changes that stay, and the backends that are gone.
    pub notes: Vec<String>,
    /// The routes that would lose their requests because the listeners stay. `notes` has them too.
    pub(super) unserved: Vec<String>,
    /// The losses that the pins accept.
    pub(crate) accepted: Accepted,
}

/// Checks that the history has the specs of some namespaces at a revision.
///
/// # Errors
/// Why the specs of these namespaces at a revision are unknown, with the fix.
pub fn check_revision(
    committed: &RoutingSnapshot,
    revision: Revision,
    namespaces: impl Fn(&str) -> bool,
) -> Result<(), String> {
    match committed.history().oldest(namespaces) {
        None => Err("the operator keeps no earlier versions yet; they need format level 3, see `shardway status`".into()),
        Some(oldest) if revision < oldest => Err(format!("revision {revision} is too old; the history begins at revision {oldest}")),
        _ if revision > committed.revision() => Err(format!("revision {revision} does not exist; see `shardway revisions`")),
        _ => Ok(()),
    }
}

impl Selection {
    /// Without `targets`, it selects all objects of the namespaces. Cost: O(changes since the
    /// revision).
    ///
    /// # Errors
    /// As [`check_revision`].
    pub(crate) fn of(
        comparer: Comparer<'_>,
        revision: Revision,
        namespaces: impl Fn(&str) -> bool,
        targets: &[ObjectKey],
    ) -> Result<Self, String> {
        check_revision(comparer.context.committed, revision, &namespaces)?;
        let mut selection = Self::default();
        selection.add_committed(comparer.context, revision, &namespaces, targets);
        selection.add_held(comparer, namespaces, targets);
        selection.keep_used_filters(comparer.context.index);
        selection.unserved = comparer.unserved_with(&selection.earlier, revision);
        selection.notes.extend(selection.unserved.clone());
        let losses = comparer.losses_with(&selection.earlier, Some(revision));
        selection.lost = losses.lines.into_iter().collect();
        selection.accepted = Accepted::of(&losses.comparison);
        Ok(selection)
    }

    fn add_committed(
        &mut self,
        context: Context<'_>,
        revision: Revision,
        namespaces: impl Fn(&str) -> bool,
        targets: &[ObjectKey],
    ) {
        let Context {
            index, committed, ..
        } = context;
        let changed = committed.history().at(revision, namespaces);
        let versions = |key: &ObjectKey| {
            let then = changed.get(key).map(|spec| Version::of(*spec));
            [
                then.unwrap_or_else(|| context.committed_version(key)),
                context.committed_version(key),
            ]
        };
        let selected = with_targets(context, changed.keys().copied(), targets, versions);
        for (&key, spec) in &changed {
            let [old, new] = versions(key);
            if context.has_same_effect(key, &old, &new) {
                continue;
            }
            let is_left_to_flagger =
                (old.is_owned_by_flagger() || new.is_owned_by_flagger()) && !targets.contains(key);
            let is_unread = context.store.kept().keeps_route(key) || index.stands_in(key);
            let is_undoable = can_be_held(key) && !is_left_to_flagger && !is_unread
                || Mutation::RollBackGrants.is_active();
            if is_undoable
                && selected.contains(key)
                && !is_from_deleted_namespace(index, committed, key, *spec)
            {
                let gone = context.missing_services(key, &old).next();
                self.notes.extend(
                    gone.map(|service| format!("{key} needs {service}, which does not exist")),
                );
                self.earlier.insert(key.clone(), spec.map(Arc::from));
            } else if targets.is_empty()
                || selected.contains(key)
                || Kind::of(key) == Some(Kind::RouteFilter)
            {
                let mut note = format!("{key} has changed too, and stays as it is");
                if !can_be_held(key) && old.exists() && SpecHistory::records(key) {
                    note += "; a Rollback does not undo this kind, but `shardway manifest` prints its earlier version";
                }
                self.notes.push(note);
            }
        }
    }

    /// Changes that are still held came after the revision too.
    fn add_held(
        &mut self,
        Comparer { context, holds, .. }: Comparer<'_>,
        namespaces: impl Fn(&str) -> bool,
        targets: &[ObjectKey],
    ) {
        let held = holds.all().iter().filter(|(key, held)| {
            namespaces(&key.namespace)
                && !matches!(held.hold, Hold::Pinned(Pin::Reverted { .. }))
                && (targets.contains(key) || !held.version().is_owned_by_flagger())
        });
        let versions = |key: &ObjectKey| {
            [
                context.committed_version(key),
                holds.live_version(context.store, key),
            ]
        };
        for key in with_targets(context, held.map(|(key, _)| key), targets, versions) {
            if !holds.is_pinned(key) {
                self.notes
                    .push(format!("{key} leaves its stage or its batch"));
            }
            let earlier = self.earlier.entry(key.clone());
            earlier.or_insert_with(|| committed_spec(context.committed, key));
        }
    }

    /// A new RouteFilter stays if a listener or a route that is not undone names it.
    fn keep_used_filters(&mut self, index: &Index) {
        let Self { earlier, notes, .. } = self;
        let is_used = |key: &ObjectKey| {
            let mut users = index.dependents(key, None);
            Kind::of(key) == Some(Kind::RouteFilter)
                && users.any(|user| !earlier.contains_key(&user))
        };
        let removed = earlier
            .iter()
            .filter(|(key, spec)| spec.is_none() && is_used(key));
        for key in removed.map(|(key, _)| key.clone()).collect::<Vec<_>>() {
            notes.push(format!(
                "{key} stays, because an object that is not undone needs it"
            ));
            earlier.remove(&key);
        }
    }
}

/// A namespace that was created again can belong to someone else. A folder has no owners, and
/// stores the specs of its Namespaces.
fn is_from_deleted_namespace(
    index: &Index,
    committed: &RoutingSnapshot,
    key: &ObjectKey,
    spec: Option<&[u8]>,
) -> bool {
    let is_folder = committed
        .specs()
        .value(&encode(&Kind::Namespace.object("", &key.namespace)))
        .is_some();
    let namespace = index.namespace(&key.namespace).filter(|_| !is_folder);
    namespace.is_some_and(|namespace| {
        spec.and_then(|bytes| decode_stored(key, bytes))
            .is_some_and(|old| old.meta().created_at < namespace.meta.created_at)
    })
}
