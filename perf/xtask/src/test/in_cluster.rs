//! The stages in a real Kubernetes that every run as root has.

use std::path::PathBuf;
use std::process::Command;

use super::cluster_lock::{ClusterLock, harness, shared};
use super::console;
use super::nextest::{self, Nextest};
use super::stages::Stages;
use crate::workspace::{self, debug_programs, link_programs, target};
use crate::{bench, cluster};

/// The faults of `cargo xtask fault` that every run injects. `--full` injects the others.
pub(super) const FAULTS: &[&str] = &[
    "operator-leader-killed",
    "upgrade-operators",
    "upgrade-shards",
];
/// The same for three nodes. It replaces the shared cluster.
pub(super) const FAULT_OF_NODES: &str = "node-drained";

/// The only test in a cluster that needs a browser.
const CONSOLE_TEST: &str = "installed::the_console_gives_each_user_the_rights_of_the_api_server";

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
        "a webhook, a policy, Helm 4",
        "installed::webhooks_policies_and_helm_4_do_not_disturb_an_installation",
    ),
    ("the console with roles and an issuer", CONSOLE_TEST),
    (
        "an old etcd",
        "kube_source::the_operator_becomes_ready_if_etcd_is_too_old_for_streamed_lists",
    ),
];

pub(super) fn run(
    stages: &mut Stages,
    nextest: &Nextest,
    lock: &mut ClusterLock,
) -> Result<(), String> {
    for (stage, test) in TESTS {
        lock.stage(stages, stage, || {
            let mut command = tests(nextest, &format!("test(={test})"))?;
            if *test == CONSOLE_TEST {
                command.envs(console::variables());
            }
            workspace::run(command)
        })?;
    }
    lock.stage(stages, "official conformance suite", || {
        workspace::run(conformance(&["--no-report"])?)
    })?;
    faults(stages, lock, FAULTS.iter().copied())?;
    // Last in this cluster, because it installs newer CRDs.
    lock.stage(stages, "our conformance tests", || {
        workspace::run(conformance(&["--ours"])?)
    })?;
    faults(stages, lock, [FAULT_OF_NODES].into_iter())?;
    lock.remove_shared()
}

/// The command for the tests with their own cluster that `filter` selects.
pub(super) fn tests(nextest: &Nextest, filter: &str) -> Result<Command, String> {
    cluster::node()?;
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
    cluster::node()?;
    workspace::run(bench::shard_build())?;
    let programs = [
        debug_programs().join("operator"),
        target().join("release/shard-proxy"),
    ];
    link_programs("test/programs", &programs)
}
