//! Runs a workload in a cluster, and checks that `down` restores the machine: after a normal `up` and after an interrupted one.
//!
//! Needs root and `SHARDWAY_CLUSTER=1`. It takes a minute, and builds Kubernetes if necessary.

mod machine;
mod workload;

use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use perf_cluster::process::StopMode;
use perf_cluster::{Cluster, down, process, up};

use crate::support::{DownOnPanic, home, programs, reason_to_skip};
use machine::Machine;

const NAME: &str = "leaves-nothing";

#[test]
fn a_cluster_works_and_leaves_nothing() {
    if let Some(reason) = reason_to_skip() {
        perf_testing::skip(reason);
        return;
    }
    let cluster = Cluster::new(NAME, &home()).unwrap();
    down::down(&cluster).unwrap();
    let before = Machine::now(NAME);
    let _guard = DownOnPanic(&cluster);

    up::up(&cluster, programs()).unwrap();
    workload::runs(&cluster);
    let during = Machine::now(NAME);
    // The comparison detects a running cluster.
    for kind in ["processes", "network names", "mounts", "cgroups", "folders"] {
        assert_ne!(before.of(kind), during.of(kind), "{kind} while it is up");
    }
    down::down(&cluster).unwrap();
    Machine::now(NAME).must_equal(&before);
    during.must_be_gone();

    after_an_interrupted_start(&cluster, &before);
    after_the_process_that_holds_the_namespace_was_killed(&cluster, &before);
}

/// Kills `up` after it has started the API server.
fn after_an_interrupted_start(cluster: &Cluster, before: &Machine) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_shardway-cluster"))
        .args(["--name", NAME, "--home"])
        .arg(cluster.home())
        .arg("up")
        .stdout(Stdio::null())
        .spawn()
        .unwrap();
    let started = cluster.state().join("run/kube-apiserver.json");
    wait(Duration::from_secs(240), || started.exists());
    command.kill().unwrap();
    command.wait().unwrap();
    let during = Machine::now(NAME);
    down::down(cluster).unwrap();
    Machine::now(NAME).must_equal(before);
    during.must_be_gone();
}

/// Without this process, `down` cannot find the mount namespace.
fn after_the_process_that_holds_the_namespace_was_killed(cluster: &Cluster, before: &Machine) {
    up::up(cluster, programs()).unwrap();
    let during = Machine::now(NAME);
    process::stop(cluster, "node", StopMode::Kill).unwrap();
    down::down(cluster).unwrap();
    Machine::now(NAME).must_equal(before);
    during.must_be_gone();
}

/// Waits until `check` returns true.
#[track_caller]
fn wait(timeout: Duration, mut check: impl FnMut() -> bool) {
    let deadline = Instant::now() + timeout;
    while !check() {
        assert!(Instant::now() < deadline, "timeout after {timeout:?}");
        std::thread::sleep(Duration::from_millis(20));
    }
}
