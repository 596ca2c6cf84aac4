//! Selects the tests that changed files can affect. In doubt, it selects all.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use super::checkout;
use crate::build::{HARNESSES, Scope};
use crate::page;
use crate::workspace::{member_paths, package_name, root};

/// Their tests read the source of all packages.
const ALWAYS: &[&str] = &["xtask", "perf-reference"];

/// The filter for all tests.
pub(super) const ALL: &str = "all()";

/// A member of the workspace.
pub(super) struct Package {
    /// Its folder in the checkout.
    path: String,
    /// Whether its code names a Markdown file, as in `read("README.md")`.
    reads_pages: bool,
}

/// The members of the workspace.
pub(super) fn packages() -> Result<Vec<Package>, String> {
    let package = |path| Package {
        path,
        reads_pages: false,
    };
    let mut packages = Vec::from_iter(member_paths()?.into_iter().map(package));
    let paths = checkout::paths().unwrap_or_default();
    for path in paths.iter().filter(|path| path.ends_with(".rs")) {
        let text = fs::read_to_string(root().join(path)).unwrap_or_default();
        if let Some(at) = owner(path, &packages).filter(|_| text.contains(".md\"")) {
            packages[at].reads_pages = true;
        }
    }
    Ok(packages)
}

/// A filter of nextest for the tests that the `changed` paths can affect.
pub(super) fn filter(changed: &BTreeSet<String>, packages: &[Package]) -> String {
    let mut terms = BTreeSet::from_iter(ALWAYS.iter().map(|name| format!("package({name})")));
    let term =
        |function: &str, package: &Package| format!("{function}({})", package_name(&package.path));
    for path in changed {
        let owner = owner(path, packages).map(|at| &packages[at]);
        let inside = owner.map_or("", |owner| &path[owner.path.len() + 1..]);
        match owner {
            _ if path.ends_with(".md") => {
                let readers = packages.iter().filter(|package| package.reads_pages);
                terms.extend(readers.map(|reader| term("package", reader)));
            }
            Some(owner) if inside.starts_with("src/") => {
                terms.insert(term("rdeps", owner));
            }
            // Of the tests that `check` runs, only those of the console read the files of its page.
            Some(owner) if inside.starts_with("tests/") || is_of_page(path) => {
                terms.insert(term("package", owner));
            }
            // Any package can read examples, CRDs, test data and the chart. A manifest can change the features of all packages.
            _ => return ALL.to_owned(),
        }
    }
    Vec::from_iter(terms).join(" | ")
}

/// The packages to build after the `changed` paths. A change in the source of the product builds no
/// harness, as in the first tier of `test`.
pub(super) fn scope(changed: &BTreeSet<String>, packages: &[Package]) -> Scope {
    let is_of_harness = |path: &String| {
        let name = owner(path, packages).map(|at| package_name(&packages[at].path));
        // The tests of the chart and of its README are in `perf-cluster`.
        path.starts_with("helm/") || name.is_some_and(|name| HARNESSES.contains(&name.as_str()))
    };
    if changed.iter().any(is_of_harness) || filter(changed, packages) == ALL {
        Scope::Workspace
    } else {
        Scope::Product
    }
}

/// Whether a path is in the folder of the console's page.
pub(super) fn is_of_page(path: &str) -> bool {
    Path::new(path).starts_with(page::FOLDER)
}

/// The position of the innermost package that contains a file.
fn owner(path: &str, packages: &[Package]) -> Option<usize> {
    let contains = |at: &usize| path.starts_with(&format!("{}/", packages[*at].path));
    (0..packages.len())
        .filter(contains)
        .max_by_key(|at| packages[*at].path.len())
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use super::*;

    /// The filter for this workspace, without the terms that it always has.
    fn selected(paths: &[&str]) -> String {
        let changed = paths.iter().map(ToString::to_string).collect();
        let filter = filter(&changed, &packages().unwrap());
        let is_always = |term: &&str| {
            ALWAYS
                .iter()
                .any(|name| *term == format!("package({name})"))
        };
        Vec::from_iter(filter.split(" | ").filter(|term| !is_always(term))).join(" | ")
    }

    #[test]
    fn source_selects_the_dependants_of_its_innermost_package_and_a_test_only_its_package() {
        assert_eq!(selected(&[]), "");
        assert_eq!(selected(&["shard-proxy/src/main.rs"]), "rdeps(shard-proxy)");
        assert_eq!(
            selected(&[
                "shard-proxy/forward/src/lib.rs",
                "operator/replicate/peers/tests/relay.rs"
            ]),
            "package(operator-peers) | rdeps(shard-proxy-forward)"
        );
    }

    #[test]
    fn a_page_selects_the_packages_that_read_pages() {
        let filter = selected(&["runbooks/README.md"]);
        assert!(filter.contains("package(api-monitoring)"), "{filter}");
        assert!(!filter.contains("consensus"), "{filter}");
    }

    #[test]
    fn the_sources_of_the_console_page_select_only_the_console() {
        for file in ["src/main.ts", "package-lock.json", "tests/cluster/main.ts"] {
            assert_eq!(
                selected(&[&format!("{}/{file}", page::FOLDER)]),
                "package(operator-console)"
            );
        }
    }

    #[test]
    fn only_a_change_outside_the_source_of_the_product_builds_the_harnesses() {
        let packages = packages().unwrap();
        for (path, expected) in [
            ("shard-proxy/forward/src/lib.rs", Scope::Product),
            ("docs/up.md", Scope::Product),
            ("perf/bench/src/main.rs", Scope::Workspace),
            ("perf/tests/sim/tests/sim.rs", Scope::Workspace),
            ("shard-proxy/table/examples/cost.rs", Scope::Workspace),
            ("helm/shardway/README.md", Scope::Workspace),
            ("Cargo.lock", Scope::Workspace),
        ] {
            assert_eq!(
                scope(&[path.to_owned()].into(), &packages),
                expected,
                "{path}"
            );
        }
    }

    #[test]
    fn any_other_file_selects_all_tests() {
        for path in [
            "Cargo.lock",
            "api/wire/Cargo.toml",
            "api/wire/build.rs",
            "api/examples/quickstart/team-a.yaml",
            "helm/shardway/values.yaml",
            "operator/model/translate/testdata/a.yaml",
        ] {
            assert_eq!(
                selected(&["shard-proxy/src/main.rs", path]),
                "all()",
                "{path}"
            );
        }
    }
}
