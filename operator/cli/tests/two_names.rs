//! Under the name `operator`, the program `shardway` is the operator.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

const SHARDWAY: &str = env!("CARGO_BIN_EXE_shardway");

/// Compiles the `operator` that `cargo install` puts beside `shardway`. The build of the tests
/// omits it, because the package `operator` has a program with the same name.
fn compile_launcher(folder: &Path) {
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/src/bin/operator.rs");
    let mut compiler = Command::new("clippy-driver");
    compiler.args(["--edition=2024", "--deny=warnings", source, "--out-dir"]);
    assert!(compiler.arg(folder).status().unwrap().success());
}

/// Starts `folder/operator`, and panics unless it opens its ports and has that name in `ps`.
fn assert_is_operator(folder: &Path) {
    fs::create_dir(folder.join("manifests")).unwrap();
    let mut operator = Command::new(folder.join("operator"))
        .args([
            "--source=dir:manifests",
            "--data=data",
            "--exit-with-parent",
        ])
        .args(["--stream=127.0.0.1:0", "--admin=127.0.0.1:0"])
        .current_dir(folder)
        .stdout(Stdio::null())
        .spawn()
        .unwrap();
    let deadline = Instant::now() + Duration::from_secs(60);
    let addresses = folder.join("data/operator.json");
    while !addresses.exists() && operator.try_wait().unwrap().is_none() && Instant::now() < deadline
    {
        std::thread::sleep(Duration::from_millis(20));
    }
    let name = fs::read_to_string(format!("/proc/{}/comm", operator.id()));
    operator.kill().unwrap();
    operator.wait().unwrap();
    assert!(addresses.exists());
    assert_eq!(name.unwrap(), "operator\n");
}

#[test]
fn a_link_starts_the_operator() {
    let folder = tempfile::tempdir().unwrap();
    symlink(SHARDWAY, folder.path().join("operator")).unwrap();
    assert_is_operator(folder.path());
}

#[test]
fn the_launcher_starts_the_operator_or_says_what_it_lacks() {
    let folder = tempfile::tempdir().unwrap();
    compile_launcher(folder.path());
    let alone = Command::new(folder.path().join("operator")).output();
    let alone = alone.unwrap();
    let message = String::from_utf8(alone.stderr).unwrap();
    assert!(!alone.status.success());
    assert!(
        message.contains("keep both files in one folder"),
        "{message}"
    );

    symlink(SHARDWAY, folder.path().join("shardway")).unwrap();
    assert_is_operator(folder.path());
}

#[test]
fn the_name_of_the_file_selects_the_program_and_its_folder_does_not() {
    let folder = tempfile::Builder::new().prefix("operator").tempdir();
    let folder = folder.unwrap();
    for (name, program) in [
        ("kubectl-shardway", "shardway "),
        ("shardway-operator", "operator "),
        ("operator-0.2.1", "operator "),
    ] {
        let link = folder.path().join(name);
        symlink(SHARDWAY, &link).unwrap();
        let output = Command::new(link).arg("--version").output().unwrap();
        assert!(output.stdout.starts_with(program.as_bytes()), "{name}");
    }
}
