//! Replaces each object in the file that defines it. The other documents of the file keep their text.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use api::ObjectKey;
use operator_objects::{Document, manifest};
use operator_source::Manifests;
use serde_json::{Value, json};

use super::Verb;

/// The new version of each object; `None` deletes it.
type Changes<'d> = BTreeMap<ObjectKey, Option<&'d Value>>;

pub(super) struct Folder {
    root: PathBuf,
    verb: Verb,
    /// For objects that no file defines.
    new_file: PathBuf,
    files: BTreeMap<ObjectKey, BTreeSet<PathBuf>>,
}

impl Folder {
    pub(super) fn open(root: &Path, verb: Verb, new_file: &str) -> anyhow::Result<Self> {
        let root = root
            .canonicalize()
            .with_context(|| format!("open {}", root.display()))?;
        ensure!(
            root.is_dir(),
            "the operator must serve a folder, but {} is a file",
            root.display()
        );
        let mut manifests = Manifests::default();
        // A rollback does not wait until a large folder is parsed.
        if verb != Verb::Create {
            manifests.add_path(&root)?;
        }
        let mut files = BTreeMap::<_, BTreeSet<_>>::new();
        for (file, document) in manifests.documents() {
            files
                .entry(document.key())
                .or_default()
                .insert(file.to_owned());
        }
        Ok(Self {
            new_file: root.join(new_file),
            root,
            verb,
            files,
        })
    }

    pub(super) fn contains(&self, path: &Path) -> bool {
        path.canonicalize()
            .is_ok_and(|path| path.starts_with(&self.root))
    }

    pub(super) fn write(&self, documents: &[Document]) -> anyhow::Result<()> {
        // Another command may change the same file.
        let folder = File::open(&self.root)?;
        folder
            .lock()
            .with_context(|| format!("lock {}", self.root.display()))?;
        for (path, text) in self.new_texts(documents)? {
            store(path, &text).with_context(|| format!("write {}", path.display()))?;
        }
        Ok(())
    }

    /// The files that change.
    pub(super) fn new_texts(&self, documents: &[Document]) -> anyhow::Result<Vec<(&Path, String)>> {
        let mut by_file = BTreeMap::<&Path, Changes<'_>>::new();
        for document in documents {
            let (key, object) = (
                document.key(),
                Some(&document.object).filter(|_| self.verb != Verb::Delete),
            );
            let own = self.files.get(&key);
            let new = (own.is_none() && object.is_some()).then_some(&self.new_file);
            for file in own.into_iter().flatten().chain(new) {
                by_file.entry(file).or_default().insert(key.clone(), object);
            }
        }
        let mut texts = Vec::new();
        for (path, changes) in by_file {
            let old = match fs::read_to_string(path) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => String::new(),
                read => read.with_context(|| format!("read {}", path.display()))?,
            };
            ensure!(
                self.verb != Verb::Create || old.is_empty(),
                "{} exists already",
                path.display()
            );
            let new =
                changed(&old, &changes).with_context(|| format!("change {}", path.display()))?;
            texts.extend((new != old).then_some((path, new)));
        }
        Ok(texts)
    }
}

fn changed(old: &str, changes: &Changes<'_>) -> anyhow::Result<String> {
    let (mut new, mut copied, mut missing) = (String::new(), 0, changes.clone());
    for part in api_yaml::split(old) {
        let range = part.range_in(old);
        let documents = manifest::parse(&old[range.clone()]);
        let (mut objects, mut is_changed) = (Vec::new(), false);
        for document in documents.iter().flatten() {
            missing.remove(&document.key());
            let object = changes
                .get(&document.key())
                .copied()
                .unwrap_or(Some(&document.object));
            is_changed |= object != Some(&document.object);
            objects.extend(object);
        }
        if !is_changed {
            continue;
        }
        ensure!(
            documents.iter().all(Result::is_ok),
            "the document in line {} cannot be read completely; correct it",
            part.line
        );
        new += &old[copied..range.start];
        new += &match objects[..] {
            [] => String::new(),
            [object] if part.is_json() => format!("{object:#}"),
            [object] => yaml(object),
            _ => format!(
                "{:#}\n",
                json!({"apiVersion": "v1", "kind": "List", "items": objects})
            ),
        };
        copied = range.end;
    }
    new += &old[copied..];
    for object in missing.into_values().flatten() {
        if !new.is_empty() && !new.ends_with('\n') {
            new.push('\n');
        }
        new += &format!("---\n{}", yaml(object));
    }
    Ok(new)
}

/// The library writes YAML 1.2, and kubectl reads a few scalars differently. JSON is YAML too.
fn yaml(object: &Value) -> String {
    let is_exact =
        |yaml: &String| matches!(&manifest::parse(yaml)[..], [Ok(read)] if read.object == *object);
    crate::output::yaml(object)
        .ok()
        .filter(is_exact)
        .unwrap_or_else(|| format!("{object:#}\n"))
}

/// Replaces a file in one step. Only its owner can read a new one, because it can contain Secrets.
fn store(path: &Path, text: &str) -> io::Result<()> {
    if text.lines().all(|line| ["", "---"].contains(&line.trim())) {
        return fs::remove_file(path);
    }
    let path = path.canonicalize().unwrap_or_else(|_| path.to_owned());
    let temporary = path.with_file_name(format!(".shardway-{}.new", std::process::id()));
    let mut file = File::options()
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(&temporary)?;
    let mut finish = || {
        if let Ok(old) = fs::metadata(&path) {
            file.set_permissions(old.permissions())?;
        }
        file.write_all(text.as_bytes())?;
        file.sync_all()?;
        fs::rename(&temporary, &path)
    };
    finish().inspect_err(|_| drop(fs::remove_file(&temporary)))
}
