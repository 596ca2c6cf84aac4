//! The volume of one process.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use anyhow::Context;
use perf_e2e::SmallVolume;
use rustix::fs::{FallocateFlags, fallocate};

const PAGE_BYTES: usize = 4096;

/// A small file system in memory.
pub(super) struct Disk(SmallVolume);

impl Disk {
    pub(super) fn mount() -> anyhow::Result<Self> {
        SmallVolume::mount().map(Self).context("mount a volume")
    }

    /// The data folder of the process.
    pub(super) fn data(&self) -> PathBuf {
        self.0.path().join("data")
    }

    /// Uses all space, also that which files have reserved at their ends, as a file system with
    /// copy on write can. Otherwise, Raft would notice a full disk only after megabytes of entries.
    /// The process must be stopped meanwhile.
    pub(super) fn fill(&self) -> anyhow::Result<()> {
        if self.data().exists() {
            release_reserves(&self.data()).context("release the reserved space")?;
        }
        self.0.fill();
        Ok(())
    }

    pub(super) fn free(&self) {
        self.0.free();
    }
}

/// Turns the zeros at the end of each file into a hole. The content stays the same.
fn release_reserves(path: &Path) -> io::Result<()> {
    if path.is_dir() {
        return fs::read_dir(path)?.try_for_each(|entry| release_reserves(&entry?.path()));
    }
    let bytes = fs::read(path)?;
    let is_used = |page: &[u8]| page != &[0; PAGE_BYTES][..page.len()];
    let last = bytes.chunks(PAGE_BYTES).rposition(is_used);
    let used = last.map_or(0, |page| (page + 1) * PAGE_BYTES);
    if used < bytes.len() {
        let file = File::options().write(true).open(path)?;
        let hole = FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE;
        fallocate(file, hole, used as u64, (bytes.len() - used) as u64)?;
    }
    Ok(())
}
