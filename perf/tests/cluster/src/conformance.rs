//! Runs the official conformance suite of the Gateway API against the installed Shardway.

#![allow(clippy::print_stdout)] // prints the results

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;

use anyhow::{Context, bail};

use crate::Cluster;
use crate::images;
use crate::install::{Package, install_with};
use crate::progress::Progress;
use crate::suite::{Channel, Suite};
use crate::tools::{OUR_SUITE, build_our_suite, build_suite, fetch_manifests};

/// The version of Shardway in a report, and in its name.
const VERSION: &str = concat!("v", env!("CARGO_PKG_VERSION"));

/// Timeout of the suite.
const TIMEOUT: &str = "90m";

/// Result of one test.
#[derive(Debug, Clone, PartialEq)]
struct Outcome {
    /// PASS, FAIL or SKIP.
    result: String,
    seconds: f64,
    /// Subtests that failed.
    failed: Vec<String>,
}

/// Imports the images of the suite. Unless Shardway `is_installed`, installs it with the CRDs of the suite.
///
/// # Errors
/// Returns an error if a build or the installation fails, for example because the cluster has CRDs of another channel.
pub fn prepare(
    cluster: &Cluster,
    package: &Package,
    (suite, channel): (Suite, Channel),
    is_installed: bool,
) -> anyhow::Result<()> {
    fetch_manifests(cluster, suite, &mut Progress::new())?;
    images::load_suite(cluster, suite)?;
    if is_installed {
        return Ok(());
    }
    let crds = suite.crds(cluster).join(channel.to_string());
    install_with(cluster, package, &crds)
}

/// Builds and runs the suite, or one test of it, and prints a table. Returns whether all tests passed. The report in the repository is
/// written only for the complete suite, and if `writes_report`. The output of the suite is in the cluster's logs.
///
/// # Errors
/// Returns an error if the suite does not start, or ends before the first test.
pub fn run(
    cluster: &Cluster,
    package: &Package,
    (suite, channel): (Suite, Channel),
    only: Option<&str>,
    writes_report: bool,
) -> anyhow::Result<bool> {
    build_suite(cluster, suite, &mut Progress::new())?;
    let root = fs::canonicalize(&package.root).context("find the checkout")?;
    let folder = root.join("perf/tests/conformance");
    // A report would list the features of a newer version without their tests.
    let has_own_tests = suite.tests() == suite;
    // As in the repository of the Gateway API.
    let name = format!("{channel}-{VERSION}-default-report.yaml");
    let report = match writes_report && only.is_none() && has_own_tests {
        true => folder.join(format!("reports/{suite}")).join(name),
        false => cluster.state().join("log").join(name),
    };
    if let Some(folder) = report.parent() {
        fs::create_dir_all(folder).context("create the folder of the report")?;
    }

    let mut command = cluster.command(cluster.bin().join(suite.program()));
    command.arg(argument("report-output", &report));
    if !has_own_tests {
        println!(
            "conformance: the tests of {} run with the CRDs of {suite}",
            suite.tests()
        );
        command.arg("--allow-crds-mismatch");
    }
    let passed = run_tests(cluster, command, &folder, only)?;
    println!("conformance: report: {}", report.display());
    Ok(passed)
}

/// Builds and runs our own tests of the features that the suite does not test, as [`run`] does. They have no report.
///
/// # Errors
/// Returns an error if they cannot be built or do not start.
pub fn run_ours(cluster: &Cluster, package: &Package, only: Option<&str>) -> anyhow::Result<bool> {
    let root = fs::canonicalize(&package.root).context("find the checkout")?;
    let folder = root.join("perf/tests/conformance");
    build_our_suite(cluster, &folder.join("ours"))?;
    images::load_authorizer(cluster)?;
    let mut command = cluster.command(cluster.bin().join(OUR_SUITE));
    command.arg(argument("examples", &root.join("api/examples")));
    run_tests(cluster, command, &folder, only)
}

/// `folder` contains the options.
fn run_tests(
    cluster: &Cluster,
    mut command: Command,
    folder: &Path,
    only: Option<&str>,
) -> anyhow::Result<bool> {
    let log = cluster.log("conformance");
    command
        .args(["-test.v", "-test.run=^TestConformance$"])
        .arg(format!("--version={VERSION}"))
        .arg(format!("-test.timeout={TIMEOUT}"))
        .arg(argument(
            "conformance-options-file",
            &folder.join("options.yaml"),
        ));
    if let Some(name) = only {
        command.arg(format!("--run-test={name}"));
    }
    println!("conformance: {command:?}");
    println!("conformance: log: {}", log.display());
    let started = Instant::now();
    let mut child = command
        .current_dir(cluster.state())
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(File::create(&log).context("create the log")?)
        .spawn()
        .context("start the suite")?;
    let mut file = File::options().append(true).open(&log)?;
    let mut outcomes = BTreeMap::new();
    let output = child.stdout.take().context("read the suite's output")?;
    for line in BufReader::new(output).split(b'\n') {
        let line = line.context("read the suite's output")?;
        let line = String::from_utf8_lossy(&line);
        writeln!(file, "{line}")?;
        if let Some(name) = record(&mut outcomes, &line)
            && let Some(outcome) = outcomes.get(name)
            && outcome.result != "SKIP"
        {
            println!("{:6} {:7.1} s  {name}", outcome.result, outcome.seconds);
        }
    }
    let status = child.wait().context("wait for the suite")?;
    if outcomes.is_empty() {
        bail!("the suite ran no test ({status}); see {}", log.display());
    }
    table(&outcomes, only.is_some());
    println!(
        "conformance: {status} after {:.0} s",
        started.elapsed().as_secs_f64()
    );
    if let Some(name) = only
        && outcomes
            .get(name)
            .is_none_or(|outcome| outcome.result != "PASS")
    {
        println!("conformance: {name} did not pass");
        return Ok(false);
    }
    Ok(status.success())
}

fn argument(name: &str, path: &Path) -> String {
    format!("--{name}={}", path.display())
}

/// Records the result in a line such as `    --- PASS: TestConformance/Name (1.23s)`. Returns the name of a test, and `None` for a
/// subtest.
fn record<'a>(outcomes: &mut BTreeMap<String, Outcome>, line: &'a str) -> Option<&'a str> {
    let (result, rest) = line.trim_start().strip_prefix("--- ")?.split_once(": ")?;
    let (path, time) = rest.rsplit_once(" (")?;
    let seconds = time.strip_suffix("s)")?.parse().ok()?;
    let path = path.strip_prefix("TestConformance/")?;
    let (name, subtest) = path.split_once('/').unwrap_or((path, ""));
    let outcome = outcomes.entry(name.to_owned()).or_insert_with(|| Outcome {
        result: String::new(),
        seconds: 0.0,
        failed: Vec::new(),
    });
    if !subtest.is_empty() {
        if result == "FAIL" {
            outcome.failed.push(subtest.to_owned());
        }
        return None;
    }
    outcome.result = result.to_owned();
    outcome.seconds = seconds;
    Some(name)
}

/// Prints all results by name, then the number of each result. With `only_one` test, it omits the skipped tests.
fn table(outcomes: &BTreeMap<String, Outcome>, only_one: bool) {
    println!("\n{:7}{:>8}  TEST", "RESULT", "SECONDS");
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    for (name, outcome) in outcomes {
        let result = outcome.result.as_str();
        *counts.entry(result).or_default() += 1;
        if only_one && result == "SKIP" {
            continue;
        }
        println!("{result:7}{:8.1}  {name}", outcome.seconds);
        for subtest in &outcome.failed {
            println!("{:17}failed: {subtest}", "");
        }
    }
    let counts: Vec<String> = counts
        .iter()
        .map(|(result, count)| format!("{count} {result}"))
        .collect();
    println!(
        "\n{} (SKIP: the feature is not supported)",
        counts.join(", ")
    );
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use super::*;

    #[test]
    fn results_of_tests_and_subtests_are_recorded() {
        let mut outcomes = BTreeMap::new();
        for (line, test) in [
            ("=== RUN   TestConformance/A", None),
            (
                "        --- FAIL: TestConformance/A/0_request (0.10s)",
                None,
            ),
            ("    --- FAIL: TestConformance/A (1.25s)", Some("A")),
            ("    --- SKIP: TestConformance/B (0.00s)", Some("B")),
            ("--- FAIL: TestConformance (9.00s)", None),
        ] {
            assert_eq!(record(&mut outcomes, line), test, "{line}");
        }
        assert_eq!(outcomes["A"].failed, ["0_request"]);
        assert_eq!(
            (outcomes["A"].result.as_str(), outcomes["A"].seconds),
            ("FAIL", 1.25)
        );
        assert_eq!(outcomes["B"].result, "SKIP");
    }
}
