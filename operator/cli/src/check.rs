//! `check`: finds mistakes in manifests with the operator's own validation and translation.

mod report;
mod stand_ins;

use std::collections::BTreeMap;
use std::path::PathBuf;

use anyhow::{Context, ensure};
use api::{Kind, ObjectKey};
use operator_index::Index;
use operator_objects::{Document, FileLine, Problem};
use operator_source::Manifests;
use operator_translate::Translation;
use serde_json::json;

use self::report::Format;
use crate::notes::{foreign_classes, missing_parents};
use crate::terminal::print;

#[derive(Debug, clap::Args)]
pub(crate) struct Check {
    /// Manifests that are checked together; - reads standard input
    #[arg(required = true, value_name = "FILE|FOLDER|-")]
    paths: Vec<PathBuf>,
    /// Output format
    #[arg(short, long, value_enum, default_value_t = Format::Text)]
    output: Format,
    /// Exit with 1 also for warnings
    #[arg(long)]
    strict: bool,
}

impl Check {
    pub(crate) fn run(&self) -> anyhow::Result<()> {
        let mut manifests = Manifests::default();
        for path in &self.paths {
            match path.to_str() {
                Some("-") => manifests.add_text(
                    "stdin",
                    std::io::read_to_string(std::io::stdin()).context("read standard input")?,
                ),
                _ => manifests.add_path(path)?,
            }
        }
        let problems = problems(manifests)?;
        print(&self.output.render(&problems));
        let count = problems
            .iter()
            .filter(|problem| problem.is_error || self.strict)
            .count();
        ensure!(count == 0, "problems in the manifests: {count}");
        Ok(())
    }
}

/// Errors and warnings, by file and line.
fn problems(mut manifests: Manifests) -> anyhow::Result<Vec<Problem>> {
    let (origins, documents): (BTreeMap<ObjectKey, FileLine>, Vec<Document>) = manifests
        .documents()
        .map(|(file, document)| {
            (
                (
                    document.key(),
                    FileLine {
                        file: file.into(),
                        line: document.line,
                    },
                ),
                document,
            )
        })
        .unzip();
    // Stand-ins have no origin, and no problems.
    let problem = |object: ObjectKey, message, is_error| {
        Some(Problem {
            origin: Some(origins.get(&object)?.clone()),
            object: Some(object),
            message,
            is_error,
        })
    };
    let missing = missing_parents(&documents);
    manifests.add_text(stand_ins::FILE, stand_ins::manifest(&missing));
    let batch = manifests.load();
    let mut problems = batch.problems;
    problems.retain(|problem| {
        problem.is_error
            && problem
                .origin
                .as_ref()
                .is_none_or(|origin| origin.file != *stand_ins::FILE)
    });
    // A failed `helm template` before a pipe must not pass the check.
    ensure!(
        !documents.is_empty() || !problems.is_empty(),
        "the input contains no manifests"
    );

    let mut index = Index::new();
    for event in batch.events {
        index.apply(event);
    }
    let translation = Translation::full(&index);
    for (key, status) in translation
        .statuses()
        .filter(|(key, _)| index.rejected(key).is_none())
    {
        problems.extend(
            operator_status::defect(&json!(status)).and_then(|message| problem(key, message, true)),
        );
    }
    let unattached = missing
        .into_iter()
        .filter(|missing| Kind::of(&missing.parent) != Some(Kind::GatewayClass))
        .map(|missing| {
            (
                missing.child,
                format!(
                    "{} is not in the input, so the attachment is not checked",
                    missing.parent
                ),
            )
        });
    problems.extend(
        unattached
            .chain(foreign_classes(&documents))
            .filter_map(|(key, message)| problem(key, message, false)),
    );
    problems.sort_by(|a, b| a.origin.cmp(&b.origin));
    Ok(problems)
}
