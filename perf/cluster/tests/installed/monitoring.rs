//! The chart with monitoring, the condition for error budgets, and kubectl in the runbooks.

use std::fs;
use std::path::Path;

use perf_cluster::Cluster;
use perf_cluster::install::NAMESPACE;

use crate::{get, programmed_address, wait};

/// Neither the collector nor the Secret exists. That must not affect traffic.
pub(crate) const VALUES: &[&str] = &[
    "monitoring.enabled=true",
    "monitoring.otlp.endpoint=http://127.0.0.1:4317",
    "monitoring.otlp.headersSecret=missing",
    "monitoring.otlp.metrics=true",
    "monitoring.otlp.tracePercent=99.5",
    "pool.drain.waitSeconds=1",
];

pub(crate) fn all_pods_try_to_export(cluster: &Cluster) {
    for pod in ["default-shard-0", "shardway-operator-0"] {
        assert_eq!(
            get(cluster, &["pod", pod, "-n", NAMESPACE])["metadata"]["annotations"]["prometheus.io/port"],
            "7002"
        );
        wait_for_output(
            cluster,
            &["logs", pod, "-n", NAMESPACE],
            "OTLP export failed",
        );
    }
}

pub(crate) fn a_tenant_reads_its_error_budget(cluster: &Cluster) {
    let url = format!(
        "http://{}:8080/status/503?[1-20]",
        programmed_address(cluster, "team-b", "api")
    );
    cluster
        .command("curl")
        .args(["-s", "-m", "5", "-H", "Host: api.team-b.test", &url])
        .output()
        .unwrap();
    wait_for_output(
        cluster,
        &["get", "gateway", "api", "-n", "team-b", "-o", "json"],
        "ErrorBudgetExhausted",
    );
}

/// Runs each command once. The other commands run in `cargo xtask observe --test`.
pub(crate) fn the_commands_of_the_runbooks_work(cluster: &Cluster, root: &Path) {
    let pages = String::from_iter(
        fs::read_dir(root.join("runbooks"))
            .unwrap()
            .map(Result::unwrap)
            .filter(|page| page.file_name().to_string_lossy().starts_with("Shardway"))
            .map(|page| fs::read_to_string(page.path()).unwrap()),
    );
    let mut seen = std::collections::BTreeSet::new();
    let mut commands = Vec::from_iter(pages.lines().filter(|line| {
        (line.starts_with("kubectl ") || line.starts_with("openssl ")) && seen.insert(*line)
    }));
    commands.sort_by_key(|command| command.contains(" delete "));
    assert!(!commands.is_empty());
    let folder = tempfile::tempdir().unwrap();
    for command in commands {
        let script = format!(
            "PATH={}:$PATH NS={NAMESPACE} POD=default-shard-1 SHARDS=3 GATEWAY=team-b/api; cd {}; {command}",
            cluster.bin().display(),
            folder.path().display()
        );
        let output = cluster
            .command("bash")
            .args(["-o", "pipefail", "-c", &script])
            .output()
            .unwrap();
        assert!(
            output.status.success(),
            "{command}: {}",
            String::from_utf8_lossy(&output.stderr)
        );
    }
    wait_for_output(
        cluster,
        &[
            "get",
            "shardpool",
            "default",
            "-n",
            NAMESPACE,
            "-o",
            "jsonpath={.status.readyReplicas}",
        ],
        "3",
    );
}

fn wait_for_output(cluster: &Cluster, arguments: &[&str], expected: &str) {
    wait(expected, || {
        let output = cluster.kubectl(arguments).unwrap();
        if output.contains(expected) {
            Ok(())
        } else {
            Err(output)
        }
    });
}
