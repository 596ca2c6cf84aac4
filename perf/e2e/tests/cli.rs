//! The command line follows the conventions of kubectl, and shows each problem without `-o yaml`.
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use perf_e2e::{Up, wait_for};

fn run(up: &Up, line: &str) -> Result<String, String> {
    up.shardway(&Vec::from_iter(line.split(' ')))
}

#[test]
fn objects_are_selected_and_printed_as_in_kubectl() {
    let up = Up::start("quickstart");
    up.edit("team-b.yaml", |text| {
        text.replace("\nmetadata:", "\nmetadata:\n  labels: {team: b}")
    });
    for (line, expected) in [
        (
            "get gateway/web httproute/api -o name",
            "gateway/web\nhttproute/api\n",
        ),
        ("get all -l team=b -o name", "gateway/api\nhttproute/api\n"),
        ("get gtw -A -l team!=b -o name", "gateway/web\n"),
        (
            "get gateway -n team-b -o jsonpath={.items[*].metadata.name}",
            "api",
        ),
        (
            "get gateway api -o jsonpath={.spec.listeners[0].port}",
            "8080",
        ),
        ("get gateway -n nowhere", ""),
    ] {
        assert_eq!(run(&up, line).as_deref(), Ok(expected), "{line}");
    }
    for (line, expected) in [
        (
            "wait gateway --all -A --for=condition=programmed --timeout=1m",
            "Gateway team-b/api",
        ),
        (
            "wait httproute/api -n team-b --for Propagated",
            "2/2 shards",
        ),
        ("describe gateway/web", "listener https"),
        ("version", "operator"),
        ("completion bash", "--all-namespaces"),
    ] {
        assert!(run(&up, line).unwrap().contains(expected), "{line}");
    }
    for line in [
        "get gateway/web gateway/gone",
        "get gateway team-a/web",
        "wait gateway",
        "wait gateway --all",
    ] {
        assert!(run(&up, line).is_err(), "{line}");
    }
}

#[test]
fn each_command_shows_a_missing_service_until_it_is_fixed() {
    const PROBLEM: &str = "Service team-a/gone does not exist";
    let up = Up::start("quickstart");
    let check = format!("check --strict {}", up.folder.display());
    assert_eq!(run(&up, &check).as_deref(), Ok(""));
    up.edit("team-a.yaml", |text| {
        text.replace("- name: shop-v2", "- name: gone")
    });
    wait_for("the problem", || {
        run(&up, "status")
            .err()
            .filter(|text| text.contains(PROBLEM))
    });
    assert!(run(&up, &check).unwrap_err().contains(PROBLEM));
    for line in ["get httproute", "describe httproute shop"] {
        assert!(run(&up, line).unwrap().contains(PROBLEM), "{line}");
    }
    up.edit("team-a.yaml", |text| {
        text.replace("- name: gone", "- name: shop-v2")
    });
    wait_for("the fix", || run(&up, "status").ok());
}
