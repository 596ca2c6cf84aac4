//! A file system that a test can fill or freeze.

use std::io::Read;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use tempfile::TempDir;

/// A file system of 48 MiB. It is unmounted when this is dropped.
pub struct SmallVolume(TempDir);

/// Writes to a volume do not return until this is dropped, or the test is killed.
pub struct Frozen(Child);

impl SmallVolume {
    /// Mounts a tmpfs. Without root, it prints that the test is skipped.
    pub fn mount() -> Option<Self> {
        Self::mount_with(r#"mount -t tmpfs -o size=48m shardway-e2e "$0""#)
    }

    /// Like [`SmallVolume::mount`], with a file system that can be frozen.
    pub fn mount_ext4() -> Option<Self> {
        Self::mount_with(
            r#"truncate -s 48M "$0/image" && mkfs.ext4 -q "$0/image" && mount -o loop "$0/image" "$0""#,
        )
    }

    /// Uses all free space.
    pub fn fill(&self) {
        std::fs::write(self.path().join("filler"), vec![1; 48 << 20]).unwrap_err();
    }

    /// Undoes [`SmallVolume::fill`].
    pub fn free(&self) {
        std::fs::remove_file(self.path().join("filler")).unwrap();
    }

    /// Freezes a volume of [`SmallVolume::mount_ext4`].
    pub fn freeze(&self) -> Frozen {
        let script = r#"mountpoint -q "$0" && fsfreeze -f "$0" && { trap '' PIPE; echo; read _; fsfreeze -u "$0"; }"#;
        let mut shell = Command::new("sh")
            .args(["-c", script])
            .arg(self.path())
            .process_group(0)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        shell.stdout.take().unwrap().read_exact(&mut [0]).unwrap();
        Frozen(shell)
    }

    fn mount_with(script: &str) -> Option<Self> {
        let folder = tempfile::tempdir().unwrap();
        let mounted = Command::new("sh")
            .args(["-c", script])
            .arg(folder.path())
            .status();
        if !mounted.is_ok_and(|status| status.success()) {
            perf_testing::skip(
                "it mounts a file system of 48 MiB, which needs root with CAP_SYS_ADMIN",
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

impl Drop for Frozen {
    fn drop(&mut self) {
        // This closes the input of the shell.
        let _ = self.0.wait();
    }
}
