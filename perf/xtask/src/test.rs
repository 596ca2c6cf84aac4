//! The stages of `test` and `check`. Each prints its time.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Instant;

use crate::workspace::{build_all, cargo, debug_programs, root, run, target};
use crate::{bench, cluster, setup};

/// Runs everything that CI runs.
pub(crate) fn all() -> Result<(), String> {
    let began = Instant::now();
    // First, because it fails without root, and its stage comes late.
    setup::valgrind()?;
    quick()?;
    stage("programs", || build_all().map(drop))?;
    stage("real processes", || tests(&["--package", "perf-e2e"]))?;
    stage("instructions for each request", || bench::instructions(&[]))?;
    in_a_cluster(began)?;
    println!("xtask: test took {:.0} s", began.elapsed().as_secs_f64());
    Ok(())
}

/// Runs the inner loop.
pub(crate) fn quick() -> Result<(), String> {
    stage("set-up", set_up)?;
    stage("format", format)?;
    stage("lints", lints)?;
    stage("unit, golden and property tests", || {
        tests(&["--workspace", "--exclude", "perf-e2e"])
    })
}

fn set_up() -> Result<(), String> {
    setup::protobuf()?;
    setup::packages(&["curl", "openssl"], &["/usr/bin/curl", "/usr/bin/openssl"])?;
    download_examples("sigs.k8s.io/gateway-api@v1.7.0");
    download_examples("github.com/envoyproxy/gateway@v1.9.1");
    Ok(())
}

/// Downloads a module with example manifests into Go's module cache. Without Go, the tests that read them skip themselves with a message.
fn download_examples(module: &str) {
    let downloaded = Command::new("go")
        .args(["mod", "download", module])
        .env("GOTOOLCHAIN", "go1.27.0")
        .env("GOFLAGS", "-mod=mod")
        .current_dir(std::env::temp_dir())
        .status();
    if !downloaded.is_ok_and(|status| status.success()) {
        println!(
            "xtask: cannot download the Go module {module}; tests of its examples will be skipped"
        );
    }
}

fn format() -> Result<(), String> {
    let mut command = cargo();
    command.args(["fmt", "--all", "--check"]);
    run(command)
}

fn lints() -> Result<(), String> {
    let mut command = cargo();
    command.args([
        "clippy",
        "--workspace",
        "--all-targets",
        "--locked",
        "--",
        "-D",
        "warnings",
    ]);
    run(command)
}

fn tests(selection: &[&str]) -> Result<(), String> {
    let mut command = cargo();
    command
        .args(["test", "--locked"])
        .args(selection)
        .env("SHARDWAY_BIN_DIR", debug_programs());
    run(command)
}

/// Faults under traffic, then tests, in a real Kubernetes.
fn in_a_cluster(began: Instant) -> Result<(), String> {
    if let Some(reason) = cluster::obstacle().or_else(|| too_late(began)) {
        println!("xtask: skipped: tests in a cluster: {reason}");
        return Ok(());
    }
    stage("cluster set-up", || {
        cluster::node()?;
        // A stage of its own: the first time, it builds Kubernetes for minutes.
        shardway_cluster(&["up"])
    })?;
    stage("faults in a cluster", || {
        let done = fault_programs()
            .and_then(|programs| FAULTS.iter().try_for_each(|name| fault(name, &programs)));
        // Also after a failure.
        shardway_cluster(&["down"]).and(done)
    })?;
    stage("our conformance tests", || {
        let (root, programs) = (
            root().display().to_string(),
            debug_programs().display().to_string(),
        );
        let done = shardway_cluster(&[
            "conformance",
            "--ours",
            "--root",
            &root,
            "--programs",
            &programs,
        ]);
        shardway_cluster(&["down"]).and(done)
    })?;
    stage("tests in a cluster", || {
        let mut command = cargo();
        command
            .args(["test", "--locked", "--package", "perf-cluster"])
            // One cluster at a time: two would overload a machine with two processors.
            .args(["--test", "*", "--", "--test-threads=1"])
            .env("SHARDWAY_BIN_DIR", debug_programs())
            .env("SHARDWAY_CLUSTER", "1");
        run(command)
    })
}

/// Minutes that the stages in a cluster can take on a slow machine, without the build of Kubernetes.
const CLUSTER_MINUTES: u64 = 28;
/// Minutes that the build of Kubernetes can take on a slow machine.
const BUILD_MINUTES: u64 = 30;

/// The reason why the stages in a cluster could exceed the time limit of CI, `SHARDWAY_TEST_MINUTES`.
fn too_late(began: Instant) -> Option<String> {
    let limit = std::env::var("SHARDWAY_TEST_MINUTES").ok()?;
    let limit: u64 = limit.parse().ok()?;
    let build = if cluster::is_built() {
        0
    } else {
        BUILD_MINUTES
    };
    let needed = CLUSTER_MINUTES + build;
    let passed = began.elapsed().as_secs() / 60;
    (passed + needed > limit).then(|| {
        format!("they can take {needed} minutes, and {passed} of {limit} minutes have passed; unset SHARDWAY_TEST_MINUTES to run them")
    })
}

/// Faults of `cargo xtask fault` that `test` injects.
const FAULTS: &[&str] = &[
    "operator-leader-killed",
    "operator-leader-cut-off",
    "follower-watches-dead",
    "shard-pod-deleted",
];

/// A folder with the operator of the tests and an optimised shard. Without optimisation, a shard sheds load while an operator restarts.
fn fault_programs() -> Result<PathBuf, String> {
    let folder = target().join("fault-programs");
    for (source, name) in [
        (debug_programs(), "operator"),
        (
            crate::workspace::build(&["shard-proxy"], "release")?,
            "shard-proxy",
        ),
    ] {
        std::fs::create_dir_all(&folder)
            .and_then(|()| std::fs::copy(source.join(name), folder.join(name)))
            .map_err(|error| format!("copy {name} to {}: {error}", folder.display()))?;
    }
    Ok(folder)
}

fn fault(name: &str, programs: &Path) -> Result<(), String> {
    let mut command = Command::new(debug_programs().join("shardway-fault"));
    command
        .args([name, "--name", CLUSTER, "--home"])
        .arg(target().join("cluster"))
        .arg("--programs")
        .arg(programs)
        .arg("--root")
        .arg(root());
    run(command)
}

/// Name of the cluster for faults.
const CLUSTER: &str = "test";

fn shardway_cluster(arguments: &[&str]) -> Result<(), String> {
    let mut command = Command::new(debug_programs().join("shardway-cluster"));
    command
        .args(["--name", CLUSTER, "--home"])
        .arg(target().join("cluster"))
        .args(arguments);
    run(command)
}

pub(crate) fn stage(name: &str, work: impl FnOnce() -> Result<(), String>) -> Result<(), String> {
    println!("xtask: {name}");
    let began = Instant::now();
    work()?;
    println!("xtask: {name} took {:.0} s", began.elapsed().as_secs_f64());
    Ok(())
}
