//! The wall clock of one process. A preloaded library shifts it, so the machine keeps its time.

use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, ensure};

use crate::process::Process;

/// The offset of a clock, in a file that the process maps into its memory.
pub(super) struct Clock {
    library: PathBuf,
    path: PathBuf,
    file: File,
}

impl Clock {
    pub(super) fn new(process: Process) -> anyhow::Result<Self> {
        Self::in_folder(&std::env::temp_dir(), process)
    }

    fn in_folder(folder: &Path, process: Process) -> anyhow::Result<Self> {
        let library = folder.join("clock.so");
        if !library.exists() {
            let source = folder.join("clock.c");
            fs::write(&source, include_str!("clock.c"))?;
            let mut compiler = Command::new("cc");
            compiler
                .args(["-shared", "-fPIC", "-o"])
                .args([&library, &source])
                .arg("-ldl");
            ensure!(
                compiler.status().context("start cc")?.success(),
                "compile clock.c"
            );
        }
        let path = folder.join(format!("{process}.clock"));
        let clock = Self {
            library,
            file: File::create(&path)?,
            path,
        };
        clock.set(0)?;
        Ok(clock)
    }

    /// The environment of a process with this clock.
    pub(super) fn variables(&self) -> [(&'static str, &Path); 2] {
        [("LD_PRELOAD", &self.library), ("CHAOS_CLOCK", &self.path)]
    }

    pub(super) fn set(&self, offset_seconds: i64) -> anyhow::Result<()> {
        Ok(self.file.write_all_at(&offset_seconds.to_ne_bytes(), 0)?)
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use std::time::SystemTime;

    use super::*;

    #[test]
    fn a_process_sees_the_offset_of_its_clock() {
        let folder = tempfile::tempdir().unwrap();
        let clock = Clock::in_folder(folder.path(), Process::Etcd).unwrap();
        let now = || SystemTime::UNIX_EPOCH.elapsed().unwrap().as_secs() as i64;
        for offset in [0, -7200, 172_800] {
            clock.set(offset).unwrap();
            let before = now();
            let output = Command::new("date")
                .arg("+%s")
                .envs(clock.variables())
                .output();
            let text = String::from_utf8(output.unwrap().stdout).unwrap();
            let seen: i64 = text.trim().parse().unwrap();
            assert!((before..=now()).contains(&(seen - offset)), "{offset}");
        }
    }
}
