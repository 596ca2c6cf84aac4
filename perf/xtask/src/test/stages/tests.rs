#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use super::*;

fn stages(folder: &Path, is_strict: bool) -> Stages {
    Stages::with("test", folder.join("skipped"), is_strict)
}

/// Runs the stages a, b and c of `--full` in a checkout with one file. Returns the stages that ran, and whether the command passed.
fn full(folder: &Path, content: u64, accepts_changes: bool, failing: &str) -> (String, bool) {
    let mut stages = stages(folder, false);
    let files = Files::from_iter([("a.rs".to_owned(), content)]);
    stages
        .resume_with(folder, Some(files), accepts_changes)
        .unwrap();
    let mut ran = String::new();
    let result = ["a", "b", "c"].into_iter().try_for_each(|name| {
        stages.run(name, || {
            ran += name;
            if name == failing {
                Err("broken".into())
            } else {
                Ok(())
            }
        })
    });
    (ran, stages.finish(result).is_ok())
}

#[test]
fn a_full_run_repeats_only_the_stages_that_have_not_passed() {
    let folder = tempfile::tempdir().unwrap();
    assert_eq!(full(folder.path(), 1, false, "b"), ("abc".into(), false));
    assert_eq!(full(folder.path(), 1, false, "b"), ("b".into(), false));
    assert_eq!(full(folder.path(), 1, false, ""), ("b".into(), true));
    assert_eq!(full(folder.path(), 1, false, ""), ("abc".into(), true));
}

#[test]
fn after_a_change_a_full_run_continues_only_on_request() {
    let folder = tempfile::tempdir().unwrap();
    full(folder.path(), 1, false, "b");
    assert_eq!(full(folder.path(), 2, false, "b").0, "abc");
    assert_eq!(full(folder.path(), 3, true, "").0, "b");
}

#[test]
fn in_ci_a_skipped_stage_or_test_is_a_failure() {
    let folder = tempfile::tempdir().unwrap();
    for is_strict in [false, true] {
        let mut stage = stages(folder.path(), is_strict);
        stage.skip("cluster", "no root");
        assert_eq!(stage.finish(Ok(())).is_err(), is_strict);

        let mut test = stages(folder.path(), is_strict);
        let skip = || append(&folder.path().join("skipped"), "a_test: no Helm");
        let result = test.run("tests", skip);
        assert_eq!(test.finish(result).is_err(), is_strict);
    }
}

#[test]
fn a_selection_without_a_stage_is_an_error() {
    let folder = tempfile::tempdir().unwrap();
    for (part, passes) in [("lint", true), ("lnt", false)] {
        let mut stages = stages(folder.path(), false).only(&[part.to_owned()]);
        stages.run("format", || Err("not selected".into())).unwrap();
        let result = stages.run("lints", || Ok(()));
        assert_eq!(stages.finish(result).is_ok(), passes);
    }
}

#[test]
fn a_selection_keeps_the_progress_of_a_full_run() {
    let folder = tempfile::tempdir().unwrap();
    full(folder.path(), 1, false, "b");
    let mut selection = stages(folder.path(), false).only(&["b".to_owned()]);
    selection.resume_with(folder.path(), None, false).unwrap();
    let result = selection.run("b", || Ok(()));
    selection.finish(result).unwrap();
    assert_eq!(full(folder.path(), 1, false, "").0, "b");
}
