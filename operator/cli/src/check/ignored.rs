//! Input that Shardway ignores, and that is probably no mistake.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use operator_objects::{Document, FileLine, Problem, Unused};
use operator_source::NOT_AN_OBJECT;

/// Whether a problem only says that something of another project or tool was ignored.
pub(super) fn is_note(problem: &Problem) -> bool {
    match &problem.object {
        Some(key) => Unused::of(&key.group, &key.kind) == Some(Unused::Foreign),
        None => problem.message == NOT_AN_OBJECT,
    }
}

/// Lets the note about each Kustomization name the flag that renders it.
pub(super) fn suggest_rendering(notes: &mut [Problem]) {
    for note in notes {
        // A Kustomization has no name, and the note has its file.
        let kustomization = note
            .object
            .take_if(|key| key.group.as_str() == "kustomize.config.k8s.io");
        if kustomization.is_some() {
            note.message = "ignored: its files are checked as they are written, without its namespace and patches; pass --render".into();
        }
    }
}

/// Deployments and the like. Most folders have many, so each file gets one note.
#[derive(Default)]
pub(super) struct UnrelatedKinds {
    /// The line of the first such object, and the kinds.
    of_file: BTreeMap<PathBuf, (usize, BTreeSet<String>)>,
}

impl UnrelatedKinds {
    pub(super) fn add(&mut self, file: &Path, document: &Document) {
        let entry = self.of_file.entry(file.into());
        let (_, kinds) = entry.or_insert((document.line, BTreeSet::new()));
        kinds.insert(document.kind.clone());
    }

    pub(super) fn notes(self) -> impl Iterator<Item = Problem> {
        self.of_file
            .into_iter()
            .map(|(file, (line, kinds))| Problem {
                origin: Some(FileLine { file, line }),
                object: None,
                message: format!(
                    "ignored: Shardway does not use {}",
                    Vec::from_iter(kinds).join(", ")
                ),
                is_error: false,
            })
    }
}
