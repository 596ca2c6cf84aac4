//! The stages in a real Kubernetes that every run as root has.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use super::nextest::{self, Nextest};
use super::stages::Stages;
use crate::workspace::{self, debug_programs, in_checkout, target};
use crate::{bench, cluster};

/// What a machine without a cluster does not test.
pub(super) const ALL_STAGES: &str =
    "cluster: the chart with its roles, the quickstart, conformance, a killed leader, upgrades";

/// The faults of `cargo xtask fault` that every run injects. `--full` injects the others.
pub(super) const FAULTS: &[&str] = &[
    "operator-leader-killed",
    "upgrade-operators",
    "upgrade-shards",
];

/// The tests of [`nextest::CLUSTER`] that every run has, each with the name of its stage. A stage without its test fails.
pub(super) const TESTS: &[(&str, &str)] = &[
    (
        "the chart, the quickstart, uninstall",
        "installed::the_chart_serves_requests_and_uninstall_leaves_only_crds",
    ),
    (
        "roles and tenants",
        "installed::the_roles_of_the_chart_and_the_limits_of_tenants_are_enforced",
    ),
    (
        "an old etcd",
        "kube_source::the_operator_becomes_ready_if_etcd_is_too_old_for_streamed_lists",
    ),
];

/// The clusters that tests start. After Ctrl-C, they keep running.
const TEST_CLUSTERS: &[&str] = &[
    NAME,
    "infrastructure",
    "installed",
    "kube-source",
    "leaves-nothing",
    "old-etcd",
    "release",
];

/// Name of the cluster that the stages share.
const NAME: &str = "test";

pub(super) fn run(stages: &mut Stages, nextest: &Nextest) -> Result<(), String> {
    for (stage, test) in TESTS {
        stages.run(&format!("cluster: {stage}"), || {
            tests(nextest, &format!("test(={test})"))
        })?;
    }
    with_cluster_removed(|| {
        stages.run("cluster: official conformance suite", || {
            workspace::run(conformance(&["--no-report"])?)
        })?;
        faults(stages, FAULTS.iter().copied())?;
        // Last, because it installs newer CRDs.
        stages.run("cluster: our conformance tests", || {
            workspace::run(conformance(&["--ours"])?)
        })
    })
}

/// Runs the tests with their own cluster that `filter` selects.
pub(super) fn tests(nextest: &Nextest, filter: &str) -> Result<(), String> {
    cluster::node()?;
    let mut command = nextest.command(&format!("({}) & ({filter})", nextest::CLUSTER));
    command.env("SHARDWAY_CLUSTER", "1");
    workspace::run(command)
}

/// Removes the shared cluster before `work`, and after it. The first command that needs the cluster starts it.
pub(super) fn with_cluster_removed(
    work: impl FnOnce() -> Result<(), String>,
) -> Result<(), String> {
    remove(NAME)?;
    let result = work();
    result.and(remove(NAME))
}

/// Removes the clusters of an interrupted run, which would take processors from all tests.
pub(super) fn remove_left_clusters() -> Result<(), String> {
    TEST_CLUSTERS.iter().try_for_each(|name| remove(name))
}

fn remove(name: &str) -> Result<(), String> {
    if !target().join("cluster/state").join(name).exists() {
        return Ok(());
    }
    let mut command = for_cluster("shardway-cluster", name);
    command.arg("down");
    workspace::run(command)
}

/// Injects faults into the shared cluster, each in a stage of its own.
pub(super) fn faults<'a>(
    stages: &mut Stages,
    mut names: impl Iterator<Item = &'a str>,
) -> Result<(), String> {
    names.try_for_each(|name| {
        stages.run(&format!("cluster: fault {name}"), || {
            let mut fault = for_cluster("shardway-fault", NAME);
            fault.arg(name).arg("--programs").arg(prepare_programs()?);
            // A failed fault can leave damage that would also fail the next one.
            workspace::run(fault).inspect_err(|_| drop(remove(NAME)))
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
    let mut command = for_cluster("shardway-cluster", NAME);
    command.args(arguments);
    command
}

fn for_cluster(program: &str, name: &str) -> Command {
    let mut command = in_checkout(debug_programs().join(program));
    command
        .args(["--name", name, "--home"])
        .arg(target().join("cluster"));
    command
}

/// Installs what a node needs, and returns a folder with the programs for the images: the operator of the tests and an optimised
/// shard. Without optimisation, a shard sheds load while an operator restarts.
fn prepare_programs() -> Result<PathBuf, String> {
    cluster::node()?;
    workspace::run(bench::shard_build())?;
    let folder = target().join("test/programs");
    for (from, name) in [
        (debug_programs(), "operator"),
        (target().join("release"), "shard-proxy"),
    ] {
        let _ = fs::remove_file(folder.join(name));
        // A copy would have a new time, so its image would get a new tag and replace the running pods.
        fs::create_dir_all(&folder)
            .and_then(|()| fs::hard_link(from.join(name), folder.join(name)))
            .map_err(|error| format!("link {name} in {}: {error}", folder.display()))?;
    }
    Ok(folder)
}
