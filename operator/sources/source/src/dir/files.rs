//! The files of a folder: list them, detect changes, read their text.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use operator_objects::{FileLine, Problem};

use crate::folder::Content;

/// Resolution of `Stamp::changed_ns`. A file that changed more recently can change again without a new stamp.
const CHANGED_RESOLUTION: Duration = Duration::from_millis(50);
/// Largest depth of subfolders.
const DEPTH_MAX: usize = 16;

/// Identifies a version of a file without reading it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Stamp {
    device: u64,
    inode: u64,
    pub(super) size: u64,
    modified_ns: i64,
    /// Unlike the modification time, no program can set it: `cp -p` and reproducible builds keep that one.
    changed_ns: i64,
}

/// The manifests in a folder. Paths are relative to it.
#[derive(Debug, Default)]
pub(super) struct Listing {
    pub(super) files: BTreeMap<Arc<Path>, Stamp>,
    /// Subfolders that cannot be listed.
    pub(super) unreadable: BTreeMap<Arc<Path>, Problem>,
    /// Files and folders that may be meant as manifests but are not read, with the reason.
    pub(super) skipped: Vec<(PathBuf, &'static str)>,
    /// Number of all names that were listed.
    pub(super) entries: usize,
    /// Whether a manifest can change through a path outside the folder, which gives no event.
    pub(super) has_links: bool,
    /// Device and inode of the listed folders. Symbolic links can form cycles.
    visited: BTreeSet<(u64, u64)>,
}

/// Whether a file is a manifest, by its extension.
pub(super) fn is_manifest(path: &Path) -> bool {
    let extension = path.extension().and_then(|extension| extension.to_str());
    matches!(extension, Some("yaml" | "yml" | "json"))
}

impl Stamp {
    pub(super) fn of(meta: &fs::Metadata) -> Self {
        Self {
            device: meta.dev(),
            inode: meta.ino(),
            size: meta.len(),
            modified_ns: meta.mtime().saturating_mul(1_000_000_000) + meta.mtime_nsec(),
            changed_ns: meta.ctime().saturating_mul(1_000_000_000) + meta.ctime_nsec(),
        }
    }

    /// Whether each later change of the file will change the stamp.
    pub(super) fn is_reliable(self) -> bool {
        let changed = UNIX_EPOCH + Duration::from_nanos(self.changed_ns.max(0) as u64);
        let age = SystemTime::now().duration_since(changed);
        age.is_ok_and(|age| age > CHANGED_RESOLUTION)
    }
}

impl Listing {
    /// Lists the manifests below `root`. Follows symbolic links.
    pub(super) fn of(root: &Path) -> Self {
        let mut listing = Self::default();
        listing.add(root, Path::new(""), 0);
        listing
    }

    /// Adds a subfolder. Skips hidden names, also the `..data` folders of mounted ConfigMaps: their files are found through
    /// links.
    fn add(&mut self, root: &Path, folder: &Path, depth: usize) {
        let absolute: PathBuf = root.components().chain(folder.components()).collect();
        if fs::metadata(&absolute).is_ok_and(|meta| !self.visited.insert((meta.dev(), meta.ino())))
        {
            return;
        }
        let entries = match fs::read_dir(&absolute) {
            Ok(entries) => entries,
            Err(error) => {
                let problem = Problem {
                    origin: None,
                    object: None,
                    message: format!(
                        "folder {} cannot be listed: {error}; its objects keep their last state",
                        absolute.display()
                    ),
                    is_error: true,
                };
                self.unreadable.insert(folder.into(), problem);
                return;
            }
        };
        for entry in entries.flatten() {
            let name = entry.file_name();
            if name.as_encoded_bytes().starts_with(b".") {
                continue;
            }
            self.entries += 1;
            let path = folder.join(name);
            let is_link = entry.file_type().is_ok_and(|kind| kind.is_symlink());
            self.has_links |= is_link;
            let reason = match fs::metadata(entry.path()) {
                Ok(meta) if meta.is_dir() && depth < DEPTH_MAX => {
                    self.add(root, &path, depth + 1);
                    continue;
                }
                Ok(meta) if meta.is_dir() => "the folder is more than 16 levels deep; move it up",
                Ok(meta) if meta.is_file() && is_manifest(&path) => {
                    self.has_links |= meta.nlink() > 1;
                    self.files.insert(path.into(), Stamp::of(&meta));
                    continue;
                }
                Ok(meta)
                    if meta.is_file()
                        && is_manifest(path.as_os_str().to_ascii_lowercase().as_ref()) =>
                {
                    "the extension has capital letters, so kubectl skips the file too; rename it"
                }
                Err(_) if is_link && is_manifest(&path) => {
                    "the link leads to no file; correct or remove it"
                }
                // Another kind of file, or one that was removed after the listing.
                _ => continue,
            };
            self.skipped.push((path, reason));
        }
    }
}

/// Reads the text of a file.
pub(super) fn read(path: &Path, size: u64) -> io::Result<String> {
    api_yaml::check_size(size)?;
    api_yaml::read(fs::File::open(path)?)
}

/// The content of a file that [`read`] has failed for.
pub(super) fn unreadable(path: &Path, error: &io::Error) -> Content {
    let message = match error.kind() {
        io::ErrorKind::FileTooLarge => error.to_string(),
        _ => format!("cannot be read: {error}; its objects keep their last state"),
    };
    Content::Unreadable(Problem {
        origin: Some(FileLine {
            file: path.to_owned(),
            line: 1,
        }),
        object: None,
        message,
        is_error: true,
    })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    #[test]
    fn links_to_devices_and_to_listed_folders_are_skipped() {
        let root = tempfile::tempdir().unwrap();
        fs::write(root.path().join("a.yaml"), "").unwrap();
        for (target, name) in [(".", "again"), ("/dev/zero", "zero.yaml")] {
            std::os::unix::fs::symlink(target, root.path().join(name)).unwrap();
        }
        assert_eq!(Listing::of(root.path()).files.len(), 1);
    }
}
