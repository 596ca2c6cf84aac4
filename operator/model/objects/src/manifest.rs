//! Finds the objects in the text of a file. `api-yaml` decides what the text means.

mod document;
mod lines;
mod list;

use api::{Kind, ObjectKey};
pub use api_yaml::Budget;
use api_yaml::{Cause, Part, Remark, Scalars, Tree};
use serde_json::Value;

pub use self::document::is_dns_subdomain;
pub(crate) use self::document::similar_kind;
pub use self::document::{Document, Fragment, ManifestError, Provenance};
pub use self::lines::FieldLines;
use crate::unused::Unused;

/// Largest number of messages and of documents without a name in a file. A few bytes are enough to cause one.
const ENTRIES_MAX: usize = 250_000;

/// The content of a file.
#[derive(Debug, Default)]
pub struct Manifest {
    /// The objects, with the items of Lists in their place.
    pub documents: Vec<Result<Document, ManifestError>>,
    /// Probable mistakes in documents that can be read.
    pub warnings: Vec<Warning>,
    /// Number of valid documents with a name. Only the size of the file limits them.
    named: usize,
}

/// A probable mistake in the text of a document.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Warning {
    /// Line in the file, from 1.
    pub line: usize,
    /// The object, if the mistake is in one.
    pub object: Option<ObjectKey>,
    /// Cause and fix.
    pub message: String,
}

/// The documents of [`Manifest::read`].
pub fn parse(text: &str) -> Vec<Result<Document, ManifestError>> {
    Manifest::read(text, &mut Budget::default()).documents
}

impl Manifest {
    /// Reads YAML with any number of documents, JSON, and Lists.
    ///
    /// An invalid document is an error of its own and does not affect the others: a syntax error ends at the next `---`. A file above a limit
    /// gives only one error.
    pub fn read(text: &str, budget: &mut Budget) -> Self {
        Self::read_with(text, budget, &mut |_| {})
    }

    /// As [`Manifest::read`], and calls `visit` with each valid document before it parses the next one.
    pub fn read_with(
        text: &str,
        budget: &mut Budget,
        visit: &mut dyn FnMut(&mut Document),
    ) -> Self {
        budget.next_file();
        let mut manifest = Self::default();
        for part in api_yaml::split(text) {
            let first = manifest.documents.len();
            match manifest.add_part(&part, budget) {
                Err(error) if error.exceeds_budget => {
                    return Self::refused(error.line, error.message);
                }
                Err(error) => manifest.add_unreadable(error.line, error.message),
                Ok(()) => {}
            }
            if manifest.is_full() {
                let message = format!(
                    "the file has more than the maximum of {ENTRIES_MAX} mistakes and documents without a name; split it"
                );
                return Self::refused(part.line, message);
            }
            for document in manifest.documents[first..].iter_mut().flatten() {
                visit(document);
            }
        }
        manifest
    }

    fn refused(line: usize, message: String) -> Self {
        let mut manifest = Self::default();
        manifest.add_unreadable(line, message);
        manifest
    }

    fn is_full(&self) -> bool {
        self.documents.len() + self.warnings.len() > ENTRIES_MAX + self.named
    }

    fn push(&mut self, document: Result<Document, ManifestError>) {
        self.named += usize::from(document.as_ref().is_ok_and(|of| !of.name.is_empty()));
        self.documents.push(document);
    }

    fn add_part(&mut self, part: &Part<'_>, budget: &mut Budget) -> Result<(), api_yaml::Error> {
        let mut tree = Tree::parse(part, Scalars::Typed, budget)?;
        let (value, remarks) = tree.value()?;
        let rest = tree.rest.take();
        // What precedes an error and has no kind is a part of the same mistake.
        if !value.is_null() && (rest.is_none() || value.get("kind").is_some()) {
            let line = tree.line().unwrap_or(part.line);
            self.add_value(line, value, remarks, &|position| {
                tree.line_of_item(position)
            });
        }
        rest.map_or(Ok(()), Err)
    }

    fn add_value(
        &mut self,
        line: usize,
        mut value: Value,
        remarks: Vec<Remark>,
        line_of_item: &dyn Fn(usize) -> Option<usize>,
    ) {
        if let Some(remark) = remarks.iter().find(|of| hides_object(of, &value)) {
            let message = format!(
                "{}: duplicate key; if another object begins here, put a line --- before it",
                remark.field
            );
            return self.add_unreadable(remark.line, message);
        }
        let items = match list::take_items(&mut value) {
            Ok(Some(items)) => items,
            Ok(None) => return self.add_object(line, value, remarks),
            Err(message) => return self.add_unreadable(line, message.into()),
        };
        let (own, mut of_items) = list::divide(remarks);
        for remark in own {
            self.warn(None, &remark);
        }
        for (position, item) in items {
            if self.is_full() {
                return;
            }
            let line = line_of_item(position).unwrap_or(line);
            if list::is_list(&item) {
                self.warnings.push(Warning {
                    line,
                    object: None,
                    message:
                        "kubectl refuses a List inside a List; move its items to the outer one"
                            .into(),
                });
            }
            let first = self.documents.len();
            let remarks = of_items.remove(&position).unwrap_or_default();
            self.add_value(line, item, remarks, &|_| None);
            for error in self.documents[first..]
                .iter_mut()
                .filter_map(|of| of.as_mut().err())
            {
                error.message = format!("items[{position}]: {}", error.message);
            }
        }
    }

    fn add_object(&mut self, line: usize, value: Value, remarks: Vec<Remark>) {
        let document = Document::new(line, value);
        let (key, kind) = match &document {
            Ok(of) if Unused::of(&of.group, &of.kind).is_some() => {
                self.push(document);
                return;
            }
            Ok(of) => (Some(of.key()), Kind::named(&of.group, &of.kind)),
            Err(error)
                if error
                    .fragment
                    .as_deref()
                    .is_some_and(Fragment::is_of_another_tool) =>
            {
                self.push(document);
                return;
            }
            Err(_) => (None, None),
        };
        let (errors, warnings): (Vec<_>, Vec<_>) = remarks
            .into_iter()
            .partition(|remark| is_error(remark, kind));
        for remark in warnings {
            self.warn(key.clone(), &remark);
        }
        self.push(match (errors.first(), document) {
            (None, document) => document,
            (Some(remark), Ok(document)) => Err(ManifestError {
                line: remark.line,
                message: format!("{}: {}", document.key(), message(remark)),
                fragment: Some(Box::new(Fragment::new(document.object))),
            }),
            (Some(remark), Err(error)) => Err(ManifestError {
                line: remark.line,
                message: message(remark),
                ..error
            }),
        });
    }

    fn add_unreadable(&mut self, line: usize, message: String) {
        self.push(Err(ManifestError {
            line,
            message,
            fragment: None,
        }));
    }

    fn warn(&mut self, object: Option<ObjectKey>, remark: &Remark) {
        self.warnings.push(Warning {
            line: remark.line,
            object,
            message: message(remark),
        });
    }
}

/// Whether two objects lack the `---` between them, so that kubectl drops one that may matter to Shardway.
fn hides_object(remark: &Remark, value: &Value) -> bool {
    let is_used = |name: &str| {
        name.ends_with("List")
            || name == "Ingress"
            || Kind::ALL.iter().any(|kind| kind.name() == name)
    };
    match (remark.field.as_str(), &remark.cause) {
        ("kind", Cause::Repeated(Some(earlier))) => {
            is_used(earlier) || value["kind"].as_str().is_some_and(is_used)
        }
        ("items", Cause::Repeated(_)) => list::is_list(value),
        _ => false,
    }
}

/// A duplicate key in the spec of a route or a policy drops a setting, which can be a restriction. Charts often repeat labels, and keys in
/// Kubernetes' own kinds.
fn is_error(remark: &Remark, kind: Option<Kind>) -> bool {
    let is_built_in = |kind: Kind| kind.info().group.is_empty() || kind == Kind::EndpointSlice;
    match remark.cause {
        Cause::Invalid => true,
        Cause::Repeated(_) => {
            kind.is_some_and(|kind| !is_built_in(kind)) && !remark.field.starts_with("metadata.")
        }
        Cause::Doubtful => false,
    }
}

fn message(remark: &Remark) -> String {
    match remark.field.as_str() {
        "" => remark.message.clone(),
        field => format!("{field}: {}", remark.message),
    }
}

#[cfg(test)]
mod tests;
