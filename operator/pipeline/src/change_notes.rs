//! How the objects of a batch have changed, and who has changed them. [pure]

use api::{ObjectKey, Timestamp};
use api_snapshot::{ChangeNote, Origin};
use operator_objects::Batch;
use operator_objects::spec::{Event, Meta};

/// The API server records no manager for a change that only removes fields. An older entry of `managedFields` therefore belongs to an
/// earlier change.
const AGE_SECONDS_MAX: i64 = 30;
/// The API server has the same limit.
const AUTHOR_BYTES_MAX: usize = 128;

/// One note for each object that the history lists.
pub(crate) fn of(batch: &Batch, now: Timestamp) -> Vec<ChangeNote> {
    let objects = batch.changed.iter().take(Origin::OBJECTS_MAX);
    objects.map(|object| note(batch, object, now)).collect()
}

fn note(batch: &Batch, object: &ObjectKey, now: Timestamp) -> ChangeNote {
    let is_recent = |at: Timestamp| now.0 - at.0 <= AGE_SECONDS_MAX;
    let last = batch.events.iter().rev().find(|event| match event {
        Event::Apply(applied) => applied.meta().name == object.name && applied.key() == *object,
        Event::Delete(key) => key == object,
        Event::Reject(_) | Event::Forget(_) => false,
    });
    let meta = match last {
        Some(Event::Apply(applied)) => Some(applied.meta()),
        _ => None,
    };
    let changed_by = meta.and_then(|meta| meta.changed_by.as_ref());
    let author = changed_by.filter(|by| is_recent(by.at)).map(|by| {
        let end = by.manager.floor_char_boundary(AUTHOR_BYTES_MAX);
        by.manager[..end].to_owned()
    });
    // Only a folder reports which objects are new, and only an API server records managers.
    let is_first = |meta: &Meta| meta.generation <= 1 && is_recent(meta.created_at);
    let is_new = batch.added.contains(object) || author.is_some() && meta.is_some_and(is_first);
    let mark = match last {
        Some(Event::Delete(_)) => '-',
        _ if is_new => '+',
        _ => '~',
    };
    ChangeNote { mark, author }
}

#[cfg(test)]
mod tests {
    use api::Kind;
    use operator_objects::spec::{ChangedBy, Namespace, Object};

    use super::*;

    #[test]
    fn only_a_recent_manager_is_the_author() {
        let applied = |name: &str, generation, at| {
            Event::Apply(Object::Namespace(Namespace {
                meta: Meta {
                    name: name.into(),
                    generation,
                    created_at: Timestamp(at),
                    changed_by: Some(ChangedBy {
                        manager: "ann".into(),
                        at: Timestamp(at),
                    }),
                    ..Meta::default()
                },
            }))
        };
        let deleted = Event::Delete(Kind::Namespace.object("", "d"));
        let events = vec![
            applied("a", 1, 999),
            applied("b", 2, 999),
            applied("c", 1, 900),
            deleted,
        ];
        let batch = Batch {
            changed: events.iter().map(Event::key).collect(),
            events,
            ..Batch::default()
        };
        let notes = of(&batch, Timestamp(1000));
        let notes = Vec::from_iter(notes.iter().map(|of| (of.mark, of.author.as_deref())));
        assert_eq!(
            notes,
            [
                ('+', Some("ann")),
                ('~', Some("ann")),
                ('~', None),
                ('-', None)
            ]
        );
    }
}
