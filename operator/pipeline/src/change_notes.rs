//! How the objects of a batch have changed, and who has changed them. [pure]

use std::collections::{BTreeMap, BTreeSet};

use api::{ObjectKey, Timestamp};
use api_snapshot::{ChangeNote, Origin};
use operator_objects::Batch;
use operator_objects::spec::{Event, Meta};

/// The API server records no manager for a change that only removes fields. An older entry of `managedFields` therefore belongs to an
/// earlier change.
const AGE_SECONDS_MAX: i64 = 30;
/// The API server has the same limit.
const AUTHOR_BYTES_MAX: usize = 128;

/// A note for each object with an event. Which of them the history lists is known only after the
/// events are consumed.
pub(crate) fn of(batch: &Batch, now: Timestamp) -> BTreeMap<ObjectKey, ChangeNote> {
    let added: BTreeSet<_> = batch.added.iter().collect();
    let events = batch
        .events
        .iter()
        .filter(|event| !matches!(event, Event::Forget(_)));
    let mut notes = BTreeMap::new();
    for event in events {
        let key = event.key();
        // A rejection keeps the note of the last valid version.
        if !(matches!(event, Event::Reject(_)) && notes.contains_key(&key)) {
            let note = note(event, added.contains(&key), now);
            notes.insert(key, note);
        }
    }
    notes
}

/// The notes of the objects that the history lists.
pub(crate) fn first(
    objects: &[ObjectKey],
    notes: &BTreeMap<ObjectKey, ChangeNote>,
) -> Vec<ChangeNote> {
    let plain = ChangeNote {
        mark: '~',
        author: None,
    };
    let listed = objects.iter().take(Origin::OBJECTS_MAX);
    listed
        .map(|object| notes.get(object).unwrap_or(&plain).clone())
        .collect()
}

fn note(last: &Event, is_added: bool, now: Timestamp) -> ChangeNote {
    let is_recent = |at: Timestamp| now.0 - at.0 <= AGE_SECONDS_MAX;
    let meta = match last {
        Event::Apply(applied) => Some(applied.meta()),
        _ => None,
    };
    let changed_by = meta.and_then(|meta| meta.changed_by.as_ref());
    let author = changed_by.filter(|by| is_recent(by.at)).map(|by| {
        let end = by.manager.floor_char_boundary(AUTHOR_BYTES_MAX);
        by.manager[..end].to_owned()
    });
    // Only a folder reports which objects are new, and only an API server records managers.
    let is_first = |meta: &Meta| meta.generation <= 1 && is_recent(meta.created_at);
    let is_new = is_added || author.is_some() && meta.is_some_and(is_first);
    let mark = match last {
        Event::Delete(_) => '-',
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
        let notes = first(&batch.changed, &of(&batch, Timestamp(1000)));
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
