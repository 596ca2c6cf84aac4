//! The tools of the console's page. The build script of `operator/user/console` builds the page itself.

use std::path::PathBuf;
use std::process::Command;

use crate::npm;
use crate::workspace::root;

/// The folder of its sources in the checkout.
pub(crate) const FOLDER: &str = "operator/user/console/web";

/// Installs the packages of the page if necessary, and returns its folder.
pub(crate) fn install() -> Result<PathBuf, String> {
    let folder = root().join(FOLDER);
    npm::install(&folder, &folder)?;
    Ok(folder)
}

/// The command for a script of the page's `package.json`.
pub(crate) fn script(name: &str) -> Result<Command, String> {
    let mut command = Command::new("npm");
    command
        .args(["run", "--silent", name])
        .current_dir(install()?);
    Ok(command)
}
