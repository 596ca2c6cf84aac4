//! What has recently gone wrong with the services that policies call, for `shardway status`.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use api::Name;
use api_snapshot::usage::ISSUER_FAILURE_SECS;
use parking_lot::Mutex;

/// A further note displaces the oldest one of the namespace with the most notes. The log and the
/// events of policies still have it.
const NOTES_MAX: usize = 64;
const LIFETIME: Duration = Duration::from_secs(ISSUER_FAILURE_SECS);

/// The namespace of a note, and a hash of its subject in that namespace.
pub(crate) type NoteKey = (Name, u64);

/// The last note for each key.
pub(crate) struct Notes<T>(Mutex<BTreeMap<NoteKey, Note<T>>>);

struct Note<T> {
    value: T,
    at: Instant,
    is_logged: bool,
}

impl<T> Default for Notes<T> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<T: Clone> Notes<T> {
    pub(crate) fn record(&self, key: NoteKey, value: T, at: Instant) {
        let (mut all, is_logged) = (self.0.lock(), false);
        all.insert(
            key,
            Note {
                value,
                at,
                is_logged,
            },
        );
        if all.len() <= NOTES_MAX {
            return;
        }
        let count = |namespace: &Name| {
            let own = (namespace.clone(), 0)..=(namespace.clone(), u64::MAX);
            all.range(own).count()
        };
        let displaced = all
            .iter()
            .max_by_key(|((namespace, _), note)| (count(namespace), Reverse(note.at)));
        if let Some(key) = displaced.map(|(key, _)| key.clone()) {
            all.remove(&key);
        }
    }

    pub(crate) fn mark_logged(&self, key: &NoteKey) {
        if let Some(note) = self.0.lock().get_mut(key) {
            note.is_logged = true;
        }
    }

    /// Whether a key has a logged note that has more than half of its lifetime left.
    pub(crate) fn was_logged_recently(&self, key: &NoteKey, now: Instant) -> bool {
        let all = self.0.lock();
        let note = all.get(key);
        note.is_some_and(|note| note.is_logged && now < note.at + LIFETIME / 2)
    }

    pub(crate) fn recent(&self, now: Instant) -> Vec<T> {
        let mut all = self.0.lock();
        all.retain(|_, note| now < note.at + LIFETIME);
        all.values().map(|note| note.value.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_key_has_its_last_note_for_a_while_and_a_noisy_namespace_displaces_only_its_own() {
        let (notes, start) = (Notes::default(), Instant::now());
        let after = |seconds| start + Duration::from_secs(seconds);
        notes.record(("calm".into(), 0), (0, "calm"), after(0));
        for subject in 0..100 {
            for text in ["first", "second"] {
                notes.record(("noisy".into(), subject), (subject, text), after(subject));
            }
        }
        let recent = notes.recent(after(100));
        assert_eq!(recent.len(), NOTES_MAX);
        assert_eq!(recent[..2], [(0, "calm"), (37, "second")]);
        let [old, new, unlogged] = [40, 41, 42].map(|subject| ("noisy".into(), subject));
        notes.mark_logged(&old);
        notes.mark_logged(&new);
        let was_logged = |key| notes.was_logged_recently(&key, after(100));
        assert_eq!([old, new, unlogged].map(was_logged), [false, true, false]);
        assert_eq!(notes.recent(after(98) + LIFETIME).len(), 1);
    }
}
