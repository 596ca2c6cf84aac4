//! Runs named stages, and prints their times. Records what was skipped, and for `--full` what has passed.

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::Instant;

use super::checkout::Files;
use crate::workspace::{is_ci, target};

/// The variable with the file to which a skipped test appends a line. `perf-testing` reads it.
pub(super) const SKIPPED: &str = "SHARDWAY_SKIPPED";

/// The file of [`SKIPPED`] for this process.
pub(super) fn skipped_file() -> PathBuf {
    target().join(format!("test/skipped-{}", std::process::id()))
}

/// Reports a skipped part of a task that `--full` may have started as a stage.
pub(crate) fn report_skipped(text: &str) -> Result<(), String> {
    println!("xtask: skipped: {text}");
    std::env::var_os(SKIPPED).map_or(Ok(()), |file| append(Path::new(&file), text))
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

/// The stages of one command.
pub(super) struct Stages {
    command: &'static str,
    began: Instant,
    /// Each stage with its seconds and its result.
    rows: Vec<(String, u64, &'static str)>,
    failed: Vec<String>,
    skipped: Vec<String>,
    /// The file to which tests append a line if they are skipped.
    skipped_file: PathBuf,
    /// Whether a skipped stage or test fails the command.
    is_strict: bool,
    /// Parts of the names of the stages to run. Empty for all.
    only: Vec<String>,
    /// The file with the names of the stages that have passed.
    passed_file: Option<PathBuf>,
    /// Whether [`Stages::run`] returns `Ok` for a failed stage, which [`Stages::finish`] then reports.
    continues_after_failure: bool,
}

impl Stages {
    pub(super) fn new(command: &'static str) -> Result<Self, String> {
        create(&target().join("test"))?;
        Ok(Self::with(command, skipped_file(), is_ci()))
    }

    fn with(command: &'static str, skipped_file: PathBuf, is_strict: bool) -> Self {
        // An interrupted process with the same id may have left it.
        let _ = fs::remove_file(&skipped_file);
        Self {
            command,
            began: Instant::now(),
            rows: Vec::new(),
            failed: Vec::new(),
            skipped: Vec::new(),
            skipped_file,
            is_strict,
            only: Vec::new(),
            passed_file: None,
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

    /// Leaves out the stages that `folder` lists as passed, if the checkout is unchanged or if `accepts_changes`.
    pub(super) fn resume(&mut self, folder: &Path, accepts_changes: bool) -> Result<(), String> {
        self.resume_with(
            folder,
            Files::of_checkout().map(Files::without_results),
            accepts_changes,
        )
    }

    fn resume_with(
        &mut self,
        folder: &Path,
        now: Option<Files>,
        accepts_changes: bool,
    ) -> Result<(), String> {
        create(folder)?;
        self.continues_after_failure = true;
        // A selection, for example to try a fix, neither uses nor changes the progress of the complete run.
        if !self.only.is_empty() {
            return Ok(());
        }
        let (passed, files) = (folder.join("passed"), folder.join("files"));
        let is_unchanged = now.is_some() && now == Files::read(&files);
        if !is_unchanged && !accepts_changes && fs::remove_file(&passed).is_ok() {
            println!("xtask: files have changed since the last run, so all stages run again");
        }
        self.passed_file = Some(passed);
        now.map_or(Ok(()), |now| now.write(&files))
    }

    /// Runs a stage that later stages need, also if it has passed before. Its failure ends the run.
    pub(super) fn require<T>(
        &mut self,
        name: &str,
        work: impl FnOnce() -> Result<T, String>,
    ) -> Result<T, String> {
        let began = Instant::now();
        let result = timed(name, work);
        let text = if result.is_ok() { "passed" } else { "FAILED" };
        self.rows
            .push((name.to_owned(), began.elapsed().as_secs(), text));
        result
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
        let passed = self
            .passed_file
            .as_ref()
            .and_then(|file| fs::read_to_string(file).ok());
        if passed.is_some_and(|names| names.lines().any(|line| line == name)) {
            self.rows.push((name.to_owned(), 0, "passed before"));
            return Ok(());
        }
        let result = self.require(name, work);
        let skipped = fs::read_to_string(&self.skipped_file).unwrap_or_default();
        let _ = fs::remove_file(&self.skipped_file);
        self.skipped.extend(skipped.lines().map(str::to_owned));
        match (result, &self.passed_file) {
            // A stage with skipped tests runs again, so that the last run also reports them.
            (Ok(()), Some(file)) if skipped.is_empty() => append(file, name),
            (Err(error), _) if self.continues_after_failure => {
                eprintln!("xtask: {error}");
                self.failed.push(name.to_owned());
                Ok(())
            }
            (result, _) => result,
        }
    }

    /// Like [`Stages::run`], for a quick stage that also runs if it has passed before.
    pub(super) fn run_again(
        &mut self,
        name: &str,
        work: impl FnOnce() -> Result<(), String>,
    ) -> Result<(), String> {
        let passed_file = self.passed_file.take();
        let result = self.run(name, work);
        self.passed_file = passed_file;
        result
    }

    /// Records that this machine cannot run a stage.
    pub(super) fn skip(&mut self, name: &str, reason: &str) {
        if self.is_selected(name) {
            self.rows.push((name.to_owned(), 0, "skipped"));
            self.skipped.push(format!("{name}: {reason}"));
        }
    }

    /// Whether the command line selects a stage.
    pub(super) fn is_selected(&self, name: &str) -> bool {
        self.only.is_empty() || self.only.iter().any(|part| name.contains(part))
    }

    /// Prints all stages, and returns the result of the command. `result` is that of the stage that ended the run.
    pub(super) fn finish(self, result: Result<(), String>) -> Result<(), String> {
        println!("\n{:>7}  {:14} STAGE", "SECONDS", "RESULT");
        for (name, seconds, result) in &self.rows {
            println!("{seconds:>7}  {result:14} {name}");
        }
        for skipped in &self.skipped {
            println!("xtask: skipped: {skipped}");
        }
        println!(
            "xtask: {} took {} s",
            self.command,
            self.began.elapsed().as_secs()
        );
        result?;
        if !self.failed.is_empty() {
            let failed = self.failed.join("; ");
            return Err(format!(
                "failed stages: {failed}. After a fix, --full --continue runs only these"
            ));
        }
        if self.is_strict && !self.skipped.is_empty() {
            return Err(
                "in CI, a skipped stage or test is a failure; the lines above give the reasons"
                    .into(),
            );
        }
        let is_found = |part: &&String| self.rows.iter().any(|(name, ..)| name.contains(*part));
        if let Some(part) = self.only.iter().find(|part| !is_found(part)) {
            return Err(format!("--only: no stage has {part:?} in its name"));
        }
        if let Some(file) = self.passed_file {
            // The run is complete, so the next one starts at the beginning.
            let _ = fs::remove_file(file);
        }
        Ok(())
    }
}

fn create(folder: &Path) -> Result<(), String> {
    fs::create_dir_all(folder).map_err(|error| format!("create {}: {error}", folder.display()))
}

fn append(path: &Path, line: &str) -> Result<(), String> {
    let file = fs::OpenOptions::new().create(true).append(true).open(path);
    file.and_then(|mut file| writeln!(file, "{line}"))
        .map_err(|error| format!("write {}: {error}", path.display()))
}

#[cfg(test)]
mod tests;
