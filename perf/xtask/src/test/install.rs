//! Tests Cargo's usual installation, as the manual describes it.

use std::fs;

use crate::PROGRAMS;
use crate::workspace::{cargo, root, run, target};

/// Installs the last commit with `cargo install --git`, and runs the quickstart with only these programs.
pub(super) fn cargo_install() -> Result<(), String> {
    let folder = target().join("test/installed");
    let _ = fs::remove_dir_all(folder.join("bin"));
    let mut install = cargo();
    // Optimisation would only make the stage slower; the stage `release` tests optimised programs.
    install.args(["install", "--locked", "--debug", "--force", "--git"]);
    install
        .arg(format!("file://{}", root().display()))
        .args(PROGRAMS);
    install.arg("--root").arg(&folder);
    install.arg("--target-dir").arg(folder.join("build"));
    run(install)?;
    let mut test = cargo();
    test.args([
        "test",
        "--locked",
        "--workspace",
        "--test",
        "e2e",
        "--",
        "guides::",
    ]);
    test.arg("--test-threads=1")
        .env("SHARDWAY_BIN_DIR", folder.join("bin"));
    run(test)
}
