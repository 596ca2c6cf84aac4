//! The chart with monitoring, the condition for error budgets, and kubectl in the runbooks.

use std::fs;
use std::path::Path;
use std::process::Command;

use perf_cluster::Cluster;
use perf_cluster::install::NAMESPACE;

use super::{get, programmed_address, wait};

const SHARD: &str = "default-shard-1";

/// Neither the collector nor the Secret exists. That must not affect traffic.
pub(crate) const VALUES: &[&str] = &[
    "monitoring.enabled=true",
    "monitoring.otlp.endpoint=http://127.0.0.1:4317",
    "monitoring.otlp.headersSecret=missing",
    "monitoring.otlp.metrics=true",
    "monitoring.otlp.tracePercent=99.5",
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
        "http://{}:8080/status/503#[1-20]",
        programmed_address(cluster, "team-b", "api")
    );
    cluster
        .command("curl")
        .args(["-s", "-m", "60", "-H", "Host: api.team-b.test", &url])
        .output()
        .unwrap();
    wait_for_output(
        cluster,
        &["get", "gateway", "api", "-n", "team-b", "-o", "json"],
        "ErrorBudgetExhausted",
    );
}

pub(crate) fn a_policy_gets_a_status_after_its_crd_is_installed(cluster: &Cluster, root: &Path) {
    let apply = |file: &Path| {
        cluster
            .kubectl(&["apply", "--server-side", "-f", &file.to_string_lossy()])
            .map(drop)
            .map_err(|error| error.to_string())
    };
    apply(&root.join("api/gateway-types/crds/gateway.networking.x-k8s.io_xtelemetrypolicies.yaml"))
        .unwrap();
    let guide = fs::read_to_string(root.join("docs/observability.md")).unwrap();
    let policy = guide
        .split("```")
        .find(|block| block.contains("kind: XTelemetryPolicy"))
        .unwrap();
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, policy.trim_start_matches("yaml")).unwrap();
    wait("the CRD", || apply(file.path()));
    wait_for_output(
        cluster,
        &["get", "xtelemetrypolicies", "-A", "-o", "json"],
        "BackendNotFound",
    );
}

/// Runs the commands of each page. Requests have failed and the collector is missing already. Faults of disks, ports, load and the CA are
/// only injected by `cargo xtask observe --test`, which runs the commands other than kubectl.
pub(crate) fn the_commands_of_the_runbooks_work(cluster: &Cluster, root: &Path) {
    let run = |pages: &[&str], section| {
        pages
            .iter()
            .for_each(|page| run_section(cluster, root, &format!("Shardway{page}"), section));
    };
    let wait_for_shards = |count| {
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
            count,
        );
    };
    run(
        &[
            "ErrorBudgetBurn",
            "TelemetryDropped",
            "DiskFull",
            "PoolSaturated",
            "TenantsLackCapacity",
            "TenantsInOneZone",
        ],
        "Diagnosis",
    );
    run_section(cluster, root, "refused-write", "Find the cause");

    let operators = [
        "shardway-operator-0",
        "shardway-operator-1",
        "shardway-operator-2",
    ];
    signal(cluster, &operators, "-STOP");
    run(&["NoLeader", "ShardCutOff"], "Diagnosis");
    signal(cluster, &operators, "-CONT");

    signal(cluster, &[SHARD], "-STOP");
    wait_for_shards("1");
    run(&["ShardMissing", "ShardFenced"], "Diagnosis");
    // The other pages about shards have the same command.
    run(&["ShardMissing"], "Mitigation");
    wait_for_shards("2");

    run(
        &[
            "AuthorityExpires",
            "PoolSaturated",
            "PortsExhausted",
            "TenantsLackCapacity",
            "TenantsInOneZone",
        ],
        "Mitigation",
    );
    wait_for_shards("3");
}

fn run_section(cluster: &Cluster, root: &Path, page: &str, section: &str) {
    let text = fs::read_to_string(root.join(format!("runbooks/{page}.md"))).unwrap();
    let lines = text
        .split("## ")
        .find(|part| part.starts_with(section))
        .unwrap()
        .lines();
    let commands = Vec::from_iter(
        lines.filter(|line| line.starts_with("kubectl ") || line.starts_with("openssl ")),
    );
    assert!(!commands.is_empty(), "{page}");
    let folder = tempfile::tempdir().unwrap();
    for command in commands {
        let script = format!(
            "PATH={}:$PATH NS={NAMESPACE} POOL=default POD={SHARD} SHARDS=3 GATEWAY=team-b/api; cd {}; {command}",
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
}

/// Signals the process of each pod. The name of its cgroup contains the id of the container.
fn signal(cluster: &Cluster, pods: &[&str], signal: &str) {
    for pod in pods {
        let pod = get(cluster, &["pod", pod, "-n", NAMESPACE]);
        let (_, id) = pod["status"]["containerStatuses"][0]["containerID"]
            .as_str()
            .unwrap()
            .split_once("://")
            .unwrap();
        let process = fs::read_dir("/proc").unwrap().flatten().find(|process| {
            fs::read_to_string(process.path().join("cgroup"))
                .is_ok_and(|groups| groups.contains(id))
        });
        assert!(
            Command::new("kill")
                .arg(signal)
                .arg(process.unwrap().file_name())
                .status()
                .unwrap()
                .success()
        );
    }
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
