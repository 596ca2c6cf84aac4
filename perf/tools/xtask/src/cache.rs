//! The folder that all checkouts of a user share: compiled dependencies and tools.
//!
//! Each entry is a folder whose name ends with a hash of its pins. Any entry can be deleted between two commands.

pub(crate) mod dependencies;

use std::fs::{self, File};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use crate::workspace::target;

/// Above this size, the least recently used entries are deleted.
const BYTES_MAX: u64 = 8 << 30;

/// The file in each entry whose time is that of the last use. A folder without it is not ours, and is never deleted.
const LAST_USE: &str = "shardway-last-use";

/// The kind of the entries with programs. A test can start these at any time, without a lock.
const TOOLS: &str = "tools";

/// How long after their recorded use tools can still be running.
const LONGEST_RUN: Duration = Duration::from_secs(24 * 3600);

/// The folder for downloaded and built tools.
pub(crate) fn tools() -> PathBuf {
    entry(TOOLS, include_str!("../../conda/src/lib.rs"))
}

/// Creates an entry, or records its use. If the cache is not writable, the entry is in the target folder.
fn entry(kind: &str, pins: impl Hash) -> PathBuf {
    let mut hasher = DefaultHasher::new();
    pins.hash(&mut hasher);
    let name = format!("{kind}-{:016x}", hasher.finish());
    let shared = folder().map(|folder| folder.join(&name));
    shared
        .filter(|entry| record_use(entry, SystemTime::now()).is_ok())
        .unwrap_or_else(|| target().join("cache").join(kind))
}

/// Enforces [`BYTES_MAX`], and prints the size of the cache.
pub(crate) fn trim() {
    let Some(folder) = folder() else { return };
    match trim_to(&folder, BYTES_MAX) {
        Ok(bytes) => eprintln!(
            "xtask: the cache {} uses {} of {} MiB",
            folder.display(),
            bytes >> 20,
            BYTES_MAX >> 20
        ),
        Err(error) => eprintln!("xtask: cannot trim the cache {}: {error}", folder.display()),
    }
}

fn folder() -> Option<PathBuf> {
    let variable = |name: &str| std::path::absolute(std::env::var_os(name)?).ok();
    variable("SHARDWAY_CACHE")
        .or_else(|| Some(variable("XDG_CACHE_HOME")?.join("shardway")))
        .or_else(|| Some(variable("HOME")?.join(".cache/shardway")))
}

fn record_use(entry: &Path, now: SystemTime) -> io::Result<()> {
    fs::create_dir_all(entry)?;
    File::create(entry.join(LAST_USE))?.set_modified(now)
}

/// Returns the remaining bytes.
fn trim_to(folder: &Path, bytes_max: u64) -> io::Result<u64> {
    let mut entries = Vec::from_iter(fs::read_dir(folder)?.filter_map(|entry| {
        let path = entry.ok()?.path();
        let last_use = fs::metadata(path.join(LAST_USE)).ok()?.modified().ok()?;
        Some((last_use, bytes_in(&path), path))
    }));
    entries.sort();
    let mut total: u64 = entries.iter().map(|(_, bytes, _)| bytes).sum();
    for (last_use, bytes, path) in entries {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        if name.starts_with(TOOLS) && last_use.elapsed().unwrap_or_default() < LONGEST_RUN {
            continue;
        }
        let lock = File::open(&path)?;
        // Another command holds the lock while it fills or copies the entry.
        if total > bytes_max && lock.try_lock().is_ok() {
            fs::remove_dir_all(path)?;
            total -= bytes;
        }
    }
    Ok(total)
}

fn bytes_in(folder: &Path) -> u64 {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let sizes = entries.map(|entry| match entry.metadata() {
        Ok(metadata) if metadata.is_dir() => bytes_in(&entry.path()),
        metadata => metadata.map_or(0, |metadata| metadata.len()),
    });
    sizes.sum()
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use std::time::UNIX_EPOCH;

    use super::*;

    #[test]
    fn the_oldest_idle_entries_are_deleted_and_foreign_folders_stay() {
        let cache = tempfile::tempdir().unwrap();
        let names = ["foreign", "locked", "old", "new"];
        for (second, name) in (0..).zip(names) {
            let entry = cache.path().join(name);
            fs::create_dir_all(entry.join("deps")).unwrap();
            fs::write(entry.join("deps/library"), [0; 100]).unwrap();
            if name != "foreign" {
                record_use(&entry, UNIX_EPOCH + Duration::from_secs(second)).unwrap();
            }
        }
        let lock = File::open(cache.path().join("locked")).unwrap();
        lock.lock().unwrap();
        assert_eq!(trim_to(cache.path(), 300).unwrap(), 300);
        assert_eq!(trim_to(cache.path(), 299).unwrap(), 200);
        let exists = names.map(|name| cache.path().join(name).exists());
        assert_eq!(exists, [true, true, false, true]);
    }

    #[test]
    fn tools_stay_while_a_run_can_need_them() {
        let cache = tempfile::tempdir().unwrap();
        let entry = cache.path().join("tools-0");
        for (last_use, remaining) in [(SystemTime::now(), 100), (UNIX_EPOCH, 0)] {
            record_use(&entry, last_use).unwrap();
            fs::write(entry.join("etcd"), [0; 100]).unwrap();
            assert_eq!(trim_to(cache.path(), 0).unwrap(), remaining);
        }
    }
}
