//! The file in which the records survive a restart: JSON lines, to which changes are appended.

use std::collections::BTreeSet;
use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use api::{ObjectKey, Timestamp};
use api_atomic_file::{Access, Durability, Options, Temporary};
use serde::{Deserialize, Serialize};

use super::shared::{Entries, Entry};
use crate::digest::Digest;

/// Number of outdated lines, in addition to one per object, at which the file is rewritten.
pub(super) const OUTDATED_LINES_MAX: usize = 1000;

/// The records cannot be saved. After a restart, objects then have a new uid, generation and creation time.
#[derive(Debug, thiserror::Error)]
#[error("save records of objects in {}", path.display())]
pub struct SaveError {
    path: PathBuf,
    #[source]
    source: io::Error,
}

/// The file. It has at most [`OUTDATED_LINES_MAX`] lines more than twice the number of objects.
#[derive(Debug)]
pub(super) struct RecordsFile {
    path: PathBuf,
    lines: usize,
    /// The last line is incomplete, so that nothing can be appended.
    is_torn: bool,
}

/// The newest state of one object.
#[derive(Serialize, Deserialize)]
struct Line {
    group: String,
    kind: String,
    namespace: String,
    name: String,
    /// `None` if the object was deleted.
    record: Option<SavedRecord>,
}

#[derive(Serialize, Deserialize)]
struct SavedRecord {
    generation: i64,
    created: i64,
    spec: String,
    file: String,
}

impl RecordsFile {
    /// Reads a file. Ignores an incomplete last line. Moves a corrupt file aside and starts without records.
    pub(super) fn open(path: PathBuf) -> (Self, Entries) {
        let mut file = Self {
            path,
            lines: 0,
            is_torn: false,
        };
        let entries = match fs::read_to_string(&file.path) {
            Ok(text) => file.parse(&text),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Entries::new()),
            Err(error) => Err(error),
        };
        let entries = entries.unwrap_or_else(|error| {
            let aside = file.path.with_extension("json.corrupt");
            let is_moved = fs::rename(&file.path, &aside).is_ok();
            tracing::error!(%error, moved_to = %aside.display(), is_moved, "records of objects are not readable; all objects get new ones");
            (file.lines, file.is_torn) = (0, false);
            Entries::new()
        });
        (file, entries)
    }

    fn parse(&mut self, text: &str) -> io::Result<Entries> {
        let mut entries = Entries::new();
        let complete = text.rfind('\n').map_or("", |end| &text[..end]);
        for text in complete.lines() {
            let line: Line = serde_json::from_str(text)?;
            let key = ObjectKey::new(&line.group, &line.kind, &line.namespace, &line.name);
            match line.record.or_else(|| SavedRecord::of_format_0(text)) {
                Some(saved) => entries.insert(Arc::new(key), saved.entry()?),
                None => entries.remove(&key),
            };
            self.lines += 1;
        }
        self.is_torn = !text.is_empty() && !text.ends_with('\n');
        Ok(entries)
    }

    /// Appends the `changed` objects, or rewrites the file if most of it is outdated.
    pub(super) fn save(
        &mut self,
        entries: &Entries,
        changed: &BTreeSet<Arc<ObjectKey>>,
    ) -> Result<(), SaveError> {
        let is_outdated = self.lines + changed.len() > 2 * entries.len() + OUTDATED_LINES_MAX;
        let folder = self.path.parent().unwrap_or(Path::new("."));
        let saved = fs::create_dir_all(folder).and_then(|()| {
            if self.is_torn || is_outdated {
                self.rewrite(entries)
            } else {
                self.append(entries, changed)
            }
        });
        saved.map_err(|source| SaveError {
            path: self.path.clone(),
            source,
        })
    }

    fn rewrite(&mut self, entries: &Entries) -> io::Result<()> {
        let lines = entries.iter().map(|(key, entry)| line(key, Some(entry)));
        let options = Options {
            temporary: Temporary::RemoveIfPresent(self.path.with_extension("json.new")),
            access: Access::Umask,
            durability: Durability::FileSynced,
        };
        api_atomic_file::replace(&self.path, lines.collect::<String>().as_bytes(), options)?;
        (self.lines, self.is_torn) = (entries.len(), false);
        Ok(())
    }

    fn append(&mut self, entries: &Entries, changed: &BTreeSet<Arc<ObjectKey>>) -> io::Result<()> {
        let mut options = fs::OpenOptions::new();
        let mut file = options.create(true).append(true).open(&self.path)?;
        let lines = changed.iter().map(|key| line(key, entries.get(key)));
        // Not synced: after a power failure, the newest objects may get new records.
        if let Err(error) = file.write_all(lines.collect::<String>().as_bytes()) {
            self.is_torn = true;
            return Err(error);
        }
        self.lines += changed.len();
        Ok(())
    }
}

impl SavedRecord {
    /// In format 0, the fields of the record are beside those of the key, and the hash is twice as long.
    fn of_format_0(line: &str) -> Option<Self> {
        let mut record: Self = serde_json::from_str(line).ok()?;
        record.spec = record.spec.get(..32)?.to_owned();
        Some(record)
    }

    fn entry(self) -> io::Result<Entry> {
        let spec = Digest::parse(&self.spec);
        Ok(Entry {
            generation: self.generation,
            created: Timestamp(self.created),
            spec: spec.ok_or_else(|| io::Error::other("spec is not a hash"))?,
            file: Path::new(&self.file).into(),
            loaded: None,
        })
    }
}

fn line(key: &ObjectKey, entry: Option<&Entry>) -> String {
    let line = Line {
        group: key.group.to_string(),
        kind: key.kind.to_string(),
        namespace: key.namespace.to_string(),
        name: key.name.to_string(),
        record: entry.map(|entry| SavedRecord {
            generation: entry.generation,
            created: entry.created.0,
            spec: entry.spec.to_string(),
            file: entry.file.to_string_lossy().into_owned(),
        }),
    };
    // Cannot fail: all fields are strings and numbers.
    let mut text = serde_json::to_string(&line).unwrap_or_default();
    text.push('\n');
    text
}
