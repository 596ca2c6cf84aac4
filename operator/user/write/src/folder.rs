//! Reads and replaces the files of a folder that an operator watches.

use std::fs::{self, TryLockError};
use std::io;
use std::path::Path;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use api_atomic_file::{Access, Durability, Options, Temporary};

use crate::File;

/// Time to wait for another writer. A suspended command must not block the console forever.
const WAIT_MAX: Duration = Duration::from_secs(30);
const TRY_EVERY: Duration = Duration::from_millis(10);

/// Orders the threads of this process also where the file system cannot lock a folder.
static IN_PROCESS: Mutex<()> = Mutex::new(());

/// The right to change the files of a folder. Hold it from [`load`] to [`Lock::store`], or another writer's change can be lost.
pub struct Lock {
    _folder: fs::File,
    _in_process: MutexGuard<'static, ()>,
}

/// Who can read a new file. An existing file keeps its permissions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Readers {
    /// For a file that can contain Secrets.
    Owner,
    /// As the umask allows.
    Usual,
}

/// Reads a file. One that does not exist is empty.
///
/// # Errors
/// If it cannot be read, or has more than `mib_max` MiB.
pub fn load(path: &Path, mib_max: u64) -> io::Result<File> {
    match fs::metadata(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(File::default()),
        Ok(metadata) if metadata.len() > mib_max << 20 => Err(io::Error::new(
            io::ErrorKind::FileTooLarge,
            format!("it has more than {mib_max} MiB; split it, or use an editor"),
        )),
        _ => File::decode(fs::read(path)?),
    }
}

impl Lock {
    /// Blocks the thread until no other command or console writes to the folder.
    ///
    /// # Errors
    /// If the folder cannot be opened, or stays locked for 30 s.
    pub fn acquire(root: &Path) -> io::Result<Self> {
        let end = Instant::now() + WAIT_MAX;
        let in_process = IN_PROCESS.lock().unwrap_or_else(PoisonError::into_inner);
        let folder = fs::File::open(root)?;
        // Another error means that the file system has no such locks, as NFS for folders.
        while let Err(TryLockError::WouldBlock) = folder.try_lock() {
            if Instant::now() > end {
                let message = "another command or console holds the lock of the folder; end it";
                return Err(io::Error::new(io::ErrorKind::TimedOut, message));
            }
            std::thread::sleep(TRY_EVERY);
        }
        Ok(Self {
            _folder: folder,
            _in_process: in_process,
        })
    }

    /// Replaces a file at once, so that the operator never reads a part of it. An empty file is removed, but a link stays a link.
    ///
    /// # Errors
    /// If the user may not write the file or its folder. The file is then unchanged.
    pub fn store(&self, path: &Path, file: &File, readers: Readers) -> io::Result<()> {
        let is_link = path.is_symlink();
        if file.is_lossy() {
            return Err(io::Error::new(
                io::ErrorKind::InvalidData,
                crate::EditError::Lossy,
            ));
        }
        let path = match fs::canonicalize(path) {
            // The rename would replace a link whose target is missing.
            Err(error) if is_link => return Err(error),
            resolved => resolved.unwrap_or_else(|_| path.to_owned()),
        };
        let old = fs::metadata(&path).ok();
        if old.is_some() {
            // A rename would replace a file that the user may not write.
            rustix::fs::access(&path, rustix::fs::Access::WRITE_OK)?;
        }
        if file.is_empty() && !is_link {
            return fs::remove_file(path);
        }
        // The operator skips hidden files. A killed process with the same id may have left this one.
        let temporary = path.with_file_name(format!(".shardway-{}.new", std::process::id()));
        let access = match (old, readers) {
            (Some(old), _) => Access::Like(old.into()),
            (None, Readers::Owner) => Access::Owner,
            (None, Readers::Usual) => Access::Umask,
        };
        let options = Options {
            temporary: Temporary::RemoveIfPresent(temporary),
            access,
            durability: Durability::FileSynced,
        };
        api_atomic_file::replace(&path, &file.encode(), options)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use std::os::unix::fs::{MetadataExt, PermissionsExt};

    use super::*;

    #[test]
    fn links_and_permissions_stay_and_an_empty_file_is_removed() {
        let root = tempfile::tempdir().unwrap();
        let [real, link, new] = ["real", "link", "new"].map(|name| root.path().join(name));
        fs::write(&real, "# old\n").unwrap();
        fs::set_permissions(&real, fs::Permissions::from_mode(0o640)).unwrap();
        std::os::unix::fs::symlink(&real, &link).unwrap();
        let lock = Lock::acquire(root.path()).unwrap();
        let mut file = load(&link, 1).unwrap();
        file.append("a: b\n");
        for path in [&link, &new] {
            lock.store(path, &file, Readers::Owner).unwrap();
        }
        assert_eq!(fs::read_to_string(&real).unwrap(), "# old\n---\na: b\n");
        let modes = [&real, &new].map(|path| fs::metadata(path).unwrap().mode() & 0o777);
        assert_eq!(modes, [0o640, 0o600]);
        for path in [&link, &new] {
            lock.store(path, &File::default(), Readers::Owner).unwrap();
        }
        assert!(link.is_symlink() && real.exists() && !new.exists());
    }

    #[test]
    fn the_lock_excludes_other_processes_until_it_is_dropped() {
        let root = tempfile::tempdir().unwrap();
        // The kernel treats each opening of the folder as another holder.
        let other = fs::File::open(root.path()).unwrap();
        let lock = Lock::acquire(root.path()).unwrap();
        assert!(matches!(other.try_lock(), Err(TryLockError::WouldBlock)));
        drop(lock);
        assert!(other.try_lock().is_ok());
    }
}
