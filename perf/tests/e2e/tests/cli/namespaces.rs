//! A team sees its own part of an installation with `-n`.

use std::fs;

use perf_e2e::{Up, wait_for};
use serde_json::Value;

use super::api_server::ApiServer;
use super::run;

#[test]
fn status_and_revisions_show_only_one_namespace() {
    const PROBLEM: &str = "Service team-a/gone does not exist";
    let up = Up::start("quickstart");
    up.edit("team-a.yaml", |text| {
        text.replace("- name: shop-v2", "- name: gone")
    });
    wait_for("the problem", || {
        run(&up, "status -n team-a")
            .err()
            .filter(|text| text.contains(PROBLEM))
    });
    assert!(
        run(&up, "status -n team-b")
            .unwrap()
            .contains("namespace  team-b: 0 problems")
    );
    assert!(
        run(&up, "status -n team-b -A")
            .unwrap_err()
            .contains(PROBLEM)
    );
    let newest = |namespace: &str| {
        let text = run(&up, &format!("revisions -n {namespace} --last 1 -o json")).unwrap();
        serde_json::from_str::<Value>(&text).unwrap()[0]["revision"].as_u64()
    };
    wait_for("the revision", || {
        (newest("team-a") > newest("team-b")).then_some(())
    });
    assert_eq!(
        (newest("team-b").is_some(), newest("default")),
        (true, None)
    );
}

#[test]
fn figures_are_those_of_the_tenant_of_the_namespace() {
    let up = Up::start("quickstart");
    let tenant = "apiVersion: shardway.dev/v1alpha1\nkind: Tenant\nmetadata: {name: acme}\n\
        spec: {namespaces: {matchLabels: {kubernetes.io/metadata.name: team-a}}}\n";
    fs::write(up.folder.join("tenant.yaml"), tenant).unwrap();
    for (line, own) in [
        ("placement -n team-a", "tenant/acme"),
        ("placement web -n team-a", "team-a/web"),
        ("slo -n team-a", "team-a/web"),
        ("top -n team-a", "tenant/acme"),
        ("usage -n team-a", "tenant/acme"),
    ] {
        let text = wait_for(line, || {
            for curl in up.curls() {
                up.shell(&format!("{curl} || true"));
            }
            run(&up, line).ok().filter(|text| text.contains(own))
        });
        assert!(!text.contains("team-b"), "{line}: {text}");
    }
}

#[test]
fn a_name_can_have_its_namespace() {
    let up = Up::start("quickstart");
    for line in [
        "get httproute team-a/shop -o name",
        "get httproute/team-a/shop -n team-a -o name",
    ] {
        assert_eq!(run(&up, line).as_deref(), Ok("httproute/shop\n"), "{line}");
    }
    assert!(
        run(&up, "wait httproute team-a/shop")
            .unwrap()
            .contains("HTTPRoute team-a/shop")
    );
    for (line, expected) in [
        ("get httproute team-b/shop", "not found in team-b"),
        ("get httproute team-a/shop -n team-b", "omit -n"),
        ("get gatewayclass team-a/shardway", "has no namespace"),
    ] {
        assert!(run(&up, line).unwrap_err().contains(expected), "{line}");
    }
}

#[test]
fn an_unknown_namespace_is_an_error_but_not_an_empty_or_a_deleted_one() {
    const COMMANDS: [&str; 13] = [
        "status",
        "revisions",
        "rollout",
        "top",
        "usage",
        "get gateway",
        "describe gateway",
        "logs",
        "slo",
        "placement",
        "diff 1",
        "manifest gateway/web",
        "rollback --release",
    ];
    let up = Up::start("quickstart");
    let empty = "{apiVersion: v1, kind: Namespace, metadata: {name: empty}}";
    fs::write(up.folder.join("empty.yaml"), empty).unwrap();
    let server = ApiServer::start(&up);
    for command in COMMANDS {
        let line = format!("{command} -n team-x");
        for error in [run(&up, &line), server.run(&line)].map(Result::unwrap_err) {
            assert!(
                error.contains("namespace team-x does not exist"),
                "{line}: {error}"
            );
        }
    }
    for command in &COMMANDS[..8] {
        wait_for(command, || run(&up, &format!("{command} -n empty")).ok());
    }
    assert_eq!(server.run("get gateway -n empty").map(drop), Ok(()));
    assert!(
        run(&up, "get gateway -n team-x -A")
            .unwrap()
            .contains("team-a")
    );

    fs::remove_file(up.folder.join("team-b.yaml")).unwrap();
    run(&up, "wait gateway/api -n team-b --for=delete").unwrap();
    wait_for("the deletion in the history", || {
        let text = run(&up, "revisions -n team-b").unwrap();
        text.contains("Gateway team-b/api").then_some(())
    });
}
