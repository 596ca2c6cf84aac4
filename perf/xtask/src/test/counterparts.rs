//! Installs what the scripts in `perf/e2e/counterparts` need, and lints them.

use std::path::PathBuf;
use std::process::Command;

use perf_testing::Counterpart;

use super::stages::Stages;
use crate::workspace::{root, run, target};
use crate::{npm, setup};

const SCRIPTS: &str = "perf/e2e/counterparts";

/// Returns the variable and the path of each counterpart that this machine can have. The tests of the others report that they are skipped.
pub(super) fn install() -> Vec<(&'static str, PathBuf)> {
    variables([
        (Counterpart::Chromium, chromium()),
        (Counterpart::Nginx, debian("nginx-light", "/usr/sbin/nginx")),
        (Counterpart::Envoy, setup::envoy(&target().join("peers"))),
        (Counterpart::NodeModules, node_modules()),
    ])
}

/// The variable and the path of each installed counterpart. It prints the errors of the others.
pub(super) fn variables(
    results: impl IntoIterator<Item = (Counterpart, Result<PathBuf, String>)>,
) -> Vec<(&'static str, PathBuf)> {
    let installed = results.into_iter().filter_map(|(counterpart, result)| {
        let variable = counterpart.variable();
        let path = result.inspect_err(|error| println!("xtask: cannot set {variable}: {error}"));
        Some((variable, path.ok()?))
    });
    installed.collect()
}

/// Installs the browser, and returns its program.
pub(super) fn chromium() -> Result<PathBuf, String> {
    debian("chromium", "/usr/bin/chromium")
}

/// The stage that checks the format and the lints of the scripts.
pub(super) fn lint(stages: &mut Stages) -> Result<(), String> {
    const NAME: &str = "lints of JavaScript";
    if let Err(reason) = npm::require_node() {
        stages.skip(NAME, reason);
        return Ok(());
    }
    stages.run_always(NAME, || {
        let mut biome = Command::new(node_modules()?.join(".bin/biome"));
        biome
            .args(["ci", "--error-on-warnings"])
            .current_dir(root().join(SCRIPTS));
        run(biome)
    })
}

fn debian(package: &str, file: &str) -> Result<PathBuf, String> {
    setup::packages(&[package], &[file]).map(|()| file.into())
}

/// Installs the packages of the scripts below the target folder, unless they are there.
fn node_modules() -> Result<PathBuf, String> {
    npm::install(&root().join(SCRIPTS), &target().join("tools/counterparts"))
}
