//! Replaces a file in one step.
//!
//! ```text
//!   content --write--> temporary file --sync, close, rename--> file --sync--> folder
//! ```
//!
//! **Invariants**
//! - A reader sees the old content or the new one, never a part.
//! - The temporary file is always created by this call. So its permissions hold from the first
//!   byte, and a link at its path is never followed.
//! - A failure before the rename leaves the old file as it was, and no temporary file.
//!
//! It deliberately does not know: who else writes the file, and which names a watcher of the
//! folder ignores. The caller holds the lock and names the temporary file.
//!
//! Two writers replace files without this crate:
//! - `operator/model/status/src/folder.rs` swaps a status file with a spare one
//!   (`RENAME_EXCHANGE`), so that no inode is created or freed.
//! - The Raft store (`operator/replicate/consensus/src/store`) writes through its own interface to
//!   the disk, so that tests can simulate failures.

use std::fs::{self, File, Metadata};
use std::io::{self, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, fchown};
use std::path::{Path, PathBuf};

/// How [`replace`] writes a file.
#[derive(Debug)]
pub struct Options {
    /// Where the content is until it is complete.
    pub temporary: Temporary,
    /// Who can read the new file.
    pub access: Access,
    /// What is on disk when [`replace`] returns.
    pub durability: Durability,
}

/// The path of the temporary file, which must be on the same file system as the file.
#[derive(Debug)]
pub enum Temporary {
    /// No other writer uses this path now, so a file there was left by a crash and is removed.
    RemoveIfPresent(PathBuf),
    /// A file at this path can belong to another writer, so it stays and the write fails.
    FailIfPresent(PathBuf),
}

/// The permissions of the new file.
#[derive(Debug)]
pub enum Access {
    /// Mode 0600.
    Owner,
    /// Mode 0666, less the umask.
    Umask,
    /// The mode of another file, and also its owner and group if this process may set them. The
    /// mode is 0600 until the content is complete.
    Like(Box<Metadata>),
}

/// What a power failure can do to a file that was replaced.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Durability {
    /// Nothing is synced, so the file can be empty afterwards.
    Unsynced,
    /// The content is synced before the rename, so the file has its old or its new content.
    FileSynced,
    /// The folder is synced too, so the file has its new content.
    FileAndFolderSynced,
}

/// Creates or replaces the file at `path`. A link at `path` is replaced, not followed.
///
/// # Errors
/// Returns the error of the file system. The old file is then unchanged, unless only the sync of
/// the folder has failed.
pub fn replace(path: &Path, content: &[u8], options: Options) -> io::Result<()> {
    replace_with(path, options, |file| file.write_all(content))
}

/// Replaces a file durably with one that only its owner can read, such as a key. The temporary
/// file has the added extension `new`.
///
/// # Errors
/// As for [`replace`].
pub fn write_private(path: &Path, text: &str) -> io::Result<()> {
    let options = Options {
        temporary: Temporary::RemoveIfPresent(path.with_added_extension("new")),
        access: Access::Owner,
        durability: Durability::FileAndFolderSynced,
    };
    replace(path, text.as_bytes(), options)
}

fn replace_with(
    path: &Path,
    options: Options,
    write: impl FnOnce(&mut File) -> io::Result<()>,
) -> io::Result<()> {
    let temporary = match &options.temporary {
        Temporary::RemoveIfPresent(temporary) => remove_leftover(temporary).map(|()| temporary)?,
        Temporary::FailIfPresent(temporary) => temporary,
    };
    let mode = match options.access {
        Access::Owner | Access::Like(_) => 0o600,
        Access::Umask => 0o666,
    };
    let mut file = File::options()
        .write(true)
        .create_new(true)
        .mode(mode)
        .open(temporary)?;
    write(&mut file)
        .and_then(|()| close(file, &options))
        .and_then(|()| fs::rename(temporary, path))
        .inspect_err(|_| drop(fs::remove_file(temporary)))?;
    if options.durability == Durability::FileAndFolderSynced {
        File::open(folder_of(path))?.sync_all()?;
    }
    Ok(())
}

fn remove_leftover(temporary: &Path) -> io::Result<()> {
    match fs::remove_file(temporary) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}

/// Completes the temporary file. It is closed before the rename, because the operator does not
/// read a manifest that a process has open for writing.
fn close(file: File, options: &Options) -> io::Result<()> {
    if let Access::Like(other) = &options.access {
        // Only root can keep another owner.
        let _ = fchown(&file, Some(other.uid()), Some(other.gid()));
        file.set_permissions(other.permissions())?;
    }
    match options.durability {
        Durability::Unsynced => Ok(()),
        Durability::FileSynced | Durability::FileAndFolderSynced => file.sync_all(),
    }
}

fn folder_of(path: &Path) -> &Path {
    // The parent of a bare name is empty, and cannot be opened.
    path.parent()
        .filter(|folder| !folder.as_os_str().is_empty())
        .unwrap_or(Path::new("."))
}

#[cfg(test)]
mod tests;
