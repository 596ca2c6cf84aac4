//! The stages in a real Kubernetes that every run as root has.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use super::nextest::{self, Nextest};
use super::stages::Stages;
use crate::cluster;
use crate::workspace::{self, debug_programs, in_checkout, target};

/// What a machine without a cluster does not test.
pub(super) const SUMMARY: &str =
    "cluster: the chart with its roles, the quickstart, conformance, a killed leader, upgrades";

/// The faults of `cargo xtask fault` that every run injects. `--full` injects the others.
pub(super) const FAULTS: &[&str] = &[
    "operator-leader-killed",
    "upgrade-operators",
    "upgrade-shards",
];

/// The tests of [`nextest::CLUSTER`] that every run has.
pub(super) const TESTS: &str = "test(/^installed::the_(chart|roles)_/) | test(etcd_is_too_old)";

/// Name of the cluster that the stages share.
const NAME: &str = "test";

pub(super) fn run(stages: &mut Stages, nextest: &Nextest) -> Result<(), String> {
    cluster::node()?;
    copy_programs()?;
    stages.run(
        "cluster: the chart with its roles, the quickstart, an old etcd",
        || tests(nextest, TESTS),
    )?;
    in_new_cluster(|| {
        stages.run("cluster: official conformance suite", || {
            workspace::run(conformance(&["--no-report"]))
        })?;
        faults(stages, FAULTS.iter().copied())?;
        // Last, because it installs newer CRDs.
        stages.run("cluster: our conformance tests", || {
            workspace::run(conformance(&["--ours"]))
        })
    })
}

/// Runs the tests with their own cluster that `filter` selects.
pub(super) fn tests(nextest: &Nextest, filter: &str) -> Result<(), String> {
    let mut command = nextest.command(&format!("({}) & ({filter})", nextest::CLUSTER));
    command.env("SHARDWAY_CLUSTER", "1");
    workspace::run(command)
}

/// Removes the shared cluster before `work`, and after it. The first command that needs the cluster starts it.
pub(super) fn in_new_cluster(work: impl FnOnce() -> Result<(), String>) -> Result<(), String> {
    workspace::run(command(&["down"]))?;
    let result = work();
    result.and(workspace::run(command(&["down"])))
}

/// Injects faults into the shared cluster, each in a stage of its own.
pub(super) fn faults<'a>(
    stages: &mut Stages,
    mut names: impl Iterator<Item = &'a str>,
) -> Result<(), String> {
    names.try_for_each(|name| {
        stages.run(&format!("cluster: fault {name}"), || {
            let mut fault = harness("shardway-fault");
            fault.arg(name).arg("--programs").arg(programs());
            // A failed fault can leave damage that would also fail the next one.
            workspace::run(fault).inspect_err(|_| drop(workspace::run(command(&["down"]))))
        })
    })
}

/// The command that installs Shardway in the shared cluster, and runs a conformance suite.
pub(super) fn conformance(flags: &[&str]) -> Command {
    let mut command = command(&["conformance"]);
    command.args(flags).arg("--programs").arg(programs());
    command
}

/// A command of `shardway-cluster` for the shared cluster.
pub(super) fn command(arguments: &[&str]) -> Command {
    let mut command = harness("shardway-cluster");
    command.args(arguments);
    command
}

fn harness(program: &str) -> Command {
    let mut command = in_checkout(debug_programs().join(program));
    command
        .args(["--name", NAME, "--home"])
        .arg(target().join("cluster"));
    command
}

/// The folder with the programs for the images.
fn programs() -> PathBuf {
    target().join("test/programs")
}

/// Takes the operator of the tests and the optimised shard. Without optimisation, a shard sheds load while an operator restarts.
fn copy_programs() -> Result<(), String> {
    for (from, name) in [
        (debug_programs(), "operator"),
        (target().join("release"), "shard-proxy"),
    ] {
        fs::create_dir_all(programs())
            .and_then(|()| fs::copy(from.join(name), programs().join(name)))
            .map_err(|error| format!("copy {name} to {}: {error}", programs().display()))?;
    }
    Ok(())
}
