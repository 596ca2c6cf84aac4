//! The positions of objects and their fields in the input.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use api::ObjectKey;
use operator_objects::manifest::FieldLines;
use operator_objects::{Document, FileLine, Problem};
use operator_status::Defect;
use serde_json::Value;

use crate::objects::list;

/// Finds the file and the line of a problem.
pub(super) struct Locator<'a> {
    origins: BTreeMap<ObjectKey, FileLine>,
    /// A namespace of each kind and name.
    namespaces: BTreeMap<(String, String), String>,
    /// The manifests of Gateways and ListenerSets.
    gateways: BTreeMap<ObjectKey, Value>,
    lines: BTreeMap<&'a PathBuf, FieldLines<'a>>,
}

impl<'a> Locator<'a> {
    pub(super) fn new(texts: &'a [(PathBuf, String)]) -> Self {
        let lines = texts
            .iter()
            .map(|(file, text)| (file, FieldLines::new(text)));
        Self {
            origins: BTreeMap::new(),
            namespaces: BTreeMap::new(),
            gateways: BTreeMap::new(),
            lines: lines.collect(),
        }
    }

    /// Of two definitions of an object, the first is in use.
    pub(super) fn add(&mut self, file: &Path, document: &Document) {
        let origin = FileLine {
            file: file.into(),
            line: document.line,
        };
        self.origins.entry(document.key()).or_insert(origin);
        let name = (document.kind.clone(), document.name.clone());
        self.namespaces
            .entry(name)
            .or_insert_with(|| document.namespace.clone());
        if document.object["spec"].get("listeners").is_some() {
            let entry = self.gateways.entry(document.key());
            entry.or_insert_with(|| document.object.clone());
        }
    }

    /// Whether the input defines an object.
    pub(super) fn contains(&self, object: &ObjectKey) -> bool {
        self.origins.contains_key(object)
    }

    /// `None` for a placeholder, which is in no file.
    pub(super) fn problem(
        &mut self,
        object: ObjectKey,
        problem: &api::Problem,
        is_error: bool,
    ) -> Option<Problem> {
        let origin = self.origin(&object, problem.field.outer())?;
        Some(Problem {
            origin: Some(origin),
            object: Some(object),
            message: problem.to_string(),
            is_error,
        })
    }

    fn origin(&mut self, object: &ObjectKey, field: &str) -> Option<FileLine> {
        let mut origin = self.origins.get(object)?.clone();
        origin.line = self.lines.get_mut(&origin.file)?.of(origin.line, field);
        Some(origin)
    }

    /// A hint for a missing object, if another namespace has one with its name. `kubectl create` writes none without `-n`.
    pub(super) fn other_namespace(&self, missing: Option<&ObjectKey>) -> String {
        let hint = missing.and_then(
            |ObjectKey {
                 kind,
                 namespace,
                 name,
                 ..
             }| {
                let other = self.namespaces.get(&(kind.to_string(), name.to_string()))?;
                (!other.is_empty() && other != namespace.as_str())
                    .then(|| format!("; the input has {kind} {other}/{name}"))
            },
        );
        hint.unwrap_or_default()
    }

    /// One error for each problem of a condition, each with its own line.
    pub(super) fn errors_of(&mut self, object: &ObjectKey, defect: &Defect) -> Vec<Problem> {
        let position = defect.listener.as_ref().and_then(|name| {
            list(&self.gateways.get(object)?["spec"]["listeners"])
                .position(|listener| listener["name"] == *name)
        });
        let errors = defect.problems.iter().filter_map(|problem| {
            let located = position.map_or_else(
                || problem.clone(),
                |position| {
                    problem
                        .clone()
                        .below(format_args!("spec.listeners[{position}]"))
                },
            );
            let message = match &defect.listener {
                _ if defect.problems.len() == 1 => defect.message.clone(),
                Some(name) => format!("listener {name}: {problem}"),
                None => problem.to_string(),
            };
            Some(Problem {
                origin: Some(self.origin(object, located.field.outer())?),
                object: Some(object.clone()),
                message: operator_objects::one_line(&message).into_owned()
                    + &self.other_namespace(problem.referent.as_deref()),
                is_error: true,
            })
        });
        errors.collect()
    }

    /// The Secrets of such a Gateway are never in a repository.
    pub(super) fn is_issued_by_cert_manager(&self, object: &ObjectKey) -> bool {
        self.gateways.get(object).is_some_and(|gateway| {
            let has = |name: &str| gateway["metadata"]["annotations"].get(name).is_some();
            has("cert-manager.io/issuer") || has("cert-manager.io/cluster-issuer")
        })
    }
}
