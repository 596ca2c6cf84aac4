//! The history of changes, for one reader.

use api::{Kind, ObjectKey, Revision};
use api_admin::{Action, Change, ChangedObject, ListQuery, ObjectRef, Page, Scope};
use operator_pipeline::Record;
use operator_views::Search;

use super::AdminApi;

impl AdminApi {
    /// Newest first. Cost: O(history).
    pub(super) fn changes(
        &self,
        scope: &Scope,
        has_installation: bool,
        query: &ListQuery,
    ) -> Page<Change> {
        let mut page = query.page(self.listed_changes(scope, has_installation, query));
        self.add_files(page.items.iter_mut());
        page
    }

    /// In a folder, names the file of each changed object.
    pub(super) fn add_files<'a>(&self, changes: impl Iterator<Item = &'a mut Change>) {
        for changed in changes.flat_map(|change| &mut change.objects) {
            let record = changed.object.key().and_then(|key| self.records.get(&key));
            changed.file = record.map(|record| record.file);
        }
    }

    /// All changes that a query selects, without their files.
    pub(super) fn listed_changes(
        &self,
        scope: &Scope,
        has_installation: bool,
        query: &ListQuery,
    ) -> Vec<Change> {
        let scope = query.narrow(scope);
        let search = Search::new(query.q.as_deref());
        // The right to list routes does not reveal which Secrets or Tenants exist.
        let is_private = |object: &ObjectKey| {
            object.namespace.is_empty() || Kind::of(object) == Some(Kind::Secret)
        };
        // The scope has the namespaces of the tenant, but cannot select one cluster-scoped object.
        let is_of_tenant = |object: &ObjectKey| {
            query.tenant.as_deref().is_none_or(|id| {
                !object.namespace.is_empty()
                    || Kind::of(object) == Some(Kind::Tenant)
                        && id.strip_prefix("tenant/") == Some(&object.name)
            })
        };
        let is_asked = |object: &ObjectKey| {
            (has_installation || !is_private(object))
                && is_of_tenant(object)
                && query.selects(&object.into())
        };
        let subject = query.object.as_deref().and_then(|path| {
            let [kind, namespace, name] = Vec::from_iter(path.split('/'))[..] else {
                return None;
            };
            let key = super::views::object(kind, namespace, name).ok()?;
            let revisions = self.state.snapshot_copy().history().revisions_of(&key);
            Some((key, revisions))
        });
        let changes = {
            // Raft waits for this lock.
            let history = self.state.history.read();
            let mut records = history.0.iter().rev().peekable();
            let mut changes = Vec::new();
            while let Some(record) = records.next() {
                let unlisted = subject.as_ref().and_then(|(key, revisions)| {
                    Some((
                        key,
                        unlisted_action(record, records.peek().copied(), key, revisions)?,
                    ))
                });
                changes.extend(change(record, unlisted, &scope, is_asked));
            }
            changes
        };
        let selected = changes.into_iter().filter(|change| {
            let is_of = |asked: &str| {
                let own = change
                    .objects
                    .iter()
                    .map(|of| &of.object)
                    .filter(|of| of.kind == Kind::Gateway.name());
                let mut gateways = own.chain(&change.gateways);
                gateways.any(|of| asked.split_once('/') == Some((&of.namespace, &of.name)))
            };
            let text = |of: &ChangedObject| {
                format!(
                    "{} {} ",
                    of.object,
                    of.author.as_deref().unwrap_or_default()
                )
            };
            query.gateway.as_deref().is_none_or(is_of)
                && search.matches_text(|| change.objects.iter().map(text).collect())
        });
        selected.collect()
    }
}

/// What a revision with more objects than its record lists has done to one of the others. `revisions` are those of that object's specs.
fn unlisted_action(
    record: &Record,
    previous: Option<&Record>,
    key: &ObjectKey,
    revisions: &[(Revision, bool)],
) -> Option<Action> {
    let can_have_it = record.objects_total as usize > record.objects.len()
        && record.earlier_epoch.is_none()
        && !record.objects.contains(key);
    // A large change has its specs in earlier parts, which have no record.
    let after = previous.filter(|of| of.earlier_epoch.is_none());
    let range = after.map_or(record.revision, |of| Revision(of.revision.0 + 1))..=record.revision;
    let (_, is_new) = revisions
        .iter()
        .find(|(at, _)| can_have_it && range.contains(at))?;
    Some(if *is_new {
        Action::Created
    } else {
        Action::Changed
    })
}

/// `None` if the reader sees none of its objects.
fn change(
    record: &Record,
    unlisted: Option<(&ObjectKey, Action)>,
    scope: &Scope,
    is_asked: impl Fn(&ObjectKey) -> bool,
) -> Option<Change> {
    // Pods come and go without a change by anyone.
    let is_shown = |object: &ObjectKey| {
        scope.contains(&object.namespace)
            && is_asked(object)
            && Kind::of(object) != Some(Kind::EndpointSlice)
    };
    let objects = record
        .objects
        .iter()
        .enumerate()
        .filter(|(_, object)| is_shown(object));
    let mut objects = Vec::from_iter(objects.map(|(at, object)| {
        let note = record.notes.get(at);
        ChangedObject {
            object: object.into(),
            action: match note.map(|note| note.mark) {
                Some('+') => Action::Created,
                Some('-') => Action::Deleted,
                _ => Action::Changed,
            },
            author: note.and_then(|note| note.author.clone()),
            file: None,
        }
    }));
    let unlisted = unlisted.filter(|(object, _)| is_shown(object));
    objects.extend(unlisted.map(|(object, action)| ChangedObject {
        object: object.into(),
        action,
        author: None,
        file: None,
    }));
    let gateways = record
        .gateways
        .iter()
        .filter(|of| scope.contains(&of.namespace));
    (!objects.is_empty()).then(|| Change {
        revision: record.revision.0,
        is_restored: record.earlier_epoch.is_some(),
        at_ms: record.seen_at_us / 1000,
        objects,
        more_objects: match scope {
            Scope::All => (record.objects_total as usize).saturating_sub(record.objects.len()),
            Scope::Namespaces(_) => 0,
        },
        gateways: gateways.map(ObjectRef::from).collect(),
    })
}
