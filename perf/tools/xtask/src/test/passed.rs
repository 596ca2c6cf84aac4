//! The record of the stages that have passed, with which `--full` continues. Runs in the same checkout append to one file.

use std::fs;
use std::io::Write;
use std::path::PathBuf;

use super::checkout::Fingerprint;

/// Replaces the fingerprint in the line of a stage that has not passed.
const NOT_PASSED: &str = "-";

/// Replaces the name of a stage in the line that says that all stages of all jobs have passed.
const COMPLETE: &str = "(complete)";

/// Each line has the fingerprint of the checkout, and the name of a stage. The last line of a stage applies.
pub(super) struct Passed {
    file: PathBuf,
    /// Reads the state of the checkout. `None` outside a git repository, where each earlier run counts as one with other files.
    read_fingerprint: Box<dyn Fn() -> Option<Fingerprint>>,
    /// The state of the checkout when this run began.
    fingerprint: Option<Fingerprint>,
}

/// The files whose change makes a stage run again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Inputs {
    Code,
    CodeAndDocuments,
}

/// The inputs with which a stage has passed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PassedWith {
    SameFiles,
    OtherFiles,
}

impl Passed {
    pub(super) fn new(
        file: PathBuf,
        read_fingerprint: impl Fn() -> Option<Fingerprint> + 'static,
    ) -> Self {
        Self {
            file,
            fingerprint: read_fingerprint(),
            read_fingerprint: Box::new(read_fingerprint),
        }
    }

    /// `None` if the last run of the stage has not passed.
    ///
    /// A complete run ends the record, so that the same command tests everything again. Its results
    /// count only for a run after a change of documents alone.
    pub(super) fn find(&self, stage: &str, inputs: Inputs) -> Option<PassedWith> {
        let text = fs::read_to_string(&self.file).ok()?;
        let rows = text.lines().filter_map(|line| line.split_once(' '));
        let (mut passed, mut completed) = (None, None);
        for (fingerprint, name) in rows {
            if name == stage {
                (passed, completed) = (parse(fingerprint), None);
            } else if name == COMPLETE {
                completed = parse(fingerprint);
            }
        }
        let passed = passed?;
        let is_same = self.fingerprint.is_some_and(|now| match inputs {
            Inputs::Code => now.code == passed.code,
            Inputs::CodeAndDocuments => now == passed,
        });
        match completed {
            None if is_same => Some(PassedWith::SameFiles),
            None => Some(PassedWith::OtherFiles),
            Some(completed) if is_same && self.fingerprint != Some(completed) => {
                Some(PassedWith::SameFiles)
            }
            Some(_) => None,
        }
    }

    pub(super) fn add(&self, stage: &str) -> Result<(), String> {
        let before = self.fingerprint.unwrap_or_default();
        let now = (self.read_fingerprint)().unwrap_or_default();
        // After a change during the run, the stage may have tested either state, so it gets the hash of neither.
        let unchanged = |before: u64, now: u64| if before == now { now } else { 0 };
        let code = unchanged(before.code, now.code);
        let documents = unchanged(before.documents, now.documents);
        self.append(&format!("{code}/{documents}"), stage)
    }

    /// Called before a stage runs, so that an earlier success does not hide a failure or an interruption.
    pub(super) fn mark_not_passed(&self, stage: &str) -> Result<(), String> {
        self.append(NOT_PASSED, stage)
    }

    /// Records that all stages of all jobs have passed.
    pub(super) fn complete(&self) -> Result<(), String> {
        self.add(COMPLETE)
    }

    fn append(&self, fingerprint: &str, stage: &str) -> Result<(), String> {
        let mut options = fs::OpenOptions::new();
        let file = options.create(true).append(true).open(&self.file);
        // One write, so that the lines of two runs do not mix.
        file.and_then(|mut file| file.write_all(format!("{fingerprint} {stage}\n").as_bytes()))
            .map_err(|error| format!("write {}: {error}", self.file.display()))
    }
}

fn parse(fingerprint: &str) -> Option<Fingerprint> {
    let (code, documents) = fingerprint.split_once('/')?;
    Some(Fingerprint {
        code: code.parse().ok()?,
        documents: documents.parse().ok()?,
    })
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use std::cell::Cell;

    use super::*;

    /// Records a stage while the checkout changes, and returns its result for both states.
    fn found_after(states: [(u64, u64); 2], inputs: Inputs) -> [Option<PassedWith>; 2] {
        let states = states.map(|(code, documents)| Fingerprint { code, documents });
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("passed");
        let state = Cell::new(states[0]);
        let changing = Passed::new(file.clone(), move || Some(state.replace(states[1])));
        changing.add("a").unwrap();
        states.map(|state| Passed::new(file.clone(), move || Some(state)).find("a", inputs))
    }

    #[test]
    fn a_stage_that_ran_while_its_inputs_changed_has_passed_with_neither_state() {
        let (code, documents) = ([(1, 1), (2, 1)], [(1, 1), (1, 2)]);
        let [same, other] = [PassedWith::SameFiles, PassedWith::OtherFiles].map(Some);
        assert_eq!(found_after(code, Inputs::Code), [other; 2]);
        assert_eq!(found_after(documents, Inputs::CodeAndDocuments), [other; 2]);
        assert_eq!(found_after(documents, Inputs::Code), [same; 2]);
    }
}
