//! Converts changed files to events. Does no I/O: the content of the files is an argument.

mod ahead;
mod background;
mod parse;
mod read;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use api::FieldPath;
use api::{Kind, ObjectKey, Timestamp};
use operator_objects::manifest::{Budget, Manifest};
use operator_objects::spec::Event;
use operator_objects::{Batch, Document, FileLine, Problem, Unused};

use self::ahead::{PreparedDocuments, prepare_ahead};
use self::background::Decoding;
pub(crate) use self::parse::parse;
pub use self::read::NOT_AN_OBJECT;
use crate::digest::Digest;
use crate::placeholders::{self, Placeholders};
use crate::records::Records;

/// A changed file, relative to the folder.
pub(crate) type Change = (Arc<Path>, Content);

/// The current content of a file.
#[derive(Debug)]
pub(crate) enum Content {
    /// Its text.
    Text(String),
    /// Its text with the result of parsing it, for callers that need the documents too.
    Parsed(String, Manifest),
    /// The same, with the work for each document that another thread has done. Routes can lack their fields.
    Prepared(String, Manifest, PreparedDocuments),
    /// It cannot be read. Its objects keep their last state.
    Unreadable(Problem),
    /// The file was deleted.
    Deleted,
}

/// The state of all files.
#[derive(Debug, Default)]
pub(crate) struct Folder {
    files: BTreeMap<Arc<Path>, File>,
    /// Files with a duplicate of an object that another file defines.
    duplicates: BTreeMap<ObjectKey, BTreeSet<Arc<Path>>>,
    /// Problems of those files that have any: a batch contains all problems, but must not cost O(files).
    problems: BTreeMap<Arc<Path>, Vec<Problem>>,
    /// The `unseen` objects of all files.
    in_broken_files: Arc<BTreeSet<ObjectKey>>,
    pub(crate) records: Records,
    decoding: Option<Decoding>,
    /// Only for `shardway up`.
    pub(crate) placeholders: Option<Placeholders>,
}

#[derive(Debug, Default)]
struct File {
    /// Part of the file cannot be parsed. That part may define the objects that are missing.
    is_incomplete: bool,
    /// Objects that this file defines.
    objects: BTreeSet<Arc<ObjectKey>>,
    /// Those of them that the last reading did not find, and that stay because of a problem.
    unseen: Vec<Arc<ObjectKey>>,
    /// Problems of these objects.
    object_problems: BTreeMap<Arc<ObjectKey>, (Problem, FieldPath)>,
    /// Problems of the other documents.
    problems: Vec<Problem>,
    /// Objects that another file defines. This file replaces it when it no longer does.
    duplicates: BTreeMap<ObjectKey, Document>,
    /// Documents that do not identify an object, by hash, with the objects that they may define: those that disappeared when
    /// the document appeared.
    fragments: BTreeMap<Digest, BTreeSet<ObjectKey>>,
}

impl File {
    fn has_used_objects(&self) -> bool {
        self.objects.iter().any(|key| is_used(key))
    }
}

/// Whether Shardway reads the kind. Other objects have a record, which the admin API lists, but cause no event and no error.
fn is_used(key: &ObjectKey) -> bool {
    Unused::of(&key.group, &key.kind).is_none()
}

/// The state of one call of [`Folder::update`].
struct Update<'a> {
    now: Timestamp,
    /// Whether a file is missing whose deletion is not confirmed yet.
    is_pending: &'a dyn Fn(&Path) -> bool,
    /// Files that this update has not read yet.
    unread: BTreeSet<Arc<Path>>,
    /// Objects that no file defines at the moment.
    released: Vec<ObjectKey>,
    /// Files whose problems may have changed.
    touched: BTreeSet<Arc<Path>>,
    batch: Batch,
}

impl Folder {
    /// A folder without files.
    pub(crate) fn new(records: Records) -> Self {
        Self {
            records,
            ..Self::default()
        }
    }

    /// Processes changed files.
    ///
    /// `is_pending` returns whether a file is missing whose deletion is not confirmed yet. If another file defines the same
    /// object now, the object has moved there.
    ///
    /// Cost: O(documents in the changed files + problems).
    pub(crate) fn update(
        &mut self,
        changes: Vec<Change>,
        is_pending: &dyn Fn(&Path) -> bool,
        now: Timestamp,
    ) -> Batch {
        self.update_with(changes, is_pending, now, |_| {})
    }

    /// The first [`Folder::update`]. It passes the events of each file to `load`, because all decoded objects together need several times the
    /// memory of the index. The result has the remaining events. Later updates cannot do this: another file can revoke a deletion.
    pub(crate) fn read_all(
        &mut self,
        files: Vec<Change>,
        now: Timestamp,
        mut load: impl FnMut(Vec<Event>),
    ) -> Batch {
        self.update_with(files, &|_| false, now, |batch| {
            load(std::mem::take(batch).events);
        })
    }

    fn update_with(
        &mut self,
        changes: Vec<Change>,
        is_pending: &dyn Fn(&Path) -> bool,
        now: Timestamp,
        mut after_file: impl FnMut(&mut Batch),
    ) -> Batch {
        let texts = changes
            .iter()
            .filter(|(_, content)| !matches!(content, Content::Unreadable(_) | Content::Deleted));
        let mut update = Update {
            now,
            is_pending,
            unread: texts.map(|(path, _)| Arc::clone(path)).collect(),
            released: Vec::new(),
            touched: BTreeSet::new(),
            batch: Batch::default(),
        };
        // Placeholders change a document before it is decoded.
        let records = self.placeholders.is_none().then(|| self.records.shared());
        prepare_ahead(changes, records.as_ref(), now, |path, content| {
            update.unread.remove(&path);
            update.touched.insert(Arc::clone(&path));
            match content {
                Content::Text(text) => self.read(
                    &path,
                    &text,
                    parse(&text, &mut Budget::default()),
                    PreparedDocuments::new(),
                    &mut update,
                ),
                Content::Parsed(text, manifest) => {
                    self.read(
                        &path,
                        &text,
                        manifest,
                        PreparedDocuments::new(),
                        &mut update,
                    );
                }
                Content::Prepared(text, manifest, prepared) => {
                    self.read(&path, &text, manifest, prepared, &mut update);
                }
                Content::Unreadable(problem) => {
                    let file = self.files.entry(path).or_default();
                    file.is_incomplete = true;
                    file.unseen = file.objects.iter().cloned().collect();
                    file.problems = vec![problem];
                }
                Content::Deleted => self.remove(&path, &mut update),
            }
            after_file(&mut update.batch);
        });
        self.finish(&mut update);
        // A placeholder can refer to another one.
        while let Some(text) = self.changed_placeholders() {
            let path: Arc<Path> = Path::new(placeholders::FILE).into();
            self.read(
                &path,
                &text,
                parse(&text, &mut Budget::default()),
                PreparedDocuments::new(),
                &mut update,
            );
            update.touched.insert(path);
            self.finish(&mut update);
        }
        let mut batch = update.batch;
        // An object that moved to another file was not deleted.
        let is_defined = |key: &ObjectKey| self.records.loaded(key).is_some();
        batch
            .events
            .retain(|event| !matches!(event, Event::Delete(key) if is_defined(key)));
        batch.changed.sort();
        batch.changed.dedup();
        if self.placeholders.is_some() {
            // The change log names only the first objects, and those of the user matter more than their placeholders.
            batch
                .changed
                .sort_by_key(|key| Kind::of(key).and_then(Kind::route).is_none());
        }
        batch.problems = self.problems();
        batch.unread.any = self.has_unparsed_file();
        batch.unread.in_broken_files = Arc::clone(&self.in_broken_files);
        batch
    }

    /// Assigns released objects to other files, and updates the problems of the files.
    fn finish(&mut self, update: &mut Update<'_>) {
        self.reassign(update);
        let mut changes_problems = false;
        for path in &update.touched {
            changes_problems |= self.problems.contains_key(path);
            self.collect_problems(path);
            changes_problems |= self.problems.contains_key(path);
        }
        // The edit of an intact file must not cost O(objects of a broken one).
        if changes_problems {
            let files = self.problems.keys().filter_map(|path| self.files.get(path));
            let unseen = files
                .flat_map(|file| &file.unseen)
                .filter(|key| is_used(key));
            self.in_broken_files = Arc::new(unseen.map(|key| ObjectKey::clone(key)).collect());
        }
    }

    fn changed_placeholders(&mut self) -> Option<String> {
        let are_files_parsed = !self.has_unparsed_file();
        self.placeholders.as_mut()?.update(are_files_parsed)
    }

    /// A file that cannot be parsed may contain any object.
    fn has_unparsed_file(&self) -> bool {
        let mut problems = self.problems.values().flatten();
        problems.any(|problem| problem.is_error && problem.object.is_none())
    }

    /// All problems that exist now.
    pub(crate) fn problems(&self) -> Vec<Problem> {
        let of_files = self.problems.values().flatten().cloned();
        of_files
            .chain(self.placeholders.iter().flat_map(Placeholders::problems))
            .collect()
    }

    /// Whether a file defines objects that Shardway uses.
    pub(crate) fn has_objects(&self, path: &Path) -> bool {
        let file = self.files.get(path);
        file.is_some_and(File::has_used_objects)
    }

    /// Removes the records of objects that do not exist, unless a file that cannot be read may define them.
    pub(crate) fn remove_old_records(&mut self) {
        let incomplete = self.files.iter();
        let incomplete: Vec<&Arc<Path>> = incomplete
            .filter(|(_, file)| file.is_incomplete || !file.fragments.is_empty())
            .map(|(path, _)| path)
            .collect();
        self.records
            .remove_unloaded(|file| incomplete.iter().any(|path| file.starts_with(path)));
    }

    fn remove(&mut self, path: &Arc<Path>, update: &mut Update<'_>) {
        let Some(file) = self.files.remove(path) else {
            return;
        };
        for key in file.duplicates.keys() {
            self.remove_duplicate(key, path);
        }
        for key in file.objects {
            self.release(&key, update);
        }
    }

    /// Records that the file of an object no longer defines it.
    fn release(&mut self, key: &ObjectKey, update: &mut Update<'_>) {
        let loaded = self.records.unload(key);
        update.released.push(key.clone());
        if !is_used(key) {
            return;
        }
        if let Some(placeholders) = &mut self.placeholders {
            placeholders.release(key);
        }
        if loaded.is_some() {
            update.batch.events.push(Event::Delete(key.clone()));
            update.batch.changed.push(key.clone());
        }
    }

    /// Loads released objects from the first file with a duplicate.
    fn reassign(&mut self, update: &mut Update<'_>) {
        for key in std::mem::take(&mut update.released) {
            if self.records.loaded(&key).is_some() {
                continue;
            }
            let duplicates = self.duplicates.get(&key);
            let Some(path) = duplicates.and_then(|paths| paths.first()).cloned() else {
                self.records.remove(&key);
                continue;
            };
            self.remove_duplicate(&key, &path);
            let Some(mut file) = self.files.remove(&path) else {
                continue;
            };
            if let Some(document) = file.duplicates.remove(&key) {
                self.load(&path, document, None, |_| {}, &mut file, update);
            }
            update.touched.insert(Arc::clone(&path));
            self.files.insert(path, file);
        }
    }

    fn add_duplicate(&mut self, key: &ObjectKey, path: &Arc<Path>) {
        let paths = self.duplicates.entry(key.clone()).or_default();
        paths.insert(Arc::clone(path));
    }

    fn remove_duplicate(&mut self, key: &ObjectKey, path: &Path) {
        if let Some(paths) = self.duplicates.get_mut(key) {
            paths.remove(path);
            if paths.is_empty() {
                self.duplicates.remove(key);
            }
        }
    }

    /// Updates the problems of one file.
    fn collect_problems(&mut self, path: &Arc<Path>) {
        let mut problems = Vec::new();
        if let Some(file) = self.files.get(path) {
            let own = file
                .problems
                .iter()
                .chain(file.object_problems.values().map(|(problem, _)| problem));
            problems.extend(own.cloned());
            let duplicates = file.duplicates.iter().filter(|(key, _)| is_used(key));
            problems.extend(duplicates.map(|(key, document)| {
                let other = self.records.file(key);
                let other = other.map_or_else(String::new, |file| file.display().to_string());
                Problem {
                    origin: Some(FileLine {
                        file: path.to_path_buf(),
                        line: document.line,
                    }),
                    object: Some(key.clone()),
                    message: format!(
                        "is also defined in {other}, which is the one in use; remove one of them"
                    ),
                    is_error: true,
                }
            }));
            problems.sort();
        }
        if problems.is_empty() {
            self.problems.remove(path);
        } else {
            self.problems.insert(Arc::clone(path), problems);
        }
    }
}

#[cfg(test)]
mod tests;
