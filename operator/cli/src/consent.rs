//! A writing command names its target, and in a terminal asks before a change that may surprise the user.
//!
//! **Invariants**
//! - Only standard error gets text, and without a terminal nothing is asked. So scripts are not affected.
//! - A target counts as the last one only after the user has confirmed it, or after a write to it has succeeded.

mod last_writes;
mod target;

use std::fs::File;
use std::io::{self, BufRead, BufReader, IsTerminal};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use anyhow::ensure;
use clap::builder::FalseyValueParser;

use self::last_writes::{LastWrite, LastWrites};
use crate::client::{Client, Finder};
use crate::terminal::{line, report};
use crate::up;

#[derive(Debug, Clone, Copy, clap::Args)]
pub(crate) struct Yes {
    /// Do not ask in a terminal
    #[arg(short, long, env = "SHARDWAY_YES", value_parser = FalseyValueParser::new())]
    yes: bool,
}

/// What the arguments of a writing command say about questions.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Writing {
    pub(crate) yes: Yes,
    /// Whether standard input has manifests or a backup, so that an answer must come from the terminal itself.
    pub(crate) reads_input: bool,
}

/// The tenants that a change affects.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Reach<'a> {
    /// Those that the arguments select.
    Selected,
    /// With the subject of a sentence, such as "the rollback".
    AllTenants(&'a str),
}

/// A target that the user has been shown.
pub(crate) struct Consent {
    writing: Writing,
    /// The flag `-A`.
    has_all_namespaces_flag: bool,
    write: LastWrite,
    is_folder: bool,
    /// Set by [`Consent::confirm`], which a dry run does not call.
    may_write: AtomicBool,
}

impl Consent {
    /// Prints the target.
    pub(crate) async fn announce(
        client: &Client,
        finder: &Finder,
        writing: Writing,
        has_all_namespaces_flag: bool,
    ) -> Self {
        let target = target::describe(client, finder).await;
        report(&line("target:", &target.text));
        Self {
            writing,
            has_all_namespaces_flag,
            write: LastWrite {
                directory: up::project_directory()
                    .unwrap_or_default()
                    .to_string_lossy()
                    .into_owned(),
                target: target.text,
                stopped_ups: up::stopped_runs(),
            },
            is_folder: target.is_folder,
            may_write: AtomicBool::new(false),
        }
    }

    /// Call it before the first write. Returns whether the user was asked, which can take long.
    ///
    /// # Errors
    /// If the user does not agree.
    pub(crate) async fn confirm(&self, reach: Reach<'_>) -> anyhow::Result<bool> {
        let warnings = self.warnings(reach, &LastWrites::read());
        let terminal = self
            .terminal()
            .filter(|_| !warnings.is_empty() && !self.writing.yes.yes);
        let asks = terminal.is_some();
        if let Some(mut terminal) = terminal {
            warnings
                .iter()
                .for_each(|warning| report(&line("warning:", warning)));
            report("Continue? [y/N] ");
            // The connections to the cluster must stay alive meanwhile.
            let answer = tokio::task::spawn_blocking(move || {
                let mut answer = String::new();
                terminal.read_line(&mut answer).map(|_| answer)
            });
            let answer = answer.await??.trim().to_ascii_lowercase();
            ensure!(
                ["y", "yes"].contains(&answer.as_str()),
                "cancelled; nothing was changed"
            );
            self.record();
        }
        self.may_write.store(true, Relaxed);
        Ok(asks)
    }

    /// Call it after the command has succeeded.
    pub(crate) fn record_success(&self) {
        if self.may_write.load(Relaxed) {
            self.record();
        }
    }

    fn record(&self) {
        // Another command may have written the file meanwhile. A read-only home must not prevent a rollback.
        let _ = LastWrites::read().save_with(self.write.clone());
    }

    fn warnings(&self, reach: Reach<'_>, last_writes: &LastWrites) -> Vec<String> {
        let last = last_writes.last(&self.write.directory);
        let is_new = |run| last.is_none_or(|last| !last.stopped_ups.contains(run));
        let has_stopped = !self.is_folder && self.write.stopped_ups.iter().any(is_new);
        let other = last.filter(|last| last.target != self.write.target);
        let warnings = [
            has_stopped.then(|| "the `shardway up` of this directory has stopped, so the change does not go there".to_owned()),
            other.map(|last| format!("the last change went to another target: {}", last.target)),
            match reach {
                Reach::AllTenants(subject) if !self.has_all_namespaces_flag => Some(format!("{subject} affects all tenants")),
                _ => None,
            },
        ];
        warnings.into_iter().flatten().collect()
    }

    /// `None` unless a person sees the question and can answer.
    fn terminal(&self) -> Option<Box<dyn BufRead + Send>> {
        if !io::stderr().is_terminal() {
            return None;
        }
        if io::stdin().is_terminal() {
            return Some(Box::new(BufReader::new(io::stdin())));
        }
        let terminal = self.writing.reads_input.then(|| File::open("/dev/tty"))?;
        Some(Box::new(BufReader::new(terminal.ok()?)))
    }
}
