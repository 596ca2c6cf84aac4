//! `check`: finds mistakes in manifests with the operator's own validation and translation.

mod report;
mod stand_ins;

use std::collections::BTreeMap;
use std::path::PathBuf;

use anyhow::{Context, ensure};
use api::{Kind, ObjectKey};
use operator_index::Index;
use operator_objects::manifest::FieldLines;
use operator_objects::{Document, FileLine, Problem};
use operator_source::Manifests;
use operator_translate::Translation;
use serde_json::json;

use self::report::Format;
use crate::notes::{foreign_classes, missing_parents};
use crate::terminal::print;

/// Begins the next message in a condition or a rejection that has several.
const NEXT_FIELD: &str = "; spec.";

#[derive(Debug, clap::Args)]
pub(crate) struct Check {
    /// Manifests that are checked together; - reads standard input
    #[arg(required_unless_present = "filename", value_name = "FILE|FOLDER|-")]
    paths: Vec<PathBuf>,
    /// The same, as in kubectl
    #[arg(short, long, value_name = "FILE|FOLDER|-")]
    filename: Vec<PathBuf>,
    /// Output format
    #[arg(short, long, value_enum, default_value_t = Format::Text)]
    output: Format,
    /// Exit with 1 also for warnings
    #[arg(long)]
    strict: bool,
}

impl Check {
    pub(crate) fn run(&self) -> anyhow::Result<()> {
        let problems = problems(read(&[&self.paths[..], &self.filename].concat())?)?;
        print(&self.output.render(&problems));
        let count = problems
            .iter()
            .filter(|problem| problem.is_error || self.strict)
            .count();
        ensure!(count == 0, "problems in the manifests: {count}");
        Ok(())
    }
}

/// Reads files, folders, and `-` as standard input.
pub(crate) fn read(paths: &[PathBuf]) -> anyhow::Result<Manifests> {
    let mut manifests = Manifests::default();
    for path in paths {
        match path.to_str() {
            Some("-") => manifests.add_text(
                "stdin",
                std::io::read_to_string(std::io::stdin()).context("read standard input")?,
            ),
            _ => manifests.add_path(path)?,
        }
    }
    Ok(manifests)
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
    let texts = Vec::from_iter(
        manifests
            .texts()
            .map(|(file, text)| (file.to_owned(), text.to_owned())),
    );
    let mut lines = BTreeMap::from_iter(
        texts
            .iter()
            .map(|(file, text)| (file, FieldLines::new(text))),
    );
    // Stand-ins have no origin, and no problems.
    let mut problem = |object: ObjectKey, message: String, is_error| {
        let mut origin = origins.get(&object)?.clone();
        origin.line = lines
            .get_mut(&origin.file)?
            .of(origin.line, &object, &message);
        Some(Problem {
            origin: Some(origin),
            object: Some(object),
            message,
            is_error,
        })
    };
    let missing = missing_parents(&documents);
    if !missing.is_empty() {
        manifests.add_text(stand_ins::FILE, stand_ins::manifest(&missing));
    }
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
        for defect in operator_status::defects(&json!(status)) {
            problems.extend(
                single_messages(&defect.message)
                    .filter_map(|message| problem(key.clone(), message, true)),
            );
        }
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
    let mut problems = Vec::from_iter(problems.into_iter().flat_map(|whole| {
        let is_rejection = whole
            .object
            .as_ref()
            .is_some_and(|key| index.rejected(key).is_some());
        match whole
            .object
            .clone()
            .filter(|_| is_rejection && whole.message.contains(NEXT_FIELD))
        {
            Some(key) => Vec::from_iter(
                single_messages(&whole.message)
                    .filter_map(|message| problem(key.clone(), message, true)),
            ),
            None => vec![whole],
        }
    }));
    problems.sort_by(|a, b| a.origin.cmp(&b.origin));
    Ok(problems)
}

/// One message for each field, so that each gets its own line.
fn single_messages(joined: &str) -> impl Iterator<Item = String> {
    let parts = joined.split(NEXT_FIELD).enumerate();
    parts.map(|(at, part)| {
        if at == 0 {
            part.into()
        } else {
            format!("spec.{part}")
        }
    })
}
