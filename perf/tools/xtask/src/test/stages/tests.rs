#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use std::path::Path;

use super::*;
use crate::test::checkout::Fingerprint;

fn stages(folder: &Path, is_strict: bool) -> Stages {
    Stages::with("test", folder.join("skipped"), is_strict)
}

/// The files of a checkout whose documents never change.
fn code(code: u64) -> Fingerprint {
    Fingerprint { code, documents: 1 }
}

/// Runs the selected ones of the stages a, b and c, of which b reads documents. Returns the stages
/// that ran, and whether the command passed.
fn run(
    folder: &Path,
    files: Fingerprint,
    reuse: Reuse,
    only: &[&str],
    failing: &str,
) -> (String, bool) {
    let mut stages = stages(folder, false)
        .only(&Vec::from_iter(only.iter().map(ToString::to_string)))
        .recording(
            Passed::new(folder.join("passed"), move || Some(files)),
            reuse,
        )
        .completing_record(only.is_empty())
        .continuing_after_failure(true);
    let mut ran = String::new();
    let mut stage = |stages: &mut Stages, name| {
        stages.run(name, || {
            ran += name;
            if name == failing {
                Err("broken".into())
            } else {
                Ok(())
            }
        })
    };
    let result = stage(&mut stages, "a")
        .and_then(|()| stages.rerun_after_document_change(|stages| stage(stages, "b")))
        .and_then(|()| stage(&mut stages, "c"));
    (ran, stages.finish(result).is_ok())
}

#[test]
fn a_change_of_a_document_repeats_only_the_stages_that_read_documents() {
    let folder = tempfile::tempdir().unwrap();
    let full = |code, documents, failing| {
        let files = Fingerprint { code, documents };
        run(folder.path(), files, Reuse::SameFiles, &[], failing).0
    };
    assert_eq!(full(1, 1, "c"), "abc");
    assert_eq!(full(1, 2, ""), "bc");
    // The last run was complete.
    assert_eq!(full(1, 3, ""), "b");
    assert_eq!(full(2, 3, ""), "abc");
    // A change of a document does not hide the failure of a repeated run.
    assert_eq!(full(2, 3, "a"), "abc");
    assert_eq!(full(2, 4, ""), "ab");
}

#[test]
fn a_complete_run_leaves_nothing_to_continue() {
    let folder = tempfile::tempdir().unwrap();
    run(folder.path(), code(1), Reuse::SameFiles, &[], "");
    assert_eq!(
        run(folder.path(), code(2), Reuse::AnyFiles, &[], "").0,
        "abc"
    );
}

#[test]
fn a_stage_that_has_passed_needs_no_tools() {
    let folder = tempfile::tempdir().unwrap();
    run(folder.path(), code(1), Reuse::None, &["a"], "");
    let passed = Passed::new(folder.path().join("passed"), || Some(code(1)));
    let mut stages = stages(folder.path(), true).recording(passed, Reuse::SameFiles);
    let result = stages.run_if("a", || Err("no Go"), || panic!("the stage runs"));
    assert_eq!(stages.finish(result), Ok(()));
}

#[test]
fn a_full_run_repeats_only_the_stages_that_have_not_passed() {
    let folder = tempfile::tempdir().unwrap();
    let full = |failing| run(folder.path(), code(1), Reuse::SameFiles, &[], failing);
    assert_eq!(full("b"), ("abc".into(), false));
    assert_eq!(full("b"), ("b".into(), false));
    assert_eq!(full(""), ("b".into(), true));
    assert_eq!(full(""), ("abc".into(), true));
}

#[test]
fn after_a_change_a_full_run_continues_only_on_request() {
    let folder = tempfile::tempdir().unwrap();
    let full = |files, reuse, failing| run(folder.path(), code(files), reuse, &[], failing).0;
    full(1, Reuse::SameFiles, "b");
    assert_eq!(full(2, Reuse::SameFiles, "b"), "abc");
    assert_eq!(full(3, Reuse::AnyFiles, "b"), "b");
    // The stages that --continue left out have still not passed with these files.
    assert_eq!(full(3, Reuse::SameFiles, ""), "abc");
}

#[test]
fn in_ci_a_skipped_stage_or_test_is_a_failure() {
    let folder = tempfile::tempdir().unwrap();
    for is_strict in [false, true] {
        let mut stage = stages(folder.path(), is_strict);
        stage.skip("cluster", "no root");
        assert_eq!(stage.finish(Ok(())).is_err(), is_strict);

        let mut test = stages(folder.path(), is_strict);
        let skip = || {
            fs::write(folder.path().join("skipped"), "a_test: no Helm\n").unwrap();
            Ok(())
        };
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
fn the_last_result_of_a_selected_stage_counts_for_a_full_run() {
    let folder = tempfile::tempdir().unwrap();
    let select = |only, failing| run(folder.path(), code(1), Reuse::None, only, failing).0;
    assert_eq!(select(&["a", "b"], ""), "ab");
    assert_eq!(select(&["b"], "b"), "b");
    assert_eq!(
        run(folder.path(), code(1), Reuse::AnyFiles, &["a"], "").0,
        ""
    );
    assert_eq!(
        run(folder.path(), code(1), Reuse::SameFiles, &[], "").0,
        "bc"
    );
}

#[test]
fn a_failure_in_the_background_ends_the_run_before_the_next_stage() {
    let folder = tempfile::tempdir().unwrap();
    let mut command = std::process::Command::new("sh");
    command.args(["-c", "echo seed 7; exit 1"]);
    let mut failed = Background::with_log("seeds", &command, folder.path().join("log")).unwrap();
    failed.wait().unwrap_err();
    let mut stages = stages(folder.path(), false);
    stages.add_background(failed);
    let result = stages.run("cluster", || panic!("the stage runs"));
    assert_eq!(result.unwrap_err(), "seeds failed:\nseed 7\n");
}

#[test]
fn the_last_result_of_a_stage_in_the_background_counts_for_a_full_run() {
    let folder = tempfile::tempdir().unwrap();
    for (program, repeated) in [("true", ""), ("false", "a")] {
        let passed = Passed::new(folder.path().join("passed"), || Some(code(1)));
        let mut stages = stages(folder.path(), false).recording(passed, Reuse::None);
        let command = std::process::Command::new(program);
        stages.add_background(
            Background::with_log("a", &command, folder.path().join("log")).unwrap(),
        );
        let _ = stages.wait_for("a");
        assert_eq!(
            run(folder.path(), code(1), Reuse::AnyFiles, &["a"], "").0,
            repeated
        );
    }
}

#[test]
fn in_ci_a_missing_tool_ends_the_run_at_the_next_checkpoint() {
    let folder = tempfile::tempdir().unwrap();
    for is_strict in [false, true] {
        let mut stages = stages(folder.path(), is_strict);
        stages
            .run_if("page", || Err("no Node.js"), || panic!("the stage runs"))
            .unwrap();
        assert_eq!(stages.checkpoint("a cluster").is_err(), is_strict);
    }
}
