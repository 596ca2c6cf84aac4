//! Renders the chart with Helm: compares it with golden files, and checks that invalid values are rejected.
//!
//! These tests need Helm: the one that `cargo xtask cluster up` builds, or one in `PATH`. Without it, they are skipped.

mod console;
mod ingress;
mod platforms;
mod pools;

use std::path::{Path, PathBuf};
use std::process::{Command, Output};

/// The Kubernetes version for rendering. The default would depend on the version of Helm.
const KUBERNETES: &str = "1.36.0";

#[test]
fn lint_reports_no_warnings() {
    let Some(helm) = helm() else { return };
    let output = run(Command::new(&helm)
        .arg("lint")
        .arg("--strict")
        .arg("--kube-version")
        .arg(KUBERNETES)
        .arg(chart()));
    let stdout = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{stdout}{}", stderr(&output));
    assert!(!stdout.contains("[WARNING]"), "{stdout}");
}

#[test]
fn the_default_is_three_replicas_and_a_pool() {
    let Some(helm) = helm() else { return };
    insta::assert_snapshot!("default", rendered(&helm, &[]));
}

#[test]
fn with_a_list_of_namespaces_the_operator_has_no_rights_elsewhere() {
    let Some(helm) = helm() else { return };
    let text = rendered(&helm, &["namespaces={team-a,team-b}", "roles.create=false"]);
    let roles = documents(&text).filter(|document| {
        ["ClusterRole", "Role", "RoleBinding"].contains(&field(document, "kind:"))
            || document.contains("SHARDWAY_NAMESPACES")
    });
    let roles: Vec<&str> = roles.collect();
    insta::assert_snapshot!("namespaces", roles.join("\n---\n"));
    let cluster = documents(&text).find(|document| field(document, "kind:") == "ClusterRole");
    assert!(!cluster.unwrap().contains("secrets"));
}

#[test]
fn names_that_look_like_numbers_stay_strings_and_a_parent_chart_can_pass_its_values() {
    let Some(helm) = helm() else { return };
    let output = run(Command::new(&helm)
        .args([
            "template",
            "on",
            "--namespace",
            "1234",
            "--kube-version",
            KUBERNETES,
        ])
        .args([
            "--set-string",
            "namespaces={2024}",
            "--set",
            "enabled=true,global.a=b,monitoring.enabled=true",
        ])
        .arg(chart()));
    assert!(output.status.success(), "{}", stderr(&output));
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(text.contains("namespace: \"1234\"\n") && text.contains("namespace: \"2024\"\n"));
    for bare in [": 1234\n", ": 2024\n", ": on\n"] {
        assert!(!text.contains(bare), "{bare}");
    }
}

#[test]
fn optional_objects_can_be_disabled() {
    let Some(helm) = helm() else { return };
    let text = rendered(
        &helm,
        &[
            "gatewayClass.create=false",
            "networkPolicy.enabled=false",
            "podDisruptionBudget.enabled=false",
        ],
    );
    for kind in ["GatewayClass", "NetworkPolicy", "PodDisruptionBudget"] {
        assert!(
            !documents(&text).any(|document| field(document, "kind:") == kind),
            "{kind}"
        );
    }
}

#[test]
fn the_error_for_an_invalid_value_contains_its_name() {
    let Some(helm) = helm() else { return };
    for (value, name) in [
        ("operator.replicas=2", "/operator/replicas"),
        ("operator.replica=3", "replica"),
        ("pool.shards=-1", "/pool/shards"),
        ("pool.gatewayClass=a", "/pool/gatewayClass"),
        (
            "pool.service.loadBalancerSourceRanges={10.0.0.0/33}",
            "loadBalancerSourceRanges",
        ),
        ("pool.service.nodePorts[0].port=80", "nodePort"),
        (
            "pool.allowedClients[0].podSelector.matchLabel.a=b",
            "matchLabel",
        ),
        (
            "pool.allowedClients[0].ipBlock.cidr=10.0.0.0/8,networkPolicy.enabled=false",
            "pool.allowedClients needs",
        ),
        (
            "pools[0].name=a,pools[0].service.type=ClusterIP,pools[0].service.loadBalancerClass=a/b",
            "pools[0].service.loadBalancerClass needs",
        ),
        ("pools[0].shards=1", "name"),
        ("pools[0].name=default", "pools[0].name"),
        (
            "pools[0].name=a,pools[0].gatewayClass=shardway",
            "pools[0].gatewayClass",
        ),
        (
            "pools[0].name=a,pools[0].formatLevel=4",
            "/pools/0/formatLevel",
        ),
        ("pool.name=UPPER", "/pool/name"),
        ("pool.service.type=Loadbalancer", "/pool/service/type"),
        ("image.pullPolicy=Sometimes", "/image/pullPolicy"),
        ("operator.storage.size=large", "/operator/storage/size"),
        ("image.operator.digest=abc", "/image/operator/digest"),
        ("image.registry=https://registry.test", "/image/registry"),
        (
            "operator.storage.persistent=null,pool.podAnnotations=null",
            "--reset-then-reuse",
        ),
        ("openShift=yes", "/openShift"),
        ("crds.kept=true", "kept"),
        ("colour=red", "colour"),
    ] {
        let output = template(&helm, &[value]);
        let error = stderr(&output);
        assert!(!output.status.success(), "{value} was accepted");
        assert!(error.contains(name), "{value}: {error}");
    }
}

#[test]
fn every_value_is_described_and_in_the_schema() {
    let values = std::fs::read_to_string(chart().join("values.yaml")).unwrap();
    let schema = std::fs::read_to_string(chart().join("values.schema.json")).unwrap();
    let mut before = "";
    for line in values.lines() {
        let trimmed = line.trim();
        if let Some((key, value)) = trimmed
            .split_once(':')
            .filter(|_| !trimmed.starts_with('#'))
        {
            assert!(
                schema.contains(&format!("\"{key}\"")) || is_quantity(key),
                "{key}"
            );
            // Keys without a value contain other keys, which have the comments.
            if !value.trim().is_empty() && !is_quantity(key) {
                assert!(before.starts_with('#'), "{key} has no comment above it");
            }
        }
        before = trimmed;
    }
}

/// `REWRITE=1` writes the table.
#[test]
fn the_readme_lists_every_value() {
    const HEAD: &str = "| value | default | description |\n|---|---|---|\n";
    let values = std::fs::read_to_string(chart().join("values.yaml")).unwrap();
    let (mut rows, mut path, mut comments) = (Vec::new(), Vec::new(), Vec::new());
    for line in values.lines() {
        if let Some(comment) = line.trim().strip_prefix("# ") {
            comments.push(comment);
            continue;
        }
        let comment = std::mem::take(&mut comments).join(" ");
        let Some((key, default)) = line.trim().split_once(':') else {
            continue;
        };
        path.truncate((line.len() - line.trim_start().len()) / 2);
        path.push(key);
        let default = match default.trim() {
            "" if comment.is_empty() => continue,
            "" => String::new(),
            default => format!("`{default}`"),
        };
        rows.push(format!(
            "| `{}` | {default} | {comment} |\n",
            path.join(".")
        ));
    }
    let file = chart().join("README.md");
    let readme = std::fs::read_to_string(&file).unwrap();
    let expected = format!(
        "{}{HEAD}{}",
        readme.split(HEAD).next().unwrap(),
        rows.concat()
    );
    if std::env::var_os("REWRITE").is_some() {
        std::fs::write(&file, expected).unwrap();
    } else {
        assert!(
            readme == expected,
            "run: REWRITE=1 cargo test --package perf-cluster --test cluster chart::"
        );
    }
}

/// Helm reports an old version of Kubernetes before it creates a pod.
#[test]
fn an_older_kubernetes_is_rejected() {
    let Some(helm) = helm() else { return };
    let mut command = Command::new(&helm);
    command.args(["template", "shardway"]).arg(chart());
    let output = run(command.args(["--kube-version", "1.32.9"]));
    assert!(!output.status.success());
    assert!(stderr(&output).contains(">=1.33"), "{}", stderr(&output));
}

/// A test in `api/pool` compares the CRD with the types of the operator.
#[test]
fn the_pool_has_every_setting() {
    let Some(helm) = helm() else { return };
    let text = rendered(
        &helm,
        &[
            "pool.name=edge",
            "pool.shards=4",
            "pool.shardsPerGateway=3",
            "pool.service.ipFamilyPolicy=RequireDualStack",
            "pool.service.ipFamilies={IPv6,IPv4}",
            "pool.service.allocateNodePorts=false",
            "pool.autoscaling.maxShards=8",
            "pool.maxShardsPerGateway=6",
            "pool.drain.waitSeconds=5",
            "pool.clientLimits.maxConnections=5000",
            "pool.nodeSelector.edge=yes",
            "pool.tolerations[0].key=edge",
            "pool.priorityClassName=high",
        ],
    );
    let pool = documents(&text).find(|document| field(document, "kind:") == "ShardPool");
    insta::assert_snapshot!("pool", pool.unwrap());
}

#[test]
fn a_domain_adds_the_shared_address() {
    let Some(helm) = helm() else { return };
    let domain = "sharedAddress.domain=gateways.example.com";
    let text = rendered(&helm, &[domain]);
    let added = documents(&text).filter(|document| document.contains("shared-address.yaml"));
    insta::assert_snapshot!("shared_address", added.collect::<Vec<_>>().join("\n---\n"));
    let unwatched = template(&helm, &[domain, "namespaces={team-a}"]);
    assert!(stderr(&unwatched).contains("add it to the value namespaces"));
}

#[test]
fn monitoring_uses_the_prometheus_operator_if_it_is_installed() {
    let Some(helm) = helm() else { return };
    let values = "monitoring.enabled=true,monitoring.otlp.endpoint=http://otel:4444,monitoring.runbookUrl=https://wiki.test/";
    let arguments = [
        "template",
        "--kube-version",
        KUBERNETES,
        "--api-versions",
        "monitoring.coreos.com/v1",
        "--set",
        values,
    ];
    let with_crds =
        String::from_utf8(run(Command::new(&helm).args(arguments).arg(chart())).stdout).unwrap();
    let texts = [rendered(&helm, &[values]), with_crds];
    for (part, expected) in [
        ("kind: PodMonitor", [0, 3]),
        ("kind: PrometheusRule", [0, 1]),
        ("prometheus.io/scrape", [2, 0]),
        ("grafana_dashboard", [4, 4]),
        ("https://wiki.test/ShardwayNoLeader.md", [1, 1]),
        ("http://otel:4444", [2, 2]),
        ("metrics: false", [1, 1]),
        ("metadata.name: monitoring", [3, 3]),
    ] {
        assert_eq!(
            texts.each_ref().map(|text| text.matches(part).count()),
            expected,
            "{part}"
        );
    }
}

fn is_quantity(key: &str) -> bool {
    ["cpu", "memory"].contains(&key)
}

fn rendered(helm: &Path, values: &[&str]) -> String {
    let output = template(helm, values);
    assert!(output.status.success(), "{}", stderr(&output));
    String::from_utf8(output.stdout).unwrap()
}

fn template(helm: &Path, values: &[&str]) -> Output {
    let mut command = Command::new(helm);
    command.args(["template", "shardway"]).arg(chart()).args([
        "--namespace",
        "shardway-system",
        "--kube-version",
        KUBERNETES,
    ]);
    for value in values {
        command.args(["--set", value]);
    }
    run(&mut command)
}

fn documents(text: &str) -> impl Iterator<Item = &str> {
    text.split("\n---\n").map(str::trim)
}

/// The value of a top-level field.
fn field<'a>(document: &'a str, name: &str) -> &'a str {
    let mut lines = document.lines();
    lines
        .find_map(|line| line.strip_prefix(name))
        .unwrap_or_default()
        .trim()
}

fn run(command: &mut Command) -> Output {
    command.output().unwrap()
}

fn stderr(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..")
}

fn chart() -> PathBuf {
    root().join("helm/shardway")
}

/// Path of Helm. Without Helm, it prints that the test is skipped.
fn helm() -> Option<PathBuf> {
    // This program is in TARGET/PROFILE, and the cluster's tools are in TARGET/cluster.
    let mut ancestors = Path::new(env!("CARGO_BIN_EXE_shardway-cluster")).ancestors();
    let built = ancestors.nth(2).unwrap().join("cluster/bin/helm");
    let helm = [built, "helm".into()].into_iter().find(|helm| {
        Command::new(helm)
            .arg("version")
            .output()
            .is_ok_and(|output| output.status.success())
    });
    if helm.is_none() {
        perf_testing::skip("Helm is not installed; `cargo xtask check --all` installs it");
    }
    helm
}
