//! The stages in a real Kubernetes that `--ci` has as root.

use std::path::PathBuf;
use std::process::Command;

use super::cluster_lock::{ClusterLock, harness, shared};
use super::nextest::{self, Nextest};
use super::stages::Stages;
use crate::workspace::{self, debug_programs, link_programs};
use crate::{build, cluster};

/// The faults of `cargo xtask fault` that `--ci` injects. `--full` injects the others.
pub(super) const FAULTS: &[&str] = &["operator-leader-killed", "upgrade-operators"];

/// The only test of [`nextest::CLUSTER`] that `--ci` has.
pub(super) const CHART_TEST: &str =
    "installed::the_chart_serves_requests_and_uninstall_leaves_only_crds";

/// Starts the shared cluster, and tests the chart with the programs of the profile `dev`. The test ends with `helm uninstall`.
pub(super) fn chart(
    stages: &mut Stages,
    nextest: &Nextest,
    lock: &mut ClusterLock,
) -> Result<(), String> {
    lock.stage(stages, "the chart, the quickstart, uninstall", || {
        let mut command = tests(nextest, &format!("test(={CHART_TEST})"))?;
        command.env("SHARDWAY_SHARED_CLUSTER", shared());
        workspace::run(command)
    })
}

/// The stages that need the optimised shard. Removes the shared cluster at the end.
pub(super) fn under_traffic(stages: &mut Stages, lock: &mut ClusterLock) -> Result<(), String> {
    lock.stage(stages, "official conformance suite", || {
        workspace::run(conformance(&["--no-report"])?)
    })?;
    faults(stages, lock, FAULTS.iter().copied())?;
    lock.remove_shared()
}

/// The command for the tests with their own cluster that `filter` selects.
pub(super) fn tests(nextest: &Nextest, filter: &str) -> Result<Command, String> {
    cluster::install_node_packages()?;
    let mut command = nextest.command(&format!("({}) & ({filter})", nextest::CLUSTER));
    command.env("SHARDWAY_CLUSTER", "1");
    Ok(command)
}

/// Injects faults into the shared cluster, each in a stage of its own.
pub(super) fn faults<'a>(
    stages: &mut Stages,
    lock: &mut ClusterLock,
    mut names: impl Iterator<Item = &'a str>,
) -> Result<(), String> {
    names.try_for_each(|name| {
        lock.stage(stages, &format!("fault {name}"), || {
            let mut fault = harness("shardway-fault", &shared());
            fault.arg(name).arg("--programs").arg(prepare_programs()?);
            workspace::run(fault)
        })
    })
}

/// The command that installs Shardway in the shared cluster, and runs a conformance suite.
pub(super) fn conformance(flags: &[&str]) -> Result<Command, String> {
    let mut command = cluster_command(&["conformance"]);
    command
        .args(flags)
        .arg("--programs")
        .arg(prepare_programs()?);
    Ok(command)
}

/// A command of `shardway-cluster` for the shared cluster.
pub(super) fn cluster_command(arguments: &[&str]) -> Command {
    let mut command = harness("shardway-cluster", &shared());
    command.args(arguments);
    command
}

/// Installs what a node needs, and returns a folder with the programs for the images: the operator of the tests and an optimised
/// shard. Without optimisation, a shard sheds load while an operator restarts.
fn prepare_programs() -> Result<PathBuf, String> {
    cluster::install_node_packages()?;
    let programs = [debug_programs().join("operator"), build::shard()?];
    link_programs("test/programs", &programs)
}
