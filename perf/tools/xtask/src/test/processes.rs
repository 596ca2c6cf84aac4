//! Divides the tests of `perf/tests/e2e` among stages, by the beginnings of their names.

/// The tests of the first tier: both promises of compatibility, `up`, a rollout with its
/// rollback, policies and a killed leader.
pub(super) const MAIN_PATHS: &[&str] = &[
    "released::",
    "up::",
    "rollout::a_bad_staged_change",
    "rollout::a_good_staged_change",
    "rollout::a_rollback_pins",
    "policies::",
    "replicas::after_the_leader_is_killed",
];

/// The tests that run the commands and manifests of documents.
pub(super) const GUIDES: &[&str] = &[
    "guides::",
    "examples::",
    "tenants::the_probe_and_the_waiting_page_of_the_manual",
];

/// The tests of the console's page with running programs.
pub(super) const BROWSER: &[&str] = &["console::"];

/// The longest tests of [`BROWSER`]. Only `--full` runs them, so that `--ci` fits into its time on a
/// slow machine.
pub(super) const LONG_IN_BROWSER: &[&str] = &[
    "console::editor_forms",
    "console::editor_routes",
    "console::flags",
    "console::outages",
    "console::tenants",
];

/// The filter of nextest for all tests with real processes.
pub(super) const ALL: &str = "package(perf-e2e)";

/// The filter for the tests that begin with one of `starts`.
///
/// # Errors
/// If a beginning matches none of `names`: a renamed test would silently move to another tier.
pub(super) fn named(starts: &[&str], names: &[String]) -> Result<String, String> {
    let is_used = |start: &str| names.iter().any(|name| name.starts_with(start));
    match starts.iter().find(|start| !is_used(start)) {
        Some(start) => Err(format!("no test of perf-e2e begins with {start:?}")),
        None => Ok(format!("{ALL} & {}", beginning_with(starts))),
    }
}

/// The filter for the tests that no list names.
pub(super) fn others() -> String {
    let starts = [MAIN_PATHS, GUIDES, BROWSER].concat();
    format!("{ALL} & not {}", beginning_with(&starts))
}

/// The filter for the tests of [`BROWSER`] that `--ci` runs.
pub(super) fn short_in_browser() -> String {
    let (all, long) = (beginning_with(BROWSER), beginning_with(LONG_IN_BROWSER));
    format!("{ALL} & {all} & not {long}")
}

fn beginning_with(starts: &[&str]) -> String {
    format!("test(/^({})/)", starts.join("|"))
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use std::fs;
    use std::path::Path;

    use super::*;
    use crate::workspace::root;

    #[test]
    fn each_part_of_a_filter_must_match_a_test() {
        let names = ["up::a".to_owned(), "faults::rollout::b".to_owned()];
        assert_eq!(
            named(&["up::", "faults::"], &names).unwrap(),
            "package(perf-e2e) & test(/^(up::|faults::)/)"
        );
        let error = named(&["up::", "rollout::"], &names).unwrap_err();
        assert!(error.contains("rollout::"), "{error}");
    }

    #[test]
    fn no_test_is_in_two_stages() {
        let starts = [MAIN_PATHS, GUIDES, BROWSER].concat();
        for start in &starts {
            let covered = starts.iter().filter(|other| other.starts_with(start));
            assert_eq!(covered.count(), 1, "{start}");
        }
    }

    fn reads_documents(path: &Path) -> bool {
        if path.is_dir() {
            let mut entries = fs::read_dir(path).unwrap();
            return entries.any(|entry| reads_documents(&entry.unwrap().path()));
        }
        let text = fs::read_to_string(path).unwrap_or_default();
        text.contains(".md\"") || text.contains("run_readme(")
    }

    /// Only the stages of these two lists run again after a change of a document.
    #[test]
    fn a_module_that_reads_documents_is_among_the_guides_or_the_main_paths() {
        let entries = fs::read_dir(root().join("perf/tests/e2e/tests")).unwrap();
        let modules: Vec<String> = entries
            .map(|entry| entry.unwrap().path())
            .filter(|path| reads_documents(path))
            .map(|path| format!("{}::", path.file_stem().unwrap().display()))
            .collect();
        assert!(modules.contains(&"guides::".to_owned()));
        // The tests of `observe` are a long stage of `--full`.
        let starts = [MAIN_PATHS, GUIDES, &["observe::"]].concat();
        for module in modules {
            let is_listed = starts.iter().any(|start| start.starts_with(&module));
            assert!(
                is_listed,
                "add the tests of {module} that read documents to GUIDES"
            );
        }
    }
}
