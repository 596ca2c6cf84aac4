//! The stages that only `cargo xtask test --full` runs.

use std::process::Command;

use super::cluster_lock::{ClusterLock, shared};
use super::in_cluster::{self, conformance};
use super::install;
use super::nextest::Nextest;
use super::stages::{self, Stages};
use crate::workspace::{self, cargo, debug_programs, root, target};
use crate::{build, machine, node, setup, suites};

/// The tests that start their own cluster and have their own stage, each with the name of that stage. A stage without its test fails.
const TESTS: &[(&str, &str)] = &[
    (
        "roles and tenants",
        "installed::the_roles_of_the_chart_and_the_limits_of_tenants_are_enforced",
    ),
    (
        "a webhook, a policy, Helm 4",
        "installed::webhooks_policies_and_helm_4_do_not_disturb_an_installation",
    ),
    (
        "the console with roles and an issuer",
        "installed::the_console_gives_each_user_the_rights_of_the_api_server",
    ),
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
    with_cluster(stages, nextest, lock)?;
    lock.release()?;
    stages.run("documentation tests", || {
        let mut command = cargo();
        command.args(["test", "--locked", "--workspace", "--doc"]);
        command.envs(build::WITH_CLIPPY);
        workspace::run(command)
    })?;
    for (name, flags) in suites::names_and_flags() {
        let stage = [&["public suite", name], flags].concat().join(" ");
        let command = xtask(&[&["suites", name], flags].concat());
        stages.run_if(&stage, || suites::require(name), || workspace::run(command))?;
    }
    stages.run_if("lints of our conformance tests", machine::go, || {
        vet("perf/tests/conformance/ours")
    })?;
    stages.run_if("lints of the processors", machine::go, || {
        [crate::go::EXAMPLE_PROCESSORS, crate::go::TEST_PROCESSOR]
            .into_iter()
            .try_for_each(vet)
    })?;
    stages.run_if("tests of the example firewall", machine::go, || {
        go_command("test", crate::go::EXAMPLE_PROCESSORS)
    })?;
    stages.run_if("lints of the client for HTTP/3", machine::go, || {
        vet(crate::go::HTTP3)
    })?;
    stages.run_if("observe", require_for_observe, || {
        workspace::run(xtask(&["observe", "--test"]))
    })?;
    let installation = "installation with cargo";
    match install::is_committed() {
        true => stages.run(installation, || install::cargo_install(nextest))?,
        false => stages.skip(
            installation,
            "it installs the last commit; commit your changes",
        ),
    }
    stages.run_if("release", require_for_release, || {
        lock.acquire()?;
        let arch = if cfg!(target_arch = "aarch64") {
            "arm64"
        } else {
            "amd64"
        };
        workspace::run(xtask(&["release", "--arch", arch]))
    })?;
    stages.run_if("slow tests", require_for_release, || slow_tests(nextest))
}

fn require_for_observe() -> Result<(), String> {
    machine::go()?;
    node::require()?;
    setup::require_unless_root(|| setup::chromium().map(drop))
}

fn require_for_release() -> Result<(), String> {
    node::require()?;
    machine::helm()?;
    setup::require_unless_root(|| setup::packages(&[("skopeo", "/usr/bin/skopeo")]))
}

/// Runs the ignored tests with the programs of a release. Unoptimised operators would keep two processors busy for the whole test.
fn slow_tests(nextest: &Nextest) -> Result<(), String> {
    let programs = target().join("test/released");
    let mut compile = xtask(&["release", "--no-cluster", "--compile-to"]);
    compile.arg(&programs);
    workspace::run(compile)?;
    // The stage `observe` installs what its tests need.
    let mut command = nextest.local_command("not test(/^observe::/)");
    command
        .arg("--run-ignored=only")
        .env("SHARDWAY_BIN_DIR", programs);
    workspace::run(command)
}

fn with_cluster(
    stages: &mut Stages,
    nextest: &Nextest,
    lock: &mut ClusterLock,
) -> Result<(), String> {
    for (stage, test) in TESTS {
        lock.stage(stages, stage, || {
            workspace::run(in_cluster::tests(nextest, &format!("test(={test})"))?)
        })?;
    }
    lock.stage(stages, "the other tests", || {
        let named = TESTS
            .iter()
            .map(|(_, test)| *test)
            .chain([in_cluster::CHART_TEST]);
        let others = named.map(|test| format!("not test(={test})"));
        let filter = Vec::from_iter(others).join(" & ");
        workspace::run(in_cluster::tests(nextest, &filter)?)
    })?;
    let list = fault_list()?;
    let names = list
        .lines()
        .filter_map(|line| line.split_whitespace().next());
    let others = names.filter(|name| !in_cluster::FAULTS.contains(name));
    in_cluster::faults(stages, lock, others)?;
    lock.remove_shared()?;
    lock.stage(stages, "our conformance tests", || {
        workspace::run(conformance(&["--ours"])?)
    })?;
    lock.remove_shared()?;
    lock.stage(stages, "our tests with the CRDs of v1.6.3", || {
        workspace::run(conformance(&["--ours", "--suite", "v1.6.3"])?)
    })?;
    lock.remove_shared()?;
    lock.stage(stages, "neighbours", || {
        let mut command = xtask(&["neighbours"]);
        command.env("SHARDWAY_CLUSTER_NAME", shared());
        workspace::run(command)
    })?;
    for suite in ["v1.6.3", "v1.7.0"] {
        for channel in ["standard", "experimental"] {
            let name = format!("conformance report {suite} {channel}");
            lock.stage(stages, &name, || {
                workspace::run(conformance(&["--suite", suite, "--channel", channel])?)
            })?;
            lock.remove_shared()?;
        }
    }
    Ok(())
}

/// One line for each fault, which begins with its name.
fn fault_list() -> Result<String, String> {
    let output = Command::new(debug_programs().join("shardway-fault"))
        .arg("--list")
        .output();
    match output {
        Ok(output) if output.status.success() => {
            Ok(String::from_utf8_lossy(&output.stdout).into_owned())
        }
        other => Err(format!("list the faults: {other:?}")),
    }
}

/// The command for a task that can skip parts.
fn xtask(arguments: &[&str]) -> Command {
    let mut command = workspace::xtask(arguments);
    command.env(perf_testing::SKIPPED_FILE, stages::skipped_file());
    command
}

fn vet(module: &str) -> Result<(), String> {
    go_command("vet", module)
}

fn go_command(command: &str, module: &str) -> Result<(), String> {
    let mut go = Command::new("go");
    go.args([command, "./..."])
        .env("GOTOOLCHAIN", "auto")
        .current_dir(root().join(module));
    workspace::run(go)
}
