//! The checkout, its target folder, and cargo.

use std::ffi::{OsStr, OsString};
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use crate::node;

/// The folder of the checkout.
pub(crate) fn root() -> PathBuf {
    // This package is in perf/tools/xtask.
    PathBuf::from(env!("CARGO_MANIFEST_DIR"))
        .ancestors()
        .nth(3)
        .map_or_else(|| ".".into(), PathBuf::from)
}

/// The target folder, as an absolute path.
pub(crate) fn target() -> PathBuf {
    let target =
        std::env::var_os("CARGO_TARGET_DIR").map_or_else(|| "target".into(), PathBuf::from);
    root().join(target)
}

/// The folder for the logs and inputs of failed tests, which the workflows upload.
pub(crate) fn failed_tests() -> PathBuf {
    target().join("test/failed")
}

/// Whether this is a run of a CI system.
pub(crate) fn is_ci() -> bool {
    std::env::var_os("CI")
        .is_some_and(|value| !value.is_empty() && value != "false" && value != "0")
}

/// The folders of the workspace's members.
pub(crate) fn member_paths() -> Result<Vec<String>, String> {
    let text = fs::read_to_string(root().join("Cargo.toml"))
        .map_err(|error| format!("read Cargo.toml: {error}"))?;
    let list = text
        .split_once("members = [")
        .and_then(|(_, rest)| rest.split_once(']'));
    let (list, _) = list.ok_or("Cargo.toml has no list of members")?;
    Ok(list
        .split('"')
        .skip(1)
        .step_by(2)
        .map(str::to_owned)
        .collect())
}

/// The name of the package in a folder: the first and the last part of the path, with a dash.
pub(crate) fn package_name(path: &str) -> String {
    match (path, path.split_once('/'), path.rsplit_once('/')) {
        ("perf/tools/xtask", ..) => "xtask".to_owned(),
        ("perf/tests/sim", ..) => "operator-sim".to_owned(),
        (_, Some((first, _)), Some((_, last))) => format!("{first}-{last}"),
        _ => path.to_owned(),
    }
}

/// A program that runs in the checkout.
pub(crate) fn in_checkout(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(program);
    command.current_dir(root());
    // `cargo run` sets these for xtask. Build scripts that read them would run again whenever cargo is called in another way.
    for (name, _) in std::env::vars_os() {
        let text = name.to_string_lossy();
        if text.starts_with("CARGO_PKG_") || text.starts_with("CARGO_MANIFEST_") {
            command.env_remove(&name);
        }
    }
    command
}

/// cargo, run in the checkout.
pub(crate) fn cargo() -> Command {
    let mut cargo = in_checkout(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    cargo.envs(build_variables());
    cargo
}

/// The environment of each program that calls cargo. With other values, build scripts would run again.
pub(crate) fn build_variables() -> Vec<(&'static str, OsString)> {
    static HAS_NODE: LazyLock<bool> = LazyLock::new(|| node::require().is_ok());
    let mut variables = vec![(node::HAS_NODE, HAS_NODE.to_string().into())];
    let defaults = [
        // With huge pages, rustc has far fewer page faults, which are expensive in a virtual machine.
        Some(("MALLOC_CONF", "thp:always,metadata_thp:always".into())),
        unpacked_protoc()
            .exists()
            .then(|| ("PROTOC", unpacked_protoc().into())),
    ];
    let defaults = defaults.into_iter().flatten();
    variables.extend(defaults.filter(|(name, _)| std::env::var_os(name).is_none()));
    variables
}

/// The place of protoc for a user who cannot install it.
pub(crate) fn unpacked_protoc() -> PathBuf {
    target().join("tools/protoc/protoc")
}

/// The command for another task. It needs a new process, because most tasks replace their process with another program.
pub(crate) fn xtask(arguments: &[&str]) -> Command {
    // Not this program's own file: a build replaces it.
    let mut command = in_checkout(debug_programs().join("xtask"));
    command.args(arguments);
    command
}

/// Runs a program and waits for its end. An exit code other than 0 is an error.
pub(crate) fn run(mut command: Command) -> Result<(), String> {
    let words = [command.get_program()]
        .into_iter()
        .chain(command.get_args());
    let name = Vec::from_iter(words.map(OsStr::to_string_lossy)).join(" ");
    match command.status() {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(format!("{name} ended with {status}")),
        Err(error) => Err(format!("start {name}: {error}")),
    }
}

/// Builds packages with optimisation, and returns the folder of their programs.
pub(crate) fn build_optimised(packages: &[&str]) -> Result<PathBuf, String> {
    build_packages(packages, "release")
}

/// Builds packages in a profile other than `dev`, and returns the folder of their programs.
pub(crate) fn build_packages(packages: &[&str], profile: &str) -> Result<PathBuf, String> {
    // Standard output belongs to the program that runs next: it may print a list for scripts.
    eprintln!(
        "xtask: building {} ({profile}; the first build takes minutes)",
        packages.join(", ")
    );
    run(build_command(packages, profile))?;
    Ok(target().join(profile))
}

/// The command of [`build_packages`].
pub(crate) fn build_command(packages: &[&str], profile: &str) -> Command {
    let mut cargo = cargo();
    cargo.args(["build", "--locked", "--profile", profile]);
    for package in packages {
        cargo.args(["--package", package]);
    }
    cargo
}

/// The folder of the programs that the tests use.
pub(crate) fn debug_programs() -> PathBuf {
    target().join("debug")
}

/// Puts programs from several builds into one folder below the target folder, and returns that folder.
pub(crate) fn link_programs(folder: &str, programs: &[PathBuf]) -> Result<PathBuf, String> {
    let folder = target().join(folder);
    for program in programs {
        let link = folder.join(program.file_name().unwrap_or_default());
        let inode = |path: &Path| fs::metadata(path).ok().map(|file| file.ino());
        // Another run may be using the link.
        if link.exists() && inode(&link) == inode(program) {
            continue;
        }
        let _ = fs::remove_file(&link);
        // A copy would have a new time, so its image would get a new tag and replace the running pods.
        fs::create_dir_all(&folder)
            .and_then(|()| fs::hard_link(program, &link))
            .map_err(|error| format!("link {}: {error}", link.display()))?;
    }
    Ok(folder)
}
