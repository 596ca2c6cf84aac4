//! The record of the stages that have passed, with which `--full` continues. Runs in the same checkout append to one file.

use std::fs;
use std::io::Write;
use std::path::PathBuf;

/// Replaces the fingerprint in the line of a stage that has not passed.
const NOT_PASSED: &str = "-";

/// Each line has the fingerprint of the checkout, and the name of a stage. The last line of a stage applies.
pub(super) struct Passed {
    file: PathBuf,
    /// Reads the state of the checkout. `None` outside a git repository, where each earlier run counts as one with other files.
    read_fingerprint: Box<dyn Fn() -> Option<u64>>,
    /// The state of the checkout when this run began.
    fingerprint: Option<u64>,
}

/// The files with which a stage has passed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PassedWith {
    SameFiles,
    OtherFiles,
}

impl Passed {
    pub(super) fn new(file: PathBuf, read_fingerprint: impl Fn() -> Option<u64> + 'static) -> Self {
        Self {
            file,
            fingerprint: read_fingerprint(),
            read_fingerprint: Box::new(read_fingerprint),
        }
    }

    /// `None` if the last run of the stage has not passed.
    pub(super) fn find(&self, stage: &str) -> Option<PassedWith> {
        let text = fs::read_to_string(&self.file).ok()?;
        let mut rows = text.lines().filter_map(|line| line.split_once(' '));
        let (fingerprint, _) = rows.rfind(|(_, name)| *name == stage)?;
        let is_same = self.fingerprint == Some(fingerprint.parse().ok()?);
        Some(if is_same {
            PassedWith::SameFiles
        } else {
            PassedWith::OtherFiles
        })
    }

    pub(super) fn add(&self, stage: &str) -> Result<(), String> {
        // After a change during the run, the stage may have tested either state, so it gets the fingerprint of neither.
        let is_unchanged = (self.read_fingerprint)() == self.fingerprint;
        let fingerprint = self.fingerprint.filter(|_| is_unchanged);
        self.append(&fingerprint.unwrap_or_default().to_string(), stage)
    }

    /// Called before a stage runs, so that an earlier success does not hide a failure or an interruption.
    pub(super) fn mark_not_passed(&self, stage: &str) -> Result<(), String> {
        match self.find(stage) {
            Some(_) => self.append(NOT_PASSED, stage),
            None => Ok(()),
        }
    }

    pub(super) fn clear(&self) {
        let _ = fs::remove_file(&self.file);
    }

    fn append(&self, fingerprint: &str, stage: &str) -> Result<(), String> {
        let mut options = fs::OpenOptions::new();
        let file = options.create(true).append(true).open(&self.file);
        // One write, so that the lines of two runs do not mix.
        file.and_then(|mut file| file.write_all(format!("{fingerprint} {stage}\n").as_bytes()))
            .map_err(|error| format!("write {}: {error}", self.file.display()))
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use std::cell::Cell;

    use super::*;

    #[test]
    fn a_stage_that_ran_while_files_changed_has_passed_with_neither_state() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("passed");
        let state = Cell::new(1);
        let changing = Passed::new(file.clone(), move || Some(state.replace(2)));
        changing.add("a").unwrap();
        for files in [1, 2] {
            let later = Passed::new(file.clone(), move || Some(files));
            assert_eq!(later.find("a"), Some(PassedWith::OtherFiles));
        }
    }
}
