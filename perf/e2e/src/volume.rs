//! A file system that a test can fill.

use std::io::Write;
use std::path::Path;
use std::process::Command;

use tempfile::TempDir;

/// A tmpfs of 48 MiB. It is unmounted when this is dropped.
pub struct SmallVolume(TempDir);

impl SmallVolume {
    /// Mounts it. Without root, it prints that the test is skipped.
    pub fn mount() -> Option<Self> {
        let folder = tempfile::tempdir().unwrap();
        let mounted = Command::new("mount")
            .args(["-t", "tmpfs", "-o", "size=48m", "shardway-e2e"])
            .arg(folder.path())
            .status();
        if !mounted.is_ok_and(|status| status.success()) {
            // The test runner does not hide direct writes.
            let _ = writeln!(
                std::io::stderr(),
                "skipped: cannot mount a file system of 48 MiB (needs root)"
            );
            return None;
        }
        Some(Self(folder))
    }

    /// Where it is mounted.
    pub fn path(&self) -> &Path {
        self.0.path()
    }
}

impl Drop for SmallVolume {
    fn drop(&mut self) {
        let _ = Command::new("umount")
            .arg("--lazy")
            .arg(self.path())
            .status();
    }
}
