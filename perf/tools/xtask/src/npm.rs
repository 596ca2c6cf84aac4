//! Installs the npm packages that a lock file pins.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::node;
use crate::workspace::run;

/// Installs the packages of the lock file in `project` below `folder`, unless they are there. Returns their folder.
pub(crate) fn install(project: &Path, folder: &Path) -> Result<PathBuf, String> {
    node::require()?;
    let failed = |error| format!("install npm packages in {}: {error}", folder.display());
    fs::create_dir_all(folder).map_err(failed)?;
    // Without the lock, a second run would delete an installation in progress.
    let lock = fs::File::open(folder).map_err(failed)?;
    lock.lock().map_err(failed)?;
    let pins = fs::read(project.join("package-lock.json")).map_err(failed)?;
    let modules = folder.join("node_modules");
    let stamp = modules.join("pins.json");
    if fs::read(&stamp).is_ok_and(|installed| installed == pins) {
        return Ok(modules);
    }
    if project != folder {
        for name in ["package.json", "package-lock.json"] {
            fs::copy(project.join(name), folder.join(name)).map_err(failed)?;
        }
    }
    let mut npm = Command::new("npm");
    // With NODE_ENV=production, npm would leave out the tools.
    npm.args(["ci", "--include=dev", "--ignore-scripts"])
        .args(["--no-audit", "--no-fund", "--prefer-offline"])
        .current_dir(folder)
        .stdout(std::io::stderr());
    run(npm)?;
    fs::write(stamp, pins).map_err(failed)?;
    Ok(modules)
}
