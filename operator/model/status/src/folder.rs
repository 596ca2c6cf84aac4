//! Statuses as files: `DATA/status/<Kind>/<namespace>/<name>.yaml`, with `_` for cluster-scoped objects. Outside a cluster they
//! replace the API server: transition times must survive a restart.

use std::borrow::Cow;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use api::ObjectKey;
use rustix::fs::{CWD, RenameFlags, renameat_with};
use serde_json::Value;

use crate::statuses::{Change, Statuses};

/// Temporary file in the folder. Between two writes, it contains the previous version of the last status.
const SPARE: &str = ".spare";
/// Largest length of a file name without its extension, bytes. Most file systems permit 255 with it.
const FILE_NAME_MAX: usize = 240;
/// Threads that read the files. After a restart of the machine, they mostly wait for the disk.
const READERS_MAX: usize = 8;
const READER_FILES_MIN: usize = 256;

/// A status could not be written. The caller tries again later.
#[derive(Debug, thiserror::Error)]
#[error("write status of {object} to {}", path.display())]
pub struct WriteError {
    object: Box<ObjectKey>,
    path: PathBuf,
    #[source]
    source: io::Error,
}

impl WriteError {
    /// The object whose status it is.
    pub fn object(&self) -> &ObjectKey {
        &self.object
    }
}

/// A folder of statuses. One writer.
#[derive(Debug, Clone)]
pub struct StatusFolder {
    root: PathBuf,
}

impl StatusFolder {
    /// Opens the folder `root`, and creates it if it does not exist.
    ///
    /// # Errors
    /// If it cannot be created.
    pub fn open(root: &Path) -> io::Result<Self> {
        fs::create_dir_all(root)?;
        Ok(Self {
            root: root.to_owned(),
        })
    }

    /// Reads all statuses. Skips invalid files; their statuses will be written again. Removes empty folders.
    ///
    /// # Errors
    /// If a folder cannot be listed, or a thread cannot start.
    pub fn read(&self) -> io::Result<Statuses> {
        let mut found = Vec::new();
        for kind in folders(&self.root)? {
            for namespace in folders(&kind)? {
                let before = found.len();
                for file in fs::read_dir(&namespace)? {
                    found.push(file?.path());
                }
                if found.len() == before {
                    let _ = fs::remove_dir(namespace); // older releases have left it
                }
            }
        }
        std::thread::scope(|scope| {
            let parts = found.chunks(found.len().div_ceil(READERS_MAX).max(READER_FILES_MIN));
            let readers = parts.map(|part| {
                let restore = || Statuses::restored(part.iter().filter_map(|path| read(path)));
                std::thread::Builder::new().spawn_scoped(scope, restore)
            });
            let mut all = Statuses::default();
            for reader in readers.collect::<io::Result<Vec<_>>>()? {
                all.append(
                    reader
                        .join()
                        .unwrap_or_else(|panic| std::panic::resume_unwind(panic)),
                );
            }
            Ok(all)
        })
    }

    /// Writes or removes files, each atomically. Returns the statuses that could not be written, for
    /// [`crate::Statuses::mark_unsaved`].
    pub fn write(&self, changes: Vec<Change>) -> Vec<WriteError> {
        let mut errors = Vec::new();
        for Change { object, status } in changes {
            let path = self.path(&object);
            let written = match status {
                Some(status) => self.replace(&path, &document(&object, &status)),
                None => {
                    remove(&path);
                    Ok(())
                }
            };
            if let Err(source) = written {
                errors.push(WriteError {
                    object: Box::new(object),
                    path,
                    source,
                });
            }
        }
        errors
    }

    fn path(&self, key: &ObjectKey) -> PathBuf {
        let namespace = if key.namespace.is_empty() {
            "_"
        } else {
            &key.namespace
        };
        self.root
            .join(key.kind.as_str())
            .join(namespace)
            .join(format!("{}.yaml", file_stem(&key.name)))
    }

    /// Replaces a file atomically. Exchanges it with the temporary file, so that no inode is created or freed: ext4 needs long to
    /// find a free inode after many were freed within the last seconds.
    fn replace(&self, path: &Path, document: &Value) -> io::Result<()> {
        let spare = self.root.join(SPARE);
        let text = serde_saphyr::to_string(document).map_err(io::Error::other)?;
        fs::write(&spare, text)?;
        if renameat_with(CWD, &spare, CWD, path, RenameFlags::EXCHANGE).is_ok() {
            return Ok(());
        }
        // The file does not exist yet, or the file system does not support the exchange.
        if let Some(folder) = path.parent() {
            fs::create_dir_all(folder)?;
        }
        fs::rename(spare, path)
    }
}

/// Removes a file, and the folder of its namespace if that is empty then. A file that stays is overwritten if its object is created again.
fn remove(path: &Path) {
    let _ = fs::remove_file(path);
    let _ = path.parent().map(fs::remove_dir);
}

/// The file name for an object. A long name is truncated and gets a hash, so that it stays unique.
fn file_stem(name: &str) -> Cow<'_, str> {
    if name.len() <= FILE_NAME_MAX {
        return Cow::Borrowed(name);
    }
    let hash = blake3::hash(name.as_bytes()).to_hex();
    let cut = name.floor_char_boundary(FILE_NAME_MAX - 17);
    Cow::Owned(format!("{}~{}", &name[..cut], &hash[..16]))
}

fn folders(parent: &Path) -> io::Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    for entry in fs::read_dir(parent)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            found.push(entry.path());
        }
    }
    Ok(found)
}

fn document(key: &ObjectKey, status: &Value) -> Value {
    serde_json::json!({
        "apiVersion": "shardway.dev/status", "kind": key.kind, "group": key.group,
        "metadata": {"namespace": key.namespace, "name": key.name},
        "status": status,
    })
}

fn read(path: &Path) -> Option<(ObjectKey, Value)> {
    let document: Value = serde_saphyr::from_str(&fs::read_to_string(path).ok()?).ok()?;
    let text = |pointer: &str| document.pointer(pointer).and_then(Value::as_str);
    let key = ObjectKey::new(
        text("/group")?,
        text("/kind")?,
        text("/metadata/namespace")?,
        text("/metadata/name")?,
    );
    Some((key, document.get("status")?.clone()))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use std::collections::BTreeSet;
    use std::os::unix::fs::MetadataExt;

    use serde_json::json;
    use tempfile::TempDir;

    use super::*;

    fn key(name: &str) -> ObjectKey {
        ObjectKey::new("gateway.networking.k8s.io", "HTTPRoute", "team-a", name)
    }

    fn status(value: &str) -> Value {
        json!({"conditions": [{"type": "Accepted", "status": value, "reason": "Accepted", "message": "yes: it is"}]})
    }

    fn folder() -> (TempDir, StatusFolder) {
        let root = tempfile::tempdir().unwrap();
        let folder = StatusFolder::open(root.path()).unwrap();
        (root, folder)
    }

    #[test]
    fn a_status_and_its_transition_time_survive_a_restart() {
        let (_root, folder) = folder();
        let mut statuses = Statuses::default();
        assert!(statuses.set(&key("shop"), status("Unknown"), "2025-01-01T00:00:00Z"));
        assert!(statuses.set(&key("shop"), status("True"), "2026-01-01T00:00:00Z"));
        assert!(folder.write(statuses.take_unsaved()).is_empty());
        let mut statuses = folder.read().unwrap();
        assert!(!statuses.set(&key("shop"), status("True"), "2026-02-02T00:00:00Z"));
        assert!(statuses.take_unsaved().is_empty());
        let time = |statuses: &Statuses| {
            statuses.get(&key("shop")).unwrap()["conditions"][0]["lastTransitionTime"].clone()
        };
        assert_eq!(time(&statuses), "2026-01-01T00:00:00Z");
        assert!(statuses.set(&key("shop"), status("False"), "2026-02-02T00:00:00Z"));
        assert_eq!(time(&statuses), "2026-02-02T00:00:00Z");
    }

    #[test]
    fn a_removed_status_has_no_file_and_an_empty_namespace_no_folder() {
        let (root, folder) = folder();
        let namespace = root.path().join("HTTPRoute/team-a");
        let mut statuses = Statuses::default();
        statuses.set(&key("shop"), status("True"), "now");
        assert!(folder.write(statuses.take_unsaved()).is_empty());
        assert_eq!(folder.read().unwrap().objects().count(), 1);
        statuses.retain(|_| false);
        assert!(folder.write(statuses.take_unsaved()).is_empty());
        assert!(!namespace.exists());
        fs::create_dir(&namespace).unwrap();
        assert!(folder.read().unwrap().objects().next().is_none());
        assert!(!namespace.exists());
    }

    #[test]
    fn an_error_contains_the_object_whose_status_could_not_be_written() {
        let (root, folder) = folder();
        let mut statuses = Statuses::default();
        fs::write(root.path().join("HTTPRoute"), "in the way").unwrap();
        statuses.set(&key("shop"), status("True"), "now");
        let errors = folder.write(statuses.take_unsaved());
        assert!(
            errors[0]
                .to_string()
                .starts_with("write status of HTTPRoute team-a/shop to ")
        );
        assert!(statuses.get(&key("shop")).is_some());
        // It is written as soon as the folder is writable.
        assert!(statuses.take_unsaved().is_empty());
        statuses.mark_unsaved(errors.iter().map(|error| error.object().clone()));
        fs::remove_file(root.path().join("HTTPRoute")).unwrap();
        assert!(folder.write(statuses.take_unsaved()).is_empty());
        assert_eq!(folder.read().unwrap().objects().count(), 1);
    }

    #[test]
    fn a_changed_status_needs_no_new_inode() {
        let (root, folder) = folder();
        let mut statuses = Statuses::default();
        let path = root.path().join("HTTPRoute/team-a/shop.yaml");
        let mut seen = BTreeSet::new();
        for value in ["a", "b", "c", "d", "e"] {
            statuses.set(&key("shop"), status(value), "now");
            assert!(folder.write(statuses.take_unsaved()).is_empty());
            seen.insert(fs::metadata(&path).unwrap().ino());
            assert!(fs::read_to_string(&path).unwrap().contains(value));
        }
        assert_eq!(seen.len(), 2, "two files are exchanged");
    }

    #[test]
    fn names_of_253_characters_have_different_files() {
        let (_root, folder) = folder();
        let mut statuses = Statuses::default();
        for last in ["x", "y"] {
            let name = format!("{}{last}", "n".repeat(252));
            statuses.set(&key(&name), status("True"), "now");
        }
        assert!(folder.write(statuses.take_unsaved()).is_empty());
        assert_eq!(folder.read().unwrap().objects().count(), 2);
    }
}
