//! Installs the programs for `observe` in the target folder, without root, and runs the tests that need them.

use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use perf_testing::Counterpart;

use crate::test::timed;
use crate::workspace::{cargo, root, run, target};
use crate::{build, machine, node, setup};

/// The variable with the folder of the programs.
pub(crate) const TOOLS: &str = "SHARDWAY_OBSERVE_TOOLS";

/// Returns the folder of the programs. Only Prometheus is required.
pub(crate) fn install() -> Result<PathBuf, String> {
    let tools = target().join("observe");
    fs::create_dir_all(&tools).map_err(|error| format!("create {}: {error}", tools.display()))?;
    for (name, requirement) in [
        ("prometheus", Ok(())),
        ("collector", machine::go()),
        ("page", node::require()),
    ] {
        match requirement {
            Err(fix) => perf_testing::skip_part(&format!("the {name}: {fix}")),
            Ok(()) => timed(name, || install_one(name, &tools))?,
        }
    }
    Ok(tools)
}

fn install_one(name: &str, tools: &Path) -> Result<(), String> {
    let mut command = Command::new("bash");
    command
        .arg(root().join("perf/tools/observe/install.sh"))
        .arg(name)
        .current_dir(tools);
    run(command)
}

/// `observe --test`
pub(crate) fn test(filters: &[OsString]) -> Result<(), String> {
    setup::build_tools()?;
    setup::packages(&[("curl", "/usr/bin/curl"), ("openssl", "/usr/bin/openssl")])?;
    let browser = setup::chromium()?;
    let tools = install()?;
    timed("rules", || {
        let mut promtool = Command::new(tools.join("promtool"));
        promtool
            .args(["test", "rules"])
            .arg(root().join("api/monitoring/rules.test.yaml"));
        run(promtool)
    })?;
    let programs = build::programs()?;
    timed("alerts, runbooks, dashboards and exports", || {
        let mut command = cargo();
        command
            .args(["test", "--locked", "--workspace", "--test", "e2e"])
            .args(["--", "--ignored", "--nocapture", "--test-threads=1"])
            .args(filters)
            // The other ignored test is a stage of `test --full`.
            .args(["--skip", "faults::"])
            .env("SHARDWAY_BIN_DIR", programs)
            .envs(build::WITH_CLIPPY)
            .env(Counterpart::Chromium.variable(), browser)
            .env(TOOLS, &tools);
        run(command)
    })?;
    println!("xtask: the screenshots are in {}", tools.display());
    Ok(())
}
