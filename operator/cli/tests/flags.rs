//! Arguments and help texts.

use std::process::Command;

fn output(arguments: &[&str]) -> String {
    let output = Command::new(env!("CARGO_BIN_EXE_shardway"))
        .args(arguments)
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn translate_takes_a_folder_with_and_without_the_flag() {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../../api/examples/quickstart");
    let text = output(&["translate", folder]);
    assert!(text.contains("shop.team-a.test"));
    assert_eq!(text, output(&["translate", "-f", folder]));
}

#[test]
fn the_help_of_a_command_lists_its_own_flags_first() {
    let help = output(&["up", "--help"]);
    let (own, others) = help.split_once("Finding the operator:").unwrap();
    assert!(
        own.contains("--browser-port") && !own.contains("--kubeconfig"),
        "{help}"
    );
    assert!(
        others.contains("--kubeconfig") && !others.contains("--verbose"),
        "{help}"
    );
}

#[test]
fn the_help_has_groups_examples_and_the_meaning_of_columns() {
    assert!(output(&["--help"]).contains("\nRollout commands:\n  revisions "));
    assert!(output(&["rollback", "-h"]).contains("\nExamples:\n  # "));
    assert!(output(&["slo", "--help"]).contains("FAST BUDGET: latency SLI"));
}

#[test]
fn a_habit_from_kubectl_or_curl_gets_its_equivalent() {
    let place = crate::workplace::Workplace::new();
    for (line, code, expected) in [
        (
            "rollout undo httproute/shop",
            2,
            "use `shardway rollback REVISION",
        ),
        (
            "-n a rollout status httproute/shop",
            2,
            "use `shardway wait KIND/NAME",
        ),
        ("delete httproute shop", 2, "use kubectl or the console"),
        ("shards -n shardway-system", 2, "--system-namespace selects"),
        ("logs operator -n default", 1, "--system-namespace selects"),
        (
            "explain httproute.spec.rules",
            1,
            "`kubectl explain httproute.spec.rules`",
        ),
        // These are accepted.
        (
            "explain -k https://service.test",
            1,
            "list the operator's pods",
        ),
        ("logs --since 5m", 1, "list the operator's pods"),
    ] {
        let output = place.run(&format!("shardway {line}"));
        let errors = String::from_utf8(output.stderr).unwrap();
        assert!(errors.contains(expected), "{line}: {errors}");
        assert_eq!(output.status.code(), Some(code), "{line}");
    }
}
