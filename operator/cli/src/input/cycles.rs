//! Folders that only apply each other, such as an app of apps that also manages Argo CD. [pure]

use std::collections::BTreeSet;
use std::path::PathBuf;

use super::tree::is_in;

/// An object of Flux or Argo CD, as written.
pub(super) struct Edge {
    /// The file of the object.
    pub(super) file: PathBuf,
    /// The folder that it applies.
    pub(super) folder: PathBuf,
}

/// The folders that are no roots. One folder of each cycle is missing, because nothing else would
/// lead to the cycle.
pub(super) fn deployed_folders(edges: &[Edge]) -> BTreeSet<PathBuf> {
    let mut deployed: BTreeSet<PathBuf> = edges.iter().map(|edge| edge.folder.clone()).collect();
    loop {
        let reached = reached_from(edges, |edge| !is_in(&edge.file, &deployed));
        let is_in_cycle = |folder: &&PathBuf| {
            !is_in(folder, &reached)
                && reached_from(edges, |edge| edge.file.starts_with(folder)).contains(*folder)
        };
        match deployed.iter().find(is_in_cycle).cloned() {
            Some(folder) => deployed.remove(&folder),
            None => return deployed,
        };
    }
}

fn reached_from(edges: &[Edge], is_first: impl Fn(&Edge) -> bool) -> BTreeSet<PathBuf> {
    let mut reached = BTreeSet::new();
    loop {
        let count = reached.len();
        for edge in edges {
            if is_first(edge) || is_in(&edge.file, &reached) {
                reached.insert(edge.folder.clone());
            }
        }
        if reached.len() == count {
            return reached;
        }
    }
}
