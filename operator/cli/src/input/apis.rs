//! The APIs that a cluster must have, because its repository has objects of them.
//!
//! A chart can ask for an API, and then fails or leaves out objects without it.

use std::collections::BTreeSet;

use super::tree::{Tree, folders_with, is_in};

/// Each one is a part of Helm's command line.
const APIS_MAX: usize = 1_000;

/// Returns each `GROUP/VERSION` and `GROUP/VERSION/KIND`. Both sides get the same, so that an
/// unchanged chart keeps its output.
pub(super) fn used_in<'a>(trees: impl Iterator<Item = &'a Tree>) -> anyhow::Result<Vec<String>> {
    let mut apis = BTreeSet::new();
    for tree in trees {
        let files = tree.files()?;
        let charts = folders_with(&files, &["Chart.yaml"]);
        // A pipe can be read only once.
        let manifests = files
            .iter()
            .filter(|file| file.is_file() && tree.is_manifest(file) && !is_in(file, &charts));
        for text in manifests.filter_map(|file| tree.text(file).ok()) {
            for document in text.split("\n---") {
                if let Some(version) =
                    field(document, "apiVersion:").filter(|api| api.contains('.'))
                    && let Some(kind) = field(document, "kind:")
                {
                    apis.extend([version.to_owned(), format!("{version}/{kind}")]);
                }
            }
        }
    }
    Ok(apis.into_iter().take(APIS_MAX).collect())
}

/// The value of a top-level field, if it is a plain name.
fn field<'a>(document: &'a str, start: &str) -> Option<&'a str> {
    let value = document.lines().find_map(|line| line.strip_prefix(start))?;
    let value = value.split_whitespace().next()?.trim_matches(['"', '\'']);
    let is_plain = value
        .chars()
        .all(|c| c.is_ascii_alphanumeric() || "./-".contains(c));
    (is_plain && value.len() < 256).then_some(value)
}
