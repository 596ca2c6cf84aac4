//! The state of the checkout's files, to find what has changed since an earlier run. Commits and branches do not matter for it.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::Path;
use std::process::Command;

use crate::workspace::root;

/// The beginnings of the paths to which tests write their results.
pub(super) const RESULTS: &[&str] = &[
    "perf/tests/conformance/reports/",
    "perf/results/neighbours.md",
];

/// A Markdown file that is not a document: it has the limits of the instruction counts.
const ACCEPTED_INSTRUCTIONS: &str = "perf/results/instructions.md";

/// The state of the checkout.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Fingerprint {
    /// The hash of all files that are not documents.
    pub(super) code: u64,
    /// The hash of the Markdown files and the pictures of the manual.
    pub(super) documents: u64,
}

/// The hash of each file, by its path in the checkout.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Files(BTreeMap<String, u64>);

/// The paths of all files that git does not ignore. `None` outside a git repository.
pub(super) fn paths() -> Option<Vec<String>> {
    let mut git = Command::new("git");
    git.args([
        "ls-files",
        "-z",
        "--cached",
        "--others",
        "--exclude-standard",
    ]);
    let output = git.current_dir(root()).output().ok()?;
    let text = String::from_utf8_lossy(&output.stdout);
    let paths = Vec::from_iter(text.split_terminator('\0').map(str::to_owned));
    (output.status.success() && !paths.is_empty()).then_some(paths)
}

fn is_document(path: &str) -> bool {
    (path.ends_with(".md") && path != ACCEPTED_INSTRUCTIONS) || path.starts_with("docs/images/")
}

impl Files {
    /// `None` outside a git repository.
    pub(super) fn of_checkout() -> Option<Self> {
        let hashed = paths()?.into_iter().filter_map(|path| {
            let mut hasher = DefaultHasher::new();
            // Git also lists deleted files.
            hasher.write(&fs::read(root().join(&path)).ok()?);
            Some((path, hasher.finish()))
        });
        Some(hashed.collect())
    }

    /// The hashes of all files, except those that tests write.
    pub(super) fn fingerprint(&self) -> Fingerprint {
        let (mut code, mut documents) = (DefaultHasher::new(), DefaultHasher::new());
        for file @ (path, _) in &self.0 {
            if RESULTS.iter().any(|result| path.starts_with(result)) {
                continue;
            }
            file.hash(if is_document(path) {
                &mut documents
            } else {
                &mut code
            });
        }
        Fingerprint {
            code: code.finish(),
            documents: documents.finish(),
        }
    }

    /// The paths of changed, new and deleted files.
    pub(super) fn changes_since(&self, before: &Self) -> BTreeSet<String> {
        let paths = self.0.keys().chain(before.0.keys());
        paths
            .filter(|path| self.0.get(*path) != before.0.get(*path))
            .cloned()
            .collect()
    }

    /// Reads a file of [`Files::write`]. `None` if it is missing or damaged.
    pub(super) fn read(file: &Path) -> Option<Self> {
        let text = fs::read_to_string(file).ok()?;
        let rows = text.lines().map(|line| {
            let (hash, path) = line.split_once(' ')?;
            Some((path.to_owned(), hash.parse().ok()?))
        });
        rows.collect()
    }

    pub(super) fn write(&self, file: &Path) -> Result<(), String> {
        let text = String::from_iter(self.0.iter().map(|(path, hash)| format!("{hash} {path}\n")));
        fs::write(file, text).map_err(|error| format!("write {}: {error}", file.display()))
    }
}

impl FromIterator<(String, u64)> for Files {
    fn from_iter<T: IntoIterator<Item = (String, u64)>>(files: T) -> Self {
        Self(files.into_iter().collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn files(list: &[(&str, u64)]) -> Files {
        Files::from_iter(list.iter().map(|(path, hash)| (path.to_string(), *hash)))
    }

    #[test]
    fn results_of_tests_do_not_change_the_fingerprint() {
        let before = files(&[("a.rs", 1)]).fingerprint();
        let with_result = files(&[("a.rs", 1), ("perf/results/neighbours.md", 2)]);
        assert_eq!(with_result.fingerprint(), before);
        assert_ne!(files(&[("a.rs", 2)]).fingerprint(), before);
    }

    #[test]
    fn a_file_is_either_a_document_or_code() {
        let empty = files(&[]).fingerprint();
        for (path, is_document) in [
            ("README.md", true),
            ("runbooks/ShardwayNoLeader.md", true),
            ("api/examples/quickstart/README.md", true),
            ("docs/images/cpu.svg", true),
            ("api/examples/quickstart/team-a.yaml", false),
            ("perf/results/instructions.md", false),
            ("api/src/lib.rs", false),
        ] {
            let now = files(&[(path, 1)]).fingerprint();
            assert_eq!(now.documents != empty.documents, is_document, "{path}");
            assert_eq!(now.code == empty.code, is_document, "{path}");
        }
    }

    #[test]
    fn changed_new_and_deleted_files_are_changes() {
        let before = files(&[("same", 1), ("changed", 1), ("deleted", 1)]);
        let now = files(&[("same", 1), ("changed", 2), ("new", 1)]);
        assert_eq!(
            Vec::from_iter(now.changes_since(&before)),
            ["changed", "deleted", "new"]
        );
    }
}
