//! Runs named stages, and prints their times. Records what was skipped, and what has passed.

use std::fmt::Display;
use std::fs;
use std::path::PathBuf;
use std::time::Instant;

use super::background::Background;
use super::cpu::Cpu;
use super::passed::{Inputs, Passed, PassedWith};
use crate::workspace::{is_ci, target};

/// The file of [`perf_testing::SKIPPED_FILE`] for this process.
pub(super) fn skipped_file() -> PathBuf {
    target().join(format!("test/skipped-{}", std::process::id()))
}

/// Runs `work`, and prints its name and its time.
pub(crate) fn timed<T>(name: &str, work: impl FnOnce() -> Result<T, String>) -> Result<T, String> {
    println!("xtask: {name}");
    let began = Instant::now();
    let result = work();
    let verb = if result.is_ok() {
        "took"
    } else {
        "failed after"
    };
    println!("xtask: {name} {verb} {} s", began.elapsed().as_secs());
    result
}

/// The stages that a run leaves out because they have passed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Reuse {
    None,
    /// Those that have passed with the current files.
    SameFiles,
    /// Those whose last run has passed.
    AnyFiles,
}

/// A stage in the printed table.
struct Row {
    name: String,
    seconds: u64,
    cpu: Cpu,
    result: &'static str,
}

impl Row {
    fn not_run(name: &str, result: &'static str) -> Self {
        Self {
            name: name.to_owned(),
            seconds: 0,
            cpu: Cpu::default(),
            result,
        }
    }
}

/// The stages of one command.
pub(super) struct Stages {
    command: &'static str,
    began: Instant,
    rows: Vec<Row>,
    background: Vec<Background>,
    failed: Vec<String>,
    skipped: Vec<String>,
    /// The file to which tests append a line if they are skipped.
    skipped_file: PathBuf,
    /// Whether a skipped stage or test fails the command.
    is_strict: bool,
    /// Parts of the names of the stages to run. Empty for all.
    only: Vec<String>,
    /// `None` if the command does not record its stages.
    passed: Option<Passed>,
    reuse: Reuse,
    /// The files on which the next stages depend.
    inputs: Inputs,
    /// Whether the command has all stages of all jobs.
    completes_record: bool,
    /// Whether [`Stages::run`] returns `Ok` for a failed stage, which [`Stages::finish`] then reports.
    continues_after_failure: bool,
}

impl Stages {
    pub(super) fn new(command: &'static str) -> Result<Self, String> {
        let folder = target().join("test");
        fs::create_dir_all(&folder)
            .map_err(|error| format!("create {}: {error}", folder.display()))?;
        Ok(Self::with(command, skipped_file(), is_ci()))
    }

    fn with(command: &'static str, skipped_file: PathBuf, is_strict: bool) -> Self {
        // An interrupted process with the same id may have left it.
        let _ = fs::remove_file(&skipped_file);
        Self {
            command,
            began: Instant::now(),
            rows: Vec::new(),
            background: Vec::new(),
            failed: Vec::new(),
            skipped: Vec::new(),
            skipped_file,
            is_strict,
            only: Vec::new(),
            passed: None,
            reuse: Reuse::None,
            inputs: Inputs::Code,
            completes_record: false,
            continues_after_failure: false,
        }
    }

    /// Selects the stages whose names contain one of `parts`.
    pub(super) fn only(self, parts: &[String]) -> Self {
        Self {
            only: parts.to_vec(),
            ..self
        }
    }

    /// Records the stages that pass, and leaves out those that `reuse` selects.
    pub(super) fn recording(self, passed: Passed, reuse: Reuse) -> Self {
        Self {
            passed: Some(passed),
            reuse,
            ..self
        }
    }

    /// Says whether the command has all stages of all jobs, so that its success ends the record.
    pub(super) fn completing_record(self, completes_record: bool) -> Self {
        Self {
            completes_record,
            ..self
        }
    }

    /// Lets the other stages run after a failed one.
    pub(super) fn continuing_after_failure(self, continues_after_failure: bool) -> Self {
        Self {
            continues_after_failure,
            ..self
        }
    }

    /// Runs quick stages that read documents. Only these run again after a change of a document.
    pub(super) fn rerun_after_document_change(
        &mut self,
        stages: impl FnOnce(&mut Self) -> Result<(), String>,
    ) -> Result<(), String> {
        let outer = std::mem::replace(&mut self.inputs, Inputs::CodeAndDocuments);
        let result = stages(self);
        self.inputs = outer;
        result
    }

    /// Runs a stage that later stages need, also if it has passed before. Its failure ends the run.
    pub(super) fn run_required<T>(
        &mut self,
        name: &str,
        work: impl FnOnce() -> Result<T, String>,
    ) -> Result<T, String> {
        let (began, cpu) = (Instant::now(), Cpu::since_boot());
        let (number, minute) = (self.rows.len() + 1, self.began.elapsed().as_secs() / 60);
        let result = timed(&format!("[stage {number}, minute {minute}] {name}"), work);
        self.rows.push(Row {
            name: name.to_owned(),
            seconds: began.elapsed().as_secs(),
            cpu: cpu.elapsed(),
            result: if result.is_ok() { "passed" } else { "FAILED" },
        });
        result
    }

    /// Lets a command run beside the next stages. Its failure ends the run before the next stage.
    pub(super) fn add_background(&mut self, command: Background) {
        self.background.push(command);
    }

    /// Runs the stage that waits for a command in the background, if that command was started.
    pub(super) fn wait_for(&mut self, name: &str) -> Result<(), String> {
        let Some(at) = self
            .background
            .iter()
            .position(|command| command.name == name)
        else {
            return Ok(());
        };
        let mut command = self.background.remove(at);
        self.mark_not_passed(name)?;
        self.run_required(name, || command.wait())?;
        self.passed
            .as_ref()
            .map_or(Ok(()), |passed| passed.add(name))
    }

    fn mark_not_passed(&self, name: &str) -> Result<(), String> {
        let passed = self.passed.as_ref();
        passed.map_or(Ok(()), |passed| passed.mark_not_passed(name))
    }

    /// The text in the table for a stage that this run leaves out because it has passed.
    fn reused(&self, name: &str) -> Option<&'static str> {
        match (self.passed.as_ref()?.find(name, self.inputs)?, self.reuse) {
            (PassedWith::SameFiles, Reuse::SameFiles | Reuse::AnyFiles) => Some("passed before"),
            (PassedWith::OtherFiles, Reuse::AnyFiles) => Some("passed before a change"),
            (PassedWith::OtherFiles, Reuse::SameFiles) | (_, Reuse::None) => None,
        }
    }

    /// Runs a stage, unless it is not selected or has passed before.
    pub(super) fn run(
        &mut self,
        name: &str,
        work: impl FnOnce() -> Result<(), String>,
    ) -> Result<(), String> {
        if !self.is_selected(name) {
            return Ok(());
        }
        if let Some(at) = self.background.iter_mut().position(Background::has_failed) {
            self.wait_for(self.background[at].name)?;
        }
        if let Some(text) = self.reused(name) {
            self.rows.push(Row::not_run(name, text));
            return Ok(());
        }
        self.mark_not_passed(name)?;
        let result = self.run_required(name, work);
        let skipped = fs::read_to_string(&self.skipped_file).unwrap_or_default();
        let _ = fs::remove_file(&self.skipped_file);
        self.skipped.extend(skipped.lines().map(str::to_owned));
        match (result, &self.passed) {
            // A stage with skipped tests runs again, so that the last run also reports them.
            (Ok(()), Some(passed)) if skipped.is_empty() => passed.add(name),
            (Err(error), _) if self.continues_after_failure => {
                eprintln!("xtask: {error}");
                self.failed.push(name.to_owned());
                Ok(())
            }
            (result, _) => result,
        }
    }

    /// Like [`Stages::run`], but skips the stage if `require` returns an error, which says what this machine lacks.
    pub(super) fn run_if<E: Display>(
        &mut self,
        name: &str,
        require: impl FnOnce() -> Result<(), E>,
        work: impl FnOnce() -> Result<(), String>,
    ) -> Result<(), String> {
        // `require` can install packages.
        if self.is_selected(name)
            && self.reused(name).is_none()
            && let Err(reason) = require()
        {
            self.skip(name, &reason.to_string());
            return Ok(());
        }
        self.run(name, work)
    }

    /// Like [`Stages::run`], for a quick stage that also runs if it has passed before.
    pub(super) fn run_unrecorded(
        &mut self,
        name: &str,
        work: impl FnOnce() -> Result<(), String>,
    ) -> Result<(), String> {
        let passed = self.passed.take();
        let result = self.run(name, work);
        self.passed = passed;
        result
    }

    /// Records that this machine cannot run a stage.
    pub(super) fn skip(&mut self, name: &str, reason: &str) {
        if self.is_selected(name) {
            self.rows.push(Row::not_run(name, "skipped"));
            self.skipped.push(format!("{name}: {reason}"));
        }
    }

    /// Whether the command line has no selection of stages.
    pub(super) fn selects_all(&self) -> bool {
        self.only.is_empty()
    }

    /// Whether the command line selects a stage.
    pub(super) fn is_selected(&self, name: &str) -> bool {
        self.only.is_empty() || self.only.iter().any(|part| name.contains(part))
    }

    /// Prints the results so far, and says what follows. In CI, an earlier skip ends the run here.
    pub(super) fn checkpoint(&self, next: &str) -> Result<(), String> {
        if !self.continues_after_failure {
            self.refuse_skips()?;
        }
        self.print_table();
        println!("xtask: next: {next}\n");
        Ok(())
    }

    fn refuse_skips(&self) -> Result<(), String> {
        if self.is_strict && !self.skipped.is_empty() {
            return Err(
                "in CI, a skipped stage or test is a failure; the lines above give the reasons"
                    .into(),
            );
        }
        Ok(())
    }

    fn print_table(&self) {
        println!("\nSECONDS    CPU  BACKGROUND  {:23} STAGE", "RESULT");
        for row in &self.rows {
            println!(
                "{:>7} {:>6} {:>11}  {:23} {}",
                row.seconds, row.cpu.busy, row.cpu.background, row.result, row.name
            );
        }
        println!(
            "xtask: CPU is in seconds of the whole machine; BACKGROUND is the part that ran with a low priority"
        );
        for skipped in &self.skipped {
            println!("xtask: skipped: {skipped}");
        }
    }

    /// Prints all stages, and returns the result of the command. `result` is that of the stage that ended the run.
    pub(super) fn finish(self, result: Result<(), String>) -> Result<(), String> {
        self.print_table();
        println!(
            "xtask: {} took {} s, and its stages {} CPU seconds",
            self.command,
            self.began.elapsed().as_secs(),
            self.rows.iter().map(|row| row.cpu.busy).sum::<u64>()
        );
        result?;
        if !self.failed.is_empty() {
            let failed = self.failed.join("; ");
            return Err(format!(
                "failed stages: {failed}. After a fix, add --continue to leave out the stages that have passed"
            ));
        }
        self.refuse_skips()?;
        let is_found = |part: &&String| self.rows.iter().any(|row| row.name.contains(*part));
        if let Some(part) = self.only.iter().find(|part| !is_found(part)) {
            return Err(format!("--only: no stage has {part:?} in its name"));
        }
        match self.passed {
            Some(passed) if self.completes_record && self.skipped.is_empty() => passed.complete(),
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests;
