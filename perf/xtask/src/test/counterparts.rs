//! Installs what the scripts in `perf/e2e/counterparts` need, and lints them.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use perf_testing::Counterpart;

use super::stages::Stages;
use crate::setup;
use crate::suites::node_version;
use crate::workspace::{root, run, target};

const SCRIPTS: &str = "perf/e2e/counterparts";

/// Returns the variable and the path of each counterpart that this machine can have. The tests of the others report that they are skipped.
pub(super) fn install() -> Vec<(&'static str, PathBuf)> {
    let debian = |package, file| setup::packages(&[package], &[file]).map(|()| file.into());
    let results = [
        (
            Counterpart::Chromium,
            debian("chromium", "/usr/bin/chromium"),
        ),
        (Counterpart::Nginx, debian("nginx-light", "/usr/sbin/nginx")),
        (Counterpart::Envoy, setup::envoy(&target().join("peers"))),
        (Counterpart::NodeModules, node_modules()),
    ];
    let installed = results.into_iter().filter_map(|(counterpart, result)| {
        let variable = counterpart.variable();
        let path = result.inspect_err(|error| println!("xtask: cannot set {variable}: {error}"));
        Some((variable, path.ok()?))
    });
    installed.collect()
}

/// The stage that checks the format and the lints of the scripts.
pub(super) fn lint(stages: &mut Stages) -> Result<(), String> {
    const NAME: &str = "lints of JavaScript";
    if let Err(reason) = require_node() {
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

/// Installs the packages of the lock file below the target folder, unless they are there.
fn node_modules() -> Result<PathBuf, String> {
    require_node()?;
    let (scripts, folder) = (root().join(SCRIPTS), target().join("tools/counterparts"));
    let failed = |error| format!("install npm packages in {}: {error}", folder.display());
    fs::create_dir_all(&folder).map_err(failed)?;
    // Without the lock, a second run would delete an installation in progress.
    let lock = fs::File::open(&folder).map_err(failed)?;
    lock.lock().map_err(failed)?;
    let pins = fs::read(scripts.join("package-lock.json")).map_err(failed)?;
    let modules = folder.join("node_modules");
    let stamp = modules.join("pins.json");
    if fs::read(&stamp).is_ok_and(|installed| installed == pins) {
        return Ok(modules);
    }
    for name in ["package.json", "package-lock.json"] {
        fs::copy(scripts.join(name), folder.join(name)).map_err(failed)?;
    }
    let mut npm = Command::new("npm");
    npm.args(["ci", "--ignore-scripts", "--no-audit", "--no-fund"])
        .current_dir(&folder);
    run(npm)?;
    fs::write(stamp, pins).map_err(failed)?;
    Ok(modules)
}

fn require_node() -> Result<(), &'static str> {
    match node_version() {
        Some(20..) => Ok(()),
        _ => Err("install Node.js 20 or newer, with npm"),
    }
}
