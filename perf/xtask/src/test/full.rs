//! The stages that only `cargo xtask test --full` runs.

use std::process::Command;

use super::cluster_lock::{ClusterLock, shared};
use super::in_cluster::{self, conformance};
use super::install;
use super::nextest::Nextest;
use super::stages::{self, Stages};
use crate::suites;
use crate::workspace::{self, cargo, debug_programs, has_go, in_checkout, root, target};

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
        workspace::run(command)
    })?;
    for (name, flags) in suites::names_and_flags() {
        let stage = format!("public suite {name}");
        match suites::missing_program(name) {
            Some(reason) => stages.skip(&stage, reason),
            None => stages.run(&stage, || {
                workspace::run(xtask(&[&["suites", name], flags].concat()))
            })?,
        }
    }
    if has_go() {
        stages.run("lints of our conformance tests", || {
            let mut go = Command::new("go");
            go.args(["vet", "./..."])
                .current_dir(root().join("operator/conformance/ours"));
            workspace::run(go)
        })?;
        stages.run("observe", || workspace::run(xtask(&["observe", "--test"])))?;
    } else {
        for stage in ["lints of our conformance tests", "observe"] {
            stages.skip(stage, "Go is not installed");
        }
    }
    let installation = "installation with cargo";
    match install::is_committed() {
        true => stages.run(installation, install::cargo_install)?,
        false => stages.skip(
            installation,
            "it installs the last commit; commit your changes",
        ),
    }
    stages.run("release", || {
        lock.acquire()?;
        let arch = if cfg!(target_arch = "aarch64") {
            "arm64"
        } else {
            "amd64"
        };
        workspace::run(xtask(&["release", "--arch", arch]))
    })?;
    stages.run("slow tests", || slow_tests(nextest))
}

/// Runs the ignored tests with the programs of a release. Unoptimised operators would keep two processors busy for the whole test.
fn slow_tests(nextest: &Nextest) -> Result<(), String> {
    let programs = target().join("test/released");
    let mut compile = xtask(&["release", "--no-cluster", "--compile-to"]);
    compile.arg(&programs);
    workspace::run(compile)?;
    // The stage `observe` installs what its tests need.
    let mut command = nextest.command("not test(/^observe::/)");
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
    lock.stage(stages, "the other tests", || {
        let others = in_cluster::TESTS
            .iter()
            .map(|(_, test)| format!("not test(={test})"));
        let filter = Vec::from_iter(others).join(" & ");
        workspace::run(in_cluster::tests(nextest, &filter)?)
    })?;
    let list = fault_list()?;
    let names = list
        .lines()
        .filter_map(|line| line.split_whitespace().next());
    let others = names
        .filter(|name| !in_cluster::FAULTS.contains(name) && *name != in_cluster::FAULT_OF_NODES);
    in_cluster::faults(stages, lock, others)?;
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

/// The command for a task. It needs a new process, because most tasks replace their process with another program.
fn xtask(arguments: &[&str]) -> Command {
    // Not this program's own file: a build replaces it.
    let mut command = in_checkout(debug_programs().join("xtask"));
    command
        .args(arguments)
        .env(perf_testing::SKIPPED_FILE, stages::skipped_file());
    command
}
