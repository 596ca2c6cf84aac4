//! The objects of a folder. The operator knows the file of each one, so the console reads no other.

use std::collections::VecDeque;
use std::fs;
use std::io::{self, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use api::Problem;
use api::{Kind, ObjectKey};
use api_admin::{Document, ErrorCode, SavedObject, Scope};
use serde::Deserialize;

use super::file::{File, Found};
use super::text::digest;
use super::{Change, Refusal, Step, Written, grouping, has_health, is_editable, managers};
use crate::failure::{Failure, Result};
use crate::leader::Leader;

/// A change holds a file twice in memory.
const FILE_BYTES_MAX: u64 = 8 * 1024 * 1024;
/// The deletions of four saves. The operator reads a file within moments, so older ones are not needed.
const DELETIONS_REMEMBERED: usize = 64;

pub(crate) struct Folder {
    pub(super) root: PathBuf,
    leader: Arc<Leader>,
    /// Held from the read of a file to its write.
    writing: Arc<parking_lot::Mutex<()>>,
    /// The last objects that this console has deleted. Until the operator has read their files, it still lists them.
    deleted: Arc<parking_lot::Mutex<VecDeque<ObjectKey>>>,
}

/// A part of `/api/v1/objects/GROUP/KIND/NAMESPACE/NAME`.
#[derive(Deserialize)]
struct Record {
    seen: Seen,
}

#[derive(Deserialize)]
struct Seen {
    file: PathBuf,
}

impl Folder {
    pub(crate) fn new(root: PathBuf, leader: Arc<Leader>) -> Self {
        Self {
            root,
            leader,
            writing: Arc::default(),
            deleted: Arc::default(),
        }
    }

    pub(super) async fn read(&self, key: &ObjectKey) -> Result<Option<Document>> {
        let Some(path) = self.file_of(key).await? else {
            return Ok(None);
        };
        let (root, key) = (self.root.clone(), key.clone());
        let is_deleted = self.deleted.lock().contains(&key);
        blocking(move || {
            let file = load(&root, &path)?;
            let found = file.find(&key);
            if found.is_none() && is_deleted {
                return Ok(None);
            }
            let found = found.ok_or_else(|| {
                Failure::invalid(format!(
                    "{key} is not in {}: it is a placeholder, its document has a syntax error, or it has just moved; see the problems",
                    path.display()
                ))
            })?;
            Ok(Some(document(&key, &path, &file, &found)))
        })
        .await
    }

    pub(super) async fn check(&self, change: &Change) -> Result<Option<Refusal>> {
        let Some(path) = self.file_of(&change.key).await? else {
            return Ok(change.base.is_some().then(|| change.conflict(None)));
        };
        let (root, change) = (self.root.clone(), change.clone());
        blocking(move || Ok(locate(&change, &path, &load(&root, &path)?).err())).await
    }

    pub(super) async fn steps(&self, changes: Vec<Change>) -> Result<Vec<Step>> {
        let mut located = Vec::new();
        for change in changes {
            let file = match change.base {
                Some(_) => self.file_of(&change.key).await?,
                None => None,
            };
            located.push((change, file));
        }
        Ok(grouping::by_file(located))
    }

    pub(super) async fn write(&self, step: &Step) -> Result<Written> {
        let (root, path, changes) = (self.root.clone(), step.file.clone(), step.changes.clone());
        let (writing, deleted) = (Arc::clone(&self.writing), Arc::clone(&self.deleted));
        blocking(move || {
            let _writing = writing.lock();
            let mut file = load(&root, &path)?;
            for change in &changes {
                match (locate(change, &path, &file), &change.new) {
                    (Err(refusal), _) => return Ok(Err(refusal)),
                    (Ok(Some(found)), Some(new)) => file.replace(&found, new),
                    (Ok(Some(found)), None) => file.remove(&found),
                    (Ok(None), new) => new.iter().for_each(|new| file.append(new)),
                }
            }
            let is_secret = changes.iter().any(|change| change.kind == Kind::Secret);
            if let Err(error) = store(&root.join(&path), &file, is_secret) {
                return Ok(Err(changes[0].invalid(&[Problem::invalid(format!(
                    "{} cannot be written: {error}",
                    path.display()
                ))])));
            }
            for change in changes.iter().filter(|change| change.new.is_none()) {
                let mut deleted = deleted.lock();
                deleted.push_front(change.key.clone());
                deleted.truncate(DELETIONS_REMEMBERED);
            }
            let saved = changes.iter().map(|change| {
                let found = file
                    .find(&change.key)
                    .filter(|_| change.new.is_some() && is_editable(change.kind));
                SavedObject {
                    object: (&change.key).into(),
                    receipt: found
                        .as_ref()
                        .filter(|_| has_health(change.kind))
                        .map(|of| operator_source::spec_hash(&of.object)),
                    document: found.map(|found| document(&change.key, &path, &file, &found)),
                }
            });
            Ok(Ok(saved.collect()))
        })
        .await
    }

    /// Relative to the folder.
    async fn file_of(&self, key: &ObjectKey) -> Result<Option<PathBuf>> {
        let or = |part: &str, other: &str| if part.is_empty() { other } else { part }.to_owned();
        let path = format!(
            "objects/{}/{}/{}/{}",
            or(&key.group, "core"),
            key.kind,
            or(&key.namespace, "-"),
            key.name
        );
        match self.leader.json::<Record>(&Scope::All, &path, &[]).await {
            Err(failure) if failure.is(ErrorCode::NotFound) => Ok(None),
            record => Ok(Some(record?.seen.file)),
        }
    }
}

/// The document that a change replaces, if the change is based on it.
fn locate(
    change: &Change,
    path: &Path,
    file: &File,
) -> std::result::Result<Option<Found>, Refusal> {
    let found = file.find(&change.key);
    let current = found
        .as_ref()
        .map(|found| document(&change.key, path, file, found));
    if current.as_ref().map(|current| &current.version) != change.base.as_ref() {
        return Err(change.conflict(current));
    }
    match current
        .and_then(|current| current.read_only)
        .or_else(|| damage(path, file))
    {
        Some(reason) => Err(change.invalid(&[Problem::invalid(reason)])),
        None => Ok(found),
    }
}

fn document(key: &ObjectKey, path: &Path, file: &File, found: &Found) -> Document {
    let yaml = file.yaml(found);
    let in_list = found.is_item.then(|| {
        format!(
            "it is an item of a List in {}; edit the file, or give the object its own document",
            path.display()
        )
    });
    Document {
        object: key.into(),
        version: digest(yaml.trim_end()),
        yaml,
        managed_by: managers::of(&found.object),
        read_only: in_list.or_else(|| damage(path, file)),
        file: Some(path.display().to_string()),
    }
}

fn damage(path: &Path, file: &File) -> Option<String> {
    file.is_lossy.then(|| {
        format!(
            "{} is not valid UTF-8, so a save would change other lines; convert it",
            path.display()
        )
    })
}

/// A file that does not exist is empty.
fn load(root: &Path, path: &Path) -> Result<File> {
    let read = || match fs::metadata(root.join(path)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(File::default()),
        Ok(metadata) if metadata.len() > FILE_BYTES_MAX => Err(io::Error::other(
            "it has more than 8 MiB; split it, or use an editor",
        )),
        _ => File::decode(fs::read(root.join(path))?),
    };
    read()
        .map_err(|error| Failure::invalid(format!("{} cannot be opened: {error}", path.display())))
}

/// Replaces the file at once, so that the operator never reads a part of it. A link stays a link, and a file keeps its permissions.
fn store(path: &Path, file: &File, is_secret: bool) -> io::Result<()> {
    let is_link = path.is_symlink();
    let path = fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
    let old = fs::metadata(&path).ok();
    if old.is_some() {
        // A rename would replace a file that the user may not write.
        rustix::fs::access(&path, rustix::fs::Access::WRITE_OK)?;
    }
    if file.is_empty() && !is_link {
        return fs::remove_file(path);
    }
    // The operator skips hidden files.
    let temporary = path.with_file_name(format!(".shardway-console-{}", std::process::id()));
    let _ = fs::remove_file(&temporary);
    let mode = if is_secret || old.is_some() {
        0o600
    } else {
        0o666
    };
    let mut out = fs::OpenOptions::new()
        .write(true)
        .create_new(true)
        .mode(mode)
        .open(&temporary)?;
    let written = out.write_all(&file.encode()).and_then(|()| {
        if let Some(old) = old {
            // Only root can keep another owner.
            let _ = std::os::unix::fs::fchown(&out, Some(old.uid()), Some(old.gid()));
            out.set_permissions(old.permissions())?;
        }
        out.sync_all()?;
        drop(out);
        fs::rename(&temporary, &path)
    });
    written.inspect_err(|_| drop(fs::remove_file(&temporary)))
}

async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T> + Send + 'static,
) -> Result<T> {
    let done = tokio::task::spawn_blocking(work).await;
    done.map_err(|error| Failure::unavailable(error.to_string()))?
}
