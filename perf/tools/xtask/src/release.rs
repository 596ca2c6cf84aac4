//! `cargo xtask release`: installs what `shardway-release` needs, and starts it.

use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};

use crate::workspace::{build_packages, build_variables, root, target};
use crate::{cluster, page, setup};

pub(crate) fn start(arguments: &[OsString]) -> Result<(), String> {
    let has = |flag: &str| arguments.iter().any(|argument| argument == flag);
    if !has("--help") && !has("-h") && !has("--test-only") {
        // The release reads the licences of the packages.
        page::install().map_err(|error| format!("a release needs the console's page: {error}"))?;
    }
    // The cluster needs the programs of perf-cluster. Unlike all programs of the workspace, these two need few dependencies.
    let program = build_packages(&["perf-release", "perf-cluster"], "up")?.join("shardway-release");
    let command = || {
        let mut command = Command::new(&program);
        command.arg("--root").arg(root()).envs(build_variables());
        command.arg("--target").arg(target()).args(arguments);
        command
    };
    let mut flags = Vec::new();
    if !has("--help") && !has("-h") {
        install_packages(command())?;
        if !has("--test-only") {
            setup::build_tools()?;
        }
        if !has("--no-cluster") {
            match cluster::obstacle() {
                Some(reason) => flags.extend(["--cluster-obstacle".to_owned(), reason]),
                None => cluster::install_node_packages()?,
            }
        }
    }
    Err(format!(
        "start shardway-release: {}",
        command().args(flags).exec()
    ))
}

/// Installs the missing ones of the packages that the program lists for its flags.
fn install_packages(mut release: Command) -> Result<(), String> {
    release.arg("--list-packages").stderr(Stdio::inherit());
    let output = release
        .output()
        .map_err(|error| format!("start shardway-release: {error}"))?;
    if !output.status.success() {
        return Err("the release has not started".into());
    }
    let list = String::from_utf8_lossy(&output.stdout);
    let packages = list.lines().filter_map(|line| line.split_once(' '));
    setup::packages(&Vec::from_iter(packages))
}
