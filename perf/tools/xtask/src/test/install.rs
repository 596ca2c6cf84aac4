//! Tests Cargo's usual installation, as the manual describes it.

use std::fs;
use std::process::Command;

use super::checkout::RESULTS;
use super::nextest::Nextest;
use crate::PROGRAMS;
use crate::cache::dependencies;
use crate::workspace::{cargo, root, run, target};

/// Whether the last commit has the current files, so that its installation tests them.
pub(super) fn is_committed() -> bool {
    let mut git = Command::new("git");
    git.args(["diff", "--quiet", "HEAD", "--", "."])
        .args(RESULTS.iter().map(|path| format!(":!{path}")));
    let output = git.current_dir(root()).output();
    output.is_ok_and(|output| output.status.success())
}

/// Installs the last commit with `cargo install --git`, and runs the guides and the console with only these programs.
pub(super) fn cargo_install(nextest: &Nextest) -> Result<(), String> {
    let folder = target().join("test/installed");
    // In a used target folder, Cargo would not notice that the commit has changed.
    let _ = fs::remove_dir_all(&folder);
    dependencies::restore(&folder.join("build/debug"));
    let mut install = cargo();
    // Optimisation would only make the stage slower; the stage `release` tests optimised programs.
    install.args(["install", "--locked", "--debug", "--force", "--git"]);
    install
        .arg(format!("file://{}", root().display()))
        .args(PROGRAMS);
    install.arg("--root").arg(&folder);
    install.arg("--target-dir").arg(folder.join("build"));
    install.env("CARGO_INCREMENTAL", "0");
    run(install)?;
    let mut test = nextest.local_command("package(perf-e2e) & test(/^guides::|^up::the_console/)");
    test.env("SHARDWAY_BIN_DIR", folder.join("bin"));
    run(test)
}
