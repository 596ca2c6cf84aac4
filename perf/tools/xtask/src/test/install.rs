//! Tests the installations with Cargo: the README's command, and that of earlier releases.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use super::checkout::RESULTS;
use super::nextest::Nextest;
use super::processes;
use crate::PROGRAMS;
use crate::cache::dependencies;
use crate::workspace::{cargo, root, run, target};

/// The limit in `perf/goals.md` for all installed programs together.
const INSTALLED_BYTES_MAX: u64 = 140_000_000;

/// Whether the last commit has the current files, so that its installation tests them.
pub(super) fn is_committed() -> bool {
    let mut git = Command::new("git");
    git.args(["diff", "--quiet", "HEAD", "--", "."])
        .args(RESULTS.iter().map(|path| format!(":!{path}")));
    let output = git.current_dir(root()).output();
    output.is_ok_and(|output| output.status.success())
}

/// Installs the last commit in both ways, and tests the programs of each.
pub(super) fn cargo_install(nextest: &Nextest) -> Result<(), String> {
    as_in_the_readme(nextest)?;
    as_three_packages(nextest)
}

/// Runs the README's command as it is written. Only the folder of the programs differs.
fn as_in_the_readme(nextest: &Nextest) -> Result<(), String> {
    let folder = empty_folder()?;
    let mut install = cargo();
    install.args(documented_arguments("README.md")?);
    install.env("CARGO_INSTALL_ROOT", &folder);
    // In a used target folder, Cargo would not notice that the commit has changed.
    install.env_remove("CARGO_TARGET_DIR");
    // The command itself must get this from `.cargo/config.toml`.
    install.env_remove("JEMALLOC_SYS_WITH_LG_VADDR");
    run(install)?;
    let bytes = size_of_files(&folder.join("bin"))
        .map_err(|error| format!("read {}: {error}", folder.display()))?;
    println!("xtask: the installed programs have {bytes} bytes");
    if bytes > INSTALLED_BYTES_MAX {
        return Err(format!("the limit is {INSTALLED_BYTES_MAX} bytes"));
    }
    test_programs(nextest, &folder)
}

/// Runs the command that the releases up to 0.2.1 have documented. It builds three times, so this
/// test uses the profile `dev`.
fn as_three_packages(nextest: &Nextest) -> Result<(), String> {
    let folder = empty_folder()?;
    dependencies::restore(&folder.join("build/debug"));
    let mut install = cargo();
    install.args(["install", "--locked", "--debug", "--git"]);
    install
        .arg(format!("file://{}", root().display()))
        .args(PROGRAMS);
    install.arg("--root").arg(&folder);
    install.arg("--target-dir").arg(folder.join("build"));
    install.env("CARGO_INCREMENTAL", "0");
    run(install)?;
    test_programs(nextest, &folder)
}

/// Runs the guides and the console with only the installed programs.
fn test_programs(nextest: &Nextest, folder: &Path) -> Result<(), String> {
    let names = nextest.names(processes::ALL)?;
    let filter = processes::named(&["guides::", "up::the_console"], &names)?;
    let mut test = nextest.local_command(&filter);
    test.env("SHARDWAY_BIN_DIR", folder.join("bin"));
    run(test)
}

/// The arguments of the `cargo install` on a page, as a shell in the checkout passes them.
fn documented_arguments(page: &str) -> Result<Vec<String>, String> {
    let text =
        fs::read_to_string(root().join(page)).map_err(|error| format!("read {page}: {error}"))?;
    let line = text.lines().find(|line| line.starts_with("cargo install "));
    let line = line.ok_or_else(|| format!("{page} has no `cargo install`"))?;
    let checkout = root().display().to_string();
    let words = line.split_whitespace().skip(1);
    Ok(words
        .map(|word| word.trim_matches('"').replace("$PWD", &checkout))
        .collect())
}

fn empty_folder() -> Result<PathBuf, String> {
    let folder = target().join("test/installed");
    if folder.exists() {
        fs::remove_dir_all(&folder)
            .map_err(|error| format!("remove {}: {error}", folder.display()))?;
    }
    Ok(folder)
}

fn size_of_files(folder: &Path) -> std::io::Result<u64> {
    fs::read_dir(folder)?
        .map(|file| Ok(file?.metadata()?.len()))
        .sum()
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use super::*;
    use crate::{ALL_PROGRAMS, ONE_PACKAGE};

    #[test]
    fn the_manual_installs_the_one_package_that_up_builds() {
        let checkout = format!("file://{}", root().display());
        let source = ["install", "--locked", "--git", &checkout];
        // With `--git`, Cargo would not read the flags with which the benchmarks are built.
        let flags = ["--config", ".cargo/config.toml"];
        let package = [ONE_PACKAGE, "--features", ALL_PROGRAMS];
        let expected = [source.as_slice(), &flags, &package].concat();
        for page in ["README.md", "docs/install.md"] {
            assert_eq!(documented_arguments(page).unwrap(), expected, "{page}");
        }
    }

    /// With this feature, each wake-up of a shard looks for ended child processes.
    #[test]
    fn the_other_programs_do_not_give_the_shard_the_feature_process_of_tokio() {
        let mut tree = cargo();
        tree.args(["tree", "--locked", "--package", ONE_PACKAGE]);
        tree.args(["--features", ALL_PROGRAMS, "--edges=normal"]);
        tree.args(["--invert=tokio", "--depth=0", "--format={f}"]);
        let output = String::from_utf8(tree.output().unwrap().stdout).unwrap();
        let features: Vec<_> = output.trim().split(',').collect();
        assert!(features.contains(&"net"), "{output}");
        assert!(!features.contains(&"process"), "{output}");
    }
}
