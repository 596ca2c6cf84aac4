//! `check`: finds mistakes in manifests with the operator's own validation and translation.

mod authorizers;
mod certificates;
mod controllers;
mod denials;
mod ignored;
mod ingresses;
mod literals;
mod locator;
mod matches;
mod merged;
mod notices;
pub(crate) mod placeholders;
mod policies;
mod pools;
mod problems;
mod report;
mod repository;
mod services;
mod unserved;
mod while_asleep;

use std::path::PathBuf;

pub(crate) use self::problems::settings;
use anyhow::ensure;
use operator_objects::Problem;
use operator_source::Manifests;

use self::report::Format;
use crate::chart_flags::ChartFlags;
use crate::input::Repository;
use crate::offline::ingress_settings;
use crate::terminal::{print, report};

#[derive(Debug, clap::Args)]
pub(crate) struct Check {
    /// Manifests that are checked together; - reads standard input
    #[arg(required_unless_present_any = ["filename", "base"], value_name = "FILE|FOLDER|-")]
    paths: Vec<PathBuf>,
    /// Manifests to check, as with kubectl -f
    #[arg(short, long, value_name = "FILE|FOLDER|-")]
    filename: Vec<PathBuf>,
    /// Report only the problems that these earlier manifests do not have. Can be repeated
    #[arg(long, value_name = "FILE|FOLDER|-", conflicts_with = "base")]
    from: Vec<PathBuf>,
    #[command(flatten)]
    repository: Repository,
    /// Assume what plan assumes: missing Services and Secrets exist, variables get values, and the GatewayClasses are Shardway's
    #[arg(long)]
    assume: bool,
    #[command(flatten)]
    chart: ChartFlags,
    /// Output format
    #[arg(short, long, value_enum, default_value_t = Format::Text)]
    output: Format,
    /// Exit with 1 also for warnings
    #[arg(long)]
    strict: bool,
    /// Has no effect, because subfolders are always read; accepted as in kubectl
    #[arg(short = 'R', long)]
    recursive: bool,
}

impl Check {
    pub(crate) fn run(&self) -> anyhow::Result<()> {
        let paths = [&self.paths[..], &self.filename].concat();
        let settings = self.chart.read_with_stand_ins()?.settings;
        let mut findings = if self.assume || self.repository.renders() || !self.from.is_empty() {
            let (old, new) = self.repository.read(&self.from, &paths)?;
            repository::find(old, new, self.assume, &settings)
        } else {
            problems::find(read(&paths)?, Vec::new(), &settings)
        };
        if !self.repository.renders() {
            ignored::suggest_rendering(&mut findings.notes);
        }
        report(&report::notes(&findings.notes));
        if findings.objects > 0 || !findings.problems.is_empty() {
            print(&self.output.render(&findings.problems));
        }
        // A failed `helm template` before a pipe must not pass the check.
        let has_errors = findings.problems.iter().any(|problem| problem.is_error);
        ensure!(
            findings.objects > 0 || has_errors,
            "the input contains no manifests"
        );
        let failures = findings.problems.iter();
        let count = failures
            .filter(|problem| problem.is_error || self.strict)
            .count();
        ensure!(count == 0, "problems in the manifests: {count}");
        Ok(())
    }
}

/// Reports the mistakes that do not depend on objects outside these manifests, and fails if there is one.
pub(crate) fn refuse_own_mistakes(manifests: Manifests) -> anyhow::Result<()> {
    refuse_errors(&problems::find(manifests, Vec::new(), &ingress_settings()).own)
}

/// Reports the errors among these problems, and fails if there is one.
pub(crate) fn refuse_errors(problems: &[Problem]) -> anyhow::Result<()> {
    let errors = Vec::from_iter(problems.iter().filter(|one| one.is_error).cloned());
    report(&Format::Text.render(&errors));
    ensure!(
        errors.is_empty(),
        "problems in the manifests: {}",
        errors.len()
    );
    Ok(())
}

/// Reads files, folders, and `-` as standard input.
pub(crate) fn read(paths: &[PathBuf]) -> anyhow::Result<Manifests> {
    let mut manifests = Manifests::default();
    for path in paths {
        match path.to_str() {
            Some("-") => manifests.add_stream("stdin", std::io::stdin().lock()),
            _ => manifests.add_path(path)?,
        }
    }
    Ok(manifests)
}
