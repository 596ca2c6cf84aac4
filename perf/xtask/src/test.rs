//! `cargo xtask check` and `cargo xtask test`: their stages, in order.
//!
//! ```text
//!   check   set-up, format, lints, build, the unit and socket tests that a change can affect; the page's checks if it has changed
//!   test    the same with all these tests and a built page; real processes; the console in a browser; instructions; a cluster;
//!           the simulation
//!   --full  also the stages of `full`
//! ```

mod affected;
mod background;
mod checkout;
mod cluster_lock;
mod console;
mod counterparts;
mod full;
mod in_cluster;
mod install;
mod nextest;
mod passed;
mod stages;

use std::process::Command;

use self::background::Background;
use self::checkout::Files;
use self::cluster_lock::ClusterLock;
use self::nextest::Nextest;
use self::passed::Passed;
pub(crate) use self::stages::timed;
use self::stages::{Reuse, Stages};
use crate::workspace::{build_tests, cargo, debug_programs, has_go, run, target};
use crate::{bench, cluster, setup};

/// Flags of `cargo xtask test`.
#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// Also run all faults, the four conformance reports, the public suites, observe, the neighbours and a release. This takes hours.
    /// It leaves out the stages that have passed with the current files
    #[arg(long)]
    full: bool,
    /// With --full, leave out each stage whose last run has passed, also before files changed or with --only
    #[arg(long = "continue", requires = "full")]
    continues: bool,
    /// Run only the stages whose names contain TEXT, after the build; can be repeated
    #[arg(long, value_name = "TEXT")]
    only: Vec<String>,
}

/// Go modules whose example manifests tests read.
const EXAMPLE_MODULES: &[&str] = &[
    "sigs.k8s.io/gateway-api@v1.7.0",
    "sigs.k8s.io/gateway-api/conformance@v1.6.3",
    "sigs.k8s.io/gateway-api/conformance@v1.7.0",
    "github.com/envoyproxy/gateway@v1.9.1",
];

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
    let done = prepare(&mut stages, true).and_then(|nextest| {
        if changed.is_none_or(|paths| paths.iter().any(|path| affected::is_of_page(path))) {
            console::check(&mut stages)?;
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

fn run_stages(stages: &mut Stages, options: &Options) -> Result<(), String> {
    const INSTRUCTIONS: &str = "instructions for each request";
    const PROCESSES: &str = "real processes";
    let has_all_stages = options.only.is_empty();
    if stages.is_selected(INSTRUCTIONS) {
        // First, because it fails without root, and its stage comes late.
        setup::valgrind()?;
    }
    console::build(stages)?;
    // The stages in a cluster mostly wait, so the lints and the simulation run beside them.
    let has_idle_time = has_all_stages && !options.full && cluster::obstacle().is_none();
    let nextest = prepare(stages, !has_idle_time)?;
    console::check(stages)?;
    counterparts::lint(stages)?;
    let counterparts = match stages.is_selected(PROCESSES) {
        true => stages.require("set-up of counterparts", || Ok(counterparts::install()))?,
        false => Vec::new(),
    };
    let mut lock = ClusterLock::new(cluster::obstacle())?;
    let has_lock = has_all_stages && lock.try_acquire()?;
    // The next three stages leave the processors idle for a part of their time. With a selection, each stage builds what it needs.
    let background = has_all_stages
        .then(|| Background::start(has_lock))
        .transpose()?;
    stages.run("unit and socket tests", || nextest.run(nextest::UNIT))?;
    stages.run(PROCESSES, || {
        let mut command = nextest.command(nextest::PROCESSES);
        command.envs(counterparts);
        run(command)
    })?;
    stages.run("the console in a browser", || {
        let mut command = nextest.command(nextest::BROWSER);
        command.envs(console::variables());
        run(command)
    })?;
    if let Some(background) = background {
        stages.require("optimised shard, programs of a cluster", || {
            background.wait()
        })?;
    }
    stages.run(INSTRUCTIONS, || bench::instructions(&[]))?;
    let mut beside = Vec::new();
    if has_idle_time {
        for (name, command) in [("lints", lints()), ("simulation", simulation())] {
            beside.push((name, Background::of(name, &command)?));
        }
    } else {
        stages.run("simulation", || run(simulation()))?;
    }
    in_cluster::run(stages, &nextest, &mut lock)?;
    for (name, command) in beside {
        stages.run(name, || command.wait())?;
    }
    if options.full {
        full::run(stages, &nextest, &mut lock)?;
    }
    Ok(())
}

/// The stages up to the build of all tests.
fn prepare(stages: &mut Stages, runs_lints: bool) -> Result<Nextest, String> {
    let program = stages.require("set-up", set_up)?;
    stages.run_always("format", format)?;
    if runs_lints {
        stages.run_always("lints", || run(lints()))?;
    }
    stages.require("build", || {
        build_tests()?;
        provide_helm()?;
        Nextest::list(program)
    })
}

/// Returns the program of the test runner.
fn set_up() -> Result<std::path::PathBuf, String> {
    setup::protobuf()?;
    setup::packages(&["curl", "openssl"], &["/usr/bin/curl", "/usr/bin/openssl"])?;
    if setup::is_root() {
        // For tests with their own network or file system. Without root, they report that they are skipped.
        setup::packages(
            &["iproute2", "e2fsprogs"],
            &["/usr/bin/ip", "/sbin/mkfs.ext4"],
        )?;
    }
    download_examples();
    nextest::install()
}

/// Fills Go's module cache. After a failure, the tests that read a module report that they are skipped.
fn download_examples() {
    let Some(cache) = perf_testing::go_module_cache() else {
        return;
    };
    for module in EXAMPLE_MODULES
        .iter()
        .filter(|module| !cache.join(module).is_dir())
    {
        let mut go = Command::new("go");
        go.args(["mod", "download", module])
            // An older Go refuses the modules of v1.7.0.
            .env("GOTOOLCHAIN", "go1.27.0")
            .env("GOFLAGS", "-mod=mod")
            .current_dir(std::env::temp_dir());
        if let Err(error) = run(go) {
            println!("xtask: cannot download the Go module {module}: {error}");
        }
    }
}

/// The tests of the chart need Helm. They report that they are skipped if the machine can neither download nor build it.
fn provide_helm() -> Result<(), String> {
    if !perf_conda::is_available() && !has_go() {
        return Ok(());
    }
    run(in_cluster::cluster_command(&["tools", "--helm"]))
}

fn format() -> Result<(), String> {
    let mut command = cargo();
    command.args(["fmt", "--all", "--check"]);
    run(command)
}

fn lints() -> Command {
    let mut command = cargo();
    command.args(["clippy", "--workspace", "--all-targets", "--locked"]);
    command.args(["--", "-D", "warnings"]);
    command
}

fn simulation() -> Command {
    let mut command = Command::new(debug_programs().join("operator-sim"));
    command.args(["--seeds", "300"]);
    command
}
