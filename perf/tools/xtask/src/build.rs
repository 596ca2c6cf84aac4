//! The two builds that tests use: all programs in the profile `dev`, and an optimised shard.

mod message;
mod scope;

use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use self::message::Message;
pub(crate) use self::scope::{HARNESSES, Scope};
use crate::cache::dependencies::{self, Units};
use crate::workspace::{build_command, cargo, debug_programs, target};

/// The variable that makes Clippy compile our crates, so that the lints need no build of their own. A command without it would
/// compile them again.
pub(crate) const WITH_CLIPPY: [(&str, &str); 1] = [("RUSTC_WORKSPACE_WRAPPER", "clippy-driver")];

/// The profile of the optimised programs of tests.
pub(crate) const COUNTED: &str = "counted";

/// Builds all programs of the workspace in the profile `dev`, with the features that tests use, and returns their folder.
pub(crate) fn programs() -> Result<PathBuf, String> {
    let mut command = cargo();
    command.args(["build", "--locked", "--workspace", "--bins"]);
    // With any test, cargo enables the features of all dev-dependencies, so this shares its results with the build of all tests.
    command.args(["--test", "e2e"]).envs(WITH_CLIPPY);
    run_with_cache(command, &debug_programs())?;
    Ok(debug_programs())
}

/// Builds the programs and the tests of a scope. Returns the warnings, also those of crates that were built before.
pub(crate) fn tests(scope: Scope) -> Result<Vec<String>, String> {
    let mut command = cargo();
    command.arg("build").args(scope.programs_and_tests());
    command.args((scope == Scope::Workspace).then_some("--examples"));
    command.envs(WITH_CLIPPY);
    run_with_cache(command, &debug_programs())
}

/// Builds the optimised shard, and returns its program.
pub(crate) fn shard() -> Result<PathBuf, String> {
    let folder = target().join(COUNTED);
    // Built alone: other packages would enable other features, and so change the counted instructions.
    run_with_cache(build_command(&["shard-proxy"], COUNTED), &folder)?;
    Ok(folder.join("shard-proxy"))
}

/// Runs a build into the folder of a profile. Prints each warning and error at once, and returns the warnings.
fn run_with_cache(mut cargo: Command, profile: &Path) -> Result<Vec<String>, String> {
    dependencies::restore(profile);
    let failed = |error| format!("run cargo build: {error}");
    cargo.arg("--message-format=json").stdout(Stdio::piped());
    let mut child = cargo.spawn().map_err(failed)?;
    let output = child.stdout.take().ok_or("cargo has no output")?;
    let (mut units, mut diagnostics) = (Units::new(), Vec::new());
    for line in BufReader::new(output).lines() {
        match Message::parse(&line.map_err(failed)?) {
            Message::Dependency(found) => units.extend(found),
            // A library and its tests have the same warnings.
            Message::Diagnostic(text) if !diagnostics.contains(&text) => {
                eprint!("{text}");
                diagnostics.push(text);
            }
            Message::Diagnostic(_) | Message::Other => {}
        }
    }
    let status = child.wait().map_err(failed)?;
    if !status.success() {
        return Err(format!("cargo build ended with {status}"));
    }
    dependencies::save(profile, &units);
    Ok(diagnostics)
}
