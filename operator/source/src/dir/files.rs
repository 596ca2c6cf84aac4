//! The files of a folder: list them, detect changes, read their text.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use operator_objects::{FileLine, Problem};

use crate::folder::Content;

/// Resolution of modification times. A file that changed more recently can change again without a new modification time.
const MODIFIED_RESOLUTION: Duration = Duration::from_millis(50);
/// Largest file that is read, bytes.
const FILE_BYTES_MAX: u64 = 256 * 1024 * 1024;
/// Largest depth of subfolders.
const DEPTH_MAX: usize = 16;

/// Identifies a version of a file without reading it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Stamp {
    device: u64,
    inode: u64,
    pub(super) size: u64,
    modified_ns: i64,
}

/// The manifests in a folder. Paths are relative to it.
#[derive(Debug, Default)]
pub(super) struct Listing {
    pub(super) files: BTreeMap<Arc<Path>, Stamp>,
    /// Subfolders that cannot be listed.
    pub(super) unreadable: BTreeMap<Arc<Path>, Problem>,
    /// Device and inode of the listed folders. Symbolic links can form cycles.
    visited: BTreeSet<(u64, u64)>,
}

/// Whether a file is a manifest, by its extension.
pub(super) fn is_manifest(path: &Path) -> bool {
    let extension = path.extension().and_then(|extension| extension.to_str());
    matches!(extension, Some("yaml" | "yml" | "json"))
}

/// Whether a file has no content: only empty lines, comments and document separators.
pub(super) fn is_blank(text: &str) -> bool {
    text.lines().all(|line| {
        let line = line.trim();
        line.is_empty() || line.starts_with('#') || line == "---"
    })
}

impl Stamp {
    pub(super) fn of(meta: &fs::Metadata) -> Self {
        Self {
            device: meta.dev(),
            inode: meta.ino(),
            size: meta.len(),
            modified_ns: meta.mtime().saturating_mul(1_000_000_000) + meta.mtime_nsec(),
        }
    }

    /// Whether each later change of the file will change the stamp.
    pub(super) fn is_reliable(self) -> bool {
        let modified = UNIX_EPOCH + Duration::from_nanos(self.modified_ns.max(0) as u64);
        let age = SystemTime::now().duration_since(modified);
        age.is_ok_and(|age| age > MODIFIED_RESOLUTION)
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
            // The file was removed after the listing, or a link leads nowhere.
            let Ok(meta) = fs::metadata(entry.path()) else {
                continue;
            };
            let path = folder.join(name);
            if meta.is_dir() {
                if depth < DEPTH_MAX {
                    self.add(root, &path, depth + 1);
                }
            } else if meta.is_file() && is_manifest(&path) {
                self.files.insert(path.into(), Stamp::of(&meta));
            }
        }
    }
}

/// Reads a file.
pub(super) fn read(root: &Path, path: &Path, size: u64) -> Content {
    let text = if size > FILE_BYTES_MAX {
        Err(format!(
            "has {size} bytes; the maximum is {FILE_BYTES_MAX}: split it"
        ))
    } else {
        fs::read_to_string(root.join(path))
            .map_err(|error| format!("cannot be read: {error}; its objects keep their last state"))
    };
    match text {
        Ok(text) => Content::Text(text),
        Err(message) => Content::Unreadable(Problem {
            origin: Some(FileLine {
                file: path.to_owned(),
                line: 1,
            }),
            object: None,
            message,
            is_error: true,
        }),
    }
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
