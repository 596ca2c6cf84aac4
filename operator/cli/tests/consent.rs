//! A writing command names its target, and asks in a terminal if that has changed.

use std::fs;

use crate::workplace::Workplace;

const APPLY: &str = "shardway apply -f map.yaml";
const QUESTION: &str = "Continue? [y/N]";

/// Whether the command asks, and whether it writes.
fn outcome(place: &Workplace, line: &str, keys: &str) -> (bool, bool) {
    let (succeeds, screen) = place.in_terminal(line, keys);
    let requests = place.requests();
    let writes = requests
        .iter()
        .any(|one| one.starts_with("PATCH") && !one.contains("dryRun"));
    assert_eq!(
        succeeds,
        writes || line.contains("--dry-run"),
        "{line}: {screen}"
    );
    // Not even a dry run may carry the manifests to a target that the user refuses.
    assert!(succeeds || requests.is_empty(), "{line}: {requests:?}");
    (screen.contains(QUESTION), writes)
}

#[test]
fn a_script_gets_the_target_on_standard_error_and_no_question() {
    let place = Workplace::new();
    for (flags, context) in [("", "production"), (" --context staging", "staging")] {
        let output = place.run(&format!("{APPLY}{flags}"));
        assert!(output.status.success(), "{output:?}");
        assert_eq!(
            String::from_utf8(output.stdout).unwrap(),
            "applied objects: 1\n"
        );
        // This cluster has no operator.
        assert_eq!(
            String::from_utf8(output.stderr).unwrap(),
            format!(
                "target: context {context} ({})\n\
                 warning: it is not known whether shards serve ConfigMap default/map: \
                 list the operator's pods in all namespaces (--system-namespace selects one): not found\n",
                place.server
            )
        );
    }
    for command in [
        "rollback 4",
        "rollback --release",
        "restore map.yaml",
        "recover",
        "drain 1",
        "rebalance",
        "switch shop.test",
    ] {
        let errors = String::from_utf8(place.run(&format!("shardway {command}")).stderr).unwrap();
        assert!(
            errors.starts_with("target: context production ("),
            "{command}: {errors}"
        );
    }
}

#[test]
fn a_terminal_asks_before_another_target() {
    let place = Workplace::new();
    let staging = format!("{APPLY} --context staging");
    for (line, keys, expected) in [
        (APPLY, "", (false, true)),
        (APPLY, "", (false, true)),
        (&format!("{staging} --dry-run"), "", (false, false)),
        (&staging, "\n", (true, false)),
        (&staging, "", (true, false)),
        (&format!("{staging} -A"), "n\n", (true, false)),
        (
            "cat map.yaml | shardway apply -f - --context staging",
            "n\n",
            (true, false),
        ),
        (&staging, "Y\n", (true, true)),
        (&staging, "", (false, true)),
        (&format!("{APPLY} --yes"), "", (false, true)),
        (&format!("SHARDWAY_YES=1 {staging}"), "", (false, true)),
        (&format!("{APPLY} </dev/null"), "", (false, true)),
        // A new directory compares with the last write from any, and then has its own.
        (
            "mkdir b; cd b; shardway apply -f ../map.yaml --context staging",
            "y\n",
            (true, true),
        ),
        (APPLY, "", (false, true)),
    ] {
        assert_eq!(outcome(&place, line, keys), expected, "{line}");
    }
}

#[test]
fn the_first_write_after_each_stop_of_up_asks() {
    let place = Workplace::new();
    let data = place.folder.path().join(".shardway/demo");
    fs::create_dir_all(&data).unwrap();
    for run in 1..=2 {
        let log = fs::File::create(data.join("operator.log")).unwrap();
        log.set_modified(std::time::UNIX_EPOCH + std::time::Duration::from_secs(run))
            .unwrap();
        assert_eq!(outcome(&place, APPLY, "n\n"), (true, false));
        assert_eq!(outcome(&place, APPLY, "y\n"), (true, true));
        assert_eq!(outcome(&place, APPLY, ""), (false, true));
    }
}

#[test]
fn a_state_that_cannot_be_saved_prevents_no_write() {
    let place = Workplace::new();
    fs::write(
        place.folder.path().join("state"),
        "a file instead of a folder",
    )
    .unwrap();
    assert_eq!(outcome(&place, APPLY, ""), (false, true));
}

#[test]
fn the_dry_runs_of_kubectl_are_accepted() {
    let place = Workplace::new();
    for (mode, patches) in [("=client", 0), ("=server", 1), ("", 1)] {
        let output = place.run(&format!("{APPLY} --dry-run{mode}"));
        assert_eq!(
            String::from_utf8(output.stdout).unwrap(),
            "valid objects: 1\n"
        );
        let requests = place.requests();
        assert_eq!(requests.len(), 2 * patches, "{requests:?}");
        assert!(
            requests
                .iter()
                .all(|one| one.starts_with("GET") || one.contains("dryRun=All"))
        );
    }
}

#[test]
fn a_field_of_another_manager_is_recognized_by_its_cause() {
    let errors = Workplace::new().run(&format!("{APPLY} -n owned")).stderr;
    let errors = String::from_utf8(errors).unwrap();
    assert!(
        errors.contains("owned by helm; take the fields over with --force-conflicts"),
        "{errors}"
    );
}
