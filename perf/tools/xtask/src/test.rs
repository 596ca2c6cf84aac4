//! `cargo xtask check` and `cargo xtask test`: their stages, in order.
//!
//! ```text
//!   check   format, build with lints, the unit and socket tests that a change can affect; the page's checks if it has changed
//!   test    the same with all these tests; real processes; the console in a browser; one cluster; instructions; the simulation
//!   --full  also the stages of `full`
//! ```

mod affected;
mod background;
mod checkout;
mod cluster_lock;
mod cpu;
mod full;
mod in_cluster;
mod install;
mod lints;
mod nextest;
mod passed;
mod stages;
mod tools;

use std::process::Command;

use self::background::Background;
use self::checkout::Files;
use self::cluster_lock::ClusterLock;
use self::nextest::Nextest;
use self::passed::Passed;
pub(crate) use self::stages::timed;
use self::stages::{Reuse, Stages};
use self::tools::ToolsFor;
use crate::workspace::{debug_programs, run, target, xtask};
use crate::{bench, build, cluster, machine, setup};

/// Flags of `cargo xtask test`.
#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// Also run the other cluster tests, all faults, the four conformance reports, the public suites, observe, the neighbours, an installation with Cargo and a release. This takes hours.
    /// It leaves out the stages that have passed with the current files
    #[arg(long)]
    full: bool,
    /// With --full, leave out each stage whose last run has passed, also before files changed or with --only
    #[arg(long = "continue", requires = "full")]
    continues: bool,
    /// Run only the stages whose names contain TEXT, after the build; can be repeated
    #[arg(long, value_name = "TEXT")]
    only: Vec<String>,
    /// Run only the tests without a cluster whose names contain TEXT, after the build
    #[arg(long, value_name = "TEXT", conflicts_with_all = ["full", "only"])]
    test: Option<String>,
}

const PROCESSES: &str = "real processes";
const BROWSER: &str = "the console in a browser";
const INSTRUCTIONS: &str = "instructions for each request";
const SIMULATION: &str = "simulation";
const CLUSTER_PROGRAMS: &str = "programs of a cluster";
const SHARD: &str = "optimised shard";

/// The seeds of the simulation in each run, and those that `--full` adds.
const FIRST_SEEDS: &[&str] = &["--seeds", "100"];
const FURTHER_SEEDS: &[&str] = &["--first", "100", "--seeds", "200"];

/// Runs the inner loop: only the tests that the changes since its last success can affect, unless `all` is set.
pub(crate) fn check(all: bool) -> Result<(), String> {
    let (files, checked) = (Files::of_checkout(), target().join("test/checked"));
    let compared = Files::read(&checked).zip(files.as_ref()).filter(|_| !all);
    let changed = compared.map(|(before, now)| now.changes_since(&before));
    let filter = match &changed {
        Some(changed) => affected::filter(changed, &affected::packages()?),
        None => "all()".to_owned(),
    };
    let mut stages = Stages::new("check")?;
    let done = prepare(&mut stages, ToolsFor::UnitTests).and_then(|nextest| {
        if changed.is_none_or(|paths| paths.iter().any(|path| affected::is_of_page(path))) {
            lints::of_page(&mut stages)?;
        }
        println!("xtask: selected tests: {filter}");
        stages.run("unit and socket tests", || {
            nextest.run(&format!("({}) & ({filter})", nextest::UNIT))
        })
    });
    stages.finish(done)?;
    files.map_or(Ok(()), |files| files.write(&checked))
}

/// Runs what CI runs, and with `--full` everything else.
pub(crate) fn test(options: &Options) -> Result<(), String> {
    if let Some(text) = &options.test {
        return run_named_tests(text);
    }
    let reuse = match options.full && options.only.is_empty() {
        _ if options.continues => Reuse::AnyFiles,
        true => Reuse::SameFiles,
        false => Reuse::None,
    };
    let passed = Passed::new(target().join("test/passed"), || {
        Files::of_checkout().map(|files| files.fingerprint())
    });
    let mut stages = Stages::new("test")?
        .only(&options.only)
        .recording(passed, reuse)
        .continuing_after_failure(options.full);
    let done = run_stages(&mut stages, options);
    stages.finish(done)
}

fn run_named_tests(text: &str) -> Result<(), String> {
    const NAME: &str = "selected tests";
    let mut stages = Stages::new("test")?.only(&[NAME.to_owned()]);
    let done = prepare(&mut stages, ToolsFor::AllTests).and_then(|nextest| {
        let mut command = nextest.local_command(&format!("not ({})", nextest::CLUSTER));
        command.args(["--", text]);
        stages.run(NAME, || run(command))
    });
    stages.finish(done)
}

fn run_stages(stages: &mut Stages, options: &Options) -> Result<(), String> {
    let nextest = prepare(stages, ToolsFor::AllTests)?;
    let mut lock = ClusterLock::new(cluster::obstacle())?;
    let valgrind = setup::valgrind();
    // Tests leave the processors idle for a part of their time. With a selection, each stage builds what it needs.
    let uses_background = options.only.is_empty();
    let holds_cluster_lock = uses_background && lock.try_acquire()?;
    if holds_cluster_lock {
        let command = in_cluster::cluster_command(&["tools", "--one-node"]);
        stages.add_background(Background::start(CLUSTER_PROGRAMS, &command)?);
    }
    if holds_cluster_lock || (uses_background && valgrind.is_ok()) {
        stages.add_background(Background::start(SHARD, &xtask(&["build-shard"]))?);
    }

    lints::of_scripts_workflows_and_licences(stages)?;
    lints::of_page(stages)?;
    stages.run("unit and socket tests", || nextest.run(nextest::UNIT))?;
    if options.only.is_empty() {
        stages
            .checkpoint("real processes, a browser, a cluster, instructions and the simulation")?;
    }
    stages.run(PROCESSES, || nextest.run(nextest::PROCESSES))?;
    stages.run(BROWSER, || nextest.run(nextest::BROWSER))?;

    stages.wait_for(CLUSTER_PROGRAMS)?;
    in_cluster::chart(stages, &nextest, &mut lock)?;
    stages.wait_for(SHARD)?;
    stages.run_if(
        INSTRUCTIONS,
        || valgrind,
        || {
            let mut command = bench::instructions(&[])?;
            command.env(perf_testing::SKIPPED_FILE, stages::skipped_file());
            run(command)
        },
    )?;
    if holds_cluster_lock && !options.full {
        stages.add_background(Background::start(SIMULATION, &simulation(FIRST_SEEDS))?);
    } else {
        stages.run(SIMULATION, || run(simulation(FIRST_SEEDS)))?;
    }
    in_cluster::under_traffic(stages, &mut lock)?;
    stages.wait_for(SIMULATION)?;
    if options.full {
        stages.run("further seeds", || {
            let mut raft =
                nextest.command("test(=simulation::tests::no_seed_violates_an_invariant)");
            raft.env("CONSENSUS_SEEDS", "1000");
            run(raft)?;
            run(simulation(FURTHER_SEEDS))
        })?;
        full::run(stages, &nextest, &mut lock)?;
    }
    Ok(())
}

/// The stages up to the build of all tests and its lints. Tools are downloaded during the build.
fn prepare(stages: &mut Stages, tests: ToolsFor) -> Result<Nextest, String> {
    stages.run_unrecorded("format", lints::format)?;
    stages.run_required("set-up", || {
        setup::build_tools()?;
        setup::program("curl", "curl")?;
        setup::program("openssl", "openssl")
    })?;
    // The scope waits also after a failure, because an interrupted apt leaves broken packages.
    std::thread::scope(|scope| {
        let downloads = scope.spawn(move || tools::install(tests));
        let warnings = stages.run_required("build", build::tests)?;
        stages.run_unrecorded("lints", || lints::fail_on_warnings(&warnings))?;
        stages.run_required("tools", || {
            let variables = downloads.join().map_err(|_| "a download has panicked")?;
            provide_helm();
            Nextest::list(nextest::install()?, variables)
        })
    })
}

/// The tests of the chart need Helm. Without it, they report that they are skipped.
fn provide_helm() {
    let command = in_cluster::cluster_command(&["tools", "--helm"]);
    let requirement = machine::helm().map_err(str::to_owned);
    if let Err(error) = requirement.and_then(|()| run(command)) {
        println!("xtask: cannot install Helm: {error}");
    }
}

fn simulation(flags: &[&str]) -> Command {
    let mut command = Command::new(debug_programs().join("operator-sim"));
    command.args(flags);
    command
}
