//! `cargo xtask check` and `cargo xtask test`: the build that each needs, and then its stages.
//!
//! ```text
//!   check        format, lints, and the unit and socket tests that a change can affect
//!   test         the product only: format, lints, the page, unit and socket tests, the main paths
//!   test --ci    also the harnesses, all real processes, a browser, one cluster, instructions,
//!                the simulation, and one minute of random faults
//!   test --full  independent jobs, of which the first is `--ci`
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
mod options;
mod passed;
mod processes;
mod searches;
mod stages;
mod tiers;
mod tools;

use self::checkout::Files;
use self::cluster_lock::ClusterLock;
use self::nextest::Nextest;
pub(crate) use self::options::Options;
use self::options::Tier;
use self::passed::Passed;
use self::stages::Stages;
pub(crate) use self::stages::timed;
use self::tiers::Run;
use self::tools::ToolsFor;
use crate::build::Scope;
use crate::workspace::{run, target};
use crate::{build, cluster, machine, setup};

/// Runs the inner loop: only the tests that the changes since its last success can affect, unless `all` is set.
pub(crate) fn check(all: bool) -> Result<(), String> {
    let (files, checked) = (Files::of_checkout(), target().join("test/checked"));
    let compared = Files::read(&checked).zip(files.as_ref()).filter(|_| !all);
    let changed = compared.map(|(before, now)| now.changes_since(&before));
    let (scope, filter) = match &changed {
        Some(changed) => {
            let packages = affected::packages()?;
            let scope = affected::scope(changed, &packages);
            (scope, affected::filter(changed, &packages))
        }
        None => (Scope::Workspace, affected::ALL.to_owned()),
    };
    let mut stages = Stages::new("check")?;
    let done = prepare(&mut stages, scope, ToolsFor::UnitTests).and_then(|nextest| {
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

/// Runs the tier, the jobs, the stages or the tests that the flags select.
pub(crate) fn test(options: &Options) -> Result<(), String> {
    if options.list_jobs {
        for job in full::JOBS {
            println!("{:13} {}", job.name, job.description);
        }
        return Ok(());
    }
    if let Some(text) = &options.test {
        return run_named_tests(text);
    }
    let passed = Passed::new(target().join("test/passed"), || {
        Files::of_checkout().map(|files| files.fingerprint())
    });
    let mut stages = Stages::new("test")?
        .only(&options.only)
        .recording(passed, options.reuse())
        .completing_record(options.selects_everything())
        .continuing_after_failure(options.full);
    let done = run_stages(&mut stages, options);
    stages.finish(done)
}

fn run_named_tests(text: &str) -> Result<(), String> {
    const NAME: &str = "selected tests";
    let mut stages = Stages::new("test")?.only(&[NAME.to_owned()]);
    let done = prepare(&mut stages, Scope::Workspace, ToolsFor::AllTests).and_then(|nextest| {
        let mut command = nextest.local_command(&format!("not ({})", nextest::CLUSTER));
        command.args(["--", text]);
        stages.run(NAME, || run(command))
    });
    stages.finish(done)
}

fn run_stages(stages: &mut Stages, options: &Options) -> Result<(), String> {
    if options.tier() == Tier::First {
        let nextest = prepare(stages, Scope::Product, ToolsFor::FirstTier)?;
        return tiers::contributor_tier(stages, &nextest);
    }
    let nextest = prepare(stages, Scope::Workspace, ToolsFor::AllTests)?;
    let mut run = Run {
        stages,
        nextest: &nextest,
        lock: ClusterLock::new(cluster::obstacle())?,
        is_full: options.full,
    };
    if options.tier() == Tier::Ci {
        return tiers::ci(&mut run);
    }
    for job in options.jobs() {
        (job.run)(&mut run)?;
        // The next job starts without a cluster, as it does when it runs alone.
        run.lock.release()?;
    }
    Ok(())
}

/// The stages up to the build of the tests and its lints. Tools are downloaded during the build.
fn prepare(stages: &mut Stages, scope: Scope, tests: ToolsFor) -> Result<Nextest, String> {
    stages.run_unrecorded("format", lints::format)?;
    stages.run_required("set-up", || {
        setup::build_tools()?;
        setup::program("curl", "curl")?;
        setup::program("openssl", "openssl")
    })?;
    // The download is awaited also after a failure, because an interrupted apt leaves broken packages.
    std::thread::scope(|threads| {
        let downloads = threads.spawn(move || tools::install(tests));
        let warnings = stages.run_required("build", || build::tests(scope))?;
        stages.run_unrecorded("lints", || lints::fail_on_warnings(&warnings))?;
        stages.run_required("tools", || {
            let variables = downloads.join().map_err(|_| "a download has panicked")?;
            if scope == Scope::Workspace {
                provide_helm();
            }
            Nextest::list(nextest::install()?, scope, variables)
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
