//! `check`: finds mistakes in manifests with the operator's own validation and translation.

mod placeholders;
mod report;

use std::collections::BTreeMap;
use std::path::PathBuf;

use anyhow::{Context, ensure};
use api::{Kind, ObjectKey, PoolKey, RouteKey};
use operator_index::Index;
use operator_objects::manifest::FieldLines;
use operator_objects::{Document, FileLine, Problem};
use operator_source::Manifests;
use operator_translate::status::ObjectStatus;
use operator_translate::{Settings, Translation};
use serde_json::{Value, json};

use self::report::Format;
use crate::notes::{foreign_classes, missing_parents};
use crate::objects::list;
use crate::terminal::print;

/// Begins the next message in a condition or a rejection that has several.
const MESSAGE_SEPARATOR: &str = "; spec.";

#[derive(Debug, clap::Args)]
pub(crate) struct Check {
    /// Manifests that are checked together; - reads standard input
    #[arg(required_unless_present = "filename", value_name = "FILE|FOLDER|-")]
    paths: Vec<PathBuf>,
    /// Manifests to check, as with kubectl -f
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
        let problems = find_problems(read(&[&self.paths[..], &self.filename].concat())?)?;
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
fn find_problems(mut manifests: Manifests) -> anyhow::Result<Vec<Problem>> {
    let texts = Vec::from_iter(
        manifests
            .texts()
            .map(|(file, text)| (file.to_owned(), text.to_owned())),
    );
    let mut locator = Locator {
        origins: BTreeMap::new(),
        gateways: BTreeMap::new(),
        lines: texts
            .iter()
            .map(|(file, text)| (file, FieldLines::new(text)))
            .collect(),
    };
    let mut documents: Vec<Document> = Vec::new();
    for (file, document) in manifests.documents() {
        // Of two definitions, the first is in use.
        locator.origins.entry(document.key()).or_insert(FileLine {
            file: file.into(),
            line: document.line,
        });
        if document.object["spec"].get("listeners").is_some() {
            locator
                .gateways
                .entry(document.key())
                .or_insert_with(|| document.object.clone());
        }
        documents.push(document);
    }
    let missing = missing_parents(&documents);
    if !missing.is_empty() {
        manifests.add_text(placeholders::FILE, placeholders::manifest(&missing));
    }
    let batch = manifests.load();
    let mut index = Index::new();
    for event in batch.events {
        index.apply(event);
    }

    let mut problems = Vec::new();
    for problem in batch.problems {
        let is_of_placeholder = problem
            .origin
            .as_ref()
            .is_some_and(|origin| origin.file == *placeholders::FILE);
        let rejected = problem
            .object
            .as_ref()
            .filter(|key| index.rejected(key).is_some());
        match rejected {
            _ if !problem.is_error || is_of_placeholder => {}
            Some(key) if problem.message.contains(MESSAGE_SEPARATOR) => {
                problems.extend(locator.errors(key, &problem.message));
            }
            _ => problems.push(problem),
        }
    }
    // A failed `helm template` before a pipe must not pass the check.
    ensure!(
        !documents.is_empty() || !problems.is_empty(),
        "the input contains no manifests"
    );

    // The output of `helm template` contains the ShardPool that its GatewayClass refers to.
    let pool = index
        .pools()
        .next()
        .map(|pool| PoolKey::new(&pool.meta.namespace, &pool.meta.name));
    let translation = Translation::full_with(
        &index,
        Settings {
            pool,
            ..Settings::default()
        },
    );
    for (key, status) in translation
        .statuses()
        .filter(|(key, _)| index.rejected(key).is_none())
    {
        for defect in operator_status::defects(&json!(status)) {
            let mut found = locator.errors(&key, &defect.message);
            let is_issued = locator.is_issued_by_cert_manager(&key)
                && defect.message.contains("is waiting for it");
            found
                .iter_mut()
                .for_each(|problem| problem.is_error = !is_issued);
            problems.extend(found);
        }
        if let (ObjectStatus::Route(status), Some(route)) = (status, RouteKey::of(&key)) {
            let mut parents = status.parents.iter().filter(|parent| parent.served);
            let degraded =
                parents.find_map(|parent| translation.degraded(&index, &route, &parent.gateway));
            problems.extend(degraded.and_then(|(_, message)| locator.problem(key, message, false)));
        }
    }
    let unattached = missing
        .into_iter()
        .filter(|missing| Kind::of(&missing.parent) != Some(Kind::GatewayClass));
    let unattached = unattached.map(|missing| {
        (
            missing.child,
            format!(
                "{} is not in the input, so the attachment is not checked",
                missing.parent
            ),
        )
    });
    let warnings = unattached.chain(foreign_classes(&documents));
    problems.extend(warnings.filter_map(|(key, message)| locator.problem(key, message, false)));
    problems.sort_by(|a, b| a.origin.cmp(&b.origin));
    Ok(problems)
}

/// Finds the file and the line that a message is about.
struct Locator<'a> {
    origins: BTreeMap<ObjectKey, FileLine>,
    /// The manifests of Gateways and ListenerSets.
    gateways: BTreeMap<ObjectKey, Value>,
    lines: BTreeMap<&'a PathBuf, FieldLines<'a>>,
}

impl Locator<'_> {
    /// `None` for a placeholder, which is in no file.
    fn problem(&mut self, object: ObjectKey, message: String, is_error: bool) -> Option<Problem> {
        let mut origin = self.origins.get(&object)?.clone();
        let field = self.field_of_listener(&object, &message);
        origin.line = self.lines.get_mut(&origin.file)?.of(
            origin.line,
            &object,
            field.as_ref().unwrap_or(&message),
        );
        Some(Problem {
            origin: Some(origin),
            object: Some(object),
            message,
            is_error,
        })
    }

    /// Converts `listener NAME: PATH: TEXT` to `spec.listeners[N].PATH: TEXT`.
    fn field_of_listener(&self, object: &ObjectKey, message: &str) -> Option<String> {
        let (name, rest) = message.strip_prefix("listener ")?.split_once(": ")?;
        let position = list(&self.gateways.get(object)?["spec"]["listeners"])
            .position(|listener| listener["name"] == name)?;
        Some(format!("spec.listeners[{position}].{rest}"))
    }

    /// The Secrets of such a Gateway are never in a repository.
    fn is_issued_by_cert_manager(&self, object: &ObjectKey) -> bool {
        self.gateways.get(object).is_some_and(|gateway| {
            let has = |name: &str| gateway["metadata"]["annotations"].get(name).is_some();
            has("cert-manager.io/issuer") || has("cert-manager.io/cluster-issuer")
        })
    }

    /// One error for each field in a message.
    fn errors(&mut self, object: &ObjectKey, message: &str) -> Vec<Problem> {
        single_messages(message)
            .filter_map(|message| self.problem(object.clone(), message, true))
            .collect()
    }
}

/// One message for each field, so that each gets its own line.
fn single_messages(joined: &str) -> impl Iterator<Item = String> {
    let parts = joined.split(MESSAGE_SEPARATOR).enumerate();
    parts.map(|(at, part)| {
        if at == 0 {
            part.into()
        } else {
            format!("spec.{part}")
        }
    })
}
