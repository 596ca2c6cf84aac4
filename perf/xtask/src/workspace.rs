//! The checkout, its target folder, and cargo.

use std::path::PathBuf;
use std::process::Command;

/// The folder of the checkout.
pub(crate) fn root() -> PathBuf {
    // This package is in perf/xtask.
    PathBuf::from(env!("CARGO_MANIFEST_DIR"))
        .ancestors()
        .nth(2)
        .map_or_else(|| ".".into(), PathBuf::from)
}

/// The target folder, as an absolute path.
pub(crate) fn target() -> PathBuf {
    let target =
        std::env::var_os("CARGO_TARGET_DIR").map_or_else(|| "target".into(), PathBuf::from);
    root().join(target)
}

/// cargo, run in the checkout.
pub(crate) fn cargo() -> Command {
    let mut command = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    command.current_dir(root());
    command
}

/// Runs a program and waits for its end. An exit code other than 0 is an error.
pub(crate) fn run(mut command: Command) -> Result<(), String> {
    let name = format!("{command:?}");
    match command.status() {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(format!("{name} ended with {status}")),
        Err(error) => Err(format!("start {name}: {error}")),
    }
}

/// Builds packages with optimisation, and returns the folder of their programs.
pub(crate) fn build_optimised(packages: &[&str]) -> Result<PathBuf, String> {
    build(packages, "release")
}

/// Builds packages in the profile `up`, `release` or `dist`, or in `debug` without optimisation, and returns the folder of their programs.
pub(crate) fn build(packages: &[&str], profile: &str) -> Result<PathBuf, String> {
    // Standard output belongs to the program that runs next: it may print a list for scripts.
    eprintln!(
        "xtask: building {} ({profile}; the first build takes minutes)",
        packages.join(", ")
    );
    let mut cargo = cargo();
    cargo.args(["build", "--locked"]);
    if profile != "debug" {
        cargo.args(["--profile", profile]);
    }
    for package in packages {
        cargo.args(["--package", package]);
    }
    run(cargo)?;
    Ok(target().join(profile))
}

/// Builds all programs of the workspace without optimisation, with the features that tests use, and returns their folder.
pub(crate) fn build_all() -> Result<PathBuf, String> {
    let mut command = cargo();
    command.args(["build", "--locked", "--workspace", "--bins"]);
    run(command)?;
    Ok(debug_programs())
}

/// The folder of the programs that [`build_all`] builds.
pub(crate) fn debug_programs() -> PathBuf {
    target().join("debug")
}
