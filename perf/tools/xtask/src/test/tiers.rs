//! The stages of the first tier, and those that `--ci` adds.

use std::process::Command;

use super::background::Background;
use super::cluster_lock::ClusterLock;
use super::nextest::{self, Nextest};
use super::stages::{self, Stages};
use super::{in_cluster, lints, processes};
use crate::workspace::{self, debug_programs, xtask};
use crate::{bench, setup};

const SIMULATION: &str = "simulation";
const CLUSTER_PROGRAMS: &str = "programs of a cluster";
const SHARD: &str = "optimised shard";

/// The seeds of the simulation in CI. Those from 100 have a sharded front.
const FIRST_SEEDS: &[&str] = &["--seeds", "200"];

/// What the stages of the higher tiers use, after the build of the whole workspace.
pub(super) struct Run<'a> {
    pub(super) stages: &'a mut Stages,
    pub(super) nextest: &'a Nextest,
    pub(super) lock: ClusterLock,
    /// Whether the run belongs to `--full`, which leaves out stages that have passed.
    pub(super) is_full: bool,
}

/// Runs what a contributor runs. These stages need only the build of the product.
pub(super) fn contributor_tier(stages: &mut Stages, nextest: &Nextest) -> Result<(), String> {
    stages.rerun_after_document_change(lints::of_scripts_workflows_and_licences)?;
    lints::of_page(stages)?;
    stages.rerun_after_document_change(|stages| {
        stages.run("unit and socket tests", || {
            nextest.run(&nextest::unit_of_first_tier())
        })?;
        stages.run("real processes: the main paths", || {
            nextest.run_processes(processes::MAIN_PATHS)
        })
    })
}

/// Runs what CI runs: the first tier, all other tests on one machine, and one cluster.
pub(super) fn ci(run: &mut Run<'_>) -> Result<(), String> {
    let Run {
        stages,
        nextest,
        lock,
        is_full,
    } = run;
    let valgrind = setup::valgrind();
    // Tests leave the processors idle for a part of their time. With a selection, each stage builds
    // what it needs.
    let uses_background = stages.selects_all();
    let holds_cluster_lock = uses_background && lock.try_acquire()?;
    if holds_cluster_lock {
        let command = in_cluster::cluster_command(&["tools", "--one-node"]);
        stages.add_background(Background::start(CLUSTER_PROGRAMS, &command)?);
    }
    if holds_cluster_lock || (uses_background && valgrind.is_ok()) {
        stages.add_background(Background::start(SHARD, &xtask(&["build-shard"]))?);
    }

    contributor_tier(stages, nextest)?;
    if stages.selects_all() {
        stages
            .checkpoint("the other tests, a browser, a cluster, instructions and the simulation")?;
    }
    stages.rerun_after_document_change(|stages| {
        stages.run("unit and socket tests of the harnesses; searches", || {
            nextest.run(&nextest::unit_of_ci())
        })?;
        stages.run("real processes: the guides", || {
            nextest.run_processes(processes::GUIDES)
        })
    })?;
    stages.run("real processes: the others", || {
        nextest.run(&processes::others())
    })?;
    stages.run("the console in a browser", || {
        nextest.run(&processes::short_in_browser())
    })?;
    stages.run("chaos with a fixed seed", || chaos(&["--ci"]))?;

    stages.wait_for(CLUSTER_PROGRAMS)?;
    in_cluster::chart(stages, nextest, lock)?;
    stages.wait_for(SHARD)?;
    stages.run_if("instructions for each request", || valgrind, instructions)?;
    // A command in the background would also run if it has passed before.
    if holds_cluster_lock && !*is_full {
        stages.add_background(Background::start(SIMULATION, &simulation(FIRST_SEEDS))?);
    } else {
        stages.run(SIMULATION, || workspace::run(simulation(FIRST_SEEDS)))?;
    }
    in_cluster::under_traffic(stages, lock)?;
    stages.wait_for(SIMULATION)
}

fn instructions() -> Result<(), String> {
    let mut command = bench::instructions(&[])?;
    command.env(perf_testing::SKIPPED_FILE, stages::skipped_file());
    workspace::run(command)
}

/// Runs real processes under random faults.
pub(super) fn chaos(flags: &[&str]) -> Result<(), String> {
    let mut command = crate::chaos::command(flags);
    command.env(perf_testing::SKIPPED_FILE, stages::skipped_file());
    workspace::run(command)
}

/// The command that simulates the control plane.
pub(super) fn simulation(flags: &[&str]) -> Command {
    let mut command = Command::new(debug_programs().join("operator-sim"));
    command.args(flags);
    command
}
