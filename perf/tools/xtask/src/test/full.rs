//! The jobs of `cargo xtask test --full`.
//!
//! **Invariants**
//! - After the common build, each job installs and builds what else it needs, so it can run alone in
//!   a fresh clone. On two processors, it should take less than 150 minutes.
//! - A stage exists only in the function of its job, and `--full` runs nothing but jobs.

use std::process::Command;

use super::cluster_lock::shared;
use super::in_cluster::{self, conformance};
use super::install;
use super::nextest::Nextest;
use super::tiers::{self, Run};
use super::{processes, searches, stages};
use crate::workspace::{self, cargo, debug_programs, root, target};
use crate::{build, machine, node, setup, suites};

/// A part of `--full` that needs no result of another part.
pub(super) struct Job {
    pub(super) name: &'static str,
    pub(super) description: &'static str,
    pub(super) run: fn(&mut Run<'_>) -> Result<(), String>,
}

/// All jobs, in the order of a complete run. `.github/workflows/full.yml` has the same names.
#[rustfmt::skip] // a table
pub(super) const JOBS: &[Job] = &[
    Job { name: "ci",           run: tiers::ci,            description: "all stages of --ci" },
    Job { name: "cluster",      run: own_clusters,         description: "the tests that start their own cluster" },
    Job { name: "faults-1",     run: |run| faults(run, 0), description: "a third of the other faults" },
    Job { name: "faults-2",     run: |run| faults(run, 1), description: "a third of the other faults" },
    Job { name: "faults-3",     run: |run| faults(run, 2), description: "a third of the other faults" },
    Job { name: "conformance",  run: conformance_suites,   description: "our conformance tests, and the four reports" },
    Job { name: "neighbours",   run: neighbours,           description: "other tools beside Shardway" },
    Job { name: "suites",       run: public_suites,        description: "the public suites" },
    Job { name: "local",        run: local,                description: "the console's long tests, documentation tests, the Go modules, observe" },
    Job { name: "searches",     run: searches::systems,    description: "the simulations, the histories and chaos, with new seeds" },
    Job { name: "fuzz",         run: searches::decoders,   description: "each fuzz target, with a new seed" },
    Job { name: "installation", run: installation,         description: "an installation of the last commit with Cargo" },
    Job { name: "release",      run: release,              description: "a release, and the slow tests with its programs" },
];

/// The number of jobs among which the faults are divided.
const FAULT_JOBS: usize = 3;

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

fn own_clusters(run: &mut Run<'_>) -> Result<(), String> {
    let Run {
        stages,
        nextest,
        lock,
        ..
    } = run;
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
    })
}

fn faults(run: &mut Run<'_>, part: usize) -> Result<(), String> {
    let list = fault_list()?;
    in_cluster::faults(run.stages, &mut run.lock, faults_of_part(&list, part))
}

/// Deals the faults that `--ci` does not inject out to the jobs in turn, because long faults stand
/// together in `list`.
fn faults_of_part(list: &str, part: usize) -> impl Iterator<Item = &str> {
    list.lines()
        .filter_map(|line| line.split_whitespace().next())
        .filter(|name| !in_cluster::FAULTS.contains(name))
        .skip(part)
        .step_by(FAULT_JOBS)
}

fn conformance_suites(run: &mut Run<'_>) -> Result<(), String> {
    let mut in_new_cluster = |name: &str, flags: &[&str]| {
        run.lock
            .stage(run.stages, name, || workspace::run(conformance(flags)?))?;
        run.lock.remove_shared()
    };
    in_new_cluster("our conformance tests", &["--ours"])?;
    in_new_cluster(
        "our tests with the CRDs of v1.6.3",
        &["--ours", "--suite", "v1.6.3"],
    )?;
    for suite in ["v1.6.3", "v1.7.0"] {
        for channel in ["standard", "experimental"] {
            let name = format!("conformance report {suite} {channel}");
            in_new_cluster(&name, &["--suite", suite, "--channel", channel])?;
        }
    }
    Ok(())
}

fn neighbours(run: &mut Run<'_>) -> Result<(), String> {
    run.lock.stage(run.stages, "neighbours", || {
        let mut command = xtask(&["neighbours"]);
        command.env("SHARDWAY_CLUSTER_NAME", shared());
        workspace::run(command)
    })
}

fn public_suites(run: &mut Run<'_>) -> Result<(), String> {
    let stages = &mut run.stages;
    for (name, flags) in suites::names_and_flags() {
        let stage = [&["public suite", name], flags].concat().join(" ");
        let command = xtask(&[&["suites", name], flags].concat());
        stages.run_if(&stage, || suites::require(name), || workspace::run(command))?;
    }
    Ok(())
}

fn local(run: &mut Run<'_>) -> Result<(), String> {
    let stages = &mut run.stages;
    stages.run("the console in a browser: long tests", || {
        run.nextest.run_processes(processes::LONG_IN_BROWSER)
    })?;
    stages.run("documentation tests", || {
        let mut command = cargo();
        command.args(["test", "--locked", "--workspace", "--doc"]);
        command.envs(build::WITH_CLIPPY);
        workspace::run(command)
    })?;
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
    })
}

fn installation(run: &mut Run<'_>) -> Result<(), String> {
    let require = || {
        let is_committed = install::is_committed().then_some(());
        is_committed.ok_or("it installs the last commit; commit your changes")
    };
    run.stages.run_if("installation with cargo", require, || {
        install::cargo_install(run.nextest)
    })
}

/// The slow tests are in this job because they share the release's build.
fn release(run: &mut Run<'_>) -> Result<(), String> {
    let Run {
        stages,
        nextest,
        lock,
        ..
    } = run;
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

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn the_workflow_runs_each_job_once() {
        let workflow = std::fs::read_to_string(root().join(".github/workflows/full.yml")).unwrap();
        let (_, matrix) = workflow.split_once("\n        job:\n").unwrap();
        let in_workflow: Vec<&str> = matrix
            .lines()
            .map_while(|line| line.trim_start().strip_prefix("- "))
            .collect();
        let names: Vec<&str> = JOBS.iter().map(|job| job.name).collect();
        assert_eq!(in_workflow, names);
        assert_eq!(names.iter().collect::<BTreeSet<_>>().len(), names.len());
    }

    #[test]
    fn each_fault_that_ci_lacks_is_in_one_job() {
        let jobs = JOBS.iter().filter(|job| job.name.starts_with("faults-"));
        assert_eq!(jobs.count(), FAULT_JOBS);
        let list = "a  one\nupgrade-operators  in CI\nb  two\nc  three\nd  four\n";
        let parts = (0..FAULT_JOBS).flat_map(|part| faults_of_part(list, part));
        let mut injected: Vec<&str> = parts.collect();
        injected.sort_unstable();
        assert_eq!(injected, ["a", "b", "c", "d"]);
    }
}
