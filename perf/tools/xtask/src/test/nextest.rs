//! Runs tests with cargo-nextest, which runs the tests of all programs in parallel. `.config/nextest.toml` has its settings.

use std::fs::{self, File};
use std::path::PathBuf;
use std::process::{Command, Stdio};

use super::tools::Variables;
use super::{processes, stages};
use crate::build::{HARNESSES, Scope, WITH_CLIPPY};
use crate::cache;
use crate::workspace::{build_variables, cargo, debug_programs, in_checkout, run, target};

/// The tests that need neither running programs nor a cluster.
pub(super) const UNIT: &str =
    "not package(perf-e2e) & (not binary_id(perf-cluster::cluster) | test(/^chart::/))";
/// The tests that start their own cluster.
pub(super) const CLUSTER: &str = "binary_id(perf-cluster::cluster) & not test(/^chart::/)";

/// The property test of the generated histories.
pub(super) const HISTORIES: &str = "(binary_id(operator-planner::histories) & test(/^no_history/))";

/// The generated histories and the simulation of Raft. Like the simulation of the control plane,
/// they compute for minutes.
const SEARCHES: [&str; 2] = [
    HISTORIES,
    "(package(operator-consensus) & test(/^simulation::/))",
];

/// The unit of `threads-required` in the settings.
const SLOTS_PER_PROCESSOR: usize = 6;

/// The part of [`UNIT`] that is in the first tier.
pub(super) fn unit_of_first_tier() -> String {
    format!("({UNIT}) & not ({})", only_in_ci())
}

/// The rest of [`UNIT`].
pub(super) fn unit_of_ci() -> String {
    format!("({UNIT}) & ({})", only_in_ci())
}

fn only_in_ci() -> String {
    let harnesses = HARNESSES.iter().map(|name| format!("package({name})"));
    let terms: Vec<_> = harnesses.chain(SEARCHES.map(str::to_owned)).collect();
    terms.join(" | ")
}

/// Returns the program of the test runner; installs it in the cache the first time.
pub(super) fn install() -> Result<PathBuf, String> {
    let folder = cache::tools();
    if perf_conda::is_available() {
        let bin = perf_conda::NEXTEST.install(&folder);
        return Ok(bin
            .map_err(|error| error.to_string())?
            .join("cargo-nextest"));
    }
    let version = perf_conda::NEXTEST_VERSION;
    let folder = folder.join(format!("nextest-{version}"));
    let program = folder.join("bin/cargo-nextest");
    if !program.exists() {
        println!(
            "xtask: building cargo-nextest, which takes minutes; with micromamba, it is downloaded"
        );
        let mut command = cargo();
        // Without optimisation: it only starts processes.
        command.args([
            "install",
            "--locked",
            "--debug",
            "cargo-nextest",
            "--version",
            version,
        ]);
        command.arg("--root").arg(folder);
        command.env("CARGO_PROFILE_DEV_DEBUG", "false");
        run(command)?;
    }
    Ok(program)
}

/// The test runner, with the list of the built test programs.
pub(super) struct Nextest {
    program: PathBuf,
    /// The file in `target/test` that lists the test programs.
    binaries: &'static str,
    /// Whether tests can get their own network namespaces.
    is_isolated: bool,
    tools: Variables,
}

impl Nextest {
    /// Lists the test programs, so that later runs do not call cargo and cannot cause another build.
    pub(super) fn list(program: PathBuf, scope: Scope, tools: Variables) -> Result<Self, String> {
        let to_file = |mut command: Command, name: &str| {
            let path = target().join("test").join(name);
            // Another run can read the file at any time.
            let new = path.with_extension(std::process::id().to_string());
            let failed = |error| format!("write {}: {error}", path.display());
            command.stdout(File::create(&new).map_err(failed)?);
            run(command)?;
            fs::rename(&new, &path).map_err(failed)
        };
        let mut metadata = cargo();
        metadata.args([
            "metadata",
            "--locked",
            "--format-version=1",
            "--filter-platform=host-tuple",
        ]);
        to_file(metadata, "metadata.json")?;
        let mut list = in_checkout(&program);
        list.args([
            "nextest",
            "list",
            "--list-type=binaries-only",
            "--message-format=json",
        ]);
        list.args(["--cargo-quiet"])
            .args(scope.programs_and_tests());
        list.envs(build_variables()).envs(WITH_CLIPPY);
        // Runs with both scopes can share a checkout.
        let binaries = match scope {
            Scope::Product => "binaries-of-product.json",
            Scope::Workspace => "binaries.json",
        };
        to_file(list, binaries)?;
        let probe = Command::new("unshare")
            .args(["--net", "ip", "link", "set", "lo", "up"])
            .output();
        Ok(Self {
            program,
            binaries,
            is_isolated: probe.is_ok_and(|output| output.status.success()),
            tools,
        })
    }

    /// Runs the tests that a filter selects.
    pub(super) fn run(&self, filter: &str) -> Result<(), String> {
        run(self.local_command(filter))
    }

    /// Runs the tests with real processes whose names begin with one of `starts`. Each of these
    /// must match a test.
    pub(super) fn run_processes(&self, starts: &[&str]) -> Result<(), String> {
        self.run(&processes::named(starts, &self.names(processes::ALL)?)?)
    }

    /// The names of the tests that a filter selects, without the ignored ones.
    pub(super) fn names(&self, filter: &str) -> Result<Vec<String>, String> {
        let mut list = self.subcommand("list", filter);
        list.arg("--message-format=oneline").arg("--color=never");
        let output = list.stderr(Stdio::inherit()).output();
        let output = output.map_err(|error| format!("list the tests: {error}"))?;
        if !output.status.success() {
            return Err(format!("nextest list ended with {}", output.status));
        }
        // Each line has the id of a program, and the name of a test.
        let text = String::from_utf8_lossy(&output.stdout);
        let rows = text.lines().filter_map(|line| line.split_once(' '));
        Ok(rows.map(|(_, name)| name.to_owned()).collect())
    }

    /// Like [`Nextest::command`], for tests that download nothing. Their clients would send requests for loopback addresses to a proxy.
    pub(super) fn local_command(&self, filter: &str) -> Command {
        let mut command = self.command(filter);
        for name in ["HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY"] {
            command.env_remove(name).env_remove(name.to_lowercase());
        }
        command
    }

    /// The command for the tests that a filter selects.
    pub(super) fn command(&self, filter: &str) -> Command {
        let processors = std::thread::available_parallelism().map_or(1, usize::from);
        let mut command = self.subcommand("run", filter);
        command
            .arg(format!(
                "--test-threads={}",
                SLOTS_PER_PROCESSOR * processors
            ))
            .args(self.is_isolated.then_some("--profile=isolated"))
            .env("SHARDWAY_BIN_DIR", debug_programs())
            .envs(self.tools.iter().cloned())
            .env(perf_testing::SKIPPED_FILE, stages::skipped_file());
        command
    }

    fn subcommand(&self, name: &str, filter: &str) -> Command {
        let mut command = in_checkout(&self.program);
        command
            .args(["nextest", name, "--filterset", filter])
            .arg("--cargo-metadata")
            .arg(target().join("test/metadata.json"))
            .arg("--binaries-metadata")
            .arg(target().join("test").join(self.binaries));
        command
    }
}
