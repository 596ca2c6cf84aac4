//! YAML from a file: parsed, validated, linked and translated.

use api::Timestamp;
use api::condition::Reason;
use operator_index::{Dirty, Index};
use operator_objects::manifest::{Provenance, parse};
use operator_objects::spec::Event;
use operator_objects::{Decoded, decode};
use operator_translate::Translation;
use operator_translate::status::ObjectStatus;

/// Defects are panics, also those that the translation limits to one object.
pub(crate) fn manifests(input: &[u8]) {
    let Ok(text) = std::str::from_utf8(input) else {
        return;
    };
    let mut index = Index::new();
    let mut dirty = Dirty::default();
    for document in parse(text).into_iter().flatten() {
        let provenance = Provenance {
            uid: document.name.clone(),
            generation: 1,
            created_at: Timestamp(1),
        };
        match decode(&document, &provenance) {
            Decoded::Object(object) => dirty.merge(index.apply(Event::Apply(object))),
            Decoded::Rejected(rejected) => dirty.merge(index.apply(Event::Reject(rejected))),
            _ => {}
        }
    }
    let mut translation = Translation::new();
    translation.update(&index, dirty);
    for (object, status) in translation.statuses() {
        let conditions = match status {
            ObjectStatus::Class(status) => &status.conditions,
            ObjectStatus::Gateway(status) => &status.conditions,
            ObjectStatus::ListenerSet(status) => &status.conditions,
            ObjectStatus::Route(_) | ObjectStatus::Policy(_) => continue,
        };
        for condition in conditions {
            assert_ne!(
                condition.reason,
                Reason::Quarantined,
                "{object}: {}",
                condition.message
            );
        }
    }
}
