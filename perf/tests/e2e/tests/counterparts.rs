//! Policies with the programs that they must work with. The cases are in `perf/tests/e2e/counterparts`, in JavaScript, because the identity
//! provider and the driver of the browser are libraries for Node.js.

use std::path::Path;
use std::process::Command;

use perf_e2e::Up;
use perf_testing::Counterpart::{self, Chromium, Envoy, Nginx, NodeModules};
use perf_testing::in_own_network;

#[test]
fn chromium_logs_in_at_a_real_provider() {
    run("login.js", Chromium);
}

#[test]
fn an_issuer_rotates_its_keys_fails_and_uses_https() {
    run("issuer.js", Chromium);
}

#[test]
fn access_tokens_are_forwarded_and_refreshed() {
    run("access-tokens.js", Chromium);
}

#[test]
fn chromium_sees_compression_cors_and_csrf() {
    run("pages.js", Chromium);
}

#[test]
fn nginx_gives_the_same_answers() {
    run("nginx.js", Nginx);
}

#[test]
fn each_equal_setting_of_an_ingress_gives_the_answers_of_nginx() {
    run("ingress.js", Nginx);
}

#[test]
fn envoy_gives_the_same_answers() {
    run("envoy.js", Envoy);
}

/// Runs a script beside `up`. In their own network, the servers can have fixed ports, and the browser reaches nothing else.
fn run(script: &str, counterpart: Counterpart) {
    let Some(modules) = counterpart.find().and_then(|_| NodeModules.find()) else {
        return;
    };
    in_own_network(|| {
        let sources = Path::new(env!("CARGO_MANIFEST_DIR")).join("counterparts");
        let up = Up::start_with_files(&[sources.join("gateway.yaml")]);
        // Node.js looks for packages beside the script, and the checkout must stay clean.
        let copy = tempfile::tempdir().unwrap();
        let (from, to) = (sources.display(), copy.path().display());
        up.shell(&format!("cp -r '{from}'/. '{to}'"));
        std::os::unix::fs::symlink(modules, copy.path().join("node_modules")).unwrap();
        let target_port = |port| up.binding("demo", "edge", port).2;
        let gateway = serde_json::json!({
            "folder": up.folder,
            "data": up.data,
            "repository": sources.join("../../../.."),
            "shards": [up.shard_address(0), up.shard_address(1)],
            "ports": {"http:": target_port(80), "https:": target_port(443)},
        });
        let status = Command::new("node")
            .args(["--test-reporter=spec", script])
            .current_dir(&copy)
            .env("GATEWAY", gateway.to_string())
            .status();
        assert!(status.unwrap().success(), "{script} has failed");
    });
}
