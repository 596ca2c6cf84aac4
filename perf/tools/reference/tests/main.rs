//! The generated pages in `docs/reference` are current. `REWRITE=1` rewrites them.
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use perf_reference::help::Help;
use perf_reference::{Source, annotations, conditions, crds, flags, without_test_modules};

/// The code of the programs that users run.
static SOURCES: LazyLock<Vec<Source>> = LazyLock::new(|| {
    let files = ["api", "operator", "shard-proxy"].into_iter();
    let files = files.flat_map(|folder| files_below(folder, &[".rs"]));
    let files = files.filter(|(path, _)| path.contains("/src/"));
    without_test_modules(
        files
            .map(|(path, text)| Source::new(&path, &text))
            .collect(),
    )
});

#[test]
fn the_page_of_crds_is_current() {
    let files = files_below("helm/shardway/charts/crds/crds", &[".yaml"]).into_iter();
    // The chart can also carry the CRDs of other projects.
    let ours = files
        .map(|(_, text)| text)
        .filter(|text| text.contains("\n  group: shardway.dev\n"));
    compare("crds.md", crds::page(&Vec::from_iter(ours)), crds::COMMAND);
}

#[test]
fn the_page_of_flags_is_current() {
    let helps = flags::ROOTS.iter().flat_map(|(command, _)| helps(command));
    compare(
        "flags.md",
        flags::page(&Vec::from_iter(helps), &SOURCES),
        flags::COMMAND,
    );
}

#[test]
fn the_page_of_conditions_is_current() {
    compare(
        "conditions.md",
        conditions::page(&SOURCES),
        conditions::COMMAND,
    );
}

#[test]
fn the_page_of_annotations_is_current() {
    let templates = files_below("helm/shardway", &[".yaml", ".tpl"]).into_iter();
    let templates = templates.filter(|(path, _)| path.contains("/templates/"));
    compare(
        "annotations.md",
        annotations::page(&SOURCES, &Vec::from_iter(templates)),
        annotations::COMMAND,
    );
}

/// Nothing else would notice that a renamed flag makes the advice in a comment wrong.
#[test]
fn the_flags_that_comments_recommend_exist() {
    let page = conditions::page(&SOURCES).unwrap() + &annotations::page(&SOURCES, &[]).unwrap();
    let help = output("operator");
    for flag in page.split('`').filter(|code| code.starts_with("--")) {
        assert!(
            help.split_whitespace().any(|word| word == flag),
            "the operator has no flag {flag}"
        );
    }
}

fn compare(name: &str, generated: anyhow::Result<String>, command: &str) {
    let generated = generated.unwrap_or_else(|error| panic!("{error:#}"));
    let path = root().join("docs/reference").join(name);
    if std::env::var_os("REWRITE").is_some() {
        fs::write(&path, &generated).unwrap();
    }
    let current = fs::read_to_string(&path).unwrap_or_default();
    let missing = generated
        .lines()
        .find(|line| !current.lines().any(|other| other == *line));
    assert!(
        current == generated,
        "docs/reference/{name} is stale; run {command}\n{}",
        missing.unwrap_or_default()
    );
}

/// The help of a command, then that of all commands below.
fn helps(command: &str) -> Vec<Help> {
    let help = Help::parse(command, &output(command)).unwrap();
    let below = Vec::from_iter(help.subcommands().flat_map(|command| helps(&command)));
    [help].into_iter().chain(below).collect()
}

fn output(command: &str) -> String {
    let programs = std::env::var_os("SHARDWAY_BIN_DIR");
    let programs = programs
        .expect("SHARDWAY_BIN_DIR is not set to the folder of the programs; run cargo xtask test");
    let mut words = command.split(' ');
    let output = Command::new(root().join(programs).join(words.next().unwrap()))
        .args(words)
        .arg("--help")
        // clap prints the values of variables. Without a terminal, clap wraps at COLUMNS.
        .env_clear()
        .env("COLUMNS", "10000")
        .output()
        .unwrap_or_else(|error| panic!("run {command}: {error}"));
    assert!(output.status.success(), "{command} --help: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// The path within the checkout and the text of each file with one of the endings, sorted by path.
fn files_below(folder: &str, endings: &[&str]) -> Vec<(String, String)> {
    let mut files = Vec::new();
    for entry in fs::read_dir(root().join(folder))
        .unwrap()
        .map(Result::unwrap)
    {
        let name = entry.file_name().into_string().unwrap();
        let path = format!("{folder}/{name}");
        if entry.file_type().unwrap().is_dir() {
            // A package outside the workspace has its own build folder, which cargo marks. Packages of npm can contain Rust too.
            if !entry.path().join("CACHEDIR.TAG").exists() && name != "node_modules" {
                files.extend(files_below(&path, endings));
            }
        } else if endings.iter().any(|ending| name.ends_with(ending)) {
            files.push((path, fs::read_to_string(entry.path()).unwrap()));
        }
    }
    files.sort();
    files
}

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..")
}
