//! The file operations of the store, behind a trait, so that tests can simulate failures.

use std::collections::HashMap;
use std::fs::{File, OpenOptions};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use api_progress::waiting;

use rustix::fs::FlockOperation;

/// A folder of files, without subfolders.
///
/// Written data is durable only after [`Disk::sync`] of the file, and file names only after [`Disk::sync_folder`].
/// Before that, a crash can lose any part of the changes, in any order.
///
/// # Errors
/// Each operation returns the error of the operating system. After a failed `write_at` or `sync`, the content of the
/// file since the last `sync` is undefined.
pub trait Disk: Send {
    /// Returns the names of all files.
    fn list(&self) -> io::Result<Vec<String>>;
    /// Returns the content of a file.
    fn read(&self, name: &str) -> io::Result<Vec<u8>>;
    /// Creates or replaces a file with `zeros` zero bytes.
    fn create(&mut self, name: &str, zeros: u64) -> io::Result<()>;
    /// Writes `bytes` at an offset.
    fn write_at(&mut self, name: &str, offset: u64, bytes: &[u8]) -> io::Result<()>;
    /// Makes the content of a file durable.
    fn sync(&mut self, name: &str) -> io::Result<()>;
    /// Renames a file, and replaces `to` if it exists.
    fn rename(&mut self, from: &str, to: &str) -> io::Result<()>;
    /// Removes a file.
    fn remove(&mut self, name: &str) -> io::Result<()>;
    /// Makes creations, renames and removals durable.
    fn sync_folder(&mut self) -> io::Result<()>;
    /// Opens a file, so that its removal frees no space before the result is dropped. `None` for a simulated disk, or after an error.
    fn hold_open(&self, _name: &str) -> Option<File> {
        None
    }
    /// The same folder, for another thread. `None` for a simulated disk, whose operations must have a reproducible order.
    fn for_thread(&self) -> Option<Box<dyn Disk>> {
        None
    }
}

/// A folder of the file system. Only one process can open it at a time.
#[derive(Debug)]
pub struct RealDisk {
    folder: PathBuf,
    open: HashMap<String, File>,
    lock: Arc<File>,
}

impl RealDisk {
    /// Creates the folder if it does not exist, and locks it.
    ///
    /// # Errors
    /// [`ErrorKind::WouldBlock`] if another process has locked it. The message contains the process id.
    pub fn open(folder: &Path) -> io::Result<Self> {
        if !folder.is_dir() {
            std::fs::create_dir_all(folder)?;
            // Without this sync, a crash could remove the folder and the synced files in it.
            if let Some(parent) = folder.parent().filter(|parent| parent.is_dir()) {
                File::open(parent)?.sync_all()?;
            }
        }
        let path = folder.join("lock");
        let mut lock = OpenOptions::new()
            .create(true)
            .truncate(false)
            .read(true)
            .write(true)
            .mode(0o600)
            .open(&path)?;
        match rustix::fs::flock(&lock, FlockOperation::NonBlockingLockExclusive) {
            Ok(()) => {}
            Err(rustix::io::Errno::WOULDBLOCK) => {
                let holder = std::fs::read_to_string(&path).unwrap_or_default();
                let text = format!(
                    "process {} uses this folder; stop that process or choose another data folder",
                    holder.trim()
                );
                return Err(io::Error::new(ErrorKind::WouldBlock, text));
            }
            Err(error) => return Err(error.into()),
        }
        lock.set_len(0)?;
        lock.write_all(std::process::id().to_string().as_bytes())?;
        Ok(Self {
            folder: folder.to_owned(),
            open: HashMap::new(),
            lock: Arc::new(lock),
        })
    }

    fn file(&mut self, name: &str) -> io::Result<&File> {
        if !self.open.contains_key(name) {
            let file = OpenOptions::new()
                .read(true)
                .write(true)
                .open(self.folder.join(name))?;
            self.open.insert(name.to_owned(), file);
        }
        self.open
            .get(name)
            .ok_or_else(|| ErrorKind::NotFound.into())
    }
}

// A restart does not help against a volume that hangs, so these waits have no limit.
impl Disk for RealDisk {
    fn list(&self) -> io::Result<Vec<String>> {
        let mut names = Vec::new();
        for entry in std::fs::read_dir(&self.folder)? {
            if let Ok(name) = entry?.file_name().into_string() {
                names.push(name);
            }
        }
        Ok(names)
    }

    fn read(&self, name: &str) -> io::Result<Vec<u8>> {
        waiting(|| std::fs::read(self.folder.join(name)))
    }

    fn create(&mut self, name: &str, zeros: u64) -> io::Result<()> {
        let mut file = OpenOptions::new()
            .create(true)
            .truncate(true)
            .read(true)
            .write(true)
            .mode(0o600)
            .open(self.folder.join(name))?;
        // The zeros are written, not only allocated. Later syncs then flush data blocks, but no metadata.
        let block = vec![0; 64 * 1024];
        let mut left = zeros;
        while left > 0 {
            let part = usize::try_from(left).unwrap_or(usize::MAX).min(block.len());
            waiting(|| file.write_all(&block[..part]))?;
            left -= part as u64;
        }
        self.open.insert(name.to_owned(), file);
        Ok(())
    }

    fn write_at(&mut self, name: &str, offset: u64, bytes: &[u8]) -> io::Result<()> {
        waiting(|| self.file(name)?.write_all_at(bytes, offset))
    }

    fn sync(&mut self, name: &str) -> io::Result<()> {
        waiting(|| self.file(name)?.sync_data())
    }

    fn rename(&mut self, from: &str, to: &str) -> io::Result<()> {
        waiting(|| std::fs::rename(self.folder.join(from), self.folder.join(to)))?;
        self.open.remove(to);
        // Another thread may remove the file, and an open one would keep its space.
        self.open.remove(from);
        Ok(())
    }

    fn remove(&mut self, name: &str) -> io::Result<()> {
        self.open.remove(name);
        waiting(|| std::fs::remove_file(self.folder.join(name)))
    }

    fn sync_folder(&mut self) -> io::Result<()> {
        waiting(|| File::open(&self.folder)?.sync_all())
    }

    fn hold_open(&self, name: &str) -> Option<File> {
        File::open(self.folder.join(name)).ok()
    }

    fn for_thread(&self) -> Option<Box<dyn Disk>> {
        Some(Box::new(Self {
            folder: self.folder.clone(),
            open: HashMap::new(),
            lock: Arc::clone(&self.lock),
        }))
    }
}
