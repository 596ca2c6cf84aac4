//! The packages that a build of the tests compiles.

/// The benchmarks, and the tools for clusters, faults, searches and releases. No other package needs
/// them, and the first tier of the tests runs none of their programs.
pub(crate) const HARNESSES: &[&str] = &[
    "operator-sim",
    "perf-bench",
    "perf-chaos",
    "perf-cluster",
    "perf-fault",
    "perf-fuzz",
    "perf-gateways",
    "perf-release",
];

/// A selection of packages. Both give each dependency the same features, so they share all
/// compiled crates. Any other selection could cause a second build.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Scope {
    /// All packages except the [`HARNESSES`], and no examples, because these are benchmarks.
    Product,
    /// All packages, with their examples.
    Workspace,
}

impl Scope {
    /// The arguments of cargo that select the programs and the tests.
    pub(crate) fn programs_and_tests(self) -> Vec<&'static str> {
        [self.packages(), vec!["--bins", "--tests"]].concat()
    }

    fn packages(self) -> Vec<&'static str> {
        let excluded = match self {
            Self::Product => HARNESSES,
            Self::Workspace => &[],
        };
        let flags = excluded.iter().flat_map(|package| ["--exclude", package]);
        ["--locked", "--workspace"]
            .into_iter()
            .chain(flags)
            .collect()
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use super::*;
    use crate::workspace::cargo;

    /// The features of each compiled package, by its name and version. A package that build scripts
    /// or macros also use can have two lists.
    type Features = BTreeMap<String, BTreeSet<String>>;

    fn features(selection: &[&str]) -> Features {
        let mut tree = cargo();
        tree.args(["tree", "--edges=normal,build,dev", "--prefix=none"]);
        let output = tree.arg("--format={p}|{f}|").args(selection).output();
        let output = output.unwrap();
        assert!(output.status.success(), "{output:?}");
        let mut features = Features::new();
        for line in String::from_utf8(output.stdout).unwrap().lines() {
            if let [package, list, _] = line.split('|').collect::<Vec<_>>()[..] {
                let lists = features.entry(package.to_owned()).or_default();
                lists.insert(list.to_owned());
            }
        }
        features
    }

    /// Describes the packages that a build of the workspace would compile again after `selection`.
    fn compiled_twice(selection: &[&str]) -> Vec<String> {
        let workspace = features(&Scope::Workspace.packages());
        features(selection)
            .into_iter()
            .filter(|(package, lists)| workspace[package] != *lists)
            .map(|(package, lists)| format!("{package}: {lists:?}, not {:?}", workspace[&package]))
            .collect()
    }

    #[test]
    fn both_scopes_share_all_compiled_crates() {
        let differences = compiled_twice(&Scope::Product.packages());
        assert!(
            differences.is_empty(),
            "only a harness enables some features; enable them in the dev-dependencies of \
             perf-e2e too: {differences:#?}"
        );
        assert!(!compiled_twice(&["--locked", "--package", "api"]).is_empty());
    }

    #[test]
    fn only_the_workspace_compiles_the_harnesses() {
        for (scope, expected) in [(Scope::Product, false), (Scope::Workspace, true)] {
            let compiled = features(&scope.packages());
            for harness in HARNESSES {
                let start = format!("{harness} v");
                let is_compiled = compiled.keys().any(|package| package.starts_with(&start));
                assert_eq!(is_compiled, expected, "{harness} in {scope:?}");
            }
        }
    }
}
