//! Finds new, changed and missing objects in the text of one file.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use api::FieldPath;
use api::ObjectKey;
use operator_objects::manifest::{FieldLines, Fragment, Manifest};
use operator_objects::spec::Event;
use operator_objects::{Decoded, Document, FileLine, Problem, Provenance, Unused, decode};

use super::ahead::{DroppedFields, Prepared, PreparedDocuments};
use super::{File, Folder, Update};
use crate::digest::Digest;
use crate::placeholders;
use crate::records::Version;

/// The note about a document such as `values.yaml`.
pub const NOT_AN_OBJECT: &str = "ignored: not a Kubernetes object";

impl Folder {
    pub(super) fn read(
        &mut self,
        path: &Arc<Path>,
        text: &str,
        manifest: Manifest,
        mut prepared: PreparedDocuments,
        update: &mut Update<'_>,
    ) {
        let mut file = self.files.remove(path).unwrap_or_default();
        file.problems.clear();
        for key in std::mem::take(&mut file.duplicates).into_keys() {
            self.remove_duplicate(&key, path);
        }
        let problem = |line, object, message| Problem {
            origin: Some(FileLine {
                file: path.to_path_buf(),
                line,
            }),
            object,
            message,
            is_error: true,
        };
        let note = |line, object, message| Problem {
            is_error: false,
            ..problem(line, object, message)
        };
        let warnings = manifest.warnings.into_iter();
        file.problems
            .extend(warnings.map(|of| note(of.line, of.object, of.message)));
        let mut found: BTreeMap<ObjectKey, usize> = BTreeMap::new();
        let mut fragments = Vec::new();
        file.is_incomplete = false;
        let mut has_objects = file.has_used_objects();
        let dropped_fields = DroppedFields::of(text);
        for (position, document) in manifest.documents.into_iter().enumerate() {
            let restore = |document: &mut Document| dropped_fields.restore(position, document);
            let mut document = match document {
                Ok(document) => document,
                Err(error) => {
                    file.is_incomplete |= error.fragment.is_none();
                    let is_foreign = error
                        .fragment
                        .as_deref()
                        .is_some_and(Fragment::is_of_another_tool);
                    if is_foreign && !has_objects {
                        file.problems
                            .push(note(error.line, None, NOT_AN_OBJECT.into()));
                        continue;
                    }
                    fragments.extend(error.fragment.map(|fragment| *fragment));
                    file.problems.push(problem(error.line, None, error.message));
                    continue;
                }
            };
            let key = document.key();
            let unused = Unused::of(&key.group, &key.kind);
            if let Some(unused) = unused {
                if unused != Unused::Unrelated
                    && let Decoded::Ignored { message, .. } =
                        decode(&document, &Provenance::default())
                {
                    file.problems
                        .push(note(document.line, Some(key.clone()), message));
                }
                // Such an object only gets a record, so it may be defined twice or have no name.
                if key.name.is_empty() || found.contains_key(&key) {
                    continue;
                }
            }
            if let Some(line) = found.get(&key) {
                let message =
                    format!("is already defined in line {line} of this file; remove one of them");
                file.problems
                    .push(problem(document.line, Some(key), message));
                continue;
            }
            found.insert(key.clone(), document.line);
            if let Some(placeholders) = self
                .placeholders
                .as_mut()
                .filter(|_| unused.is_none() && **path != *placeholders::FILE)
            {
                placeholders.record(&key);
            }
            if self.is_duplicate(&key, path, update) {
                self.add_duplicate(&key, path);
                restore(&mut document);
                file.duplicates.insert(key, document);
                continue;
            }
            has_objects |= unused.is_none();
            self.load(
                path,
                document,
                prepared.remove(&position),
                restore,
                &mut file,
                update,
            );
        }
        // The unreadable part of an incomplete file may define the missing objects, so they keep their last state.
        if !file.is_incomplete {
            for key in missing(&mut file, &found, fragments) {
                file.objects.remove(&key);
                file.object_problems.remove(&key);
                self.release(&key, update);
            }
        }
        let unseen = file.objects.iter().filter(|key| !found.contains_key(key));
        file.unseen = unseen.cloned().collect();
        let mut lines = None;
        for (key, (problem, field)) in &mut file.object_problems {
            let is_located = found.contains_key(&**key);
            if let Some(origin) = problem.origin.as_mut().filter(|_| is_located) {
                let lines = lines.get_or_insert_with(|| FieldLines::new(text));
                origin.line = lines.of(origin.line, field.outer());
            }
        }
        self.files.insert(Arc::clone(path), file);
    }

    /// Whether another file defines the object, or did so before a restart and will be read in this update.
    fn is_duplicate(&mut self, key: &ObjectKey, path: &Arc<Path>, update: &mut Update<'_>) -> bool {
        match self.records.file(key) {
            Some(other) if other == *path => false,
            Some(other) if (update.is_pending)(&other) => {
                // The object has moved here. The deletion of the other file must not delete it.
                if let Some(file) = self.files.get_mut(&other) {
                    file.objects.remove(key);
                    file.object_problems.remove(key);
                    update.touched.insert(other);
                }
                false
            }
            Some(_) => true,
            None => {
                let last = self.records.last_file(key);
                let is_duplicate =
                    last.is_some_and(|last| last != *path && update.unread.contains(&last));
                if is_duplicate {
                    // If the other file no longer defines the object, `reassign` loads it from this file.
                    update.released.push(key.clone());
                }
                is_duplicate
            }
        }
    }

    /// Loads an object from the file that defines it, unless it has not changed. A prepared document
    /// can lack its fields until `restore` is called.
    pub(super) fn load(
        &mut self,
        path: &Arc<Path>,
        mut document: Document,
        prepared: Option<Prepared>,
        restore: impl FnOnce(&mut Document),
        file: &mut File,
        update: &mut Update<'_>,
    ) {
        // Of the document as it is written: `shardway wait` compares the hash with that of the file.
        let (content, mut written_spec, decoded) = match prepared {
            Some(prepared) => (prepared.content, Some(prepared.spec), prepared.decoded),
            None => (Digest::of(&document.object), None, None),
        };
        let has_effect = Unused::of(&document.group, &document.kind).is_none();
        if let Some(placeholders) = self.placeholders.as_mut().filter(|_| has_effect) {
            written_spec = Some(Digest::of_spec(&document.object));
            let origin = FileLine {
                file: path.to_path_buf(),
                line: document.line,
            };
            placeholders.complete(&mut document, origin);
        }
        let key = document.key();
        let loaded = self.records.loaded(&key);
        if file.objects.contains(&key) && loaded.is_some_and(|loaded| loaded.content == content) {
            let problem = file.object_problems.get_mut(&key);
            if let Some(origin) = problem.and_then(|(problem, _)| problem.origin.as_mut()) {
                origin.line = document.line;
            }
            return;
        }
        let is_new = self.records.file(&key).is_none_or(|before| before != *path);
        let version = Version {
            file: path,
            spec: written_spec.unwrap_or_else(|| Digest::of_spec(&document.object)),
            content,
        };
        let (key, provenance) = self.records.load(key, &version, update.now);
        if !has_effect {
            file.objects.insert(key);
            return;
        }
        let decoded = match decoded {
            Some((assumed, decoded)) if assumed == provenance => decoded,
            _ => {
                restore(&mut document);
                decode(&document, &provenance)
            }
        };
        let (event, message) = match decoded {
            Decoded::Object(object) => (Some(Event::Apply(object)), None),
            Decoded::Rejected(rejected) => {
                let field = rejected.problems.first().map(|first| first.field.clone());
                let message = (rejected.message(), field.unwrap_or_default());
                (Some(Event::Reject(rejected)), Some(message))
            }
            Decoded::Ignored { message, .. } => (None, Some((message, FieldPath::default()))),
        };
        update.batch.events.extend(event);
        update.batch.changed.push(ObjectKey::clone(&key));
        update
            .batch
            .added
            .extend(loaded.is_none().then(|| ObjectKey::clone(&key)));
        if is_new {
            // The problems of duplicates name the file that defines the object.
            let duplicates = self.duplicates.get(&*key).into_iter().flatten();
            update.touched.extend(duplicates.cloned());
        }
        file.object_problems.remove(&key);
        if let Some((message, field)) = message {
            let problem = Problem {
                origin: Some(FileLine {
                    file: path.to_path_buf(),
                    line: document.line,
                }),
                object: Some(ObjectKey::clone(&key)),
                message,
                is_error: true,
            };
            file.object_problems
                .insert(Arc::clone(&key), (problem, field));
        }
        file.objects.insert(key);
    }
}

/// Returns the objects that a file no longer defines.
///
/// If a document appears that does not identify an object, it may be a mistake in the definition of an object that disappeared
/// at the same time. Such an object keeps its last state as long as the document exists.
fn missing(
    file: &mut File,
    found: &BTreeMap<ObjectKey, usize>,
    fragments: Vec<Fragment>,
) -> Vec<Arc<ObjectKey>> {
    let missing = Vec::from_iter(
        file.objects
            .iter()
            .filter(|key| !found.contains_key(&***key)),
    );
    let mut kept: BTreeMap<Digest, BTreeSet<ObjectKey>> = BTreeMap::new();
    for fragment in fragments {
        let digest = Digest::of(&fragment.object);
        let before = file.fragments.get(&digest);
        let candidates = missing.iter().filter(|key| match before {
            Some(before) => before.contains::<ObjectKey>(key),
            None => fragment.may_be(key),
        });
        let candidates = candidates.map(|key| ObjectKey::clone(key));
        kept.entry(digest).or_default().extend(candidates);
    }
    let all_kept = BTreeSet::from_iter(kept.values().flatten());
    let missing = missing
        .into_iter()
        .filter(|key| !all_kept.contains(&***key));
    let missing = missing.cloned().collect();
    file.fragments = kept;
    missing
}
